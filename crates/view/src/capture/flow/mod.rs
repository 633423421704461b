//! Builds the graph of the Flow view.
//!
//! The page repeats a query while the view is shown. The response has the nodes in *layers*, and the newest records of
//! each partition as a *lane*. `src/ui/flow` lets the browser place the nodes, and then draws the edges between them.

mod connect;
mod lanes;
mod layout;
mod operators;
mod stores;
mod time;
pub(super) mod values;

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_connect::ConnectorView;
use shore_ledger::{Lag, Ledger, RecordEntry};
use shore_sim::{ClientSpec, World};
use shore_streams::topology::{TopicKind, is_internal_topic};

use self::layout::Graph;
use super::applications::LiveApplication;
use super::records::RecoveredLogs;
use super::{Nodes, Observer, ledger};
use crate::message::{
    ClientNode, EdgeKind, Flow, FlowFocus, FlowQuery, Group, GroupLag, GroupType, NodeContent, Producer, Screen,
};
use crate::text;

const MAX_TOPICS: usize = 40;
const MAX_CALM_RATE: f64 = 10.0;

struct Capture<'a> {
    query: &'a FlowQuery,
    world: &'a World,
    ledger: &'a Ledger,
    nodes: &'a Nodes,
    screen: &'a Screen,
    recovered: &'a mut RecoveredLogs,
    applications: &'a [LiveApplication<'a>],
    connectors: &'a [ConnectorView],
    /// The traced record and its lineage, by topic, partition and offset.
    traced: BTreeMap<(&'a str, i32, i64), &'a RecordEntry>,
    graph: Graph,
    flow: Flow,
}

pub(super) fn capture(query: &FlowQuery, world: &World, observer: &Observer, recovered: &mut RecoveredLogs) -> Flow {
    let (nodes, screen) = &observer.capture(world, false);
    let applications = &observer.applications.live(world);
    let connectors = &world.connectors();
    let ledger = ledger(world);
    let mut capture = Capture {
        query,
        world,
        ledger,
        nodes,
        screen,
        recovered,
        applications,
        connectors,
        traced: BTreeMap::new(),
        graph: Graph::default(),
        flow: Flow::default(),
    };
    capture.flow.lineage = capture.trace();
    match applications.iter().find(|application| query.focus.application() == Some(&application.id)) {
        Some(application) => capture.add_focus(application),
        None => capture.add_cluster(),
    }
    let Capture { graph, mut flow, .. } = capture;
    flow.layers = graph.arrange(EdgeKind::Forward, &mut flow.edges);
    let rate: f64 = screen.producers.iter().map(|producer| ledger.rate(&producer.name, world.now())).sum();
    Flow { is_busy: rate > MAX_CALM_RATE, ..flow }
}

impl<'a> Capture<'a> {
    fn trace(&mut self) -> Option<(usize, usize)> {
        let record = self.query.traced.as_ref()?;
        let (id, entry) = self.ledger.record_at(&record.topic, record.partition, record.offset)?;
        entry.details.as_ref()?;
        let ancestors = self.ledger.ancestors(id);
        let descendants = self.ledger.descendants(id);
        let records = self.ledger.records();
        for entry in ancestors.iter().chain(&descendants).chain([&id]).filter_map(|id| records.get(*id)) {
            for (offset, _) in entry.appends() {
                self.traced.insert((&records.stream_of(entry).topic, entry.partition?, offset), entry);
            }
        }
        Some((ancestors.len(), descendants.len()))
    }

    fn add_cluster(&mut self) {
        self.add_connect();
        // The producer behind the forms has no topic.
        for producer in self.screen.producers.iter().filter(|it| !it.topic.is_empty() || it.belongs_to_program()) {
            if !producer.belongs_to_connector() {
                self.add_producer(producer);
            }
        }
        for application in self.applications {
            self.add_application(application, false);
        }
        let applications = self.applications;
        let lags = self.ledger.lags(self.world);
        let is_application =
            |group: &Group| !group.has_plain_consumers() && applications.iter().any(|it| it.id == group.id);
        for group in self.screen.groups.iter().filter(|group| !is_application(group)) {
            let topics = group.topics();
            let is_folded = !topics.is_empty() && topics.iter().all(|topic| self.is_folded(topic));
            if !self.is_connect_group(&group.id) && !is_folded {
                self.add_group(group, &lags);
            }
        }
        let is_of_application =
            |name: &str| applications.iter().any(|application| is_internal_topic(name, &application.id));
        for topic in self.screen.topics.iter().filter(|topic| !topic.internal && !is_of_application(&topic.name)) {
            if !self.is_folded(&topic.name) {
                let id = self.add_topic(&topic.name);
                self.flow.omitted_topics += usize::from(self.graph.find(&id).is_none());
            }
        }
    }

    /// A real service has many retry, dead-letter and internal topics. The overview lists them with their owners.
    fn is_folded(&self, topic: &str) -> bool {
        self.ledger.live().is_some() && self.connectors.is_empty() && self.screen.owner_of(topic).is_some()
    }

