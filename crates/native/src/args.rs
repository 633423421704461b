//! Parses the command line of `shore`.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use shore_base::NodeId;
use shore_broker::Durability;

pub const HELP: &str = "\
Serves a Kafka cluster over TCP.

Usage: shore serve [OPTION]...
       shore --help | --version

Options of serve:
  --port PORT             The port to listen on; 0 picks a free one [default: 9092]
  --listen ADDRESS        The address to listen on; can be repeated
                          [default: 127.0.0.1 and ::1]
  --advertise HOST:PORT   The address that clients are told to connect to
                          [default: localhost, or the address of --listen, and the port]
  --data DIR              Store the cluster in this directory instead of in memory. It can be the log
                          directory of an Apache Kafka cluster with one node
  --durability LEVEL      What acknowledged records survive: memory (nothing), written (a killed
                          process) or synced (a power loss)
                          [default: written with --data, memory without]
  --memory-ceiling BYTES  Without --data, the size of all logs; above it, the oldest segments are
                          deleted. With --data, the size of the cache. K, M and G are units
                          [default: 1G; with --data 256M]
  --brokers COUNT         Start a cluster of this many brokers, with the ids 1 to COUNT on consecutive ports
                          [default: 1, or as many as --data has]
  --broker ID:PORT        Start this broker; can be repeated
  --join HOST:PORT        Let the brokers of --broker join the cluster of this controller, for example of an
                          Apache Kafka cluster
  --controller-port PORT  Let brokers of other processes join this cluster, Apache Kafka's included: the
                          controllers listen on this port and the next ones
  --topic NAME:PARTITIONS Create this topic if it does not exist; can be repeated
  --actions -             Read actions from standard input, one a line, such as `kill-node node=2` or
                          `cut-link from=outside to=2`, and answer each with `ok` or `error: REASON`
  --config KEY=VALUE      Set a broker config, as in server.properties; can be repeated
  --help                  Print this
  --version               Print the version

Once clients can connect, it prints `shore ready: HOST:PORT cluster=ID data=memory` (or the directory).
With several brokers, it names the address of each, with commas between.
Ctrl-C and SIGTERM stop the cluster cleanly; a second one ends it at once.

Exit codes: 0 stopped cleanly, 1 the node cannot start or has crashed, 2 wrong command line, 3 cannot
listen, 4 cannot use the directory, 5 another process uses the directory, 130 ended by a second Ctrl-C.
";

