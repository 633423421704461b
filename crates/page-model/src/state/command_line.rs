//! The commands of Kafka's tools that do the same as the page's dialogs.

use std::collections::BTreeMap;

use shore_base::Random;
use shore_client::GroupProtocol;
use shore_sim::settings::ConfigValue;
use shore_sim::{
    Action, AdminAction, ClientSpec, ConnectAction, ConsumerSpec, ProducerSpec, RecordSpec, SecurityAction,
};

/// The command line that does the same as the action. `None` if no tool does.
pub fn equivalent(action: &Action) -> Option<String> {
    match action {
        Action::Admin(action) => admin(action),
        Action::Security(action @ SecurityAction::AddAcl { .. }) => {
            Some(format!("{} --bootstrap-server localhost:9092", action.acls().ok()?.first()?.add_command()))
        }
        Action::Connect(ConnectAction::Put { name, config }) => {
            Some(curl(&shore_connect::put_config_request(name, config)))
        }
        Action::Connect(ConnectAction::Delete { name }) => Some(curl(&shore_connect::request("DELETE", name, ""))),
        Action::Connect(ConnectAction::Sql { text }) => Some(psql(text)),
        // The console producer cannot choose a partition.
        Action::Send(record) if record.partition.is_none() => Some(send(record)),
        Action::Add(client) | Action::Restart(client) => match client {
            // The tool would need a file with the client's security configs.
            _ if client.login().is_some_and(|login| *login != shore_sim::Login::default()) => None,
            ClientSpec::Producer(producer) if producer.format.is_none() => Some(produce(producer).configs(client).0),
            ClientSpec::Consumer(consumer) if consumer.schema.is_none() => Some(consume(consumer).configs(client).0),
            _ => None,
        },
        _ => None,
    }
}

/// The command that prints an object of a bucket.
pub fn print_object(bucket: &str, key: &str) -> String {
    format!("aws s3 cp {} -", quote(&format!("s3://{bucket}/{key}")))
}

fn curl(request: &shore_app::HttpRequest) -> String {
    let command = format!("curl -X {} localhost:{}{}", request.method, shore_connect::PORT, request.path);
    if request.body.is_empty() {
        return command;
    }
    let body: Vec<&str> = str::from_utf8(&request.body).unwrap_or_default().lines().map(str::trim).collect();
    format!("{command} -H 'Content-Type: application/json' -d {}", quote(&body.join(" ")))
}

/// SQL has many single quotes, so double quotes are easier to read.
fn psql(text: &str) -> String {
    if text.contains(['"', '$', '`', '\\', '!']) {
        format!("psql -c {}", quote(text))
    } else {
        format!("psql -c \"{text}\"")
    }
}

fn admin(action: &AdminAction) -> Option<String> {
    Some(match action {
        AdminAction::CreateTopic { assignment, .. } if !assignment.is_empty() => return None,
        AdminAction::CreateTopic { name, partitions, replication, config, .. } => {
            let name = if name.is_empty() { "NAME" } else { name };
            let mut command = Tool::new("topics").flag("create").option("topic", name);
            for (option, count) in [("partitions", *partitions), ("replication-factor", i32::from(*replication))] {
                command = if count < 0 { command } else { command.option(option, count) };
            }
            config.iter().fold(command, |command, (key, value)| command.option("config", format!("{key}={value}"))).0
        }
        AdminAction::DeleteTopic { name } => Tool::new("topics").flag("delete").option("topic", name).0,
        AdminAction::CreatePartitions { topic, total } => {
            Tool::new("topics").flag("alter").option("topic", topic).option("partitions", total).0
        }
        AdminAction::AlterConfigs { topic, config, reset } => alter_configs("topic", topic, config, reset)?,
        AdminAction::ConfigureGroup { group, config, reset } => alter_configs("group", group, config, reset)?,
        AdminAction::DeleteRecords { topic, partition, offset } => {
            let json = format!(
                r#"{{"version":1,"partitions":[{{"topic":"{topic}","partition":{partition},"offset":{offset}}}]}}"#
            );
            let command = Tool::new("delete-records").option("offset-json-file", "offsets.json");
            format!("echo {} > offsets.json\n{}", quote(&json), command.0)
        }
        AdminAction::Reassign { topic, partition, replicas } => {
            let json = format!(
                r#"{{"version":1,"partitions":[{{"topic":"{topic}","partition":{partition},"replicas":{replicas:?}}}]}}"#
            );
            let command =
                Tool::new("reassign-partitions").flag("execute").option("reassignment-json-file", "move.json");
            format!("echo {} > move.json\n{}", quote(&json), command.0)
        }
        AdminAction::ResetOffsets { group, topic, offset } => {
            let command =
                Tool::new("consumer-groups").flag("reset-offsets").option("group", group).option("topic", topic);
            let command = match offset {
                -2 => command.flag("to-earliest"),
                -1 => command.flag("to-latest"),
                _ => command.option("to-offset", offset),
            };
            command.flag("execute").0
        }
        AdminAction::SetOffsets { group, topic, offset } => {
            // The tool takes one offset for all the partitions that it is given.
            let (partition, offset) = offset.first_key_value().filter(|_| offset.len() == 1)?;
            let command = Tool::new("consumer-groups").flag("reset-offsets").option("group", group);
            command.option("topic", format!("{topic}:{partition}")).option("to-offset", offset).flag("execute").0
        }
        AdminAction::ConfigureBrokers { .. } | AdminAction::ElectLeader { .. } | AdminAction::SpreadPartitions => {
            return None;
        }
    })
}

