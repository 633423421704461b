//! `kcat`, for the page's terminals. It has the output of kcat 1.7.1, and the defaults of librdkafka.
//!
//! Each mode begins with a script of admin calls. `-L` and `-Q` end there (`queries`), and the others continue as a
//! `producer` or a `consumer`.

mod consumer;
mod format;
mod options;
mod producer;
mod queries;

use shore_app::{ClientId, Environment};
use shore_client::{AnyEvent, CallOptions, ConsumerConfig, ProducerConfig};
use shore_wire::error::ErrorCode;

use self::consumer::{KcatConsumer, Plan};
use self::options::{Mode, Options};
use self::producer::KcatProducer;
use crate::failure::{Failure, Stop};
use crate::process::{Files, Io, Job, Process, Started};
use crate::script::{Journal, Script};

pub(crate) use self::options::option_specs;

#[derive(Clone)]
struct Kcat {
    options: Options,
    config: Config,
    admin: ClientId,
    journal: Journal,
    /// The producer or the consumer, once the script has ended.
    stream: Option<Box<dyn Job>>,
}

#[derive(Clone)]
enum Config {
    Producer(ProducerConfig),
    Consumer(ConsumerConfig),
}

/// The result of the script.
enum Prepared {
    Done,
    /// The number of partitions, or the error of the topic.
    Produce(Result<u32, ErrorCode>),
    Consume(Plan),
}

/// Without a mode, kcat consumes if its standard input is the keyboard, and otherwise produces.
pub(crate) fn start(words: &[String], reads_keyboard: bool, environment: Environment, files: &dyn Files) -> Process {
    Process::launch(environment, |io| {
        let job = Options::parse(words, reads_keyboard, files, io).and_then(|options| Kcat::start(options, io));
        job.map_err(|stop| report(stop, io))
    })
}

impl Kcat {
    fn start(options: Options, io: &mut Io) -> Started {
        let mut properties = options.properties.clone();
        let config = match options.mode {
            Mode::Consume | Mode::Group => Config::Consumer(properties.consumer_config("rdkafka", io)?),
            Mode::Produce | Mode::List | Mode::Query => Config::Producer(properties.producer_config("rdkafka", io)?),
        };
        let (Config::Producer(ProducerConfig { client, .. }) | Config::Consumer(ConsumerConfig { client, .. })) =
            &config;
        let admin = io.clients.open_admin(client.clone());
        let timeouts = CallOptions { retry_for: options.timeout, timeout: options.timeout };
        let journal = Journal::new(io.wall_millis(), timeouts);
        Ok(Box::new(Self { options, config, admin, journal, stream: None }))
    }
}

impl Job for Kcat {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        if let Some(stream) = &mut self.stream {
            return stream.run(io);
        }
        let script = |script: &mut Script| prepare(&self.options, &self.config, script);
        let prepared = match self.journal.execute(script, |_, text| io.write(text)) {
            Ok(Ok(prepared)) => prepared,
            Ok(Err(stop)) => return Some(report(stop, io)),
            Err(calls) => {
                self.journal.send(io.clients.admin(self.admin), io.now, calls);
                return None;
            }
        };
        io.clients.close(io.now, self.admin);
        let options = self.options.clone();
        let stream: Box<dyn Job> = match (prepared, self.config.clone()) {
            (Prepared::Produce(topic), Config::Producer(config)) => {
                Box::new(KcatProducer::new(options, config, topic, io))
            }
            (Prepared::Consume(plan), Config::Consumer(config)) => {
                Box::new(KcatConsumer::new(options, config, plan, io))
            }
            _ => return Some(0),
        };
        self.stream.insert(stream).run(io)
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        match (event, &mut self.stream) {
            (AnyEvent::Admin(event), _) => self.journal.record(&event, io.wall_millis()),
            (event, Some(stream)) => stream.handle_event(io, event),
            (_, None) => {}
        }
    }

    fn reads_input(&self) -> bool {
        self.options.mode == Mode::Produce && self.options.files.is_empty()
    }
}

fn prepare(options: &Options, config: &Config, script: &mut Script) -> Result<Prepared, Stop> {
    match (options.mode, config) {
        (Mode::List, Config::Producer(config)) => {
            queries::list(options, &config.client, script).map(|()| Prepared::Done)
        }
        (Mode::Query, _) => queries::query_offsets(options, script).map(|()| Prepared::Done),
        (Mode::Produce, _) => producer::count_partitions(options, script).map(Prepared::Produce),
        (Mode::Group, _) => consumer::plan_subscription(options, script).map(Prepared::Consume),
        _ => consumer::plan_assignment(options, script).map(Prepared::Consume),
    }
}

/// Prints the reason, and returns the exit status.
fn report(stop: Stop, io: &mut Io) -> u8 {
    match stop {
        Stop::Exit(status) => return status,
        Stop::Usage(message) | Stop::UnknownOption(message) => {
            io.write_labelled_error(format!("Error: {message}\n"), true);
            io.print_error("\nUsage: kcat <options> [file1 file2 .. | topic1 topic2 ..]]");
            io.print_hint("kcat -h lists the options.");
        }
        Stop::Failed(failure) => {
            io.print_error(&format!("% ERROR: {}", failure.message));
            if let Some(hint) = &failure.hint {
                io.print_hint(hint);
            }
        }
        Stop::Waiting => unreachable!("a script continues after its responses"),
    }
    1
}

fn fail<T>(message: impl Into<String>) -> Result<T, Stop> {
    Err(Failure::terse(message).into())
}

/// The frequent errors have librdkafka's wording, and the others Java's.
fn describe_error(code: ErrorCode) -> String {
    let text = match code {
        ErrorCode::UnknownTopicOrPartition => "Unknown topic or partition",
        ErrorCode::InvalidTopicException => "Invalid topic",
        ErrorCode::LeaderNotAvailable => "Leader not available",
        ErrorCode::MessageTooLarge => "Message size too large",
        ErrorCode::NotEnoughReplicas => "Not enough in-sync replicas",
        ErrorCode::TopicAuthorizationFailed => "Topic authorization failed",
        ErrorCode::GroupAuthorizationFailed => "Group authorization failed",
        ErrorCode::ClusterAuthorizationFailed => "Cluster authorization failed",
        code => code.message(),
    };
    format!("Broker: {text}")
}

/// `None` for the code 0.
fn error_of(code: i16) -> Option<ErrorCode> {
    (code != 0).then(|| ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError))
}
