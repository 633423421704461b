//! Combines the state of the clients with what their coordinators and the ledger know about them.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::{Collect, Instant, SmallSort};
use shore_broker::group::{GroupView, MemberView, StateName};
use shore_broker::txn::TransactionView;
use shore_client::{GroupProtocol, TransactionState};
use shore_ledger::{HandledRecord, Ledger};
use shore_sim::snapshot::{ActorSnapshot, ActorState, PartitionSnapshot, Snapshot, TransactionsSnapshot};
use shore_sim::{Action, ClientSpec, Rate, key_hash};
use shore_wire::records::modern_group::GroupKind;

use super::Errors;
use crate::capture::Nodes;
use crate::capture::sent::{entry_text, sent_record};
use crate::message::{
    AssignedPartition, ClientAccess, CommittedOffset, Group, GroupType, Member, NO_COORDINATOR, Ownership,
    ProcessorState, Producer, Silence, Transaction, TransactionStats,
};

pub(super) fn producer(
    actor: &ActorSnapshot,
    now: Instant,
    ledger: &Ledger,
    nodes: &Nodes,
    errors: &Errors,
) -> Option<Producer> {
    let ActorState::Producer { topic, rate, transactions, buffer, .. } = &actor.state else { return None };
    let buffer = buffer.unwrap_or_default();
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
        Some((sent_record(stream.newest, entry, ledger, nodes), key.map(|key| key_hash(&key.bytes))))
    });
    let per_batch = ledger.records_per_batch(&actor.name, now);
    Some(Producer {
        batching: (per_batch.round() as u32, (ledger.rate(&actor.name, now) / per_batch).round() as u32),
        name: actor.name.as_str().into(),
        topic: topic.as_str().into(),
        topics: written_topics(&actor.name, topic, ledger),
        rate_milli: rate.in_1000_seconds().min(u64::from(u32::MAX)) as u32,
        running: *rate > Rate::default() || actor.spec.is_none(),
        acks: acks.map(|acks| acks.to_string().into()),
        counts: records.counts(|stream| *stream.producer == *actor.name),
        buffer_percent: buffer.used_percent,
        blocked_seconds: buffer.blocked_seconds(now),
        buffer_timeouts: buffer.timed_out,
        last_sent,
        last_error: errors.get(&actor.name).cloned(),
        access: ClientAccess::default(),
        zone: actor.zone.as_deref().map(Into::into),
        transactions: transactions.as_ref().map(transactions_of),
        settings: settings(actor),
        is_restarting: actor.next_spec.is_some(),
        live: None,
    })
}

/// The topic in a client's settings, unless it is empty, and the existing topics to which the client has sent records.
fn written_topics(client: &str, configured: &str, ledger: &Ledger) -> Vec<Rc<str>> {
    let streams = ledger.records().streams().iter().filter(|stream| *stream.producer == *client);
    let written =
        streams.map(|stream| stream.topic.clone()).filter(|topic| ledger.partitions_of(topic).next().is_some());
    let configured = (!configured.is_empty()).then(|| configured.into());
    written.chain(configured).collect_set().into_iter().collect()
}

/// The Settings dialog is filled with these. During a restart they are the new settings, so that a second change
/// keeps the first.
fn settings(actor: &ActorSnapshot) -> Rc<str> {
    let spec = actor.next_spec.as_ref().or(actor.spec.as_ref());
    spec.cloned().map_or("".into(), |spec| Action::Add(spec).to_string().into())
}

fn transactions_of(snapshot: &TransactionsSnapshot) -> TransactionStats {
    TransactionStats {
        id: snapshot.transactional_id.as_str().into(),
        records: snapshot.records,
        committed: snapshot.committed,
        aborted: snapshot.aborted,
    }
}

