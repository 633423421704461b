//! The scenario of all runs: 25 seconds of producers, transactions and groups under a swarm of faults (`swarm`).
//! `blueprint` has the clients of a cluster with several brokers, and `workloads` those of a single node.
//!
//! Then all faults are repaired, and the cluster must become idle, with all replicas in sync. `agreement`, `in_sync`
//! and `bit_flips` have the invariants that compare the nodes with each other, and `access` that of logins and ACLs.

mod access;
mod agreement;
mod bit_flips;
mod blueprint;
mod connect;
mod coordinators;
mod effects;
mod in_sync;
mod ledger;
mod modern_groups;
mod registry;
mod requests;
mod streams;
mod swarm;
mod workloads;

use core::time::Duration;
use shore_app::HttpResponse;
use shore_base::{Instant, NodeId, Random, Uuid};
use shore_broker::event::Event as NodeEvent;
use shore_broker::view::{LogView, NodeView, PartitionView, TopicView};
use shore_ledger::WithLedger;
use shore_sim::snapshot::NodeState;
use shore_sim::{
    Action, Disk, DiskModel, Event, EventKind, FaultAction, LinkAction, LinkEnd, NodeAction, World, ZoneAction,
};

use crate::auditor::Auditor;
use crate::checker::BrokenInvariant;
use crate::idle;
use crate::run::{Outcome, Run};
use agreement::AgreementChecker;
use bit_flips::BitFlips;
use blueprint::{Blueprint, OFFSETS_CHECK_INTERVAL, PARTITIONS, SHORT_OFFSETS_RETENTION, SINGLE_NODE, one_of};
use coordinators::CoordinatorChecker;
use in_sync::InSyncChecker;
use registry::{Registrations, RegistryRequest};
use swarm::TIME_WITH_FAULTS;

pub(crate) use swarm::FaultStep;

/// A partition, by the id of its topic.
type Partition = (Uuid, i32);

const BECOMES_IDLE: &str = "55: the cluster becomes idle after all faults are repaired";

/// The clients start at this time, and the faults are planned from here.
const START: Duration = Duration::from_secs(3);
/// Clients notice some changes only when their metadata expires (`metadata.max.age.ms`, 300 s).
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(400);
/// Longer, because a stuck group of a single node's workloads may need a rebalance after the metadata has expired.
const MAX_SINGLE_NODE_RECOVERY_TIME: Duration = Duration::from_secs(600);
/// For each seed N below this limit, a single node first crashes at store call N + 1.
const SEEDS_WITH_FIXED_CRASH: u64 = 150;

pub(crate) struct Cluster {
    seed: u64,
    blueprint: Blueprint,
    /// Decides when a single node crashes first, and how it restarts.
    restarts: Random,
    agreement: AgreementChecker,
    in_sync: InSyncChecker,
    coordinators: CoordinatorChecker,
    bit_flips: BitFlips,
    /// Reads the output of the Kafka Streams application, if the run has one.
    streams_auditor: Option<Auditor>,
    /// `None` unless the run uses the schema registry.
    registrations: Option<Registrations>,
    has_connect: bool,
}

impl Cluster {
    pub fn new(seed: u64) -> Self {
        Self::with_blueprint(seed, Blueprint::of_seed(seed))
    }

    pub fn with_one_node(seed: u64) -> Self {
        Self::with_blueprint(seed, Blueprint::with_one_node(seed))
    }

    fn with_blueprint(seed: u64, blueprint: Blueprint) -> Self {
        let in_sync = InSyncChecker::new(blueprint.durability, blueprint.controllers[0]);
        Self {
            seed,
            blueprint,
            restarts: Random::stream(seed, "restarts"),
            agreement: AgreementChecker::default(),
            coordinators: CoordinatorChecker::default(),
            in_sync,
            bit_flips: BitFlips::default(),
            streams_auditor: None,
            registrations: None,
            has_connect: false,
        }
    }

    pub fn with_streams(seed: u64) -> Self {
        let mut cluster = Self::new(seed);
        cluster.streams_auditor = Some(Auditor::read_committed().with_name("pipeline-auditor"));
        // The ceiling would delete inputs that are not processed yet.
        cluster.blueprint.memory_ceiling_bytes = None;
        cluster
    }

