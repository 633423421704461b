//! The last rows of the matrix: high watermarks and consumer lag.

use shore_page_model::state::Selection;
use shore_page_model::state::layout::columns::Detail;
use shore_view::message::{AssignedPartition, Group};
use shore_view::text;
use yew::prelude::*;

use super::ClusterProps;
use super::layout::TopicLayout;

/// The room that a digit of a high watermark needs, and the room around all its digits.
const DIGIT_WIDTH: f64 = 7.0;
const OFFSET_MARGIN: f64 = 26.0;

/// The high watermarks below the last broker.
pub fn high_watermarks(layouts: &[TopicLayout<'_>]) -> Html {
    let mut offsets = Vec::new();
    for layout in layouts {
        for (column, (partition, tape)) in layout.topic.partitions.iter().zip(&layout.tapes).enumerate() {
            let offset = text::format_number(partition.high_watermark);
            let right = tape.width - tape.x_of(partition.high_watermark);
            // At the left end there is no room for the offset before the line.
            let is_left = layout.columns.width - right < OFFSET_MARGIN + DIGIT_WIDTH * offset.len() as f64;
            let class = classes!(layout.columns.detail.slug(), is_left.then_some("left"));
            let style = format!("grid-column:{};--line:{right:.1}px", layout.line + column);
            offsets.push(html! { <p {class} {style}><b>{ offset }</b></p> });
        }
    }
    html! {
        <div class="watermarks" aria-hidden="true">
            if !offsets.is_empty() { <span>{ "High watermark" }</span> }
            <>{ for offsets }</>
        </div>
    }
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
