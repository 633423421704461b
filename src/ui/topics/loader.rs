//! Decides which records to request from the worker, so that those near the viewport are always loaded.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::Collect;
use shore_page_model::state::RecordList;
use shore_page_model::state::record_tools::{PartitionOffset, RecordChoice, RecordSet};
use shore_view::message::{
    BatchState, Direction, Offsets, Partition, RecordFilter, RecordPage, RecordPart, RecordQuery, SeekTarget, Topic,
};

use super::tools::PARTS;
use crate::ui::router::{HistoryEntry, current_params, update_params};

/// The number of records in one response.
const PAGE_SIZE: usize = 100;

/// The partition, filter and start position that the visitor has chosen.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct View {
    pub partition: Option<i32>,
    pub filter: RecordFilter,
    /// Where the list begins. With `SeekTarget::End`, the list shows the last records.
    pub from: SeekTarget,
    /// Shows new records as soon as they arrive.
    pub follow: bool,
    /// Increases when the records must be read again.
    pub revision: u32,
}

impl View {
    /// Reads the view from the current URL.
    pub fn from_url() -> Self {
        let mut params = current_params();
        let part = params.remove("in").and_then(|param| PARTS.into_iter().find(|(_, name)| *name == param));
        let part = part.map(|(part, _)| part).unwrap_or_default();
        Self {
            partition: params.remove("partition").and_then(|partition| partition.parse().ok()),
            filter: RecordFilter { part, text: params.remove("find").unwrap_or_default().into() },
            from: params.remove("from").and_then(|target| SeekTarget::from_name(&target)).unwrap_or_default(),
            ..Self::default()
        }
    }

    /// All records that the view shows, except some.
    pub fn records(&self, topic: &Rc<str>, except: BTreeSet<PartitionOffset>) -> RecordSet {
        let choice = RecordChoice::Search { partition: self.partition, filter: self.filter.clone(), except };
        RecordSet { topic: topic.clone(), choice }
    }

    pub fn write_to_url(&self) {
        let part = PARTS.into_iter().find(|(part, _)| *part != RecordPart::Any && *part == self.filter.part);
        let changes = [
            ("partition", self.partition.map(|partition| partition.to_string())),
            ("find", Some(self.filter.text.to_string()).filter(|text| !text.is_empty())),
            ("in", part.map(|(_, name)| name.to_owned())),
            ("from", self.from.name()),
        ];
        update_params(HistoryEntry::Replace, |params| {
            for (name, value) in changes {
                match value {
                    Some(value) => {
                        params.insert(name.to_owned(), value);
                    }
                    None => {
                        params.remove(name);
                    }
                }
            }
        });
    }
}

/// Where the list has to be scrolled after the next render.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scroll {
    Top,
    Bottom,
}

/// How far the visible rows are from the ends of the list, in multiples of the visible height.
#[derive(Clone, Copy, Debug)]
pub struct ScrollMargin {
    pub above: f64,
    pub below: f64,
}

/// More records are loaded when a [`ScrollMargin`] falls below this value.
const MIN_MARGIN: f64 = 1.5;

#[derive(Default)]
pub struct RecordLoader {
    pub list: RecordList,
    /// The query that has no response yet, with its id.
    pending: Option<(u32, Load)>,
    /// The cluster's jump count when `pending` was sent. A restart increases the count, so the loader stops waiting
    /// for a worker that has crashed.
    pending_jumps: u32,
    /// The view and the jump count for which the list was loaded.
    shown: Option<(View, u32)>,
    /// The state of the partitions when the last query was sent.
    log_state: Option<LogState>,
    pub scroll: Option<Scroll>,
}

enum Load {
    View(View, u32),
    Newer,
    Older,
    /// Reloads the same range, because records were deleted or their transactions have ended.
    Reload,
}

/// The offsets and epochs that change with new records, completed transactions and deletions.
#[derive(Clone, Debug, PartialEq, Eq)]
struct LogState {
    ends: Offsets,
    stable: Offsets,
    starts: Offsets,
    /// The first dirty offsets of the log cleaner.
    clean: Offsets,
    /// The leader epochs. A new leader may have lost records.
    epochs: Offsets,
}

