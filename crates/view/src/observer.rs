//! Follows a world for the page: pairs requests with their responses, and keeps recent frames and events.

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
use crate::history::History;
use crate::message::{Details, ExchangeDetails};
use crate::model::{Answer, Exchange, Screen};
use crate::nodes::Nodes;
use crate::rebalance::Rebalances;
use crate::screen::{self, Errors};
use crate::state::LOG_LENGTH;
use crate::text;

/// The total size of the frames that are kept.
const KEPT_BYTES: usize = 8 * 1024 * 1024;

const METADATA: i16 = 3;

/// Remembers what has happened, such as the last requests: a world only knows its state. Each clone of the world has its own
/// observer, so the past looks as it did.
#[derive(Clone, Default)]
pub struct Observer {
    /// The brokers at the other end of the clients' connections.
    connections: BTreeMap<ConnId, NodeId>,
    /// The number of requests that each broker received from clients.
    requests: BTreeMap<NodeId, u64>,
    down_since: BTreeMap<NodeId, Instant>,
    /// The newest exchanges, oldest first.
    exchanges: VecDeque<Rc<Kept>>,
    exchange_bytes: usize,
    next_exchange: u64,
    /// Requests without a response, by connection and correlation id.
    open: BTreeMap<(ConnId, i32), u64>,
    /// The newest events, oldest first.
    events: VecDeque<Rc<EventEntry>>,
    next_event: u64,
    /// Newer request versions contain only topic ids. Clients learn these ids from responses, and so does this map.
    topic_names: BTreeMap<[u8; 16], Rc<str>>,
    rebalances: Rebalances,
    errors: Errors,
    history: Rc<History>,
    nodes: Nodes,
    /// The screen at the last check. What has changed since then becomes events.
    screen: Screen,
}

#[derive(Clone)]
struct Kept {
    exchange: Exchange,
    request: Bytes,
    response: Option<Bytes>,
}

impl Kept {
    fn bytes(&self) -> usize {
        self.request.len() + self.response.as_ref().map_or(0, |frame| frame.len())
    }
}

impl Watcher for Observer {
    fn prepare(&mut self, world: &World, input: &Input) {
        if matches!(input, Input::Act(Action::Node(..))) {
            // A node that goes down is shown as it was.
            self.nodes.update(&world.snapshot(), world, true);
        }
    }

    fn note(&mut self, world: &World, events: &[Event]) {
        events.iter().for_each(|event| self.note_event(event, world));
    }

    fn check(&mut self, world: &World) {
        self.rebalances.end_late_ones(world.now().as_micros());
        let (nodes, screen) = self.look(world, false);
        for change in changes(&self.screen, &screen) {
            self.add_event(world.now(), change);
        }
        (self.nodes, self.screen) = (nodes, screen);
    }
}

impl Observer {
    /// Follows a cluster that has run before, whose disks hold older batches.
    pub fn of_cluster(world: &World) -> Self {
        let mut observer = Self::default();
        observer.nodes.update(&world.snapshot(), world, true);
        observer.history = Rc::new(History::read(&observer.nodes, world));
        observer
    }

    /// The cluster now. `internal_partitions` are those of internal topics.
    pub fn look(&self, world: &World, internal_partitions: bool) -> (Nodes, Screen) {
        let snapshot = world.snapshot();
        let mut nodes = self.nodes.clone();
        nodes.update(&snapshot, world, internal_partitions);
        let mut screen = screen::screen(&snapshot, &nodes, &self.errors);
        self.history.complete(&mut screen);
        self.rebalances.complete(&mut screen);
        for node in &mut screen.nodes {
            let id = NodeId(node.id);
            let node = Rc::make_mut(node);
            node.connections = self.connections.values().filter(|known| **known == id).count() as u32;
            node.requests = self.requests.get(&id).copied().unwrap_or_default();
            node.down_since_micros = self.down_since.get(&id).map(|at| at.as_micros());
        }
        (nodes, screen)
    }

    /// The newest events, oldest first.
    pub fn events(&self) -> impl DoubleEndedIterator<Item = &Rc<EventEntry>> {
        self.events.iter()
    }

