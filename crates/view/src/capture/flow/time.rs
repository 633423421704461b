//! The figures of windows and of stream-stream joins.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_streams::task::{Arrival, Effect, Task};
use shore_streams::topology::{JoinKind, JoinWindows, NodeId, Side, Window, Windows};
use shore_streams::{Topology, Value};

use super::Capture;
use super::values::{pair_text, value_text};
use crate::capture::applications::LiveApplication;
use crate::message::{Edge, EdgeKind, MarkKind, TimeFigure, TimeMark, TimeRow};
use crate::text::{self, time_of_day, time_span};

const MAX_RECORDS: usize = 10;
const MAX_WINDOWS: usize = 6;

impl Capture<'_> {
    pub(super) fn time_figure(&mut self, application: &LiveApplication<'_>, id: NodeId) -> TimeFigure {
        let topology = application.topology();
        let node = &topology.nodes[id];
        // Both sides of a join keep their trace in the node that merges them.
        let traced = if node.windows().is_some() { id } else { node.children[0] };
        let mut choices: BTreeMap<Rc<str>, (&Task, Vec<&Arrival>)> = BTreeMap::new();
        for task in application.active_tasks() {
            for arrival in task.nodes.get(&traced).iter().flat_map(|state| &state.arrivals) {
                let key = node.windows().and_then(|_| value_text(&arrival.sample.key));
                let name = key.unwrap_or_else(|| format!("Partition {}", task.partition).into());
                choices.entry(name).or_insert((task, Vec::new())).1.push(arrival);
            }
        }
        let (title, subtitle) =
            node.windows().map(windows_title).or(node.stream_join().map(join_title)).unwrap_or_default();
        let mut figure =
            TimeFigure { title, subtitle, choices: choices.keys().cloned().collect(), ..TimeFigure::default() };
        let chosen = self.query.choice.as_ref().and_then(|choice| choices.get_key_value(choice));
        let Some((choice, (task, arrivals))) = chosen.or(choices.first_key_value()) else { return figure };
        let arrivals = &arrivals[arrivals.len().saturating_sub(MAX_RECORDS)..];
        figure.choice = choice.clone();
        figure.stream_time = task.nodes[&traced].stream_time;
        if let Some(windows) = node.windows() {
            let hue = self.record_mark(topology, &arrivals[0].sample.key, 0).hue;
            figure.rows = arrival_rows(arrivals, hue);
            figure.rows.extend(window_rows(arrivals, windows, figure.stream_time));
        } else if let Some((kind, windows)) = node.stream_join() {
            figure.rows = self.buffer_rows(topology, task, traced, arrivals, (kind, windows));
            figure.rows.push(self.result_row(topology, arrivals));
        }
        figure
    }

    fn buffer_rows(
        &mut self,
        topology: &Topology,
        task: &Task,
        merge: NodeId,
        arrivals: &[&Arrival],
        (kind, windows): (JoinKind, JoinWindows),
    ) -> Vec<TimeRow> {
        let newest = arrivals[arrivals.len() - 1];
        let mut rows = Vec::new();
        for (side, join) in [Side::Left, Side::Right].into_iter().zip(&topology.nodes[merge].parents) {
            let writer = &topology.nodes[topology.nodes[*join].parents[0]];
            let Some(buffer) = writer.store.and_then(|store| task.stores.get(&store)) else { continue };
            let mut row = TimeRow {
                label: format!("{}\nbuffer, {}", input_name(topology, *join), text::count(buffer.size(), "record")),
                ..TimeRow::default()
            };
            let expired_until = buffer.oldest_retained() - 1;
            if buffer.size() > 0 {
                row.marks.push(mark(
                    MarkKind::Buffer,
                    expired_until,
                    expired_until + windows.retention(),
                    String::new(),
                ));
            }
            if side != newest.side {
                let from = newest.timestamp - windows.reach(side);
                let to = newest.timestamp + windows.reach(newest.side);
                row.marks.push(mark(MarkKind::Reach, from, to, "Join window".to_owned()));
            }
            for (index, arrival) in arrivals.iter().enumerate().filter(|(_, arrival)| arrival.side == side) {
                let mut record = self.record_mark(topology, &arrival.sample.key, arrival.timestamp);
                let is_partner =
                    |effect: &Effect| matches!(effect, Effect::Matched { origin, .. } if *origin == arrival.origin);
                if arrival.timestamp <= expired_until {
                    record.kind = MarkKind::Expired;
                }
                if index + 1 == arrivals.len() {
                    record.id = Some(NEWEST.into());
                } else if side != newest.side && newest.effects.iter().any(is_partner) {
                    record.id = Some(self.point_at(format!("match {index}")));
                }
                row.verdict.clone_from(&record.text);
                row.note = join_note(arrival, kind, windows);
                row.marks.push(record);
            }
            rows.push(row);
        }
        rows
    }

    fn result_row(&mut self, topology: &Topology, arrivals: &[&Arrival]) -> TimeRow {
        let mut row = TimeRow { label: "Results".to_owned(), note: "None yet".to_owned(), ..TimeRow::default() };
        let effects: Vec<_> =
            arrivals.iter().flat_map(|arrival| arrival.effects.iter().map(move |effect| (arrival, effect))).collect();
        for (arrival, effect) in &effects[effects.len().saturating_sub(MAX_RECORDS)..] {
            let (key, time, note) = match effect {
                Effect::Matched { timestamp, .. } => (
                    &arrival.sample.key,
                    arrival.timestamp.max(*timestamp),
                    "was joined, and got the later of the two timestamps.",
                ),
                Effect::Unmatched { key, timestamp } => {
                    (key, *timestamp, "was emitted without a match, because stream time had passed its window.")
                }
                Effect::Aggregated { .. } | Effect::Rejected(_) => continue,
            };
            let mut record = self.record_mark(topology, key, time);
            if matches!(effect, Effect::Unmatched { .. }) {
                record.kind = MarkKind::Unmatched;
            }
            if arrivals.last().is_some_and(|newest| newest.origin == arrival.origin) {
                record.id = Some(self.point_at(format!("result {}", row.marks.len())));
            }
            row.verdict.clone_from(&record.text);
            row.note = note.to_owned();
            row.marks.push(record);
        }
        row
    }

    fn point_at(&mut self, id: String) -> Rc<str> {
        let id: Rc<str> = id.into();
        self.flow.edges.push(Edge { path: vec![NEWEST.into(), id.clone()], kind: EdgeKind::Inner, count: 0 });
        id
    }

    fn record_mark(&self, topology: &Topology, key: &Value, time: i64) -> TimeMark {
        let text = pair_text(key, &Value::NULL, topology, self.ledger);
        TimeMark {
            hue: text.hue,
            ..mark(MarkKind::Record, time, time, text.key.as_deref().unwrap_or("no key").to_owned())
        }
    }
}

