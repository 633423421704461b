//! Collects nodes, stores and topics, and divides them into sub-topologies.

use std::collections::BTreeSet;

use shore_base::{Collect, SmallMap, SmallSort};
use shore_java_interpreter::{Call, Exception, Position, Result, Value};

use super::options::Options;
use super::{StatedSerdes, invalid_topology};
use crate::config::check_name;
use crate::topology::{
    JoinKind, Node, NodeId, Operation, Operator, StoreId, StoreKind, StoreSpec, Subtopology, Topic, TopicId, TopicKind,
};
use crate::{Config, Serdes, Topology};

/// A record passes through the nodes by recursion.
const MAX_NODES: usize = 200;

pub(super) struct Builder<'a> {
    config: &'a Config,
    pub topology: Topology,
    next_number: u32,
    /// The current call, until it has added its first node.
    new_operator: Option<Operator>,
    position: Position,
    /// The nodes in the order in which Kafka adds them to its topology.
    order: Vec<NodeId>,
    /// The source nodes of `builder.stream`.
    pub stream_sources: Vec<NodeId>,
    /// The stores that tables get once another operator needs them.
    pub latent_stores: SmallMap<NodeId, (String, Options)>,
    /// The names and streams that each `split` returns, in turn.
    pub branches: SmallMap<NodeId, Vec<Value>>,
    /// The source node of a repartition topic that several operators share, by its parent and its name.
    pub shared_repartitions: SmallMap<(NodeId, String), NodeId>,
}

impl<'a> Builder<'a> {
    pub fn new(config: &'a Config) -> Self {
        Self {
            config,
            topology: Topology::default(),
            next_number: 0,
            new_operator: None,
            position: Position { line: 1, column: 1 },
            order: Vec::new(),
            stream_sources: Vec::new(),
            latent_stores: SmallMap::new(),
            branches: SmallMap::new(),
            shared_repartitions: SmallMap::new(),
        }
    }

    pub fn begin_call(&mut self, call: &Call<'_>) {
        let mut lambdas = call.arguments.iter().filter_map(|argument| match argument {
            Value::Function(function) => Some(function.summary()),
            _ => None,
        });
        // An initializer or a key selector says less than the function that follows it.
        let main = match call.name {
            "aggregate" => lambdas.nth(1),
            "reduce" => lambdas.next(),
            _ => lambdas.next_back(),
        };
        self.position = call.position;
        self.new_operator = Some(Operator {
            method: call.name.to_owned(),
            code: main.unwrap_or_default().to_owned(),
            position: call.position,
        });
    }

    pub fn generate_name(&mut self, prefix: &str) -> String {
        self.next_number += 1;
        format!("{prefix}-{:010}", self.next_number - 1)
    }

    pub fn skip_number(&mut self) {
        self.next_number += 1;
    }

    /// The given name with a suffix, or else a generated one. Both take a number.
    pub fn name(&mut self, given: &Option<String>, suffix: &str, prefix: &str) -> String {
        let generated = self.generate_name(prefix);
        given.as_ref().map_or(generated, |given| format!("{given}{suffix}"))
    }

    pub fn store_name(&mut self, materialized: &Options, prefix: &str) -> String {
        materialized.store_name.clone().unwrap_or_else(|| self.generate_name(&format!("{prefix}-STATE-STORE")))
    }

    pub fn resolve(&self, stated: &StatedSerdes) -> Serdes {
        let defaults = self.config.default_serdes.clone();
        Serdes {
            key: stated.key.clone().unwrap_or(defaults.key),
            value: stated.value.clone().unwrap_or(defaults.value),
        }
    }

    pub fn node(&mut self, id: NodeId) -> &mut Node {
        &mut self.topology.nodes[id]
    }

    /// Adds a node of the current operator.
    pub fn add_node(&mut self, name: String, operation: Operation, parents: &[NodeId]) -> Result<NodeId> {
        let id = self.add_plain_node(name, operation, parents)?;
        self.topology.operators.extend(self.new_operator.take());
        self.node(id).operator = Some(self.topology.operators.len() - 1);
        Ok(id)
    }

    /// Adds a node that belongs to no operator.
    pub fn add_plain_node(&mut self, name: String, operation: Operation, parents: &[NodeId]) -> Result<NodeId> {
        let id = self.topology.nodes.len();
        if id == MAX_NODES {
            return Err(Exception::invalid(format!(
                "the topology has over {MAX_NODES} processors; split it into two applications"
            )));
        }
        if self.topology.nodes.iter().any(|node| node.name == name) {
            return Err(invalid_topology(format!("Processor {name} is already added. Choose another name.")));
        }
        let mut parents = parents.to_vec();
        parents.dedup();
        for parent in &parents {
            self.node(*parent).children.push(id);
        }
        self.topology.nodes.push(Node {
            name,
            operation,
            parents,
            children: Vec::new(),
            store: None,
            other_stores: Vec::new(),
            sends_old_values: false,
            operator: None,
            position: self.position,
        });
        self.order.push(id);
        Ok(id)
    }

    pub fn add_store(&mut self, name: String, kind: StoreKind, options: &Options) -> Result<StoreId> {
        if self.topology.stores.iter().any(|store| store.name == name) {
            return Err(invalid_topology(format!(
                "A different StateStore has already been added with the name {name}. Choose another name."
            )));
        }
        let id = self.topology.stores.len();
        let serdes = self.resolve(&options.serdes);
        let has_changelog = !options.disables_logging && kind != StoreKind::Global;
        let changelog = has_changelog
            .then(|| self.add_topic(&format!("{name}-changelog"), TopicKind::Changelog(id), &serdes))
            .transpose()?;
        let changelog_configs = (*options.changelog_configs).clone();
        self.topology.stores.push(StoreSpec { name, kind, serdes, changelog, changelog_configs });
        Ok(id)
    }

