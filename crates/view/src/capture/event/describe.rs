//! Describes what happens inside the cluster and is not visible as a request.

use std::rc::Rc;

use shore_broker::event::Event;
use shore_broker::group::{GroupEvent, RemovalReason, StateName};
use shore_broker::share::{Change, RecordState};
use shore_broker::txn::TxnEvent;
use shore_wire::records::metadata::MetadataRecord;

use crate::capture::decode::mentions_password;
use crate::message::{EventEntry, EventType, Partition, Screen, Subject, Topic};
use crate::text::{self, count, format_number, size};

/// Describes an event on `node`. Returns `None` for very frequent events, and for those that the request list or
/// [`changes`] already shows.
pub fn describe(event: &Event, node: impl Fn() -> Subject) -> Option<EventEntry> {
    let (subject, text, transition) = match event {
        Event::ControllerElected { epoch } => (node(), format!("Active controller, elected in epoch {epoch}"), None),
        Event::AppendRefused { topic, partition, error, message, .. } => {
            (partition_subject(topic, *partition), format!("Rejected an append with {}: {message}", error.name()), None)
        }
        Event::LogStartMoved { topic, partition, from, to } => {
            let text = format!("Deleted offsets {} to {}", format_number(*from), format_number(*to - 1));
            (partition_subject(topic, *partition), text, None)
        }
        Event::Truncated { topic, partition, to, end, .. } if to < end => {
            let text =
                format!("{} truncated {}, {}", node().label(), count(end - to, "record"), text::offsets(*to, end - 1));
            (partition_subject(topic, *partition), text, None)
        }
        Event::CleaningBegan { topic, partition, range } => {
            let text = format!(
                "Cleaner started: {} of {} are dirty, offsets {} to {}",
                size(range.dirty_bytes),
                size(range.clean_bytes + range.dirty_bytes),
                format_number(range.first_dirty),
                format_number(range.first_uncleanable - 1)
            );
            (partition_subject(topic, *partition), text, None)
        }
        Event::LogCleaned { topic, partition, cleaned } => {
            let text = format!(
                "Cleaned up to offset {}: kept {} of {} records, {} of {}, {} of {} segments",
                format_number(cleaned.to),
                format_number(cleaned.records_after as i64),
                format_number(cleaned.records_before as i64),
                size(cleaned.bytes_after),
                size(cleaned.bytes_before),
                cleaned.segments_after,
                cleaned.segments_before
            );
            (partition_subject(topic, *partition), text, None)
        }
        Event::MetadataRecord { record: MetadataRecord::Config(record) } => {
            let subject = match record.resource_type {
                GROUP_RESOURCE_TYPE => Subject::Group(record.resource_name.as_str().into()),
                TOPIC_RESOURCE_TYPE => Subject::Topic(record.resource_name.as_str().into()),
                _ => node(),
            };
            let text = match &record.value {
                Some(_) if mentions_password(record.name.as_bytes()) => format!("{} changed", record.name),
                Some(value) => format!("{} set to {value}", record.name),
                None => format!("{} reset to its default", record.name),
            };
            (subject, text, None)
        }
        // Only this broker's state of the group is dead. The group lives on at its next coordinator.
        Event::Group(GroupEvent::StateChanged { group, to: StateName::Dead, reason, .. }) => {
            (Subject::Group(group.as_ref().into()), format!("{} unloaded the group: {reason}", node().label()), None)
        }
        Event::Group(event) => describe_group_event(event)?,
        Event::Share(event) => describe_share_event(event)?,
        Event::Transaction(event) => describe_transaction_event(event),
        Event::StoreFailed { reason } => (node(), format!("Storage failed: {reason}"), None),
        Event::StoreRecovered => (node(), "Storage works again".into(), None),
        Event::RequestReceived { .. }
        | Event::ResponseSent { .. }
        | Event::Throttled { .. }
        | Event::LoginFailed { .. }
        | Event::AccessDenied { .. }
        | Event::BecameLeader { .. }
        | Event::StoppedLeading { .. }
        | Event::Appended { .. }
        | Event::Fetched { .. }
        | Event::Truncated { .. }
        | Event::MetadataTruncated
        | Event::HighWatermarkMoved { .. }
        | Event::TopicCreated { .. }
        | Event::TopicDeleted { .. }
        | Event::MetadataRecord { .. } => return None,
    };
    Some(EventEntry { transition, ..EventEntry::new(kind_of(event), subject, text) })
}

