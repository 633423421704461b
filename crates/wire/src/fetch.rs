//! Encodes Fetch responses without copying large batches. The generated code would copy them.

use bytes::Bytes;

use crate::api::ApiKey;
use crate::codec::{TaggedFields, Writer};
use crate::error::ErrorCode;
use crate::frame::{Frame, LENGTH_PREFIX, response_head};
use crate::messages::{StrBytes, Uuid};

/// A Fetch response, which [`Self::finish`] encodes in any version from 0 to 18.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FetchResponseBuilder {
    /// Since version 1.
    pub throttle_time_ms: i32,
    /// Since version 7.
    pub error: ErrorCode,
    /// Since version 7.
    pub session_id: i32,
    /// They are encoded in this order.
    pub topics: Vec<FetchedTopic>,
    /// The addresses of the nodes that `current_leader` refers to. Since version 16.
    pub node_endpoints: Vec<NodeEndpoint>,
}

/// One topic of a Fetch response.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FetchedTopic {
    /// Until version 12.
    pub name: StrBytes,
    /// Since version 13.
    pub id: Uuid,
    /// They are encoded in this order.
    pub partitions: Vec<FetchedPartition>,
}

/// The records and offsets of one partition in a Fetch response.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchedPartition {
    pub partition: i32,
    pub error: ErrorCode,
    pub high_watermark: i64,
    /// Since version 4.
    pub last_stable_offset: i64,
    /// Since version 5.
    pub log_start_offset: i64,
    /// The latest epoch up to which the logs of follower and leader can agree, and its end on the leader. Set if the
    /// follower has to truncate its log. Since version 12.
    pub diverging_epoch: Option<EpochEnd>,
    /// Since version 12.
    pub current_leader: Option<CurrentLeader>,
    /// The snapshot that the follower must fetch because the leader no longer has the requested records. Since version
    /// 12.
    pub snapshot_id: Option<EpochEnd>,
    /// `None` (null) unless the consumer reads committed records only. Since version 4.
    pub aborted_transactions: Option<Vec<AbortedTransaction>>,
    /// -1 if there is none. Since version 11.
    pub preferred_read_replica: i32,
    /// The batches, as consecutive slices. Unless they are small, they are sent without being copied.
    pub records: Vec<Bytes>,
    /// The offset after `records`, for observers. It is not encoded.
    pub next_offset: i64,
}

impl Default for FetchedPartition {
    fn default() -> Self {
        Self {
            partition: 0,
            error: ErrorCode::None,
            high_watermark: -1,
            last_stable_offset: -1,
            log_start_offset: -1,
            diverging_epoch: None,
            current_leader: None,
            snapshot_id: None,
            aborted_transactions: None,
            preferred_read_replica: -1,
            records: Vec::new(),
            next_offset: -1,
        }
    }
}

/// A leader epoch, and the offset after its last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochEnd {
    pub epoch: i32,
    pub end_offset: i64,
}

/// Tells a client where to fetch instead, which saves it a Metadata request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CurrentLeader {
    pub leader_id: i32,
    pub leader_epoch: i32,
}

/// Tells a consumer with `read_committed` to skip a producer's batches from an offset up to the abort marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    pub producer_id: i64,
    pub first_offset: i64,
}

/// The address of a [`CurrentLeader`].
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEndpoint {
    pub node_id: i32,
    pub host: String,
    pub port: i32,
    pub rack: Option<String>,
}

impl FetchResponseBuilder {
    /// Encodes the response. Fields that `version` does not have are left out.
    pub fn finish(self, correlation_id: i32, version: i16) -> Frame {
        let flexible = ApiKey::Fetch.is_flexible(version);
        let mut frame = FrameWriter { head: response_head(ApiKey::Fetch, correlation_id, version), parts: Vec::new() };
        let head = &mut frame.head;
        if version >= 1 {
            head.i32(self.throttle_time_ms);
        }
        if version >= 7 {
            head.i16(self.error.code());
            head.i32(self.session_id);
        }
        array_len(head, self.topics.len(), flexible);
        for topic in self.topics {
            write_topic(&mut frame, topic, version, flexible);
        }
        if flexible {
            let mut fields = TaggedFields::default();
            let endpoints = Some(&*self.node_endpoints).filter(|endpoints| version >= 16 && !endpoints.is_empty());
            fields.add(0, endpoints, |writer, endpoints| writer.compact_array(endpoints, write_endpoint));
            frame.head.tagged_fields(fields);
        }
        frame.finish()
    }
}

