//! Plays a scenario once, and reads its figures from the ledger.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Collect, Duration, Instant, Random, Uuid, WallTime};
use shore_history::recording::Recording;
use shore_ledger::{Counts, Histogram, Lag, Ledger, RecordEntry, Traffic, WithLedger};
use shore_sim::{Action, ActorEvent, AddressedAction, ClientSpec, Event, EventKind, SecurityAction, Side, World};
use shore_view::capture::clusters::failover_losses;
use shore_view::capture::ledger;
use shore_view::message::ChartUnit;
use shore_view::text;

use super::{Comparison, LETTERS, MAX_DISK_BYTES, MAX_RECORDS};
use crate::ExperimentError;
use crate::import::TAB_RETENTION;
use crate::scenario::{FaultedLeaders, PRODUCERS_START, Scenario, clock};

/// 2026-01-01. Timestamps affect the sizes of batches, so every run begins at the same time.
const WALL: WallTime = WallTime::from_millis(1_767_225_600_000);
/// Events pile up in a world until they are taken.
const SLICE: Duration = Duration::from_millis(100);
const MAX_POINTS: u64 = 240;
/// The prefix of the names of MirrorMaker's producers.
const MIRROR_PRODUCERS: &str = "connector-producer-Mirror";
const MAX_MARKERS: i64 = 100;

/// The result of one run of a variant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunResult {
    pub variant: usize,
    /// The seed. The first one is 1.
    pub number: u32,
    /// In the order of [`Measure::ALL`]. Times are in microseconds.
    pub figures: Vec<u64>,
    pub seconds_per_point: u64,
    pub series: Vec<Series>,
    /// An encoded [`Recording`].
    pub recording: Rc<[u8]>,
}

/// A figure over time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Series {
    pub title: String,
    pub subtitle: String,
    pub unit: ChartUnit,
    /// A chart draws the run that has the median of this figure.
    pub measure: Measure,
    pub points: Vec<Option<f32>>,
}

/// A row of the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Measure {
    Lost,
    LostUnacknowledged,
    Failed,
    Duplicated,
    DeletedUnread,
    HandledTwice,
    WritePause,
    Latency,
    HighestLatency,
    HighestLag,
    FinalLag,
    FinalWait,
    Sent,
    NetworkBytes,
    /// In bytes per second, while the producers run.
    ZoneRate,
}

impl Measure {
    /// In the order of the table, and of their declaration.
    pub const ALL: [Self; 15] = [
        Self::Lost,
        Self::LostUnacknowledged,
        Self::Failed,
        Self::Duplicated,
        Self::DeletedUnread,
        Self::HandledTwice,
        Self::WritePause,
        Self::Latency,
        Self::HighestLatency,
        Self::HighestLag,
        Self::FinalLag,
        Self::FinalWait,
        Self::Sent,
        Self::NetworkBytes,
        Self::ZoneRate,
    ];

    /// The title of its row.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Lost => "Acknowledged, then lost",
            Self::LostUnacknowledged => "Sent with acks=0, then lost",
            Self::Failed => "Failed to send",
            Self::Duplicated => "Written twice",
            Self::DeletedUnread => "Deleted before it was read",
            Self::HandledTwice => "Handled twice",
            Self::WritePause => "Longest time without writes",
            Self::Latency => "End-to-end latency, p99",
            Self::HighestLatency => "End-to-end latency, highest",
            Self::HighestLag => "Highest lag",
            Self::FinalLag => "Lag at the end",
            Self::FinalWait => "Oldest unread record at the end",
            Self::Sent => "Records sent",
            Self::NetworkBytes => "Bytes on the network",
            Self::ZoneRate => "Traffic between zones",
        }
    }
}

impl RunResult {
    /// The value of one row. Stored results can lack the last rows.
    pub fn figure(&self, measure: Measure) -> u64 {
        self.figures.get(measure as usize).copied().unwrap_or(0)
    }
}

/// Plays a variant with the seed `number`. `on_second` is called after each second of the cluster's time.
pub fn run(
    comparison: &Comparison,
    variant: usize,
    number: u32,
    on_second: &mut dyn FnMut(),
) -> Result<RunResult, ExperimentError> {
    let result = play(comparison.scenario_of(variant)?, number, on_second);
    let result = result.map_err(|error| format!("in run {number} of variant {}, {error}", LETTERS[variant]))?;
    Ok(RunResult { variant, ..result })
}

