//! A set-up as a list of settings, and the changes between two set-ups.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use shore_base::{Collect, SmallMap};
use shore_sim::Action;
use shore_sim::settings::{Origin, SETTINGS};
use shore_wire::security::acl::{Acl, PatternType, Permission};

/// A setting whose value differs from the start state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The changed setting.
    pub setting: Setting,
    /// `None` if the start state does not have the setting.
    pub from: Option<String>,
    /// `None` if the learner has removed the setting.
    pub to: Option<String>,
}

/// A part of a set-up. Changes are applied in this order. Browsers store them, so append new variants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Setting {
    /// A dynamic config. An empty `broker` stands for all brokers.
    BrokerConfig {
        broker: String,
        name: String,
    },
    /// The value is the number of partitions.
    Topic {
        topic: String,
    },
    /// The value is a list of brokers, such as `1,3,5`.
    Replicas {
        topic: String,
        partition: i32,
    },
    TopicConfig {
        topic: String,
        name: String,
    },
    /// The committed offsets of a group were deleted. The value is empty.
    DeletedOffsets {
        group: String,
    },
    /// The value is the offset to which a group was reset.
    Offset {
        group: String,
        topic: String,
        partition: i32,
    },
    /// The value is the action that adds the client.
    Client {
        name: String,
    },
    GroupConfig {
        group: String,
        name: String,
    },
    /// The value is the action that creates the connector.
    Connector {
        name: String,
    },
    /// `action` is the `add-acl` for one operation. The value is empty.
    Acl {
        action: String,
    },
}

pub(super) type Settings = SmallMap<Setting, String>;

/// A line of a change on the page: "acks from 1 to **all**".
#[derive(Debug, PartialEq, Eq)]
pub struct Difference {
    /// The words before the value.
    pub lead: String,
    /// The new value, or what was done.
    pub value: String,
}

pub(super) fn changes_between(start: &Settings, current: &Settings) -> Vec<Change> {
    let is_of_deleted_topic = |setting: &Setting| setting.owner().is_some_and(|topic| !current.contains_key(&topic));
    let all: BTreeSet<&Setting> = start.keys().chain(current.keys()).collect_set();
    let change = |setting: &Setting| Change {
        setting: setting.clone(),
        from: start.get(setting).cloned(),
        to: current.get(setting).cloned(),
    };
    let relevant = all.into_iter().filter(|setting| !is_of_deleted_topic(setting));
    relevant.map(change).filter(|change| change.from != change.to).collect()
}

/// The set-up after some changes. Leaves out the settings of topics and partitions that it does not have.
pub(super) fn with_changes(start: &Settings, changes: &[Change]) -> Settings {
    let mut settings = start.clone();
    for Change { setting, to, .. } in changes {
        match to {
            Some(value) => settings.insert(setting.clone(), value.clone()),
            None => settings.remove(setting),
        };
    }
    let exists = |setting: &Setting| match setting {
        Setting::Replicas { topic, partition } | Setting::Offset { topic, partition, .. } => {
            *partition < partition_count(&settings, topic)
        }
        Setting::TopicConfig { topic, .. } => partition_count(&settings, topic) > 0,
        _ => true,
    };
    settings.clone().into_iter().filter(|(setting, _)| exists(setting)).collect_small_map()
}

/// 0 without the topic.
pub(super) fn partition_count(settings: &Settings, topic: &str) -> i32 {
    settings.get(&Setting::Topic { topic: topic.to_owned() }).and_then(|count| count.parse().ok()).unwrap_or(0)
}

impl Setting {
    /// The topic that this setting is a part of.
    pub(super) fn owner(&self) -> Option<Self> {
        match self {
            Self::Replicas { topic, .. } | Self::TopicConfig { topic, .. } | Self::Offset { topic, .. } => {
                Some(Self::Topic { topic: topic.clone() })
            }
            _ => None,
        }
    }
}

impl Change {
    /// Names what has changed, in CommonMark.
    pub fn title(&self) -> String {
        match &self.setting {
            Setting::BrokerConfig { broker, name } if broker.is_empty() => format!("`{name}` of all brokers"),
            Setting::BrokerConfig { broker, name } => format!("`{name}` of broker {broker}"),
            Setting::Topic { topic } => format!("Partitions of `{topic}`"),
            Setting::Replicas { topic, partition } => format!("Brokers of `{topic}-{partition}`"),
            Setting::TopicConfig { topic, name } => format!("`{name}` of `{topic}`"),
            Setting::GroupConfig { group, name } => format!("`{name}` of `{group}`"),
            Setting::DeletedOffsets { group } => format!("Offsets of `{group}`"),
            Setting::Offset { group, topic, partition } => format!("Offset of `{group}` in `{topic}-{partition}`"),
            Setting::Connector { name } => format!("Connector `{name}`"),
            Setting::Client { name } => format!("Client `{name}`"),
            Setting::Acl { action } => acl_of(action).as_ref().map(acl_title).unwrap_or_default(),
        }
    }

