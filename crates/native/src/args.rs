//! Parses the command line of `shore`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Args, CommandFactory, Parser, Subcommand};
use clap_complete::Shell;
use shore_base::NodeId;
use shore_broker::Durability;
use shore_tools::TOOLS;
use shore_tools::rest::Credentials;

/// The maximum number of brokers in a cluster. Larger ids belong to controllers.
const MAX_BROKERS: u16 = 100;

const AFTER_HELP: &str = "\
Once clients can connect, `shore serve` prints `shore ready: HOST:PORT cluster=ID data=memory` (or the
directory). With several brokers, the line has their addresses, separated by commas.
Ctrl-C and SIGTERM stop the cluster cleanly; a second signal ends the process at once.

Exit codes:
  0    stopped cleanly
  1    a node cannot start, has crashed or has not stopped cleanly
  2    invalid command line
  3    cannot listen
  4    cannot use the directory
  5    another process uses the directory
  130  ended by a second signal";

fn main_after_help() -> String {
    let tools: String = TOOLS.iter().map(|tool| format!("  {:21}{}\n", tool.name, tool.about)).collect();
    format!(
        "Kafka's tools, for any cluster, as in `shore topics --bootstrap-server localhost:9092 --list`:\n{tools}\n{AFTER_HELP}"
    )
}

/// Serves a Kafka cluster over TCP
#[derive(Parser)]
#[command(name = "shore", version, flatten_help = true, args_override_self = true, after_help = main_after_help())]
pub struct Cli {
    #[command(subcommand)]
    command: Option<CliCommand>,
}

#[derive(Subcommand)]
enum CliCommand {
    /// Start a cluster and serve it until Ctrl-C
    #[command(after_help = AFTER_HELP)]
    Serve(Box<ServeArgs>),
    /// Print a completion script for a shell
    #[command(after_help = "Example for bash: source <(shore completions bash)")]
    Completions {
        /// The shell that will load the script
        shell: Shell,
    },
}

// The doc comments are the help text. They keep their line breaks, because clap needs another dependency to wrap lines.
#[derive(Args)]
struct ServeArgs {
    /// The port to listen on; 0 picks a free one
    #[arg(long, default_value_t = 9092, value_parser = parse_port)]
    port: u16,

    /// The IP address to listen on; can be repeated [default: 127.0.0.1 and ::1]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    listen: Vec<IpAddr>,

    /// The address that clients are told to connect to
    /// [default: localhost, or the address of --listen, and the port]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_host_port, verbatim_doc_comment)]
    advertise: Option<(String, u16)>,

    /// Store the cluster in this directory instead of in memory. It can be the
    /// log directory of a single-node Apache Kafka cluster
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath, verbatim_doc_comment)]
    data: Option<PathBuf>,

    /// What acknowledged records survive: nothing (memory), a killed process
    /// (written) or a power loss (synced) [default: written with --data,
    /// otherwise memory]
    #[arg(long, value_name = "LEVEL", value_parser = durability_parser(), hide_possible_values = true)]
    #[arg(verbatim_doc_comment)]
    durability: Option<Durability>,

    /// Without --data, the maximum size of all logs; above it, the oldest
    /// segments are deleted, except those of internal and compacted topics.
    /// With --data, the size of the cache. Accepts the suffixes K, M and G
    /// [default: 256M with --data, otherwise 1G]
    #[arg(long, value_name = "BYTES", value_parser = parse_bytes, verbatim_doc_comment)]
    memory_ceiling: Option<u64>,

    /// Start this many brokers, with the ids 1 to COUNT, on consecutive ports
    /// [default: 1, or as many as --data has]
    #[arg(long = "brokers", value_name = "COUNT", value_parser = parse_count, conflicts_with = "brokers")]
    #[arg(verbatim_doc_comment)]
    broker_count: Option<u16>,

    /// Start this broker; can be repeated
    #[arg(long = "broker", value_name = "ID:PORT", value_parser = parse_broker)]
    brokers: Vec<(NodeId, u16)>,

    /// Let the brokers of --broker join the cluster of this controller, which
    /// can be an Apache Kafka controller
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_host_port, conflicts_with = "controller_port")]
    #[arg(verbatim_doc_comment)]
    join: Option<(String, u16)>,

    /// Let brokers of other processes, including Apache Kafka's, join this
    /// cluster. The controllers listen on this port and the following ones
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    controller_port: Option<u16>,

    /// Create this topic if it does not exist; can be repeated
    #[arg(long = "topic", value_name = "NAME:PARTITIONS", value_parser = parse_topic, allow_hyphen_values = true)]
    topics: Vec<(String, u32)>,

    /// Read actions from standard input, one per line, such as `kill-node node=2`
    /// or `cut-link from=outside to=2`, and print `ok` or `error: REASON` for each
    /// when it is done, or after 60 s. Then the next action begins
    #[arg(long, value_name = "-", value_parser = ["-"], hide_possible_values = true, verbatim_doc_comment)]
    actions: Option<String>,

    /// Serve a REST proxy with the API of @upstash/kafka on this port of
    /// 127.0.0.1, and POST /actions and GET /rules for faults; 0 picks a free one
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    http: Option<u16>,

    /// The credentials for --http [default: random ones, which the ready line shows]
    #[arg(long, value_name = "USER:PASSWORD", value_parser = parse_credentials, requires = "http")]
    http_auth: Option<Credentials>,

    /// Set a broker config, as in server.properties; can be repeated
    #[arg(long = "config", value_name = "KEY=VALUE", value_parser = parse_config)]
    configs: Vec<(String, String)>,
}