impl LogState {
    fn new(topic: &Topic, partition: Option<i32>) -> Self {
        let all = |offset: fn(&Partition) -> i64| {
            let shown =
                topic.partitions.iter().filter(|candidate| partition.is_none_or(|index| index == candidate.index));
            shown.map(|partition| (partition.index, offset(partition))).collect_map()
        };
        Self {
            ends: all(|partition| partition.high_watermark),
            stable: all(|partition| partition.last_stable),
            starts: all(|partition| partition.log_start),
            clean: all(|partition| partition.cleaning.map_or(0, |cleaning| cleaning.first_dirty)),
            epochs: all(|partition| partition.leader_epoch.into()),
        }
    }
}

impl RecordLoader {
    /// Applies a response from the worker. Ignores responses to other queries.
    pub fn receive(&mut self, id: u32, page: RecordPage) {
        let Some((_, pending)) = self.pending.take_if(|(pending, _)| *pending == id) else { return };
        match pending {
            Load::View(view, jumps) => {
                self.list.replace(page);
                self.scroll = Some(if view.from == SeekTarget::End { Scroll::Bottom } else { Scroll::Top });
                self.shown = Some((view, jumps));
            }
            Load::Newer => self.list.add_newer(page),
            Load::Older => self.list.add_older(page),
            Load::Reload => self.list.replace(page),
        }
    }

    /// Whether a view has been loaded and no query is pending.
    pub fn is_complete(&self) -> bool {
        self.pending.is_none() && self.shown.is_some()
    }

    /// Whether the list shows this view.
    pub fn shows(&self, view: &View, jumps: u32) -> bool {
        self.shown.as_ref().is_some_and(|(shown, shown_jumps)| shown == view && *shown_jumps == jumps)
    }

    /// Requests the missing records. At most one query is pending at a time.
    pub fn load_missing(
        &mut self,
        view: &View,
        jumps: u32,
        topic: &Topic,
        margin: ScrollMargin,
        send: impl FnOnce(RecordQuery) -> u32,
    ) {
        if self.pending.is_some() && self.pending_jumps == jumps {
            return;
        }
        let log_state = LogState::new(topic, view.partition);
        let has_new = self.log_state.as_ref().is_none_or(|before| before.ends != log_state.ends);
        let is_stale = self.log_state.as_ref().is_none_or(|before| {
            let has_open = || self.list.records.iter().any(|record| record.state == BatchState::Open);
            let may_have_lost_records = before.starts != log_state.starts
                || before.clean != log_state.clean
                || before.epochs != log_state.epochs;
            may_have_lost_records || (before.stable != log_state.stable && has_open())
        });
        let list = &self.list;
        let (pending, from, direction, limit) = if !self.shows(view, jumps) || (view.follow && has_new) {
            let direction = if view.from == SeekTarget::End { Direction::Older } else { Direction::Newer };
            (Load::View(view.clone(), jumps), view.from.clone(), direction, PAGE_SIZE)
        } else if is_stale && !list.records.is_empty() {
            (Load::Reload, SeekTarget::Offsets(list.from.clone()), Direction::Newer, list.records.len())
        } else if margin.below < MIN_MARGIN && (has_new || !list.has_last()) {
            (Load::Newer, SeekTarget::Offsets(list.to.clone()), Direction::Newer, PAGE_SIZE)
        } else if margin.above < MIN_MARGIN && !list.has_first() {
            (Load::Older, SeekTarget::Offsets(list.from.clone()), Direction::Older, PAGE_SIZE)
        } else {
            return;
        };
        self.log_state = Some(log_state);
        self.pending_jumps = jumps;
        let topic = topic.name.clone();
        let partition = view.partition;
        let filter = view.filter.clone();
        self.pending = Some((send(RecordQuery { topic, partition, from, direction, limit, filter }), pending));
    }
}