/// Describes how topics, leaders and in-sync replicas have changed between two screens. Every broker learns of these
/// changes, so the brokers' own events would list each change several times.
pub fn changes(old: &Screen, new: &Screen) -> Vec<EventEntry> {
    let mut changes = Vec::new();
    if !old.is_ready() || !new.is_ready() {
        return changes;
    }
    for node in new.brokers() {
        let was_fenced = old.node(node.id).map(|old_node| old_node.is_fenced);
        if was_fenced.is_some_and(|was_fenced| was_fenced != node.is_fenced) {
            let (kind, text) = match node.is_fenced {
                true => (EventType::Fenced, "Fenced by the controller"),
                false => (EventType::Unfenced, "Can lead partitions again"),
            };
            changes.push(EventEntry::new(kind, Subject::Node(node.id, node.name().into()), text.into()));
        }
    }
    let is_in = |topic: &Topic, screen: &Screen| screen.topics.iter().any(|other| other.id == topic.id);
    for topic in old.topics.iter().filter(|topic| !is_in(topic, new)) {
        changes.push(EventEntry::new(EventType::TopicDeleted, Subject::Topic(topic.name.clone()), "Deleted".into()));
    }
    for topic in &new.topics {
        let Some(old_topic) = old.topics.iter().find(|old_topic| old_topic.id == topic.id) else {
            let text = match topic.partitions.first() {
                Some(first) => {
                    let partitions = topic.partitions.len();
                    let replicas = first.replicas.len();
                    format!("Created with {}, {}", count(partitions, "partition"), count(replicas, "replica"))
                }
                // The partitions of internal topics are hidden.
                None => "Created".to_owned(),
            };
            changes.push(EventEntry::new(EventType::TopicCreated, Subject::Topic(topic.name.clone()), text));
            continue;
        };
        // Internal topics have many partitions, whose events would be repetitive.
        for (before, after) in old_topic.partitions.iter().zip(&topic.partitions).filter(|_| !topic.internal) {
            if let Some((kind, text)) = describe_leadership_change(before, after) {
                let subject = Subject::Partition(topic.name.clone(), after.index);
                changes.push(EventEntry::new(kind, subject, text));
            }
        }
    }
    changes
}

fn describe_leadership_change(before: &Partition, after: &Partition) -> Option<(EventType, String)> {
    let in_sync = |partition: &Partition| {
        partition.replicas.iter().filter(|replica| replica.is_in_sync).map(|replica| replica.broker).collect::<Vec<_>>()
    };
    let old = in_sync(before);
    let new = in_sync(after);
    let from = before.leader;
    let to = after.leader;
    let old_isr = text::list(&old);
    let isr = text::list(&new);
    let only_in = |one: &[i32], other: &[i32]| one.iter().copied().find(|broker| !other.contains(broker));
    let moved = EventType::LeaderMoved { from, to };
    Some(match (from, to) {
        _ if from == to => {
            let (kind, verb) = match (only_in(&old, &new), only_in(&new, &old)) {
                (Some(broker), None) => (EventType::IsrShrank { broker, leader: to }, "shrank"),
                // One replica has joined and another has left since the last check.
                (Some(broker), Some(_)) => (EventType::IsrShrank { broker, leader: to }, "changed"),
                (None, joined) => (EventType::IsrExpanded { broker: joined? }, "expanded"),
            };
            (kind, format!("ISR {verb} from {old_isr} to {isr}"))
        }
        (_, -1) => {
            (moved, format!("Lost its leader, broker {from}. ISR is {}", if new.is_empty() { "empty" } else { &isr }))
        }
        (-1, _) => (moved, format!("Broker {to} leads again, ISR is {isr}")),
        _ => (moved, format!("Leader moved from broker {from} to broker {to}, ISR is {isr}")),
    })
}

