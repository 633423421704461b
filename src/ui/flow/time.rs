//! Windows and join buffers on an axis of event time.

use shore_page_model::state::layout::flow::TimeAxis;
use shore_page_model::state::{FlowMsg, Msg};
use shore_view::message::{MarkKind, TimeFigure, TimeMark, TimeRow};
use shore_view::text::time_of_day;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use crate::ui::context::use_ui;
use crate::ui::elements::name_option;
use crate::ui::measure::use_size;

const TICK_PIXELS: f64 = 66.0;
const RECORD_PIXELS: f64 = 66.0;

#[derive(PartialEq, Properties)]
pub struct TimeProps {
    pub figure: TimeFigure,
}

#[component]
pub fn TimeChart(TimeProps { figure }: &TimeProps) -> Html {
    let ui = use_ui();
    let plane = use_node_ref();
    let width = use_size(&plane).0.max(2.0 * TICK_PIXELS);
    let axis = TimeAxis::new(figure, (width / TICK_PIXELS) as i64);
    let at = |time| format!("left: {:.2}%", axis.percent(time));
    let onchange = move |event: Event| {
        ui.send(Msg::Flow(FlowMsg::Choose(event.target_unchecked_into::<HtmlSelectElement>().value().into())));
    };
    let row = |row: &TimeRow| {
        let lines = axis.lines(row, 100.0 * RECORD_PIXELS / width);
        html! {
            <div class="time-row" style={format!("--lines: {}", lines.iter().max().unwrap_or(&0) + 1)}>
                <span>{ &row.label }</span>
                <div>
                    { for axis.ticks().map(|time| html! { <i style={at(time)}></i> }) }
                    { for row.marks.iter().zip(&lines).map(|(it, line)| mark(figure, &axis, it, *line)) }
                </div>
                <p><b>{ &row.verdict }</b>{ " " }{ &row.note }</p>
            </div>
        }
    };
    html! {
        <figure class="card time-figure">
            <header>
                <b>{ &figure.title }</b>
                <span class="muted">{ &figure.subtitle }</span>
                if figure.choices.len() > 1 {
                    <select aria-label="Key or partition" {onchange}>
                        { for figure.choices.iter().map(|choice| name_option(choice, *choice == figure.choice)) }
                    </select>
                } else {
                    <code>{ figure.choice.clone() }</code>
                }
            </header>
            <div>{ for figure.rows.iter().map(row) }</div>
            <p class="muted" hidden={!figure.rows.is_empty()}>{ "No record has arrived since the task started." }</p>
            <div class="time-row time-ticks" hidden={figure.rows.is_empty()}>
                <span>{ "Event time" }</span>
                <div ref={plane}>
                    { for axis.ticks().map(|time| html! { <span style={at(time)}>{ time_of_day(time) }</span> }) }
                    <b style={at(figure.stream_time)} data-anchor="figure:stream-time">
                        { format!("Stream time {}", time_of_day(figure.stream_time)) }
                    </b>
                </div>
            </div>
        </figure>
    }
}

fn mark(figure: &TimeFigure, axis: &TimeAxis, mark: &TimeMark, line: usize) -> Html {
    let (class, anchor) = match mark.kind {
        MarkKind::Timestamp => ("time-stamp", Some("figure:arrival")),
        MarkKind::Dropped => ("time-stamp dropped", Some("figure:dropped")),
        MarkKind::Delay => ("time-delay", None),
        MarkKind::StreamTime => ("time-step", None),
        MarkKind::Window => ("time-window", None),
        MarkKind::ClosedWindow => ("time-window is-closed", None),
        MarkKind::Grace => ("time-window is-grace", None),
        MarkKind::Buffer => ("time-buffer", None),
        MarkKind::Reach => ("time-reach", None),
        MarkKind::Record | MarkKind::Unmatched => ("lane-record", None),
        MarkKind::Expired => ("lane-record is-expired", None),
    };
    // A callout points at the newest mark of its kind.
    let newest = figure.rows.iter().flat_map(|row| &row.marks).rfind(|other| other.kind == mark.kind);
    let anchor = anchor.filter(|_| newest.is_some_and(|newest| std::ptr::eq(newest, mark)));
    let class = classes!(class, mark.hue.map(|hue| format!("hue-{hue}")), mark.id.is_some().then_some("traced"));
    let left = axis.percent(mark.from);
    let style = format!("left: {left:.2}%; --length: {:.2}%; --line-index: {line}", axis.percent(mark.to) - left);
    html! {
        <div {class} {style} title={mark.text.clone()} data-anchor={mark.id.clone().or(anchor.map(Into::into))}>
            <b>{ &mark.text }</b>
            if mark.kind == MarkKind::Record { <span>{ time_of_day(mark.from) }</span> }
            if mark.kind == MarkKind::Expired { <span>{ "expired" }</span> }
            if mark.kind == MarkKind::Unmatched { <i>{ "no match" }</i> }
        </div>
    }
}