fn play(mut scenario: Scenario, number: u32, on_second: &mut dyn FnMut()) -> Result<RunResult, String> {
    let producers = scenario.set_up.take_actions(|action| matches!(action, Action::Add(ClientSpec::Producer(_))));
    // A run is short enough to keep all its records, so it needs no retention that only protects the tab.
    if let Some(Action::Security(SecurityAction::ConfigureNodes { config })) = scenario.set_up.actions.first_mut() {
        config.retain(|name, _| !TAB_RETENTION.contains(&name.as_str()));
    }
    let cluster_id = Uuid::random(&mut Random::stream(number.into(), "cluster id"));
    let mut start = scenario.set_up.to_start(cluster_id, number.into(), WALL);
    start.disk_capacity = Some(MAX_DISK_BYTES);
    let mut world = start.start(|_, _| {}).map_err(|error| format!("the set-up fails: {error}"))?;
    if world.now() > Instant::ZERO + PRODUCERS_START {
        let [needed, limit] = [world.now().since(Instant::ZERO), PRODUCERS_START].map(clock);
        return Err(format!("the set-up lasts until {needed}, but the producers start at {limit}; make it smaller"));
    }
    for side in Side::BOTH {
        world.with_side(side, |world| world.track_all_records());
    }
    let mut run = Run { world, actions: Vec::new(), totals: Vec::new(), problem: None, on_second };
    run.advance(PRODUCERS_START)?;
    if let Some(problem) = run.problem.take() {
        return Err(format!("a client cannot start: {problem}"));
    }
    for producer in producers {
        run.act(producer)?;
    }
    let mut leaders = FaultedLeaders::default();
    for step in &scenario.steps {
        run.advance(step.at)?;
        let done = leaders.resolve(step, &run.world).map_err(String::from).and_then(|action| run.act(action));
        done.map_err(|reason| format!("the step at {} is not possible: {reason}", clock(step.at)))?;
    }
    run.advance(scenario.end)?;
    if let Some(status) = run.world.rolling_restart_status() {
        return Err(format!("the rolling restart has not finished at the end ({status}); move the end"));
    }
    let counts = ledger(&run.world).records().counts(|_| true);
    if counts.in_log + counts.removed == 0 {
        return Err(format!("no record was written: {}", run.problem.as_deref().unwrap_or("the producers still wait")));
    }
    let end = run.world.now();
    let seconds_per_point = scenario.end.as_secs().div_ceil(MAX_POINTS).max(1);
    Ok(RunResult {
        variant: 0,
        number,
        figures: figures_of_both(&run.world, scenario.first_outage().unwrap_or(scenario.end)).to_vec(),
        seconds_per_point,
        series: series(&run.world, &scenario, &run.totals, seconds_per_point),
        recording: Recording::of_actions(start, run.actions, end, end).encode()?.into(),
    })
}

struct Run<'a> {
    world: World,
    actions: Vec<(Instant, AddressedAction)>,
    /// The records that were lost and those that were handled twice, at the end of each second.
    totals: Vec<[u64; 2]>,
    /// The last problem that a client has reported.
    problem: Option<String>,
    on_second: &'a mut dyn FnMut(),
}

impl Run<'_> {
    fn act(&mut self, action: AddressedAction) -> Result<(), String> {
        self.actions.push((self.world.now(), action.clone()));
        self.world.act_addressed(action)?;
        Ok(())
    }

    fn advance(&mut self, to: Duration) -> Result<(), String> {
        let to = Instant::ZERO + to;
        while self.world.now() < to {
            let next_second = Instant::ZERO + Duration::from_secs(self.totals.len() as u64 + 1);
            self.world.advance(to.min(next_second).min(self.world.now() + SLICE));
            // The disks are modelled, so no output needs handling.
            while self.world.poll().is_some() {}
            for event in self.world.events() {
                self.handle_event(event)?;
            }
            if self.world.now() >= next_second {
                self.finish_second()?;
            }
        }
        Ok(())
    }

    /// A run must not look healthy because one of its steps has failed.
    fn handle_event(&mut self, event: Event) -> Result<(), String> {
        match event.kind {
            EventKind::Actor { event: ActorEvent::Done { result: Err(reason), .. }, .. } => {
                return Err(format!("a step has failed at {}: {reason}", clock(event.at.since(Instant::ZERO))));
            }
            EventKind::Actor { event: ActorEvent::Failed { error, .. }, .. } => self.problem = Some(error.to_string()),
            EventKind::Actor { event: event @ ActorEvent::ConsumerFailed { .. }, .. } => self.problem = event.problem(),
            _ => {}
        }
        Ok(())
    }

    /// The estimate of [`Comparison::check`] does not know what applications write.
    fn finish_second(&mut self) -> Result<(), String> {
        let mut counts = Counts::default();
        let (never_copied, mut repeated) = failover_losses(&self.world);
        for (_, world) in self.world.sides() {
            counts += ledger(world).records().counts(|_| true);
            repeated += handled_twice(ledger(world));
        }
        if counts.sent as u64 > MAX_RECORDS || self.world.file_bytes() > MAX_DISK_BYTES {
            let limits =
                format!("{} records or {}", text::format_number(MAX_RECORDS as i64), text::size(MAX_DISK_BYTES));
            return Err(format!("the cluster has more than {limits}; lower the load, or end the run earlier"));
        }
        self.totals.push([counts.acknowledged_then_lost as u64 + never_copied, repeated]);
        (self.on_second)();
        Ok(())
    }
}