    pub fn with_registry(seed: u64) -> Self {
        Self { registrations: Some(Registrations::default()), ..Self::new(seed) }
    }

    pub fn with_connect(seed: u64) -> Self {
        let mut cluster = Self { has_connect: true, ..Self::new(seed) };
        // The ceiling would delete changes that are not in the bucket yet.
        cluster.blueprint.memory_ceiling_bytes = None;
        cluster
    }

    fn views_of(&self, world: &World, nodes: &[NodeId]) -> Vec<NodeView> {
        let running = nodes.iter().filter_map(|&node| world.node(node));
        running.map(|node| self.bit_flips.hide_flipped_headers(node.view())).collect()
    }

    /// Draws the faults from the seed, in the order of their times.
    pub fn plan_faults(&self) -> Vec<(Instant, FaultStep)> {
        let mut plan = swarm::plan(self.seed, &self.blueprint);
        if self.streams_auditor.is_some() {
            plan.extend(streams::plan_faults(self.seed));
            plan.sort_by_key(|(at, _)| *at);
        }
        if self.registrations.is_some() {
            plan.extend(registry::plan(self.seed));
            plan.sort_by_key(|(at, _)| *at);
        }
        if self.has_connect {
            plan.extend(connect::plan(self.seed));
            plan.sort_by_key(|(at, _)| *at);
        }
        plan.into_iter().map(|(delay, step)| (Instant::ZERO + START + delay, step)).collect()
    }

    /// The time between two checks of the nodes. A check costs as much as a few hundred events.
    pub fn check_interval(&self, now: Instant) -> Duration {
        if !self.blueprint.is_single_node() {
            return Duration::from_millis(500);
        }
        let has_faults = now < Instant::ZERO + START + TIME_WITH_FAULTS;
        Duration::from_millis(if has_faults { 250 } else { 1_000 })
    }

    pub fn on_http_response(&mut self, number: u32, response: &HttpResponse) {
        if let Some(registrations) = &mut self.registrations {
            registrations.observe(number, response);
        }
    }

    /// The views of the running nodes.
    pub fn node_views(&self, world: &World) -> Vec<NodeView> {
        self.views_of(world, &self.blueprint.nodes())
    }

    /// Compares the nodes with each other.
    pub fn check_views(&mut self, world: &World, views: &[NodeView]) -> Vec<BrokenInvariant> {
        if self.blueprint.is_single_node() {
            return Vec::new();
        }
        let mut broken = self.agreement.check(views);
        broken.extend(access::check(views));
        broken.extend(self.in_sync.check_all(world));
        broken.extend(self.in_sync.check_starts(world));
        broken.extend(self.bit_flips.check(world, &self.in_sync, &self.blueprint.brokers, None));
        broken
    }

    /// Whether records were lost in a way that Apache Kafka's design allows.
    pub fn has_allowed_loss(&self) -> bool {
        self.in_sync.has_allowed_loss || self.bit_flips.has_allowed_loss
    }
}

impl Run {
    /// Starts the nodes and clients, injects these faults, repairs them, and audits the logs.
    pub fn play(&mut self, faults: &[(Instant, FaultStep)]) -> Outcome {
        self.start()?;
        for (at, step) in faults {
            self.advance_to(*at)?;
            self.log(step);
            self.take_step(step)?;
        }
        self.advance_to(Instant::ZERO + START + TIME_WITH_FAULTS)?;
        self.repair(faults)?;
        self.wait_until(|_, views| find_unequal_replicas(views))?;
        self.check_registry()?;
        self.check_connect()?;
        self.wait_for_clients(|run, view| run.is_idle(view) && streams::is_done(&run.world))?;
        if self.scenario.blueprint.has_modern_groups {
            self.wait_for_clients(|run, view| modern_groups::is_share_group_done(&run.world, view))?;
        }
        if self.scenario.blueprint.is_single_node() {
            return self.audit_single_node();
        }
        let topics: Vec<String> = self.scenario.blueprint.topics().into_iter().map(str::to_owned).collect();
        self.audit(&topics)?;
        self.check_streams()?;
        self.check_ledger()
    }

