//! Actions on several simulated clients: the consumers of a group, or all producers.

use std::sync::Arc;

use shore_app::Rate;
use shore_base::{Duration, Instant};
use shore_engine::action::ActionError;
use shore_engine::{AnyAction, Engine};

use super::client::{check_client, find_actor};
use super::{Action, ClientAction};
use crate::apps::producer::ProducerApp;
use crate::apps::spec::check_timeout;
use crate::world::{Applications, CONSOLE};
use crate::{Burst, ClientSpec, ConsumerSpec, ProducerSpec};

shore_engine::actions! {
    /// An action on several simulated clients.
    pub enum GroupAction {
        /// Adds, restarts and stops simulated consumers, so that the group has this many `members` with the settings of
        /// `add-consumer`. With an `instance`, each new member gets its own name as its instance id.
        "set-group" => Set { members: u32, settings: Box<ConsumerSpec> },
        /// Restarts the simulated consumers of a group one after the other, as a deployment does. Each is down for the
        /// `downtime`, and the next one stops after a `pause`, by default 5 s.
        "restart-group" => Restart { group: String, downtime: Duration = Duration::ZERO, pause: Duration = Self::PAUSE },
        /// Lets all simulated producers send `factor` times their rates for the `duration`. This replaces their bursts.
        "scale-load" => ScaleLoad { factor: Rate, duration: Duration },
    }
}

impl GroupAction {
    /// Each member has connections to all brokers, and a rebalance involves all members.
    pub const MAX_MEMBERS: u32 = 300;
    /// The default time between the start of one member and the stop of the next one.
    pub const PAUSE: Duration = Duration::from_secs(5);

    pub(super) fn perform(self, engine: &mut Engine) -> Result<(), ActionError> {
        match self {
            Self::Set { members, settings } => set_members(engine, members, &settings),
            Self::ScaleLoad { factor, duration } => scale_load(engine, factor, duration),
            Self::Restart { group, downtime, pause } => {
                check_timeout("downtime", downtime)?;
                check_timeout("pause", pause)?;
                let members = members_of(engine, &group);
                if members.is_empty() {
                    return Err(format!("the group {group} has no simulated consumers").into());
                }
                for (index, member) in (0..).zip(members) {
                    let at = engine.now() + (downtime + pause) * index;
                    engine.schedule(at, Arc::new(Redeployment::Stop { name: member.name, downtime }));
                }
                Ok(())
            }
        }
    }
}

fn scale_load(engine: &mut Engine, factor: Rate, length: Duration) -> Result<(), ActionError> {
    check_timeout("duration", length)?;
    let now = engine.now();
    let add_burst = |spec: &mut ProducerSpec| {
        spec.burst = Some(Burst { rate: spec.rate.times(factor), start: now.since(Instant::ZERO), length });
    };
    let mut has_producers = false;
    let running = engine.actors().filter(|(_, actor)| !actor.is_stopping() && actor.name != CONSOLE);
    for id in running.map(|(id, _)| id).collect::<Vec<_>>() {
        let scale = |producer: &mut ProducerApp| {
            add_burst(&mut producer.spec);
            producer.set_rate(now, producer.spec.rate);
        };
        has_producers |= engine.with_app(id, scale).is_some();
    }
    let Applications { awaiting_zone, awaiting_failover, .. } = Applications::of(engine);
    for client in awaiting_zone.iter_mut().chain(awaiting_failover) {
        if let ClientSpec::Producer(spec) = client {
            add_burst(spec);
            has_producers = true;
        }
    }
    if has_producers { Ok(()) } else { Err("this cluster has no simulated producers".into()) }
}

fn set_members(engine: &mut Engine, count: u32, settings: &ConsumerSpec) -> Result<(), ActionError> {
    if count > GroupAction::MAX_MEMBERS {
        return Err(format!("a group can have at most {} simulated members", GroupAction::MAX_MEMBERS).into());
    }
    check_client(engine, &settings.clone().into())?;
    let group = &settings.group;
    if Applications::of(engine).redeployed.iter().any(|member| member.group == *group) {
        return Err(format!("a member of {group} is restarting; wait until it is back").into());
    }
    if Applications::of(engine).awaiting_zone.iter().any(|client| client.group() == Some(group)) {
        return Err(format!("a member of {group} is in a zone that is down; start the zone first").into());
    }
    let mut members = members_of(engine, group);
    for surplus in members.split_off(members.len().min(count as usize)) {
        // A member that is restarting must not come back.
        engine.cancel_successor(find_actor(engine, &surplus.name)?);
        Action::Client(surplus.name, ClientAction::Stop).carry_out(engine)?;
    }
    for old in &members {
        let mut new = settings.for_member(&old.name);
        new.instance_id = new.instance_id.map(|generated| old.instance_id.clone().unwrap_or(generated));
        if new != *old {
            Action::Restart(new.into()).carry_out(engine)?;
        }
    }
    let names = (1..).map(|number| format!("{group}-{number}"));
    let unused = names.filter(|name| engine.find_actor(name).is_none());
    let new_names: Vec<String> = unused.take(count as usize - members.len()).collect();
    for name in new_names {
        Action::add(settings.for_member(&name)).carry_out(engine)?;
    }
    Ok(())
}

/// The consumers that run or are about to restart, in the order of the numbers in their names.
fn members_of(engine: &Engine, group: &str) -> Vec<ConsumerSpec> {
    let mut members = Vec::new();
    for (_, actor) in engine.actors() {
        let spec = if actor.is_stopping() { ClientSpec::of_successor(actor) } else { ClientSpec::of_actor(actor) };
        if let Some(ClientSpec::Consumer(spec)) = spec
            && spec.group == group
        {
            let is_earlier = |other: &ConsumerSpec| (other.name.len(), &other.name) < (spec.name.len(), &spec.name);
            members.insert(members.partition_point(is_earlier), spec);
        }
    }
    members
}

/// The steps with which `restart-group` restarts one member.
#[derive(Debug)]
enum Redeployment {
    Stop { name: String, downtime: Duration },
    Wait { name: String, downtime: Duration },
    Start { name: String },
}

impl AnyAction for Redeployment {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError> {
        match self {
            Self::Stop { name, downtime } => {
                // The member may have been removed since the restart began.
                let Some(id) = engine.find_actor(name) else { return Ok(()) };
                let running = engine.actor(id).filter(|actor| !actor.is_stopping());
                let Some(ClientSpec::Consumer(spec)) = running.and_then(ClientSpec::of_actor) else { return Ok(()) };
                Applications::of(engine).redeployed.push(spec);
                engine.replace_actor(id, Arc::new(Self::Wait { name: name.clone(), downtime: *downtime }));
            }
            Self::Wait { name, downtime } => {
                engine.schedule(engine.now() + *downtime, Arc::new(Self::Start { name: name.clone() }));
            }
            Self::Start { name } => {
                let member = Applications::of(engine).redeployed.extract_if(.., |it| it.name == *name).next();
                if let Some(member) = member {
                    Action::add(member).carry_out(engine)?;
                }
            }
        }
        Ok(())
    }
}
