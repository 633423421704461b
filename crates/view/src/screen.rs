//! Builds a [`Screen`] from a snapshot of the world and the views of its nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use shore_base::{Duration, Instant};
use shore_broker::group::{GroupView, MemberView, StateName};
use shore_broker::txn::TransactionView;
use shore_broker::view::{LogView, PartitionView, TopicConfigView, TopicView};
use shore_client::TransactionState;
use shore_sim::ledger::{HandledRecord, Ledger};
use shore_sim::snapshot::{
    self, ActorSnapshot, ActorState, NodeSnapshot, PartitionSnapshot, Snapshot, TransactionsSnapshot,
};
use shore_sim::{Action, ClientSpec, DiskFault, Rate, Speed, key_hash};

use crate::batch_state;
use crate::divergence::diverges_at;
use crate::message::{Config, PartitionDetails, ProducerState, SegmentDetails};
use crate::model::*;
use crate::nodes::Nodes;
use crate::sent::{RecordText, SentRecord};

/// The last error of each client, until its next success.
pub type Errors = BTreeMap<String, Rc<str>>;

/// Builds the screen. [`crate::observer::Observer`] then adds request counts, rebalances and node downtimes, and the
/// worker adds the storage state.
pub fn screen(snapshot: &Snapshot, nodes: &Nodes, ledger: &Ledger, errors: &Errors) -> Screen {
    let metadata = nodes.metadata();
    let topics = metadata.map_or(&[][..], |view| &view.topics);
    Screen {
        clock: Clock {
            now_micros: snapshot.now.as_micros(),
            wall_millis: snapshot.wall.as_millis(),
            paused: snapshot.is_paused,
            percent: snapshot.speed.unwrap_or(Speed::REAL_TIME).0,
        },
        terminals: Vec::new(),
        cluster_id: metadata.map_or("".into(), |view| view.cluster_id.to_string().into()),
        nodes: snapshot.nodes.iter().map(|node| Rc::new(self::node(node, nodes, snapshot.nodes.len()))).collect(),
        topics: topics.iter().map(|view| Rc::new(topic(view, nodes, ledger, snapshot.now))).collect(),
        producers: snapshot
            .actors
            .iter()
            .filter_map(|actor| producer(actor, snapshot.now, ledger, nodes, errors))
            .map(Rc::new)
            .collect(),
        groups: groups(snapshot, nodes, ledger, errors),
        transactions: nodes.transactions().into_iter().map(|view| Rc::new(transaction(view))).collect(),
        rebalances: Vec::new(),
        storage: Rc::default(),
        history: Rc::default(),
        tasks: Rc::default(),
    }
}

/// A link with at least this latency counts as slow. The default latency is 1 ms.
pub const SLOW_LINK: Duration = Duration::from_millis(20);

fn node(node: &NodeSnapshot, nodes: &Nodes, node_count: usize) -> Node {
    let quorum = nodes.quorum(node.id).filter(|_| node.is_controller).unwrap_or_default();
    let registered = nodes.metadata().and_then(|view| view.brokers.iter().find(|broker| broker.id == node.id.0));
    Node {
        id: node.id.0,
        is_broker: node.is_broker,
        is_controller: node.is_controller,
        state: match node.state {
            snapshot::NodeState::Down => NodeState::Down,
            snapshot::NodeState::Starting => NodeState::Starting,
            snapshot::NodeState::Ready => NodeState::Running,
            snapshot::NodeState::Stopping => NodeState::Stopping,
        },
        is_active: node.state == snapshot::NodeState::Ready && quorum.leader == Some(node.id.0),
        rack: node.rack.as_deref().map(Into::into),
        epoch: quorum.epoch,
        metadata_end: quorum.end_offset,
        is_fenced: node.is_broker && registered.is_none_or(|broker| broker.is_fenced),
        faults: Faults {
            disk: match node.disk_fault {
                None => DiskState::Normal,
                Some(DiskFault::Slow { .. }) => DiskState::Slow,
                Some(DiskFault::Full) => DiskState::Full,
                Some(DiskFault::Failing) => DiskState::Failing,
                Some(DiskFault::Locked) => DiskState::Locked,
            },
            cut_off: node.cut_off.iter().map(|other| other.0).collect(),
            is_isolated: node_count > 1 && node.cut_off.len() + 1 == node_count,
            has_slow_links: node.latency >= SLOW_LINK,
        },
        ..Node::default()
    }
}