fn kind_of(event: &Event) -> EventType {
    match event {
        Event::ControllerElected { .. } => EventType::ControllerElected,
        Event::StoreFailed { .. } => EventType::StoreFailed,
        Event::StoreRecovered => EventType::StoreRecovered,
        Event::AppendRefused { .. } => EventType::AppendRefused,
        Event::LogStartMoved { .. } => EventType::RecordsDeleted,
        Event::CleaningBegan { .. } => EventType::CleaningBegan,
        Event::LogCleaned { .. } => EventType::LogCleaned,
        Event::Truncated { .. } => EventType::Truncated,
        Event::Group(GroupEvent::StateChanged { to: StateName::PreparingRebalance, .. }) => EventType::RebalanceBegan,
        Event::Group(GroupEvent::GenerationStarted { .. }) => EventType::GenerationBegan,
        Event::Group(GroupEvent::MemberRemoved { reason, .. }) => {
            EventType::MemberRemoved { has_timed_out: *reason == RemovalReason::SessionTimeout }
        }
        Event::Group(GroupEvent::StateChanged {
            from: StateName::Stable,
            to: StateName::Assigning | StateName::Reconciling,
            ..
        }) => EventType::ReconciliationBegan,
        Event::Share(event) if event.change == Change::Expired => EventType::LockExpired,
        Event::Group(_) | Event::Share(_) => EventType::GroupChanged,
        Event::Transaction(TxnEvent::TimedOut { .. }) => EventType::TransactionTimedOut,
        Event::Transaction(_) => EventType::TransactionChanged,
        // Of the remaining events, the page lists only metadata records that change a config.
        Event::MetadataRecord { .. }
        | Event::MetadataTruncated
        | Event::RequestReceived { .. }
        | Event::Throttled { .. }
        | Event::LoginFailed { .. }
        | Event::AccessDenied { .. }
        | Event::ResponseSent { .. }
        | Event::BecameLeader { .. }
        | Event::StoppedLeading { .. }
        | Event::Appended { .. }
        | Event::Fetched { .. }
        | Event::HighWatermarkMoved { .. }
        | Event::TopicCreated { .. }
        | Event::TopicDeleted { .. } => EventType::ConfigChanged,
    }
}

const TOPIC_RESOURCE_TYPE: i8 = 2;
const GROUP_RESOURCE_TYPE: i8 = 32;

fn partition_subject(topic: &str, partition: i32) -> Subject {
    Subject::Partition(topic.into(), partition)
}

/// The subject, the text, and the old and the new state.
type Description = (Subject, String, Option<(Rc<str>, Rc<str>)>);

fn describe_group_event(event: &GroupEvent) -> Option<Description> {
    let (group, text) = match event {
        GroupEvent::StateChanged { group, from, to, reason } => {
            let transition = Some((from.as_str().into(), to.as_str().into()));
            return Some((Subject::Group(group.as_ref().into()), reason.clone(), transition));
        }
        GroupEvent::MemberJoined { group, client_id, instance, .. } => (
            group,
            match instance {
                Some(instance) => format!("{client_id} joined as static member {instance}"),
                None => format!("{client_id} joined"),
            },
        ),
        GroupEvent::MemberReplaced { group, instance, .. } => {
            (group, format!("Static member {instance} rejoined with a new member id"))
        }
        GroupEvent::MemberRemoved { group, member, reason } => (group, describe_removal(member, *reason)),
        GroupEvent::GenerationStarted { group, generation, protocol, members, .. } => {
            let protocol = protocol.as_deref().unwrap_or("no protocol");
            (group, format!("Generation {generation} started with {}, {protocol}", count(*members, "member")))
        }
        GroupEvent::TargetAssigned { group, epoch, .. } => {
            (group, format!("Computed the target assignment of epoch {epoch}"))
        }
        GroupEvent::Assigned { group, generation } => {
            (group, format!("Stored the assignment of generation {generation}"))
        }
        GroupEvent::OffsetsPending { group, producer_id, partitions } => {
            let partitions = count(*partitions, "partition");
            (group, format!("Offsets of {partitions} wait for the transaction of producer {producer_id}"))
        }
        GroupEvent::OffsetsDeleted { group, partitions } => {
            (group, format!("Deleted the offsets of {}", count(*partitions, "partition")))
        }
        GroupEvent::OffsetsExpired { group, partitions } => {
            (group, format!("The offsets of {} expired", count(*partitions, "partition")))
        }
        GroupEvent::GroupDeleted { group } => (group, "Deleted".into()),
        // Frequent, and visible as a request.
        GroupEvent::OffsetsCommitted { .. } => return None,
    };
    Some((Subject::Group(group.as_ref().into()), text, None))
}

