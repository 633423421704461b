//! Clients register schemas while the registry crashes and its requests fail. At the end, a restarted registry must
//! have each acknowledged version, and no id may name two schemas.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use shore_base::{Duration, Random};
use shore_sim::registry::NAME;
use shore_sim::rest::{HttpRequest, HttpResponse};
use shore_sim::{Action, ClientAction, World};

use super::setup::one_of;
use super::swarm::{FaultStep, Plan, TIME_WITH_FAULTS};

pub(super) const INVARIANT: &str = "58: the registry keeps each acknowledged version, and no id names two schemas";

/// The successful responses.
#[derive(Default)]
pub(super) struct Registrations {
    acknowledged: Vec<Value>,
    /// All versions at the end of the run.
    pub listed: Option<Vec<Value>>,
}

pub(super) fn plan(seed: u64) -> Plan {
    let random = &mut Random::stream(seed, "registry");
    let mut plan = Vec::new();
    for _ in 0..40 {
        let start = Duration::from_millis(random.below(TIME_WITH_FAULTS.as_millis() as u64 - 100));
        // These steps are close together, so that a fault often hits a write.
        for _ in 0..3 {
            let step = match random.below(20) {
                0 | 1 => FaultStep::Act(crash()),
                2 => FaultStep::Act(random_rule(random)),
                _ => FaultStep::Register { subject: random.below(3), field: random.below(60) },
            };
            plan.push((start + Duration::from_millis(random.below(30)), step));
        }
    }
    plan
}

fn random_rule(random: &mut Random) -> Action {
    let effect = one_of(random, &["delay-request delay=2s", "drop-response", "close-connection applied=true"]);
    let (api, client) = one_of(random, &[("Produce", "writer"), ("EndTxn", "writer"), ("Fetch", "reader")]);
    format!("{effect} api={api} client={NAME}-{client}").parse().expect("an action")
}

pub(super) fn crash() -> Action {
    Action::Client(NAME.to_owned(), ClientAction::Vanish)
}

/// All these schemas are compatible with each other.
pub(super) fn register(world: &mut World, subject: u64, field: u64) {
    let field = json!({ "name": format!("f{field}"), "type": "int", "default": 0 });
    let schema = json!({ "type": "record", "name": "R", "fields": [field] });
    send(world, "POST", &format!("/subjects/s{subject}/versions"), &json!({ "schema": schema.to_string() }));
}

pub(super) fn request_list(world: &mut World) {
    send(world, "GET", "/schemas", &Value::Null);
}

fn send(world: &mut World, method: &str, path: &str, body: &Value) {
    let body = body.to_string().into();
    let mut request = HttpRequest { method: method.to_owned(), path: path.to_owned(), headers: Vec::new(), body };
    request.address_to(NAME);
    world.request_http(0, request);
}

impl Registrations {
    pub fn observe(&mut self, response: &HttpResponse) {
        match (response.status, serde_json::from_str(&response.body)) {
            (200, Ok(Value::Array(versions))) => self.listed = Some(versions),
            (200, Ok(version)) => self.acknowledged.push(version),
            (status, _) => assert!(status >= 500, "the registry has refused a valid request: {}", response.body),
        }
    }

    pub fn find_violation(&self) -> Option<String> {
        let Some(listed) = &self.listed else { return Some("the registry does not load its topic".to_owned()) };
        let mut schemas = BTreeMap::new();
        for version in self.acknowledged.iter().chain(listed) {
            let first = *schemas.entry(version["id"].as_i64()).or_insert(&version["schema"]);
            if *first != version["schema"] {
                return Some(format!("{version} has the id of {first}"));
            }
        }
        let lost = self.acknowledged.iter().find(|version| !listed.contains(version))?;
        Some(format!("{lost} is lost"))
    }
}
