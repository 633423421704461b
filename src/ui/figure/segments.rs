//! The segments of a partition as files, with a mark for each record.

use shore_page_model::state::RefreshKey;
use shore_view::message::{Details, Query, SegmentFile, SegmentFiles};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::use_query;

/// If a file has more records, each mark stands for several.
const MAX_MARKS: u64 = 240;

#[derive(PartialEq, Properties)]
pub struct Props {
    pub topic: String,
    pub refresh: RefreshKey,
}

#[component]
pub fn Segments(props: &Props) -> Html {
    let details = use_query(Query::Segments(props.topic.clone()), props.refresh);
    let Some(Details::Segments(all)) = details.as_deref() else { return Html::default() };
    let Some(oldest) = all.files.first() else {
        return html! { <p class="empty-list">{ format!("No running broker has {}", props.topic) }</p> };
    };
    let per_mark = all.files.iter().map(|file| file.records.div_ceil(MAX_MARKS)).max().unwrap_or(1).max(1);
    let retention = all.retention_millis.map_or("no retention time".to_owned(), |ms| format!("retention.ms={ms}"));
    html! {
        <>
            <p class="figure-title row">
                <b>{ format!("The files of {}-0", props.topic) }</b>
                <code>{ retention }</code><code>{ format!("segment.ms={}", all.roll_millis) }</code>
            </p>
            <ol class="segment-files">
                if oldest.base_offset > 0 {
                    <li class="absent" data-anchor="figure:deleted">
                        <b>{ "Deleted" }</b>{ offsets(0, oldest.base_offset) }
                    </li>
                }
                { file(all, 0, per_mark) }
                if all.omitted > 0 {
                    <li class="omitted">{ format!("{} more", all.omitted) }</li>
                }
                <>{ for (1..all.files.len()).map(|index| file(all, index, per_mark)) }</>
            </ol>
            <p class="figure-key record-marks row">
                <span><i class="old"></i>{ "Older than the retention time" }</span>
                <span><i></i>{ "Younger" }</span>
                <span>{ format!("One mark is {}", text::count(per_mark, "record")) }</span>
            </p>
        </>
    }
}

fn file(all: &SegmentFiles, index: usize, per_mark: u64) -> Html {
    let SegmentFile { base_offset, end_offset, records, old_records, newest_age_millis } = all.files[index];
    let is_active = index + 1 == all.files.len();
    let (state, outlook) = match newest_age_millis.zip(all.retention_millis) {
        Some((age, retention)) if age > retention => ("Expired", "The next check deletes it".to_owned()),
        _ if is_active => ("Active", "Gets the new records".to_owned()),
        Some((age, retention)) => ("Closed", format!("Expires in {}", period(retention - age))),
        None => ("Closed", String::new()),
    };
    let newest =
        newest_age_millis.map(|age| format!("Newest record: {}\u{a0}old", period(age).replace(" s", "\u{a0}s")));
    let mark = |number: u64| html! { <i class={classes!((number * per_mark < old_records).then_some("old"))}></i> };
    let label = format!("{}, {old_records} of them older than the retention time", text::count(records, "record"));
    html! {
        <li class={classes!(is_active.then_some("active"))} style={format!("flex-grow:{}", records.max(1))}
            data-anchor={(index == 0).then_some("figure:oldest")}>
            <code>{ format!("\u{2026}{base_offset:06}.log") }</code>
            { offsets(base_offset, end_offset) }
            <p data-anchor={is_active.then_some("figure:active")}><b>{ state }</b>{ " " }<small>{ outlook }</small></p>
            <small>{ newest }</small>
            <div class="record-marks row" role="img" aria-label={label}>
                { for (0..records.div_ceil(per_mark)).map(mark) }
            </div>
        </li>
    }
}

fn offsets(base: i64, end: i64) -> Html {
    let range = if end > base { format!("{base}\u{2013}{}", end - 1) } else { "none".to_owned() };
    html! { <p><small>{ "Offsets " }</small><strong>{ range }</strong></p> }
}

fn period(millis: u64) -> String {
    match millis / 1_000 {
        seconds @ ..60 => format!("{seconds} s"),
        seconds @ ..3_600 => format!("{} min {} s", seconds / 60, seconds % 60),
        seconds => format!("{} h", seconds / 3_600),
    }
}
