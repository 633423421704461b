//! `kafka-producer-perf-test`

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use shore_base::{Duration, Instant, Random};
use shore_client::{AnyEvent, ProducerEvent, Record, SendError, TransactionState};

use super::send_failure;
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::options::{Args, Run, Tool};
use crate::process::{Io, Job, Started};
use crate::properties::Properties;
use shore_app::ClientId;

pub const TOOL: Tool = Tool {
    name: "producer-perf-test",
    about: "Sends records, and measures throughput and latency.",
    options: "
--topic TOPIC  Required: the topic.
--num-records COUNT  Required: the number of records.
--throughput RATE  Required: records per second, or -1 for as many as possible.
--record-size BYTES  Send random letters of this size.
--payload-file FILE  Send random parts of this file.
--payload-delimiter TEXT  What separates these parts. The default is a line break.
--payload-monotonic  Send increasing numbers.
--command-property KEY=VALUE...  Set producer configs.
--transactional-id ID  Send in transactions, with this id.
--transaction-duration-ms MILLIS  Commit each transaction after this time. The default is 3000.
--reporting-interval MILLIS  How often to print the progress. The default is 5000.",
    unsupported: &["print-metrics", "warmup-records"],
    renamed: (
        &[("producer-props", "command-property"), ("producer.config", "command-config")],
        "Option --OLD has been deprecated and will be removed in a future version. Use --NEW instead.",
    ),
    errors: ErrorStyle::Exception,
    run: Run::Job(start),
    ..Tool::DEFAULT
};

/// In a simulation, sending takes no time. This limit lets the clock advance, and keeps the page responsive.
const MAX_OBSERVED_RATE: f64 = 20_000.0;
/// How many records one step sends, before the host handles responses.
const RECORDS_PER_STEP: u64 = 2_000;

#[derive(Clone)]
struct ProducerPerfTest {
    producer: ClientId,
    topic: String,
    payload: Payload,
    random: Random,
    count: u64,
    sent: u64,
    /// Records per second.
    rate: Option<f64>,
    next_step_at: Option<Instant>,
    /// The length of a transaction, and the end of the current one.
    transactions: Option<(Duration, Instant)>,
    /// The time and the size of each record from `first_pending` on, until it has its result.
    pending: VecDeque<Option<(Instant, u64)>>,
    first_pending: u64,
    total: Statistics,
    window: Statistics,
    reporting_interval: Duration,
}

#[derive(Clone)]
enum Payload {
    /// Random slices of `letters`, so that a record needs no allocation.
    Letters {
        letters: Bytes,
        size: usize,
    },
    Parts(Vec<Bytes>),
    Numbers,
}

#[derive(Clone, Default)]
struct Statistics {
    since: Instant,
    records: u64,
    bytes: u64,
    /// The number of records for each latency, in milliseconds.
    latencies: BTreeMap<u64, u64>,
}

fn start(args: &Args, io: &mut Io) -> Started {
    let topic = args.required("topic")?.to_owned();
    let count = args.required_number("num-records")?;
    let throughput = args.required_number::<f64>("throughput")?;
    let mut rate = (throughput > 0.0).then_some(throughput.max(0.001));
    let mut properties = Properties::of_command(args)?;
    let id = args.value("transactional-id")?.map(str::to_owned).or(properties.take("transactional.id"));
    let duration = args.number::<u32>("transaction-duration-ms")?;
    let mut config = properties.producer_config("perf-producer-client", io)?;
    properties.warn_about_unused(io);
    config.transactional_id = id.or(duration.map(|_| "performance-producer-default-transactional-id".to_owned()));
    if config.transactional_id.is_some() && !config.idempotence {
        return Err(Failure::terse("Cannot set a transactional.id without also enabling idempotence.").into());
    }
    let mut random = Random::stream(config.client.seed, "payload");
    let payload = Payload::new(args, config.max_request_size as usize, &mut random, io)?;
    if config.client.tracks_records && rate.is_none_or(|rate| rate > MAX_OBSERVED_RATE) {
        rate = Some(MAX_OBSERVED_RATE);
        io.print_hint("This simulation sends at most 20,000 records per second, so it does not measure a capacity.");
    }
    let millis = |millis: u32| Duration::from_millis(millis.into());
    let transactions = config.transactional_id.is_some().then(|| (millis(duration.unwrap_or(3_000)), io.now));
    let statistics = Statistics { since: io.now, ..Statistics::default() };
    Ok(Box::new(ProducerPerfTest {
        reporting_interval: millis(args.number("reporting-interval")?.unwrap_or(5_000)),
        producer: io.clients.open_producer(config),
        topic,
        payload,
        random,
        count,
        sent: 0,
        rate,
        next_step_at: None,
        transactions,
        pending: VecDeque::new(),
        first_pending: 0,
        total: statistics.clone(),
        window: statistics,
    }))
}