pub(super) fn transaction(view: &TransactionView) -> Transaction {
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

/// Combines the coordinator's groups with the state of the simulated consumers. Consumers that have not joined yet are
/// included.
pub(super) fn groups(snapshot: &Snapshot, nodes: &Nodes, ledger: &Ledger, errors: &Errors) -> Vec<Rc<Group>> {
    let mut groups: Vec<Group> = nodes.groups().into_iter().map(|view| group(view, snapshot)).collect();
    let coordinated: BTreeSet<Rc<str>> = groups.iter().map(|group| group.id.clone()).collect_set();
    for actor in &snapshot.actors {
        let Some(id) = actor.state.membership().map(|member| member.group) else { continue };
        let index = groups.iter().position(|group| *group.id == *id).unwrap_or_else(|| {
            let is_shared =
                matches!(&actor.spec, Some(ClientSpec::Consumer(spec)) if spec.protocol == GroupProtocol::Share);
            let kind = if is_shared { GroupType::Share } else { GroupType::Classic };
            groups.push(Group { id: id.into(), kind, state: "Empty".into(), ..Group::default() });
            groups.len() - 1
        });
        let members = &mut groups[index].members;
        if !members.iter().any(|member| member.actor.as_deref() == Some(&actor.name)) {
            let mut member = simulated_member(actor);
            member.is_removed = &*member.state == "stable" && coordinated.contains(id);
            if member.is_removed {
                member.state = "removed, not yet aware".into();
            }
            members.push(Rc::new(member));
        }
    }
    for group in &mut groups {
        let counts = ledger.group_counts(&group.id);
        group.handled_twice = counts.handled_twice;
        group.out_of_order = counts.out_of_order;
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
            add_progress(Rc::make_mut(member), ledger, nodes);
        }
        // The order must not change when a member gets its id.
        let sort_key = |member: &Rc<Member>| (member.client_id.clone(), member.actor.is_none(), member.name().clone());
        group.members.small_sort_by_key(|member| sort_key(member));
    }
    // Each run of the console consumer leaves such a group behind.
    groups.retain(|group| {
        !(group.id.starts_with("console-consumer-") && group.members.is_empty() && group.committed.is_empty())
    });
    groups.small_sort_by(|a, b| a.id.cmp(&b.id));
    groups.into_iter().map(Rc::new).collect()
}

/// Adds a member's lag and last records from the ledger. The lag that the member knows is as old as its last fetch.
fn add_progress(member: &mut Member, ledger: &Ledger, nodes: &Nodes) {
    for assigned in &mut member.assignment {
        let log = ledger.partition(&assigned.topic, assigned.partition);
        assigned.lag = log.zip(assigned.position).map(|(log, position)| log.lag(position));
    }
    let describe = |record: &HandledRecord| {
        let entry = ledger.record_at(&record.topic, record.partition, record.offset);
        (record.offset, entry.and_then(|(_, entry)| entry_text(entry, ledger, nodes)))
    };
    let configured = member.processing.as_ref().map_or("", |processing| &processing.to);
    member.output_topics = written_topics(member.name(), configured, ledger);
    member.last_handled = ledger.last_handled(member.name()).map(describe).collect();
}