fn handled_twice(ledger: &Ledger) -> u64 {
    ledger.all_group_counts().map(|counts| counts.handled_twice).sum()
}

/// Adds up the counts of both clusters, and takes the worse of their times and lags.
fn figures_of_both(world: &World, healthy_until: Duration) -> [u64; Measure::ALL.len()] {
    let first = figures(world, healthy_until);
    let Some(second) = world.second().map(|second| figures(second, healthy_until)) else { return first };
    let (never_copied, handled_in_both) = failover_losses(world);
    Measure::ALL.map(|measure| {
        let [one, other] = [first[measure as usize], second[measure as usize]];
        match measure {
            Measure::Lost => one + other + never_copied,
            Measure::HandledTwice => one + other + handled_in_both,
            Measure::WritePause => one.max(other).max(failover_pause(world).as_micros() as u64),
            Measure::Latency | Measure::HighestLatency | Measure::FinalWait => one.max(other),
            Measure::HighestLag | Measure::FinalLag => one.max(other),
            _ => one + other,
        }
    })
}

/// The time from a failover until a producer that has moved sends a record that is stored.
fn failover_pause(world: &World) -> Duration {
    let Some((from, failover)) = world.failover() else { return Duration::ZERO };
    let has_more_to_send = |client: &ClientSpec| matches!(client, ClientSpec::Producer(it) if it.limit != Some(0));
    if !failover.clients.iter().any(has_more_to_send) {
        return Duration::ZERO;
    }
    let records = ledger(world.side(from.other())).records();
    let has_moved =
        |entry: &RecordEntry| failover.clients.iter().any(|it| *it.name() == *records.stream_of(entry).producer);
    let stored = records.newest_first().map(|(_, entry)| entry).filter(|it| it.appends().next().is_some());
    let times = stored.filter(|entry| entry.sent_at > failover.at && has_moved(entry)).map(|entry| entry.sent_at);
    times.min().unwrap_or(world.now()).since(failover.at)
}

/// With several groups, the latencies and the lags are those of the worst one.
fn figures(world: &World, healthy_until: Duration) -> [u64; Measure::ALL.len()] {
    let ledger = ledger(world);
    let counts = ledger.records().counts(|_| true);
    let originals = ledger.records().counts(|stream| !stream.producer.starts_with(MIRROR_PRODUCERS));
    let end = world.now().since(Instant::ZERO).as_secs();
    let total = ledger.metrics().traffic(0..end + 1, None);
    let highest_lag = |traffic: &Traffic| traffic.lags.iter().map(|(_, lag)| *lag as u64).max().unwrap_or(0);
    let lags = ledger.lags_of_readers(world);
    let of_groups = lags.chunk_by(|one, other| one.group == other.group);
    let final_lag = of_groups.map(|lags| lags.iter().map(|lag| lag.lag as u64).sum()).max().unwrap_or(0);
    let wait = oldest_wait(world, &lags).as_micros() as u64;
    Measure::ALL.map(|measure| match measure {
        Measure::Lost => counts.acknowledged_then_lost as u64,
        Measure::LostUnacknowledged => (counts.sent_then_lost + counts.never_stored) as u64,
        Measure::Failed => counts.failed as u64,
        Measure::Duplicated => counts.duplicated as u64,
        Measure::DeletedUnread => ledger.all_group_counts().map(|counts| counts.deleted_unread).sum(),
        Measure::HandledTwice => handled_twice(ledger),
        Measure::WritePause => ledger.longest_write_pause(world.now()).as_micros() as u64,
        Measure::Latency => worst_latency(&total, 99).unwrap_or(0),
        Measure::HighestLatency => worst_latency(&total, 100).map_or(0, |highest| highest.max(wait)),
        Measure::HighestLag => highest_lag(&total).max(final_lag),
        Measure::FinalLag => final_lag,
        Measure::FinalWait => wait,
        Measure::Sent => originals.sent as u64,
        Measure::NetworkBytes => total.network_bytes,
        Measure::ZoneRate => {
            // The rate is projected to a month, in which an outage would look like a saving.
            let start = PRODUCERS_START.as_secs();
            let end = healthy_until.as_secs().max(start + 1);
            ledger.metrics().traffic(start..end, None).zone_bytes(None) / (end - start)
        }
    })
}