#[derive(Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "there is only one value")]
pub enum Command {
    Help,
    Completions(Shell),
    Serve(Serve),
}

/// The validated options of `shore serve`, with their defaults filled in.
#[derive(Clone, Debug, PartialEq)]
pub struct Serve {
    pub port: u16,
    /// Empty for localhost.
    pub listen: Vec<IpAddr>,
    pub advertise: Option<(String, u16)>,
    /// Ids and ports. If this is empty, the brokers stored in the directory start, or else a single broker.
    pub brokers: Vec<(NodeId, u16)>,
    /// A controller of the external cluster that the brokers join.
    pub join: Option<(String, u16)>,
    /// The port of the first controller, if other processes may connect to the controllers.
    pub controller_port: Option<u16>,
    pub data: Option<PathBuf>,
    pub durability: Durability,
    pub memory_ceiling: u64,
    pub topics: Vec<(String, u32)>,
    pub configs: BTreeMap<String, String>,
    /// Whether to read actions from standard input.
    pub reads_actions: bool,
    pub http_port: Option<u16>,
    pub http_credentials: Option<Credentials>,
}

impl Serve {
    pub fn has_broker(&self, id: NodeId) -> bool {
        self.brokers.iter().any(|(broker, _)| *broker == id)
    }
}

/// Parses the arguments, which start with the program name. clap also returns `--help` and `--version` as errors.
pub fn parse(args: impl IntoIterator<Item = OsString>) -> Result<Command, clap::Error> {
    match Cli::try_parse_from(args)?.command {
        None => Ok(Command::Help),
        Some(CliCommand::Completions { shell }) => Ok(Command::Completions(shell)),
        Some(CliCommand::Serve(args)) => args.validate().map(Command::Serve).map_err(serve_error),
    }
}

/// Formats a message like clap's own errors, with the usage of `shore serve`.
fn serve_error(message: String) -> clap::Error {
    let mut cli = Cli::command();
    cli.build();
    cli.find_subcommand_mut("serve").expect("serve is a subcommand").error(ErrorKind::ArgumentConflict, message)
}

impl ServeArgs {
    /// Applies the rules and defaults that depend on several options.
    fn validate(self) -> Result<Serve, String> {
        let brokers = match self.broker_count {
            Some(count) => consecutive_brokers(count, self.port)?,
            None => self.brokers,
        };
        let mut ids = BTreeSet::new();
        if let Some((id, _)) = brokers.iter().find(|(id, _)| !ids.insert(*id)) {
            return Err(format!("--broker {id} is given twice; give each broker its own id"));
        }
        let mut names = BTreeSet::new();
        if let Some((name, _)) = self.topics.iter().find(|(name, _)| !names.insert(name)) {
            return Err(format!("--topic {name} is given twice; name each topic once"));
        }
        if self.join.is_some() && brokers.is_empty() {
            return Err("--join needs --broker ID:PORT with an id that the cluster does not have".to_owned());
        }
        let has_data = self.data.is_some();
        let durability = self.durability.unwrap_or(if has_data { Durability::Written } else { Durability::Memory });
        if !has_data && durability != Durability::Memory {
            return Err("--durability written and synced need --data".to_owned());
        }
        Ok(Serve {
            port: self.port,
            listen: self.listen,
            advertise: self.advertise,
            brokers,
            join: self.join,
            controller_port: self.controller_port,
            data: self.data,
            durability,
            memory_ceiling: self.memory_ceiling.unwrap_or(if has_data { 256 << 20 } else { 1 << 30 }),
            topics: self.topics,
            configs: self.configs.into_iter().collect(),
            reads_actions: self.actions.is_some(),
            http_port: self.http,
            http_credentials: self.http_auth,
        })
    }
}

