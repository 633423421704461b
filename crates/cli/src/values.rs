//! Parses the values of single options. clap puts the option and the invalid value in front of these errors.

use std::net::IpAddr;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use shore_base::NodeId;
use shore_broker::Durability;
use shore_tools::rest::Credentials;

/// The maximum number of brokers in a cluster. Larger ids belong to controllers.
const MAX_BROKERS: u16 = 100;

#[derive(Clone)]
pub enum ListenAddress {
    Ip(IpAddr),
    Name(String),
}

impl ListenAddress {
    pub fn ip(&self) -> Option<IpAddr> {
        match self {
            Self::Ip(ip) => Some(*ip),
            Self::Name(_) => None,
        }
    }

    pub fn name(&self) -> Option<&str> {
        match self {
            Self::Ip(_) => None,
            Self::Name(name) => Some(name),
        }
    }
}

pub fn durability_parser() -> impl TypedValueParser<Value = Durability> {
    PossibleValuesParser::new(["memory", "written", "synced"]).try_map(|level| level.parse::<Durability>())
}

pub(crate) fn parse_port(text: &str) -> Result<u16, &'static str> {
    text.parse().map_err(|_| "expected a port from 0 to 65535")
}

pub(crate) fn parse_credentials(text: &str) -> Result<Credentials, &'static str> {
    let (user, password) = text
        .split_once(':')
        .filter(|(_, password)| !password.is_empty())
        .ok_or("--http-auth needs a user and a password, such as admin:secret")?;
    Ok(Credentials { user: user.to_owned(), password: password.to_owned() })
}

pub(crate) fn parse_count(text: &str) -> Result<u16, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_BROKERS).contains(count));
    count.ok_or_else(|| format!("expected a number from 1 to {MAX_BROKERS}"))
}

pub(crate) fn parse_broker(text: &str) -> Result<(NodeId, u16), String> {
    let (id, port) = text.split_once(':').ok_or("expected an id and a port, such as 1:9092")?;
    let id = id.parse().ok().filter(|id| (0..=MAX_BROKERS).contains(id));
    let id = id.ok_or_else(|| format!("expected a broker id from 0 to {MAX_BROKERS}"))?;
    Ok((NodeId(id.into()), parse_port(port)?))
}

pub(crate) fn parse_address(text: &str) -> Result<ListenAddress, &'static str> {
    match strip_brackets(text) {
        "" => Err("expected an IP address"),
        "localhost" => Ok(ListenAddress::Ip([127, 0, 0, 1].into())),
        address => Ok(address.parse().map_or_else(|_| ListenAddress::Name(address.to_owned()), ListenAddress::Ip)),
    }
}

pub(crate) fn parse_host_port(text: &str) -> Result<(String, u16), &'static str> {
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

pub(crate) fn parse_bytes(text: &str) -> Result<u64, &'static str> {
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

pub(crate) fn parse_topic(text: &str) -> Result<(String, u32), &'static str> {
    let (name, partitions) = text.split_once(':').unwrap_or((text, "1"));
    match partitions.parse() {
        // As in Apache Kafka, the topic and its partitions must fit into one batch of 10,000 metadata records.
        Ok(10_000..) => Err("a new topic has at most 9999 partitions; add more later with `topics --alter`"),
        Ok(partitions) if partitions > 0 && !name.is_empty() => Ok((name.to_owned(), partitions)),
        _ => Err("expected a name and at least 1 partition, such as orders:3"),
    }
}

pub(crate) fn parse_config(text: &str) -> Result<(String, String), &'static str> {
    let config = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = config.ok_or("--config needs a key and a value, such as num.partitions=3")?;
    Ok((key.to_owned(), value.to_owned()))
}
