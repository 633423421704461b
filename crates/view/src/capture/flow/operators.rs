//! The inside of an application: operators, and if it is open, their stores and internal topics.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::{Collect, SmallMap};
use shore_streams::Topology;
use shore_streams::topology::{NodeId, OperatorId, TopicId, TopicKind};

use super::layout::Graph;
use super::{Capture, topic_id};
use crate::capture::applications::LiveApplication;
use crate::message::{Edge, EdgeKind, FlowNode, NodeContent, OperatorNode, StoreRows};

const MAX_CLOSED_OPERATORS: usize = 4;
const MAX_OPEN_OPERATORS: usize = 60;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Vertex {
    Operator(OperatorId),
    External(TopicId),
    Repartition(TopicId),
}

impl Capture<'_> {
    pub(super) fn add_application(&mut self, application: &LiveApplication<'_>, is_open: bool) {
        let topology = application.topology();
        let own_id: Rc<str> = format!("application:{}", application.id).into();
        let shown = topology.operators.len().min(if is_open { MAX_OPEN_OPERATORS } else { MAX_CLOSED_OPERATORS });
        let links = links(topology, is_open);
        let mut inner = Graph::default();
        for index in 0..shown {
            let is_from_input =
                |(from, to, _): &(_, _, _)| matches!(from, Vertex::External(_)) && *to == Vertex::Operator(index);
            let is_to_output =
                |(from, to, _): &(_, _, _)| *from == Vertex::Operator(index) && matches!(to, Vertex::External(_));
            let node = OperatorNode {
                application: application.id.clone(),
                index,
                stores: if is_open { self.stores_of(application, index) } else { Vec::new() },
                reads_input_topic: links.iter().any(is_from_input),
                writes_output_topic: links.iter().any(is_to_output),
            };
            inner.add(operator_id(application, index), NodeContent::Operator(node));
        }
        for topic in topology.topics.iter().filter(|it| is_open && matches!(it.kind, TopicKind::Repartition { .. })) {
            inner.add(topic_id(&topic.name), self.topic(&topic.name));
        }
        let tasks = application.active_tasks();
        for (from, to, sender) in links {
            let count =
                tasks.iter().filter_map(|task| task.nodes.get(&sender)).map(|state| state.forwarded as i64).sum();
            let [start, end] = [from, to].map(|vertex| match vertex {
                Vertex::Operator(index) if index < shown => operator_id(application, index),
                Vertex::Operator(_) => own_id.clone(),
                Vertex::External(topic) => self.add_topic(&topology.topics[topic].name),
                Vertex::Repartition(topic) => topic_id(&topology.topics[topic].name),
            });
            match (from, to) {
                (Vertex::External(_), Vertex::External(_)) => {
                    self.graph.connect(&start, &own_id, count);
                    self.graph.connect(&own_id, &end, count);
                }
                (Vertex::External(_), _) | (_, Vertex::External(_)) => self.graph.connect(&start, &end, count),
                _ => inner.connect(&start, &end, count),
            }
        }
        for unused in topology.nodes.iter().filter(|node| node.children.is_empty()).flat_map(|it| it.input_topics()) {
            if let Vertex::External(topic) = topic_vertex(topology, *unused) {
                let topic = self.add_topic(&topology.topics[topic].name);
                self.graph.connect(&topic, &own_id, 0);
            }
        }
        if let Some(topic) = topology.dead_letter_topic {
            let topic = self.add_topic(&topology.topics[topic].name);
            let skipped = application.current_instances().map(|instance| instance.counts.skipped as i64).sum();
            self.graph.connect(&own_id, &topic, skipped);
        }
        let layers = inner.arrange(EdgeKind::Inner, &mut self.flow.edges);
        let omitted_operators = topology.operators.len() - shown;
        self.graph.add(own_id, NodeContent::Application { id: application.id.clone(), layers, omitted_operators });
    }

    /// The stores that an operator writes, each with its changelog.
    fn stores_of(
        &mut self,
        application: &LiveApplication<'_>,
        operator: OperatorId,
    ) -> Vec<(StoreRows, Option<FlowNode>)> {
        let topology = application.topology();
        let nodes = topology.nodes.iter().filter(|node| node.operator == Some(operator));
        let mut stores = Vec::new();
        for store in nodes.filter_map(|node| node.store).collect_set() {
            let rows = self.store_rows(application, store);
            let topic = topology.topics.iter().find(|topic| topic.kind == TopicKind::Changelog(store));
            let changelog = topic.map(|topic| FlowNode { id: topic_id(&topic.name), content: self.topic(&topic.name) });
            let edge = |from, to| Edge { path: vec![from, to], kind: EdgeKind::Inner, count: 0 };
            self.flow.edges.push(edge(operator_id(application, operator), rows.id.clone()));
            self.flow.edges.extend(changelog.iter().map(|changelog| edge(rows.id.clone(), changelog.id.clone())));
            stores.push((rows, changelog));
        }
        stores
    }
}

/// The edges between operators and topics, each with the node that sends along it.
fn links(topology: &Topology, keeps_repartitions: bool) -> BTreeSet<(Vertex, Vertex, NodeId)> {
    let mut links = BTreeSet::new();
    // The vertices whose records each node sends, and those that write to each omitted topic.
    let mut senders: Vec<BTreeSet<Vertex>> = Vec::new();
    let mut writers: SmallMap<TopicId, BTreeSet<Vertex>> = SmallMap::new();
    for node in &topology.nodes {
        let parents = node.parents.iter().copied().chain(node.joined_table());
        let incoming: Vec<_> =
            parents.flat_map(|parent| senders[parent].iter().map(move |from| (*from, parent))).collect();
        let mut sent: BTreeSet<Vertex> = incoming.iter().map(|(from, _)| *from).collect_set();
        for topic in node.input_topics() {
            sent.extend(writers.get(topic).cloned().unwrap_or_else(|| [topic_vertex(topology, *topic)].into()));
        }
        match node.output_topic().map(|topic| topic_vertex(topology, topic)).or(node.operator.map(Vertex::Operator)) {
            Some(Vertex::Repartition(topic)) if !keeps_repartitions => writers.entry(topic).or_default().extend(&sent),
            Some(own) => {
                let from_others = incoming.into_iter().filter(|(from, _)| *from != own || node.operator.is_none());
                links.extend(from_others.map(|(from, parent)| (from, own, parent)));
                sent = [own].into();
            }
            None => {}
        }
        senders.push(sent);
    }
    links
}

fn topic_vertex(topology: &Topology, topic: TopicId) -> Vertex {
    if topology.topics[topic].kind == TopicKind::External {
        Vertex::External(topic)
    } else {
        Vertex::Repartition(topic)
    }
}

/// The first call of each method has an id that a lesson can name: `operator:wordcount/count`.
fn operator_id(application: &LiveApplication<'_>, index: OperatorId) -> Rc<str> {
    let operators = &application.topology().operators;
    let method = &operators[index].method;
    let id = format!("operator:{}/{method}", application.id);
    if operators[..index].iter().any(|earlier| earlier.method == *method) { format!("{id}/{index}") } else { id }.into()
}
