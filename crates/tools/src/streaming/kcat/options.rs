//! The command line of kcat, which has the syntax of `getopt`.

use core::str::FromStr;

use bytes::Bytes;
use shore_base::Duration;

use super::fail;
use super::format::{Format, unescape};
use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::options::OptionSpec;
use crate::process::{Files, Io};
use crate::properties::Properties;

/// The help text, which also defines the syntax, as in [`crate::Tool`].
const OPTIONS: &str = r"
-L  List the brokers, topics and partitions.
-P  Produce the lines of the input, or the files that follow the options.
-C  Consume a topic, without a group.
-G GROUP  Consume the topics that follow the options, as a member of this group.
-Q  Find offsets by their time, with -t TOPIC:PARTITION:MILLIS. The time -1 is the end, and -2 the beginning.
-b HOST:PORT  Required: one or more brokers, separated by commas.
-t TOPIC  The topic.
-p NUMBER  Only this partition.
-o OFFSET  Where to begin: beginning, end, stored, 5, -5 from the end, or s@MILLIS. With e@MILLIS, where to stop.
-e  Exit at the end of the partitions.
-c COUNT  Exit after this many records.
-K TEXT  The delimiter between key and value.
-D TEXT  The delimiter between records. The default is \n.
-k KEY  The key of produced records that have none.
-H NAME=VALUE  Add a header to produced records. Can be repeated.
-z CODEC  Compress with gzip, snappy, lz4 or zstd.
-l  Produce each line of the file, instead of the whole file as one record.
-T  Also print the produced records.
-Z  Produce empty keys and values as null, and print these as NULL.
-f FORMAT  Print %t topic, %p partition, %o offset, %k key, %s value, %K and %S sizes, %T time, %h headers.
-J  Print JSON.
-X KEY=VALUE  Set a property of librdkafka. -X list shows those that work here. Can be repeated.
-F FILE  Read properties from this file.
-m SECONDS  How long to wait for metadata. The default is 5.
-q  Print only records and errors.
-u  Do not buffer the output. This terminal never does.
-V  Print the version of kcat that this command follows.
-h  Print this help.";

/// Options of kcat that this one lacks.
const UNSUPPORTED: [&str; 6] = ["-s", "-r", "-d", "-v", "-E", "-O"];

/// The properties that have the same name in librdkafka and in Java, and `partitioner`.
const PROPERTIES: &str = "acks allow.auto.create.topics auto.commit.interval.ms auto.offset.reset batch.size \
    bootstrap.servers client.id client.rack compression.type delivery.timeout.ms enable.auto.commit enable.idempotence \
    fetch.max.bytes fetch.min.bytes group.id group.instance.id heartbeat.interval.ms isolation.level linger.ms \
    max.in.flight.requests.per.connection max.partition.fetch.bytes max.poll.interval.ms metadata.max.age.ms \
    partitioner request.timeout.ms retries retry.backoff.ms session.timeout.ms";

/// The security properties, which `ClientConfig::set_security` reads under librdkafka's names.
const SECURITY_PROPERTIES: &str = "security.protocol sasl.mechanism sasl.mechanisms sasl.username sasl.password \
    sasl.oauthbearer.config enable.sasl.oauthbearer.unsecure.jwt ssl.ca.location ssl.certificate.location \
    ssl.key.location ssl.endpoint.identification.algorithm enable.ssl.certificate.verification ssl.ca.pem \
    ssl.certificate.pem ssl.key.pem";

/// Other names that librdkafka has for some of `PROPERTIES`.
const ALIASES: [(&str, &str); 7] = [
    ("metadata.broker.list", "bootstrap.servers"),
    ("compression.codec", "compression.type"),
    ("request.required.acks", "acks"),
    ("queue.buffering.max.ms", "linger.ms"),
    ("message.timeout.ms", "delivery.timeout.ms"),
    ("message.send.max.retries", "retries"),
    ("max.in.flight", "max.in.flight.requests.per.connection"),
];

#[derive(Clone)]
pub(super) struct Options {
    pub mode: Mode,
    /// The client configs, under their Java names.
    pub properties: Properties,
    pub timeout: Duration,
    pub partition: Option<i32>,
    pub start: Option<Start>,
    pub stop_millis: Option<i64>,
    pub limit: u64,
    pub delimiter: Bytes,
    pub key_delimiter: Option<Bytes>,
    pub format: Format,
    pub uses_murmur2: bool,
    /// The words after the options: topics, or the paths of `files`.
    pub operands: Vec<String>,
    pub files: Vec<Bytes>,
    pub given: Given,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    List,
    Query,
    Produce,
    Consume,
    Group,
}

/// Where a consumer begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    Beginning,
    End,
    Stored,
    Offset(i64),
    BeforeEnd(i64),
    Millis(i64),
}

