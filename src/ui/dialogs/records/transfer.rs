//! Reads and sends many records in steps, with progress. Closing the dialog stops it.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use shore_page_model::state::Msg;
use shore_page_model::state::record_tools::{PartitionOffset, RecordChoice, RecordSet, Resendable};
use shore_sim::{Action, ClockAction, RecordLine, RecordsAction};
use shore_view::message::{Query, Record, RecordFilter, RecordPage, RecordQuery, SeekTarget};
use shore_view::text;
use wasm_bindgen_futures::spawn_local;
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};
use crate::ui::dialogs::frame::Frame;

/// The page holds all records of a transfer in its memory.
pub const MAX_BYTES: usize = 200_000_000;
const RECORD_OVERHEAD_BYTES: usize = 100;

const QUERY_RECORDS: usize = 5_000;

/// The limits of one action.
const STEP_RECORDS: usize = 1_000;
const STEP_BYTES: usize = 256 << 10;

#[derive(Clone, Default, PartialEq)]
enum Phase {
    #[default]
    Idle,
    /// The label of the activity, the completed units and the total.
    Working(&'static str, usize, usize),
    Failed(String),
}

#[derive(Clone)]
pub struct Transfer {
    pub ui: Ui,
    phase: UseStateHandle<Phase>,
    is_stopped: Rc<Cell<bool>>,
}

#[hook]
pub fn use_transfer() -> Transfer {
    let is_stopped = use_memo((), |()| Cell::new(false));
    let flag = is_stopped.clone();
    use_effect_with((), move |()| move || flag.set(true));
    Transfer { ui: use_ui(), phase: use_state_eq(Phase::default), is_stopped }
}

/// Reads the records once, when the dialog opens. `None` until then, or after a failure.
#[hook]
pub fn use_resendable(transfer: &Transfer, set: &RecordSet) -> Option<Rc<Vec<Resendable>>> {
    let loaded = use_state(|| None);
    let setter = loaded.setter();
    let transfer = transfer.clone();
    use_effect_with(set.clone(), move |set| {
        let set = set.clone();
        transfer.start(async move |transfer| {
            let mut records = Vec::new();
            transfer.read(&set, |record| records.push(Resendable::new(&set.topic, record))).await?;
            setter.set(Some(Rc::new(records)));
            Ok(())
        });
    });
    (*loaded).clone()
}

impl Transfer {
    /// Runs a task in the background. The dialog shows its error.
    pub fn start(&self, task: impl AsyncFnOnce(&Self) -> Result<(), String> + 'static) {
        let transfer = self.clone();
        spawn_local(async move {
            let result = task(&transfer).await;
            transfer.phase.set(result.map_or_else(Phase::Failed, |()| Phase::Idle));
        });
    }

    pub fn is_working(&self) -> bool {
        matches!(*self.phase, Phase::Working(..))
    }

    /// Shows how far a task is. Fails if the visitor has stopped it.
    pub fn report(&self, activity: &'static str, done: usize, total: usize) -> Result<(), String> {
        self.phase.set(Phase::Working(activity, done, total));
        if self.is_stopped.get() { Err("Stopped".to_owned()) } else { Ok(()) }
    }

    /// Closes the dialog with a toast.
    pub fn finish(&self, message: &str) {
        if !self.is_stopped.get() {
            self.ui.send(Msg::SetDialog(None));
        }
        self.ui.notify(message, false);
    }

    /// A dialog that shows only the status.
    pub fn frame(&self, title: &str, is_paused: bool) -> Html {
        html! { <Frame title={title.to_owned()} is_working={self.is_working()}>{ self.status(is_paused) }</Frame> }
    }

    /// The progress or the error.
    pub fn status(&self, is_paused: bool) -> Html {
        match &*self.phase {
            Phase::Idle => Html::default(),
            Phase::Failed(error) => html! { <p class="form-error tinted tone-bad" role="alert">{ error }</p> },
            Phase::Working(activity, done, total) => html! {
                <div class="transfer">
                    <p class="small muted">
                        { format!("{activity}: {}%", (*done as u64 * 100) / (*total).max(1) as u64) }
                    </p>
                    <progress value={done.to_string()} max={total.max(&1).to_string()} aria-label={*activity} />
                    if is_paused && *activity == SENDING {
                        <p class="small" role="status">
                            { "The cluster is paused. " }
                            <button type="button" class="inline-link"
                                onclick={self.ui.on_command(Action::Clock(ClockAction::Resume))}>{ "Play" }</button>
                        </p>
                    }
                </div>
            },
        }
    }

