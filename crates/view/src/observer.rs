//! Observes a world for the page: pairs requests with their responses, and keeps recent frames and events.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{ConnId, Instant, NodeId};
use shore_broker::event::Event as NodeEvent;
use shore_sim::event::TransactionStep;
use shore_sim::timeline::{Input, Watcher};
use shore_sim::{Action, ActorEvent, ActorId, Event, EventKind, World};
use shore_wire::frame::{decode_request_head, response_correlation_id};

use crate::decode::{
    RecordSet, Summary, TopicRef, request_details, response_details, summarize_request, summarize_response, topic_names,
};
use crate::event::{EventEntry, Subject, changes, describe};
use crate::message::{Details, ExchangeDetails};
use crate::model::{Exchange, Response, Screen};
use crate::nodes::Nodes;
use crate::rebalance::Rebalances;
use crate::screen::{self, Errors};
use crate::state::LOG_LENGTH;
use crate::stored_batches::StoredBatches;
use crate::text;

/// The maximum total size of the retained frames.
const MAX_FRAME_BYTES: usize = 8 * 1024 * 1024;

const METADATA: i16 = 3;

/// Records recent requests and events, because a world only holds its current state. The observer is cloned with the
/// world, so rewinding restores these lists too.
#[derive(Clone, Default)]
pub struct Observer {
    /// The brokers at the other end of the clients' connections.
    connections: BTreeMap<ConnId, NodeId>,
    /// The number of requests that each broker received from clients.
    requests: BTreeMap<NodeId, u64>,
    down_since: BTreeMap<NodeId, Instant>,
    /// The newest exchanges, oldest first.
    exchanges: VecDeque<Rc<RecordedExchange>>,
    exchange_bytes: usize,
    next_exchange: u64,
    /// Requests without a response, by connection and correlation id.
    in_flight: BTreeMap<(ConnId, i32), u64>,
    /// The newest events, oldest first.
    events: VecDeque<Rc<EventEntry>>,
    next_event: u64,
    /// Newer request versions contain only topic ids. Clients learn these ids from responses, and so does this map.
    topic_names: BTreeMap<[u8; 16], Rc<str>>,
    rebalances: Rebalances,
    errors: Errors,
    stored_batches: Rc<StoredBatches>,
    nodes: Nodes,
    /// The screen at the last check. What has changed since then becomes events.
    screen: Screen,
}

#[derive(Clone)]
struct RecordedExchange {
    exchange: Exchange,
    request: Bytes,
    response: Option<Bytes>,
}

impl RecordedExchange {
    fn bytes(&self) -> usize {
        self.request.len() + self.response.as_ref().map_or(0, |frame| frame.len())
    }
}

impl Watcher for Observer {
    fn prepare(&mut self, world: &World, input: &Input) {
        if matches!(input, Input::Act(Action::Node(..))) {
            // Save the node's view first, so that the page can show it while the node is down.
            self.nodes.update(&world.snapshot(), world, true);
        }
    }

    fn observe(&mut self, world: &World, events: &[Event]) {
        events.iter().for_each(|event| self.handle_event(event, world));
    }

    fn check(&mut self, world: &World) {
        self.rebalances.end_timed_out(world.now().as_micros());
        let (nodes, screen) = self.capture(world, false);
        for change in changes(&self.screen, &screen) {
            self.add_event(world.now(), change);
        }
        self.nodes = nodes;
        self.screen = screen;
    }
}

impl Observer {
    /// Creates an observer for a restarted cluster, whose disks hold older batches.
    pub fn for_existing_cluster(world: &World) -> Self {
        let mut observer = Self::default();
        observer.nodes.update(&world.snapshot(), world, true);
        observer.stored_batches = Rc::new(StoredBatches::read(&observer.nodes, world));
        observer
    }

    /// Captures the cluster's current state. `internal_partitions` includes the partitions of internal topics.
    pub fn capture(&self, world: &World, internal_partitions: bool) -> (Nodes, Screen) {
        let snapshot = world.snapshot();
        let mut nodes = self.nodes.clone();
        nodes.update(&snapshot, world, internal_partitions);
        let mut screen = screen::screen(&snapshot, &nodes, &self.errors);
        self.stored_batches.add_to_screen(&mut screen);
        self.rebalances.add_to_screen(&mut screen);
        for node in &mut screen.nodes {
            let id = NodeId(node.id);
            let node = Rc::make_mut(node);
            node.connections = self.connections.values().filter(|broker| **broker == id).count() as u32;
            node.requests = self.requests.get(&id).copied().unwrap_or_default();
            node.down_since_micros = self.down_since.get(&id).map(|at| at.as_micros());
        }
        (nodes, screen)
    }