fn topic(view: &TopicView, nodes: &Nodes, ledger: &Ledger, now: Instant) -> Topic {
    Topic {
        name: view.name.as_ref().into(),
        id: view.id.to_string().into(),
        internal: view.is_internal,
        min_isr: view.min_isr,
        configs: view.configs.iter().map(|(name, value)| (name.as_str().into(), value.as_str().into())).collect(),
        partitions: view
            .partitions
            .iter()
            .map(|partition| Rc::new(self::partition(view, partition, nodes, ledger, now)))
            .collect(),
    }
}

/// How many batches of a partition the page shows.
pub const MAX_BATCHES: usize = 64;

/// A replica counts as lagging if it has not caught up for this long. Replication usually takes a few milliseconds.
const LAG_THRESHOLD: Duration = Duration::from_millis(500);

fn partition(topic: &TopicView, view: &PartitionView, nodes: &Nodes, ledger: &Ledger, now: Instant) -> Partition {
    let log_of = |broker: i32| nodes.log(broker, topic, view.partition);
    let leader = log_of(view.leader);
    let diverges_at = |broker: i32| diverges_at(leader?, log_of(broker)?);
    let replica = |&broker: &i32| Replica {
        broker,
        log_end: log_of(broker).map(|log| log.end_offset),
        diverges_at: diverges_at(broker),
        is_in_sync: view.isr.contains(&broker),
        is_lagging: nodes.caught_up_at(topic, view, broker).is_none_or(|at| at + LAG_THRESHOLD < now),
    };
    let without_log = Partition {
        index: view.partition,
        leader: view.leader,
        leader_epoch: view.leader_epoch,
        replicas: view.replicas.iter().map(replica).collect(),
        ..Partition::default()
    };
    let Some((_, log)) = nodes.reference_replica(topic, view) else { return without_log };
    let diverged = || view.replicas.iter().filter_map(|&broker| Some((diverges_at(broker)?, log_of(broker)?)));
    let longest = diverged().map(|(_, replica)| replica).max_by_key(|replica| replica.end_offset);
    let diverged_batches = longest.map_or(&[][..], |replica| &replica.batches);
    let diverged_batches = diverged_batches.iter().filter(|header| header.base_offset >= log.end_offset);
    // Records that an old leader had not replicated were above its high watermark, so they do not count as lost.
    let lost = diverged().map(|(at, replica)| (at, replica.high_watermark.min(replica.end_offset)));
    // A restarted leader has not loaded its old batches yet, so take them from another replica.
    let first = log.batches.first().map_or(log.end_offset, |header| header.base_offset);
    let older = |broker: i32| {
        let replica = log_of(broker)?;
        let end = diverges_at(broker).unwrap_or(first).min(first);
        let older = replica.batches.iter().filter(|header| (log.start_offset..end).contains(&header.last_offset));
        Some(older.map(|header| batch_state::batch(header, replica)).collect::<Vec<_>>())
    };
    let older = view.replicas.iter().filter_map(|&broker| older(broker)).max_by_key(Vec::len);
    let mut batches = older.unwrap_or_default();
    batches.extend(log.batches.iter().map(|header| batch_state::batch(header, log)));
    batches.drain(..batches.len().saturating_sub(MAX_BATCHES));
    let open = open_transactions(log);
    batch_state::resolve(&mut batches, &open);
    let known = ledger.partition(&topic.name, view.partition);
    let gaps = known.map(|known| known.gaps.count_within(log.start_offset..log.high_watermark));
    Partition {
        log_start: log.start_offset,
        last_stable: log.last_stable_offset,
        high_watermark: log.high_watermark,
        durable_end: log.durable_end,
        log_end: log.end_offset,
        bytes: log.size_bytes,
        records: (log.high_watermark - log.start_offset - gaps.unwrap_or(0)).max(0),
        batches,
        diverged: diverged_batches.take(MAX_DIVERGED_BATCHES).map(|header| batch_state::batch(header, log)).collect(),
        lost: lost.filter(|(from, to)| from < to).max_by_key(|(from, to)| to - from),
        open_transactions: open.into_iter().collect(),
        cleaning: cleaning(log),
        ..without_log
    }
}

