//! The dialog that resets the offsets of a group, with a preview.

use std::rc::Rc;

use shore_base::Collect;
use shore_sim::{Action, AdminAction};
use shore_view::message::{
    BatchState, Group, Offsets, Partition, Query, RecordAddress, RecordQuery, Screen, SeekTarget, Topic,
};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::frame::{Frame, OnSubmit};
use super::records::TopicField;
use super::use_preset;
use crate::ui::browser;
use crate::ui::context::use_loaded;
use crate::ui::elements::table_head;
use crate::ui::worker_link::WorkerLink;

/// `skipped` is a record that the dialog proposes to skip.
pub fn dialog(screen: &Screen, id: &Rc<str>, skipped: Option<RecordAddress>) -> Html {
    // A group without offsets disappears with its last member, and the reset creates it again.
    let group = screen.groups.iter().find(|group| group.id == *id).cloned();
    let group = group.unwrap_or_else(|| Rc::new(Group { id: id.clone(), ..Group::default() }));
    let mut known = group.topics();
    known.extend(skipped.iter().map(|record| record.topic.clone()));
    let is_offered = |topic: &&Rc<Topic>| !topic.internal && (known.is_empty() || known.contains(&topic.name));
    let topics: Vec<_> = screen.topics.iter().filter(is_offered).cloned().collect();
    html! { <ResetOffsets {group} {topics} {skipped} now_millis={screen.clock.wall_millis} /> }
}

#[derive(PartialEq, Properties)]
struct ResetProps {
    group: Rc<Group>,
    /// The first one is the default.
    topics: Vec<Rc<Topic>>,
    skipped: Option<RecordAddress>,
    now_millis: i64,
}

/// The fields of the form, as their texts.
#[derive(Clone, Default, PartialEq)]
struct Choice {
    topic: Rc<str>,
    partition: String,
    position: String,
    /// If this is filled in, `position` is ignored.
    offset: String,
    time: String,
}

const POSITIONS: [(&str, &str); 4] = [
    (FIRST, "the first record"),
    (LATEST, "the next new record"),
    (TIME, "the first record at a time"),
    (SKIP, "the second record (skip one)"),
];
const FIRST: &str = "-2";
const LATEST: &str = "-1";
const TIME: &str = "time";
const SKIP: &str = "skip";

/// Between two records, there can be this many markers and aborted records.
const MAX_SKIPPED_OFFSETS: usize = 1_000;

