//! The controller with several brokers. Broker 1 is real. The tests send the requests of the other brokers.

use std::fmt::Write;

use shore_base::{ConnId, Duration};
use shore_broker::ListenerId;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use shore_wire::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use shore_wire::messages::broker_registration_request::{Feature, Listener};
use shore_wire::messages::create_topics_request::CreatableReplicaAssignment;
use shore_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use shore_wire::messages::describe_topic_partitions_request::TopicRequest;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use shore_wire::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionRequest, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    BrokerRegistrationRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteRecordsResponse,
    DescribeTopicPartitionsRequest, ElectLeadersRequest, FetchRequest, ListPartitionReassignmentsRequest,
};

use crate::harness::{Server, batch, config, new_topic, produce_request};

/// A node with the brokers 2, 3 and 4.
pub struct Cluster {
    pub server: Server,
    controller: ConnId,
    /// The epochs of the brokers 2, 3 and 4.
    epochs: [i64; 3],
}

impl Cluster {
    /// Starts the brokers, and creates a topic with one partition.
    pub fn start(replicas: &[i32]) -> Self {
        Self::on(Server::start(), replicas)
    }

    pub fn on(mut server: Server, replicas: &[i32]) -> Self {
        let controller = server.connect_to(ListenerId::Controller);
        let mut cluster = Self { server, controller, epochs: [0; 3] };
        for broker in 2..=4 {
            assert_eq!(cluster.register(broker, 1, -1), 0);
            assert!(!cluster.heartbeat(broker, false).is_fenced);
        }
        let mut assignment = CreatableReplicaAssignment::default();
        assignment.broker_ids = replicas.to_vec();
        let mut topic = new_topic("orders");
        topic.assignments = vec![assignment];
        let mut request = CreateTopicsRequest::default();
        request.topics = vec![topic];
        request.timeout_ms = 1_000;
        assert_eq!(cluster.server.call(7, &request).topics[0].error_code, 0);
        cluster
    }

    /// Registers a broker. Returns the error code.
    pub fn register(&mut self, broker: i32, incarnation: u8, previous_epoch: i64) -> i16 {
        let mut listener = Listener::default();
        listener.name = "PLAINTEXT".into();
        listener.host = "localhost".into();
        listener.port = 9092 + broker as u16;
        let mut request = BrokerRegistrationRequest::default();
        request.broker_id = broker;
        request.previous_broker_epoch = previous_epoch;
        request.cluster_id = config().cluster_id.to_string().into();
        request.incarnation_id = uuid(incarnation);
        request.listeners = vec![listener];
        for name in self.server.node.view().features.into_keys() {
            let mut feature = Feature::default();
            feature.name = name.into();
            feature.max_supported_version = i16::MAX;
            request.features.push(feature);
        }
        request.log_dirs = vec![uuid(100 + broker as u8)];
        let response = self.server.call_on(self.controller, 4, &request);
        if response.error_code == 0 {
            self.epochs[broker as usize - 2] = response.broker_epoch;
        }
        response.error_code
    }

    pub fn heartbeat(&mut self, broker: i32, want_shut_down: bool) -> BrokerHeartbeatResponse {
        let mut request = BrokerHeartbeatRequest::default();
        request.broker_id = broker;
        request.broker_epoch = self.epochs[broker as usize - 2];
        request.current_metadata_offset = i64::MAX;
        request.want_shut_down = want_shut_down;
        self.server.call_on(self.controller, 1, &request)
    }

