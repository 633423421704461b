//! What the visitor has selected, and its form in the URL.

use std::rc::Rc;

use shore_view::message::RecordId;

/// The content of the panel.
#[derive(Clone, Debug, PartialEq)]
pub enum Selection {
    /// The controllers.
    Quorum,
    Node {
        id: i32,
    },
    Topic {
        name: Rc<str>,
    },
    Partition {
        topic: Rc<str>,
        partition: i32,
    },
    Batch {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    /// `offset` is that of a single record.
    Record {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    /// A record of the ledger, which may be in no log.
    Sent {
        id: RecordId,
    },
    Exchange {
        id: u64,
    },
    Producer {
        name: Rc<str>,
    },
    Group {
        id: Rc<str>,
    },
    Member {
        group: Rc<str>,
        name: Rc<str>,
    },
    Transaction {
        id: Rc<str>,
    },
}

impl Selection {
    /// The topic that the selection belongs to.
    pub fn topic(&self) -> Option<&Rc<str>> {
        match self {
            Self::Topic { name } => Some(name),
            Self::Partition { topic, .. } | Self::Batch { topic, .. } | Self::Record { topic, .. } => Some(topic),
            _ => None,
        }
    }

    /// The partition that the selection belongs to.
    pub fn partition(&self) -> Option<(&Rc<str>, i32)> {
        match self {
            Self::Partition { topic, partition }
            | Self::Batch { topic, partition, .. }
            | Self::Record { topic, partition, .. } => Some((topic, *partition)),
            _ => None,
        }
    }

    /// The selection as a URL parameter. `None` for what does not survive a reload.
    pub fn to_url_param(&self) -> Option<String> {
        Some(match self {
            Self::Quorum => "controllers".to_owned(),
            Self::Node { id } => format!("node/{id}"),
            Self::Topic { name } => format!("topic/{name}"),
            Self::Partition { topic, partition } => format!("partition/{topic}/{partition}"),
            Self::Batch { topic, partition, offset } => format!("batch/{topic}/{partition}/{offset}"),
            Self::Record { topic, partition, offset } => format!("record/{topic}/{partition}/{offset}"),
            Self::Producer { name } => format!("producer/{name}"),
            Self::Group { id } => format!("group/{id}"),
            Self::Member { group, name } => format!("member/{group}/{name}"),
            Self::Transaction { id } => format!("transaction/{id}"),
            Self::Exchange { .. } | Self::Sent { .. } => return None,
        })
    }

    /// Parses the output of [`Selection::to_url_param`].
    pub fn from_url_param(text: &str) -> Option<Self> {
        let (kind, name) = text.split_once('/').unwrap_or((text, ""));
        let mut parts = name.split('/');
        let topic: Rc<str> = parts.next()?.into();
        Some(match kind {
            "controllers" => Self::Quorum,
            "node" => Self::Node { id: name.parse().ok()? },
            "topic" => Self::Topic { name: topic },
            "partition" => Self::Partition { topic, partition: parts.next()?.parse().ok()? },
            "batch" => {
                Self::Batch { topic, partition: parts.next()?.parse().ok()?, offset: parts.next()?.parse().ok()? }
            }
            "record" => {
                Self::Record { topic, partition: parts.next()?.parse().ok()?, offset: parts.next()?.parse().ok()? }
            }
            "producer" => Self::Producer { name: name.into() },
            "group" => Self::Group { id: name.into() },
            "member" => {
                let (group, name) = name.rsplit_once('/')?;
                Self::Member { group: group.into(), name: name.into() }
            }
            "transaction" => Self::Transaction { id: name.into() },
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selections_round_trip_through_url_params() {
        let record = Selection::Record { topic: "orders".into(), partition: 2, offset: 70 };
        for (param, selection) in [
            ("controllers", Selection::Quorum),
            ("node/2", Selection::Node { id: 2 }),
            ("topic/orders", Selection::Topic { name: "orders".into() }),
            ("partition/orders/2", Selection::Partition { topic: "orders".into(), partition: 2 }),
            ("batch/orders/2/70", Selection::Batch { topic: "orders".into(), partition: 2, offset: 70 }),
            ("record/orders/2/70", record),
            ("producer/web shop", Selection::Producer { name: "web shop".into() }),
            ("group/eu/billing", Selection::Group { id: "eu/billing".into() }),
            ("member/eu/billing/billing-1", Selection::Member { group: "eu/billing".into(), name: "billing-1".into() }),
            ("transaction/bank", Selection::Transaction { id: "bank".into() }),
        ] {
            assert_eq!(selection.to_url_param().as_deref(), Some(param));
            assert_eq!(Selection::from_url_param(param), Some(selection));
        }
        for invalid in ["", "node/one", "partition/orders", "record/orders/2/x", "member/billing", "something/else"] {
            assert_eq!(Selection::from_url_param(invalid), None, "{invalid}");
        }
    }
}