    /// Visits the records with their whole content. Those of one partition are in order.
    pub async fn read(&self, set: &RecordSet, mut visit: impl FnMut(&Record)) -> Result<(), String> {
        let mut bytes = 0;
        let mut add = |record: &Record| {
            let contents = record.headers.iter().flat_map(|(_, value)| value).chain(&record.key).chain(&record.value);
            bytes += RECORD_OVERHEAD_BYTES + contents.map(|content| content.len).sum::<usize>();
            visit(record);
            match bytes {
                ..MAX_BYTES => Ok(()),
                _ => Err(format!("This is more than {}. Choose a partition or a filter, or use kcat.", max_size())),
            }
        };
        match &set.choice {
            RecordChoice::Search { partition, filter, except } => {
                let is_excepted = |record: &Record| except.contains(&(record.partition, record.offset));
                let mut add = |record: &Record| if is_excepted(record) { Ok(()) } else { add(record) };
                self.search(&set.topic, *partition, filter, &mut add).await
            }
            RecordChoice::Listed(offsets) => self.read_listed(&set.topic, offsets.clone(), &mut add).await,
        }
    }

    async fn search(
        &self,
        topic: &Rc<str>,
        partition: Option<i32>,
        filter: &RecordFilter,
        add: &mut dyn FnMut(&Record) -> Result<(), String>,
    ) -> Result<(), String> {
        self.report(READING, 0, 1)?;
        // A producer must not keep the search running, so it ends where the logs end now.
        let RecordPage { starts, ends, .. } = self.page(topic, partition, SeekTarget::End, filter).await?;
        let total = ends.values().sum::<i64>() - starts.values().sum::<i64>();
        let mut done = 0;
        for ((index, mut offset), end) in starts.into_iter().zip(ends.into_values()) {
            while offset < end {
                self.report(READING, done as usize, total as usize)?;
                let page = self.page(topic, Some(index), SeekTarget::Offset(offset), filter).await?;
                for record in page.records.iter().filter(|record| record.is_committed() && record.offset < end) {
                    add(record)?;
                }
                let next = page.to.get(&index).filter(|next| **next > offset);
                let next = *next.ok_or("The log has changed while it was read. Try again.")?;
                done += next.min(end) - offset;
                offset = next;
            }
        }
        Ok(())
    }

    async fn read_listed(
        &self,
        topic: &Rc<str>,
        mut offsets: BTreeSet<PartitionOffset>,
        add: &mut dyn FnMut(&Record) -> Result<(), String>,
    ) -> Result<(), String> {
        let total = offsets.len();
        while let Some(&(partition, offset)) = offsets.first() {
            self.report(READING, total - offsets.len(), total)?;
            let page = self.page(topic, Some(partition), SeekTarget::Offset(offset), &RecordFilter::default()).await?;
            for record in page.records.iter().filter(|record| offsets.remove(&(partition, record.offset))) {
                add(record)?;
            }
            if offsets.contains(&(partition, offset)) {
                return Err(format!("{} no longer has offset {offset}.", text::partition(topic, partition)));
            }
        }
        Ok(())
    }

    async fn page(
        &self,
        topic: &Rc<str>,
        partition: Option<i32>,
        from: SeekTarget,
        filter: &RecordFilter,
    ) -> Result<RecordPage, String> {
        let filter = filter.clone();
        let query = RecordQuery { partition, limit: QUERY_RECORDS, filter, ..RecordQuery::after(topic.clone(), from) };
        self.ui.link.ask_for_records(Query::WholeRecords(query)).await
    }

    /// Sends each record to its topic, in order. `on_sent` gets the number of records that are acknowledged so far.
    pub async fn send(&self, records: &[(Rc<str>, RecordLine)], on_sent: impl Fn(usize)) -> Result<(), String> {
        let mut sent = 0;
        let summary =
            |sent: usize| format!("{} of {}", text::format_number(sent as i64), text::count(records.len(), "record"));
        while let Some((topic, _)) = records.get(sent) {
            if self.report(SENDING, sent, records.len()).is_err() {
                self.finish(&format!("Stopped after {}", summary(sent)));
                return Ok(());
            }
            let mut bytes = 0;
            let fits = |(other, line): &&(Rc<str>, RecordLine)| {
                let has_room = bytes < STEP_BYTES;
                bytes += line.size();
                has_room && other == topic
            };
            let step: Vec<_> =
                records[sent..].iter().take(STEP_RECORDS).take_while(fits).map(|(_, line)| line).collect();
            let count = step.len();
            if let Err(error) = self.ui.link.execute(Action::Records(RecordsAction::send(topic, step)).into()).await {
                let doubt = format!("Of the next {}, some may be stored.", text::format_number(count as i64));
                let message = format!("Sent {}. {doubt} The error was: {error}", summary(sent));
                if self.is_stopped.get() {
                    self.ui.notify(&message, true);
                }
                return Err(message);
            }
            sent += count;
            on_sent(sent);
        }
        let topics: BTreeSet<&str> = records.iter().map(|(topic, _)| &**topic).collect();
        self.finish(&format!("Sent {} to {}", text::count(sent, "record"), Vec::from_iter(topics).join(", ")));
        Ok(())
    }
}

const READING: &str = "Reading";
const SENDING: &str = "Sending";

pub fn max_size() -> String {
    text::size(MAX_BYTES as u64)
}