    /// Called for each event, after the checker has seen it.
    pub fn on_event(&mut self, event: &Event) {
        if !self.scenario.blueprint.is_single_node() {
            self.check_event(event);
        }
        if let Some(auditor) = &mut self.scenario.streams_auditor {
            auditor.observe(event);
        }
        match &event.kind {
            // A broker has no events for the topics that it learns of while it starts.
            EventKind::NodeReady { .. } => self.next_check = event.at,
            // The plan cannot know when a crash at a store call happens, and no client works until the node is back.
            EventKind::NodeKilled { node, .. } if self.scenario.blueprint.is_single_node() => {
                let downtime = Duration::from_millis(1 + self.scenario.restarts.below(3_000));
                self.world.act_at(event.at + downtime, Action::Node(*node, NodeAction::Start));
            }
            EventKind::Node { node, event: NodeEvent::MetadataRecord { record } } => {
                if let Some(change) = self.scenario.in_sync.describe(record) {
                    self.log(format_args!("node {node}: {change}"));
                }
            }
            _ => {}
        }
    }

    fn start(&mut self) -> Outcome {
        self.log(self.scenario.blueprint.to_string());
        if self.scenario.blueprint.memory_ceiling_bytes.is_some() {
            self.checker.allow_memory_ceiling();
        }
        if self.scenario.blueprint.has_short_offsets_retention {
            self.checker.set_offsets_retention(SHORT_OFFSETS_RETENTION, OFFSETS_CHECK_INTERVAL);
        }
        if !self.scenario.blueprint.is_single_node() {
            self.world.keep_ledger();
        }
        for config in self.scenario.blueprint.node_configs() {
            self.world.boot(config, Disk::Model(DiskModel::default()));
        }
        if self.scenario.blueprint.is_single_node() && self.scenario.blueprint.is_crash_safe() {
            self.plan_first_crash()?;
        }
        for (delay, action) in &self.scenario.blueprint.workloads {
            self.world.act_at(Instant::ZERO + START + *delay, action.clone());
        }
        self.advance_to(Instant::ZERO + START - Duration::from_millis(500))?;
        for topic in self.scenario.blueprint.topics() {
            self.act(format!("create-topic name={topic} partitions={PARTITIONS}").parse().expect("an action"))?;
        }
        if self.scenario.blueprint.is_secured {
            access::blueprint().into_iter().try_for_each(|action| self.act(action))?;
        }
        if self.scenario.streams_auditor.is_some() {
            self.act(
                format!("create-topic name={} partitions={PARTITIONS}", streams::OUTPUT).parse().expect("an action"),
            )?;
            self.revive_streams()?;
        }
        if self.scenario.has_connect {
            for action in connect::blueprint().into_iter().chain(connect::revive(&self.world, self.scenario.seed)) {
                self.act(action)?;
            }
        }
        if self.scenario.blueprint.has_modern_groups {
            self.act(modern_groups::configure_share_group())?;
            for (delay, action) in modern_groups::plan_members(self.scenario.seed) {
                self.world.act_at(Instant::ZERO + START + delay, action);
            }
        }
        self.advance_to(Instant::ZERO + START)?;
        for client in self.scenario.blueprint.clients() {
            self.act(client)?;
        }
        Ok(())
    }

    /// The swarm begins too late for the store calls that format the disk and create the first topics.
    fn plan_first_crash(&mut self) -> Outcome {
        let Cluster { seed, blueprint, restarts, .. } = &mut self.scenario;
        let calls = 1 + if *seed < SEEDS_WITH_FIXED_CRASH { *seed } else { restarts.below(400) };
        let power = blueprint.is_synced();
        self.act(Action::Node(SINGLE_NODE, NodeAction::CrashInCalls { calls, power }))
    }