impl Job for ProducerPerfTest {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        self.next_step_at = None;
        let result =
            self.prepare_transaction(io).and_then(|can_send| if can_send { self.send_due_records(io) } else { Ok(()) });
        if let Err(failure) = result {
            return Some(Stop::from(failure).report(&TOOL, &[], io));
        }
        let now = io.now;
        let producer = io.clients.producer(self.producer);
        if self.sent < self.count || producer.transaction_state().is_some_and(|state| *state != TransactionState::Ready)
        {
            return None;
        }
        if producer.unfinished() > 0 {
            producer.flush(now);
            return None;
        }
        self.interrupt(io);
        Some(0)
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        let (records, is_delivered) = match event {
            AnyEvent::Producer(ProducerEvent::Delivered { records, .. }) => (records, true),
            AnyEvent::Producer(ProducerEvent::Failed { records, error, .. }) => {
                io.log(
                    "ERROR",
                    &format!("{} records have failed: {}", records.len(), Failure::from(error).exception()),
                );
                (records, false)
            }
            _ => return,
        };
        for id in records {
            let Some((sent_at, size)) =
                self.pending[(id.0 - self.first_pending) as usize].take().filter(|_| is_delivered)
            else {
                continue;
            };
            for statistics in [&mut self.total, &mut self.window] {
                statistics.add(io.now.since(sent_at), size);
            }
        }
        while self.pending.pop_front_if(|oldest| oldest.is_none()).is_some() {
            self.first_pending += 1;
        }
        if io.now.since(self.window.since) >= self.reporting_interval {
            let window = core::mem::replace(&mut self.window, Statistics { since: io.now, ..Statistics::default() });
            io.print(&format!("{}.", window.summary(io.now, 1, 1)));
        }
    }

    fn interrupt(&mut self, io: &mut Io) {
        let percentiles =
            [50.0, 95.0, 99.0, 99.9].map(|percent| format!("{} ms {percent}th", self.total.percentile(percent)));
        io.print(&format!("{}, {}.", self.total.summary(io.now, 6, 2), percentiles.join(", ")));
    }

    fn next_wake(&self) -> Option<Instant> {
        self.next_step_at
    }
}

impl ProducerPerfTest {
    /// Begins and commits transactions. Returns whether records can be sent now.
    fn prepare_transaction(&mut self, io: &mut Io) -> Result<bool, Failure> {
        let Some((duration, end)) = &mut self.transactions else { return Ok(true) };
        let now = io.now;
        let producer = io.clients.producer(self.producer);
        let is_finished = self.sent == self.count;
        let result = match producer.transaction_state().cloned().unwrap_or(TransactionState::Uninitialized) {
            TransactionState::Uninitialized => producer.init_transactions(now),
            TransactionState::Ready if !is_finished => {
                *end = now + *duration;
                producer.begin_transaction(now)
            }
            TransactionState::InTransaction if is_finished || now > *end => producer.commit_transaction(now),
            TransactionState::AbortableError(error) | TransactionState::FatalError(error) => return Err(error.into()),
            _ => Ok(()),
        };
        result.map_err(|error| Failure::terse(error.to_string()))?;
        Ok(producer.transaction_state() == Some(&TransactionState::InTransaction))
    }