const NEWEST: &str = "newest";

fn arrival_rows(arrivals: &[&Arrival], hue: Option<u8>) -> Vec<TimeRow> {
    let mut rows = Vec::new();
    let mut previous = arrivals[0].stream_time;
    for &Arrival { timestamp, stream_time, effects, origin, .. } in arrivals {
        let updates: Vec<String> = effects.iter().filter_map(update_text).collect();
        let is_accepted = !updates.is_empty();
        let (verdict, note) = match effects.last() {
            Some(Effect::Rejected(window)) if !is_accepted => {
                ("Dropped:", format!("window {} was closed", time_of_day(window.start)))
            }
            _ if is_accepted && timestamp < stream_time => ("Late, but accepted:", updates.join(", ")),
            _ => ("", updates.join(", ")),
        };
        let mut marks = vec![mark(MarkKind::StreamTime, previous, *stream_time, String::new())];
        if timestamp < stream_time {
            marks.push(mark(
                MarkKind::Delay,
                *timestamp,
                *stream_time,
                format!("{} late", time_span(stream_time - timestamp)),
            ));
        }
        let kind = if is_accepted { MarkKind::Timestamp } else { MarkKind::Dropped };
        marks.push(TimeMark { hue, ..mark(kind, *timestamp, *timestamp, time_of_day(*timestamp)) });
        rows.push(TimeRow { label: format!("Offset {}", origin.offset), marks, verdict: verdict.to_owned(), note });
        previous = *stream_time;
    }
    rows
}

