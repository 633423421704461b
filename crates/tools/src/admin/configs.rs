//! `kafka-configs`. The quotas of users, clients and addresses are in `quotas`, and credentials in `scram`.

use shore_base::SmallSort;
use shore_client::calls::{self, ConfigResource};
use shore_client::{Call, Route};
use shore_wire::message;
use shore_wire::messages::ListConfigResourcesRequest;
use shore_wire::messages::describe_configs_response::DescribeConfigsResourceResult;

use super::{describe_cluster, list_groups, quotas, scram};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::properties::Properties;
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "configs",
    about: "Shows and changes the configs of topics, brokers and groups, and the quotas of clients.",
    options: "
--describe  Show the configs that are set on an entity.
--all  With --describe: also show defaults.
--alter  Change configs.
--add-config LIST  Set configs, as in a=1,b=[x,y].
--add-config-file FILE  Set the configs of a properties file.
--delete-config LIST  Remove these configs, separated by commas.
--entity-type ENTITY_TYPE  topics, brokers, groups, users, clients, ips, client-metrics or broker-loggers.
--entity-name NAME  The name of the entity, or the id of the broker.
--entity-default  The defaults for all brokers, users, clients or addresses.
--topic TOPIC  Short for --entity-type topics --entity-name TOPIC.
--broker ID  A broker.
--broker-defaults  The defaults for all brokers.
--broker-logger ID  The log levels of a broker.
--group GROUP  A group.
--client-metrics NAME  A subscription to client metrics.
--user NAME  The quotas and SCRAM credentials of a user.
--user-defaults  The default quotas of users.
--client ID  The quotas of a client id.
--client-defaults  The default quotas of client ids.
--ip ADDRESS  The quotas of an address.
--ip-defaults  The default quotas of addresses.
--bootstrap-controller HOST:PORT  Connect to the controllers instead of the brokers.",
    errors: ErrorStyle::Configs,
    run: Run::Script(run),
    ..Tool::DEFAULT
};

/// An entity type, and the name that the command line gives for it. An empty name means the default entity.
pub(super) struct Entity<'a> {
    pub kind: &'static EntityType,
    pub name: Option<&'a str>,
}

pub(crate) struct EntityType {
    pub plural: &'static str,
    /// The option that selects such an entity.
    option: &'static str,
    /// The resource type, and the source of the configs that are set on the entity. `None` for quotas.
    resource: Option<(i8, i8)>,
}

pub(crate) const ENTITY_TYPES: [EntityType; 8] = [
    EntityType { plural: "topics", option: "topic", resource: Some((ConfigResource::TOPIC, 1)) },
    EntityType { plural: "clients", option: "client", resource: None },
    EntityType { plural: "users", option: "user", resource: None },
    EntityType { plural: "brokers", option: "broker", resource: Some((ConfigResource::BROKER, 2)) },
    EntityType { plural: "ips", option: "ip", resource: None },
    EntityType {
        plural: "client-metrics",
        option: "client-metrics",
        resource: Some((ConfigResource::CLIENT_METRICS, 7)),
    },
    EntityType { plural: "groups", option: "group", resource: Some((ConfigResource::GROUP, 8)) },
    EntityType {
        plural: "broker-loggers",
        option: "broker-logger",
        resource: Some((ConfigResource::BROKER_LOGGER, 6)),
    },
];

/// The sources of a config's value, by their numbers.
const SOURCES: [&str; 9] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
    "DYNAMIC_CLIENT_METRICS_CONFIG",
    "DYNAMIC_GROUP_CONFIG",
];
const DYNAMIC_DEFAULT_BROKER_CONFIG: i8 = 3;
pub(super) const DEFAULT_CONFIG: i8 = 5;

/// New values of configs. `None` removes one.
pub(super) type Changes = Vec<(String, Option<String>)>;

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let action = args.one_of(&["describe", "alter"], "Command must include exactly one action: --describe, --alter")?;
    args.forbid(&["describe"], &["add-config", "add-config-file", "delete-config"])?;
    let entities = entities(args)?;
    let Entity { kind, name } = entities[0];
    if action == "describe" {
        return match kind.resource {
            Some(resource) => describe(args, script, kind, resource, name),
            None => quotas::describe(script, &entities).and_then(|()| scram::describe(script, &entities)),
        };
    }
    let changes = changes(args)?;
    let name = name.filter(|_| entities.iter().all(|entity| entity.name.is_some()));
    let name = name
        .ok_or_else(|| Failure::terse(format!("An entity name must be specified with --alter of {}", kind.plural)))?;
    match kind.resource {
        Some((resource, _)) => {
            script.call(calls::alter_configs(&ConfigResource::new(resource, name), changes)).map(drop)?
        }
        None if changes.iter().any(|(key, _)| scram::is_mechanism(key)) => {
            scram::alter(args, script, &entities, changes)?
        }
        None => quotas::alter(script, &entities, changes)?,
    }
    script.print(match name {
        "" => format!("Completed updating default config for {} in the cluster.", kind.plural),
        name => format!("Completed updating config for {} {name}.", kind.singular()),
    });
    Ok(())
}

impl EntityType {
    fn singular(&self) -> &'static str {
        &self.plural[..self.plural.len() - 1]
    }
}