    fn send_due_records(&mut self, io: &mut Io) -> Result<(), Failure> {
        let now = io.now;
        let timestamp = io.wall_millis();
        let producer = io.clients.producer(self.producer);
        let last = self.count.min(self.sent + RECORDS_PER_STEP);
        while self.sent < last {
            let due = self.rate.map_or(now, |rate| {
                self.total.since + Duration::from_millis((self.sent as f64 * 1_000.0 / rate) as u64)
            });
            if due > now {
                self.next_step_at = Some(due);
                return Ok(());
            }
            let value = self.payload.next(self.sent, &mut self.random);
            let size = value.len() as u64;
            match producer.send(now, &self.topic, Record { timestamp, value: Some(value), ..Record::default() }) {
                Ok(_) => self.pending.push_back(Some((now, size))),
                Err(SendError::BufferFull) => return Ok(()),
                Err(error) => return Err(send_failure(&error)),
            }
            self.sent += 1;
        }
        self.next_step_at = (self.sent < self.count || self.transactions.is_some()).then_some(now);
        Ok(())
    }
}

impl Payload {
    fn new(args: &Args, max_size: usize, random: &mut Random, io: &mut Io) -> Result<Self, Stop> {
        let error = "Exactly one of --record-size, --payload-file and --payload-monotonic is required";
        Ok(match args.one_of(&["record-size", "payload-file", "payload-monotonic"], error)? {
            "record-size" => {
                let size = args.required_number("record-size")?;
                if size > max_size.min(100 << 20) {
                    return Err(Failure::terse(format!(
                        "--record-size {size} exceeds max.request.size, which is {max_size}."
                    ))
                    .into());
                }
                Self::Letters { letters: (0..size + (1 << 20)).map(|_| b'A' + random.below(26) as u8).collect(), size }
            }
            "payload-file" => {
                let delimiter =
                    args.value("payload-delimiter")?.filter(|text| !["", "\\n"].contains(text)).unwrap_or("\n");
                let text = args.required_text_file("payload-file")?;
                let parts: Vec<Bytes> = text.split_terminator(delimiter).map(|part| part.to_owned().into()).collect();
                io.print(&format!(
                    "Reading payloads from: {}\nNumber of records read: {}",
                    args.required("payload-file")?,
                    parts.len()
                ));
                if parts.is_empty() {
                    return Err(Failure::illegal_argument("File does not exist or empty file provided.").into());
                }
                Self::Parts(parts)
            }
            _ => Self::Numbers,
        })
    }

    fn next(&self, number: u64, random: &mut Random) -> Bytes {
        match self {
            Self::Letters { letters, size } => {
                letters.slice(random.below((letters.len() - size) as u64) as usize..).slice(..*size)
            }
            Self::Parts(parts) => parts[random.below(parts.len() as u64) as usize].clone(),
            Self::Numbers => number.to_string().into(),
        }
    }
}

impl Statistics {
    fn add(&mut self, latency: Duration, size: u64) {
        self.records += 1;
        self.bytes += size;
        *self.latencies.entry(latency.as_millis() as u64).or_default() += 1;
    }

    fn percentile(&self, percent: f64) -> u64 {
        let mut remaining = (self.records as f64 * percent / 100.0) as u64;
        let found = self
            .latencies
            .iter()
            .find(|(_, count)| remaining.checked_sub(**count).map(|rest| remaining = rest).is_none());
        found.map_or(0, |(millis, _)| *millis)
    }

    fn summary(&self, now: Instant, rate_digits: usize, digits: usize) -> String {
        let seconds = now.since(self.since).as_secs_f64().max(0.001);
        let rate = self.records as f64 / seconds;
        let megabytes = self.bytes as f64 / seconds / f64::from(1 << 20);
        let average = self.latencies.iter().map(|(millis, count)| millis * count).sum::<u64>() as f64
            / self.records.max(1) as f64;
        let max = self.latencies.keys().next_back().map_or(0.0, |millis| *millis as f64);
        format!(
            "{} records sent, {rate:.rate_digits$} records/sec ({megabytes:.2} MB/sec), {average:.digits$} ms avg latency, {max:.digits$} ms max latency",
            self.records
        )
    }
}