fn alter_configs(entity: &str, name: &str, config: &BTreeMap<String, String>, reset: &[String]) -> Option<String> {
    let entry = |(key, value): (&String, &String)| {
        if value.contains(',') { format!("{key}=[{value}]") } else { format!("{key}={value}") }
    };
    let mut command = Tool::new("configs").flag("alter").option(entity, name);
    for (option, entries) in [("add-config", config.iter().map(entry).collect()), ("delete-config", reset.to_vec())] {
        command = if entries.is_empty() { command } else { command.option(option, entries.join(",")) };
    }
    (config.len() + reset.len() > 0).then_some(command.0)
}

/// The command that sends a record. It ignores the partition, which the console producer cannot choose.
fn send(record: &RecordSpec) -> String {
    let mut command = Tool::new("console-producer").option("topic", &record.topic);
    let mut line = String::new();
    if !record.headers.is_empty() {
        let headers: Vec<_> = record.headers.iter().map(|(name, value)| format!("{name}:{value}")).collect();
        line += &format!("{}|", headers.join(","));
        command =
            command.option("reader-property", "parse.headers=true").option("reader-property", "headers.delimiter=|");
    }
    if let Some(key) = &record.key {
        let separator = [":", "=", "~"].into_iter().find(|separator| !key.contains(separator)).unwrap_or("\t");
        line += &format!("{key}{separator}");
        command = command.option("reader-property", "parse.key=true");
        command = command.option("reader-property", format!("key.separator={separator}"));
    }
    if record.value.is_none() {
        command = command.option("reader-property", "null.marker=NULL");
    }
    format!("echo {} | {}", quote(&(line + record.value.as_deref().unwrap_or("NULL"))), command.0)
}

fn produce(producer: &ProducerSpec) -> Tool {
    Tool::new("producer-perf-test")
        .option("topic", &producer.topic)
        .option("num-records", producer.limit.unwrap_or(1_000))
        .option("record-size", value_size(producer))
        .option("throughput", producer.rate.in_1000_seconds() as f64 / 1_000.0)
}

/// The tool sends values of one size. Generated values vary a little, so one of them stands for all.
fn value_size(producer: &ProducerSpec) -> usize {
    if let Some(size) = producer.size {
        return size as usize;
    }
    let mut random = Random::stream(0, &producer.name);
    let (_, value) = producer.generator.record(&mut random, &producer.name, 0, producer.keys);
    value.len()
}

fn consume(consumer: &ConsumerSpec) -> Tool {
    let command = match &consumer.topics[..] {
        topics if consumer.protocol == GroupProtocol::Share => {
            return Tool::new("console-share-consumer").option("topic", topics.join(","));
        }
        [topic] => Tool::new("console-consumer").option("topic", topic),
        topics => Tool::new("console-consumer").option("include", topics.join("|")),
    };
    let never_commits = consumer.auto_commit.is_none() && !consumer.has_manual_commits();
    if never_commits { command.property("enable.auto.commit", false) } else { command }
}

/// A command line under construction.
struct Tool(String);

impl Tool {
    fn new(name: &str) -> Self {
        Self(format!("kafka-{name}.sh --bootstrap-server localhost:9092"))
    }

    fn flag(self, name: &str) -> Self {
        Self(format!("{} --{name}", self.0))
    }

    fn option(self, name: &str, value: impl ToString) -> Self {
        Self(format!("{} --{name} {}", self.0, quote(&value.to_string())))
    }

    /// Adds the configs that a client needs. The tools have options of their own for some.
    fn configs(self, client: &ClientSpec) -> Self {
        let stated = client.configs().filter(|config| config.is_stated);
        stated.fold(self, |command, ConfigValue { name, value, .. }| match name {
            "group.id" => command.option("group", value),
            "isolation.level" => command.option("isolation-level", value),
            "transactional.id" => command.option("transactional-id", value),
            _ => command.property(name, value),
        })
    }

    fn property(self, key: &str, value: impl ToString) -> Self {
        self.option("command-property", format!("{key}={}", value.to_string()))
    }
}

fn quote(word: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "_-.,=:/".contains(character);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}