    fn add_focus(&mut self, application: &'a LiveApplication<'a>) {
        self.flow.focus = self.query.focus.clone();
        if let FlowFocus::Time(id, number) = &self.query.focus {
            match application.timed_nodes().get(*number) {
                Some(node) => self.flow.time = Some(self.time_figure(application, *node)),
                None => self.flow.focus = FlowFocus::Operators(id.clone()),
            }
        }
        if matches!(self.flow.focus, FlowFocus::Operators(_)) {
            return self.add_application(application, true);
        }
        let shows_changelogs = matches!(self.flow.focus, FlowFocus::Tasks(_));
        let is_shown =
            |kind| kind == TopicKind::External || (shows_changelogs && matches!(kind, TopicKind::Changelog(_)));
        for topic in application.topology().topics.iter().filter(|topic| is_shown(topic.kind)) {
            self.add_topic(&topic.name);
        }
    }

    /// Returns the id of the topic's node, even if the graph has no room for it.
    fn add_topic(&mut self, name: &str) -> Rc<str> {
        let id = topic_id(name);
        let topics = self.graph.nodes.iter().filter(|node| matches!(node.content, NodeContent::Topic(_)));
        if self.graph.find(&id).is_none() && topics.count() < MAX_TOPICS {
            let content = self.topic(name);
            self.graph.add(id.clone(), content);
        }
        id
    }

    fn add_producer(&mut self, producer: &Producer) {
        let id: Rc<str> = format!("client:{}", producer.name).into();
        let mut summary = if producer.expects_acks() {
            format!("{} acknowledged", text::format_number(producer.counts.acknowledged))
        } else {
            format!("{} sent", text::format_number(producer.counts.sent))
        };
        if self.screen.counts_since_reload {
            summary += " since the reload";
        }
        // With a steady rate, this figure would flicker.
        if !producer.running && producer.counts.pending > 0 {
            summary += &format!(", {} waiting", text::format_number(producer.counts.pending));
        }
        let node = ClientNode {
            name: producer.name.clone(),
            kind: "Producer".into(),
            is_running: producer.running,
            summary,
            error: producer.last_error.clone(),
        };
        self.graph.add(id.clone(), NodeContent::Producer(node));
        self.add_outputs(&id, &producer.name, Some(&producer.topic).filter(|topic| !topic.is_empty()));
    }

    fn add_outputs(&mut self, node: &Rc<str>, client: &str, configured: Option<&Rc<str>>) {
        let streams = self.ledger.records().streams().iter().filter(|stream| *stream.producer == *client);
        let screen = self.screen;
        let existing = streams.filter(|stream| screen.topic(&stream.topic).is_some());
        let written = existing.map(|stream| (&stream.topic, stream.counts.sent));
        let pool = screen.producers.iter().find(|it| *it.name == *client).and_then(|it| it.live.as_ref());
        let is_meant = |name: &Rc<str>| **name == *client || pool.is_some_and(|card| card.pool.contains(name));
        let real_clients = self.ledger.live().into_iter().flat_map(|live| live.clients());
        let mut seen: BTreeMap<&Rc<str>, i64> = BTreeMap::new();
        for (topic, records) in real_clients.filter(|it| is_meant(&it.name)).flat_map(|it| &it.producing.topics) {
            if let Some(topic) = screen.topic(topic) {
                *seen.entry(&topic.name).or_default() += *records as i64;
            }
        }
        for (topic, count) in written.chain(seen).chain(configured.map(|topic| (topic, 0))) {
            self.add_output(node, topic, count);
        }
    }

    fn add_output(&mut self, node: &Rc<str>, topic: &str, count: i64) {
        if !self.is_folded(topic) {
            let topic = self.add_topic(topic);
            self.graph.connect(node, &topic, count);
        }
    }

    fn add_group(&mut self, group: &Group, all_lags: &[Lag]) {
        let id: Rc<str> = format!("group:{}", group.id).into();
        let lags = all_lags.iter().filter(|lag| lag.group == group.id);
        let lag = self.screen.lag(group).map(GroupLag::text).unwrap_or_default();
        let kind = match group.kind {
            GroupType::Share => "Share group",
            _ if group.members.iter().any(|member| member.processing.is_some()) => "Processor",
            _ => "Group",
        };
        let node = ClientNode {
            name: group.id.clone(),
            kind: kind.into(),
            is_running: group.members.iter().any(|member| member.running),
            summary: text::join_non_empty([&text::count(group.members.len(), "consumer"), &lag]),
            error: group.members.iter().find_map(|member| member.last_error.clone()),
        };
        self.graph.add(id.clone(), NodeContent::Group(node));
        let mut inputs: Vec<_> = lags.map(|lag| (lag.topic.clone(), lag.position)).collect();
        for member in &group.members {
            // The subscription keeps the edge in place during a rebalance.
            if let Some(ClientSpec::Consumer(spec)) = self.screen.client(member.name()).as_deref() {
                inputs.extend(spec.topics.iter().map(|topic| (topic.as_str().into(), 0)));
            }
            inputs.extend(member.assignment.iter().map(|assigned| (assigned.topic.clone(), 0)));
            inputs.extend(member.processing.iter().map(|processing| (processing.from.clone(), 0)));
            self.add_outputs(&id, member.name(), member.processing.as_ref().map(|processing| &processing.to));
            for topic in member.output_topics.iter().filter(|_| member.live.is_some()) {
                self.add_output(&id, topic, 0);
            }
        }
        inputs.retain(|(topic, _)| !self.is_folded(topic));
        for (topic, position) in inputs {
            let topic = self.add_topic(&topic);
            self.graph.connect(&topic, &id, position);
        }
    }
}

fn topic_id(name: &str) -> Rc<str> {
    format!("topic:{name}").into()
}
