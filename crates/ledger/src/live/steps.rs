//! What has happened to ranges of offsets. The steps that include an offset are the history of its record.

use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use shore_base::{Instant, NodeId};

use super::{LiveLedger, push_bounded};
use crate::ShareStep;

/// A batch takes about four steps.
const MAX_STEPS: usize = 30_000;

/// Something that has happened to the records at some offsets of a partition.
#[derive(Clone, Debug)]
pub struct Step {
    /// Later steps have greater numbers.
    pub number: u64,
    pub at: Instant,
    pub topic: Arc<str>,
    pub partition: i32,
    pub offsets: Range<i64>,
    pub kind: StepKind,
}

/// What a [`Step`] reports. `client` is a [name](super::LiveClient::name).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// `duplicate_of` is the offset at which an earlier attempt has written the same batch.
    Appended {
        broker: NodeId,
        client: Rc<str>,
        acks: i16,
        duplicate_of: Option<i64>,
    },
    /// The broker has recognized a retry by its sequence number.
    Deduplicated {
        broker: NodeId,
        client: Rc<str>,
    },
    /// The high watermark has passed the offsets. Only partitions with several replicas have this step.
    Replicated {
        followers: Vec<i32>,
    },
    TransactionEnded {
        is_committed: bool,
    },
    /// `group` is `None` unless the client belongs to exactly one group.
    Fetched {
        client: Rc<str>,
        group: Option<Arc<str>>,
        from: i64,
    },
    /// A group has committed the end of the offsets.
    Committed {
        group: Arc<str>,
    },
    Shared(Rc<ShareStep>),
    /// A new leader lacks the records. Later steps at these offsets belong to other records.
    Lost {
        leader: NodeId,
    },
    Deleted,
}

impl LiveLedger {
    /// The newest steps of all partitions, oldest first.
    pub fn steps(&self) -> impl DoubleEndedIterator<Item = &Step> + Clone {
        self.steps.iter()
    }

    /// The steps of the newest record at an offset, oldest first. Empty if its append is too old.
    pub fn history(&self, topic: &str, partition: i32, offset: i64) -> Vec<&Step> {
        let includes =
            |step: &&Step| step.partition == partition && step.offsets.contains(&offset) && *step.topic == *topic;
        let mut steps: Vec<&Step> = self.steps.iter().filter(includes).collect();
        let append = steps.iter().rposition(|step| matches!(step.kind, StepKind::Appended { .. }));
        steps.drain(..append.unwrap_or(steps.len()));
        steps
    }

    pub(super) fn add_step(
        &mut self,
        at: Instant,
        topic: &Arc<str>,
        partition: i32,
        offsets: Range<i64>,
        kind: StepKind,
    ) {
        self.step_count += 1;
        let step = Step { number: self.step_count, at, topic: topic.clone(), partition, offsets, kind };
        push_bounded(&mut self.steps, step, MAX_STEPS);
    }
}