/// The options in their order, each with its value.
#[derive(Clone, Default)]
pub(super) struct Given(Vec<(&'static str, String)>);

pub(crate) fn option_specs() -> impl Iterator<Item = OptionSpec> {
    OPTIONS.lines().filter_map(OptionSpec::parse)
}

impl Options {
    pub fn parse(words: &[String], reads_keyboard: bool, files: &dyn Files, io: &mut Io) -> Result<Self, Stop> {
        let (given, operands) = split_words(words)?;
        if let Some(text) = information(&given) {
            io.print(&text);
            return Err(Stop::Exit(0));
        }
        let mut properties = read_properties(&given, files)?;
        let mode = choose_mode(&given, reads_keyboard, io);
        if !given.has("-t") && ![Mode::List, Mode::Group].contains(&mode) {
            return Err(Stop::Usage("-t <topic> missing".to_owned()));
        }
        if !operands.is_empty() && ![Mode::Produce, Mode::Group].contains(&mode) {
            return Err(Stop::Usage("file/topic list only allowed in producer(-P)/kafkaconsumer(-G) mode".to_owned()));
        }
        if mode == Mode::Group && given.has("-p") {
            return fail("The group assigns the partitions, so -G cannot be used with -p");
        }
        let uses_murmur2 = match properties.take("partitioner").as_deref() {
            None | Some("consistent_random") => false,
            Some("murmur2_random" | "murmur2") => true,
            Some(other) => return fail(format!("The partitioner {other} is not available here; use murmur2_random")),
        };
        let delimiter = delimiter_of(&given, "-D")?.unwrap_or(Bytes::from_static(b"\n"));
        let key_delimiter = delimiter_of(&given, "-K")?;
        let starts = given.values("-o").filter(|text| !text.starts_with("e@"));
        let stops = given.values("-o").filter_map(|text| text.strip_prefix("e@"));
        let seconds: u32 = given.number("-m")?.unwrap_or(5);
        Ok(Self {
            mode,
            properties,
            timeout: Duration::from_secs(seconds.into()),
            partition: given.number("-p")?.filter(|partition| *partition != -1),
            start: starts.last().map(parse_start).transpose()?,
            stop_millis: stops.last().map(parse_millis).transpose()?,
            limit: given.number("-c")?.filter(|count| *count > 0).unwrap_or(u64::MAX),
            format: Format::new(&given, &delimiter, key_delimiter.as_ref())?,
            delimiter,
            key_delimiter,
            uses_murmur2,
            files: if mode == Mode::Produce { read_files(&operands, files, io)? } else { Vec::new() },
            operands,
            given,
        })
    }

    pub fn topic(&self) -> &str {
        self.given.last("-t").unwrap_or_default()
    }

    /// Prints a remark, unless `-q` is given.
    pub fn inform(&self, io: &mut Io, text: &str) {
        if !self.given.has("-q") {
            io.print_error(&format!("% {text}"));
        }
    }
}

impl Given {
    pub fn has(&self, name: &str) -> bool {
        self.last(name).is_some()
    }

    pub fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(given, _)| *given == name).map(|(_, value)| value.as_str())
    }

    pub fn last(&self, name: &str) -> Option<&str> {
        self.0.iter().rfind(|(given, _)| *given == name).map(|(_, value)| value.as_str())
    }

    fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Stop> {
        let parse = |text: &str| text.parse().or_else(|_| fail(format!("{name} takes a whole number, not {text}")));
        self.last(name).map(parse).transpose()
    }
}

/// Options can share a word, as in `-Ceq`, and a value can follow its option at once, as in `-K:`.
fn split_words(words: &[String]) -> Result<(Given, Vec<String>), Stop> {
    let mut given = Given::default();
    let mut operands = Vec::new();
    let mut words = words.iter();
    let unknown = || Stop::Usage("unknown argument".to_owned());
    while let Some(word) = words.next() {
        let Some(letters) = word.strip_prefix('-').filter(|letters| !letters.is_empty()) else {
            operands.push(word.clone());
            continue;
        };
        let mut letters = letters.chars();
        while let Some(letter) = letters.next() {
            let name = format!("-{letter}");
            if UNSUPPORTED.contains(&name.as_str()) {
                return fail(format!("{name} is not supported by kafka-shore's kcat; -h lists its options"));
            }
            let spec = option_specs().find(|spec| spec.name == name).ok_or_else(unknown)?;
            let value = match (spec.value, letters.as_str()) {
                ("", _) => String::new(),
                (_, "") => words.next().ok_or_else(unknown)?.clone(),
                _ => letters.by_ref().collect(),
            };
            given.0.push((spec.name, value));
        }
    }
    Ok((given, operands))
}

/// The text of an option that only prints something.
fn information(given: &Given) -> Option<String> {
    if given.has("-h") {
        let rows = option_specs().map(|spec| format!("{} {:11} {}", spec.name, spec.value, spec.about));
        Some(format!(
            "Produces, consumes and lists, as in: kcat -b localhost:9092 -t orders -C\n\n{}",
            join(rows, "\n")
        ))
    } else if given.has("-V") {
        Some("kafka-shore's kcat follows version 1.7.1, with librdkafka 2.0.2".to_owned())
    } else {
        given.values("-X").any(|value| value == "list").then(|| join(property_names(), "\n"))
    }
}