/// Acquisitions and acknowledgements are frequent, and visible as requests.
fn describe_share_event(event: &shore_broker::share::ShareEvent) -> Option<Description> {
    let span = &event.span;
    let outcome = match event.change {
        Change::Stored | Change::Skipped | Change::Rejected => return None,
        _ if span.state == RecordState::Archived => "Reached the delivery limit and archived".to_owned(),
        Change::Expired => "The lock expired on".to_owned(),
        Change::Abandoned => format!("The session of {} ended, which released", span.holder.as_ref()?.client_id),
        _ => return None,
    };
    let offsets = text::offsets(span.offsets.start, span.offsets.end - 1);
    let text = format!("{outcome} {offsets} of {}", text::partition(&event.topic, event.partition));
    Some((Subject::Group(event.group.as_ref().into()), text, None))
}

fn describe_removal(member: &str, reason: RemovalReason) -> String {
    let description = match reason {
        RemovalReason::Left => return format!("{member} left"),
        RemovalReason::SessionTimeout => "no heartbeat within session.timeout.ms",
        RemovalReason::RebalanceTimeout => "did not rejoin in time",
        RemovalReason::SyncTimeout => "did not sync in time",
        RemovalReason::GroupTooLarge => "the group is too large",
    };
    format!("{member} was removed: {description}")
}

fn describe_transaction_event(event: &TxnEvent) -> Description {
    let subject = |id: &str| Subject::Transaction(id.into());
    match event {
        TxnEvent::StateChanged { transactional_id, from, to, producer_id, producer_epoch, partitions } => {
            let partitions = count(*partitions, "partition");
            let text = format!("producer {producer_id}, epoch {producer_epoch}, {partitions}");
            let from = from.map_or("new", |from| from.name());
            (subject(transactional_id), text, Some((from.into(), to.name().into())))
        }
        TxnEvent::TimedOut { transactional_id, producer_id, .. } => {
            let text = format!("Exceeded transaction.timeout.ms, so producer {producer_id} is fenced");
            (subject(transactional_id), text, None)
        }
        TxnEvent::Expired { transactional_id } => {
            (subject(transactional_id), "Expired because it was not used".into(), None)
        }
    }
}

#[cfg(test)]
mod tests {
    use shore_broker::txn::TransactionState;
    use shore_log::{CleanableRange, Cleaned};

    use super::*;
    use crate::message::{Node, NodeState, Replica};