fn write_topic(frame: &mut FrameWriter, topic: FetchedTopic, version: i16, flexible: bool) {
    let head = &mut frame.head;
    if version >= 13 {
        head.raw(topic.id.as_bytes());
    } else if flexible {
        head.compact_nullable_bytes(Some(topic.name.as_bytes()));
    } else {
        head.i16(i16::try_from(topic.name.len()).expect("a topic name has at most 249 characters"));
        head.raw(topic.name.as_bytes());
    }
    array_len(head, topic.partitions.len(), flexible);
    for partition in topic.partitions {
        write_partition(frame, partition, version, flexible);
    }
    if flexible {
        frame.head.no_tagged_fields();
    }
}

fn write_partition(frame: &mut FrameWriter, partition: FetchedPartition, version: i16, flexible: bool) {
    let head = &mut frame.head;
    head.i32(partition.partition);
    head.i16(partition.error.code());
    head.i64(partition.high_watermark);
    if version >= 4 {
        head.i64(partition.last_stable_offset);
    }
    if version >= 5 {
        head.i64(partition.log_start_offset);
    }
    let aborted = partition.aborted_transactions.as_deref();
    if flexible {
        head.compact_nullable_array_len(aborted.map(<[_]>::len));
    } else if version >= 4 {
        head.nullable_array_len(aborted.map(<[_]>::len));
    }
    for transaction in aborted.filter(|_| version >= 4).unwrap_or_default() {
        head.i64(transaction.producer_id);
        head.i64(transaction.first_offset);
        if flexible {
            head.no_tagged_fields();
        }
    }
    if version >= 11 {
        head.i32(partition.preferred_read_replica);
    }
    array_len(head, partition.records.iter().map(Bytes::len).sum(), flexible);
    frame.append(partition.records);
    if flexible {
        let mut fields = TaggedFields::default();
        fields.add(0, partition.diverging_epoch, |writer, end| {
            writer.i32(end.epoch);
            writer.i64(end.end_offset);
            writer.no_tagged_fields();
        });
        fields.add(1, partition.current_leader, |writer, leader| {
            writer.i32(leader.leader_id);
            writer.i32(leader.leader_epoch);
            writer.no_tagged_fields();
        });
        fields.add(2, partition.snapshot_id, |writer, end| {
            writer.i64(end.end_offset);
            writer.i32(end.epoch);
            writer.no_tagged_fields();
        });
        frame.head.tagged_fields(fields);
    }
}

fn write_endpoint(writer: &mut Writer, endpoint: &NodeEndpoint) {
    writer.i32(endpoint.node_id);
    writer.compact_string(&endpoint.host);
    writer.i32(endpoint.port);
    writer.compact_nullable_string(endpoint.rack.as_deref());
    writer.no_tagged_fields();
}

/// Writes the length of an array or of the records, which is encoded the same way.
fn array_len(writer: &mut Writer, length: usize, flexible: bool) {
    if flexible { writer.compact_array_len(length) } else { writer.array_len(length) }
}

/// Copying the records of a partition up to this size costs less than two more parts of the frame.
const MAX_COPIED_BYTES: usize = 512;

/// Builds a frame out of written fields and the slices between them.
struct FrameWriter {
    /// The fields written since the last slice.
    head: Writer,
    parts: Vec<Bytes>,
}

impl FrameWriter {
    fn append(&mut self, slices: Vec<Bytes>) {
        if slices.iter().map(Bytes::len).sum::<usize>() <= MAX_COPIED_BYTES {
            for slice in slices {
                self.head.raw(&slice);
            }
            return;
        }
        self.parts.push(std::mem::take(&mut self.head).into_bytes());
        self.parts.extend(slices.into_iter().filter(|slice| !slice.is_empty()));
    }

    fn finish(mut self) -> Frame {
        let length = self.head.len() + self.parts.iter().map(Bytes::len).sum::<usize>() - LENGTH_PREFIX;
        let prefix = i32::try_from(length).expect("a response is shorter than 2 GiB").to_be_bytes();
        let with_prefix = |mut first: Vec<u8>| {
            first[..LENGTH_PREFIX].copy_from_slice(&prefix);
            Bytes::from(first)
        };
        let Some(first) = self.parts.first_mut() else { return Frame::whole(with_prefix(self.head.into_vec())) };
        *first = with_prefix(std::mem::take(first).into());
        if !self.head.is_empty() {
            self.parts.push(self.head.into_bytes());
        }
        Frame::new(self.parts)
    }
}