    /// The leader sends new in-sync replicas. Returns the error code.
    fn alter_isr(&mut self, leader: i32, (leader_epoch, partition_epoch): (i32, i32), isr: &[i32]) -> i16 {
        let mut partition = PartitionData::default();
        partition.leader_epoch = leader_epoch;
        partition.partition_epoch = partition_epoch;
        for &id in isr {
            let mut state = BrokerState::default();
            state.broker_id = id;
            state.broker_epoch = -1;
            partition.new_isr_with_epochs.push(state);
        }
        let mut topic = TopicData::default();
        topic.topic_id = self.server.metadata(12, Some(&["orders"])).topics[0].topic_id;
        topic.partitions = vec![partition];
        let mut request = AlterPartitionRequest::default();
        request.broker_id = leader;
        request.broker_epoch = self.epochs[leader as usize - 2];
        request.topics = vec![topic];
        let response = self.server.call_on(self.controller, 3, &request);
        assert_eq!(response.error_code, 0);
        response.topics[0].partitions[0].error_code
    }

    /// A follower fetches from broker 1, and tells where its log ends and begins.
    pub fn fetch_as(&mut self, follower: i32, offset: i64, log_start: i64) {
        let mut partition = FetchPartition::default();
        partition.fetch_offset = offset;
        partition.log_start_offset = log_start;
        partition.partition_max_bytes = 1 << 20;
        let mut topic = FetchTopic::default();
        topic.topic_id = self.server.metadata(12, Some(&["orders"])).topics[0].topic_id;
        topic.partitions = vec![partition];
        let mut replica = ReplicaState::default();
        replica.replica_id = follower;
        replica.replica_epoch = self.epochs[follower as usize - 2];
        let mut request = FetchRequest::default();
        request.replica_state = replica;
        request.topics = vec![topic];
        request.max_bytes = 1 << 20;
        let response = self.server.call(17, &request);
        assert_eq!(response.responses[0].partitions[0].error_code, 0);
    }

    /// Reassigns the partition. `None` cancels the reassignment. Returns the error code.
    fn reassign(&mut self, replicas: Option<&[i32]>) -> i16 {
        let mut partition = ReassignablePartition::default();
        partition.replicas = replicas.map(<[i32]>::to_vec);
        let mut topic = ReassignableTopic::default();
        topic.name = "orders".into();
        topic.partitions = vec![partition];
        let mut request = AlterPartitionReassignmentsRequest::default();
        request.topics = vec![topic];
        self.server.call(1, &request).responses[0].partitions[0].error_code
    }

    /// The partition, without empty fields: `1,2,3 leader=1 isr=1,2`.
    pub fn partition(&mut self) -> String {
        let mut topic = TopicRequest::default();
        topic.name = "orders".into();
        let mut request = DescribeTopicPartitionsRequest::default();
        request.topics = vec![topic];
        request.response_partition_limit = 10;
        let response = self.server.call(0, &request);
        let partition = &response.topics[0].partitions[0];
        let mut all = ListPartitionReassignmentsRequest::default();
        all.topics = None;
        let moves = self.server.call(0, &all).topics;
        let ongoing = moves.first().map(|topic| &topic.partitions[0]);
        let mut text = format!("{} leader={}", ids(&partition.replica_nodes), partition.leader_id);
        for (name, replicas) in [
            ("isr", Some(&partition.isr_nodes)),
            ("eligible", partition.eligible_leader_replicas.as_ref()),
            ("last", partition.last_known_elr.as_ref()),
            ("adding", ongoing.map(|ongoing| &ongoing.adding_replicas)),
            ("removing", ongoing.map(|ongoing| &ongoing.removing_replicas)),
        ] {
            if let Some(replicas) = replicas.filter(|replicas| !replicas.is_empty()) {
                write!(text, " {name}={}", ids(replicas)).expect("a string");
            }
        }
        text
    }
}

fn uuid(number: u8) -> shore_wire::messages::Uuid {
    shore_wire::messages::Uuid::from_bytes([number; 16])
}

fn ids(replicas: &[i32]) -> String {
    replicas.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}