    #[test]
    fn events_are_described_in_plain_words() {
        let range = CleanableRange {
            first_dirty: 100,
            first_uncleanable: 2_000,
            clean_bytes: 1_000,
            dirty_bytes: 3_000,
            is_overdue: false,
        };
        let cleaned = Cleaned {
            to: 2_000,
            segments_before: 4,
            segments_after: 1,
            bytes_before: 4_000,
            bytes_after: 900,
            records_before: 1_900,
            records_after: 20,
        };
        let topic = std::sync::Arc::<str>::from("orders");
        let group = std::sync::Arc::<str>::from("billing");
        let node = || Subject::Node(1, "Broker 1".into());
        let cases = [
            (
                Event::LogStartMoved { topic: topic.clone(), partition: 1, from: 0, to: 1_234 },
                "orders-1 Deleted offsets 0 to 1,233",
            ),
            (
                Event::CleaningBegan { topic: topic.clone(), partition: 0, range },
                "orders-0 Cleaner started: 3.0 kB of 4.0 kB are dirty, offsets 100 to 1,999",
            ),
            (
                Event::LogCleaned { topic, partition: 0, cleaned },
                "orders-0 Cleaned up to offset 2,000: kept 20 of 1,900 records, 900 B of 4.0 kB, 1 of 4 segments",
            ),
            (
                Event::Group(GroupEvent::MemberRemoved {
                    group: group.clone(),
                    member: "m-1".into(),
                    reason: RemovalReason::SessionTimeout,
                }),
                "billing m-1 was removed: no heartbeat within session.timeout.ms",
            ),
        ];
        for (event, expected) in cases {
            let described = describe(&event, node).expect(expected);
            assert_eq!(format!("{} {}", described.subject.label(), described.text), expected);
        }
        let change = GroupEvent::StateChanged {
            group: group.clone(),
            from: StateName::Stable,
            to: StateName::PreparingRebalance,
            reason: "m-2 joins".into(),
        };
        let described = describe(&Event::Group(change), node).expect("a change of state");
        assert_eq!(
            (described.transition, described.kind),
            (Some(("Stable".into(), "PreparingRebalance".into())), EventType::RebalanceBegan)
        );
        let created = TxnEvent::StateChanged {
            transactional_id: "pay".into(),
            from: None,
            to: TransactionState::Empty,
            producer_id: 7,
            producer_epoch: 0,
            partitions: 0,
        };
        let described = describe(&Event::Transaction(created), node).expect("a new transactional id");
        assert_eq!(
            (described.transition, &*described.text),
            (Some(("new".into(), "Empty".into())), "producer 7, epoch 0, 0 partitions")
        );
        let commit = GroupEvent::OffsetsCommitted { group, member: "m-1".into(), partitions: 3 };
        assert_eq!(describe(&Event::Group(commit), node), None, "a request shows it");
    }

    #[test]
    fn changes_of_leaders_and_replicas_are_described() {
        let screen = |leader, in_sync: &[i32]| {
            let replica = |broker| Replica { broker, is_in_sync: in_sync.contains(&broker), ..Replica::default() };
            let partition = Partition { leader, replicas: (1..=3).map(replica).collect(), ..Partition::default() };
            let topic = Topic { name: "orders".into(), partitions: vec![Rc::new(partition)], ..Topic::default() };
            let broker = Node { id: 1, is_broker: true, state: NodeState::Running, ..Node::default() };
            Screen { nodes: vec![Rc::new(broker)], topics: vec![Rc::new(topic)], ..Screen::default() }
        };
        let steps = [
            (screen(2, &[1, 2, 3]), "Created with 1 partition, 3 replicas"),
            (screen(3, &[1, 3]), "Leader moved from broker 2 to broker 3, ISR is 1, 3"),
            (screen(3, &[3]), "ISR shrank from 1, 3 to 3"),
            (screen(-1, &[3]), "Lost its leader, broker 3. ISR is 3"),
            (screen(3, &[3]), "Broker 3 leads again, ISR is 3"),
            (screen(3, &[1, 3]), "ISR expanded from 3 to 1, 3"),
            (screen(3, &[2, 3]), "ISR changed from 1, 3 to 2, 3"),
            (Screen { topics: Vec::new(), ..screen(3, &[]) }, "Deleted"),
        ];
        let mut old = Screen { topics: Vec::new(), ..screen(0, &[]) };
        for (new, expected) in steps {
            let changes = changes(&old, &new);
            assert_eq!(changes.iter().map(|change| &*change.text).collect::<Vec<_>>(), [expected]);
            old = new;
        }
    }
}
