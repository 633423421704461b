//! A rebalance as a timeline for each partition: which consumer read it, and when none did.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::Guide;
use shore_view::message::{Group, Lane, Rebalance, Screen};
use shore_view::text;
use yew::prelude::*;

use super::member_color;

/// How long a finished rebalance stays on the stage, in cluster time.
const SHOWN_MICROS: u64 = 20_000_000;
const MAX_LANES: usize = 24;
const MAX_STRIP_LANES: usize = 6;
/// A short rebalance must look short.
const MIN_WINDOW_MICROS: u64 = 2_000_000;

/// The group's rebalance that is in progress or has just ended, and the time at which to draw it.
pub fn recent(screen: &Screen, group: &str, guide: &Guide) -> Option<(Rc<Rebalance>, u64)> {
    let now = screen.clock.now_micros;
    let last = last(screen, |rebalance| *rebalance.group == *group).filter(|_| guide.shows(Control::Rebalances))?;
    // A lesson keeps the learner's rebalances on the stage, and hides the rebalances of its start script.
    let is_shown = |end| {
        if guide.is_limited { last.start_micros >= screen.history.begin_micros } else { end + SHOWN_MICROS > now }
    };
    match last.end_micros {
        None => Some((last.clone(), now)),
        // A constant time avoids rendering the finished rebalance again.
        Some(end) => is_shown(end).then(|| (last.clone(), end)),
    }
}

fn last(screen: &Screen, predicate: impl Fn(&Rebalance) -> bool) -> Option<&Rc<Rebalance>> {
    screen.rebalances.iter().filter(|rebalance| predicate(rebalance)).max_by_key(|rebalance| rebalance.id)
}

/// The small version on the stage. A brief rebalance is folded into one line, unless a lesson is about it.
pub fn strip(rebalance: &Rebalance, group: &Group, now: u64, guide: &Guide) -> Html {
    let figure = small_figure(rebalance, group, now);
    if guide.is_limited || !rebalance.was_brief() {
        return figure;
    }
    let summary = match rebalance.interruptions(now) {
        (0, _) => "Rebalanced, no pause".to_owned(),
        (_, longest) => format!("Rebalanced, {} pause", text::duration(longest)),
    };
    html! { <details class="brief-rebalance"><summary class="small muted">{ summary }</summary>{ figure }</details> }
}

fn small_figure(rebalance: &Rebalance, group: &Group, now: u64) -> Html {
    html! {
        <figure class="rebalance strip stack well" data-anchor={format!("rebalance:{}", group.id)}
            aria-label={label(rebalance, now)}>
            <figcaption class="small">
                <b>{ kind(rebalance) }{ " rebalance" }</b>{ ": " }{ interruption(rebalance, now) }
            </figcaption>
            if rebalance.lanes.len() <= MAX_STRIP_LANES {
                { lanes(rebalance, group, now) }
                <p class="small muted">{ "Hatched: not read" }</p>
            }
        </figure>
    }
}

/// The large version in the panel of a group: its last rebalance, and for comparison the last one of the other kind
/// that any group had.
pub fn comparison(screen: &Screen, group: &Group) -> Option<Html> {
    let latest = last(screen, |rebalance| *rebalance.group == *group.id)?;
    let other = last(screen, |rebalance| rebalance.is_cooperative() != latest.is_cooperative());
    let group_of = |rebalance: &Rebalance| screen.groups.iter().find(|group| group.id == rebalance.group);
    let (missing, assignor) =
        if latest.is_cooperative() { ("an eager", "range") } else { ("a cooperative", "cooperative-sticky") };
    let suggestion = format!(
        "To compare it with {missing} rebalance, add two consumers with the assignor {assignor} to another group."
    );
    Some(html! {
        <section class="rebalances stack">
            <h3>{ if latest.end_micros.is_none() { "Rebalance in progress" } else { "Last rebalance" } }</h3>
            { figure(latest, group, screen.clock.now_micros) }
            if let Some((other, group)) = other.and_then(|other| Some((other, group_of(other)?))) {
                <h3>{ format!("For comparison: {}", group.id) }</h3>
                { figure(other, group, screen.clock.now_micros) }
            } else {
                <p class="small muted">{ suggestion }</p>
            }
        </section>
    })
}

fn figure(rebalance: &Rebalance, group: &Group, now: u64) -> Html {
    let now = rebalance.end(now);
    let duration = text::duration(now - rebalance.start_micros);
    let generations =
        text::count(rebalance.generations.len(), if rebalance.is_incremental() { "epoch" } else { "generation" });
    html! {
        <figure class="rebalance stack" aria-label={label(rebalance, now)}>
            { lanes(rebalance, group, now) }
            <figcaption class="small">
                <b>{ explanation(rebalance) }</b>
                { format!(". {} in {duration}, {generations}.", interruption(rebalance, now)) }
            </figcaption>
        </figure>
    }
}