#[derive(Debug, PartialEq)]
pub enum Command {
    Help,
    Version,
    Serve(Serve),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Serve {
    pub port: u16,
    /// Empty for localhost.
    pub listen: Vec<IpAddr>,
    pub advertise: Option<(String, u16)>,
    /// Empty for those that the directory has, or a single one.
    pub brokers: Vec<(NodeId, u16)>,
    /// The controller of another cluster, whose brokers these become.
    pub join: Option<(String, u16)>,
    /// The port of the first controller, if others may reach it.
    pub controller_port: Option<u16>,
    pub data: Option<PathBuf>,
    pub durability: Durability,
    pub memory_ceiling: u64,
    pub topics: Vec<(String, u32)>,
    pub configs: BTreeMap<String, String>,
    /// Whether standard input has actions.
    pub reads_actions: bool,
}

impl Serve {
    pub fn has_broker(&self, id: NodeId) -> bool {
        self.brokers.iter().any(|(broker, _)| *broker == id)
    }
}

/// The most brokers of a cluster. Larger ids belong to controllers.
const MAX_BROKERS: u16 = 100;

/// Parses the arguments, without the name of the program.
pub fn parse(args: impl IntoIterator<Item = String>) -> Result<Command, String> {
    let mut args = args.into_iter();
    match args.next().as_deref() {
        None | Some("--help" | "-h" | "help") => Ok(Command::Help),
        Some("--version" | "-V") => Ok(Command::Version),
        Some("serve") => parse_serve(args),
        Some(other) => Err(format!("there is no command `{other}`; try `shore serve`")),
    }
}

fn parse_serve(mut args: impl Iterator<Item = String>) -> Result<Command, String> {
    let (mut durability, mut memory_ceiling, mut count) = (None, None, None);
    let mut serve = Serve {
        port: 9092,
        listen: Vec::new(),
        advertise: None,
        brokers: Vec::new(),
        join: None,
        controller_port: None,
        data: None,
        durability: Durability::Memory,
        memory_ceiling: 0,
        topics: Vec::new(),
        configs: BTreeMap::new(),
        reads_actions: false,
    };
    while let Some(arg) = args.next() {
        let (flag, mut attached) = match arg.split_once('=') {
            Some((flag, value)) => (flag.to_owned(), Some(value.to_owned())),
            None => (arg, None),
        };
        if matches!(flag.as_str(), "--help" | "-h") {
            return Ok(Command::Help);
        }
        let mut value = || attached.take().or_else(|| args.next()).ok_or_else(|| format!("{flag} needs a value"));
        match flag.as_str() {
            "--port" => serve.port = parse_port(&value()?)?,
            "--listen" => serve.listen.push(parse_address(&value()?)?),
            "--advertise" => serve.advertise = Some(parse_host_port(&flag, &value()?)?),
            "--join" => serve.join = Some(parse_host_port(&flag, &value()?)?),
            "--controller-port" => serve.controller_port = Some(parse_port(&value()?)?),
            "--brokers" => count = Some(parse_count(&value()?)?),
            "--broker" => {
                let (id, port) = parse_broker(&value()?)?;
                if serve.has_broker(id) {
                    return Err(format!("--broker {id} is given twice"));
                }
                serve.brokers.push((id, port));
            }
            "--data" => serve.data = Some(PathBuf::from(value()?)),
            "--durability" => durability = Some(value()?.parse::<Durability>().map_err(|error| format!("--{error}"))?),
            "--memory-ceiling" => memory_ceiling = Some(parse_bytes(&value()?)?),
            "--actions" => match &*value()? {
                "-" => serve.reads_actions = true,
                other => return Err(format!("--actions takes -, which is standard input, not `{other}`")),
            },
            "--topic" => serve.topics.push(parse_topic(&value()?)?),
            "--config" => {
                let config = value()?;
                let (key, value) = config
                    .split_once('=')
                    .filter(|(key, _)| !key.is_empty())
                    .ok_or_else(|| format!("--config takes key=value, not `{config}`"))?;
                serve.configs.insert(key.to_owned(), value.to_owned());
            }
            _ => return Err(format!("there is no option `{flag}`; `shore --help` lists them")),
        }
    }
    match count {
        Some(_) if !serve.brokers.is_empty() => return Err("use either --brokers or --broker".to_owned()),
        Some(count) if serve.port != 0 && serve.port.checked_add(count - 1).is_none() => {
            return Err(format!("--port {} is too large for {count} brokers", serve.port));
        }
        Some(count) => {
            let port = |index| if serve.port == 0 { 0 } else { serve.port + index };
            serve.brokers = (0..count).map(|index| (NodeId(i32::from(index) + 1), port(index))).collect();
        }
        None => {}
    }
    if serve.join.is_some() && serve.brokers.is_empty() {
        return Err("--join needs --broker ID:PORT with an id that the cluster does not have".to_owned());
    }
    if serve.join.is_some() && serve.controller_port.is_some() {
        return Err("use either --join or --controller-port: a cluster that is joined has its controllers".to_owned());
    }
    let default = if serve.data.is_some() { Durability::Written } else { Durability::Memory };
    serve.durability = durability.unwrap_or(default);
    serve.memory_ceiling = memory_ceiling.unwrap_or(if serve.data.is_some() { 256 << 20 } else { 1 << 30 });
    if serve.data.is_none() && serve.durability != Durability::Memory {
        return Err("--durability written and synced need --data".to_owned());
    }
    Ok(Command::Serve(serve))
}

fn parse_port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("a port is a number from 0 to 65535, not `{text}`"))
}

fn parse_count(text: &str) -> Result<u16, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_BROKERS).contains(count));
    count.ok_or_else(|| format!("--brokers takes a number from 1 to {MAX_BROKERS}, not `{text}`"))
}