fn update_text(effect: &Effect) -> Option<String> {
    let Effect::Aggregated { window, aggregate } = effect else { return None };
    let value = value_text(aggregate).unwrap_or("null".into());
    Some(format!("window {} has {value}", time_of_day(window.start)))
}

fn window_rows(arrivals: &[&Arrival], windows: Windows, stream_time: i64) -> Vec<TimeRow> {
    let mut values = BTreeMap::new();
    for effect in arrivals.iter().flat_map(|arrival| &arrival.effects) {
        if let Effect::Aggregated { window: Window { start, end }, aggregate } = effect {
            // A session replaces those that it has merged.
            values.retain(|(from, to), _| from < start || to > end);
            values.insert((*start, *end), value_text(aggregate).unwrap_or("null".into()));
        }
    }
    let is_session = matches!(windows, Windows::Session { .. });
    let row = |(&(start, end), value): (&(i64, i64), &Rc<str>)| {
        let closing = end + windows.closing_delay();
        // The end of a session is inclusive.
        let is_closed = stream_time >= closing + i64::from(is_session);
        let (verdict, note) = if is_closed {
            ("Closed", "since")
        } else if stream_time >= end && !is_session {
            ("In its grace period", "until")
        } else {
            ("Open", "until")
        };
        let kind = if is_closed { MarkKind::ClosedWindow } else { MarkKind::Window };
        let mut marks = vec![mark(kind, start, end, value.to_string())];
        if closing > end {
            marks.push(mark(
                MarkKind::Grace,
                end,
                closing,
                if is_session { "gap and grace" } else { "grace" }.to_owned(),
            ));
        }
        marks.push(mark(MarkKind::StreamTime, stream_time, stream_time, String::new()));
        let note = format!("{note} stream time {}", time_of_day(closing));
        TimeRow { label: format!("Window {}", time_of_day(start)), marks, verdict: verdict.to_owned(), note }
    };
    values.iter().skip(values.len().saturating_sub(MAX_WINDOWS)).map(row).collect()
}

fn join_note(arrival: &Arrival, kind: JoinKind, windows: JoinWindows) -> String {
    let deadline = arrival.timestamp + windows.reach(arrival.side) + windows.grace;
    match arrival.effects.iter().filter(|effect| matches!(effect, Effect::Matched { .. })).count() {
        0 if kind.keeps(arrival.side) => {
            format!("had no match on arrival. Its window closes at {}.", time_of_day(deadline))
        }
        0 => "had no match on arrival.".to_owned(),
        count => format!("matched {} in the other buffer.", text::count(count, "record")),
    }
}

fn input_name(topology: &Topology, mut node: NodeId) -> &str {
    while let Some(parent) = topology.nodes[node].parents.first() {
        node = *parent;
    }
    topology.nodes[node].input_topics().first().map_or("", |topic| &topology.topics[*topic].short_name)
}

fn windows_title(windows: Windows) -> (String, String) {
    let (title, length, grace) = match windows {
        Windows::Time { size, advance, grace } if size == advance => ("Tumbling windows", time_span(size), grace),
        Windows::Time { size, advance, grace } => {
            ("Hopping windows", format!("{} every {}", time_span(size), time_span(advance)), grace)
        }
        Windows::Session { gap, grace } => ("Session windows", format!("gap {}", time_span(gap)), grace),
    };
    (title.to_owned(), with_grace(&length, grace))
}

fn join_title((kind, JoinWindows { before, after, grace }): (JoinKind, JoinWindows)) -> (String, String) {
    (
        format!("{kind:?} join"),
        with_grace(&format!("{} before to {} after", time_span(before), time_span(after)), grace),
    )
}

fn with_grace(length: &str, grace: i64) -> String {
    if grace == 0 { format!("{length}, no grace") } else { format!("{length}, grace {}", time_span(grace)) }
}

fn mark(kind: MarkKind, from: i64, to: i64, text: String) -> TimeMark {
    TimeMark { kind, from, to, text, hue: None, id: None }
}