    /// The newest events, oldest first.
    pub fn events(&self) -> impl DoubleEndedIterator<Item = &Rc<EventEntry>> {
        self.events.iter()
    }

    fn handle_event(&mut self, event: &Event, world: &World) {
        self.rebalances.handle_event(event);
        match &event.kind {
            // Ignore connections between nodes. Their traffic would drown out the requests of clients.
            EventKind::Connected { conn, node, from: None } => {
                self.connections.insert(*conn, *node);
            }
            EventKind::RequestSent { conn, frame } => self.record_request(event.at, *conn, frame, world),
            EventKind::Request { conn, .. } => {
                if let Some(node) = self.connections.get(conn) {
                    *self.requests.entry(*node).or_default() += 1;
                }
            }
            EventKind::ResponseArrived { conn, frame } => self.record_response(event.at, *conn, frame),
            EventKind::Closed { conn, .. } => {
                self.connections.remove(conn);
                self.in_flight.retain(|(other, _), _| other != conn);
            }
            EventKind::Node { node, event: inner } => {
                if let NodeEvent::TopicDeleted { topic, .. } = inner {
                    Rc::make_mut(&mut self.stored_batches).remove_topic(topic);
                }
                if !is_follower_duplicate(inner, *node, &self.screen)
                    && let Some(entry) = describe(inner, &self.subject(*node))
                {
                    self.add_event(event.at, entry);
                }
            }
            EventKind::NodeKilled { node, .. } => self.mark_down(event.at, *node, "Killed"),
            EventKind::NodeStopped { node } => self.mark_down(event.at, *node, "Stopped"),
            EventKind::NodeStarted { node } if self.down_since.remove(node).is_some() => {
                self.add_event(event.at, EventEntry::new(self.subject(*node), "Started".into(), true));
            }
            EventKind::Actor { actor, event } => self.track_error(*actor, event, world),
            _ => {}
        }
    }

    /// A client shows its last error until its next success.
    fn track_error(&mut self, actor: ActorId, event: &ActorEvent, world: &World) {
        let error = match event {
            ActorEvent::Failed { error, .. } | ActorEvent::CommitFailed { error } | ActorEvent::Problem(error) => {
                Some(error)
            }
            ActorEvent::Transaction(TransactionStep::Failed { error, .. } | TransactionStep::Fatal { error }) => {
                Some(error)
            }
            ActorEvent::Acknowledged { .. } | ActorEvent::Assigned { .. } | ActorEvent::Consumed { .. }
                if !self.errors.is_empty() =>
            {
                None
            }
            _ => return,
        };
        let actors = world.snapshot().actors;
        let Some(name) = actors.into_iter().find(|snapshot| snapshot.id == actor).map(|snapshot| snapshot.name) else {
            return;
        };
        match error {
            Some(error) => {
                self.errors.insert(name, error.as_str().into());
            }
            None => {
                self.errors.remove(&name);
            }
        }
    }

    fn mark_down(&mut self, at: Instant, node: NodeId, text: &str) {
        self.down_since.insert(node, at);
        self.add_event(at, EventEntry::new(self.subject(node), text.into(), true));
    }

    fn add_event(&mut self, at: Instant, entry: EventEntry) {
        self.next_event += 1;
        self.events.push_back(Rc::new(EventEntry { id: self.next_event, at_micros: at.as_micros(), ..entry }));
        if self.events.len() > LOG_LENGTH {
            self.events.pop_front();
        }
    }

    fn subject(&self, node: NodeId) -> Subject {
        let name = self.screen.node(node.0).map_or_else(|| format!("Node {node}"), |node| node.name());
        Subject::Node(node.0, name.into())
    }

    pub fn details(&self, id: u64) -> Details {
        let Some(recorded) = self.index_of(id).map(|index| &self.exchanges[index]) else {
            return Details::Unavailable { reason: "Only the bytes of recent requests are kept.".into() };
        };
        let response = recorded.response.as_ref();
        Details::Exchange(ExchangeDetails {
            request: request_details(&recorded.request),
            response: response
                .map(|frame| response_details(recorded.exchange.api_key, recorded.exchange.version, frame)),
        })
    }

    fn index_of(&self, exchange: u64) -> Option<usize> {
        self.exchanges.binary_search_by_key(&exchange, |recorded| recorded.exchange.id).ok()
    }

