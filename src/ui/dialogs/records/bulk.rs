//! The dialogs that send records again, export them and import them.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use gloo::file::File;
use gloo::file::futures::read_as_bytes;
use gloo::timers::future::TimeoutFuture;
use shore_page_model::state::Msg;
use shore_page_model::state::record_tools::{self, PartitionOffset, RecordSet, Resendable};
use shore_sim::RecordLine;
use shore_view::message::Topic;
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::transfer::{MAX_BYTES, Transfer, max_size, use_resendable, use_transfer};
use crate::ui::browser;
use crate::ui::dialogs::frame::{Form, Frame};
use crate::ui::elements::{name_option, on_toggle};

/// The number of lines that an import checks between two updates of its progress bar.
const LINES_PER_STEP: usize = 5_000;

#[derive(PartialEq, Properties)]
pub struct ResendProps {
    /// All topics except the internal ones.
    pub topics: Vec<Rc<Topic>>,
    pub records: RecordSet,
    /// The records of the topic that this page has already sent again.
    pub resent: Rc<BTreeSet<PartitionOffset>>,
    pub is_paused: bool,
}

#[component]
pub fn Resend(ResendProps { topics, records: set, resent, is_paused }: &ResendProps) -> Html {
    let transfer = use_transfer();
    let loaded = use_resendable(&transfer, set);
    let choice = use_state_eq(|| None::<Rc<str>>);
    let has_started = use_state_eq(|| false);
    let repeats = use_state_eq(|| false);
    let Some(all) = loaded.filter(|_| !*has_started) else {
        return transfer.frame("Send again", *is_paused);
    };
    let new = all.iter().filter(|record| !resent.contains(&record.stored_at));
    let repeated = all.len() - new.clone().count();
    let records = if repeated == 0 || *repeats { all.clone() } else { Rc::new(new.cloned().collect()) };
    let find = |name: &str| topics.iter().find(|topic| *topic.name == *name);
    let origin = |record: &Resendable| find(&record.origin.as_ref()?.0);
    let common = all.first().and_then(origin).filter(|it| all.iter().all(|other| origin(other) == Some(it)));
    let has_several_origins = common.is_none() && !all.is_empty() && all.iter().all(|it| origin(it).is_some());
    // An empty name stands for the origin of each record.
    let default = common.map(|topic| &topic.name).unwrap_or(&set.topic);
    let target = (*choice).clone().unwrap_or_else(|| if has_several_origins { "".into() } else { default.clone() });
    let onchange =
        move |event: Event| choice.set(Some(event.target_unchecked_into::<HtmlSelectElement>().value().into()));
    let count = text::count(records.len(), "record");
    let is_ready = !records.is_empty();
    let onstart = {
        let transfer = transfer.clone();
        let topics = topics.clone();
        let source = set.topic.clone();
        Callback::from(move |form: Form| {
            has_started.set(true);
            let topics = topics.clone();
            let records = records.clone();
            let source = source.clone();
            let target = form.text("topic");
            transfer.start(async move |transfer| resend(transfer, &source, &records, &target, &topics).await);
        })
    };
    html! {
        <Frame title={format!("Send {count} again")} action="Send again" {onstart} {is_ready}>
            <label class="field"><span>{ "To the topic" }</span>
                <select name="topic" {onchange}>
                    if has_several_origins {
                        <option value="" selected={target.is_empty()}>{ "Where each record has failed" }</option>
                    }
                    <>{ for topics.iter().map(|topic| name_option(&topic.name, topic.name == target)) }</>
                </select>
            </label>
            if repeated > 0 {
                <label class="group form-warning tinted tone-warning">
                    <input type="checkbox" checked={*repeats} onchange={on_toggle(&repeats)} />
                    { format!("Include {} that you have already sent again", text::count(repeated, "record")) }
                </label>
            }
            <p class="small muted">
                { "This adds a copy of each record to the end of the topic, and all its groups read the copies. They \
                   keep their order, keys, bytes and headers, except those of an error. The records also stay here." }
            </p>
        </Frame>
    }
}

/// An empty `target` sends each record to its origin.
async fn resend(
    transfer: &Transfer,
    source: &Rc<str>,
    records: &[Resendable],
    target: &str,
    topics: &[Rc<Topic>],
) -> Result<(), String> {
    let mut lines = Vec::new();
    for record in records {
        let origin = record.origin.as_ref().filter(|_| target.is_empty());
        let name = origin.map_or(target, |(origin, _)| origin);
        let topic = topics.iter().find(|topic| *topic.name == *name).ok_or("The topic no longer exists.")?;
        let line = record.line_for(name, topic.partitions.len());
        let (partition, offset) = record.stored_at;
        let describe = |problem| format!("Nothing was sent. Offset {offset} of partition {partition}: {problem}.");
        line.check(topic.partitions.len()).map_err(describe)?;
        lines.push((topic.name.clone(), line));
    }
    let marked = Cell::new(0);
    let mark = |sent: usize| {
        let offsets = records[marked.replace(sent)..sent].iter().map(|record| record.stored_at).collect();
        transfer.ui.send(Msg::MarkResent(source.clone(), offsets));
    };
    transfer.send(&lines, mark).await
}

#[derive(PartialEq, Properties)]
pub struct ExportProps {
    pub records: RecordSet,
}