/// The age of the oldest record that a group has yet to read, or that its producer is still sending to a group.
fn oldest_wait(world: &World, lags: &[Lag]) -> Duration {
    let ledger = ledger(world);
    let records = ledger.records();
    let unread = lags.iter().filter(|lag| lag.lag > 0).filter_map(|lag| {
        // The first offsets can be transaction markers.
        let mut offsets = lag.position..lag.position + MAX_MARKERS;
        offsets.find_map(|offset| ledger.record_at(&lag.topic, lag.partition, offset))
    });
    let is_read = |entry: &RecordEntry| lags.iter().any(|lag| *lag.topic == *records.stream_of(entry).topic);
    let unsent = records.newest_first().filter(|(_, entry)| entry.is_pending() && is_read(entry));
    unread.chain(unsent).map(|(_, entry)| world.now().since(entry.sent_at)).max().unwrap_or_default()
}

fn worst_latency(traffic: &Traffic, percent: u64) -> Option<u64> {
    let percentile = |(_, latency): &(Rc<str>, Histogram)| latency.percentile(percent);
    traffic.end_to_end_latencies.iter().filter_map(percentile).max().map(|latency| latency.as_micros() as u64)
}

/// Adds up the charts of two clusters. The totals cover both already, and the latency is the higher of the two.
fn series(world: &World, scenario: &Scenario, totals: &[[u64; 2]], step: u64) -> Vec<Series> {
    let mut all = series_of(ledger(world), scenario, totals, step);
    let of_second = world.second().into_iter().flat_map(|second| series_of(ledger(second), scenario, totals, step));
    for (series, other) in all.iter_mut().zip(of_second) {
        if series.measure == Measure::WritePause {
            series.subtitle.push_str(", with the copies");
        }
        let is_sum = !matches!(series.measure, Measure::Lost | Measure::HandledTwice | Measure::Latency);
        for (point, other) in series.points.iter_mut().zip(other.points) {
            *point = [*point, other].into_iter().flatten().reduce(|a, b| if is_sum { a + b } else { a.max(b) });
        }
    }
    all
}

fn series_of(ledger: &Ledger, scenario: &Scenario, totals: &[[u64; 2]], step: u64) -> Vec<Series> {
    let starts = (0..scenario.end.as_secs() / step).map(|index| index * step);
    let traffic: Vec<(u64, Traffic)> = starts.map(|at| (at, ledger.metrics().traffic(at..at + step, None))).collect();
    let series = |title: &str, subtitle: &str, unit, measure, value: &dyn Fn(u64, &Traffic) -> Option<f32>| Series {
        title: title.to_owned(),
        subtitle: subtitle.to_owned(),
        unit,
        measure,
        points: traffic.iter().map(|(at, traffic)| value(*at, traffic)).collect(),
    };
    let total = |measure: Measure, index: usize| {
        let value = |at: u64, _: &Traffic| Some(totals.get((at + step - 1) as usize)?[index] as f32);
        series(measure.label(), "Records, in total", ChartUnit::Count, measure, &value)
    };
    let mut all = vec![total(Measure::Lost, 0), total(Measure::HandledTwice, 1)];
    // A chart takes the same series of each run, and a variant can change the order of the groups in the set-up.
    for name in scenario.set_up.consumers().map(|spec| spec.group).collect_set() {
        let lag = |_, traffic: &Traffic| Some(traffic.lags.iter().find(|(group, _)| **group == name)?.1 as f32);
        all.push(series(&format!("Lag of {name}"), "Records", ChartUnit::Count, Measure::HighestLag, &lag));
    }
    let per_second = |count: u64| Some(count as f32 / step as f32);
    all.extend([
        series(Measure::Latency.label(), "Logarithmic", ChartUnit::Millis, Measure::Latency, &|_, traffic| {
            Some(worst_latency(traffic, 99)? as f32 / 1_000.0)
        }),
        series("Records written", "Per second", ChartUnit::Count, Measure::WritePause, &|_, it| per_second(it.written)),
        series("Records handled", "Per second", ChartUnit::Count, Measure::HighestLag, &|_, it| per_second(it.handled)),
        series(Measure::NetworkBytes.label(), "Per second", ChartUnit::Bytes, Measure::NetworkBytes, &|_, traffic| {
            per_second(traffic.network_bytes)
        }),
    ]);
    if scenario.set_up.racks().len() > 1 {
        let rate = |_, traffic: &Traffic| per_second(traffic.zone_bytes(None));
        all.push(series(
            Measure::ZoneRate.label(),
            "Per second, not scaled",
            ChartUnit::Bytes,
            Measure::ZoneRate,
            &rate,
        ));
    }
    all
}