#[test]
fn a_broker_hands_over_its_partitions_before_it_stops() {
    let mut cluster = Cluster::start(&[2, 3, 4]);
    assert_eq!(cluster.partition(), "2,3,4 leader=2 isr=2,3,4");
    let first = cluster.heartbeat(2, true);
    assert!(!first.should_shut_down && !first.is_fenced);
    assert_eq!(cluster.partition(), "2,3,4 leader=3 isr=3,4");
    // The other brokers learn of the new leader before the old one stops.
    assert!(!cluster.heartbeat(2, true).should_shut_down);
    for broker in [3, 4] {
        cluster.heartbeat(broker, false);
    }
    cluster.server.advance(Duration::from_secs(2));
    assert!(cluster.heartbeat(2, true).should_shut_down);
    // After the restart, the leader adds the broker to the in-sync replicas, and the preferred replica leads again.
    let epoch = cluster.epochs[0];
    assert_eq!(cluster.register(2, 2, epoch), 0);
    assert!(!cluster.heartbeat(2, false).is_fenced);
    assert_eq!(cluster.partition(), "2,3,4 leader=3 isr=3,4");
    assert_eq!(cluster.alter_isr(3, (1, 1), &[3, 4, 2]), 0);
    let mut request = ElectLeadersRequest::default();
    request.topic_partitions = None;
    assert_eq!(cluster.server.call(2, &request).replica_election_results[0].partition_result[0].error_code, 0);
    assert_eq!(cluster.partition(), "2,3,4 leader=2 isr=3,4,2");
}

#[test]
fn a_broker_without_heartbeats_loses_its_leaderships() {
    let mut cluster = Cluster::start(&[2, 3]);
    cluster.server.advance(Duration::from_secs(5));
    cluster.heartbeat(3, false);
    assert_eq!(cluster.register(2, 2, -1), ErrorCode::DuplicateBrokerRegistration.code());
    cluster.server.advance(Duration::from_secs(5));
    assert_eq!(cluster.partition(), "2,3 leader=3 isr=3");
    cluster.server.advance(Duration::from_secs(5));
    assert_eq!(cluster.partition(), "2,3 leader=-1 eligible=3 last=3");
    // Broker 2 may lack records. Broker 3 was killed and may have lost some, but as the last known leader it is the
    // best candidate.
    assert_eq!(cluster.register(2, 2, -1), 0);
    assert!(!cluster.heartbeat(2, false).is_fenced);
    assert_eq!(cluster.partition(), "2,3 leader=-1 eligible=3 last=3");
    assert_eq!(cluster.register(3, 2, -1), 0);
    assert_eq!(cluster.partition(), "2,3 leader=-1 last=3");
    assert!(!cluster.heartbeat(3, false).is_fenced);
    assert_eq!(cluster.partition(), "2,3 leader=3 isr=3");
}

#[test]
fn only_the_current_leader_changes_the_in_sync_replicas() {
    use ErrorCode::{FencedLeaderEpoch, IneligibleReplica, InvalidRequest, InvalidUpdateVersion, NotController};
    let mut cluster = Cluster::start(&[2, 3]);
    let mut alter = |leader, epochs, isr: &[i32], expected: i16| {
        assert_eq!(cluster.alter_isr(leader, epochs, isr), expected, "broker {leader}, {epochs:?}, {isr:?}");
    };
    alter(2, (0, 0), &[2], 0);
    alter(2, (0, 0), &[2, 3], InvalidUpdateVersion.code());
    alter(2, (0, 2), &[2, 3], NotController.code());
    alter(2, (1, 1), &[2, 3], NotController.code());
    alter(2, (-1, 1), &[2, 3], FencedLeaderEpoch.code());
    alter(3, (0, 1), &[2, 3], InvalidRequest.code());
    alter(2, (0, 1), &[3], InvalidRequest.code());
    alter(2, (0, 1), &[2, 4], InvalidRequest.code());
    alter(2, (0, 1), &[], InvalidRequest.code());
    alter(2, (0, 1), &[2, 3], 0);
    cluster.heartbeat(3, true);
    assert_eq!(cluster.partition(), "2,3 leader=2 isr=2");
    assert_eq!(cluster.alter_isr(2, (0, 3), &[2, 3]), IneligibleReplica.code());
}

