//! Describes the faults that actions inject, and the records that are lost.

use shore_history::faults::SLOW_LINK;
use shore_ledger::{Loss, Outcome};
use shore_sim::{
    Action, AdminAction, ClientAction, ClientSpec, ClusterAction, LinkAction, LinkEnd, NodeAction, RuleEffect,
    ZoneAction,
};
use shore_wire::api::ApiKey;

use crate::message::{EventEntry, EventType, Screen, Subject};
use crate::text::{self, format_number};

/// The event for a fault, a repair, a requested move or a change of the consumers. `None` for other actions, and for those that the world reports
/// with events of its own, such as killing a node.
pub fn describe_action(action: &Action, screen: &Screen) -> Option<EventEntry> {
    let requested = |topic: &str, partition, text| {
        EventEntry::new(EventType::MoveRequested, Subject::Partition(topic.into(), partition), text)
    };
    let of_client = |name: &str, kind, text: &str| EventEntry::new(kind, Subject::Client(name.into()), text.into());
    match action {
        Action::Link(action) => describe_link_action(action, screen),
        Action::Zone(action) => describe_zone_action(action, screen),
        Action::Cluster(action) => Some(describe_cluster_action(action)),
        Action::Node(node, action) => {
            let (kind, text) = describe_node_action(action)?;
            Some(EventEntry::new(kind, screen.node_subject(node.0), text))
        }
        Action::Add(client @ (ClientSpec::Consumer(_) | ClientSpec::Processor(_))) if !client.name().is_empty() => {
            Some(of_client(client.name(), EventType::ConsumerAdded, "Added"))
        }
        Action::Client(name, ClientAction::Stop) => Some(of_client(name, EventType::ClientStopped, "Asked to stop")),
        Action::Client(name, ClientAction::Vanish) => Some(of_client(name, EventType::ClientCrashed, "Killed")),
        Action::Admin(AdminAction::Reassign { topic, partition, replicas }) => Some(requested(
            topic,
            *partition,
            format!("Reassignment requested, to the brokers {}", text::list(replicas)),
        )),
        Action::Admin(AdminAction::ElectLeader { topic, partition, unclean }) => {
            let kind = if *unclean { "Unclean" } else { "Preferred" };
            Some(requested(topic, *partition, format!("{kind} leader election requested")))
        }
        _ => None,
    }
}

pub fn describe_rule_hit(client: &str, broker: i32, api: ApiKey, effect: RuleEffect) -> EventEntry {
    let outcome = match effect {
        RuleEffect::Error { error, is_applied: false } => format!("fails with {}", error.name()),
        RuleEffect::Error { error, is_applied: true } => format!("is executed, but fails with {}", error.name()),
        RuleEffect::Delay(delay) => format!("is delayed by {}", text::duration(delay.as_micros() as u64)),
        RuleEffect::Http(_) => unreachable!("such a rule hits no Kafka request"),
        RuleEffect::DropRequest => "is lost".to_owned(),
        RuleEffect::DropResponse => "is executed, but its response is lost".to_owned(),
        RuleEffect::Close { is_applied: false } => "is lost, because its connection breaks".to_owned(),
        RuleEffect::Close { is_applied: true } => {
            "is executed, but its connection breaks before the response".to_owned()
        }
    };
    let text = format!("{} to broker {broker} {outcome}", api.name());
    EventEntry::new(EventType::FaultSet { other: None }, Subject::Client(client.into()), text)
}

fn describe_node_action(action: &NodeAction) -> Option<(EventType, String)> {
    let text = match action {
        NodeAction::SlowDisk { latency } => {
            format!("Each disk access takes {}", text::duration(latency.as_micros() as u64))
        }
        NodeAction::FillDisk => "The disk is full".to_owned(),
        NodeAction::FailDisk => "The disk fails".to_owned(),
        NodeAction::LockDisk => "The disk is read-only".to_owned(),
        NodeAction::ReplaceDisk => "The disk was replaced by an empty one".to_owned(),
        NodeAction::DriftClock { speed } => format!("The clock runs at {} % of the normal speed", speed.0),
        NodeAction::Advertise { address } => {
            let address = address.as_deref().unwrap_or("the address at which it listens");
            return Some((EventType::ConfigChanged, format!("Was asked to advertise {address}")));
        }
        NodeAction::SetRack { rack } => {
            return Some((
                EventType::ConfigChanged,
                rack.as_ref().map_or("Has no zone".to_owned(), |rack| format!("Moved to zone {rack}")),
            ));
        }
        NodeAction::HealDisk => {
            return Some((EventType::FaultCleared { other: None }, "The disk is normal again".to_owned()));
        }
        NodeAction::Stop => return Some((EventType::ShutdownRequested, "Shutdown requested".to_owned())),
        NodeAction::Kill | NodeAction::LosePower | NodeAction::Start | NodeAction::CrashInCalls { .. } => {
            return None;
        }
    };
    Some((EventType::FaultSet { other: None }, text))
}

