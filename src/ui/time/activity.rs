//! The chart in the time bar: the throughput and the important events.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::protocol::Command;
use shore_view::message::{EventMark, History};
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};
use crate::ui::live::clock::time_in_seconds;
use crate::ui::measure::use_size;

#[derive(PartialEq, Properties)]
pub struct ActivityChartProps {
    pub history: Rc<History>,
    /// The duration that the whole bar covers.
    pub duration_micros: u64,
    /// The point in time that is shown. `None` while the page shows the live cluster.
    pub shown_micros: Option<u64>,
}

#[component]
pub fn ActivityChart(props: &ActivityChartProps) -> Html {
    let ui = use_ui();
    let node = use_node_ref();
    let (width, _) = use_size(&node);
    let history = &props.history;
    let percent =
        |micros: u64| micros.saturating_sub(history.begin_micros) as f64 * 100.0 / props.duration_micros as f64;
    let marks: Vec<_> = history.marks.iter().filter(|mark| ui.guide.explains(&mark.text)).cloned().collect();
    let labels = place_labels(&marks, |mark| percent(mark.at_micros) * width / 100.0, width);
    let marks = marks
        .iter()
        .zip(labels)
        .map(|(mark, side)| mark_button(&ui, mark, percent(mark.at_micros), side, props.shown_micros));
    let span_style = |from, to| format!("left:{:.2}%;width:{:.2}%", percent(from), percent(to) - percent(from));
    html! {
        <div class="activity" ref={node}>
            <svg class="throughput" viewBox={format!("0 0 {} 10", history.throughput.len().max(1))}
                preserveAspectRatio="none" aria-hidden="true"
                style={format!("width:{:.2}%", percent(history.end_micros))}>
                <path d={throughput_path(&history.throughput)} />
            </svg>
            <small class="throughput-label">{ "Records written" }</small>
            if let Some((parent, at_micros)) = history.parent_branch().filter(|_| ui.guide.shows(Control::Time)) {
                <div class="parent-branch" style={span_style(at_micros, parent.end_micros)}>
                    <span>{ format!("Run {}", parent.number) }</span>
                </div>
            }
            { for marks }
        </div>
    }
}

fn mark_button(ui: &Ui, mark: &EventMark, left_percent: f64, label_side: &str, shown_micros: Option<u64>) -> Html {
    let at_micros = mark.at_micros;
    let order = match shown_micros {
        Some(shown) if at_micros > shown => "ahead",
        Some(shown) if at_micros == shown => "here",
        _ => "behind",
    };
    let class = format!("event kind-{} {label_side} {order}", mark.kind);
    let title = format!("{} at {}", mark.text, time_in_seconds(at_micros));
    // Stops the event, so that the time bar does not start a drag.
    let onpointerdown = Callback::from(|event: PointerEvent| event.stop_propagation());
    let onclick = ui.on_command(Command::GoTo { micros: at_micros });
    html! {
        <button key={format!("{at_micros} {}", mark.text)} {class} style={format!("left:{left_percent:.2}%")} {title}
            tabindex="-1" {onpointerdown} {onclick}>
            <span>{ mark.text.to_string() }</span>
        </button>
    }
}

/// The SVG path of a step chart of the throughput.
fn throughput_path(throughput: &[u32]) -> String {
    let max = throughput.iter().copied().max().unwrap_or(0).max(1);
    let mut path = "M0 10".to_owned();
    for (second, records) in throughput.iter().enumerate() {
        let y = 10.0 - f64::from(*records) * 10.0 / f64::from(max);
        path += &format!("V{y:.1}H{}", second + 1);
    }
    path + "V10z"
}

/// Puts each label to the right of its mark, or else to the left. Hides it if neither side has room.
fn place_labels(marks: &[Rc<EventMark>], position: impl Fn(&EventMark) -> f64, width: f64) -> Vec<&'static str> {
    const CHAR_WIDTH: f64 = 6.2;
    const GAP: f64 = 8.0;
    let mut free_from = 0.0;
    let positions: Vec<f64> = marks.iter().map(|mark| position(mark)).collect();
    let mut labels = Vec::new();
    for (index, mark) in marks.iter().enumerate() {
        let at = positions[index];
        let next = positions.get(index + 1).copied().unwrap_or(width);
        let length = mark.text.chars().count() as f64 * CHAR_WIDTH + GAP;
        let label = if at >= free_from && at + length <= next {
            free_from = at + length;
            "right"
        } else if at - length >= free_from {
            free_from = at;
            "left"
        } else {
            free_from = free_from.max(at);
            "hidden"
        };
        labels.push(label);
    }
    labels
}
