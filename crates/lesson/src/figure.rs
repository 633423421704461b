//! The figures that a page of a lesson can show in place of the brokers.

use serde::{Deserialize, Serialize};
use shore_view::message::{FlowFocus, SequenceFilter};
use shore_wire::api::ApiKey;

/// A large drawing of the running cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Figure {
    /// Who reads each partition over time, in all groups.
    Rebalances,
    /// The current and the target assignment of a group with the consumer protocol.
    Assignment(String),
    /// A sequence diagram of requests and responses.
    Sequence(SequenceFilter),
    /// The segment files of a topic's first partition.
    Segments(String),
    /// The bytes of a topic's newest value in each format.
    Bytes(String),
    /// A subject of the schema registry.
    Subject(String),
    /// The writer and reader schemas of the clients.
    Schemas,
    /// The Flow view.
    Flow(FlowFocus),
    Security(SecurityPart),
}

/// A table of the Security screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SecurityPart {
    Listeners,
    Users,
    Acls,
    Quotas,
}

/// Whether a callout can name this part of a figure, as `figure:NAME`.
pub(crate) fn is_part(name: &str) -> bool {
    ["lost", "retry", "log", "response", "deleted", "oldest", "active", "stream-time", "arrival", "dropped"]
        .contains(&name)
        || ["plain", "avro", "protobuf", "json", "compatibility", "difference", "rejection"].contains(&name)
        || ["listeners", "users", "acls", "quotas"].contains(&name)
        || ApiKey::ALL.iter().any(|api| api.name() == name)
}

impl Figure {
    /// `None` stands for the brokers.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        match words[..] {
            ["none"] => Ok(None),
            ["flow"] => Ok(Some(Self::Flow(FlowFocus::Cluster))),
            ["flow", id] => Ok(Some(Self::Flow(FlowFocus::Operators(id.to_owned())))),
            ["flow", id, "time"] => Ok(Some(Self::Flow(FlowFocus::Time(id.to_owned(), 0)))),
            ["flow", id, "tasks"] => Ok(Some(Self::Flow(FlowFocus::Tasks(id.to_owned())))),
            ["schemas"] => Ok(Some(Self::Schemas)),
            ["security", "listeners"] => Ok(Some(Self::Security(SecurityPart::Listeners))),
            ["security", "users"] => Ok(Some(Self::Security(SecurityPart::Users))),
            ["security", "acls"] => Ok(Some(Self::Security(SecurityPart::Acls))),
            ["security", "quotas"] => Ok(Some(Self::Security(SecurityPart::Quotas))),
            ["rebalances"] => Ok(Some(Self::Rebalances)),
            ["assignment", group] => Ok(Some(Self::Assignment(group.to_owned()))),
            ["segments", topic] => Ok(Some(Self::Segments(topic.to_owned()))),
            ["bytes", topic] => Ok(Some(Self::Bytes(topic.to_owned()))),
            ["subject", name] => Ok(Some(Self::Subject(name.to_owned()))),
            ["sequence", ref options @ ..] => Ok(Some(Self::Sequence(parse_sequence(options)?))),
            _ => Err(
                "write none, flow, rebalances, schemas, \"assignment GROUP\", \"segments TOPIC\", \"bytes TOPIC\", \
                      \"subject NAME\", \"security acls\" or \"sequence from=shop api=Produce last=3\""
                    .to_owned(),
            ),
        }
    }
}

fn parse_sequence(options: &[&str]) -> Result<SequenceFilter, String> {
    let api_key = |name: &str| {
        let api = ApiKey::ALL.iter().find(|api| api.name() == name);
        api.map(|api| api.key()).ok_or_else(|| format!("there is no API \"{name}\""))
    };
    let mut filter = SequenceFilter { senders: Vec::new(), apis: Vec::new(), count: 4, is_one_per_sender: false };
    for option in options {
        match option.split_once('=') {
            Some(("from", names)) => filter.senders = names.split(',').map(str::to_owned).collect(),
            Some(("api", names)) => filter.apis = names.split(',').map(api_key).collect::<Result<_, _>>()?,
            Some(("last", "each")) => filter.is_one_per_sender = true,
            Some(("last", count)) => {
                let count = count.parse().ok().filter(|count| (1..=SequenceFilter::MAX_COUNT).contains(count));
                filter.count = count.ok_or_else(|| {
                    format!("last takes \"each\" or a number from 1 to {}", SequenceFilter::MAX_COUNT)
                })?;
            }
            _ => return Err(format!("a sequence has no option \"{option}\"; it has from, api and last")),
        }
    }
    Ok(filter)
}