fn parse_broker(text: &str) -> Result<(NodeId, u16), String> {
    let (id, port) = text.split_once(':').ok_or_else(|| format!("--broker takes id:port, not `{text}`"))?;
    let id = id.parse().ok().filter(|id| (0..=MAX_BROKERS).contains(id));
    let id = id.ok_or_else(|| format!("the id of a broker is a number from 0 to {MAX_BROKERS}, not `{text}`"))?;
    Ok((NodeId(id.into()), parse_port(port)?))
}

fn parse_address(text: &str) -> Result<IpAddr, String> {
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    match bare {
        "localhost" => Ok(IpAddr::from([127, 0, 0, 1])),
        _ => bare.parse().map_err(|_| format!("--listen takes an IP address, not `{text}`")),
    }
}

fn parse_host_port(flag: &str, text: &str) -> Result<(String, u16), String> {
    let wrong = || format!("{flag} takes host:port, not `{text}`");
    let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
    let host = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    let port = port.parse().ok().filter(|&port| port != 0).ok_or_else(wrong)?;
    if host.is_empty() { Err(wrong()) } else { Ok((host.to_owned(), port)) }
}

fn parse_bytes(text: &str) -> Result<u64, String> {
    let wrong = || format!("a size is a number with an optional K, M or G, not `{text}`");
    let (digits, shift) = match text.as_bytes().last() {
        Some(b'k' | b'K') => (&text[..text.len() - 1], 10),
        Some(b'm' | b'M') => (&text[..text.len() - 1], 20),
        Some(b'g' | b'G') => (&text[..text.len() - 1], 30),
        _ => (text, 0),
    };
    let number: u64 = digits.parse().map_err(|_| wrong())?;
    number.checked_mul(1 << shift).ok_or_else(wrong)
}

fn parse_topic(text: &str) -> Result<(String, u32), String> {
    let (name, partitions) = text.rsplit_once(':').unwrap_or((text, "1"));
    match partitions.parse() {
        Ok(partitions) if partitions > 0 && !name.is_empty() => Ok((name.to_owned(), partitions)),
        _ => Err(format!("--topic takes name:partitions, not `{text}`")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn serve(line: &str) -> Result<Serve, String> {
        match parse(format!("serve {line}").split_whitespace().map(str::to_owned))? {
            Command::Serve(serve) => Ok(serve),
            other => panic!("{line} is not a serve: {other:?}"),
        }
    }

    #[test]
    fn every_option_is_read() {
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
    fn errors_name_the_wrong_value() {
        let cases = [
            ("--port 70000", "a port is a number from 0 to 65535, not `70000`"),
            ("--port", "--port needs a value"),
            ("--prot 1", "there is no option `--prot`; `shore --help` lists them"),
            ("--listen example.org", "--listen takes an IP address, not `example.org`"),
            ("--advertise example.org", "--advertise takes host:port, not `example.org`"),
            ("--advertise :9092", "--advertise takes host:port, not `:9092`"),
            ("--durability disk", "--durability is memory, written or synced, not `disk`"),
            ("--durability synced", "--durability written and synced need --data"),
            ("--memory-ceiling 1T", "a size is a number with an optional K, M or G, not `1T`"),
            ("--brokers 0", "--brokers takes a number from 1 to 100, not `0`"),
            ("--brokers 3 --port 65534", "--port 65534 is too large for 3 brokers"),
            ("--brokers 3 --broker 1:9092", "use either --brokers or --broker"),
            ("--join localhost:9093", "--join needs --broker ID:PORT with an id that the cluster does not have"),
            ("--broker 1", "--broker takes id:port, not `1`"),
            ("--broker 101:9092", "the id of a broker is a number from 0 to 100, not `101:9092`"),
            ("--broker 1:9092 --broker 1:9093", "--broker 1 is given twice"),
            ("--actions faults", "--actions takes -, which is standard input, not `faults`"),
            ("--topic orders:0", "--topic takes name:partitions, not `orders:0`"),
            ("--config retention", "--config takes key=value, not `retention`"),
        ];
        for (line, message) in cases {
            assert_eq!(serve(line).unwrap_err(), message, "{line}");
        }
    }
}
