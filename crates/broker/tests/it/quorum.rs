//! The quorum with forged requests, and nodes that cannot be part of their cluster.

use bytes::Bytes;
use shore_base::{Instant, WallTime};
use shore_broker::{Input, Node, Output};
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_wire::api::ApiKey;
use shore_wire::batch::{BatchBuilder, BatchOptions, batches};
use shore_wire::error::ErrorCode;
use shore_wire::fetch::{CurrentLeader, FetchResponseBuilder, FetchedPartition, FetchedTopic};
use shore_wire::frame;
use shore_wire::messages::{
    BeginQuorumEpochRequest, CreateTopicsRequest, EndQuorumEpochRequest, VoteRequest, begin_quorum_epoch_request,
    end_quorum_epoch_request, vote_request,
};

use crate::harness::{Server, WALL, batch, config, new_topic, produce_request, produced};
use crate::network::{CONTROLLERS, Member, Network};

#[derive(Clone, Copy, Debug)]
enum Forgery {
    Vote,
    BeginQuorumEpoch,
    EndQuorumEpoch,
}

const FORGERIES: [Forgery; 3] = [Forgery::Vote, Forgery::BeginQuorumEpoch, Forgery::EndQuorumEpoch];

impl Network {
    /// Sends a request in the name of `sender`, and returns the error code.
    fn forge(&mut self, to: i32, forgery: Forgery, sender: i32, epoch: i32) -> i16 {
        macro_rules! call {
            ($module:ident, $Request:ident, $version:expr, $sender:ident, $epoch:ident $(, $voter:ident)?) => {{
                let mut partition = $module::PartitionData::default();
                partition.$sender = sender;
                partition.$epoch = epoch;
                let mut topic = $module::TopicData::default();
                topic.topic_name = "__cluster_metadata".into();
                topic.partitions = vec![partition];
                let mut request = $Request::default();
                request.topics = vec![topic];
                $(request.$voter = to;)?
                self.call(to, $version, &request).topics[0].partitions[0].error_code
            }};
        }
        match forgery {
            Forgery::Vote => call!(vote_request, VoteRequest, 2, replica_id, replica_epoch, voter_id),
            Forgery::BeginQuorumEpoch => {
                call!(begin_quorum_epoch_request, BeginQuorumEpochRequest, 1, leader_id, leader_epoch, voter_id)
            }
            Forgery::EndQuorumEpoch => {
                call!(end_quorum_epoch_request, EndQuorumEpochRequest, 1, leader_id, leader_epoch)
            }
        }
    }

    fn epoch(&self, id: i32) -> i32 {
        self.node(id).view().controller.epoch
    }

    /// Creates a topic, and checks that all nodes get its records.
    pub fn check_progress(&mut self, topic: &str) {
        self.check_progress_of(topic, &self.members.keys().copied().collect::<Vec<_>>());
    }

    pub fn check_progress_of(&mut self, topic: &str, nodes: &[i32]) {
        let mut request = CreateTopicsRequest::default();
        request.topics = vec![new_topic(topic)];
        request.timeout_ms = 1_000;
        assert_eq!(self.call(1, 7, &request).topics[0].error_code, 0, "{topic}");
        self.advance(1);
        assert!(self.node(1).knows_partition(topic, 0), "{topic}");
        let ends: Vec<i64> = nodes.iter().map(|&id| self.node(id).view().controller.end_offset).collect();
        assert!(ends.iter().all(|&end| end == ends[0]), "{topic}: {ends:?}");
    }
}

#[test]
fn requests_of_unknown_senders_and_with_absurd_epochs_change_nothing() {
    let mut network = Network::start(&[1], &[]);
    let epoch = network.epoch(101);
    for forgery in FORGERIES {
        for (sender, epoch, error) in [
            (77, i32::MAX, ErrorCode::InconsistentVoterSet),
            (77, epoch + 1, ErrorCode::InconsistentVoterSet),
            (101, epoch + 1, ErrorCode::InconsistentVoterSet),
            (102, i32::MAX, ErrorCode::UnknownLeaderEpoch),
            (102, epoch + 1_000, ErrorCode::UnknownLeaderEpoch),
        ] {
            assert_eq!(network.forge(101, forgery, sender, epoch), error.code(), "{forgery:?} {sender} {epoch}");
        }
    }
    network.advance(10);
    assert_eq!(CONTROLLERS.map(|id| network.epoch(id)), [epoch; 3]);
    network.check_progress("t");
}

