//! The records that the visitor has selected, and what can be done with them.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_page_model::state::record_tools::{self, PartitionOffset, RecordChoice, RecordSet};
use shore_page_model::state::{Dialog, RecordList};
use shore_view::message::Record;
use shore_view::text;
use yew::prelude::*;

use super::loader::View;
use crate::ui::context::Ui;

#[derive(Clone, PartialEq)]
pub struct Selected {
    /// All committed records of the view are selected, also those that are not loaded.
    is_all: bool,
    /// The records whose boxes differ from `is_all`.
    exceptions: BTreeSet<PartitionOffset>,
}

impl Selected {
    pub const NONE: Self = Self { is_all: false, exceptions: BTreeSet::new() };
    pub const ALL: Self = Self { is_all: true, exceptions: BTreeSet::new() };

    pub fn includes(&self, record: &Record) -> bool {
        let is_exception = self.exceptions.contains(&(record.partition, record.offset));
        if self.is_all { record.is_committed() && !is_exception } else { is_exception }
    }

    pub fn can_toggle(&self, record: &Record) -> bool {
        !self.is_all || record.is_committed()
    }

    pub fn toggled(&self, record: PartitionOffset) -> Self {
        Self { is_all: self.is_all, exceptions: &self.exceptions ^ &BTreeSet::from([record]) }
    }
}

/// Takes the place of the search while records are selected.
pub fn actions(ui: &Ui, selected: &UseStateHandle<Selected>, topic: &Rc<str>, view: &View, list: &RecordList) -> Html {
    let Selected { is_all, exceptions } = Selected::clone(selected);
    let is_single = !is_all && exceptions.len() == 1;
    let label = match text::format_number(exceptions.len() as i64) {
        _ if **selected == Selected::ALL => "All selected".to_owned(),
        count if is_all => format!("All but {count} selected"),
        count => format!("{count} selected"),
    };
    let records = match is_all {
        true => view.records(topic, exceptions),
        false => RecordSet { topic: topic.clone(), choice: RecordChoice::Listed(exceptions) },
    };
    let loaded = list.records.iter().filter(|record| selected.includes(record));
    let mut origins = loaded.map(|record| record_tools::origin(topic, record).map(|(origin, _)| origin));
    let first = origins.next().flatten();
    let origin = first.filter(|first| origins.all(|other| other.as_ref() == Some(first)));
    let clear = {
        let selected = selected.setter();
        move |_| selected.set(Selected::NONE)
    };
    html! {
        <div class="tools selection row" role="group" aria-label="Selected records">
            <b role="status">{ label }</b>
            <button class="button slim primary" onclick={ui.on_open(Dialog::Resend(records.clone()))}>
                { origin.map_or("Send again".to_owned(), |origin| format!("Send again to {origin}")) }
            </button>
            <button class="button slim" disabled={!is_single} title="Takes one record at a time"
                onclick={ui.on_open(Dialog::EditRecord(records.clone()))}>{ "Edit and send" }</button>
            <button class="button slim" onclick={ui.on_open(Dialog::ExportRecords(records))}>{ "Export" }</button>
            <button class="button slim plain push" onclick={clear}>{ "Clear the selection" }</button>
        </div>
    }
}