#[component]
fn ResetOffsets(props: &ResetProps) -> Html {
    let ResetProps { group, topics, .. } = props;
    let preset = use_preset(|action| match action {
        Action::Admin(AdminAction::ResetOffsets { topic, offset, .. }) => Some((Rc::<str>::from(&**topic), *offset)),
        _ => None,
    });
    let choice = use_state_eq(|| initial_choice(props, (*preset).clone()));
    let topic = topics.iter().find(|topic| topic.name == choice.topic).or(topics.first()).cloned().unwrap_or_default();
    let only = choice.partition.parse::<i32>().ok();
    let partitions: Vec<_> = topic.partitions.iter().filter(|it| only.is_none_or(|index| index == it.index)).collect();
    let committed = group.committed.iter().filter(|committed| committed.topic == topic.name);
    let committed: Offsets = committed.map(|committed| (committed.partition, committed.offset)).collect_map();
    let offset = choice.offset.parse::<i64>().or(choice.position.parse()).ok();
    let search = offset.is_none().then(|| {
        let current = |it: &&Rc<Partition>| (it.index, committed.get(&it.index).copied().unwrap_or(it.log_start));
        let time = (choice.position == TIME).then(|| browser::parse_time(&choice.time));
        Search { topic: topic.name.clone(), time, current: partitions.iter().map(current).collect_map() }
    });
    let found = use_loaded(search, find_offsets);
    let targets = match offset {
        Some(offset) => Some(Ok(partitions.iter().map(|it| (it.index, resolve(it, offset))).collect_map())),
        None => found,
    };
    let action = targets.clone().and_then(Result::ok).map(|targets| {
        let group = group.id.to_string();
        let topic = topic.name.to_string();
        match offset.filter(|_| only.is_none()) {
            Some(offset) => AdminAction::ResetOffsets { group, topic, offset },
            None => AdminAction::set_offsets(group, topic, &targets),
        }
    });
    let members = text::count(group.members.len(), "member");
    let is_ready = action.is_some();
    let onsubmit = OnSubmit::from(move |_| Some(Action::Admin(action.clone()?).into()));
    let names: Vec<_> = topics.iter().map(|topic| topic.name.clone()).collect();
    let choose_topic = {
        let choice = choice.clone();
        Callback::from(move |topic| choice.set(Choice { topic, partition: String::new(), ..Choice::clone(&choice) }))
    };
    html! {
        <Frame title={format!("Reset the offsets of {}", group.id)} action="Reset" {onsubmit} {is_ready} wide=true>
            <div class="pair">
                <TopicField topics={names} selected={topic.name.clone()} onchange={choose_topic} />
                { partition_field(&choice, &topic) }
            </div>
            { position_fields(&choice) }
            if let Some(Err(error)) = &targets {
                <p class="form-error tinted tone-bad" role="alert">{ error }</p>
            } else {
                { preview(&partitions, &committed, &targets.and_then(Result::ok).unwrap_or_default()) }
            }
            if !group.members.is_empty() {
                <p class="form-warning tinted tone-warning">
                    { format!("The group has {members}. A reset works only without members, so stop them first. ") }
                    { "A killed one stays a member until its session expires." }
                </p>
            }
        </Frame>
    }
}

fn initial_choice(props: &ResetProps, preset: Option<(Rc<str>, i64)>) -> Choice {
    const FIVE_MINUTES: i64 = 300_000;
    let time = text::timestamp(props.now_millis - FIVE_MINUTES).split('.').next().unwrap_or_default().to_owned();
    // The offered topics change when the group's last member leaves, but the choice must not.
    let topic = props.topics.first().map(|topic| topic.name.clone()).unwrap_or_default();
    let default = Choice { topic, position: FIRST.to_owned(), time, ..Choice::default() };
    match (&props.skipped, preset) {
        (Some(RecordAddress { topic, partition, offset }), _) => Choice {
            topic: topic.clone(),
            partition: partition.to_string(),
            offset: (offset + 1).to_string(),
            ..default
        },
        (None, Some((topic, offset @ 0..))) => Choice { topic, offset: offset.to_string(), ..default },
        (None, Some((topic, position))) => Choice { topic, position: position.to_string(), ..default },
        (None, None) => default,
    }
}

/// Clamps an offset to the log, as the action `reset-offsets` does.
fn resolve(partition: &Partition, offset: i64) -> i64 {
    if offset == -1 { partition.high_watermark } else { offset.min(partition.high_watermark).max(partition.log_start) }
}

fn on_edit<E: TargetCast>(choice: &UseStateHandle<Choice>, set: fn(&mut Choice, String)) -> Callback<E> {
    let choice = choice.clone();
    Callback::from(move |event: E| {
        let mut next = Choice::clone(&choice);
        // The cast also works for a select, because only `value` is read.
        set(&mut next, event.target_unchecked_into::<HtmlInputElement>().value());
        choice.set(next);
    })
}

fn option(value: String, label: String, current: &str) -> Html {
    let selected = value == current;
    html! { <option key={value.clone()} {selected} value={value.clone()}>{ label }</option> }
}

fn partition_field(choice: &UseStateHandle<Choice>, topic: &Topic) -> Html {
    let each = topic.partitions.iter().map(|partition| (partition.index.to_string(), partition.index.to_string()));
    let options = [(String::new(), "all".to_owned())].into_iter().chain(each);
    html! {
        <label class="field"><span>{ "Partition" }</span>
            <select key={&*topic.name} name="partition"
                onchange={on_edit(choice, |choice, value| choice.partition = value)}>
                { for options.map(|(value, label)| option(value, label, &choice.partition)) }
            </select>
        </label>
    }
}