/// More would push the leader's batches off their tape.
const MAX_DIVERGED_BATCHES: usize = 2;

fn cleaning(log: &LogView) -> Option<Cleaning> {
    log.cleaning.map(|cleaning| Cleaning {
        first_dirty: cleaning.range.first_dirty,
        first_uncleanable: cleaning.range.first_uncleanable,
        clean_bytes: cleaning.range.clean_bytes,
        dirty_bytes: cleaning.range.dirty_bytes,
        is_running: cleaning.is_in_progress,
    })
}

/// The first offset of each open transaction, by producer.
fn open_transactions(log: &LogView) -> BTreeMap<i64, i64> {
    let open = log.producers.iter().filter_map(|producer| Some((producer.producer_id, producer.transaction_start?)));
    open.collect()
}

fn transaction(view: &TransactionView) -> Transaction {
    Transaction {
        id: view.transactional_id.as_ref().into(),
        state: view.state.name().into(),
        pending: view.pending.map(|state| state.name().into()),
        producer_id: view.producer_id,
        producer_epoch: view.producer_epoch,
        timeout_millis: view.timeout_ms,
        started_millis: view.started.map(|at| at.as_millis()),
        partitions: view.partitions.iter().map(|(topic, partition)| (topic.as_ref().into(), *partition)).collect(),
    }
}

fn producer(actor: &ActorSnapshot, now: Instant, ledger: &Ledger, nodes: &Nodes, errors: &Errors) -> Option<Producer> {
    let ActorState::Producer { topic, rate, transactions, .. } = &actor.state else { return None };
    let records = ledger.records();
    let streams = records.streams().iter().filter(|stream| *stream.producer == *actor.name);
    let newest = streams.max_by_key(|stream| stream.newest);
    let acks = match &actor.spec {
        Some(ClientSpec::Producer(spec)) => Some(spec.acks),
        _ => newest.and_then(|stream| stream.acks),
    };
    let last_sent = newest.filter(|_| actor.spec.is_some() && topic.is_empty()).and_then(|stream| {
        let entry = records.get(stream.newest)?;
        let key = entry.details.as_ref()?.content.as_ref()?.0.as_ref().filter(|key| key.bytes.len() == key.len);
        Some((SentRecord::new(stream.newest, entry, ledger, nodes), key.map(|key| key_hash(&key.bytes))))
    });
    let per_batch = ledger.records_per_batch(&actor.name, now);
    Some(Producer {
        batching: (per_batch.round() as u32, (ledger.rate(&actor.name, now) / per_batch).round() as u32),
        name: actor.name.as_str().into(),
        topic: topic.as_str().into(),
        rate_milli: rate.in_1000_seconds().min(u64::from(u32::MAX)) as u32,
        running: *rate > Rate::default() || actor.spec.is_none(),
        acks: acks.map(|acks| acks.to_string().into()),
        counts: records.counts(|stream| *stream.producer == *actor.name),
        last_sent,
        last_error: errors.get(&actor.name).cloned(),
        transactions: transactions.as_ref().map(transactions_of),
        settings: settings(actor),
    })
}

fn settings(actor: &ActorSnapshot) -> Rc<str> {
    actor.spec.clone().map_or("".into(), |spec| Action::Add(spec).to_string().into())
}

