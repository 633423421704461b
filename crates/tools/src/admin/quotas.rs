//! `kafka-configs` for users, clients and addresses, whose configs are quotas.

use shore_base::java::string_hash;
use shore_client::{Call, Route, calls};
use shore_wire::message;
use shore_wire::messages::DescribeClientQuotasRequest;
use shore_wire::messages::describe_client_quotas_request::ComponentData;
use shore_wire::messages::describe_client_quotas_response::EntryData as Quotas;

use super::configs::{Changes, Entity};
use crate::failure::{Failure, Stop};
use crate::java::{join, sort_like_hash_map};
use crate::script::Script;

/// Entity types on the command line, in the protocol and in the output.
const TYPES: [(&str, &str, &str); 3] =
    [("users", "user", "user-principal"), ("clients", "client-id", "client-id"), ("ips", "ip", "ip")];

const CLIENT_QUOTAS: [&str; 4] =
    ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"];

pub(super) fn describe(script: &mut Script, entities: &[Entity]) -> Result<(), Stop> {
    for mut entry in find_quotas(script, entities)? {
        let names = TYPES.iter().filter_map(|(_, kind, label)| {
            Some(match &entry.entity.iter().find(|entity| *entity.entity_type == **kind)?.entity_name {
                Some(name) => format!("{label} '{name}'"),
                None => format!("the default {label}"),
            })
        });
        let names = join(names, ", ");
        sort_like_hash_map(&mut entry.values, |quota| string_hash(&quota.key));
        let values = join(entry.values.iter().map(|quota| format!("{}={:?}", quota.key, quota.value)), ", ");
        script.print(format!("Quota configs for {names} are {values}"));
    }
    Ok(())
}

pub(super) fn alter(script: &mut Script, entities: &[Entity], changes: Changes) -> Result<(), Stop> {
    let kind = entities[0].kind.plural;
    let known: &[&str] = if kind == "ips" { &["connection_creation_rate"] } else { &CLIENT_QUOTAS };
    let unknown = join(changes.iter().map(|(key, _)| key).filter(|key| !known.contains(&key.as_str())), ", ");
    if !unknown.is_empty() {
        let message = format!(
            "Only quota configs can be added for '{kind}' using --bootstrap-server. Unexpected config names: Set({unknown})"
        );
        return Err(Failure::terse(message).with_hint(format!("The quotas are {}.", known.join(", "))).into());
    }
    let current = find_quotas(script, entities)?;
    let is_set = |key: &str| current.iter().flat_map(|entry| &entry.values).any(|quota| *quota.key == *key);
    let missing = join(changes.iter().filter(|(key, value)| value.is_none() && !is_set(key)).map(|(key, _)| key), ",");
    if !missing.is_empty() {
        return Err(Failure::terse(format!("Invalid config(s): {missing}")).into());
    }
    let mut quotas = Vec::new();
    for (key, value) in &changes {
        let parse = |text: &str| {
            text.parse()
                .map_err(|_| Failure::terse(format!("Cannot parse quota configuration value for {key}: {text}")))
        };
        quotas.push((key.as_str(), value.as_deref().map(parse).transpose()?));
    }
    let entity: Vec<_> = entities.iter().map(|entity| (wire_type(entity), wire_name(entity))).collect();
    script.call(calls::alter_quotas(&entity, &quotas)).map(drop)
}

fn find_quotas(script: &mut Script, entities: &[Entity]) -> Result<Vec<Quotas>, Stop> {
    const EXACT: i8 = 0;
    const DEFAULT: i8 = 1;
    const ANY: i8 = 2;
    let component = |entity: &Entity| {
        let match_type = entity.name.map_or(ANY, |name| if name.is_empty() { DEFAULT } else { EXACT });
        message!(ComponentData {
            entity_type: wire_type(entity).into(),
            match_type,
            match_: wire_name(entity).map(Into::into)
        })
    };
    let request =
        message!(DescribeClientQuotasRequest { components: entities.iter().map(component).collect(), strict: true });
    Ok(script.call(Call::new(Route::AnyBroker, request))?.entries.unwrap_or_default())
}

fn wire_type(entity: &Entity) -> &'static str {
    TYPES.iter().find(|(plural, ..)| *plural == entity.kind.plural).map_or("", |(_, kind, _)| kind)
}

fn wire_name<'a>(entity: &Entity<'a>) -> Option<&'a str> {
    entity.name.filter(|name| !name.is_empty())
}