/// The time range that is drawn. Starts a little before the first interruption or generation: until then members only
/// wait for their next heartbeat.
pub struct Window {
    pub from: f64,
    pub length: f64,
}

impl Window {
    fn new(rebalance: &Rebalance, now: u64) -> Self {
        let end = rebalance.end(now);
        let gaps = rebalance.lanes.iter().filter_map(|lane| Some(rebalance.gaps(lane, now).first()?.0));
        let generations = rebalance.generations.iter().map(|(at, _)| *at);
        let first = gaps.chain(generations).min().unwrap_or(rebalance.start_micros);
        let length = (end - first.min(end)).max(MIN_WINDOW_MICROS) as f64;
        Self { from: first as f64 - length * 0.2, length: length * 1.4 }
    }

    /// The position of a time in percent of the width.
    fn x(&self, micros: u64) -> f64 {
        ((micros as f64 - self.from) * 100.0 / self.length).clamp(0.0, 100.0)
    }

    pub fn point_style(&self, micros: u64) -> String {
        format!("left:{:.2}%", self.x(micros))
    }

    pub fn span_style(&self, from: u64, until: u64) -> String {
        let left = self.x(from);
        let right = self.x(until);
        format!("left:{left:.2}%;width:{:.2}%", right - left)
    }
}

fn lanes(rebalance: &Rebalance, group: &Group, now: u64) -> Html {
    let window = Window::new(rebalance, now);
    let counter = if rebalance.is_incremental() { "epoch" } else { "gen" };
    let hidden = rebalance.lanes.len().saturating_sub(MAX_LANES);
    html! {
        <ul class="lanes" aria-hidden="true">
            <>{ for rebalance.lanes.iter().take(MAX_LANES).map(|it| lane(it, rebalance, group, &window, now)) }</>
            <li class="small muted">
                <span>{ if hidden > 0 { format!("and {hidden} more") } else { String::new() } }</span>
                <span class="generations">
                    { for rebalance.generations.iter().map(|(at, number)| html! {
                        <span key={*number} style={window.point_style(*at)}>{ format!("{counter} {number}") }</span>
                    }) }
                </span>
            </li>
        </ul>
    }
}

fn lane(lane: &Lane, rebalance: &Rebalance, group: &Group, window: &Window, now: u64) -> Html {
    // Members keep consuming after a rebalance has ended.
    let open_end = if rebalance.end_micros.is_some() { u64::MAX } else { now };
    let reads = lane.spans.iter().map(|span| {
        let class = classes!("read", consumer_color(group, &span.consumer));
        let style = window.span_style(span.from_micros, span.until_micros.unwrap_or(open_end));
        html! { <i {class} title={format!("Read by {}", span.consumer)} {style}></i> }
    });
    let gaps = rebalance.gaps(lane, now).into_iter().map(|(from, until)| {
        let title = format!("Not read for {}", text::duration(until - from));
        html! { <i class="gap" {title} style={window.span_style(from, until)}></i> }
    });
    let generations = rebalance.generations.iter().map(|(at, _)| {
        html! {
            <i class="generation" style={window.point_style(*at)}></i>
        }
    });
    let partition = text::partition(&lane.topic, lane.partition);
    html! {
        <li key={partition.clone()}>
            <code>{ partition }</code>
            <span class="lane">
                <>{ for reads }</>
                <>{ for gaps }</>
                <>{ for generations }</>
            </span>
        </li>
    }
}

/// The colour of a member's card. Members that have left the group are grey.
pub fn consumer_color(group: &Group, consumer: &str) -> String {
    let index = group.members.iter().position(|member| member.actor.as_deref() == Some(consumer));
    index.map_or("mark-removed".into(), member_color)
}

pub fn kind(rebalance: &Rebalance) -> &'static str {
    if rebalance.is_incremental() {
        "Incremental"
    } else if rebalance.is_cooperative() {
        "Cooperative"
    } else {
        "Eager"
    }
}

fn explanation(rebalance: &Rebalance) -> &'static str {
    if rebalance.is_incremental() {
        "Consumer protocol: the coordinator moves each partition by itself"
    } else if rebalance.is_cooperative() {
        "Cooperative rebalance: members give up only the partitions that move"
    } else {
        "Eager rebalance: all members stop and give up their partitions"
    }
}

fn label(rebalance: &Rebalance, now: u64) -> String {
    format!("{} rebalance of {}: {}", kind(rebalance), rebalance.group, interruption(rebalance, now))
}

/// Describes how many partitions had no consumer, and the longest such gap.
fn interruption(rebalance: &Rebalance, now: u64) -> String {
    match rebalance.interruptions(now) {
        (0, _) if rebalance.end_micros.is_none() => "no partition stopped yet".into(),
        (0, _) => "no partition stopped".into(),
        (stopped, longest) => {
            format!(
                "{stopped} of {} stopped for up to {}",
                text::count(rebalance.lanes.len(), "partition"),
                text::duration(longest)
            )
        }
    }
}