fn transactions_of(snapshot: &TransactionsSnapshot) -> Transactions {
    Transactions {
        id: snapshot.transactional_id.as_str().into(),
        records: snapshot.records,
        committed: snapshot.committed,
        aborted: snapshot.aborted,
    }
}

/// The state of a group between two coordinators.
pub const NO_COORDINATOR: &str = "Waiting for a coordinator";

/// Combines the coordinator's groups with the state of the simulated consumers. Consumers that have not joined yet are
/// included.
fn groups(snapshot: &Snapshot, nodes: &Nodes, ledger: &Ledger, errors: &Errors) -> Vec<Rc<Group>> {
    let mut groups: Vec<Group> = nodes.groups().into_iter().map(|view| group(view, snapshot)).collect();
    let coordinated: BTreeSet<Rc<str>> = groups.iter().map(|group| group.id.clone()).collect();
    for actor in &snapshot.actors {
        let (ActorState::Consumer { group: id, .. } | ActorState::Processor { group: id, .. }) = &actor.state else {
            continue;
        };
        let index = groups.iter().position(|group| *group.id == **id).unwrap_or_else(|| {
            groups.push(Group { id: id.as_str().into(), state: "Empty".into(), ..Group::default() });
            groups.len() - 1
        });
        let members = &mut groups[index].members;
        if !members.iter().any(|member| member.actor.as_deref() == Some(&actor.name)) {
            members.push(Rc::new(simulated_member(actor)));
        }
    }
    for group in &mut groups {
        group.handled_twice = ledger.group_counts(&group.id).handled_twice;
        let has_joined = group.members.iter().any(|member| !member.member_id.is_empty());
        if has_joined && !coordinated.contains(&group.id) {
            group.state = NO_COORDINATOR.into();
        }
        for member in &mut group.members {
            if let Some(error) = member.actor.as_deref().and_then(|name| errors.get(name).cloned()) {
                Rc::make_mut(member).last_error = Some(error);
            }
        }
        for member in group.members.iter_mut().filter(|member| member.actor.is_some()) {
            add_progress(Rc::make_mut(member), ledger);
        }
        // The order must not change when a member gets its id.
        let sort_key = |member: &Rc<Member>| (member.client_id.clone(), member.actor.is_none(), member.name().clone());
        group.members.sort_by_key(|member| sort_key(member));
    }
    // Each run of the console consumer leaves such a group behind.
    groups.retain(|group| {
        !(group.id.starts_with("console-consumer-") && group.members.is_empty() && group.committed.is_empty())
    });
    groups.sort_by(|a, b| a.id.cmp(&b.id));
    groups.into_iter().map(Rc::new).collect()
}

/// Adds a member's lag and its last records. Its own idea of its lag is only as new as its last fetch.
fn add_progress(member: &mut Member, ledger: &Ledger) {
    for assigned in &mut member.assignment {
        let log = ledger.partition(&assigned.topic, assigned.partition);
        assigned.lag = log.zip(assigned.position).map(|(log, position)| log.lag(position));
    }
    let describe = |record: &HandledRecord| {
        let entry = ledger.record_at(&record.topic, record.partition, record.offset);
        (record.offset, entry.and_then(|(_, entry)| RecordText::of_entry(entry, ledger)))
    };
    member.last_handled = ledger.last_handled(member.name()).map(describe).collect();
}

fn group(view: &GroupView, snapshot: &Snapshot) -> Group {
    let members = view.members.iter().map(|member_view| Rc::new(member(member_view, view, snapshot)));
    Group {
        id: view.group.as_ref().into(),
        state: view.state.as_str().into(),
        protocol: view.protocol.as_deref().unwrap_or_default().into(),
        cooperative: !view.members.is_empty() && view.members.iter().all(is_cooperative),
        generation: view.generation,
        since_millis: view.since.map(|at| at.as_millis()),
        members: members.collect(),
        handled_twice: 0,
        committed: view
            .offsets
            .iter()
            .map(|offset| Committed {
                topic: offset.topic.as_ref().into(),
                partition: offset.partition,
                offset: offset.offset,
            })
            .collect(),
    }
}

