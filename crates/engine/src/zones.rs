//! Zones: where nodes and applications are, and the network between those places.
//!
//! The zone of a broker is its `broker.rack`. Once the brokers have several racks, the dedicated controllers and the
//! applications are in those too: by the numbers in their names, or where `set-zone` has put them. Terminals, programs
//! and the cluster's admin client have no zone, so they reach all zones at any time.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::{ConnId, Duration, NodeId, SmallMap};

use crate::action::{ActionError, LinkEnd, NodeAction};
use crate::actor::{Actor, ActorId};
use crate::links::{Endpoint, Route};
use crate::world::Engine;

/// The name of a zone.
pub type Zone = Arc<str>;

#[derive(Clone, Default)]
pub(crate) struct Zones {
    /// The racks of the brokers, in the order of their first brokers.
    racks: Vec<Zone>,
    /// The choices of `set-zone`. They outlive a client, so that it restarts in the same zone.
    chosen: SmallMap<LinkEnd, Zone>,
    /// Follows from the fields above. Each message needs the zones of both its ends.
    placed: SmallMap<Endpoint, Zone>,
    /// By the sorted pair of zones. `None` stands for all other pairs.
    latencies: SmallMap<Option<[Zone; 2]>, Duration>,
    isolated: BTreeSet<Zone>,
    down: BTreeSet<Zone>,
}

/// A zone as plain data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneSnapshot {
    pub name: Zone,
    pub is_down: bool,
    pub is_isolated: bool,
    /// How long a message needs to each other zone.
    pub latencies: Vec<(Zone, Duration)>,
}

impl Zones {
    pub fn of(&self, end: Endpoint) -> Option<&Zone> {
        self.placed.get(&end)
    }

    /// `None` unless the ends are in two different zones.
    pub fn crossed_by(&self, (from, to): Route) -> Option<[&Zone; 2]> {
        Some([self.of(from)?, self.of(to)?]).filter(|[from, to]| from != to)
    }

    pub fn separates(&self, route: Route) -> bool {
        !self.isolated.is_empty() && self.crossed_by(route).into_iter().flatten().any(|it| self.isolated.contains(it))
    }

    /// `None` if the default latency applies.
    pub fn latency(&self, zones: [&Zone; 2]) -> Option<Duration> {
        self.latencies.get(&Some(sorted(zones.map(Zone::clone)))).or(self.latencies.get(&None)).copied()
    }

    /// The choice of `set-zone`, or else the rack whose turn it is. `turn` counts from 0.
    fn choose(&self, end: &LinkEnd, turn: usize) -> Option<Zone> {
        let default = (self.racks.len() > 1).then(|| &self.racks[turn % self.racks.len()]);
        self.chosen.get(end).or(default).cloned()
    }

    /// Forgets all about a rack that no broker has any more.
    fn forget(&mut self, rack: &Zone) {
        self.chosen.retain(|_, zone| zone != rack);
        self.latencies.retain(|pair, _| !pair.as_ref().is_some_and(|pair| pair.contains(rack)));
    }
}

/// The index of an application's default zone, before the modulo: the number at the end of its name, counted from 0.
pub fn zone_turn(name: &str) -> usize {
    let number = name[name.trim_end_matches(|it: char| it.is_ascii_digit()).len()..].parse::<usize>();
    number.unwrap_or(0).saturating_sub(1)
}

fn sorted([one, other]: [Zone; 2]) -> [Zone; 2] {
    if one <= other { [one, other] } else { [other, one] }
}

impl Engine {
    /// All zones: first the racks of the brokers, then those without brokers.
    pub fn zone_names(&self) -> Vec<Zone> {
        let mut names = self.links.zones.racks.clone();
        for zone in self.links.zones.chosen.values() {
            if !names.contains(zone) {
                names.push(zone.clone());
            }
        }
        names
    }

    pub fn zone_snapshots(&self) -> Vec<ZoneSnapshot> {
        let zones = &self.links.zones;
        let names = self.zone_names();
        let snapshot = |name: &Zone| {
            let latency = |other: &Zone| zones.latency([name, other]).unwrap_or(self.links.default_latency());
            ZoneSnapshot {
                name: name.clone(),
                is_down: zones.down.contains(name),
                is_isolated: zones.isolated.contains(name),
                latencies: names.iter().filter(|it| *it != name).map(|it| (it.clone(), latency(it))).collect(),
            }
        };
        names.iter().map(snapshot).collect()
    }

