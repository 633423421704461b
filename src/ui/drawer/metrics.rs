//! The Metrics tab: charts of the whole run or of a time range, with one cursor through all of them.

use std::rc::Rc;

use shore_experiment::report::{Plot, STYLES};
use shore_page_model::protocol::Command;
use shore_page_model::state::RefreshKey;
use shore_view::message::{Charts, Details, History, MetricsQuery, Query, Series};
use web_sys::Element;
use yew::prelude::*;

use crate::ui::context::{use_query, use_ui};
use crate::ui::live::clock::time_in_seconds;

const TICKS: u64 = 4;

const LESSON_LEAD_MICROS: u64 = 30_000_000;

#[derive(PartialEq, Properties)]
pub struct MetricsProps {
    pub query: MetricsQuery,
    pub history: Rc<History>,
    /// The point in time that is shown. `None` at the live end.
    pub shown_micros: Option<u64>,
    pub refresh: RefreshKey,
}

#[component]
pub fn MetricCharts(props: &MetricsProps) -> Html {
    let ui = use_ui();
    let guide = ui.guide.clone();
    let details = use_query(Query::Metrics(props.query.clone()), props.refresh);
    let overlay = use_node_ref();
    let hovered = use_state_eq(|| None::<u64>);
    let history = &props.history;
    // A lesson cannot be rewound into its start script, but the charts show what has happened there.
    let lead = if guide.is_lesson { LESSON_LEAD_MICROS } else { 0 };
    let charts = if let Some(Details::Metrics(charts)) = details.as_deref() { charts.clone() } else { Rc::default() };
    let end = history.end_micros;
    let axis = match &charts.window {
        Some(seconds) => seconds.start * 1_000_000..seconds.end * 1_000_000,
        None => history.begin_micros.saturating_sub(lead)..history.bar_end(end),
    };
    let begin = axis.start;
    let length = axis.end - axis.start;
    let percent = move |micros: u64| (micros as f64 - begin as f64) * 100.0 / length as f64;
    let time_at = {
        let overlay = overlay.clone();
        move |event: &MouseEvent| {
            let area = overlay.cast::<Element>()?.get_bounding_client_rect();
            let ratio = (f64::from(event.client_x()) - area.left()) / area.width();
            (0.0..=1.0).contains(&ratio).then(|| (begin + (ratio * length as f64) as u64).min(end))
        }
    };
    let onmousemove = {
        let hovered = hovered.setter();
        let time_at = time_at.clone();
        Callback::from(move |event: MouseEvent| hovered.set(time_at(&event)))
    };
    let onmouseleave = {
        let hovered = hovered.setter();
        Callback::from(move |_| hovered.set(None))
    };
    let earliest = history.begin_micros;
    let onclick = Callback::from(move |event: MouseEvent| {
        if let Some(micros) = time_at(&event) {
            ui.command(Command::GoTo { micros: micros.max(earliest) });
        }
    });
    let cursor = hovered.or(props.shown_micros);
    let point = charts.point_at(cursor.unwrap_or(u64::MAX));
    // All charts scale with their box, so a growing axis does not redraw their lines.
    let left = percent(charts.start_micros(0));
    let right = percent(charts.start_micros(charts.point_count()));
    let placement: AttrValue = format!("--left:{left:.2}%;--width:{:.2}%", right - left).into();
    let at = |micros: u64| format!("left:{:.2}%", percent(micros));
    let ticks = (0..=TICKS).map(|tick| begin + length * tick / TICKS);
    let shown_charts = (0..charts.charts.len()).filter(|&index| guide.shows_chart(&charts.charts[index].name));
    html! {
        <div class="drawer-list" id="drawer-list" tabindex="0" role="tabpanel" aria-label="Metrics">
            <div class="charts" style={placement} {onmousemove} {onmouseleave} {onclick}>
                <div class="chart-axis">
                    <div aria-hidden="true">
                        <>{ for ticks.map(|micros| html! {
                            <span style={at(micros)}>{ time_in_seconds(micros) }</span>
                        }) }</>
                        if let Some(micros) = cursor {
                            <b style={at(micros)}>{ time_in_seconds(micros) }</b>
                        }
                    </div>
                    <p>{ format!("Values at {}", time_in_seconds(charts.start_micros(point))) }</p>
                </div>
                <>{ for shown_charts.map(|index| html! { <ChartRow charts={charts.clone()} {index} {point} /> }) }</>
                <div class="chart-rules" ref={overlay} aria-hidden="true">
                    <>{ for history.marks.iter().map(|mark| html! {
                        <i class={format!("kind-{}", mark.kind)} style={at(mark.at_micros)}></i>
                    }) }</>
                    if let Some(micros) = cursor {
                        <i class="cursor" style={at(micros)}></i>
                    }
                </div>
            </div>
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct ChartProps {
    charts: Rc<Charts>,
    index: usize,
    /// The point whose values are listed.
    point: usize,
}

#[component]
fn ChartRow(props: &ChartProps) -> Html {
    let chart = &props.charts.charts[props.index];
    let drawing = use_memo((props.charts.clone(), props.index), |(charts, index)| {
        let plot = Plot::of_metric(charts, &charts.charts[*index]);
        let (svg, axis) = plot.to_strip();
        (plot, Html::from_html_unchecked(svg.into()), axis)
    });
    let (plot, lines, [bottom, top]) = &*drawing;
    // A long run has longer points, which flatten a short peak.
    let peak_label = match props.charts.seconds_per_point {
        ..=1 => "peak".to_owned(),
        seconds => format!("{seconds} s peak"),
    };
    let style = |index: usize| format!("variant-{}", index % STYLES);
    let value = |series: &Series| series.points.get(props.point).copied().flatten();
    let format = |value: Option<f32>| value.map_or("none".into(), |value| chart.unit.format(value));
    html! {
        <section class="chart" data-anchor={format!("chart:{}", chart.name)} aria-label={chart.title.to_string()}>
            <div><h3>{ chart.title.clone() }</h3><p class="small muted">{ chart.subtitle.clone() }</p></div>
            <div class="strip-plot" aria-hidden="true">
                <small class="top">{ plot.format(*top) }</small>
                <small class="bottom">{ plot.format(*bottom) }</small>
                <div class="plot">{ lines.clone() }</div>
            </div>
            <ul class="chart-values">
                { for chart.series.iter().enumerate().map(|(index, series)| html! {
                    <li class={style(index)}>
                        <span class="truncate">{ series.name.clone() }</span>{ " " }<b>{ format(value(series)) }</b>
                        <small>{ format!("{peak_label} {}", format(series.peak())) }</small>
                    </li>
                }) }
            </ul>
        </section>
    }
}