    fn take_step(&mut self, step: &FaultStep) -> Outcome {
        match step {
            // Faults overlap, so an action may be refused: a node that is down cannot be killed.
            FaultStep::Act(action) => {
                let _ = self.world.act(action.clone());
            }
            FaultStep::Send(node, request) => {
                let topics = self.world.node(*node).map(|node| node.view().topics).unwrap_or_default();
                let conn = self.world.connect(*node);
                for frame in request.frames(&topics) {
                    self.world.receive(conn, frame);
                }
            }
            FaultStep::Intrude(node, intrusion) => intrusion.send(&mut self.world, *node),
            FaultStep::Registry(request) => request.send(&mut self.world),
            FaultStep::ReloadConnect => connect::reload(&mut self.world),
            FaultStep::FlipBit { node, partition, seed } => self.flip_bit(*node, partition, *seed),
        }
        self.observe_events()
    }

    fn flip_bit(&mut self, node: NodeId, partition: &str, seed: u64) {
        let Cluster { blueprint, in_sync, bit_flips, .. } = &mut self.scenario;
        // The memory ceiling deletes batches at any time.
        if self.world.node(node).is_some() || blueprint.memory_ceiling_bytes.is_some() {
            return;
        }
        let Some(committed) = in_sync.committed(partition) else { return };
        if let Some(offset) = bit_flips.flip(&mut self.world, (node, &blueprint.brokers), partition, &committed, seed) {
            in_sync.on_bit_flipped(node, partition);
            self.checker.counts.flipped_bits += 1;
            self.log(format_args!("node {node}: the batch at {offset} of {partition} is damaged"));
        }
    }

    fn check_event(&mut self, event: &Event) {
        let Cluster { blueprint, agreement, in_sync, coordinators, bit_flips, .. } = &mut self.scenario;
        let mut broken = Vec::new();
        broken.extend(agreement.observe(event));
        broken.extend(coordinators.observe(event));
        broken.extend(in_sync.observe(&self.world, event));
        if let Some(node) = in_sync.node_that_loses_files(event) {
            broken.extend(bit_flips.check(&self.world, in_sync, &blueprint.brokers, Some(node)));
        }
        for (leader, partition, end) in self.checker.take_acknowledged() {
            broken.extend(in_sync.check_commit(&self.world, leader, partition, end));
        }
        self.checker.report(event.at, broken);
    }

    /// Ends all faults. [`Self::wait_until`] starts the nodes, because some may still be stopping.
    fn repair(&mut self, plan: &[(Instant, FaultStep)]) -> Outcome {
        for (_, step) in plan {
            if let FaultStep::Act(Action::Link(fault)) = step
                && let Some(repair) = effects::link_repair(fault.clone())
            {
                self.take_step(&FaultStep::Act(Action::Link(repair)))?;
            }
        }
        for zone in self.world.zone_snapshots().into_iter().filter(|zone| zone.is_isolated) {
            self.act(Action::Zone(ZoneAction::Reconnect { zone: zone.name.to_string() }))?;
        }
        self.act(Action::Fault(FaultAction::RemoveRule { name: None }))?;
        for node in self.scenario.blueprint.nodes() {
            for repair in effects::NODE_REPAIRS {
                self.act(Action::Node(node, repair))?;
            }
        }
        Ok(())
    }

    /// Lets offsets expire before the audit. In most runs the auditors read what the node recovers from its files.
    fn audit_single_node(&mut self) -> Outcome {
        if self.scenario.blueprint.has_short_offsets_retention {
            self.advance_to(self.world.now() + SHORT_OFFSETS_RETENTION + 3 * OFFSETS_CHECK_INTERVAL)?;
        }
        let Cluster { blueprint, restarts, .. } = &mut self.scenario;
        let shutdown = match blueprint.is_crash_safe() {
            true => one_of(restarts, &[Some(NodeAction::Stop), Some(blueprint.crash_action()), None]),
            false => Some(NodeAction::Stop),
        };
        if let Some(shutdown) = shutdown {
            self.act(Action::Node(SINGLE_NODE, shutdown))?;
            self.wait_until(|_, _| None)?;
        }
        let views = self.scenario.node_views(&self.world);
        let topics: Vec<String> = idle::user_topics(&views[0]).map(|topic| topic.name.to_string()).collect();
        self.audit(&topics)
    }