    pub fn zone_of_node(&self, node: NodeId) -> Option<&Zone> {
        self.links.zones.of(Endpoint::Node(node))
    }

    pub fn zone_of_actor(&self, actor: ActorId) -> Option<&Zone> {
        self.links.zones.of(Endpoint::Actor(actor))
    }

    /// The zone in which an application with this name runs, or would run.
    pub fn zone_of_application(&self, name: &str) -> Option<Zone> {
        self.links.zones.choose(&LinkEnd::Client(name.to_owned()), zone_turn(name))
    }

    /// The zones of the client and of the node, if a connection leads from one zone to another.
    pub fn zones_of_connection(&self, conn: ConnId) -> Option<[&Zone; 2]> {
        let zones = Some(&self.links.zones).filter(|zones| !zones.racks.is_empty())?;
        zones.crossed_by(self.links.get(conn)?.endpoints()?)
    }

    pub fn is_zone_down(&self, zone: &str) -> bool {
        self.links.zones.down.contains(zone)
    }

    /// The choices of [`Self::set_zone`].
    pub fn chosen_zones(&self) -> impl Iterator<Item = (&LinkEnd, &Zone)> {
        self.links.zones.chosen.iter()
    }

    /// The choices of [`Self::set_zone_latency`]. That for all pairs comes first.
    pub fn zone_latencies(&self) -> impl Iterator<Item = (&[Zone], Duration)> {
        self.links.zones.latencies.iter().map(|(pair, latency)| (pair.as_ref().map_or(&[][..], |it| it), *latency))
    }

    /// Moves a dedicated controller or an application. Without a zone, it returns to its default.
    pub fn set_zone(&mut self, end: LinkEnd, zone: Option<&str>) -> Result<(), ActionError> {
        self.check_racks()?;
        if let LinkEnd::Node(id) = &end
            && self.nodes.get(id).ok_or_else(|| format!("there is no node {id}"))?.is_broker()
        {
            return Err(format!("the zone of broker {id} is its broker.rack; use set-rack").into());
        }
        let zones = &mut self.links.zones;
        let had_fault = |zone: &Zone| zones.down.contains(zone) || zones.isolated.contains(zone);
        // Such a zone exists only through these choices, and its repair would no longer find it.
        if let Some(old) = zones.chosen.get(&end).filter(|old| had_fault(old) && !zones.racks.contains(old)) {
            return Err(format!("zone {old} is down or isolated; repair it first").into());
        }
        zones.chosen.remove(&end);
        zones.chosen.extend(zone.map(|zone| (end, zone.into())));
        self.update_zones();
        Ok(())
    }

    /// Sets the latency of one pair of zones, or of all pairs if `between` is empty.
    pub fn set_zone_latency(&mut self, between: &[String], latency: Duration) -> Result<(), ActionError> {
        self.check_racks()?;
        let pair = match between {
            [] => None,
            [one, other] if one != other => Some(sorted([self.find_zone(one)?, self.find_zone(other)?])),
            _ => return Err("between needs two different zones, as in between=a,b".into()),
        };
        if pair.is_none() {
            self.links.zones.latencies.clear();
        }
        self.links.zones.latencies.insert(pair, latency);
        Ok(())
    }

    /// Kills or starts the nodes of a zone. The caller does the same for its applications.
    pub fn set_zone_down(&mut self, name: &str, is_down: bool) -> Result<(), ActionError> {
        let zone = self.find_zone(name)?;
        set_membership(&mut self.links.zones.down, zone.clone(), is_down);
        for node in self.nodes_in(&zone) {
            if self.nodes[&node].is_down() != is_down {
                self.act_on_node(node, if is_down { NodeAction::Kill } else { NodeAction::Start })?;
            }
        }
        Ok(())
    }

