//! Checks that the earliest and latest offsets of ListOffsets lie between the log start and the high watermark.

use shore_base::NodeId;
use shore_wire::messages::{ListOffsetsRequest, ListOffsetsResponse};

use super::{BrokenInvariant, TopicAndPartition, WireChecker};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// An offset that a client asked for, and the state of the log when the request arrived.
pub(super) struct RequestedOffset {
    topic_partition: TopicAndPartition,
    timestamp: i64,
    read_committed: bool,
    log_start: i64,
    high_watermark: i64,
}

impl WireChecker {
    pub(super) fn read_list_offsets(&mut self, node: NodeId, request: &ListOffsetsRequest) -> Vec<RequestedOffset> {
        let broker = self.broker(node);
        let mut requested = Vec::new();
        for topic in &request.topics {
            for partition in &topic.partitions {
                let topic_partition = (topic.name.as_str().to_owned(), partition.partition_index);
                requested.push(RequestedOffset {
                    timestamp: partition.timestamp,
                    read_committed: request.isolation_level == 1,
                    log_start: broker.log_start(&topic_partition.0, topic_partition.1),
                    high_watermark: broker.high_watermark(&topic_partition),
                    topic_partition,
                });
            }
        }
        requested
    }

    pub(super) fn check_list_offsets(
        &self,
        node: NodeId,
        requested: &[RequestedOffset],
        response: &ListOffsetsResponse,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for topic in response.topics.iter().filter(|topic| !self.topics.changes(topic.name.as_str()).deleted) {
            for result in topic.partitions.iter().filter(|result| result.error_code == 0) {
                let topic_partition = (topic.name.as_str().to_owned(), result.partition_index);
                let Some(requested) = requested.iter().find(|requested| requested.topic_partition == topic_partition)
                else {
                    continue;
                };
                let end = self.brokers[&node].high_watermark(&topic_partition);
                let range = match requested.timestamp {
                    // With an open transaction, the last stable offset is below the high watermark.
                    LATEST if requested.read_committed => requested.log_start..=end,
                    LATEST => requested.high_watermark..=end,
                    EARLIEST => requested.log_start..=end,
                    _ => continue,
                };
                if !range.contains(&result.offset) {
                    let details = format!(
                        "{}-{} returned offset {} for {}, which is not in {range:?}",
                        topic_partition.0, topic_partition.1, result.offset, requested.timestamp
                    );
                    broken.push(("ListOffsets returns the ends of the log", details));
                }
            }
        }
        broken
    }
}
