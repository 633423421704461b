//! Rules: faults of single requests. They act between a client's link and its broker, so they work for every client.
//!
//! A connection must get its responses in the order of its requests, and only the broker knows that order. So a request
//! with an injected error still reaches the broker, without the parts that fail, and the error is added to the
//! response. If no part remains, an ApiVersions request with the same correlation id takes its place.

mod delays;
mod errors;
mod http;

use std::collections::VecDeque;

use bytes::Bytes;
use serde::Serialize;
use shore_base::{ConnId, Duration, NodeId, Random};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{
    Frame, RequestHead, decode_request_head, is_fire_and_forget, request_with_body, response_correlation_id,
};

use self::delays::HeldRequests;
use self::errors::{Filter, Scope};
use crate::action::{ActionError, HttpEffect, Rule, RuleEffect};
use crate::event::EventKind;
use crate::links::{Client, Endpoint};
use crate::node::NodeSlot;
use crate::world::Engine;

/// The client id of a host's own requests. No rule applies to them.
pub const HOST_CLIENT_ID: &str = "shore-inspector";
/// Ended rules keep their counts until this many rules exist.
const MAX_RULES: usize = 1_000;
/// The delay of an injected error. Without it and without link latency, immediate retries would stop the clock.
const ERROR_LATENCY: Duration = Duration::from_millis(1);

#[derive(Clone)]
pub(crate) struct Rules {
    /// Oldest first. The first one that hits a request decides.
    all: Vec<RuleState>,
    added: u64,
    random: Random,
}

/// A rule of a world, and what it has done so far.
#[derive(Clone, Debug, Serialize)]
pub struct RuleState {
    pub name: String,
    #[serde(skip)]
    pub rule: Rule,
    /// The number of requests that the rule has hit.
    pub hits: u64,
    /// False once the rule is used up or has been ended.
    #[serde(rename = "active")]
    pub is_active: bool,
    #[serde(skip)]
    skipped: u64,
}

/// The state of a connection whose requests a rule has hit.
#[derive(Clone, Debug, Default)]
pub(crate) struct Interception {
    held: HeldRequests,
    /// A message was lost. TCP delivers nothing after a gap, so all later requests are lost too.
    is_silent: bool,
    /// The faults for pending responses, by correlation id.
    outcomes: VecDeque<(i32, Outcome)>,
}

#[derive(Clone, Debug)]
enum Outcome {
    Error { request: Bytes, scope: Scope, error: ErrorCode, is_replaced: bool },
    Lose,
    Close,
}

impl Interception {
    /// Whether a rule keeps the connection's requests from the broker.
    pub fn is_blocking(&self) -> bool {
        self.is_silent || self.held.is_delayed()
    }
}

impl Rule {
    /// Whether `fail-request` works with this API.
    pub fn supports_errors(api: ApiKey) -> bool {
        errors::find(api).is_some()
    }
}

impl Rules {
    pub fn new(seed: u64) -> Self {
        Self { all: Vec::new(), added: 0, random: Random::stream(seed, "rules") }
    }

    pub fn remove(&mut self, name: Option<&str>) -> Result<(), ActionError> {
        if let Some(name) = name.filter(|name| self.all.iter().all(|state| state.name != *name)) {
            return Err(format!("there is no rule called {name}").into());
        }
        let chosen = self.all.iter_mut().filter(|state| name.is_none_or(|name| state.name == name));
        for state in chosen {
            state.is_active = false;
        }
        Ok(())
    }
}

impl Engine {
    /// The rules, including those that have ended.
    pub fn rules(&self) -> &[RuleState] {
        &self.rules.all
    }

    pub fn add_rule(&mut self, rule: Rule) -> Result<(), ActionError> {
        check(&rule)?;
        if let Some(filter) = &rule.http {
            self.check_http_filter(filter)?;
        }
        if let Some(node) = rule.node.filter(|node| !self.nodes.get(node).is_some_and(NodeSlot::is_broker)) {
            return Err(format!("there is no broker {node}").into());
        }
        let Rules { all, added, .. } = &mut self.rules;
        let name = rule.name.clone().unwrap_or_else(|| format!("rule-{}", *added + 1));
        if all.iter().any(|state| state.is_active && state.name == name) {
            return Err(format!("there is a rule called {name} already").into());
        }
        all.retain(|state| state.name != name);
        if all.len() >= MAX_RULES {
            let ended = all.iter().position(|state| !state.is_active);
            all.remove(ended.ok_or_else(|| format!("there are {MAX_RULES} rules; remove some first"))?);
        }
        *added += 1;
        all.push(RuleState { name, rule, hits: 0, is_active: true, skipped: 0 });
        self.links.has_had_faults = true;
        Ok(())
    }

