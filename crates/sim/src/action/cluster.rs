//! Actions that add nodes or concern two clusters: their link, and MirrorMaker. `failover` has the rest.

use shore_base::{Duration, NodeId};
use shore_connect::mirror::{Flow, MirrorProperties};
use shore_connect::{Config, Settings, Worker};
use shore_engine::action::ActionError;
use shore_engine::disk::{Disk, DiskModel};
use shore_engine::layout::on_localhost;
use shore_engine::{Actor, Engine, RACK_CONFIG, actions};

use super::client::{add_client, restart_client};
use super::{Action, ClientSpec};
use crate::MAX_BROKERS;
use crate::world::{LinkState, Side, World};

pub(crate) const ONLY_ON_PAGE: &str = "only the page has two clusters; elsewhere, start two brokers, and copy between \
    them with Apache Kafka's MirrorMaker (docs/features/mirroring.md)";

pub(super) const FIXED_BROKERS: &str = "only the page and Compare add brokers by an action; start more with --brokers";

actions! {
    /// Actions that only the page and Compare have. Each other action takes `cluster=NAME` to choose one of two clusters.
    pub enum ClusterAction {
        /// Adds an empty broker to the first cluster, on the page and in a comparison. Without `rack`, it is in the
        /// zone with the fewest brokers. `spread-partitions` then moves replicas to it.
        "add-broker" => AddBroker { rack: Option<String> = None },
        /// Adds a second cluster, whose brokers are at `NAME:9092`, `NAME:9093` and so on. `first` becomes the name of
        /// the existing one. Other actions then take `cluster=NAME`, and without it apply to the first cluster.
        "add-cluster" => Add { name: String = "west".into(), first: String = "east".into(), brokers: i32 = 3 },
        /// Sets the one-way latency between the clusters, and the bytes per second in each direction. Without
        /// `bandwidth`, they have no limit.
        "set-cluster-link" => SetLink { latency: Duration, bandwidth: Option<u64> = None },
        /// Holds back all messages between the clusters.
        "cut-cluster-link" => CutLink,
        /// Lets the clusters reach each other again.
        "heal-cluster-link" => HealLink,
        /// Starts MirrorMaker 2 with the keys of an `mm2.properties`, or restarts it with them.
        "start-mirror-maker" => StartMirrorMaker { config: Config },
        /// Stops MirrorMaker 2. Its topics and offsets stay.
        "stop-mirror-maker" => StopMirrorMaker,
        /// Kills the nodes and the simulated clients of a cluster. After `delay`, the clients start in the other one.
        "fail-over" => FailOver { from: String, delay: Duration = Self::USUAL_DELAY },
        /// Starts all nodes of a cluster that are down. Its former clients stay where they are.
        "start-cluster" => Start { name: String },
    }
}

impl ClusterAction {
    pub const MAX_BROKERS: i32 = 6;
    /// The time in which clients are deployed again.
    pub const USUAL_DELAY: Duration = Duration::from_secs(5);
    const MAX_LATENCY: Duration = Duration::from_secs(5);
    const MIN_BANDWIDTH: u64 = 1_000;

    /// Whether the action is a fault or a repair, and not a part of the set-up.
    pub fn is_fault_or_repair(&self) -> bool {
        matches!(self, Self::CutLink | Self::HealLink | Self::FailOver { .. } | Self::Start { .. })
    }

