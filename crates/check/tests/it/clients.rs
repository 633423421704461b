//! Simulated clients in situations that the random runs do not cover: too large batches, all values of `acks`, static
//! members, lost responses.

use shore_base::NodeId;
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, GroupView, StateName};
use shore_sim::{ActorEvent, Event, EventKind};
use shore_wire::api::ApiKey;
use shore_wire::frame::decode_request_head;
use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::Cluster;

const NODE: NodeId = NodeId(1);

/// Sends 400 records, at a rate of 1,000 per second.
const PRODUCER: &str = "add-producer name=north topic=t generator=numbered rate=1000 limit=400";
const CONSUMER: &str = "add-consumer name=one group=readers topics=t";

impl Cluster {
    /// Starts a cluster with the topic `t`.
    fn with_topic(topic_settings: &str) -> Self {
        let mut cluster = Self::boot();
        cluster.act(&format!("create-topic name=t {topic_settings}"));
        cluster.advance(1);
        cluster
    }

    fn group(&self) -> GroupView {
        self.world.node(NODE).expect("the node exists").view().groups[0].clone()
    }

    fn base_offsets(&self) -> Vec<i64> {
        let offset = |event: &Event| match &event.kind {
            EventKind::Actor { event: ActorEvent::Acknowledged { base_offset, .. }, .. } => Some(*base_offset),
            _ => None,
        };
        self.events.iter().filter_map(offset).collect()
    }

    /// The versions of all requests, by API key.
    fn request_versions(&self) -> BTreeMap<i16, BTreeSet<i16>> {
        let mut versions = BTreeMap::new();
        for event in &self.events {
            let EventKind::Request { frame, .. } = &event.kind else { continue };
            let (head, _) = decode_request_head(frame).expect("a client sends valid requests");
            versions.entry(head.api_key).or_insert_with(BTreeSet::new).insert(head.api_version);
        }
        versions
    }

    /// The values of all consumed records, in order.
    fn all_consumed(&self) -> Vec<String> {
        let values = |event: &Event| match &event.kind {
            EventKind::Actor { event: ActorEvent::Consumed { records, .. }, .. } => {
                let text = |(_, value): &(i64, Option<bytes::Bytes>)| {
                    String::from_utf8_lossy(value.as_deref().unwrap_or_default()).into_owned()
                };
                records.iter().map(text).collect()
            }
            _ => Vec::new(),
        };
        self.events.iter().flat_map(values).collect()
    }
}

fn all_records() -> Vec<String> {
    (0..400).map(|number| format!("north-{number}")).collect()
}

#[test]
fn a_producer_splits_a_batch_that_is_too_large_and_keeps_the_order() {
    let mut cluster = Cluster::with_topic("partitions=1 config.max.message.bytes=300");
    cluster.act(CONSUMER);
    cluster.act(&format!("{PRODUCER} linger=100ms"));
    cluster.advance(60);
    let is_too_large = |event: &&Event| match &event.kind {
        EventKind::Node { event: NodeEvent::AppendRefused { error, .. }, .. } => error.name() == "MESSAGE_TOO_LARGE",
        _ => false,
    };
    assert!(cluster.events.iter().filter(is_too_large).count() >= 10, "batches of 100 records do not fit");
    assert_eq!((cluster.checker.counts.acknowledged, cluster.checker.counts.failed), (400, 0));
    assert_eq!(cluster.all_consumed(), all_records());
}

#[test]
fn a_record_that_is_too_large_fails_without_affecting_others() {
    let mut cluster = Cluster::with_topic("partitions=1 config.max.message.bytes=1000");
    cluster.act("add-producer name=south topic=t generator=noise:2000 rate=1000 limit=3");
    cluster.act(CONSUMER);
    cluster.act(PRODUCER);
    cluster.advance(60);
    assert_eq!((cluster.checker.counts.acknowledged, cluster.checker.counts.failed), (400, 3));
    assert_eq!(cluster.all_consumed(), all_records());
}