#[test]
fn a_flood_of_requests_cannot_use_up_the_epochs() {
    let mut network = Network::start(&[1], &[]);
    for forgery in FORGERIES.into_iter().cycle().take(300) {
        network.forge(101, forgery, 102, network.epoch(101) + 5);
    }
    assert!(network.epoch(101) < 30, "{}", network.epoch(101));
    network.advance(20);
    network.check_progress("t");
}

#[test]
fn a_voter_finds_the_real_leader_after_a_forged_one() {
    let mut network = Network::start(&[1], &[]);
    network.isolate(103);
    network.restart(101);
    network.advance(20);
    let leader = network.node(101).view().controller.leader.unwrap();
    let other = if leader == 101 { 102 } else { 101 };
    assert_eq!(network.forge(103, Forgery::BeginQuorumEpoch, other, network.epoch(101)), 0);
    network.heal();
    network.advance(20);
    network.check_progress("t");
}

#[test]
fn a_voter_that_has_missed_many_epochs_catches_up() {
    let mut network = Network::start(&[1], &[]);
    network.kill(103);
    while network.epoch(101) < 50 {
        network.forge(101, Forgery::Vote, 102, network.epoch(101) + 10);
        network.advance(10);
    }
    network.kill(101);
    network.restart(103);
    network.advance(20);
    assert_eq!(network.node(103).view().controller.leader, Some(102));
}