/// Starts at once, and closes with the download.
#[component]
pub fn Export(ExportProps { records }: &ExportProps) -> Html {
    let transfer = use_transfer();
    let starter = transfer.clone();
    use_effect_with(records.clone(), move |set| {
        let set = set.clone();
        starter.start(async move |transfer| {
            let mut file = String::new();
            transfer.read(&set, |record| file += &(record_tools::to_line(record).to_json() + "\n")).await?;
            transfer.report("Saving", 1, 1)?;
            if file.is_empty() {
                return Err("There is no committed record to export.".to_owned());
            }
            browser::download(&format!("{}.jsonl", set.topic), file.as_bytes());
            transfer.finish(&format!("Exported {}", text::count(file.lines().count(), "record")));
            Ok(())
        });
    });
    let title = format!("Export from {}", records.topic);
    transfer.frame(&title, false)
}

#[derive(PartialEq, Properties)]
pub struct ImportProps {
    pub topic: Rc<Topic>,
    pub is_paused: bool,
}

type Lines = Rc<Vec<RecordLine>>;

#[component]
pub fn Import(ImportProps { topic, is_paused }: &ImportProps) -> Html {
    let transfer = use_transfer();
    let lines = use_state(|| None::<Lines>);
    let has_started = use_state_eq(|| false);
    let title = format!("Import into {}", topic.name);
    if *has_started {
        return transfer.frame(&title, *is_paused);
    }
    let onchange = {
        let transfer = transfer.clone();
        let lines = lines.setter();
        move |event: Event| {
            lines.set(None);
            let files = event.target_unchecked_into::<HtmlInputElement>().files();
            let Some(file) = files.and_then(|files| files.get(0)) else { return };
            let lines = lines.clone();
            transfer.start(async move |transfer| parse(transfer, file.into()).await.map(|it| lines.set(Some(it))));
        }
    };
    let records = lines.iter().flat_map(|lines| lines.iter());
    let count = lines.as_ref().map(|lines| text::count(lines.len(), "record"));
    let last_partition = records.clone().filter_map(|record| record.partition).max();
    let has_partitions = last_partition.is_some_and(|last| (last as usize) < topic.partitions.len());
    let has_timestamps = records.clone().any(|record| record.timestamp.is_some());
    let onstart = {
        let transfer = transfer.clone();
        let topic = topic.name.clone();
        let lines = (*lines).clone().unwrap_or_default();
        Callback::from(move |form: Form| {
            has_started.set(true);
            let keeps_partitions = form.checked("partitions");
            let keeps_timestamps = form.checked("timestamps");
            let choose = |record: &RecordLine| {
                let partition = record.partition.filter(|_| keeps_partitions);
                let timestamp = record.timestamp.filter(|_| keeps_timestamps);
                (topic.clone(), RecordLine { partition, timestamp, offset: None, ..record.clone() })
            };
            let records: Vec<_> = lines.iter().map(choose).collect();
            transfer.start(async move |transfer| transfer.send(&records, drop).await);
        })
    };
    let action = count.as_ref().map_or("Import".to_owned(), |count| format!("Import {count}"));
    html! {
        <Frame {title} {action} {onstart} is_ready={count.is_some()}>
            <label class="field"><span>{ "File" }</span>
                <input type="file" name="file" disabled={transfer.is_working()} {onchange} />
                <small>{ "JSON Lines, as Export writes them: " }<code>{ r#"{"key":"a","value":"b"}"# }</code></small>
            </label>
            if has_partitions {
                { checkbox("partitions", "Keep the partitions of the file", true) }
            } else if let Some(last) = last_partition {
                <p class="form-warning tinted tone-warning">
                    { format!("The topic lacks partition {last} of the file, so the keys will choose the partitions.") }
                </p>
            }
            if has_timestamps {
                { checkbox("timestamps", "Keep the timestamps. Retention may then delete old records at once", false) }
            }
            { transfer.status(false) }
        </Frame>
    }
}

fn checkbox(name: &'static str, label: &'static str, is_checked: bool) -> Html {
    html! { <label class="group small"><Checkbox {name} {is_checked} />{ label }</label> }
}

#[derive(PartialEq, Properties)]
struct CheckboxProps {
    name: &'static str,
    /// The initial state.
    is_checked: bool,
}

#[component]
fn Checkbox(props: &CheckboxProps) -> Html {
    let is_checked = use_state(|| props.is_checked);
    let onchange = on_toggle(&is_checked);
    html! { <input type="checkbox" name={props.name} checked={*is_checked} {onchange} /> }
}

/// Checks the whole file, so that a bad line is found before anything is sent.
async fn parse(transfer: &Transfer, file: File) -> Result<Lines, String> {
    // Base64 and the names of the fields make an export larger than its records.
    if file.size() > 2 * MAX_BYTES as u64 {
        return Err(format!("The file has more than {} of records. Split it, or use kcat.", max_size()));
    }
    transfer.report(CHECKING, 0, 1)?;
    let bytes = read_as_bytes(&file).await.map_err(|error| format!("The file cannot be read: {error}"))?;
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    let mut lines = Vec::new();
    let mut position = 0;
    for (number, line) in (1..).zip(bytes.split(|byte| *byte == b'\n')) {
        position += line.len();
        if number % LINES_PER_STEP == 0 {
            transfer.report(CHECKING, position, bytes.len())?;
            TimeoutFuture::new(0).await;
        }
        if line.trim_ascii().is_empty() {
            continue;
        }
        let record = str::from_utf8(line).map_err(|_| "it is not UTF-8".to_owned()).and_then(RecordLine::parse);
        let record = record.and_then(|record| record.check(usize::MAX).map(|()| record));
        lines.push(record.map_err(|problem| format!("Line {number}: {problem}. Nothing was sent."))?);
    }
    if lines.is_empty() { Err("The file has no records.".to_owned()) } else { Ok(Rc::new(lines)) }
}

const CHECKING: &str = "Checking";
