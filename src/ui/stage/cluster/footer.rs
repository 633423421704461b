//! The last rows of the matrix: high watermarks and consumer lag.

use shore_page_model::state::Selection;
use shore_page_model::state::layout::columns::Detail;
use shore_view::message::{AssignedPartition, Group};
use shore_view::text;
use yew::prelude::*;

use super::ClusterProps;
use super::layout::TopicLayout;

/// The room that the label of a high watermark needs before its line.
const WATERMARK_LABEL_WIDTH: f64 = 150.0;
/// After its line, the label can also use the gap between the columns.
const WATERMARK_LABEL_WIDTH_AFTER: f64 = 100.0;

/// Narrower columns have no room for the label before the offset.
const SHORT_WIDTH: f64 = 170.0;

/// The high watermarks below the last broker.
pub fn high_watermarks<'a>(layout: &'a TopicLayout<'_>) -> impl Iterator<Item = Html> + 'a {
    let partitions = layout.topic.partitions.iter().zip(&layout.tapes).enumerate();
    partitions.filter(|_| layout.columns.detail == Detail::Full).map(|(column, (partition, tape))| {
        let right = tape.width - tape.x_of(partition.high_watermark);
        // At the left end there is no room for the label before the line.
        let is_left = layout.columns.width - right < WATERMARK_LABEL_WIDTH;
        let reaches_next_column = is_left && right < WATERMARK_LABEL_WIDTH_AFTER;
        let label = if layout.columns.width < SHORT_WIDTH || reaches_next_column { "" } else { "high watermark " };
        html! {
            <p key={format!("{}-{}", layout.topic.name, partition.index)} class={classes!(is_left.then_some("left"))}
                style={format!("grid-column:{};--line:{right:.1}px", layout.line + column)}>
                <span>{ label }<b>{ text::format_number(partition.high_watermark) }</b></span>
            </p>
        }
    })
}

struct LagBar {
    /// The CSS grid line at the left of the bar.
    line: usize,
    partition: String,
    lag: i64,
}

/// A bar below each partition that has no tape, for the lag of the selected group, or else of the slowest one.
pub fn lag_bars(props: &ClusterProps, layouts: &[TopicLayout<'_>]) -> Html {
    let bars = |group: &Group| -> Vec<LagBar> {
        let assigned = group.members.iter().flat_map(|member| &member.assignment);
        let bar = |assigned: &AssignedPartition| {
            let layout = layouts.iter().find(|layout| layout.topic.name == assigned.topic)?;
            let line = layout.line + assigned.partition as usize;
            let partition = text::partition(&assigned.topic, assigned.partition);
            (layout.columns.detail == Detail::Marks).then_some(LagBar { line, partition, lag: assigned.lag? })
        };
        assigned.filter_map(bar).collect()
    };
    let is_selected = |group: &Group| props.selection == Some(Selection::Group { id: group.id.clone() });
    let all = props.screen.groups.iter().rev().map(|group| (group, bars(group))).filter(|(_, bars)| !bars.is_empty());
    // A lag of a few records comes and goes, and must not switch the group.
    let rank = |bars: &[LagBar]| (bars.iter().map(|bar| bar.lag).sum::<i64>() / MIN_LAG_SCALE, bars.len());
    let Some((group, bars)) = all.max_by_key(|(group, bars)| (is_selected(group), rank(bars))) else {
        return Html::default();
    };
    let scale = bars.iter().map(|bar| bar.lag).fold(MIN_LAG_SCALE, i64::max);
    let draw_bar = |LagBar { line, partition, lag }: &LagBar| {
        let style = format!("grid-column:{line};--height:{}%", lag * 100 / scale);
        let label = if *lag < 1_000 { lag.to_string() } else { format!("{}k", lag / 1_000) };
        html! { <p key={*line} {style} title={format!("{partition}: lag {lag}")}><i></i>{ label }</p> }
    };
    html! {
        <div class="lag-bars" role="group" aria-label={format!("Lag of {}", group.id)}>
            <p>{ format!("Lag of {}", group.id) }</p>
            <>{ for bars.iter().map(draw_bar) }</>
        </div>
    }
}

/// The lag of a full bar is at least this, so that a small lag looks small.
const MIN_LAG_SCALE: i64 = 20;