fn store_last_epoch(directory: &FileName) -> StoreOp {
    let text = format!(r#"{{"leaderId":-1,"leaderEpoch":{},"votedId":77}}"#, i32::MAX);
    StoreOp::Replace { file: directory.join("__cluster_metadata-0/quorum-state"), bytes: text.into() }
}

#[test]
fn nodes_that_have_stored_an_absurd_epoch_recover() {
    let mut network = Network::start(&[1], &[]);
    for member in network.members.values_mut() {
        member.store.apply(store_last_epoch(&member.config.directory)).unwrap();
    }
    for topic in ["first", "second"] {
        network.restart_all();
        network.check_progress(topic);
    }

    let mut store = Server::start().store;
    store.apply(store_last_epoch(&config().directory)).unwrap();
    assert_eq!(Server::on(config(), store).restart().create_topic("t", 1, &[]).topics[0].error_code, 0);
}

#[test]
fn a_record_of_an_unknown_type_stops_a_broker_at_run_time_and_at_its_start() {
    const ACL_RECORD: [u8; 3] = [1, 18, 0];
    let mut network = Network::start(&[1], &[]);
    network.kill(1);
    let file = FileName::new("n1/d0/__cluster_metadata-0/00000000000000000000.log");
    let whole_log = ReadRange { file: file.clone(), position: 0, len: 1 << 20 };
    let log = network.members[&1].store.read(&whole_log).unwrap();
    let last = batches(&log).last().unwrap().unwrap();
    let base_offset = last.next_offset();
    let leader_epoch = last.leader_epoch();
    let mut batch = BatchBuilder::new(BatchOptions { base_offset, leader_epoch, ..BatchOptions::default() });
    batch.append(WALL, None, Some(&ACL_RECORD), []);
    let batch = batch.finish();
    let reason = format!("cannot apply the metadata record at offset {base_offset}");

    let failure = fetch_committed(&network.members[&1], leader_epoch, &batch).expect("a failure");
    assert!(failure.starts_with(&reason), "{failure}");

    network.member(1).store.apply(StoreOp::Append { file, position: log.len() as u64, bytes: batch }).unwrap();
    network.restart(1);
    network.advance(1);
    assert_eq!(network.members[&1].failure, Some(failure));
}

/// Starts a copy of a broker, and responds to its first metadata fetch like a leader that has committed `batch`.
/// Returns why the broker has stopped.
fn fetch_committed(broker: &Member, leader_epoch: i32, batch: &Bytes) -> Option<String> {
    let mut store = broker.store.clone();
    let mut node = Node::new(broker.config.clone(), Instant::ZERO, WallTime::from_millis(WALL)).unwrap();
    let mut records = Some(batch.clone());
    loop {
        let input = match node.poll()? {
            Output::BootFailed { reason } => return Some(reason),
            Output::Store(call) => Input::Store(store.execute(call)),
            Output::Dial { conn, .. } => Input::ChannelOpened { conn },
            Output::Send { conn, frame } => {
                let (head, _) = frame::decode_request_head(&frame).unwrap();
                let Some(records) = records.take_if(|_| head.api_key == ApiKey::Fetch.key()) else { continue };
                let partition = FetchedPartition {
                    high_watermark: i64::MAX,
                    current_leader: Some(CurrentLeader { leader_id: 101, leader_epoch }),
                    records: vec![records],
                    ..FetchedPartition::default()
                };
                let topic = FetchedTopic { name: "".into(), id: Default::default(), partitions: vec![partition] };
                let response = FetchResponseBuilder { topics: vec![topic], ..FetchResponseBuilder::default() };
                Input::Response { conn, frame: response.finish(head.correlation_id, head.api_version).body() }
            }
            _ => continue,
        };
        node.handle(Instant::ZERO, input);
    }
}

#[test]
fn a_broker_stops_if_its_registration_is_refused_for_good() {
    let mut network = Network::start(&[1, 2], &[]);
    let directory = network.members[&2].config.directory.clone();
    let own = ReadRange { file: FileName::new("n1/d0/meta.properties"), position: 0, len: 1 << 10 };
    let own = String::from_utf8(network.members[&1].store.read(&own).unwrap().to_vec()).unwrap();
    let copy = own.replace("node.id=1", "node.id=2").into();
    network.kill(2);
    network.advance(20);
    network.member(2).store.apply(StoreOp::Replace { file: directory.join("meta.properties"), bytes: copy }).unwrap();
    network.restart(2);
    network.advance(5);
    let failure = network.member(2).failure.take().expect("a failure");
    assert!(failure.contains("another broker has the same directory.id"), "{failure}");

    // A second process with the id of a running broker.
    let mut config = network.members[&1].config.clone();
    config.seed = 99;
    network.member(2).config = config;
    network.member(2).store = Default::default();
    network.restart(2);
    network.advance(30);
    assert_eq!(network.members[&2].failure, None, "the session of a killed broker would expire");
    network.advance(60);
    let failure = network.member(2).failure.take().expect("a failure");
    assert!(failure.contains("another running broker has the id 1"), "{failure}");
}

#[test]
fn a_broker_that_another_process_has_replaced_accepts_no_records() {
    let mut network = Network::start(&[1, 2], &[]);
    network.kill(2);
    network.advance(20);
    let mut create = CreateTopicsRequest::default();
    create.timeout_ms = 5_000;
    create.topics.push_mut(new_topic("t")).replication_factor = 1;
    network.call(1, 7, &create);
    network.advance(1);
    let request = produce_request("t", 0, -1, batch(&["a"]));
    assert_eq!(produced(&network.call(1, 9, &request)).1, 0);

    network.isolate(1);
    network.advance(20);
    network.member(2).config = network.members[&1].config.clone();
    network.member(2).config.seed = 99;
    network.member(2).store = Default::default();
    network.restart(2);
    network.advance(5);
    network.heal();
    network.advance(20);
    assert_eq!(produced(&network.call(1, 9, &request)).1, ErrorCode::NotLeaderOrFollower.code());
}

#[test]
fn a_replaced_broker_does_not_acknowledge_a_waiting_append() {
    let mut network = Network::start(&[1, 2, 3], &[]);
    network.kill(3);
    network.advance(20);
    let mut create = CreateTopicsRequest::default();
    create.timeout_ms = 5_000;
    create.topics.push_mut(new_topic("t")).assignments.push_mut(Default::default()).broker_ids = vec![1, 2];
    network.call(1, 7, &create);
    network.advance(1);

    network.isolate(1);
    let mut request = produce_request("t", 0, -1, batch(&["a"]));
    request.timeout_ms = 120_000;
    network.send(1, 9, &request);
    network.advance(20);
    network.member(3).config = network.members[&1].config.clone();
    network.member(3).config.seed = 99;
    network.member(3).store = Default::default();
    network.restart(3);
    network.advance(5);
    // The replacement becomes the leader, and the only member of the ISR.
    network.kill(2);
    network.advance(20);
    network.heal();
    assert_eq!(produced(&network.wait_for_response(9)).1, ErrorCode::NotLeaderOrFollower.code());
}
