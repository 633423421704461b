//! A chart of the results. A click on a line opens its run at that point in time.

use std::rc::Rc;

use shore_base::Duration;
use shore_experiment::compare::RunResult;
use shore_experiment::report::Plot;
use shore_experiment::scenario::clock;
use web_sys::Element;
use yew::prelude::*;

use super::open_run;
use crate::ui::context::use_ui;
use crate::ui::measure::use_size;

#[derive(PartialEq, Properties)]
pub struct ChartProps {
    pub plot: Rc<Plot>,
    /// The run of each line, or with categories that of each point.
    pub runs: Vec<Option<Rc<RunResult>>>,
}

#[component]
pub fn ResultChart(ChartProps { plot, runs }: &ChartProps) -> Html {
    let ui = use_ui();
    let node = use_node_ref();
    let (width, height) = use_size(&node);
    let [width, height] = [width, height].map(|size| size.max(160.0) as f32);
    let hovered = use_state_eq(|| None::<(usize, usize)>);
    let svg = use_memo((plot.clone(), width, height), |(plot, width, height)| {
        let markup =
            format!(r#"<svg class="plot" width="{width}" height="{height}">{}</svg>"#, plot.to_svg(*width, *height));
        Html::from_html_unchecked(markup.into())
    });
    let point_at = {
        let node = node.clone();
        let plot = plot.clone();
        move |event: &MouseEvent| {
            let area = node.cast::<Element>()?.get_bounding_client_rect();
            let x = f64::from(event.client_x()) - area.left();
            let y = f64::from(event.client_y()) - area.top();
            plot.nearest(&plot.frame(width, height), x as f32, y as f32)
        }
    };
    let onmousemove = {
        let hovered = hovered.setter();
        let point_at = point_at.clone();
        move |event: MouseEvent| hovered.set(point_at(&event))
    };
    let onmouseleave = {
        let hovered = hovered.setter();
        move |_| hovered.set(None)
    };
    let onclick = {
        let runs = runs.clone();
        let plot = plot.clone();
        move |event: MouseEvent| {
            if let Some((line, point)) = point_at(&event)
                && let Some(run) = run_at(&plot, &runs, line, point)
            {
                let end_of_point = plot.first_second + (point as u64 + 1) * plot.seconds_per_point;
                open_run(&ui, run, plot.categories.is_empty().then_some(end_of_point * 1_000_000));
            }
        }
    };
    let tip = |(index, point): (usize, usize)| {
        let line = plot.lines.get(index)?;
        let value = (*line.points.get(point)?)?;
        let frame = plot.frame(width, height);
        let x = frame.x(plot.second_of(point));
        let at = clock(Duration::from_secs(plot.first_second + point as u64 * plot.seconds_per_point));
        let place =
            plot.categories.get(point).map_or(format!("{} at {at}", line.label), |value| format!("With {value}"));
        let class = classes!("tip", format!("variant-{}", line.style), (x > width / 2.0).then_some("left"));
        Some(html! {
            <div {class} style={format!("left:{x:.0}px;top:{:.0}px", frame.y(value))}>
                <p>
                    <b>{ format!("{place}: {}", plot.format(value)) }</b>
                    { run_at(plot, runs, index, point).map(|run| format!("Click to open run {}", run.number)) }
                </p>
            </div>
        })
    };
    html! {
        <div class="result-chart" ref={node} role="img" aria-label={format!("Chart: {}", plot.title)}
            {onmousemove} {onmouseleave} {onclick}>
            { (*svg).clone() }
            { hovered.and_then(tip) }
        </div>
    }
}

fn run_at<'a>(plot: &Plot, runs: &'a [Option<Rc<RunResult>>], line: usize, point: usize) -> Option<&'a Rc<RunResult>> {
    runs.get(if plot.categories.is_empty() { line } else { point })?.as_ref()
}