fn describe_link_action(action: &LinkAction, screen: &Screen) -> Option<EventEntry> {
    let subject = |end: &LinkEnd| match end {
        LinkEnd::Node(node) => screen.node_subject(node.0),
        LinkEnd::Client(name) => Subject::Client(name.as_str().into()),
    };
    let name = |end: &LinkEnd| match end {
        LinkEnd::Node(_) => subject(end).label().to_lowercase(),
        LinkEnd::Client(name) => name.clone(),
    };
    let (end, to, is_fault, text) = match action {
        LinkAction::Cut { from, to, .. } => (from, Some(to), true, format!("The link to {} is cut", name(to))),
        LinkAction::Heal { from, to } => (from, Some(to), false, format!("The link to {} works again", name(to))),
        LinkAction::Isolate { of } => (of, None, true, "Isolated from all other nodes".to_owned()),
        LinkAction::Reconnect { of } => (of, None, false, "Connected to all other nodes again".to_owned()),
        LinkAction::DropConnections { from, to, responses: 0 } => {
            let text = if to.is_some() { "Its connections over one link broke" } else { "Its connections broke" };
            (from, to.as_ref(), true, text.to_owned())
        }
        LinkAction::DropConnections { from, to, .. } => (from, to.as_ref(), true, "A response will be lost".to_owned()),
        LinkAction::SetLatency { of, latency, .. } => {
            let text = format!("Its links have a latency of {}", text::duration(latency.as_micros() as u64));
            (of.as_ref()?, None, *latency >= SLOW_LINK, text)
        }
    };
    let other = match to {
        Some(LinkEnd::Node(node)) => Some(node.0),
        Some(LinkEnd::Client(_)) | None => None,
    };
    let kind = if is_fault { EventType::FaultSet { other } } else { EventType::FaultCleared { other } };
    Some(EventEntry::new(kind, subject(end), text))
}

fn describe_cluster_action(action: &ClusterAction) -> EventEntry {
    const LINK: &str = "Cluster link";
    const MIRROR_MAKER: &str = "MirrorMaker";
    let repair = EventType::FaultCleared { other: None };
    let (subject, kind, text) = match action {
        ClusterAction::AddBroker { .. } => ("Cluster", EventType::ConfigChanged, "Has a new broker".to_owned()),
        ClusterAction::Add { name, brokers, .. } => {
            (&**name, EventType::ConfigChanged, format!("Added, with {}", text::count(*brokers, "broker")))
        }
        ClusterAction::SetLink { latency, bandwidth } => {
            let mut text = format!("Has a latency of {}", text::duration(latency.as_micros() as u64));
            text.extend(bandwidth.map(|bytes| format!(", and carries {}/s", text::size(bytes))));
            (LINK, EventType::ConfigChanged, text)
        }
        ClusterAction::CutLink => (LINK, EventType::FaultSet { other: None }, "Cut".to_owned()),
        ClusterAction::HealLink => (LINK, repair, "Works again".to_owned()),
        ClusterAction::StartMirrorMaker { .. } => (MIRROR_MAKER, EventType::Started, "Started".to_owned()),
        ClusterAction::StopMirrorMaker => (MIRROR_MAKER, EventType::Stopped, "Stopped".to_owned()),
        ClusterAction::FailOver { from, delay } => {
            let delay = text::time_span(delay.as_millis() as i64);
            (&**from, EventType::FailedOver, format!("Failed. Its clients start in the other cluster after {delay}"))
        }
        ClusterAction::Start { name } => (&**name, repair, "Started again".to_owned()),
    };
    EventEntry::new(kind, Subject::Cluster(subject.into()), text)
}

fn describe_zone_action(action: &ZoneAction, screen: &Screen) -> Option<EventEntry> {
    let fault = EventType::FaultSet { other: None };
    let repair = EventType::FaultCleared { other: None };
    let (zone, kind, text) = match action {
        ZoneAction::Kill { zone } => (zone, fault, "Failed, with all its nodes and clients".to_owned()),
        ZoneAction::Start { zone } => (zone, repair, "Started again".to_owned()),
        ZoneAction::Isolate { zone } => (zone, fault, "Isolated from the other zones".to_owned()),
        ZoneAction::Reconnect { zone } => (zone, repair, "Connected to the other zones again".to_owned()),
        ZoneAction::SetLatency { latency, between } => {
            let [zone, other] = &between[..] else { return None };
            let latency = text::duration(latency.as_micros() as u64);
            (zone, EventType::ConfigChanged, format!("Has a latency of {latency} to zone {other}"))
        }
        ZoneAction::Set { of, zone } => {
            let subject = match of {
                LinkEnd::Node(node) => screen.node_subject(node.0),
                LinkEnd::Client(name) => Subject::Client(name.as_str().into()),
            };
            let text = zone.as_ref().map_or("Moved to its default zone".to_owned(), |it| format!("Moved to zone {it}"));
            return Some(EventEntry::new(EventType::ConfigChanged, subject, text));
        }
    };
    let nodes = screen.nodes.iter().filter(|node| node.zone.as_deref() == Some(zone)).map(|node| node.id);
    Some(EventEntry::new(kind, Subject::Zone(zone.as_str().into(), nodes.collect()), text))
}

pub fn describe_loss(loss: &Loss) -> EventEntry {
    let (noun, verb) = if loss.count == 1 { ("record", "was") } else { ("records", "were") };
    let count = format_number(loss.count as i64);
    let producer = &loss.producer;
    let text = match loss.outcome {
        Outcome::AcknowledgedThenLost => format!("{count} acknowledged {noun} of {producer} {verb} lost"),
        Outcome::NeverStored => format!("{count} {noun} of {producer} {verb} never stored"),
        _ => format!("{count} {noun} of {producer} {verb} lost"),
    };
    let offsets = loss.offsets.map(|(first, last)| text::offsets(first, last)).unwrap_or_default();
    let [first, last] = [loss.sent.0, loss.sent.1].map(|at| text::clock(at.as_micros()));
    let sent = if first == last { format!("sent at {first}") } else { format!("sent from {first} to {last}") };
    let kind = EventType::RecordsLost { loss: loss.id, outcome: loss.outcome };
    EventEntry::new(
        kind,
        Subject::Partition(loss.topic.clone(), loss.partition),
        text::join_non_empty([&text, &offsets, &sent]),
    )
}