#[test]
fn records_with_acks_0_and_1_reach_the_log() {
    for acks in ["0", "1"] {
        let mut cluster = Cluster::with_topic("partitions=1");
        cluster.act(CONSUMER);
        cluster.act(&format!("{PRODUCER} acks={acks} idempotence=false"));
        cluster.advance(30);
        assert_eq!(cluster.checker.counts.acknowledged, 400);
        assert_eq!(cluster.all_consumed(), all_records(), "acks={acks}");
        let offsets = cluster.base_offsets();
        match acks {
            // The producer does not get the offsets.
            "0" => assert!(offsets.iter().all(|offset| *offset == -1)),
            _ => assert!(offsets.is_sorted() && offsets[0] == 0),
        }
    }
}

#[test]
fn a_returning_static_member_gets_its_partitions_without_a_rebalance() {
    let mut cluster = Cluster::with_topic("partitions=4");
    for name in ["one", "two"] {
        cluster.act(&format!("add-consumer name={name} group=readers topics=t instance={name}"));
    }
    cluster.advance(10);
    let assignments = |group: &GroupView| -> BTreeMap<_, _> {
        group.members.iter().map(|member| (member.instance.clone(), member.assignment.clone())).collect()
    };
    let before = cluster.group();
    assert_eq!(assignments(&before).values().map(Vec::len).collect::<Vec<_>>(), [2, 2]);
    for leave in ["vanish actor=one", "stop actor=one"] {
        cluster.act(leave);
        cluster.advance(3);
        cluster.act(&format!("{CONSUMER} instance=one"));
        cluster.advance(10);
        let after = cluster.group();
        assert_eq!((after.generation, assignments(&after)), (before.generation, assignments(&before)));
    }
    let replaced = |event: &&Event| {
        matches!(&event.kind, EventKind::Node { event: NodeEvent::Group(GroupEvent::MemberReplaced { .. }), .. })
    };
    assert_eq!(cluster.events.iter().filter(replaced).count(), 2);
    // If the member does not come back, the other one gets its partitions after the session timeout.
    cluster.act("vanish actor=one");
    cluster.advance(60);
    assert_eq!(assignments(&cluster.group()).values().map(Vec::len).collect::<Vec<_>>(), [4]);
}

/// Each response is lost once: the node has carried out the request, and the client sends it again.
#[test]
fn lost_responses_neither_lose_nor_duplicate_records() {
    for responses in 1..=20 {
        let mut cluster = Cluster::with_topic("partitions=1");
        cluster.act(PRODUCER);
        cluster.act(CONSUMER);
        for actor in ["north", "one"] {
            cluster.act(&format!("drop-connections from={actor} to=1 responses={responses}"));
        }
        cluster.advance(60);
        assert_eq!(cluster.checker.counts.dropped_connections, 2, "response {responses} was lost");
        assert_eq!((cluster.checker.counts.acknowledged, cluster.checker.counts.failed), (400, 0));
        let read: BTreeSet<String> = cluster.all_consumed().into_iter().collect();
        assert_eq!(read, all_records().into_iter().collect(), "response {responses} was lost");
        let log = &cluster.world.node(NODE).expect("the node exists").view().topics;
        let log = log.iter().find(|topic| &*topic.name == "t").and_then(|topic| topic.partitions[0].log.clone());
        assert_eq!(log.map(|log| log.end_offset), Some(400), "no record was written twice");
        let group = cluster.group();
        assert_eq!((group.state, group.members.len()), (StateName::Stable, 1), "response {responses} was lost");
    }
}

#[test]
fn an_admin_client_retries_after_a_lost_response_and_learns_that_the_topic_exists() {
    let mut cluster = Cluster::with_topic("partitions=1");
    cluster.act("drop-connections from=admin to=1 responses=1");
    cluster.act("create-topic name=u partitions=5 config.retention.ms=60000");
    cluster.advance(10);
    assert_eq!(cluster.checker.counts.dropped_connections, 1);
    let error = |event: &Event| match &event.kind {
        EventKind::Actor { event: ActorEvent::Done { result: Err(error_message), .. }, .. } => {
            Some(error_message.clone())
        }
        _ => None,
    };
    let errors: Vec<String> = cluster.events.iter().filter_map(error).collect();
    assert_eq!(errors, ["TOPIC_ALREADY_EXISTS: Topic 'u' already exists."]);
    let topics = cluster.world.node(NODE).expect("the node exists").view().topics;
    let topic = topics.iter().find(|topic| &*topic.name == "u").expect("the topic exists");
    assert_eq!((topic.partitions.len(), topic.configs["retention.ms"].as_str()), (5, "60000"));
}