    fn record_request(&mut self, at: Instant, conn: ConnId, frame: &Bytes, world: &World) {
        let Some(broker) = self.connections.get(&conn).copied() else { return };
        let Ok((head, body)) = decode_request_head(frame) else { return };
        let summary = summarize_request(head.api_key, head.api_version, &body);
        self.next_exchange += 1;
        let exchange = Exchange {
            id: self.next_exchange,
            sent_micros: at.as_micros(),
            broker: broker.0,
            client: world.proxy_name(conn).unwrap_or(head.client_id.as_ref().map_or("", |id| id.as_str())).into(),
            api_key: head.api_key,
            version: head.api_version,
            correlation: head.correlation_id,
            request_bytes: frame.len() as u32,
            response: None,
            summary: self.summary_text(&summary),
            record_bytes: record_bytes(&summary.record_sets),
        };
        self.in_flight.insert((conn, head.correlation_id), exchange.id);
        self.exchange_bytes += frame.len();
        self.exchanges.push_back(Rc::new(RecordedExchange { exchange, request: frame.clone(), response: None }));
        self.evict_old_exchanges();
    }

    fn record_response(&mut self, at: Instant, conn: ConnId, frame: &Bytes) {
        let Some(correlation) = response_correlation_id(frame) else { return };
        let Some(id) = self.in_flight.remove(&(conn, correlation)) else { return };
        let Some(index) = self.index_of(id) else { return };
        let Exchange { api_key, version, .. } = self.exchanges[index].exchange;
        let summary = summarize_response(api_key, version, frame);
        if api_key == METADATA {
            self.topic_names.extend(topic_names(version, frame));
        }
        let description = (!summary.record_sets.is_empty()).then(|| self.summary_text(&summary));
        let recorded = Rc::make_mut(&mut self.exchanges[index]);
        let exchange = &mut recorded.exchange;
        if let Some(description) = description {
            exchange.summary = description;
            exchange.record_bytes = record_bytes(&summary.record_sets);
        }
        exchange.response = Some(Response {
            micros: at.as_micros().saturating_sub(exchange.sent_micros),
            bytes: frame.len() as u32,
            error: summary.error,
        });
        recorded.response = Some(frame.clone());
        self.exchange_bytes += frame.len();
        self.evict_old_exchanges();
    }

    fn evict_old_exchanges(&mut self) {
        while self.exchanges.len() > LOG_LENGTH || (self.exchange_bytes > MAX_FRAME_BYTES && self.exchanges.len() > 1) {
            let Some(oldest) = self.exchanges.pop_front() else { return };
            self.exchange_bytes -= oldest.bytes();
        }
    }

    fn summary_text(&self, summary: &Summary) -> Rc<str> {
        if let Some(name) = &summary.name {
            return name.clone();
        }
        let requested =
            summary.requested.iter().map(|(topic, partition)| text::partition(&self.topic_name(topic), *partition));
        let record_counts = summary.record_sets.iter().map(|set| {
            format!(
                "{}: {}",
                text::partition(&self.topic_name(&set.topic), set.partition),
                text::count(set.records, "record")
            )
        });
        let description: Vec<String> = record_counts.chain(requested).take(6).collect();
        description.join(", ").into()
    }

    fn topic_name(&self, topic: &TopicRef) -> Rc<str> {
        match topic {
            TopicRef::Name(name) => name.clone(),
            TopicRef::Id(id) => {
                self.topic_names.get(id).cloned().unwrap_or_else(|| shore_base::Uuid(*id).to_string().into())
            }
        }
    }
}

fn record_bytes(record_sets: &[RecordSet]) -> u32 {
    record_sets.iter().map(|set| set.bytes).sum()
}

/// Tracks which requests and events have been sent to the page.
#[derive(Default)]
pub struct SentLog {
    last_exchange: u64,
    /// Requests that the page shows without a response.
    in_flight: BTreeSet<u64>,
    last_event: u64,
}

impl SentLog {
    /// Takes the exchanges that are new to the page or got a response, oldest first.
    pub fn take_exchanges(&mut self, observer: &Observer) -> Vec<Exchange> {
        let mut updates = Vec::new();
        let first = observer.exchanges.front().map_or(0, |recorded| recorded.exchange.id);
        // Older requests have scrolled out of the page's list.
        self.in_flight = self.in_flight.split_off(&first);
        for recorded in &observer.exchanges {
            let exchange = &recorded.exchange;
            let is_new = exchange.id > self.last_exchange;
            if exchange.response.is_none() {
                self.in_flight.insert(exchange.id);
            } else if !self.in_flight.remove(&exchange.id) && !is_new {
                continue;
            }
            if is_new || exchange.response.is_some() {
                updates.push(exchange.clone());
            }
        }
        self.last_exchange = observer.next_exchange;
        updates
    }