/// Returns the ids and ports for `--brokers`. With port 0, each broker picks a free port.
fn consecutive_brokers(count: u16, first_port: u16) -> Result<Vec<(NodeId, u16)>, String> {
    if first_port.checked_add(count - 1).is_none() {
        return Err(format!("--port {first_port} is too large for {count} brokers; choose a lower one"));
    }
    let port = |index| if first_port == 0 { 0 } else { first_port + index };
    Ok((0..count).map(|index| (NodeId(i32::from(index) + 1), port(index))).collect())
}

// clap puts the option and the invalid value in front of the errors of the following parsers.

fn durability_parser() -> impl TypedValueParser<Value = Durability> {
    PossibleValuesParser::new(["memory", "written", "synced"]).try_map(|level| level.parse::<Durability>())
}

fn parse_port(text: &str) -> Result<u16, &'static str> {
    text.parse().map_err(|_| "expected a port from 0 to 65535")
}

fn parse_credentials(text: &str) -> Result<Credentials, &'static str> {
    let (user, password) =
        text.split_once(':').filter(|(_, password)| !password.is_empty()).ok_or("expected USER:PASSWORD")?;
    Ok(Credentials { user: user.to_owned(), password: password.to_owned() })
}

fn parse_count(text: &str) -> Result<u16, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_BROKERS).contains(count));
    count.ok_or_else(|| format!("expected a number from 1 to {MAX_BROKERS}"))
}

fn parse_broker(text: &str) -> Result<(NodeId, u16), String> {
    let (id, port) = text.split_once(':').ok_or("expected an id and a port, such as 1:9092")?;
    let id = id.parse().ok().filter(|id| (0..=MAX_BROKERS).contains(id));
    let id = id.ok_or_else(|| format!("expected a broker id from 0 to {MAX_BROKERS}"))?;
    Ok((NodeId(id.into()), parse_port(port)?))
}

fn parse_address(text: &str) -> Result<IpAddr, &'static str> {
    match strip_brackets(text) {
        "localhost" => Ok(IpAddr::from([127, 0, 0, 1])),
        address => address.parse().map_err(|_| "expected an IP address"),
    }
}

fn parse_host_port(text: &str) -> Result<(String, u16), &'static str> {
    let expected = "expected a host and a port, such as localhost:9092";
    let (host, port) = text.rsplit_once(':').ok_or(expected)?;
    let host = strip_brackets(host);
    let port = port.parse().ok().filter(|&port| port != 0).ok_or(expected)?;
    if host.is_empty() { Err(expected) } else { Ok((host.to_owned(), port)) }
}

/// Removes the brackets around an IPv6 address.
fn strip_brackets(host: &str) -> &str {
    host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host)
}

fn parse_bytes(text: &str) -> Result<u64, &'static str> {
    let expected = "expected a number with an optional K, M or G";
    let (digits, shift) = match text.as_bytes().last() {
        Some(b'k' | b'K') => (&text[..text.len() - 1], 10),
        Some(b'm' | b'M') => (&text[..text.len() - 1], 20),
        Some(b'g' | b'G') => (&text[..text.len() - 1], 30),
        _ => (text, 0),
    };
    let number: u64 = digits.parse().map_err(|_| expected)?;
    number.checked_mul(1 << shift).ok_or(expected)
}

fn parse_topic(text: &str) -> Result<(String, u32), &'static str> {
    let (name, partitions) = text.rsplit_once(':').unwrap_or((text, "1"));
    match partitions.parse() {
        // As in Apache Kafka, the topic and its partitions must fit into one batch of 10,000 metadata records.
        Ok(10_000..) => Err("a new topic has at most 9999 partitions; add more later with `shore topics --alter`"),
        Ok(partitions) if partitions > 0 && !name.is_empty() => Ok((name.to_owned(), partitions)),
        _ => Err("expected a name and at least 1 partition, such as orders:3"),
    }
}

