//! The log overview under a tape: the whole partition, and a frame that moves the tape.

use std::rc::Rc;

use shore_page_model::state::layout::overview::{Label, LabelKind, Overview, Side};
use shore_view::message::{Partition, RecordTape};
use web_sys::HtmlInputElement;
use yew::prelude::*;

use crate::ui::context::use_ui;

#[derive(PartialEq, Properties)]
pub struct OverviewProps {
    /// The name of the partition.
    pub name: String,
    pub partition: Rc<Partition>,
    pub tape: Rc<RecordTape>,
    pub commits: Vec<(String, i64)>,
    pub width: f64,
    /// The first offset of the tape. `None` while it follows the end of the log.
    pub from: Option<i64>,
    pub on_move: Callback<Option<i64>>,
}

#[component]
pub fn LogOverview(props: &OverviewProps) -> Html {
    let ui = use_ui();
    let partition = &props.partition;
    let tape = &props.tape;
    let overview = Overview::new(partition, tape, &props.commits, props.width, &ui.guide);
    let span = |class: &'static str, from: i64, to: i64| {
        let left = overview.fraction(from) * 100.0;
        let right = overview.fraction(to) * 100.0;
        html! { <i {class} style={format!("left:{left:.2}%;width:{:.2}%", right - left)}></i> }
    };
    let cleaned_to = partition.cleaning.map_or(0, |cleaning| cleaning.first_dirty);
    let ends = tape.segments.iter().skip(1).copied().chain([partition.log_end]);
    let segment = |(&base, end): (&i64, i64)| {
        let class = if Some(&base) == tape.segments.last() {
            "active"
        } else if end <= cleaned_to {
            "compacted"
        } else {
            "closed"
        };
        span(class, base.max(partition.log_start), end)
    };
    let label = |label: &Label| {
        let kind = match label.kind {
            LabelKind::Commit => "commit",
            LabelKind::Line => "line",
            LabelKind::Note => "note",
        };
        let side = match label.side {
            Some(Side::Left) => "left",
            Some(Side::Right) => "right",
            None => "crowded",
        };
        let style = format!("left:{:.2}%", overview.fraction(label.offset) * 100.0);
        let anchor = (label.kind == LabelKind::Commit).then(|| format!("commit:{}", props.name));
        html! {
            <p class={classes!(kind, side, label.tone.slug())} {style}>
                <span data-anchor={anchor}>{ &label.text }</span>
            </p>
        }
    };
    let shown = tape.offsets();
    let last = partition.log_end - tape.cells.len() as i64;
    let start = partition.log_start;
    let oninput = props.on_move.reform(move |event: InputEvent| {
        let offset: i64 = event.target_unchecked_into::<HtmlInputElement>().value().parse().ok()?;
        (offset < last).then_some(offset.max(start))
    });
    let value = props.from.or(shown.map(|(first, _)| first)).unwrap_or(start);
    html! {
        <div class="overview" data-anchor={format!("overview:{}", props.name)} role="group"
            aria-label={format!("Overview of {}", props.name)}>
            if start > 0 {
                { span("deleted", overview.axis.0, start) }
            }
            <>{ for tape.segments.iter().zip(ends).map(segment) }</>
            <>{ for tape.kept.iter().map(|&(from, to)| span("kept", from, to)) }</>
            <>{ for overview.labels.iter().map(label) }</>
            // Keep `defer_during_clicks` from seeing the press: the page must update during a drag.
            <input type="range" aria-label={format!("First offset on the tape of {}", props.name)}
                min={overview.axis.0.to_string()} max={overview.axis.1.to_string()} value={value.to_string()} {oninput}
                onpointerdown={Callback::from(|event: PointerEvent| event.stop_propagation())} />
            { shown.map(|(first, end)| span("window", first, end)) }
        </div>
    }
}