    fn note_event(&mut self, event: &Event, world: &World) {
        self.rebalances.note(event);
        match &event.kind {
            // What nodes say to each other would hide the requests of clients.
            EventKind::Connected { conn, node, from: None } => drop(self.connections.insert(*conn, *node)),
            EventKind::RequestSent { conn, frame } => self.request(event.at, *conn, frame, world),
            EventKind::Request { conn, .. } => {
                if let Some(node) = self.connections.get(conn) {
                    *self.requests.entry(*node).or_default() += 1;
                }
            }
            EventKind::ResponseArrived { conn, frame } => self.response(event.at, *conn, frame),
            EventKind::Closed { conn, .. } => {
                self.connections.remove(conn);
                self.open.retain(|(open, _), _| open != conn);
            }
            EventKind::Node { node, event: inner } => {
                if let NodeEvent::TopicDeleted { topic, .. } = inner {
                    Rc::make_mut(&mut self.history).forget(topic);
                }
                if !repeats(inner, *node, &self.screen)
                    && let Some(entry) = describe(inner, &self.subject(*node))
                {
                    self.add_event(event.at, entry);
                }
            }
            EventKind::NodeKilled { node, .. } => self.note_down(event.at, *node, "Killed"),
            EventKind::NodeStopped { node } => self.note_down(event.at, *node, "Stopped"),
            EventKind::NodeStarted { node } if self.down_since.remove(node).is_some() => {
                self.add_event(event.at, EventEntry::new(self.subject(*node), "Started".into(), true));
            }
            EventKind::Actor { actor, event } => self.note_error(*actor, event, world),
            _ => {}
        }
    }

    /// A client shows its last error until it succeeds with something.
    fn note_error(&mut self, actor: ActorId, event: &ActorEvent, world: &World) {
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
        let Some(name) = actors.into_iter().find(|known| known.id == actor).map(|known| known.name) else { return };
        match error {
            Some(error) => drop(self.errors.insert(name, error.as_str().into())),
            None => drop(self.errors.remove(&name)),
        }
    }

    fn note_down(&mut self, at: Instant, node: NodeId, text: &str) {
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
        let Some(kept) = self.place(id).map(|place| &self.exchanges[place]) else {
            return Details::Gone { why: "Only the bytes of recent requests are kept.".into() };
        };
        let response = kept.response.as_ref();
        Details::Exchange(ExchangeDetails {
            request: request_details(&kept.request),
            response: response.map(|frame| response_details(kept.exchange.api_key, kept.exchange.version, frame)),
        })
    }

    fn place(&self, exchange: u64) -> Option<usize> {
        self.exchanges.binary_search_by_key(&exchange, |kept| kept.exchange.id).ok()
    }

    fn request(&mut self, at: Instant, conn: ConnId, frame: &Bytes, world: &World) {
        let Some(broker) = self.connections.get(&conn).copied() else { return };
        let Ok((head, body)) = decode_request_head(frame) else { return };
        let summary = summarize_request(head.api_key, head.api_version, &body);
        self.next_exchange += 1;
        let exchange = Exchange {
            id: self.next_exchange,
            sent_micros: at.as_micros(),
            broker: broker.0,
            client: world.stand_in_name(conn).unwrap_or(head.client_id.as_ref().map_or("", |id| id.as_str())).into(),
            api_key: head.api_key,
            version: head.api_version,
            correlation: head.correlation_id,
            request_bytes: frame.len() as u32,
            answer: None,
            summary: self.words(&summary),
            record_bytes: record_bytes(&summary.record_sets),
        };
        self.open.insert((conn, head.correlation_id), exchange.id);
        self.exchange_bytes += frame.len();
        self.exchanges.push_back(Rc::new(Kept { exchange, request: frame.clone(), response: None }));
        self.forget_old();
    }

    fn response(&mut self, at: Instant, conn: ConnId, frame: &Bytes) {
        let Some(correlation) = response_correlation_id(frame) else { return };
        let Some(id) = self.open.remove(&(conn, correlation)) else { return };
        let Some(place) = self.place(id) else { return };
        let Exchange { api_key, version, .. } = self.exchanges[place].exchange;
        let summary = summarize_response(api_key, version, frame);
        if api_key == METADATA {
            self.topic_names.extend(topic_names(version, frame));
        }
        let words = (!summary.record_sets.is_empty()).then(|| self.words(&summary));
        let kept = Rc::make_mut(&mut self.exchanges[place]);
        let exchange = &mut kept.exchange;
        if let Some(words) = words {
            (exchange.summary, exchange.record_bytes) = (words, record_bytes(&summary.record_sets));
        }
        exchange.answer = Some(Answer {
            micros: at.as_micros().saturating_sub(exchange.sent_micros),
            bytes: frame.len() as u32,
            error: summary.error,
        });
        kept.response = Some(frame.clone());
        self.exchange_bytes += frame.len();
        self.forget_old();
    }

    fn forget_old(&mut self) {
        while self.exchanges.len() > LOG_LENGTH || (self.exchange_bytes > KEPT_BYTES && self.exchanges.len() > 1) {
            let Some(oldest) = self.exchanges.pop_front() else { return };
            self.exchange_bytes -= oldest.bytes();
        }
    }

    fn words(&self, summary: &Summary) -> Rc<str> {
        if let Some(name) = &summary.name {
            return name.clone();
        }
        let requested =
            summary.requested.iter().map(|(topic, partition)| text::partition(&self.name(topic), *partition));
        let carried = summary.record_sets.iter().map(|set| {
            format!(
                "{}: {}",
                text::partition(&self.name(&set.topic), set.partition),
                text::count(set.records, "record")
            )
        });
        let words: Vec<String> = carried.chain(requested).take(6).collect();
        words.join(", ").into()
    }

