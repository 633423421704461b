//! Captures the segment files of a partition, with the ages of their records.

use std::ops::ControlFlow;

use shore_log::SegmentInfo;
use shore_sim::World;

use super::Nodes;
use crate::message::{SegmentFile, SegmentFiles};

/// More files would be too narrow for their texts.
const MAX_FILES: usize = 5;

/// The files of a topic's first partition. `None` if no running broker has it.
pub fn files(topic: &str, world: &World, nodes: &Nodes) -> Option<SegmentFiles> {
    let (topic_id, broker, view) = nodes.find(topic, 0)?;
    let node = world.node(broker)?;
    let log = node.log(topic_id, 0)?;
    let configs = node.topic_configs(Some(topic));
    let config = |name: &str| configs.iter().find(|config| config.name == name).map(|config| &config.value);
    let deletes_segments = config("cleanup.policy")?.contains("delete");
    // -1 does not parse, and stands for no limit.
    let retention_millis = config("retention.ms")?.parse::<u64>().ok().filter(|_| deletes_segments);
    let age = |timestamp: i64| (world.wall().as_millis() - timestamp).max(0) as u64;

    let file = |segment: &SegmentInfo| {
        let mut file = SegmentFile {
            base_offset: segment.base_offset,
            end_offset: segment.end_offset,
            records: 0,
            old_records: 0,
            newest_age_millis: (segment.max_timestamp >= 0).then(|| age(segment.max_timestamp)),
        };
        world.read_batches(broker, log, segment.base_offset.max(log.start_offset())..segment.end_offset, |batch| {
            file.records += batch.count() as u64;
            if retention_millis.is_some_and(|retention| age(batch.max_timestamp()) > retention) {
                file.old_records += batch.count() as u64;
            }
            ControlFlow::Continue(())
        });
        file
    };
    let omitted = view.segments.len().saturating_sub(MAX_FILES);
    let shown = view.segments.iter().take(1).chain(view.segments.iter().skip(1 + omitted));
    let roll_millis = config("segment.ms")?.parse().ok()?;
    Some(SegmentFiles { retention_millis, roll_millis, files: shown.map(file).collect(), omitted })
}