/// Whether a member keeps its partitions during a rebalance. As in Java, all its assignors must be cooperative.
fn is_cooperative(member: &MemberView) -> bool {
    member.protocols.iter().all(|protocol| &**protocol == "cooperative-sticky")
}

fn member(view: &MemberView, group: &GroupView, snapshot: &Snapshot) -> Member {
    let actor = snapshot.actors.iter().find(|actor| is_member(actor, view, group));
    let assigned = view.assignment.iter().map(|(topic, partition)| Assigned {
        topic: topic.as_ref().into(),
        partition: *partition,
        ..Assigned::default()
    });
    let mut member = actor.map_or_else(Member::default, simulated_member);
    if member.actor.is_none() {
        member.assignment = assigned.collect();
    } else {
        mark_changes(&mut member.assignment, assigned.collect(), view, group.state);
    }
    member.member_id = view.member.as_ref().into();
    member.instance = view.instance.as_deref().map(Into::into);
    if member.actor.is_none() {
        member.client_id = view.client_id.as_ref().into();
        // All clients of the page are actors.
        member.silence =
            Some(Silence { seconds: None, session_timeout_seconds: view.session_timeout_ms as u64 / 1_000 });
        member.state = match (view.awaits_join, view.awaits_sync) {
            (true, _) => "joining".into(),
            (_, true) => "syncing".into(),
            _ => group.state.as_str().into(),
        };
    }
    member.leader = group.leader.as_deref() == Some(&*view.member);
    member
}

/// Whether a simulated client is this member. A static member can be in its group before it knows its member id.
fn is_member(actor: &ActorSnapshot, view: &MemberView, group_view: &GroupView) -> bool {
    match &actor.state {
        ActorState::Consumer { member_id, group, instance, .. } if member_id.is_empty() => {
            instance.is_some() && instance.as_deref() == view.instance.as_deref() && **group == *group_view.group
        }
        ActorState::Consumer { member_id, .. } | ActorState::Processor { member_id, .. } => **member_id == *view.member,
        _ => false,
    }
}

/// Marks the partitions that the member has to revoke, and adds those that it does not know about yet.
fn mark_changes(owned: &mut Vec<Assigned>, assigned: Vec<Assigned>, view: &MemberView, state: StateName) {
    let is_in = |entry: &Assigned, all: &[Assigned]| {
        all.iter().any(|other| other.topic == entry.topic && other.partition == entry.partition)
    };
    match state {
        StateName::PreparingRebalance if !is_cooperative(view) && !view.awaits_join => {
            for entry in owned.iter_mut() {
                entry.ownership = Ownership::Revoking;
            }
        }
        StateName::Stable => {
            for entry in owned.iter_mut().filter(|entry| !is_in(entry, &assigned)) {
                entry.ownership = Ownership::Revoking;
            }
            let pending: Vec<_> = assigned.into_iter().filter(|entry| !is_in(entry, owned)).collect();
            owned.extend(pending.into_iter().map(|entry| Assigned { ownership: Ownership::Pending, ..entry }));
        }
        _ => {}
    }
}

/// A simulated consumer, from its own state.
fn simulated_member(actor: &ActorSnapshot) -> Member {
    let name: Rc<str> = actor.name.as_str().into();
    let mut member = Member { actor: Some(name.clone()), client_id: name, ..Member::default() };
    let (state, member_id, partitions) = match &actor.state {
        ActorState::Consumer { state, member_id, consumed, paused, partitions, .. } => {
            member.running = !paused;
            member.read = *consumed;
            (state, member_id, partitions)
        }
        ActorState::Processor { from, to, state, member_id, processed, transactions, partitions, .. } => {
            member.running = true;
            member.read = *processed;
            member.processing = Some(Processing {
                from: from.as_str().into(),
                to: to.as_str().into(),
                processed: *processed,
                is_open: matches!(transactions.state, TransactionState::InTransaction),
                transactions: transactions_of(transactions),
            });
            (state, member_id, partitions)
        }
        _ => return member,
    };
    member.member_id = member_id.as_str().into();
    member.state = (*state).into();
    member.settings = settings(actor);
    member.assignment = partitions.iter().map(assigned).collect();
    member
}