#[test]
fn a_reassignment_completes_once_the_new_replicas_are_in_sync() {
    let mut cluster = Cluster::start(&[2, 3]);
    assert_eq!(cluster.reassign(Some(&[4, 3])), 0);
    assert_eq!(cluster.partition(), "4,3,2 leader=2 isr=2,3 adding=4 removing=2");
    assert_eq!(cluster.reassign(None), 0);
    assert_eq!(cluster.partition(), "3,2 leader=2 isr=2,3");
    assert_eq!(cluster.reassign(None), ErrorCode::NoReassignmentInProgress.code());
    assert_eq!(cluster.reassign(Some(&[4, 3])), 0);
    // The old leader gives up its leadership.
    assert_eq!(cluster.alter_isr(2, (1, 3), &[2, 3, 4]), ErrorCode::NewLeaderElected.code());
    assert_eq!(cluster.partition(), "4,3 leader=4 isr=3,4");
    assert_eq!(cluster.reassign(Some(&[3, 4])), 0);
    assert_eq!(cluster.partition(), "3,4 leader=4 isr=3,4");
    // The controller moves the leadership back to the preferred replica automatically.
    for _ in 0..100 {
        cluster.server.advance(Duration::from_secs(4));
        for broker in 2..=4 {
            cluster.heartbeat(broker, false);
        }
    }
    assert_eq!(cluster.partition(), "3,4 leader=3 isr=3,4");
}

#[test]
fn records_are_deleted_once_all_live_replicas_have_deleted_them() {
    let mut cluster = Cluster::start(&[1, 2]);
    let conn = cluster.server.connect();
    cluster.server.send(conn, 9, &produce_request("orders", 0, -1, batch(&["a", "b", "c"])));
    cluster.fetch_as(2, 3, 0);
    for (before, timeout_ms, expected) in [
        (2, 5_000, (2, 0)),
        // This time, the follower does not delete in time.
        (3, 50, (2, ErrorCode::RequestTimedOut.code())),
    ] {
        let mut requested = DeleteRecordsPartition::default();
        requested.offset = before;
        let mut topic = DeleteRecordsTopic::default();
        topic.name = "orders".into();
        topic.partitions = vec![requested];
        let mut request = DeleteRecordsRequest::default();
        request.topics = vec![topic];
        request.timeout_ms = timeout_ms;
        let conn = cluster.server.connect();
        cluster.server.send(conn, 2, &request);
        cluster.fetch_as(2, 3, 0);
        assert_eq!(cluster.server.take_response::<DeleteRecordsResponse>(conn, 2), None, "before {before}");
        cluster.fetch_as(2, 3, 2);
        cluster.server.advance(Duration::from_millis(100));
        let (_, response) = cluster.server.take_response::<DeleteRecordsResponse>(conn, 2).expect("a response");
        let partition = &response.topics[0].partitions[0];
        assert_eq!((partition.low_watermark, partition.error_code), expected, "before {before}");
    }
}

/// librdkafka forgets the brokers that a response does not list. Without any, it never connects again.
#[test]
fn metadata_lists_the_responding_broker_if_all_are_fenced() {
    let mut server = Server::start();
    let controller = server.connect_to(ListenerId::Controller);
    let mut request = BrokerHeartbeatRequest::default();
    request.broker_id = 1;
    request.broker_epoch = server.node.view().brokers[0].epoch;
    request.want_fence = true;
    assert!(server.call_on(controller, 1, &request).is_fenced);
    assert!(server.node.view().brokers[0].is_fenced);
    let listed: Vec<i32> = server.metadata(12, None).brokers.iter().map(|broker| broker.node_id).collect();
    assert_eq!(listed, [1]);
}