fn position_fields(choice: &UseStateHandle<Choice>) -> Html {
    let choose_position = on_edit(choice, |choice, value| {
        choice.position = value;
        choice.offset.clear();
    });
    let type_offset = on_edit(choice, |choice, value| {
        choice.offset = value;
        // When the offset is deleted again, the browser selects the first option, whatever was selected before.
        choice.position = FIRST.to_owned();
    });
    let has_offset = !choice.offset.is_empty();
    let position = if has_offset { "" } else { &choice.position };
    html! {
        <div class="pair">
            <label class="field"><span>{ "Continue with" }</span>
                <select name="position" onchange={choose_position}>
                    <>{ for POSITIONS.map(|(value, label)| option(value.into(), label.into(), position)) }</>
                    if has_offset { { option(String::new(), "this offset".into(), "") } }
                </select>
            </label>
            if choice.position == TIME {
                <label class="field"><span>{ "Time in UTC" }</span>
                    <input type="text" name="time" autocomplete="off" value={choice.time.clone()}
                        oninput={on_edit(choice, |choice, value| choice.time = value)} />
                </label>
            } else {
                <label class="field"><span>{ "Or with offset" }</span>
                    <input type="number" name="offset" min="0" placeholder="none" value={choice.offset.clone()}
                        oninput={type_offset} />
                </label>
            }
        </div>
    }
}

fn preview(partitions: &[&Rc<Partition>], committed: &Offsets, targets: &Offsets) -> Html {
    let number = |offset: Option<&i64>| offset.map_or("–".to_owned(), |offset| text::format_number(*offset));
    let row = |partition: &&Rc<Partition>| {
        let [before, after] = [committed, targets].map(|offsets| offsets.get(&partition.index));
        let effect = match before.zip(after).map(|(before, after)| after - before) {
            None => String::new(),
            Some(0) => "no change".to_owned(),
            Some(distance @ 1..) => format!("skips {}", text::count(distance, "offset")),
            Some(distance) => format!("reads {} again", text::count(-distance, "offset")),
        };
        html! {
            <tr key={partition.index}>
                <td>{ partition.index }</td><td>{ number(before) }</td><td><b>{ number(after) }</b></td>
                <td>{ effect }</td>
            </tr>
        }
    };
    html! {
        <div class="offset-preview" tabindex="0" role="region" aria-label="Preview">
            <table class="table">
                { table_head(&["Partition", "Committed", "New", "Effect"]) }
                <tbody>{ for partitions.iter().map(row) }</tbody>
            </table>
        </div>
    }
}

/// The offsets that only the logs know.
#[derive(Clone, PartialEq)]
struct Search {
    topic: Rc<str>,
    /// `None` skips one record in each partition. `Some(None)` means that the typed time is invalid.
    time: Option<Option<i64>>,
    /// Where the group is in each chosen partition.
    current: Offsets,
}

async fn find_offsets(link: &WorkerLink, search: Search) -> Result<Offsets, String> {
    let read = async |partition, from, limit| {
        let query = RecordQuery { partition, limit, ..RecordQuery::after(search.topic.clone(), from) };
        link.ask_for_records(Query::Records(query)).await
    };
    let mut offsets = search.current.clone();
    if let Some(time) = search.time {
        let millis = time.ok_or("Write the time as in 2026-01-01 12:30.")?;
        let mut found = read(None, SeekTarget::Time(millis), 0).await?.from;
        found.retain(|partition, _| offsets.contains_key(partition));
        return Ok(found);
    }
    for (partition, offset) in &mut offsets {
        let page = read(Some(*partition), SeekTarget::Offset(*offset), MAX_SKIPPED_OFFSETS).await?;
        let next = page.records.iter().find(|record| !record.is_marker() && record.state != BatchState::Aborted);
        *offset = next.map_or(*offset, |record| record.offset + 1);
    }
    Ok(offsets)
}