    fn perform(self, world: &mut World) -> Result<(), ActionError> {
        let now = world.now();
        let second = match (&self, &mut world.second) {
            (Self::AddBroker { rack }, _) => return world.add_broker(rack.clone()),
            (Self::Add { name, first, brokers }, None) => return add_cluster(world, [first, name], *brokers),
            (_, None) => return Err("there is only one cluster; add another with add-cluster".into()),
            (_, Some(second)) => second,
        };
        match self {
            Self::AddBroker { .. } => unreachable!("it needs no second cluster"),
            Self::Add { .. } => return Err("there are two clusters already".into()),
            Self::SetLink { latency, .. } if latency.is_zero() || latency > Self::MAX_LATENCY => {
                return Err(format!("the latency must be above 0 and at most {} s", Self::MAX_LATENCY.as_secs()).into());
            }
            Self::SetLink { bandwidth: Some(..Self::MIN_BANDWIDTH), .. } => {
                return Err(format!("the bandwidth must be at least {} bytes per second", Self::MIN_BANDWIDTH).into());
            }
            Self::SetLink { latency, bandwidth } => {
                second.link.state = LinkState { latency, bandwidth, ..second.link.state };
            }
            Self::CutLink => second.link.set_cut(now, true),
            Self::HealLink => second.link.set_cut(now, false),
            Self::StartMirrorMaker { config } => start_mirror_maker(world, &config)?,
            Self::StopMirrorMaker if world.mirror_properties().is_none() => {
                return Err("MirrorMaker is not running".into());
            }
            Self::StopMirrorMaker => replace_workers(world, [None, None])?,
            Self::FailOver { from, delay } => world.fail_over(world.find_cluster(&from)?, delay)?,
            Self::Start { name } => world.start_cluster(world.find_cluster(&name)?)?,
        }
        Ok(())
    }
}

fn add_cluster(world: &mut World, names: [&String; 2], brokers: i32) -> Result<(), ActionError> {
    let is_name = |name: &&String| {
        let has_host_characters = name.chars().all(|ch| ch.is_ascii_alphanumeric() || ch == '-');
        has_host_characters && name.len() <= 20 && name.starts_with(|ch: char| ch.is_ascii_alphabetic())
    };
    if let Some(name) = names.iter().find(|name| !is_name(name)) {
        return Err(format!("\"{name}\" is no name for a cluster; use up to 20 letters, digits and hyphens").into());
    }
    let is_taken = |name: &&String| world.listeners().iter().any(|listener| listener.advertised_host == **name);
    if names[0] == names[1] || names.iter().any(is_taken) {
        return Err("the clusters need two different names, which must not be the host name of a broker".into());
    }
    if !(1..=ClusterAction::MAX_BROKERS).contains(&brokers) {
        return Err(format!("a second cluster has 1 to {} brokers", ClusterAction::MAX_BROKERS).into());
    }
    world.add_second_cluster(names.map(String::clone), brokers)
}

fn start_mirror_maker(world: &mut World, config: &Config) -> Result<(), ActionError> {
    let properties = MirrorProperties::read(config).map_err(String::from)?;
    let mut workers = [None, None];
    for flow in properties.flows() {
        let target = world.side_of_alias(config, &properties.aliases, &flow.target);
        let name = format!("mirror-maker-{}", world.cluster_name(target).unwrap_or_default());
        let settings = Settings { name, configs: config.clone(), standalone: None, flow: Some(flow) };
        settings.check().map_err(String::from)?;
        workers[target as usize] = Some(settings);
    }
    replace_workers(world, workers)
}

/// Gives each cluster this worker of MirrorMaker, or none.
fn replace_workers(world: &mut World, workers: [Option<Settings>; 2]) -> Result<(), ActionError> {
    for (side, wanted) in Side::BOTH.into_iter().zip(workers) {
        world.with_side(side, |world| {
            let is_mirror_maker = |actor: &Actor| actor.app::<Worker>().is_some_and(|it| it.settings.flow.is_some());
            let running = world.actors().filter(|(_, actor)| is_mirror_maker(actor));
            for (id, name) in running.map(|(id, actor)| (id, actor.name.clone())).collect::<Vec<_>>() {
                if wanted.as_ref().is_none_or(|wanted| wanted.name != name) {
                    world.cancel_successor(id);
                    world.stop_actor(id);
                }
            }
            match wanted {
                Some(wanted) if world.find_actor(&wanted.name).is_some() => restart_client(world, wanted.into()),
                Some(wanted) => add_client(world, wanted.into(), None),
                None => Ok(()),
            }
        })?;
    }
    Ok(())
}