    /// Returns the request if the broker is to get it now.
    pub(crate) fn apply_rules_to_request(&mut self, conn: ConnId, frame: Bytes) -> Option<Bytes> {
        let interception = &self.links.get(conn)?.interception;
        if interception.is_silent {
            return None;
        }
        if interception.held.is_delayed() {
            self.queue_behind_delay(conn, frame);
            return None;
        }
        let has_rules = self.rules.all.iter().any(|state| state.is_active);
        let Some(Ok((head, _))) = has_rules.then(|| decode_request_head(&frame)) else { return Some(frame) };
        let Some((effect, scope)) = self.find_hit(conn, &head, &frame) else { return Some(frame) };
        if matches!(effect, RuleEffect::Delay(_)) && !self.has_room_for_delay() {
            return Some(frame);
        }
        let has_response = !is_fire_and_forget(&frame);
        let interception = &mut self.links.get_mut(conn)?.interception;
        let mut expect = |outcome| interception.outcomes.push_back((head.correlation_id, outcome));
        match effect {
            RuleEffect::Delay(delay) => self.hold_request(conn, frame, delay),
            RuleEffect::Http(_) => unreachable!("such a rule hits no Kafka request"),
            RuleEffect::DropRequest => interception.is_silent = true,
            RuleEffect::DropResponse => {
                expect(Outcome::Lose);
                interception.is_silent = true;
                return Some(frame);
            }
            RuleEffect::Close { is_applied: true } if has_response => {
                expect(Outcome::Close);
                interception.is_silent = true;
                return Some(frame);
            }
            RuleEffect::Close { is_applied } => {
                self.drop_connection(conn);
                return is_applied.then_some(frame);
            }
            RuleEffect::Error { error, is_applied } => {
                let rest = if is_applied { Some(frame.clone()) } else { errors::remove_parts(&frame, &scope) };
                if !has_response {
                    // This is how Kafka reports an error to a producer with acks=0.
                    self.drop_connection(conn);
                    return rest;
                }
                expect(Outcome::Error { request: frame, scope, error, is_replaced: rest.is_none() });
                self.hold_request(conn, rest.unwrap_or_else(|| placeholder(&head)), ERROR_LATENCY);
            }
        }
        None
    }

    /// Returns the response if the client is to get it.
    pub(crate) fn apply_rules_to_response(&mut self, conn: ConnId, frame: Frame) -> Option<Frame> {
        let outcomes = &mut self.links.get_mut(conn)?.interception.outcomes;
        let is_next = |(id, _): &mut (i32, Outcome)| response_correlation_id(&frame.body()) == Some(*id);
        match outcomes.pop_front_if(is_next) {
            None => Some(frame),
            Some((_, Outcome::Lose)) => None,
            Some((_, Outcome::Close)) => {
                self.drop_connection(conn);
                None
            }
            Some((_, Outcome::Error { request, scope, error, is_replaced })) => {
                let response = errors::respond(&request, (!is_replaced).then(|| frame.body()), &scope, error);
                if response.is_none() {
                    self.drop_connection(conn);
                }
                response
            }
        }
    }