fn assigned(partition: &PartitionSnapshot) -> Assigned {
    Assigned {
        topic: partition.topic.as_str().into(),
        partition: partition.partition,
        position: partition.position,
        lag: None,
        ownership: Ownership::Owned,
    }
}

/// The segments of a partition with their files, and its idempotent producers.
pub fn partition_details(directory: &str, log: &LogView, files: &[(String, u64)]) -> PartitionDetails {
    let last = log.segments.len().saturating_sub(1);
    let segment = |(index, segment): (usize, &shore_log::SegmentInfo)| {
        let prefix = format!("{:020}", segment.base_offset);
        let segment_files = files.iter().filter(|(name, _)| name.starts_with(&prefix));
        SegmentDetails {
            base_offset: segment.base_offset,
            end_offset: segment.end_offset,
            bytes: segment.size,
            newest_millis: (segment.max_timestamp >= 0).then_some(segment.max_timestamp),
            active: index == last,
            files: segment_files.map(|(name, len)| format!("{name}, {}", crate::text::size(*len)).into()).collect(),
        }
    };
    let producer = |producer: &shore_broker::view::ProducerView| ProducerState {
        id: producer.producer_id,
        epoch: producer.epoch,
        last_sequence: producer.last_sequence,
        last_offset: producer.last_offset,
        transaction_start: producer.transaction_start,
    };
    PartitionDetails {
        directory: directory.into(),
        segments: log.segments.iter().enumerate().map(segment).collect(),
        cleaning: cleaning(log),
        producers: log.producers.iter().map(producer).collect(),
    }
}

pub fn config(view: &TopicConfigView) -> Config {
    Config {
        name: view.name.into(),
        value: view.value.as_str().into(),
        is_override: view.is_override,
        choices: view.choices.iter().map(|&choice| choice.into()).collect(),
        documentation: view.documentation.into(),
    }
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;
    use shore_sim::World;

    use super::*;
    use crate::test_node;

    fn groups_after(world: &mut World, millis: u64) -> Vec<Rc<Group>> {
        world.advance(world.now() + Duration::from_millis(millis));
        let snapshot = world.snapshot();
        let mut nodes = Nodes::default();
        nodes.update(&snapshot, world, true);
        screen(&snapshot, &nodes, &Ledger::default(), &Errors::default()).groups
    }

    #[test]
    fn the_name_of_a_member_never_changes() {
        let mut world = test_node::world();
        groups_after(&mut world, 2_000);
        let mut act = |action: &str| {
            let action = action.parse().expect("an action");
            world.act(action).expect("a valid action");
        };
        act("create-topic name=orders partitions=4 replication=1");
        act("add-consumer name=a group=billing topics=orders");
        act("add-consumer name=b group=billing topics=orders instance=desk");
        act("add-consumer name=c group=audit topics=orders");
        let mut without_id = 0;
        for _ in 0..2_000 {
            let groups = groups_after(&mut world, 5);
            let all: Vec<_> = groups.iter().flat_map(|group| &group.members).collect();
            let names: Vec<_> = all.iter().map(|member| &**member.name()).collect();
            assert_eq!(names, ["c", "a", "b"], "{groups:?}");
            without_id += all.iter().filter(|member| member.member_id.is_empty()).count();
        }
        assert!(without_id > 0, "some screens must be from before the members joined");
        let groups = groups_after(&mut world, 0);
        assert!(groups.iter().flat_map(|group| &group.members).all(|member| !member.member_id.is_empty()));
    }
}