    /// Takes the events that are new to the page, oldest first.
    pub fn take_events(&mut self, observer: &Observer) -> Vec<EventEntry> {
        let new = observer.events.iter().filter(|event| event.id > self.last_event);
        let new = new.map(|event| EventEntry::clone(event)).collect();
        self.last_event = observer.next_event;
        new
    }
}

/// Whether this is a follower's event that duplicates one of its leader.
fn is_follower_duplicate(event: &NodeEvent, node: NodeId, screen: &Screen) -> bool {
    let (NodeEvent::LogStartMoved { topic, partition, .. }
    | NodeEvent::CleaningBegan { topic, partition, .. }
    | NodeEvent::LogCleaned { topic, partition, .. }) = event
    else {
        return false;
    };
    screen.partition(topic, *partition).is_some_and(|partition| partition.leader != node.0)
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;
    use shore_sim::World;

    use super::*;
    use crate::test_node;

    fn act(world: &mut World, action: &str) {
        world.act(action.parse().expect("an action")).expect("a valid action");
    }

    fn updates_after(observer: &mut Observer, log: &mut SentLog, world: &mut World, time: Duration) -> Vec<Exchange> {
        world.advance(world.now() + time);
        let events = world.events();
        observer.observe(world, &events);
        log.take_exchanges(observer)
    }

    #[test]
    fn requests_show_topic_names_from_the_start() {
        let (mut world, mut observer, mut log) = (test_node::world(), Observer::default(), SentLog::default());
        updates_after(&mut observer, &mut log, &mut world, Duration::from_secs(2));
        act(&mut world, "create-topic name=orders partitions=1 replication=1");
        act(&mut world, "add-producer name=shop topic=orders rate=5");
        act(&mut world, "add-consumer name=a group=billing topics=orders");
        let updates = updates_after(&mut observer, &mut log, &mut world, Duration::from_secs(10));
        let summary = |api_key: i16| {
            let of_api = updates.iter().filter(move |exchange| exchange.api_key == api_key);
            of_api.map(|exchange| &*exchange.summary).collect::<Vec<_>>()
        };
        let (produced, fetched) = (summary(0), summary(1));
        assert!(produced.len() > 5 && produced.iter().all(|summary| summary.starts_with("orders-0: ")), "{produced:?}");
        let has_topic_name =
            |summary: &&str| summary.starts_with("orders-0") || *summary == "same partitions as before";
        assert!(fetched.len() > 5 && fetched.iter().all(has_topic_name), "{fetched:?}");
    }

    #[test]
    fn every_request_on_the_page_gets_its_response() {
        let (mut world, mut observer, mut log) = (test_node::world(), Observer::default(), SentLog::default());
        updates_after(&mut observer, &mut log, &mut world, Duration::from_secs(2));
        act(&mut world, "create-topic name=orders partitions=1 replication=1");
        act(&mut world, "add-producer name=shop topic=orders rate=100");
        act(&mut world, "add-consumer name=a group=billing topics=orders");
        // More requests than the page keeps.
        let sent = updates_after(&mut observer, &mut log, &mut world, Duration::from_secs(30));
        assert_eq!(sent.len(), LOG_LENGTH);
        let mut waiting: BTreeSet<u64> =
            sent.iter().filter(|exchange| exchange.response.is_none()).map(|exchange| exchange.id).collect();
        assert!(!waiting.is_empty());
        let mut page: VecDeque<u64> = sent.iter().map(|exchange| exchange.id).collect();
        for _ in 0..100 {
            for exchange in updates_after(&mut observer, &mut log, &mut world, Duration::from_millis(50)) {
                let is_new = page.back().is_some_and(|last| *last < exchange.id);
                assert!(is_new || waiting.contains(&exchange.id), "exchange {} is sent again", exchange.id);
                if is_new {
                    page.push_back(exchange.id);
                }
                if exchange.response.is_some() {
                    waiting.remove(&exchange.id)
                } else {
                    waiting.insert(exchange.id)
                };
            }
            page.drain(..page.len() - LOG_LENGTH);
        }
        let newest = page[LOG_LENGTH - 20];
        assert!(waiting.iter().all(|id| *id < page[0] || *id > newest), "{waiting:?} never got a response");
    }
}
