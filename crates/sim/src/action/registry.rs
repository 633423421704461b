//! Actions on the schema registry. The admin client sends them as HTTP requests.

use shore_app::ActionId;
use shore_registry::schema::Format;
use shore_registry::{Registry, requests};

use super::values::Value;
use super::verbs::actions;
use crate::actor::{Actor, ActorId};
use crate::apps::admin::AdminApp;
use crate::world::World;

actions! {
    /// Changes of a subject.
    pub enum RegistryAction {
        /// Adds a version to a subject of the schema registry. The format is `avro`, `protobuf` or `json`.
        "register-schema" => Register { subject: String, format: Format = Format::Avro, schema: String },
        /// Sets the compatibility level of a subject, such as `FULL`.
        "set-compatibility" => SetCompatibility { subject: String, level: String },
    }
}

impl World {
    pub(super) fn act_on_registry(&mut self, action: RegistryAction) -> Result<ActionId, String> {
        let (subject, request, outcome) = match &action {
            RegistryAction::Register { subject, format, schema } => {
                (subject, requests::register(subject, *format, schema), "this schema".to_owned())
            }
            RegistryAction::SetCompatibility { subject, level } => {
                (subject, requests::set_compatibility(subject, level), format!("the level {level}"))
            }
        };
        if subject.is_empty() {
            return Err("the subject is empty; use a name such as orders-value".to_owned());
        }
        let id = self.next_action_id();
        let admin = self.find_or_add_admin();
        self.with_app(admin, |admin: &mut AdminApp| admin.send_http(request, id, format!("{subject} has {outcome}")));
        Ok(id)
    }

    /// The schema registry, for observers.
    pub fn registry(&self) -> &Registry {
        self.actors.get(ActorId::REGISTRY).and_then(Actor::app).expect("the registry is built in")
    }

    /// Whether the schema registry has opened this client.
    pub fn is_registry_client(&self, id: ActorId) -> bool {
        self.actors.get(id).and_then(Actor::owner) == Some(ActorId::REGISTRY)
    }
}

impl Value for Format {
    fn parse(text: &str) -> Result<Self, String> {
        Self::from_name(text).ok_or_else(|| format!("no format \"{text}\": it must be avro, protobuf or json"))
    }

    fn text(&self) -> String {
        self.name().to_owned()
    }
}