    /// What [`Self::differences`] only mentions: the changed code of an application, or the config of a new connector.
    pub fn listing(&self) -> Option<String> {
        let fields = |action: &Option<String>| Some(action.as_ref()?.parse::<Action>().ok()?.fields());
        let from = fields(&self.from).unwrap_or_default();
        let to = fields(&self.to)?;
        match self.setting {
            Setting::Client { .. } if to.get("source") != from.get("source") => to.get("source").cloned(),
            Setting::Connector { .. } if from.is_empty() => {
                let lines =
                    to.iter().filter_map(|(name, value)| Some(format!("{}={value}\n", name.strip_prefix("config.")?)));
                Some(lines.collect())
            }
            _ => None,
        }
    }

    /// One line, or one for each changed setting of a client.
    pub fn differences(&self) -> Vec<Difference> {
        let done = |what: &str| vec![Difference { lead: String::new(), value: what.to_owned() }];
        match (&self.setting, &self.from, &self.to) {
            (Setting::Client { .. } | Setting::Connector { .. }, Some(from), Some(to)) => client_differences(from, to),
            (Setting::Client { .. } | Setting::Connector { .. } | Setting::Acl { .. }, None, _) => done("added"),
            (Setting::Client { .. } | Setting::Connector { .. } | Setting::Acl { .. }, _, None) => done("removed"),
            (Setting::DeletedOffsets { .. }, ..) | (Setting::Topic { .. } | Setting::Replicas { .. }, _, None) => {
                done("deleted")
            }
            (_, from, to) => vec![Difference::new("", from.as_ref(), to.as_ref())],
        }
    }
}

/// The ACL of a [`Setting::Acl`].
pub(super) fn acl_of(action: &str) -> Option<Acl> {
    let Ok(Action::Security(action)) = action.parse() else { return None };
    action.acls().ok()?.pop()
}

pub(crate) fn acl_title(acl: &Acl) -> String {
    let verb = if acl.permission == Permission::Deny { "Deny" } else { "Allow" };
    let kind = acl.resource_type.label().to_lowercase();
    let prefix = if acl.pattern_type == PatternType::Prefixed { "prefix " } else { "" };
    format!("{verb} `{}` {} on {kind} {prefix}`{}`", acl.principal, acl.operation.tool_name(), acl.resource_name)
}

pub(crate) fn client_differences(from: &str, to: &str) -> Vec<Difference> {
    let fields = |action: &str| {
        let mut fields = action.parse::<Action>().map(|action| action.fields()).unwrap_or_default();
        // Without the field `commit`, a consumer has no default time of committing: it depends on `auto-commit`.
        if let Some(interval) = fields.get("auto-commit") {
            let time = if interval == "off" && !fields.contains_key("commit-every") { "never" } else { "periodic" };
            fields.entry("commit".to_owned()).or_insert_with(|| time.to_owned());
        }
        fields
    };
    let from = fields(from);
    let to = fields(to);
    let names: BTreeSet<&String> = from.keys().chain(to.keys()).collect_set();
    let changed = names.into_iter().filter(|name| from.get(*name) != to.get(*name));
    let difference = |name: &String| match name.as_str() {
        "source" => Difference { lead: "code ".to_owned(), value: "changed".to_owned() },
        _ => Difference::new(&format!("{} ", config_name(name)), from.get(name), to.get(name)),
    };
    changed.map(difference).collect()
}

/// Kafka's name for a field of a client's action, where it has one.
fn config_name(field: &str) -> &str {
    let config = SETTINGS.iter().find(|setting| setting.field == field && setting.origin != Origin::Application);
    config.map_or(field.trim_start_matches("config."), |setting| setting.name)
}

impl Difference {
    fn new(prefix: &str, from: Option<&String>, to: Option<&String>) -> Self {
        let from = from.map_or("set".to_owned(), |from| format!("from {from}"));
        Self { lead: format!("{prefix}{from} to "), value: to.map_or("the default", String::as_str).to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn never_committing_is_not_called_the_default() {
        let never = "add-consumer group=g topics=t auto-commit=off";
        let differences = client_differences(&format!("{never} commit=before"), never);
        assert_eq!(differences.iter().map(|it| it.value.as_str()).collect::<Vec<_>>(), ["never"]);
    }
}