fn property_names() -> impl Iterator<Item = &'static str> {
    PROPERTIES.split(' ').chain(SECURITY_PROPERTIES.split(' '))
}

fn choose_mode(given: &Given, reads_keyboard: bool, io: &mut Io) -> Mode {
    let modes = [("-L", Mode::List), ("-Q", Mode::Query), ("-P", Mode::Produce), ("-C", Mode::Consume)];
    let mode_of = |name: &str| modes.iter().find(|(option, _)| *option == name).map(|(_, mode)| *mode);
    if given.has("-G") {
        return Mode::Group;
    }
    if let Some(mode) = given.0.iter().rev().find_map(|(name, _)| mode_of(name)) {
        return mode;
    }
    let (mode, name) = if reads_keyboard { (Mode::Consume, "Consumer") } else { (Mode::Produce, "Producer") };
    if !given.has("-q") {
        io.print_error(&format!("% Auto-selecting {name} mode (use -P or -C to override)"));
    }
    mode
}

fn read_properties(given: &Given, files: &dyn Files) -> Result<Properties, Stop> {
    let mut pairs = Vec::new();
    if let Some(path) = given.last("-F") {
        let bytes = files.read(path).or_else(|reason| fail(format!("Failed to open {path}: {reason}")))?;
        // Unlike Java's properties files, these have no escapes and no continuation lines.
        for (index, line) in String::from_utf8_lossy(&bytes).lines().map(str::trim).enumerate() {
            match line.split_once('=') {
                _ if line.is_empty() || line.starts_with('#') => {}
                Some((key, value)) => pairs.push((key.trim_end().to_owned(), value.trim_start().to_owned())),
                None => return fail(format!("{path}:{}: expected property=value", index + 1)),
            }
        }
    }
    for pair in given.values("-X") {
        let Some((key, value)) = pair.split_once('=') else {
            return fail(format!("Expected -X property=value, not {pair}"));
        };
        pairs.push((key.to_owned(), value.to_owned()));
    }
    for (option, key) in [("-b", "bootstrap.servers"), ("-z", "compression.type"), ("-G", "group.id")] {
        pairs.extend(given.last(option).map(|value| (key.to_owned(), value.to_owned())));
    }
    let mut properties = Properties::parse("isolation.level=read_committed\nenable.idempotence=false");
    for (key, value) in &pairs {
        let name = key.strip_prefix("topic.").unwrap_or(key);
        let name = ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, name)| name);
        if !property_names().any(|known| known == name) {
            let failure = Failure::terse(format!("No such configuration property: \"{key}\""));
            return Err(failure.with_hint("kcat -X list shows the properties that work here.").into());
        }
        let value = match (name, value.as_str()) {
            ("auto.offset.reset", "smallest" | "beginning") => "earliest",
            ("auto.offset.reset", "largest" | "end") => "latest",
            ("auto.offset.reset", "error") => "none",
            (_, value) => value,
        };
        properties.set(name, value);
    }
    let brokers = properties.take("bootstrap.servers").ok_or(Stop::Usage("-b <broker,..> missing".to_owned()))?;
    let with_port = |address: &str| if address.contains(':') { address.to_owned() } else { format!("{address}:9092") };
    properties.set("bootstrap.servers", &join(brokers.split(',').map(with_port), ","));
    Ok(properties)
}

fn read_files(paths: &[String], files: &dyn Files, io: &mut Io) -> Result<Vec<Bytes>, Stop> {
    let read = |path: &String| {
        files.read(path).map_err(|reason| {
            io.print_error(&format!("% Failed to open {path}: {reason}"));
            Stop::Exit(1)
        })
    };
    paths.iter().map(read).collect()
}

fn delimiter_of(given: &Given, name: &str) -> Result<Option<Bytes>, Stop> {
    match given.last(name) {
        Some("") => fail(format!("The delimiter of {name} must not be empty")),
        text => Ok(text.map(|text| unescape(text).into())),
    }
}

fn parse_start(text: &str) -> Result<Start, Stop> {
    if let Some(millis) = text.strip_prefix("s@") {
        return parse_millis(millis).map(Start::Millis);
    }
    match (text, text.parse::<i64>()) {
        ("beginning" | "earliest", _) => Ok(Start::Beginning),
        ("end", _) => Ok(Start::End),
        ("stored", _) => Ok(Start::Stored),
        (_, Ok(offset @ 0..)) => Ok(Start::Offset(offset)),
        (_, Ok(offset)) => Ok(Start::BeforeEnd(offset.saturating_neg())),
        _ => fail(format!("-o takes beginning, end, stored, a number, s@MILLIS or e@MILLIS, not {text}")),
    }
}

fn parse_millis(text: &str) -> Result<i64, Stop> {
    match text.parse() {
        Ok(millis @ 0..) => Ok(millis),
        _ => fail(format!("{text} is not a time in milliseconds since 1970")),
    }
}