    fn name(&self, topic: &TopicRef) -> Rc<str> {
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

/// Which requests and events the page has received.
#[derive(Default)]
pub struct SentLog {
    last_exchange: u64,
    /// Requests that the page shows without a response.
    open: BTreeSet<u64>,
    last_event: u64,
}

impl SentLog {
    /// Takes the exchanges that are new to the page or got a response, oldest first.
    pub fn take_exchanges(&mut self, observer: &Observer) -> Vec<Exchange> {
        let mut news = Vec::new();
        let first = observer.exchanges.front().map_or(0, |kept| kept.exchange.id);
        // The page has received newer ones for all places of its list.
        self.open = self.open.split_off(&first);
        for kept in &observer.exchanges {
            let exchange = &kept.exchange;
            let is_new = exchange.id > self.last_exchange;
            if exchange.answer.is_none() {
                self.open.insert(exchange.id);
            } else if !self.open.remove(&exchange.id) && !is_new {
                continue;
            }
            if is_new || exchange.answer.is_some() {
                news.push(exchange.clone());
            }
        }
        self.last_exchange = observer.next_exchange;
        news
    }

    /// Takes the events that are new to the page, oldest first.
    pub fn take_events(&mut self, observer: &Observer) -> Vec<EventEntry> {
        let new = observer.events.iter().filter(|event| event.id > self.last_event);
        let new = new.map(|event| EventEntry::clone(event)).collect();
        self.last_event = observer.next_event;
        new
    }
}

/// Whether a follower did what its leader does too.
fn repeats(event: &NodeEvent, node: NodeId, screen: &Screen) -> bool {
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

    fn news_after(observer: &mut Observer, log: &mut SentLog, world: &mut World, time: Duration) -> Vec<Exchange> {
        world.advance(world.now() + time);
        let events = world.events();
        observer.note(world, &events);
        log.take_exchanges(observer)
    }

    #[test]
    fn requests_show_topic_names_from_the_start() {
        let (mut world, mut observer, mut log) = (test_node::world(), Observer::default(), SentLog::default());
        news_after(&mut observer, &mut log, &mut world, Duration::from_secs(2));
        act(&mut world, "create-topic name=orders partitions=1 replication=1");
        act(&mut world, "add-producer name=shop topic=orders rate=5");
        act(&mut world, "add-consumer name=a group=billing topics=orders");
        let news = news_after(&mut observer, &mut log, &mut world, Duration::from_secs(10));
        let summary = |api_key: i16| {
            let of_api = news.iter().filter(move |exchange| exchange.api_key == api_key);
            of_api.map(|exchange| &*exchange.summary).collect::<Vec<_>>()
        };
        let (produced, fetched) = (summary(0), summary(1));
        assert!(produced.len() > 5 && produced.iter().all(|summary| summary.starts_with("orders-0: ")), "{produced:?}");
        let is_named = |summary: &&str| summary.starts_with("orders-0") || *summary == "same partitions as before";
        assert!(fetched.len() > 5 && fetched.iter().all(is_named), "{fetched:?}");
    }

    #[test]
    fn every_request_on_the_page_gets_its_response() {
        let (mut world, mut observer, mut log) = (test_node::world(), Observer::default(), SentLog::default());
        news_after(&mut observer, &mut log, &mut world, Duration::from_secs(2));
        act(&mut world, "create-topic name=orders partitions=1 replication=1");
        act(&mut world, "add-producer name=shop topic=orders rate=100");
        act(&mut world, "add-consumer name=a group=billing topics=orders");
        // More requests than the page keeps.
        let sent = news_after(&mut observer, &mut log, &mut world, Duration::from_secs(30));
        assert_eq!(sent.len(), LOG_LENGTH);
        let mut waiting: BTreeSet<u64> = sent.iter().filter(|one| one.answer.is_none()).map(|one| one.id).collect();
        assert!(!waiting.is_empty());
        let mut page: VecDeque<u64> = sent.iter().map(|one| one.id).collect();
        for _ in 0..100 {
            for one in news_after(&mut observer, &mut log, &mut world, Duration::from_millis(50)) {
                let is_new = page.back().is_some_and(|last| *last < one.id);
                assert!(is_new || waiting.contains(&one.id), "exchange {} is sent again", one.id);
                if is_new {
                    page.push_back(one.id);
                }
                if one.answer.is_some() {
                    waiting.remove(&one.id)
                } else {
                    waiting.insert(one.id)
                };
            }
            page.drain(..page.len() - LOG_LENGTH);
        }
        let newest = page[LOG_LENGTH - 20];
        assert!(waiting.iter().all(|id| *id < page[0] || *id > newest), "{waiting:?} wait for ever");
    }
}
