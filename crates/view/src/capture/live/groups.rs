//! The rebalances of a group with real members, and the heartbeats around them.

use shore_base::{Duration, Instant};
use shore_ledger::live::{self, DepartureKind, LiveRebalance};

use super::shown;
use crate::message::{GroupTimeline, HeartbeatLane, LiveGroup, RebalanceRow};
use crate::text;

/// The longest time that a timeline shows.
const TIMELINE_LENGTH: Duration = Duration::from_secs(300);

pub fn summary(group: &live::LiveGroup, now: Instant) -> LiveGroup {
    let row = |rebalance: &LiveRebalance| RebalanceRow {
        start_micros: rebalance.start.as_micros(),
        duration_micros: rebalance.end.map(|end| end.since(rebalance.start).as_micros() as u64),
        reason: shown(&rebalance.reason),
    };
    LiveGroup {
        stable_seconds: group.stable_since().map(|since| now.since(since).as_secs()),
        rebalances: group.rebalances.iter().rev().map(row).collect(),
        ..LiveGroup::default()
    }
}

pub fn timeline(group: &live::LiveGroup, now: Instant) -> GroupTimeline {
    let first_heartbeat = group.heartbeats.values().filter_map(|times| times.front()).min();
    let begin = first_heartbeat.map_or(now, |first| *first).max(now - TIMELINE_LENGTH);
    let lane = |(client, times): (&std::rc::Rc<str>, &std::collections::VecDeque<Instant>)| {
        let own = || group.departures.iter().filter(|departure| departure.member.client == *client);
        let expired = own().filter(|departure| departure.kind != DepartureKind::Left && departure.at >= begin);
        let silences = expired.map(|departure| {
            let next = times.iter().find(|at| **at >= departure.at).map_or(now, |at| *at);
            (departure.silent_since.max(begin).as_micros(), next.as_micros())
        });
        let mut members = group.members.values().chain(own().map(|departure| &departure.member).rev());
        let timeout = members.find(|member| member.client == *client).and_then(|member| member.session_timeout);
        let note = timeout.map(|it| format!("Its session timeout is {}", text::time_span(it.as_millis() as i64)));
        HeartbeatLane {
            client: shown(client),
            heartbeats: times.iter().filter(|at| **at >= begin).map(|at| at.as_micros()).collect(),
            silences: silences.collect(),
            note: note.unwrap_or_default().into(),
        }
    };
    let recent = || group.rebalances.iter().filter(|rebalance| rebalance.end.is_none_or(|end| end >= begin));
    let row = |rebalance: &LiveRebalance| {
        let outcome = match rebalance.end {
            Some(end) => format!("took {}", text::duration(end.since(rebalance.start).as_micros() as u64)),
            None => "is in progress".to_owned(),
        };
        (rebalance.start.as_micros(), format!("{}. The rebalance {outcome}.", shown(&rebalance.reason)).into())
    };
    GroupTimeline {
        begin_micros: begin.as_micros(),
        end_micros: now.as_micros(),
        lanes: group.heartbeats.iter().map(lane).collect(),
        generations: recent().map(|it| (it.start.max(begin).as_micros(), it.generation)).collect(),
        rows: recent().rev().map(row).collect(),
    }
}
