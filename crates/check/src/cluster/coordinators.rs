//! Invariant 57: a new transaction or share coordinator acts only after the state that it has loaded is committed.
//!
//! Clients rarely notice a violation, because later writes usually hide it. So this checks the first write of each
//! leader epoch.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::NodeId;
use shore_broker::event::Event as NodeEvent;
use shore_sim::{Event, EventKind};

use crate::checker::BrokenInvariant;

const INVARIANT: &str = "57: a new coordinator waits until its state is committed";
const TOPICS: [&str; 2] = ["__transaction_state", "__share_group_state"];

#[derive(Default)]
pub(super) struct CoordinatorChecker {
    /// The high watermark of each leader that has not written in its epoch yet.
    new_leaders: BTreeMap<(NodeId, Arc<str>, i32), i64>,
}

impl CoordinatorChecker {
    pub fn observe(&mut self, event: &Event) -> Option<BrokenInvariant> {
        let EventKind::Node { node, event } = &event.kind else { return None };
        let key =
            |topic: &Arc<str>, partition: &i32| TOPICS.contains(&&**topic).then(|| (*node, topic.clone(), *partition));
        match event {
            NodeEvent::BecameLeader { topic, partition, high_watermark, .. } => {
                self.new_leaders.insert(key(topic, partition)?, *high_watermark);
            }
            NodeEvent::HighWatermarkMoved { topic, partition, to, .. } => {
                *self.new_leaders.get_mut(&key(topic, partition)?)? = *to;
            }
            NodeEvent::Appended { topic, partition, base_offset, .. } => {
                let high_watermark = self.new_leaders.remove(&key(topic, partition)?)?;
                let details =
                    format!("{node} writes {topic}-{partition} at {base_offset} with high watermark {high_watermark}");
                return (high_watermark < *base_offset).then_some((INVARIANT, details));
            }
            _ => {}
        }
        None
    }
}
