//! Tracks the deliveries of records in share groups.

use std::rc::Rc;

use shore_base::{Instant, SmallSort};
use shore_broker::share::{Change, RecordState, ShareEvent, SharePartitionView};
use shore_engine::Engine;

use crate::{Ledger, RecordEntry, RecordEvent};

/// A change of a record's state in a share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareStep {
    pub group: Rc<str>,
    /// The client that has acquired the record last.
    pub consumer: Rc<str>,
    pub change: Change,
    /// The state after the change.
    pub state: RecordState,
    pub delivery_count: i16,
}

/// The partitions of all share groups, sorted by group, topic and partition. Each is the view of its newest leader, or
/// of its share coordinator if no leader has loaded it.
pub fn share_partitions(engine: &Engine) -> Vec<SharePartitionView> {
    let name = |view: &SharePartitionView| (view.group.clone(), view.topic.clone(), view.partition);
    let mut views: Vec<_> = engine.running_nodes().flat_map(|node| node.share_partitions()).collect();
    views.small_sort_by_key(|view| (name(view), -view.leader_epoch, view.is_stored));
    views.dedup_by_key(|view| name(view));
    views
}

impl Ledger {
    /// The offsets below the high watermark that a share group has neither acknowledged nor archived.
    pub fn share_lag(&self, view: &SharePartitionView) -> i64 {
        let finished: i64 = view.spans.iter().filter(|span| span.is_finished()).map(|span| span.count()).sum();
        self.partition(&view.topic, view.partition).map_or(0, |log| (log.lag(view.start_offset) - finished).max(0))
    }

    pub(crate) fn record_share_event(&mut self, now: Instant, event: &ShareEvent) {
        let ShareEvent { span, change, .. } = event;
        let Some(step) = ShareStep::of(event) else { return };
        let counts = &mut self.groups.entry(step.group.clone()).or_default().counts;
        if *change == Change::Expired {
            counts.expired += span.count() as u64;
        }
        if span.state == RecordState::Archived {
            counts.archived += span.count() as u64;
        }
        let Some(log) = self.partition(&event.topic, event.partition) else { return };
        let ids: Vec<_> = span.offsets.clone().filter_map(|offset| log.record_at(offset)).collect();
        self.records.add_event(&ids, now, &RecordEvent::Shared(Rc::new(step)));
    }
}

impl ShareStep {
    /// `None` for a change that is no part of a delivery.
    pub(crate) fn of(ShareEvent { group, span, change, .. }: &ShareEvent) -> Option<Self> {
        (!matches!(change, Change::Stored | Change::Skipped)).then(|| Self {
            group: (**group).into(),
            consumer: span.holder.as_ref().map_or("", |holder| &holder.client_id).into(),
            change: *change,
            state: span.state,
            delivery_count: span.delivery_count,
        })
    }
}

impl RecordEntry {
    /// The step with the highest delivery count, in any share group.
    pub fn most_delivered_step(&self) -> Option<&ShareStep> {
        let steps = self.details.as_ref()?.events.iter().filter_map(|(_, event)| match event {
            RecordEvent::Shared(step) => Some(&**step),
            _ => None,
        });
        steps.max_by_key(|step| step.delivery_count)
    }

    /// The last thing that has happened to the record in a share group.
    pub fn last_share_step(&self, group: &str) -> Option<&ShareStep> {
        self.details.as_ref()?.events.iter().rev().find_map(|(_, event)| match event {
            RecordEvent::Shared(step) if *step.group == *group => Some(&**step),
            _ => None,
        })
    }
}