fn group(view: &GroupView, snapshot: &Snapshot) -> Group {
    let members = view.members.iter().map(|member_view| Rc::new(member(member_view, view, snapshot)));
    Group {
        id: view.group.as_ref().into(),
        kind: match view.kind {
            None => GroupType::Classic,
            Some(GroupKind::Consumer) => GroupType::Consumer,
            Some(GroupKind::Share) => GroupType::Share,
        },
        state: view.state.as_str().into(),
        protocol: view.protocol.as_deref().unwrap_or_default().into(),
        cooperative: !view.members.is_empty() && view.members.iter().all(is_cooperative),
        generation: view.generation,
        assignment_epoch: view.assignment_epoch,
        share_partitions: Vec::new(),
        live: None,
        since_millis: view.since.map(|at| at.as_millis()),
        members: members.collect(),
        handled_twice: 0,
        out_of_order: 0,
        committed: view
            .offsets
            .iter()
            .map(|offset| CommittedOffset {
                topic: offset.topic.as_ref().into(),
                partition: offset.partition,
                offset: offset.offset,
                lag: None,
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
    let partitions = if actor.is_some() { &view.target } else { &view.assignment };
    let assigned = partitions.iter().map(|(topic, partition)| AssignedPartition {
        topic: topic.as_ref().into(),
        partition: *partition,
        ..AssignedPartition::default()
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
        // All clients of the page are actors, so a member without an actor has lost its process.
        member.silence =
            Some(Silence { seconds: None, session_timeout_seconds: view.session_timeout_ms as u64 / 1_000 });
        member.state = match (view.awaits_join, view.awaits_sync) {
            (true, _) => "joining".into(),
            (_, true) => "syncing".into(),
            _ => group.state.as_str().into(),
        };
    }
    member.epoch = (group.kind == Some(GroupKind::Consumer)).then_some(view.epoch);
    member.leader = group.leader.as_deref() == Some(&*view.member);
    member
}

/// Whether a simulated client is this member. A static member can be in its group before it knows its member id.
fn is_member(actor: &ActorSnapshot, view: &MemberView, group_view: &GroupView) -> bool {
    match &actor.state {
        ActorState::Consumer { member_id, group, instance, .. } if member_id.is_empty() => {
            instance.is_some() && instance.as_deref() == view.instance.as_deref() && **group == *group_view.group
        }
        state => state.membership().is_some_and(|member| *member.member_id == *view.member),
    }
}

/// Marks the partitions that the member has to revoke, and adds those that it does not know about yet.
fn mark_changes(
    owned: &mut Vec<AssignedPartition>,
    assigned: Vec<AssignedPartition>,
    view: &MemberView,
    state: StateName,
) {
    let is_in = |entry: &AssignedPartition, all: &[AssignedPartition]| {
        all.iter().any(|other| other.topic == entry.topic && other.partition == entry.partition)
    };
    match state {
        StateName::PreparingRebalance if !is_cooperative(view) && !view.awaits_join => {
            for entry in owned.iter_mut() {
                entry.ownership = Ownership::Revoking;
            }
        }
        StateName::Stable | StateName::Assigning | StateName::Reconciling => {
            for entry in owned.iter_mut().filter(|entry| !is_in(entry, &assigned)) {
                entry.ownership = Ownership::Revoking;
            }
            let pending: Vec<_> = assigned.into_iter().filter(|entry| !is_in(entry, owned)).collect();
            owned.extend(pending.into_iter().map(|entry| AssignedPartition { ownership: Ownership::Pending, ..entry }));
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
            member.processing = Some(ProcessorState {
                from: from.as_str().into(),
                to: to.as_str().into(),
                processed: *processed,
                is_open: matches!(transactions.state, TransactionState::InTransaction),
                transactions: transactions_of(transactions),
            });
            (state, member_id, partitions)
        }
        ActorState::Streams { state, member_id, processed, partitions, .. } => {
            member.is_streams = true;
            member.running = true;
            member.read = *processed;
            (state, member_id, partitions)
        }
        ActorState::Worker { state, member_id, tasks, .. } => {
            member.running = true;
            member.connect_tasks = Some(tasks.clone());
            (state, member_id, &Vec::new())
        }
        _ => return member,
    };
    member.member_id = member_id.as_str().into();
    member.state = (*state).into();
    member.settings = settings(actor);
    member.zone = actor.zone.as_deref().map(Into::into);
    member.is_manual = matches!(&actor.spec, Some(ClientSpec::Consumer(spec)) if spec.is_manual);
    member.assignment = partitions.iter().map(assigned).collect();
    member
}

fn assigned(partition: &PartitionSnapshot) -> AssignedPartition {
    AssignedPartition {
        topic: partition.topic.as_str().into(),
        partition: partition.partition,
        position: partition.position,
        lag: None,
        ownership: Ownership::Owned,
        read_replica: partition.read_replica,
    }
}