#[test]
fn a_broken_connection_delivers_nothing_and_both_sides_notice() {
    let mut cluster = Cluster::with_topic("partitions=1");
    cluster.act(PRODUCER);
    cluster.advance(1);
    cluster.events.clear();
    cluster.act("drop-connections from=north to=1");
    cluster.advance(10);
    let dropped_connection = |event: &Event| match &event.kind {
        EventKind::Dropped { conn } => Some(*conn),
        _ => None,
    };
    let dropped: BTreeSet<_> = cluster.events.iter().filter_map(dropped_connection).collect();
    assert!(!dropped.is_empty());
    for event in &cluster.events {
        match &event.kind {
            EventKind::Request { conn, .. } | EventKind::ResponseArrived { conn, .. } => {
                assert!(!dropped.contains(conn), "{event:?}");
            }
            _ => {}
        }
    }
    let closed = |event: &&Event| matches!(&event.kind, EventKind::Closed { conn, .. } if dropped.contains(conn));
    assert_eq!(cluster.events.iter().filter(closed).count(), dropped.len());
    assert_eq!(cluster.checker.counts.acknowledged, 400);
}

#[test]
fn consumers_commit_and_fetch_offsets_by_topic_id() {
    let mut cluster = Cluster::with_topic("partitions=2");
    cluster.act(CONSUMER);
    cluster.act(PRODUCER);
    cluster.advance(30);
    cluster.act("stop actor=one");
    cluster.advance(3);
    cluster.act(CONSUMER);
    cluster.advance(10);
    assert_eq!(cluster.all_consumed().len(), 400, "the consumer continues at its committed offsets");
    let versions = cluster.request_versions();
    for api in [ApiKey::OffsetCommit, ApiKey::OffsetFetch] {
        assert_eq!(versions[&api.key()], BTreeSet::from([10]), "{api}");
    }
}

#[test]
fn clients_with_limited_versions_use_the_newest_allowed_version() {
    let limits = [
        (ApiKey::ApiVersions, 0),
        (ApiKey::Metadata, 1),
        (ApiKey::Produce, 3),
        (ApiKey::InitProducerId, 0),
        (ApiKey::FindCoordinator, 0),
        (ApiKey::JoinGroup, 2),
        (ApiKey::SyncGroup, 0),
        (ApiKey::Heartbeat, 0),
        (ApiKey::OffsetFetch, 1),
        (ApiKey::ListOffsets, 1),
        (ApiKey::Fetch, 4),
        (ApiKey::OffsetCommit, 2),
        (ApiKey::LeaveGroup, 0),
    ];
    let mut cluster = Cluster::with_topic("partitions=2");
    cluster.events.clear();
    for actor in ["north", "one"] {
        for (api, newest) in limits {
            cluster.act(&format!("limit-version actor={actor} api={api} newest={newest}"));
        }
    }
    cluster.act(CONSUMER);
    cluster.act(PRODUCER);
    cluster.advance(30);
    cluster.act("stop actor=one");
    cluster.advance(3);
    assert_eq!(cluster.checker.counts.acknowledged, 400);
    assert_eq!(cluster.all_consumed().into_iter().collect::<BTreeSet<_>>(), all_records().into_iter().collect());
    let expected = limits.map(|(api, newest)| (api.key(), BTreeSet::from([newest])));
    assert_eq!(cluster.request_versions(), BTreeMap::from(expected));
}

#[test]
fn a_consumer_does_not_spin_after_its_topic_was_recreated() {
    let mut cluster = Cluster::with_topic("partitions=1");
    cluster.act(CONSUMER);
    cluster.act("add-producer name=north topic=t generator=numbered rate=1000 limit=10");
    cluster.advance(30);
    cluster.act("delete-topic name=t");
    cluster.act("create-topic name=t partitions=1");
    cluster.events.clear();
    cluster.advance(30);
    // The fetch session still has the old topic's id, and the broker rejects it without waiting.
    let is_fetch = |event: &&Event| match &event.kind {
        EventKind::Request { frame, .. } => {
            decode_request_head(frame).expect("a client sends valid requests").0.api_key == 1
        }
        _ => false,
    };
    let fetches = cluster.events.iter().filter(is_fetch).count();
    assert!((30..=90).contains(&fetches), "{fetches} fetches in 30 s, although each waits up to 500 ms");
}