impl World {
    fn add_broker(&mut self, rack: Option<String>) -> Result<(), ActionError> {
        let disk_capacity = self.second_options.ok_or(FIXED_BROKERS)?.disk_capacity;
        let mut brokers = self.node_snapshots();
        brokers.retain(|node| node.is_broker);
        let zones = || brokers.iter().filter_map(|broker| broker.zone.as_deref());
        let smallest =
            zones().filter(|zone| !self.is_zone_down(zone)).min_by_key(|zone| zones().filter(|it| it == zone).count());
        let rack = rack.or(smallest.map(str::to_owned));
        let id = NodeId(brokers.len() as i32 + 1);
        if id.0 > MAX_BROKERS {
            return Err(format!("a tab runs at most {MAX_BROKERS} brokers; `shore serve` runs more").into());
        }
        if let Some(zone) = rack.as_ref().filter(|zone| self.is_zone_down(zone)) {
            return Err(format!("zone {zone} is down; start it first").into());
        }
        let model = self.broker_config().ok_or("the cluster has no brokers")?;
        if model.advertised_host != on_localhost(id).host || model.voters().is_empty() {
            return Err("this cluster has a fixed number of brokers".into());
        }
        let mut config = model.join(&[on_localhost(id)], &model.voters()).remove(0);
        config.static_configs.remove(RACK_CONFIG);
        config.static_configs.extend(rack.map(|rack| (RACK_CONFIG.to_owned(), rack)));
        self.boot(config, Disk::Model(DiskModel { capacity: disk_capacity, ..DiskModel::default() }));
        Ok(())
    }

    /// Carries out an action on both clusters, and reports it among the events of each.
    pub(super) fn act_on_clusters(&mut self, action: ClusterAction) -> Result<(), ActionError> {
        Action::Cluster(action.clone()).to_line().check_lengths()?;
        action.clone().perform(self)?;
        let is_of_both = !matches!(action, ClusterAction::AddBroker { .. });
        for side in Side::BOTH.into_iter().filter(|side| is_of_both || *side == Side::First) {
            self.with_side(side, |world| world.record_action(Action::Cluster(action.clone()), |_, _| ()));
        }
        Ok(())
    }

    /// The actions that give another world the same second cluster and link, without topics, clients and faults.
    pub fn second_cluster_actions(&self) -> Vec<Action> {
        let Some(second) = &self.second else { return Vec::new() };
        let [first, name] = second.names.clone();
        let brokers = second.world.node_snapshots().iter().filter(|node| node.is_broker).count() as i32;
        let LinkState { latency, bandwidth, .. } = second.link.state;
        let actions = [ClusterAction::Add { name, first, brokers }, ClusterAction::SetLink { latency, bandwidth }];
        actions.map(Action::Cluster).into()
    }

    /// The `mm2.properties` of the MirrorMaker that runs.
    pub fn mirror_properties(&self) -> Option<Config> {
        self.sides().find_map(|(_, world)| mirror_maker(world)).map(|settings| settings.configs)
    }

    /// The direction of the MirrorMaker that runs in this cluster, and its properties.
    pub fn mirror_flow(&self) -> Option<(Flow, Config)> {
        let Settings { flow, configs, .. } = mirror_maker(self)?;
        Some((flow?, configs))
    }

    /// An alias means the cluster with its name, or with the host name of its bootstrap servers. If neither alias tells,
    /// the first one is the first cluster.
    fn side_of_alias(&self, config: &Config, aliases: &[String; 2], alias: &str) -> Side {
        let by_host = |alias: &str| {
            let servers = config.get(&format!("{alias}.bootstrap.servers"))?;
            self.find_cluster(servers.split(':').next()?).ok()
        };
        let find = |alias: &str| self.find_cluster(alias).ok().or_else(|| by_host(alias));
        let of_first_alias = find(&aliases[0]).or(find(&aliases[1]).map(Side::other)).unwrap_or_default();
        if alias == aliases[0] { of_first_alias } else { of_first_alias.other() }
    }
}

/// The settings with which the worker of MirrorMaker runs, or will restart.
fn mirror_maker(engine: &Engine) -> Option<Settings> {
    let next_settings = |actor: &Actor| match actor.app::<Worker>()?.is_stopping() {
        true => ClientSpec::of_successor(actor),
        false => ClientSpec::of_actor(actor),
    };
    engine.actors().find_map(|(_, actor)| match next_settings(actor)? {
        ClientSpec::Worker(settings) if settings.flow.is_some() => Some(settings),
        _ => None,
    })
}