    /// Reads all records of these topics and checks them.
    fn audit(&mut self, topics: &[String]) -> Outcome {
        let mut groups = idle::subscriptions(&self.world);
        groups.retain(|(group, _)| group != streams::APPLICATION);
        if let Some(auditor) = &self.scenario.streams_auditor {
            self.act(auditor.start(&[streams::OUTPUT.to_owned()]))?;
        }
        self.start_auditors(topics)?;
        self.wait_for_clients(|run, view| idle::has_no_lag(&run.world, view))?;
        self.check_audited_records(&groups)
    }

    fn revive_streams(&mut self) -> Outcome {
        streams::revive(&self.world, self.scenario.seed).into_iter().try_for_each(|action| self.act(action))
    }

    fn check_streams(&self) -> Outcome {
        let auditor = self.scenario.streams_auditor.as_ref().filter(|_| !self.scenario.has_allowed_loss());
        let difference = auditor
            .and_then(|auditor| streams::compare(self.scenario.seed, &self.committed_auditor.read, &auditor.read));
        difference.map_or(Ok(()), |details| self.fail(streams::INVARIANT, details))
    }

    /// Compares the responses with what a restarted registry loads, and then ends its clients.
    fn check_registry(&mut self) -> Outcome {
        if self.scenario.registrations.is_none() || self.scenario.has_allowed_loss() {
            return Ok(());
        }
        // An isolated bootstrap server keeps serving stale metadata. The swarm's isolations end too soon to show that.
        let isolated = LinkEnd::Node(self.scenario.blueprint.brokers[0]);
        let has_isolation = self.scenario.blueprint.brokers.len() >= 3 && self.scenario.seed.is_multiple_of(3);
        if has_isolation {
            self.act(Action::Link(LinkAction::Isolate { of: isolated.clone() }))?;
        }
        self.act(registry::crash())?;
        let end = self.world.now() + MAX_RECOVERY_TIME;
        while self.scenario.registrations.as_ref().is_some_and(Registrations::needs_list) && self.world.now() < end {
            RegistryRequest::List.send(&mut self.world);
            self.advance_to(self.world.now() + Duration::from_secs(5))?;
        }
        let violation = self.scenario.registrations.as_ref().and_then(Registrations::find_violation);
        if let Some(details) = violation.filter(|_| !self.scenario.has_allowed_loss()) {
            return self.fail(registry::INVARIANT, details);
        }
        if has_isolation {
            self.act(Action::Link(LinkAction::Reconnect { of: isolated }))?;
            self.wait_until(|_, views| find_unequal_replicas(views))?;
        }
        self.act(registry::crash())
    }

    /// Waits until the bucket has all changes, and then ends the workers.
    fn check_connect(&mut self) -> Outcome {
        if !self.scenario.has_connect {
            return Ok(());
        }
        let end = self.world.now() + MAX_RECOVERY_TIME;
        let last_lsn = self.world.external().stores.database.last_lsn();
        while let Some(details) =
            connect::find_difference(&self.world, last_lsn).filter(|_| !self.scenario.has_allowed_loss())
        {
            if self.world.now() >= end {
                return self.fail(connect::INVARIANT, details);
            }
            for action in connect::revive(&self.world, self.scenario.seed) {
                self.act(action)?;
            }
            self.advance_to(self.world.now() + Duration::from_secs(2))?;
        }
        connect::end_workers(&self.world).into_iter().try_for_each(|action| self.act(action))
    }

    fn check_ledger(&self) -> Outcome {
        // The ledger does not learn that the followers have skipped a batch.
        if self.scenario.bit_flips.has_allowed_loss {
            return Ok(());
        }
        ledger::compare(&self.world, &self.scenario.blueprint.topics(), &self.checker.counts)
            .or_else(|details| self.fail("the ledger agrees with the checker and the logs", details))
    }

    /// After an allowed loss, clients may wait for ever, such as for a transaction that the coordinator has forgotten.
    fn wait_for_clients(&mut self, is_done: fn(&Self, &NodeView) -> bool) -> Outcome {
        self.wait_until(|run, views| {
            let view = view_of_leaders(views);
            let is_done = run.scenario.has_allowed_loss() || is_done(run, &view);
            (!is_done).then(|| idle::describe(&run.world, &view))
        })
    }

