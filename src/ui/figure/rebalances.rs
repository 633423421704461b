//! Who has read each partition during the last rebalance of each group, on one scale of time.

use std::rc::Rc;

use shore_base::SmallSort;
use shore_page_model::state::Guide;
use shore_view::message::{Group, Lane, Rebalance, Screen};
use shore_view::text;
use yew::prelude::*;

use crate::ui::stage::rebalance::{Window, consumer_color, kind, recent};

/// The time that is drawn before and after a rebalance.
const MARGIN_MICROS: u64 = 2_000_000;
const MIN_LENGTH_MICROS: u64 = 8_000_000;

pub fn timelines(screen: &Screen, guide: &Guide) -> Html {
    let groups: Vec<_> = screen.groups.iter().map(|group| (group, recent(screen, &group.id, guide))).collect();
    let durations = groups.iter().flat_map(|(_, recent)| recent).map(|(it, now)| it.end(*now) - it.start_micros);
    let length = durations.max().unwrap_or_default().max(MIN_LENGTH_MICROS) + 2 * MARGIN_MICROS;
    let axis = window(0, length);
    let seconds = (length - MARGIN_MICROS) / 1_000_000;
    let tick = |second: u64| html! { <span style={axis.point_style(second * 1_000_000)}>{ second }{ " s" }</span> };
    html! {
        <div class="timelines">
            <>{ for groups.iter().map(|(group, recent)| timeline(group, recent.as_ref(), length)) }</>
            <p class="time-axis" aria-hidden="true">
                { for (0..seconds).step_by(seconds.div_ceil(6) as usize).map(tick) }
            </p>
            <p class="figure-key row">
                <span><i class="unread"></i>{ "Read by nobody" }</span>
                <span>{ "At 0 s, the group begins its rebalance" }</span>
            </p>
        </div>
    }
}

fn window(start_micros: u64, length: u64) -> Window {
    Window { from: start_micros as f64 - MARGIN_MICROS as f64, length: length as f64 }
}

fn timeline(group: &Group, recent: Option<&(Rc<Rebalance>, u64)>, length: u64) -> Html {
    let (lanes, summary) = match recent {
        Some((rebalance, now)) => {
            let lanes = rebalance.lanes.iter().map(|it| lane(it, rebalance, group, *now, length));
            (lanes.collect(), summary(rebalance, *now))
        }
        None => (current_owners(group), html! { <small>{ "No rebalance yet" }</small> }),
    };
    html! {
        <section aria-label={format!("Group {}", group.id)}>
            <p data-anchor={format!("group:{}", group.id)}>
                <b>{ group.id.clone() }</b><small>{ recent.map(|(rebalance, _)| kind(rebalance)) }</small>
            </p>
            <ul>{ lanes }</ul>
            <p data-anchor={format!("rebalance:{}", group.id)}>{ summary }</p>
        </section>
    }
}

fn current_owners(group: &Group) -> Html {
    let mut owners = Vec::new();
    for member in &group.members {
        owners.extend(member.assignment.iter().map(|it| (&it.topic, it.partition, member.name())));
    }
    owners.small_sort();
    let row = |(topic, partition, name): (&Rc<str>, i32, &Rc<str>)| {
        lane_row(topic, partition, bar(consumer_color(group, name), "width:100%".to_owned(), name.to_string()))
    };
    owners.into_iter().map(row).collect()
}

fn lane(lane: &Lane, rebalance: &Rebalance, group: &Group, now: u64, length: u64) -> Html {
    let window = window(rebalance.start_micros, length);
    // Members keep consuming after a rebalance has ended.
    let open_end = if rebalance.end_micros.is_some() { u64::MAX } else { now };
    let reads = lane.spans.iter().map(|span| {
        let style = window.span_style(span.from_micros, span.until_micros.unwrap_or(open_end));
        bar(consumer_color(group, &span.consumer), style, span.consumer.to_string())
    });
    let gaps = rebalance.gaps(lane, now).into_iter().map(|(from, until)| {
        bar("unread".to_owned(), window.span_style(from, until), format!("{} s", seconds(until - from)))
    });
    lane_row(&lane.topic, lane.partition, reads.chain(gaps).collect())
}

fn lane_row(topic: &str, partition: i32, bars: Html) -> Html {
    html! { <li><code>{ text::partition(topic, partition) }</code><div>{ bars }</div></li> }
}

fn bar(class: String, style: String, label: String) -> Html {
    html! { <span {class} {style} title={label.clone()}><span>{ label }</span></span> }
}

fn summary(rebalance: &Rebalance, now: u64) -> Html {
    let gaps = rebalance.lanes.iter().flat_map(|lane| rebalance.gaps(lane, now));
    let (stopped, _) = rebalance.interruptions(now);
    html! {
        <>
            <strong>{ seconds(gaps.map(|(from, until)| until - from).sum()) }</strong>
            <span>{ " partition-seconds unread " }</span>
            <small>{ format!("{stopped} of {} stopped", rebalance.lanes.len()) }</small>
        </>
    }
}

fn seconds(micros: u64) -> String {
    format!("{:.1}", micros as f64 / 1e6)
}
