//! The quorum of the metadata log: DescribeQuorum, and the control records that list the voters from `kraft.version` 1
//! on.

use shore_base::{Uuid, WallTime};
use shore_wire::batch::{BatchBuilder, BatchOptions, ControlKind};
use shore_wire::codec::Writer;
use shore_wire::error::ErrorCode;
use shore_wire::messages::describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData};
use shore_wire::messages::{DescribeQuorumRequest, DescribeQuorumResponse};

use super::Controller;
use crate::features::KRAFT_VERSION;
use crate::protocol::{text, to_wire};
use crate::quorum::{Quorum, Replica, apply_batches};
use crate::reply::ReplyTo;
use crate::topic_name::METADATA_TOPIC;

impl Controller {
    pub(super) fn describe_quorum(&mut self, quorum: &Quorum, to: ReplyTo, request: DescribeQuorumRequest) {
        let is_metadata_partition = matches!(request.topics.as_slice(), [topic]
            if topic.topic_name.as_bytes() == METADATA_TOPIC.as_bytes()
                && matches!(topic.partitions.as_slice(), [partition] if partition.partition_index == 0));
        let response = if is_metadata_partition {
            self.quorum(quorum, to.version)
        } else {
            unknown_partition_response(to.version, &request)
        };
        self.respond(to, &response);
    }

    pub(super) fn kraft_version(&self) -> i16 {
        self.image.feature(KRAFT_VERSION)
    }

    /// Writes `kraft.version` 1 and the voters into the metadata log.
    pub(super) fn raise_kraft_version(&mut self) {
        const LEVEL: i16 = 1;
        // An array's length is encoded plus one.
        const ARRAY_OF_ONE: u32 = 2;
        let mut version = Writer::new();
        version.i16(0);
        version.i16(LEVEL);
        version.no_tagged_fields();
        let mut voters = Writer::new();
        voters.i16(0);
        voters.unsigned_varint(ARRAY_OF_ONE);
        voters.i32(self.node.node_id.0);
        voters.uuid(self.directory());
        // The port is 0 because no other voter connects to this listener.
        voters.unsigned_varint(ARRAY_OF_ONE);
        voters.compact_string("CONTROLLER");
        voters.compact_string(&self.node.advertised_host);
        voters.u16(0);
        voters.no_tagged_fields();
        // The versions of kraft.version that the voter supports.
        voters.i16(0);
        voters.i16(LEVEL);
        for _ in 0..3 {
            voters.no_tagged_fields();
        }
        let mut batch = BatchBuilder::new(BatchOptions { control: true, ..BatchOptions::default() });
        for (kind, value) in [(ControlKind::KRaftVersion, version), (ControlKind::KRaftVoters, voters)] {
            batch.append(self.wall.as_millis(), Some(&kind.key()), Some(value.as_slice()), []);
        }
        let batch = batch.finish();
        apply_batches(&mut self.image, &batch, |image, record| image.apply(&record)).expect("our own records");
        self.propose_batch(batch, 2);
    }

    /// The id of the log directory, which broker and controller share.
    fn directory(&self) -> Uuid {
        let registration = self.image.brokers.get(&self.node.node_id.0);
        registration.and_then(|broker| broker.log_dirs.first().copied()).unwrap_or(Uuid::ZERO)
    }

    fn quorum(&self, quorum: &Quorum, version: i16) -> DescribeQuorumResponse {
        let local_progress = (quorum.log.end_offset(), self.wall, Some(self.wall));
        let state = |id: i32, progress: Option<(i64, WallTime, Option<WallTime>)>| {
            let mut state = ReplicaState::default();
            state.replica_id = id;
            state.log_end_offset = progress.map_or(-1, |(end_offset, ..)| end_offset);
            if version >= 1 {
                state.last_fetch_timestamp = progress.map_or(-1, |(_, fetched_at, _)| fetched_at.as_millis());
                let caught_up_at = progress.and_then(|(.., caught_up_at)| caught_up_at);
                state.last_caught_up_timestamp = caught_up_at.map_or(-1, |at| at.as_millis());
            }
            state
        };
        let progress_of = |progress: &Replica| (progress.end_offset, progress.fetched_at, progress.caught_up_at);
        let voter = |&id: &i32| {
            let is_local = id == self.node.node_id.0;
            let mut voter =
                state(id, if is_local { Some(local_progress) } else { quorum.replica(id).map(progress_of) });
            if is_local && version >= 2 && self.kraft_version() > 0 {
                voter.replica_directory_id = to_wire(self.directory());
            }
            voter
        };
        let mut partition = PartitionData::default();
        partition.leader_id = self.node.node_id.0;
        partition.leader_epoch = quorum.epoch();
        partition.high_watermark = quorum.high_watermark();
        partition.current_voters = quorum.voters().iter().map(voter).collect();
        let observer = |(id, progress): (i32, &Replica)| {
            let mut observer = state(id, Some(progress_of(progress)));
            if version >= 2 {
                observer.replica_directory_id = to_wire(progress.directory_id);
            }
            observer
        };
        partition.observers = quorum.observers().map(observer).collect();
        let mut topic = TopicData::default();
        topic.topic_name = text(METADATA_TOPIC);
        topic.partitions = vec![partition];
        let mut response = DescribeQuorumResponse::default();
        response.topics = vec![topic];
        if version >= 2 {
            let node = |&id: &i32| {
                let mut node = Node::default();
                node.node_id = id;
                if let Some(address) = quorum.address(id) {
                    let mut listener = Listener::default();
                    listener.name = text("CONTROLLER");
                    listener.host = text(&address.host);
                    listener.port = address.port;
                    node.listeners = vec![listener];
                }
                node
            };
            response.nodes = quorum.voters().iter().map(node).collect();
        }
        response
    }
}

fn unknown_partition_response(version: i16, request: &DescribeQuorumRequest) -> DescribeQuorumResponse {
    let error = ErrorCode::UnknownTopicOrPartition;
    let mut response = DescribeQuorumResponse::default();
    for requested in &request.topics {
        let mut topic = TopicData::default();
        topic.topic_name = requested.topic_name.clone();
        for index in requested.partitions.iter().map(|partition| partition.partition_index) {
            let mut partition = PartitionData::default();
            partition.partition_index = index;
            partition.error_code = error.code();
            partition.error_message = (version >= 2).then(|| text(error.message()));
            topic.partitions.push(partition);
        }
        response.topics.push(topic);
    }
    response
}
