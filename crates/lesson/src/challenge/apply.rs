//! Writes the script that turns one set-up into another.
//!
//! All clients stop during the script, as in a maintenance window. So a run tests the new set-up, and not the order in
//! which the learner has made the changes.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Collect, Duration};
use shore_sim::{
    Action, AdminAction, ClientAction, ClientSpec, ClockAction, ConnectAction, ScriptLine, TerminalAction,
};

use super::change::{Change, Setting, Settings, acl_of, changes_between, partition_count};

/// The time for clients to stop, or for new replicas to catch up.
const PHASE_TIME: Duration = Duration::from_secs(1);
/// The time for one change.
const CHANGE_TIME: Duration = Duration::from_millis(200);
/// Members learn of a rebalance with their next heartbeat, and a cooperative rebalance has two rounds.
const REBALANCE_TIME: Duration = Duration::from_secs(7);
const TERMINAL: u32 = 1;

pub(super) fn script(start: &Settings, target: &Settings) -> Vec<ScriptLine> {
    let is_producer = |client: &ClientSpec| matches!(client, ClientSpec::Producer(_));
    let stop = |client: ClientSpec| Action::Client(client.name().to_owned(), ClientAction::Stop);
    let (old_producers, old_consumers): (Vec<_>, Vec<_>) = clients(start).partition(is_producer);
    let (producers, consumers): (Vec<_>, Vec<_>) = clients(target).partition(is_producer);
    let mut script = Script::default();
    script.add(old_producers.into_iter().map(stop), PHASE_TIME);
    script.add(old_consumers.into_iter().map(stop), PHASE_TIME);
    let remaining = delete_shrunk_topics(start, target, &mut script);
    // A topology is tested from the first input record on.
    let resets = applications(start).into_iter().map(|group| Change {
        setting: Setting::DeletedOffsets { group },
        from: None,
        to: None,
    });
    for action in changes_between(&remaining, target).into_iter().chain(resets).filter_map(action_for) {
        let is_command = matches!(action, Action::Terminal(_));
        script.add([action], CHANGE_TIME);
        script
            .add(is_command.then_some(Action::Terminal(TerminalAction::Close { terminal: TERMINAL })), Duration::ZERO);
    }
    script.at += PHASE_TIME;
    script.add(consumers.into_iter().map(Action::Add), REBALANCE_TIME);
    script.add(changes_between(start, target).into_iter().filter_map(connector_action), REBALANCE_TIME);
    script.add(producers.into_iter().map(Action::Add), PHASE_TIME);
    // This action has no effect, but makes the script include the last wait.
    script.add([Action::Clock(ClockAction::Resume)], Duration::ZERO);
    script.lines
}

/// The ids of the Kafka Streams applications.
pub(super) fn applications(settings: &Settings) -> BTreeSet<String> {
    let instances = clients(settings).filter(|client| matches!(client, ClientSpec::Streams(_)));
    instances.filter_map(|client| client.group().map(str::to_owned)).collect_set()
}

pub(super) fn clients(settings: &Settings) -> impl Iterator<Item = ClientSpec> {
    let actions = settings.iter().filter(|(setting, _)| matches!(setting, Setting::Client { .. }));
    actions.filter_map(|(_, action)| match action.parse() {
        Ok(Action::Add(client)) => Some(client),
        _ => None,
    })
}

#[derive(Default)]
struct Script {
    lines: Vec<ScriptLine>,
    at: Duration,
}

impl Script {
    /// Adds actions, and waits after them if there are any.
    fn add(&mut self, actions: impl IntoIterator<Item = Action>, wait: Duration) {
        let at = self.at;
        for action in actions {
            self.lines.push(ScriptLine::new(at, action));
            self.at = at + wait;
        }
    }
}

/// Kafka cannot remove partitions, so such a topic is deleted and created again. Returns the settings that remain.
fn delete_shrunk_topics(start: &Settings, target: &Settings, script: &mut Script) -> Settings {
    let mut remaining = start.clone();
    for setting in start.keys() {
        if let Setting::Topic { topic } = setting
            && partition_count(target, topic) < partition_count(start, topic)
        {
            script.add([Action::Admin(AdminAction::DeleteTopic { name: topic.clone() })], CHANGE_TIME);
            remaining.retain(|other, _| other != setting && other.owner().as_ref() != Some(setting));
        }
    }
    remaining
}

/// Uses Kafka's tools for the changes that have no action.
fn action_for(Change { setting, from, to }: Change) -> Option<Action> {
    Some(match setting {
        Setting::Topic { topic } if from.is_some() => {
            Action::Admin(AdminAction::CreatePartitions { topic, total: to?.parse().ok()? })
        }
        Setting::Topic { topic } => {
            let partitions = to?.parse().ok()?;
            Action::Admin(AdminAction::create_topic(&topic, partitions, -1, BTreeMap::new()))
        }
        Setting::Replicas { topic, partition } => {
            let replicas = to?.split(',').filter_map(|broker| broker.parse().ok()).collect();
            Action::Admin(AdminAction::Reassign { topic, partition, replicas })
        }
        Setting::TopicConfig { topic, name } => Action::Admin(match to {
            Some(value) => AdminAction::AlterConfigs { topic, config: [(name, value)].into(), reset: Vec::new() },
            None => AdminAction::AlterConfigs { topic, config: BTreeMap::new(), reset: vec![name] },
        }),
        Setting::GroupConfig { group, name } => Action::Admin(match to {
            Some(value) => AdminAction::ConfigureGroup { group, config: [(name, value)].into(), reset: Vec::new() },
            None => AdminAction::ConfigureGroup { group, config: BTreeMap::new(), reset: vec![name] },
        }),
        Setting::BrokerConfig { broker, name } => {
            let config = [(name, to?)].into();
            Action::Admin(AdminAction::ConfigureBrokers { broker: broker.parse().ok(), config, reset: Vec::new() })
        }
        Setting::DeletedOffsets { group } => {
            command("kafka-consumer-groups", &format!("--delete --group {}", quote(&group)))
        }
        Setting::Offset { group, topic, partition } => {
            let target = format!("--group {} --topic {topic}:{partition}", quote(&group));
            command("kafka-consumer-groups", &format!("--reset-offsets {target} --to-offset {} --execute", to?))
        }
        Setting::Acl { action } if to.is_some() => Action::add_acl(&acl_of(&action)?),
        Setting::Acl { action } => Action::remove_acl(&acl_of(&action)?),
        Setting::Connector { .. } | Setting::Client { .. } => return None,
    })
}

fn connector_action(Change { setting, to, .. }: Change) -> Option<Action> {
    let Setting::Connector { name } = setting else { return None };
    to.map_or(Some(Action::Connect(ConnectAction::Delete { name })), |action| action.parse().ok())
}

fn command(tool: &str, options: &str) -> Action {
    let line = format!("{tool} --bootstrap-server localhost:9092 {options}");
    Action::Terminal(TerminalAction::Type { terminal: TERMINAL, line })
}

fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