fn entities(args: &Args) -> Result<Vec<Entity<'_>>, Failure> {
    let names = args.given.iter().filter(|(option, _)| ["entity-name", "entity-default"].contains(option));
    let mut names = names.map(|(_, name)| name.as_deref().unwrap_or_default());
    let mut entities = Vec::new();
    for (option, value) in &args.given {
        let value = value.as_deref().unwrap_or_default();
        if *option == "entity-type" {
            let kind = ENTITY_TYPES.iter().find(|kind| kind.plural == value).ok_or_else(|| {
                let all = join(ENTITY_TYPES.iter().map(|kind| kind.plural), ", ");
                Failure::terse(format!(
                    "Invalid entity type {value}, the entity type must be one of {all} with a --bootstrap-server or \
                     --bootstrap-controller argument"
                ))
            })?;
            entities.push(Entity { kind, name: names.next() });
        } else if let Some(kind) = ENTITY_TYPES.iter().find(|kind| kind.option == option.trim_end_matches("-defaults"))
        {
            entities.push(Entity { kind, name: Some(value) });
        }
    }
    let is_user_or_client = |entity: &Entity| ["users", "clients"].contains(&entity.kind.plural);
    let error = match &entities[..] {
        [] => "At least one entity type must be specified".to_owned(),
        _ if names.next().is_some() => "An entity name needs an --entity-type".to_owned(),
        [_, _, ..] if !entities.iter().all(is_user_or_client) => {
            "Only 'users' and 'clients' entity types may be specified together".to_owned()
        }
        [Entity { kind, name: Some(name) }]
            if kind.plural.starts_with("broker") && !name.is_empty() && name.parse::<i32>().is_err() =>
        {
            format!("The entity name for {} must be a valid integer broker id, but it is: {name}", kind.plural)
        }
        _ => return Ok(entities),
    };
    Err(Failure::terse(error))
}

fn changes(args: &Args) -> Result<Changes, Stop> {
    if !["add-config", "add-config-file", "delete-config"].iter().any(|option| args.has(option)) {
        let message =
            "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter";
        return Err(Failure::terse(message).into());
    }
    let mut added = Properties::parse(&args.text_file("add-config-file")?.unwrap_or_default());
    for list in args.values("add-config") {
        let mut depth = 0;
        let is_separator = |character| {
            depth += i32::from(character == '[') - i32::from(character == ']');
            character == ',' && depth == 0
        };
        for pair in list.split(is_separator) {
            let (key, value) = pair.split_once('=').ok_or_else(|| {
                Failure::terse(
                    "requirement failed: Invalid entity config: all configs to be added must be in the format \
                     \"key=val\" or  \"key=[val1,val2]\" to group values which contain commas.",
                )
            })?;
            added.set(key.trim(), value.trim().trim_matches(['[', ']']));
        }
    }
    let deleted =
        args.values("delete-config").flat_map(|list| list.split(',')).map(|key| (key.trim().to_owned(), None));
    Ok(deleted.chain(added.0.into_iter().map(|(key, value)| (key, Some(value)))).collect())
}

fn describe(
    args: &Args,
    script: &mut Script,
    kind: &EntityType,
    (resource, source): (i8, i8),
    name: Option<&str>,
) -> Result<(), Stop> {
    let shows_all = args.has("all");
    let mut names = existing_names(args, script, resource)?;
    if let Some(name) = name {
        let has_defaults = shows_all && resource == ConfigResource::GROUP;
        if !has_defaults && !names.iter().any(|existing| existing == name) {
            script.print(format!("The {} '{name}' doesn't exist and doesn't have dynamic config.", kind.singular()));
            return Ok(());
        }
        names = vec![name.to_owned()];
    }
    let responses =
        script.call_all(names.iter().map(|name| calls::describe_configs(&ConfigResource::new(resource, name))))?;
    for (name, mut response) in names.iter().zip(responses) {
        script.print(match name.as_str() {
            "" => format!("Default configs for {} in the cluster are:", kind.plural),
            name => {
                format!("{} configs for {} {name} are:", if shows_all { "All" } else { "Dynamic" }, kind.singular())
            }
        });
        let source = if name.is_empty() { DYNAMIC_DEFAULT_BROKER_CONFIG } else { source };
        let mut configs = response.results.pop().unwrap_or_default().configs;
        configs.retain(|config| shows_all || config.config_source == source);
        configs.small_sort_by(|one, other| one.name.cmp(&other.name));
        for config in &configs {
            script.print(config_line(config));
        }
    }
    Ok(())
}

fn existing_names(args: &Args, script: &mut Script, resource: i8) -> Result<Vec<String>, Stop> {
    let mut names: Vec<String> = match resource {
        ConfigResource::TOPIC => {
            let topics = script.try_call(calls::metadata(None))?.message.topics;
            topics.into_iter().filter_map(|topic| Some(topic.name?.into_string())).collect()
        }
        ConfigResource::BROKER | ConfigResource::BROKER_LOGGER => {
            let ids = describe_cluster(args, script)?.brokers.into_iter().map(|node| node.broker_id.to_string());
            return Ok(ids.chain((resource == ConfigResource::BROKER).then(String::new)).collect());
        }
        _ => {
            let request = message!(ListConfigResourcesRequest { resource_types: vec![resource] });
            let listed = script.call(Call::new(Route::AnyBroker, request))?.config_resources;
            listed.into_iter().map(|listed| listed.resource_name.into_string()).collect()
        }
    };
    if resource == ConfigResource::GROUP {
        names.extend(list_groups(script)?.into_iter().map(|group| group.group_id.into_string()));
    }
    names.small_sort();
    names.dedup();
    Ok(names)
}

fn config_line(config: &DescribeConfigsResourceResult) -> String {
    let synonyms = config.synonyms.iter().map(|synonym| {
        let source = SOURCES.get(synonym.source as usize).unwrap_or(&SOURCES[0]);
        format!("{source}:{}={}", synonym.name, synonym.value.as_deref().unwrap_or("null"))
    });
    let value = config.value.as_deref().unwrap_or("null");
    format!("  {}={value} sensitive={} synonyms={{{}}}", config.name, config.is_sensitive, join(synonyms, ", "))
}
