//! FetchSnapshot: a node that needs records that the leader no longer has downloads the leader's snapshot instead.

use bytes::Bytes;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    FetchSnapshotRequest, FetchSnapshotResponse, fetch_snapshot_request as request, fetch_snapshot_response as response,
};

use super::snapshot_file::{SnapshotId, decode_snapshot};
use super::{MAX_BATCH_BYTES, Quorum, is_metadata, single};
use crate::protocol::text;
use crate::topic_name::METADATA_TOPIC;

pub(super) const FETCH_SNAPSHOT_VERSION: i16 = 1;

/// The part of a snapshot that has arrived.
#[derive(Clone, Debug)]
pub(super) struct Download {
    id: SnapshotId,
    chunks: Vec<Bytes>,
    position: i64,
}

impl Download {
    pub fn new(id: SnapshotId) -> Self {
        Self { id, chunks: Vec::new(), position: 0 }
    }
}

impl Quorum {
    /// Returns the snapshot that a fetching node must download first, if this node cannot continue the fetching node's
    /// log or cannot tell where that log diverges.
    pub(super) fn snapshot_to_fetch(&self, end_offset: i64, last_epoch: i32) -> Option<SnapshotId> {
        let oldest = self.snapshots.oldest_in_memory();
        // For an empty log, the snapshot is the faster way.
        let is_needed = end_offset == 0
            || end_offset < oldest.end_offset
            || last_epoch < oldest.epoch
            || (end_offset == oldest.end_offset && last_epoch != oldest.epoch);
        Some(self.snapshots.latest().id).filter(|&latest| is_needed && latest != SnapshotId::INITIAL)
    }

    pub(super) fn handle_fetch_snapshot_request(&mut self, request: &FetchSnapshotRequest) -> FetchSnapshotResponse {
        let mut response = FetchSnapshotResponse::default();
        let requested = single(&request.topics).and_then(|topic| Some((topic, single(&topic.partitions)?)));
        let (topic, requested) =
            match self.check_cluster(request.cluster_id.as_ref()).and(requested.ok_or(ErrorCode::InvalidRequest)) {
                Ok(requested) => requested,
                Err(error) => {
                    response.error_code = error.code();
                    return response;
                }
            };
        let mut partition = response::PartitionSnapshot::default();
        partition.index = requested.partition;
        if is_metadata(&topic.name) && requested.partition == 0 {
            partition.current_leader.leader_id = self.leader().unwrap_or(-1);
            partition.current_leader.leader_epoch = self.epoch();
            match self.read_snapshot(requested, request.max_bytes, &mut partition) {
                Ok(()) => self.record_contact(request.replica_id),
                Err(error) => partition.error_code = error.code(),
            }
        } else {
            partition.error_code = ErrorCode::UnknownTopicOrPartition.code();
        }
        let mut responded = response::TopicSnapshot::default();
        responded.name = topic.name.clone();
        responded.partitions = vec![partition];
        response.topics = vec![responded];
        if let Some(leader) = self.leader().and_then(|id| self.address(id)) {
            let mut end_point = response::NodeEndpoint::default();
            end_point.node_id = leader.id.0;
            end_point.host = text(&leader.host);
            end_point.port = leader.port;
            response.node_endpoints = vec![end_point];
        }
        response
    }

    fn read_snapshot(
        &self,
        requested: &request::PartitionSnapshot,
        max_bytes: i32,
        partition: &mut response::PartitionSnapshot,
    ) -> Result<(), ErrorCode> {
        self.check_leadership(requested.current_leader_epoch)?;
        let id = SnapshotId { end_offset: requested.snapshot_id.end_offset, epoch: requested.snapshot_id.epoch };
        let bytes =
            self.snapshots.contents(id).filter(|_| id != SnapshotId::INITIAL).ok_or(ErrorCode::SnapshotNotFound)?;
        let position = usize::try_from(requested.position).ok().filter(|&position| position < bytes.len());
        let position = position.ok_or(ErrorCode::PositionOutOfRange)?;
        let len = (bytes.len() - position).min(max_bytes.clamp(0, MAX_BATCH_BYTES as i32) as usize);
        partition.snapshot_id.end_offset = id.end_offset;
        partition.snapshot_id.epoch = id.epoch;
        partition.size = bytes.len() as i64;
        partition.position = requested.position;
        partition.unaligned_records = bytes.slice(position..position + len);
        Ok(())
    }

    pub(super) fn fetch_snapshot_request(&self, download: &Download) -> FetchSnapshotRequest {
        let mut partition = request::PartitionSnapshot::default();
        partition.current_leader_epoch = self.epoch();
        partition.snapshot_id.end_offset = download.id.end_offset;
        partition.snapshot_id.epoch = download.id.epoch;
        partition.position = download.position;
        partition.replica_directory_id = self.directory_id;
        let mut topic = request::TopicSnapshot::default();
        topic.name = text(METADATA_TOPIC);
        topic.partitions = vec![partition];
        let mut request = FetchSnapshotRequest::default();
        request.cluster_id = self.cluster_id();
        request.replica_id = self.id();
        request.max_bytes = self.settings.int("controller.quorum.fetch.snapshot.max.bytes");
        request.topics = vec![topic];
        request
    }

    /// Adds a chunk to the download. `response` is `None` if the request was lost. After any problem, the download is
    /// dropped, and the next Fetch finds the leader and its snapshot again. Fails if this node cannot read the
    /// snapshot.
    pub(super) fn handle_fetch_snapshot_response(
        &mut self,
        mut download: Download,
        response: Option<FetchSnapshotResponse>,
    ) -> Result<(), String> {
        let chunk = response.and_then(|response| response.topics.into_iter().next()?.partitions.into_iter().next());
        let Some(chunk) = chunk else { return Ok(()) };
        let id = SnapshotId { end_offset: chunk.snapshot_id.end_offset, epoch: chunk.snapshot_id.epoch };
        let is_next = id == download.id && chunk.position == download.position && !chunk.unaligned_records.is_empty();
        if chunk.error_code != 0 || !is_next {
            return Ok(());
        }
        download.position += chunk.unaligned_records.len() as i64;
        download.chunks.push(chunk.unaligned_records);
        if download.position < chunk.size {
            self.continue_fetching(Some(download));
            return Ok(());
        }
        let bytes = Bytes::from(download.chunks.concat());
        let leader = self.leader().unwrap_or(-1);
        let replay = decode_snapshot(id, &bytes).map_err(|error| format!("the snapshot of node {leader}: {error}"))?;
        // As with records, a broker need not wait until the snapshot is stored.
        if replay.next_offset > self.committed.next_offset {
            self.committed = replay;
        }
        self.store_snapshot(id, bytes, true);
        self.continue_fetching(None);
        Ok(())
    }
}