    /// An external topic can be added several times.
    pub fn add_topic(&mut self, short_name: &str, kind: TopicKind, serdes: &Serdes) -> Result<TopicId> {
        let is_external = kind == TopicKind::External;
        let name =
            if is_external { short_name.to_owned() } else { format!("{}-{short_name}", self.config.application_id) };
        check_name("the topic", &name).map_err(invalid_topology)?;
        match self.topology.find_topic(&name) {
            Some(known) if is_external && self.topology.topics[known].kind == kind => Ok(known),
            Some(_) => Err(invalid_topology(format!("The internal topic {name} is used twice. Choose another name."))),
            None if self.topology.topics.len() == MAX_NODES => {
                Err(invalid_topology(format!("Use at most {MAX_NODES} topics.")))
            }
            None => {
                self.topology.topics.push(Topic {
                    name: name.into(),
                    short_name: short_name.to_owned(),
                    kind,
                    serdes: serdes.clone(),
                });
                Ok(self.topology.topics.len() - 1)
            }
        }
    }

    /// The parents of a node. For the source of a repartition topic, that is the sink before it.
    pub fn upstream(&self, id: NodeId) -> Vec<NodeId> {
        let node = &self.topology.nodes[id];
        match node.input_topics() {
            [topic] if self.topology.topics[*topic].kind != TopicKind::External => vec![id - 1],
            _ => node.parents.clone(),
        }
    }

    /// When Kafka uses a repartition topic again, it adds its nodes and all that follow them later.
    pub fn postpone(&mut self, first: NodeId) {
        let mut moved = BTreeSet::from([first]);
        for id in first..self.topology.nodes.len() {
            if self.upstream(id).iter().any(|parent| moved.contains(parent)) {
                moved.insert(id);
            }
        }
        self.order.small_sort_by_key(|id| moved.contains(id));
    }

    /// Requires the same number of partitions for all topics that reach these nodes directly.
    pub fn copartition(&mut self, nodes: [NodeId; 2]) {
        let ancestors = reachable(&nodes, |id| self.topology.nodes[id].parents.clone());
        let mut group: BTreeSet<TopicId> =
            ancestors.iter().flat_map(|id| self.topology.nodes[*id].input_topics()).copied().collect_set();
        let overlapping: Vec<_> =
            self.topology.copartitioned.extract_if(.., |other| !other.is_disjoint(&group)).collect();
        group.extend(overlapping.into_iter().flatten());
        self.topology.copartitioned.push(group);
    }

    /// A left or outer join also has results for records without a key, so these must reach it.
    pub fn keep_null_keys(&mut self, join: NodeId, kind: JoinKind) {
        for id in reachable(&[join], |id| self.upstream(id)) {
            if kind != JoinKind::Inner && matches!(self.node(id).operation, Operation::DropNullKeys) {
                self.node(id).operation = Operation::PassThrough;
            }
        }
    }

    pub fn describe(&mut self) -> String {
        self.divide();
        self.topology.describe()
    }

    pub fn finish(mut self) -> Result<Topology> {
        self.divide();
        if self.topology.task_inputs().next().is_none() {
            return Err(invalid_topology("It reads no topic. Start with builder.stream(\"topic\")."));
        }
        if let Some(name) = &self.config.dead_letter_topic {
            let topic = self.add_topic(name, TopicKind::External, &self.config.default_serdes)?;
            if self.topology.task_inputs().any(|input| input == topic) {
                return Err(invalid_topology(format!(
                    "It reads its own dead letter topic {name}. Choose another one."
                )));
            }
            self.topology.dead_letter_topic = Some(topic);
        }
        for node in &mut self.topology.nodes {
            node.children.small_sort_by_key(|child| self.order.iter().position(|id| id == child));
        }
        Ok(self.topology)
    }

    /// Nodes are in the same sub-topology if an edge or a store connects them.
    fn divide(&mut self) {
        let Topology { nodes, stores, subtopologies, .. } = &mut self.topology;
        let stores_of = |id: NodeId| nodes[id].store.iter().chain(&nodes[id].other_stores).copied();
        let neighbours = |id: NodeId| {
            let shares_store = |other: &NodeId| stores_of(id).any(|store| stores_of(*other).any(|used| used == store));
            (0..nodes.len())
                .filter(shares_store)
                .chain(nodes[id].parents.clone())
                .chain(nodes[id].children.clone())
                .collect()
        };
        subtopologies.clear();
        for first in &self.order {
            if subtopologies.iter().any(|known| known.nodes.contains(first)) {
                continue;
            }
            let members = reachable(&[*first], neighbours);
            let own_stores: BTreeSet<StoreId> = members.iter().flat_map(|id| stores_of(*id)).collect_set();
            subtopologies.push(Subtopology {
                nodes: self.order.iter().copied().filter(|id| members.contains(id)).collect(),
                inputs: members
                    .iter()
                    .flat_map(|id| nodes[*id].input_topics().iter().map(|topic| (*topic, *id)))
                    .collect(),
                is_global: own_stores.iter().any(|store| stores[*store].kind == StoreKind::Global),
                stores: own_stores.into_iter().collect(),
            });
        }
    }
}

/// The nodes that can be reached from `starts`, including these, in depth-first order.
pub(super) fn reachable(starts: &[NodeId], next: impl Fn(NodeId) -> Vec<NodeId>) -> Vec<NodeId> {
    let mut found = Vec::new();
    let mut open = starts.to_vec();
    while let Some(id) = open.pop() {
        if !found.contains(&id) {
            found.push(id);
            open.extend(next(id).into_iter().rev());
        }
    }
    found
}