    /// Finds the rule that hits a request, and counts the hit.
    fn find_hit(&mut self, conn: ConnId, head: &RequestHead, frame: &Bytes) -> Option<(RuleEffect, Scope)> {
        let connection = self.links.get(conn)?;
        let api = ApiKey::from_key(head.api_key)?;
        let node = connection.node;
        let client_id = head.client_id.as_deref().unwrap_or_default();
        let name = match connection.client {
            _ if client_id == HOST_CLIENT_ID => return None,
            Client::External { .. } => client_id.to_owned(),
            Client::Inside { endpoint: Endpoint::Actor(id), .. } => self.actors.get(id)?.name.clone(),
            Client::Inside { .. } | Client::Host => return None,
        };
        let owner = self.actor_of_connection(conn).and_then(|id| self.actors.get(id)?.owner());
        let is_exempt = owner.is_some_and(|owner| self.catalogue.is_exempt_from_general_rules(owner));
        let is_sender = |wanted: &str| wanted == client_id || wanted.strip_prefix("client:").unwrap_or(wanted) == name;
        for index in 0..self.rules.all.len() {
            let RuleState { rule, is_active, .. } = &self.rules.all[index];
            let is_candidate = *is_active
                && !matches!(rule.effect, RuleEffect::Http(_))
                && rule.api.is_none_or(|wanted| wanted == api)
                && rule.node.is_none_or(|wanted| wanted == node)
                && rule.client.as_deref().is_none_or(is_sender)
                && (!is_exempt || rule.client.is_some() || rule.topic.is_some())
                && !(rule.effect == RuleEffect::DropResponse && is_fire_and_forget(frame));
            if !is_candidate {
                continue;
            }
            let scope = self.scope_of(rule, node);
            if !scope.is_everything() || matches!(rule.effect, RuleEffect::Error { .. }) {
                if rule.group.is_none() && errors::is_incremental_fetch(frame) {
                    // Such a request does not name its partitions. Without its session, the client names them all.
                    let error = ErrorCode::FetchSessionIdNotFound;
                    return Some((RuleEffect::Error { error, is_applied: false }, Scope::default()));
                }
                if !errors::has_part(frame, &scope) {
                    continue;
                }
            }
            let Rules { all, random, .. } = &mut self.rules;
            if all[index].count_match(random) {
                let effect = all[index].rule.effect;
                self.recorder.add(self.now, || EventKind::RuleHit { client: name, node, api, effect });
                return Some((effect, scope));
            }
        }
        None
    }

    fn scope_of(&self, rule: &Rule, node: NodeId) -> Scope {
        let id_of = |topic: &str| Some(self.node(node)?.partition(topic, 0)?.topic_id);
        let topic_id = rule.topic.as_deref().and_then(id_of).map(|id| shore_wire::messages::Uuid::from_bytes(id.0));
        Scope { topic: rule.topic.clone(), topic_id, partition: rule.partition, group: rule.group.clone() }
    }
}

impl RuleState {
    /// Counts a matching request. Returns whether the rule hits it.
    fn count_match(&mut self, random: &mut Random) -> bool {
        if self.skipped < self.rule.skip {
            self.skipped += 1;
            return false;
        }
        let is_hit = random.percent(self.rule.chance_percent.into());
        self.hits += u64::from(is_hit);
        self.is_active = self.rule.times.0 != Some(self.hits);
        is_hit
    }
}

/// Refuses a rule that could never hit.
fn check(rule: &Rule) -> Result<(), String> {
    if let RuleEffect::Http(HttpEffect::Status(status @ (..400 | 600..))) = rule.effect {
        return Err(format!("the status {status} is not an error; use one from 400 to 599"));
    }
    let found = rule.api.and_then(errors::find);
    if matches!(rule.effect, RuleEffect::Error { .. }) && found.is_none() {
        let names: Vec<&str> = errors::APIS.iter().map(|api| api.key.name()).collect();
        return Err(format!("an error needs one of these APIs: {}", names.join(", ")));
    }
    let Some(api) = rule.api else { return Ok(()) };
    let filters = [
        (Filter::Topic, "topic", rule.topic.is_some()),
        (Filter::Partition, "partition", rule.partition.is_some()),
        (Filter::Group, "group", rule.group.is_some()),
    ];
    let is_possible = |filter| found.is_some_and(|found| found.filters.contains(filter));
    match filters.iter().find(|(filter, _, is_set)| *is_set && !is_possible(filter)) {
        Some((_, name, _)) => Err(format!("a rule cannot select {} requests by {name}; use the client id", api.name())),
        None => Ok(()),
    }
}

/// Replaces a request whose parts all fail, so that its response keeps its place in the connection's order.
fn placeholder(head: &RequestHead) -> Bytes {
    let frame = request_with_body(ApiKey::ApiVersions, head.correlation_id, head.client_id.as_deref(), 0, &[]);
    frame.expect("the client id was decoded, so it can be encoded").body()
}