fn parse_config(text: &str) -> Result<(String, String), &'static str> {
    let config = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = config.ok_or("expected a key and a value, such as num.partitions=3")?;
    Ok((key.to_owned(), value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn serve(line: &str) -> Result<Serve, String> {
        let args = format!("shore serve {line}");
        match parse(args.split_whitespace().map(OsString::from)).map_err(|error| error.to_string())? {
            Command::Serve(serve) => Ok(serve),
            other => panic!("{line} is not a serve command: {other:?}"),
        }
    }

    #[test]
    fn every_option_is_parsed() {
        let serve = serve(
            "--port 0 --listen ::1 --listen=[::] --advertise [::1]:29092 --data /d --durability synced \
             --memory-ceiling 64M --topic orders:3 --topic clicks --config a.b=c=d",
        )
        .unwrap();
        assert_eq!(serve.port, 0);
        assert_eq!(serve.listen, ["::1".parse::<IpAddr>().unwrap(), "::".parse().unwrap()]);
        assert_eq!(serve.advertise, Some(("::1".to_owned(), 29092)));
        assert_eq!(serve.data, Some(PathBuf::from("/d")));
        assert_eq!(serve.durability, Durability::Synced);
        assert_eq!(serve.memory_ceiling, 64 << 20);
        assert_eq!(serve.topics, [("orders".to_owned(), 3), ("clicks".to_owned(), 1)]);
        assert_eq!(serve.configs["a.b"], "c=d");
    }

    #[test]
    fn brokers_have_consecutive_ports_or_their_own() {
        let brokers =
            |line| serve(line).unwrap().brokers.into_iter().map(|(id, port)| (id.0, port)).collect::<Vec<_>>();
        assert_eq!(brokers(""), []);
        assert_eq!(brokers("--brokers 3"), [(1, 9092), (2, 9093), (3, 9094)]);
        assert_eq!(brokers("--brokers 2 --port 0"), [(1, 0), (2, 0)]);
        assert_eq!(brokers("--broker 0:9092 --broker 5:9095"), [(0, 9092), (5, 9095)]);
    }

    #[test]
    fn acknowledged_records_survive_a_kill_if_there_is_a_directory() {
        assert_eq!(serve("").unwrap().durability, Durability::Memory);
        assert_eq!(serve("--data d").unwrap().durability, Durability::Written);
        assert_eq!(serve("--data d --durability memory").unwrap().durability, Durability::Memory);
    }

    #[test]
    fn the_last_value_of_a_repeated_option_wins() {
        let serve = serve("--port 0 --port 1 --config a=1 --config b=2 --config a=3").unwrap();
        assert_eq!(serve.port, 1);
        assert_eq!(serve.configs, [("a".to_owned(), "3".to_owned()), ("b".to_owned(), "2".to_owned())].into());
    }

    #[test]
    fn the_memory_ceiling_is_lower_with_a_directory() {
        assert_eq!(serve("").unwrap().memory_ceiling, 1 << 30);
        assert_eq!(serve("--data d").unwrap().memory_ceiling, 256 << 20);
    }

    #[test]
    fn errors_name_the_invalid_value_and_what_is_expected() {
        let cases = [
            ("--port 70000", "'70000' for '--port <PORT>': expected a port from 0 to 65535"),
            ("--port", "a value is required for '--port <PORT>'"),
            ("--prot 1", "unexpected argument '--prot' found\n\n  tip: a similar argument exists: '--port'"),
            ("--listen example.org", "'example.org' for '--listen <ADDRESS>': expected an IP address"),
            ("--advertise example.org", "'example.org' for '--advertise <HOST:PORT>': expected a host and a port"),
            ("--advertise :9092", "':9092' for '--advertise <HOST:PORT>': expected a host and a port"),
            ("--durability disk", "'disk' for '--durability <LEVEL>'\n  [possible values: memory, written, synced]"),
            ("--durability synced", "--durability written and synced need --data"),
            ("--memory-ceiling 1T", "'1T' for '--memory-ceiling <BYTES>': expected a number with an optional K, M"),
            ("--brokers 0", "'0' for '--brokers <COUNT>': expected a number from 1 to 100"),
            ("--brokers 3 --port 65534", "--port 65534 is too large for 3 brokers; choose a lower one"),
            ("--brokers 3 --broker 1:9092", "'--brokers <COUNT>' cannot be used with '--broker <ID:PORT>'"),
            ("--join localhost:9093", "--join needs --broker ID:PORT with an id that the cluster does not have"),
            ("--join a:1 --controller-port 0", "'--join <HOST:PORT>' cannot be used with '--controller-port <PORT>'"),
            ("--broker 1", "'1' for '--broker <ID:PORT>': expected an id and a port"),
            ("--broker 101:9092", "'101:9092' for '--broker <ID:PORT>': expected a broker id from 0 to 100"),
            ("--broker 1:9092 --broker 1:9093", "--broker 1 is given twice; give each broker its own id"),
            ("--actions faults", "'faults' for '--actions <->'\n  [possible values: -]"),
            ("--topic orders --topic orders:3", "--topic orders is given twice"),
            ("--topic orders:10000", "at most 9999 partitions"),
            ("--topic orders:0", "'orders:0' for '--topic <NAME:PARTITIONS>': expected a name and at least 1"),
            ("--config retention", "'retention' for '--config <KEY=VALUE>': expected a key and a value"),
        ];
        for (line, message) in cases {
            let error = serve(line).unwrap_err();
            assert!(error.contains(message), "{line}: {error}");
        }
    }
}
