//! `kafka-consumer-perf-test`

use shore_base::{Duration, Instant, Random};
use shore_client::{AnyEvent, ConsumerEvent};

use super::subscription::Subscription;
use crate::failure::{ErrorStyle, Stop};
use crate::java::format_time;
use crate::options::{Args, Run, Tool};
use crate::process::{Io, Job, Started};
use crate::properties::Properties;

pub const TOOL: Tool = Tool {
    name: "consumer-perf-test",
    about: "Reads records, and measures the throughput.",
    options: "
--topic TOPIC  The topic.
--include REGEX  All topics that match, instead of --topic.
--num-records COUNT  Required: the number of records.
--group GROUP  The group. The default is a new one.
--from-latest  Begin at the end of the log, unless the group has committed offsets.
--fetch-size BYTES  max.partition.fetch.bytes.
--timeout MILLIS  Stop if no record arrives for this long. The default is 10000.
--show-detailed-stats  Print a line for each interval instead of one at the end.
--reporting-interval MILLIS  The length of these intervals. The default is 5000.
--hide-header  Leave out the line with the names of the columns.
--command-property KEY=VALUE  Set a consumer config. Can be repeated.",
    unsupported: &["print-metrics", "date-format", "socket-buffer-size"],
    renamed: (
        &[("messages", "num-records"), ("consumer.config", "command-config")],
        "Warning: --OLD is deprecated. Use --NEW instead.",
    ),
    errors: ErrorStyle::Exception,
    run: Run::Job(start),
    ..Tool::DEFAULT
};

#[derive(Clone)]
struct ConsumerPerfTest {
    subscription: Subscription,
    limit: u64,
    timeout: Duration,
    last_record_at: Instant,
    /// With `--show-detailed-stats`.
    reporting_interval: Option<Duration>,
    rebalancing_since: Option<Instant>,
    total: Progress,
    /// The progress at the last report.
    reported: Progress,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    wall_millis: i64,
    records: u64,
    bytes: u64,
    rebalance_millis: i64,
}

fn start(args: &Args, io: &mut Io) -> Started {
    Subscription::check_options(args)?;
    let limit = args.required_number("num-records")?;
    let mut properties = Properties::of_command(args)?;
    for (option, config) in [("group", "group.id"), ("fetch-size", "max.partition.fetch.bytes")] {
        if let Some(value) = args.value(option)? {
            properties.set(config, value);
        }
    }
    properties.set_default(
        "group.id",
        &format!("perf-consumer-{}", Random::stream(io.environment.client.seed, "group").below(100_000)),
    );
    properties.set_default("auto.offset.reset", if args.has("from-latest") { "latest" } else { "earliest" });
    let config = properties.consumer_config("perf-consumer-client", io)?;
    properties.warn_about_unused(io);
    let millis =
        |option, default| Ok::<_, Stop>(Duration::from_millis(args.number::<u32>(option)?.unwrap_or(default).into()));
    let timeout = millis("timeout", 10_000)?;
    let reporting_interval = args.has("show-detailed-stats").then_some(millis("reporting-interval", 5_000)?);
    if !args.has("hide-header") {
        let first = if reporting_interval.is_some() { "time, threadId" } else { "start.time, end.time" };
        io.print(&format!(
            "{first}, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec"
        ));
    }
    let total = Progress { wall_millis: io.wall_millis(), ..Progress::default() };
    let subscription = Subscription::open(args, config, None, io)?;
    let now = io.now;
    Ok(Box::new(ConsumerPerfTest {
        subscription,
        limit,
        timeout,
        last_record_at: now,
        reporting_interval,
        rebalancing_since: Some(now),
        total,
        reported: total,
    }))
}

impl Job for ConsumerPerfTest {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        if let Some(failure) = self.subscription.failure.take() {
            return Some(Stop::from(failure).report(&TOOL, &[], io));
        }
        while self.total.records < self.limit {
            let polled = self.subscription.poll(io, self.limit - self.total.records);
            if polled.is_empty() {
                break;
            }
            self.last_record_at = io.now;
            for records in polled {
                let parts = records.records.iter().flat_map(|record| record.key.iter().chain(&record.value));
                self.total.bytes += parts.map(|bytes| bytes.len() as u64).sum::<u64>();
                self.total.records += records.records.len() as u64;
                io.clients.report_consumed(self.subscription.consumer, records);
            }
        }
        let elapsed = Duration::from_millis((io.wall_millis() - self.reported.wall_millis) as u64);
        if self.reporting_interval.is_some_and(|interval| elapsed >= interval)
            && self.total.records > self.reported.records
        {
            self.interrupt(io);
        }
        if self.total.records < self.limit {
            if io.now < self.last_record_at + self.timeout {
                return None;
            }
            io.print(&format!(
                "WARNING: Exiting before consuming the expected number of records: timeout ({} ms) exceeded. You can use the --timeout option to increase the timeout.",
                self.timeout.as_millis()
            ));
        }
        self.interrupt(io);
        Some(0)
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        match &event {
            AnyEvent::Consumer(ConsumerEvent::Assigned { .. }) => {
                self.total.rebalance_millis +=
                    self.rebalancing_since.take().map_or(0, |since| io.now.since(since).as_millis() as i64);
            }
            AnyEvent::Consumer(ConsumerEvent::Revoked { .. }) => self.rebalancing_since = Some(io.now),
            _ => self.subscription.handle_event(io, event),
        }
    }

    /// Prints the figures since the last report.
    fn interrupt(&mut self, io: &mut Io) {
        self.total.wall_millis = io.wall_millis();
        let before = core::mem::replace(&mut self.reported, self.total);
        let after = self.total;
        let millis = after.wall_millis - before.wall_millis;
        let rebalance = after.rebalance_millis - before.rebalance_millis;
        let to_megabytes = |bytes: u64| bytes as f64 / f64::from(1 << 20);
        let megabytes = to_megabytes(after.bytes - before.bytes);
        let records = (after.records - before.records) as f64;
        let seconds = millis.max(1) as f64 / 1_000.0;
        let fetch_seconds = (millis - rebalance).max(1) as f64 / 1_000.0;
        let end = format_time(after.wall_millis, ':');
        let times = if self.reporting_interval.is_some() {
            format!("{end}, 0")
        } else {
            format!("{}, {end}", format_time(before.wall_millis, ':'))
        };
        io.print(&format!(
            "{times}, {:.4}, {:.4}, {}, {:.4}, {rebalance}, {}, {:.4}, {:.4}",
            to_megabytes(after.bytes),
            megabytes / seconds,
            after.records,
            records / seconds,
            millis - rebalance,
            megabytes / fetch_seconds,
            records / fetch_seconds,
        ));
    }

    fn next_wake(&self) -> Option<Instant> {
        self.subscription.next_wake().into_iter().chain([self.last_record_at + self.timeout]).min()
    }
}
