//! Actions on the schema registry. The admin client sends them as HTTP requests.

use shore_app::ActionId;
use shore_engine::action::ActionError;
use shore_engine::action::values::{Value, ValueError};
use shore_engine::{Actor, ActorId, Engine, actions};
use shore_registry::schema::Format;
use shore_registry::{Registry, requests};

use super::admin::send_http;
use crate::world::{REGISTRY, World};

actions! {
    /// Changes of a subject.
    pub enum RegistryAction {
        /// Adds a version to a subject of the schema registry. The format is `avro`, `protobuf` or `json`.
        "register-schema" => Register {
            subject: String,
            format: FormatName = FormatName(Format::Avro),
            schema: String,
        },
        /// Sets the compatibility level of a subject, such as `FULL`.
        "set-compatibility" => SetCompatibility { subject: String, level: String },
    }
}

impl RegistryAction {
    pub(super) fn perform(self, engine: &mut Engine) -> Result<ActionId, ActionError> {
        let (subject, request, outcome) = match &self {
            Self::Register { subject, format, schema } => {
                (subject, requests::register(subject, format.0, schema), "this schema".to_owned())
            }
            Self::SetCompatibility { subject, level } => {
                (subject, requests::set_compatibility(subject, level), format!("the level {level}"))
            }
        };
        if subject.is_empty() {
            return Err("the subject is empty; use a name such as orders-value".into());
        }
        Ok(send_http(engine, request, format!("{subject} has {outcome}")))
    }
}

impl World {
    /// The schema registry, for observers.
    pub fn registry(&self) -> &Registry {
        self.actor(REGISTRY).and_then(Actor::app).expect("the registry is built in")
    }

    /// Whether the schema registry has opened this client.
    pub fn is_registry_client(&self, id: ActorId) -> bool {
        self.actor(id).and_then(Actor::owner) == Some(REGISTRY)
    }
}

/// A format in the text form of actions.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FormatName(pub Format);

impl Value for FormatName {
    fn parse(text: &str) -> Result<Self, ValueError> {
        let format = Format::from_name(text).map(Self);
        format.ok_or_else(|| format!("no format \"{text}\": it must be avro, protobuf or json").into())
    }

    fn text(&self) -> String {
        self.0.name().to_owned()
    }
}