    /// Runs until all nodes are ready and `find_obstacle` finds nothing in the views of the brokers.
    fn wait_until(&mut self, find_obstacle: impl Fn(&Self, &[NodeView]) -> Option<String>) -> Outcome {
        let is_single_node = self.scenario.blueprint.is_single_node();
        let end = self.world.now() + if is_single_node { MAX_SINGLE_NODE_RECOVERY_TIME } else { MAX_RECOVERY_TIME };
        loop {
            for node in self.scenario.blueprint.nodes() {
                if self.world.node(node).is_none() {
                    self.act(Action::Node(node, NodeAction::Start))?;
                }
            }
            // Only the workloads of a single node have static members in classic groups, which can get stuck.
            if is_single_node {
                for group in self.checker.stuck_groups() {
                    self.supervisor.add_member(&mut self.world, &group);
                }
            }
            self.advance_to(self.world.now() + Duration::from_secs(1))?;
            if self.scenario.streams_auditor.is_some() && !self.scenario.has_allowed_loss() {
                self.revive_streams()?;
            }
            let obstacle = match self.world.snapshot().nodes.iter().find(|node| node.state != NodeState::Ready) {
                Some(node) => Some(format!("node {} is {:?}", node.id, node.state)),
                None => find_obstacle(self, &self.scenario.views_of(&self.world, &self.scenario.blueprint.brokers)),
            };
            match obstacle {
                None => return Ok(()),
                Some(details) if self.world.now() >= end => return self.fail(BECOMES_IDLE, details),
                Some(_) => {}
            }
        }
    }
}

pub(crate) fn is_application_client(name: &str) -> bool {
    [streams::APPLICATION, shore_registry::NAME, connect::PREFIX].iter().any(|prefix| name.starts_with(prefix))
}

/// Describes a partition whose replicas are not all in sync and equal.
fn find_unequal_replicas(views: &[NodeView]) -> Option<String> {
    for (topic, partition) in partitions_of(&views[0]) {
        let PartitionView { partition, leader, isr, replicas, .. } = partition;
        let name = format!("{}-{partition}", topic.name);
        let logs: Vec<&LogView> = views.iter().filter_map(|view| log_of(view, topic.id, *partition)).collect();
        let ends: Vec<(i64, i64)> = logs.iter().map(|log| (log.high_watermark, log.end_offset)).collect();
        let is_in_sync = *leader >= 0 && isr.len() == replicas.len() && logs.len() == replicas.len();
        if !is_in_sync || ends.iter().any(|&end| end != (ends[0].1, ends[0].1)) {
            return Some(format!(
                "{name} has leader {leader} and ISR {isr:?} of {replicas:?}, with the high watermarks and ends {ends:?}"
            ));
        }
        // The view lists only cached batches, and compaction rewrites them.
        for batch in logs.iter().filter(|_| !is_compacted(topic)).flat_map(|log| &log.batches) {
            let first = logs[0].batches.iter().find(|first| first.base_offset == batch.base_offset);
            if first.is_some_and(|first| first != batch) {
                return Some(format!("two replicas of {name} differ: {first:?} and {batch:?}"));
            }
        }
    }
    None
}

fn is_compacted(topic: &TopicView) -> bool {
    let is_of_application = topic.name.ends_with("-changelog") || topic.name.starts_with("connect-");
    topic.is_internal || is_of_application || &*topic.name == shore_registry::TOPIC
}

/// The view of the first broker, with each partition's log as its leader has it.
fn view_of_leaders(views: &[NodeView]) -> NodeView {
    let mut merged = views[0].clone();
    for topic in &mut merged.topics {
        for partition in &mut topic.partitions {
            let leader = views.iter().find(|view| view.node_id.0 == partition.leader);
            partition.log = leader.and_then(|view| log_of(view, topic.id, partition.partition)).cloned();
        }
    }
    merged
}

fn partitions_of(view: &NodeView) -> impl Iterator<Item = (&TopicView, &PartitionView)> {
    view.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)))
}

fn log_of(view: &NodeView, topic: Uuid, partition: i32) -> Option<&LogView> {
    view.topics.iter().find(|found| found.id == topic)?.partitions.get(partition as usize)?.log.as_ref()
}
