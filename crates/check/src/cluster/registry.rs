//! Clients register and delete schemas while the registry crashes and its requests fail. At the end, a restarted
//! registry must have each acknowledged version, and no id may name two schemas.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use shore_app::{HttpRequest, HttpResponse};
use shore_base::{Duration, Random};
use shore_registry::{NAME, REQUEST_TIMEOUT};
use shore_sim::{Action, ClientAction, World};

use super::blueprint::one_of;
use super::swarm::{FaultStep, Plan, TIME_WITH_FAULTS};

pub(super) const INVARIANT: &str = "58: the registry keeps each acknowledged version, and no id names two schemas";

/// A response has the number of its request. We use that number to mark the responses to check.
const CHECKED: u32 = 0;
const UNCHECKED: u32 = 1;

#[derive(Clone, Copy, Debug)]
pub(crate) enum RegistryRequest {
    Register {
        subject: u64,
        field: u64,
    },
    /// Registers the field 0 in a subject that will be deleted.
    RegisterTemporarily {
        subject: u64,
    },
    Delete {
        subject: u64,
    },
    List,
}

/// The successful responses.
#[derive(Default)]
pub(super) struct Registrations {
    acknowledged: Vec<Value>,
    /// All versions at the end of the run.
    listed: Option<Vec<Value>>,
}

pub(super) fn plan(seed: u64) -> Plan {
    let random = &mut Random::stream(seed, "registry");
    let mut plan = Vec::new();
    // A crash clears the catalog, so frequent crashes would hide a stale one.
    let has_crashes = random.percent(60);
    for _ in 0..40 {
        let start = Duration::from_millis(random.below(TIME_WITH_FAULTS.as_millis() as u64 - 100));
        // These steps are close together, so that a fault often hits a write.
        for _ in 0..3 {
            let step = match random.below(20) {
                0 | 1 if has_crashes => FaultStep::Act(crash()),
                2 => FaultStep::Act(random_rule(random)),
                _ => {
                    FaultStep::Registry(RegistryRequest::Register { subject: random.below(3), field: random.below(60) })
                }
            };
            plan.push((start + Duration::from_millis(random.below(30)), step));
        }
    }
    for subject in 3..6 {
        plan.extend(plan_deletion(random, subject));
    }
    plan
}

/// Registers a schema again after its deletion has succeeded or timed out. The deletion must not undo that.
fn plan_deletion(random: &mut Random, subject: u64) -> Plan {
    let start = Duration::from_millis(random.below(18_000));
    let deletion = start + Duration::from_secs(1);
    let after_timeout = deletion + REQUEST_TIMEOUT + Duration::from_millis(100);
    let mut plan = vec![
        (start, FaultStep::Registry(RegistryRequest::RegisterTemporarily { subject })),
        (deletion, FaultStep::Registry(RegistryRequest::Delete { subject })),
        (after_timeout, FaultStep::Registry(RegistryRequest::Register { subject, field: 0 })),
    ];
    if random.percent(30) {
        // The commit then needs three retries, so the request times out.
        let rule = format!("drop-response api=EndTxn client={NAME}-writer times=3");
        plan.push((deletion, FaultStep::Act(rule.parse().expect("an action"))));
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

impl RegistryRequest {
    pub(super) fn send(self, world: &mut World) {
        let versions_of = |subject| format!("/subjects/s{subject}/versions");
        let (number, method, path, body) = match self {
            Self::Register { subject, field } => (CHECKED, "POST", versions_of(subject), registration(field)),
            Self::RegisterTemporarily { subject } => (UNCHECKED, "POST", versions_of(subject), registration(0)),
            Self::Delete { subject } => (UNCHECKED, "DELETE", format!("/subjects/s{subject}"), String::new()),
            Self::List => (CHECKED, "GET", "/schemas".to_owned(), String::new()),
        };
        let mut request = HttpRequest { method: method.to_owned(), path, headers: Vec::new(), body: body.into() };
        request.address_to(NAME);
        world.request_http(number, request);
    }
}

/// All these schemas are compatible with each other.
fn registration(field: u64) -> String {
    let field = json!({ "name": format!("f{field}"), "type": "int", "default": 0 });
    let schema = json!({ "type": "record", "name": "R", "fields": [field] });
    json!({ "schema": schema.to_string() }).to_string()
}

impl Registrations {
    pub fn observe(&mut self, number: u32, response: &HttpResponse) {
        if number == UNCHECKED {
            return;
        }
        match (response.status, serde_json::from_str(&response.body)) {
            (200, Ok(Value::Array(versions))) => self.listed = Some(versions),
            (200, Ok(version)) => self.acknowledged.push(version),
            (status, _) => assert!(status >= 500, "the registry has refused a valid request: {}", response.body),
        }
    }

    pub fn needs_list(&self) -> bool {
        self.listed.is_none()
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
