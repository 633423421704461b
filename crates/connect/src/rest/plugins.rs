//! The requests under `/connector-plugins`.

use super::{Call, Handled, error, merge_config, ok};
use crate::config::{Definition, Reader, simple_name};
use crate::connectors::{PLUGINS, Plugin};
use crate::converters::{self, Converter};
use crate::data::{Value, object};
use crate::transforms::{self, PREDICATES, Transform};
use crate::{Config, VERSION, Worker};

pub(super) fn list(_: &mut Worker, call: &Call) -> Handled {
    let describe =
        |class: &str, kind: &str, version: &str| object! { "class": class, "type": kind, "version": version };
    let mut plugins = Vec::from(PLUGINS.map(|plugin| describe(plugin.class, plugin.kind(), plugin.version)));
    if call.has_query("connectorsOnly=false") {
        plugins.extend(other_plugins().map(|(class, kind)| describe(&class, kind, VERSION)));
    }
    ok(Value::Array(plugins))
}

/// Reads an empty config, to see which keys the plugin asks for.
pub(super) fn describe(_: &mut Worker, call: &Call) -> Handled {
    const CLASS_KEYS: [&str; 2] = ["type", "plugin.converter"];
    let name = call.name();
    let config = CLASS_KEYS.map(|key| (key.to_owned(), name.to_owned())).into();
    let reader = &mut Reader::new(&config);
    match other_plugins().find(|(class, _)| [class, simple_name(class)].contains(&name)) {
        Some((_, "converter")) => {
            Converter::read(reader, "plugin");
        }
        Some((_, "predicate")) => {
            transforms::read_predicate(reader);
        }
        Some(_) => {
            Transform::read(reader);
        }
        None => {
            Plugin::find(name).map_err(|_| error(404, format!("Unknown plugin {name}.")))?.read(reader);
        }
    }
    let definitions = reader.definitions.iter().filter(|definition| !CLASS_KEYS.contains(&&*definition.name));
    ok(Value::from_iter(definitions.map(describe_definition)))
}

pub(super) fn validate(_: &mut Worker, call: &Call) -> Handled {
    let config = merge_config(Config::new(), &call.body()?)?;
    let plugin = Plugin::of(&config).map_err(|message| error(400, message))?;
    let class = &config["connector.class"];
    if !Plugin::find(call.name()).is_ok_and(|named| named.class == plugin.class) {
        return Err(error(400, format!("Included connector type {class} does not match request type {}", call.name())));
    }
    let reader = &mut Reader::new(&config);
    plugin.read(reader);
    let configs = reader.definitions.iter().map(|definition| {
        let value = object! {
            "name": &definition.name,
            "value": config.get(&definition.name).or(definition.default.as_ref()),
            "recommended_values": Value::Array(Vec::new()),
            "errors": Value::from_iter(&definition.error),
            "visible": true,
        };
        object! { "definition": describe_definition(definition), "value": value }
    });
    ok(
        object! { "name": class, "error_count": reader.errors().len() as i64, "groups": Value::Array(Vec::new()), "configs": Value::from_iter(configs) },
    )
}

/// The class and the type of each plugin that is no connector.
fn other_plugins() -> impl Iterator<Item = (String, &'static str)> {
    let transforms = Transform::classes().into_iter().map(|class| (class, "transformation"));
    let predicates = PREDICATES.map(|class| (class.to_owned(), "predicate"));
    transforms.chain(predicates).chain(converters::CLASSES.map(|class| (class.to_owned(), "converter")))
}

fn describe_definition(definition: &Definition) -> Value {
    let name = definition.name.trim_start_matches("plugin.converter.");
    object! { "name": name, "type": definition.kind, "required": definition.is_required, "default_value": definition.default.as_ref() }
}