    /// Holds back all messages between a zone and the others, or ends that.
    pub fn set_zone_isolated(&mut self, name: &str, is_isolated: bool) -> Result<(), ActionError> {
        let zone = self.find_zone(name)?;
        set_membership(&mut self.links.zones.isolated, zone.clone(), is_isolated);
        if !is_isolated {
            // A reload also restores the isolation as cuts between single nodes.
            let inside = self.nodes_in(&zone);
            let outside: Vec<NodeId> = self.nodes.keys().copied().filter(|node| !inside.contains(node)).collect();
            for (one, other) in inside.iter().flat_map(|one| outside.iter().map(|other| (*one, *other))) {
                for route in [(one, other), (other, one)] {
                    self.links.heal(&mut self.queue, self.now, (Endpoint::Node(route.0), Endpoint::Node(route.1)));
                }
            }
            self.links.resend_held(&mut self.queue, self.now);
        }
        Ok(())
    }

    pub(crate) fn faulty_zone(&self) -> Option<&Zone> {
        self.links.zones.down.iter().chain(&self.links.zones.isolated).next()
    }

    /// Refuses a change of racks while a zone has a fault, because the zone could vanish before its repair.
    pub(crate) fn check_zones_are_healthy(&self) -> Result<(), String> {
        self.faulty_zone()
            .map_or(Ok(()), |zone| Err(format!("zone {zone} is down or isolated; repair it before you change racks")))
    }

    /// Places all nodes and actors again, after a change of the racks or of the choices.
    pub(crate) fn update_zones(&mut self) {
        let zones = &mut self.links.zones;
        let old_racks = std::mem::take(&mut zones.racks);
        zones.placed.clear();
        for (&id, slot) in self.nodes.iter().filter(|(_, slot)| slot.is_broker()) {
            let Some(rack) = slot.rack().map(Zone::from) else { continue };
            if !zones.racks.contains(&rack) {
                zones.racks.push(rack.clone());
            }
            zones.placed.insert(Endpoint::Node(id), rack);
        }
        for rack in &old_racks {
            if !zones.racks.contains(rack) {
                zones.forget(rack);
            }
        }
        if zones.racks.is_empty() {
            *zones = Zones::default();
            return;
        }
        for (turn, (&id, _)) in self.nodes.iter().filter(|(_, slot)| !slot.is_broker()).enumerate() {
            let zone = zones.choose(&LinkEnd::Node(id), turn);
            zones.placed.extend(zone.map(|zone| (Endpoint::Node(id), zone)));
        }
        let names = self.zone_names();
        self.links.zones.latencies.retain(|pair, _| pair.iter().flatten().all(|zone| names.contains(zone)));
        for id in self.actors.iter().map(|(id, _)| id).collect::<Vec<_>>() {
            self.place_actor(id);
        }
        self.links.resend_held(&mut self.queue, self.now);
    }

    /// The clients that an application opens are in its zone.
    pub(crate) fn place_actor(&mut self, id: ActorId) {
        let Some(actor) = self.actors.get(id).filter(|_| !self.links.zones.racks.is_empty()) else { return };
        let application = actor.owner().map_or(Some(actor), |owner| self.actors.get(owner));
        let has_zone = |actor: &&Actor| actor.running().is_some_and(|running| running.has_zone);
        let zone = application.filter(has_zone).and_then(|it| self.zone_of_application(&it.name));
        self.links.zones.placed.extend(zone.map(|zone| (Endpoint::Actor(id), zone)));
    }

    pub fn nodes_in(&self, zone: &str) -> Vec<NodeId> {
        self.nodes.keys().copied().filter(|node| self.zone_of_node(*node).is_some_and(|own| **own == *zone)).collect()
    }

    fn find_zone(&self, name: &str) -> Result<Zone, String> {
        self.check_racks()?;
        let names = self.zone_names();
        let found = names.iter().find(|zone| ***zone == *name).cloned();
        found.ok_or_else(|| format!("there is no zone {name}; the zones are {}", names.join(", ")))
    }

    fn check_racks(&self) -> Result<(), String> {
        let has_racks = !self.links.zones.racks.is_empty();
        has_racks.then_some(()).ok_or_else(|| "the cluster has no zones; create them with assign-racks".to_owned())
    }
}

fn set_membership(set: &mut BTreeSet<Zone>, zone: Zone, is_member: bool) {
    if is_member {
        set.insert(zone);
    } else {
        set.remove(&zone);
    }
}
