//! The newest requests with their responses. Only those that are sent to the page are decoded.

mod allowance;
mod sequence;

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{Collect, ConnId, Instant, NodeId, SmallMap, SmallSort, Uuid};
use shore_ledger::Ledger;
use shore_sim::{Event, EventKind, World};
use shore_wire::api::ApiKey;
use shore_wire::frame::{Frame, LENGTH_PREFIX, decode_request_head, response_correlation_id};

use self::allowance::Allowance;
use super::decode::{
    RecordSet, Summary, TopicRef, request_details, response_details, summarize_request, summarize_response, topic_names,
};
use super::ledger;
use crate::message::{Details, Exchange, ExchangeDetails, KeyHues, LIVE_LOG_LENGTH, LOG_LENGTH, NoResponse, Response};
use crate::text;
use crate::thinning::thin_out;

/// The maximum total size of the frames of one queue.
const MAX_FRAME_BYTES: usize = 8 * 1024 * 1024;
const SMALL_FRAME_BYTES: usize = 2 * 1024;
/// With real clients. It is more than a page lists, because a reader needs some seconds to choose a request.
const LIVE_LENGTH: usize = 10_000;
const MAX_ARCHIVED: usize = 40;
const METADATA_TOPIC_ID: [u8; 16] = 1_u128.to_be_bytes();

/// The frames of the newest requests and responses, limited by their number and by their total size.
#[derive(Clone, Default)]
pub struct Exchanges {
    connections: BTreeMap<ConnId, Connection>,
    /// The number of requests that each broker has received from clients.
    requests: SmallMap<NodeId, u64>,
    of_clients: Queue,
    /// A separate queue, because the many requests between nodes would evict those of clients.
    of_nodes: Queue,
    last_id: u64,
    /// Newer request versions contain only topic ids. Clients learn these ids from responses, and so does this map.
    topic_names: BTreeMap<[u8; 16], Rc<str>>,
    /// Only for real clients.
    allowance: Allowance,
}

#[derive(Clone, Copy)]
struct Connection {
    to: NodeId,
    /// `None` for a client.
    from: Option<NodeId>,
    /// The correlation id of the newest request in the queue.
    newest_request: Option<i32>,
}

/// Oldest first.
#[derive(Clone, Default)]
struct Queue {
    recorded: VecDeque<Recorded>,
    /// Small evicted exchanges that are not periodic. Fetches and heartbeats would soon empty a sequence diagram.
    archive: VecDeque<Recorded>,
    bytes: usize,
    /// Whether the requests are those of real clients.
    is_live: bool,
}

#[derive(Clone)]
struct Recorded {
    id: u64,
    sent_at: Instant,
    conn: ConnId,
    connection: Connection,
    /// The name of a program's client, which may differ from its client id.
    name: Option<Rc<str>>,
    request: Bytes,
    has_arrived: bool,
    response: Option<(Instant, Bytes)>,
    /// The size of the response, of which `response` can lack the end.
    response_bytes: usize,
    /// The response to a Produce request when the broker sent it. It may never arrive.
    sent_response: Option<(Instant, Bytes)>,
    no_response: Option<NoResponse>,
}

impl Exchanges {
    pub(super) fn handle_event(&mut self, event: &Event, world: &World) {
        let is_live = ledger(world).live().is_some();
        self.of_clients.is_live = is_live;
        match &event.kind {
            EventKind::RequestSent { conn, frame } if is_live => self.add_live_request(event.at, *conn, frame, world),
            // A response that leaves the process has no other event.
            EventKind::Response { conn, frame } if is_live => {
                self.add_live_response(event.at, *conn, frame.parts(), LENGTH_PREFIX)
            }
            EventKind::ResponseArrived { conn, frame } if is_live => {
                self.add_live_response(event.at, *conn, std::slice::from_ref(frame), 0)
            }
            EventKind::Connected { conn, node, from, .. } => {
                self.connections.insert(*conn, Connection { to: *node, from: *from, newest_request: None });
            }
            EventKind::RequestSent { conn, frame } => self.add_request(event.at, *conn, frame, world),
            EventKind::Request { conn, frame } => {
                let Some(connection) = self.connections.get(conn).copied() else { return };
                *self.requests.entry(connection.to).or_default() += u64::from(connection.from.is_none());
                let correlation_id = request_correlation_id(frame);
                let may_be_recorded = !is_live || correlation_id <= connection.newest_request;
                if may_be_recorded && let Some(recorded) = self.queue(connection).find(*conn, correlation_id) {
                    recorded.has_arrived = true;
                }
            }
            EventKind::Response { conn, frame } => self.add_sent_response(event.at, *conn, frame),
            EventKind::ResponseArrived { conn, frame } => self.add_response(event.at, *conn, frame, frame.len()),
            EventKind::Dropped { conn } => self.end_requests(*conn, true),
            EventKind::Closed { conn, .. } => {
                self.end_requests(*conn, false);
                self.connections.remove(conn);
            }
            _ => {}
        }
    }

    /// The number of connections and of requests that a node has from clients.
    pub(super) fn client_load(&self, node: NodeId) -> (u32, u64) {
        let connections =
            self.connections.values().filter(|connection| connection.to == node && connection.from.is_none());
        (connections.count() as u32, self.requests.get(&node).copied().unwrap_or_default())
    }

    pub(super) fn details(&self, id: u64) -> Details {
        let recorded =
            self.of_clients.recorded.iter().chain(&self.of_nodes.recorded).find(|recorded| recorded.id == id);
        let Some((recorded, Ok((head, _)))) =
            recorded.map(|recorded| (recorded, decode_request_head(&recorded.request)))
        else {
            return Details::Unavailable { reason: "Only the bytes of recent requests are kept.".into() };
        };
        let response =
            recorded.response.as_ref().map(|(_, frame)| response_details(head.api_key, head.api_version, frame));
        Details::Exchange(ExchangeDetails { request: request_details(&recorded.request), response })
    }

    fn queue(&mut self, connection: Connection) -> &mut Queue {
        if connection.from.is_some() { &mut self.of_nodes } else { &mut self.of_clients }
    }

    fn add_request(&mut self, sent_at: Instant, conn: ConnId, frame: &Bytes, world: &World) {
        let Some(connection) = self.connections.get(&conn).copied() else { return };
        self.last_id += 1;
        let recorded = Recorded {
            id: self.last_id,
            sent_at,
            conn,
            connection,
            name: world.proxy_name(conn).map(Into::into),
            request: frame.clone(),
            has_arrived: false,
            sent_response: None,
            response: None,
            response_bytes: 0,
            no_response: None,
        };
        let queue = self.queue(connection);
        queue.recorded.push_back(recorded);
        queue.add_bytes(frame.len());
    }

    fn add_response(&mut self, at: Instant, conn: ConnId, frame: &Bytes, size: usize) {
        // A response can arrive after its connection has closed.
        let is_node = self.connections.get(&conn).is_some_and(|connection| connection.from.is_some());
        let queue = if is_node { &mut self.of_nodes } else { &mut self.of_clients };
        let Some(recorded) = queue.find(conn, response_correlation_id(frame)) else { return };
        recorded.response = Some((at, frame.clone()));
        recorded.response_bytes = size;
        if recorded.api() == Some(ApiKey::Metadata)
            && let Ok((head, _)) = decode_request_head(&recorded.request)
        {
            self.topic_names.extend(topic_names(head.api_version, frame));
        }
        queue.add_bytes(frame.len());
    }

    fn add_sent_response(&mut self, at: Instant, conn: ConnId, frame: &Frame) {
        let is_to_client = self.connections.get(&conn).is_some_and(|connection| connection.from.is_none());
        if !is_to_client || frame.len() > SMALL_FRAME_BYTES {
            return;
        }
        let body = frame.body();
        let recorded = self.of_clients.find(conn, response_correlation_id(&body));
        if let Some(recorded) = recorded.filter(|recorded| recorded.api() == Some(ApiKey::Produce)) {
            recorded.sent_response = Some((at, body));
        }
    }

    fn end_requests(&mut self, conn: ConnId, is_dropped: bool) {
        let Some(connection) = self.connections.get(&conn).copied() else { return };
        for recorded in self.queue(connection).recorded.iter_mut().filter(|recorded| recorded.conn == conn) {
            recorded.no_response.get_or_insert(match (recorded.has_arrived, is_dropped) {
                (false, _) => NoResponse::RequestLost,
                (true, true) => NoResponse::ResponseLost,
                (true, false) => NoResponse::ConnectionClosed,
            });
        }
    }

    fn decode(&self, recorded: &Recorded, ledger: &Ledger) -> Option<Exchange> {
        let (head, body) = decode_request_head(&recorded.request).ok()?;
        let request = summarize_request(head.api_key, head.api_version, &body);
        let response = recorded.response.as_ref();
        let response =
            response.map(|(at, frame)| (at, frame, summarize_response(head.api_key, head.api_version, frame)));
        let summary = response.as_ref().map(|(.., summary)| summary).filter(|summary| !summary.record_sets.is_empty());
        let summary = summary.unwrap_or(&request);
        let client_id = head.client_id.as_ref().map_or("", |id| id.as_str());
        Some(Exchange {
            id: recorded.id,
            sent_micros: recorded.sent_at.as_micros(),
            broker: recorded.connection.to.0,
            client: match recorded.connection.from {
                Some(node) => format!("node {node}").into(),
                None => recorded.name.clone().unwrap_or_else(|| client_id.into()),
            },
            is_from_node: recorded.connection.from.is_some(),
            api_key: head.api_key,
            version: head.api_version,
            correlation: head.correlation_id,
            request_bytes: recorded.request.len() as u32,
            summary: self.summary_text(summary),
            record_bytes: match response.as_ref().is_some_and(|(_, frame, _)| frame.len() < recorded.response_bytes) {
                // Only records make a response so large that its end is left out.
                true => recorded.response_bytes as u32,
                false => summary.record_sets.iter().map(|set| set.bytes).sum(),
            },
            hues: self.hues(summary, ledger),
            no_response: if request.has_no_acks { Some(NoResponse::NoAcks) } else { recorded.no_response },
            response: response.as_ref().map(|(at, _, summary)| Response {
                micros: at.since(recorded.sent_at).as_micros() as u64,
                bytes: recorded.response_bytes as u32,
                error: summary.error.clone(),
            }),
        })
    }

    fn hues(&self, summary: &Summary, ledger: &Ledger) -> KeyHues {
        let hues = summary.record_sets.iter().flat_map(|set| {
            let topic = self.topic_name(&set.topic);
            set.keys.iter().map(move |key| ledger.key_hue(&topic, key))
        });
        hues.collect()
    }

    fn summary_text(&self, summary: &Summary) -> Rc<str> {
        if let Some(name) = &summary.name {
            return name.clone();
        }
        let name = |topic: &TopicRef, partition: i32| text::partition(&self.topic_name(topic), partition);
        let records =
            |set: &RecordSet| format!("{}: {}", name(&set.topic, set.partition), text::count(set.records, "record"));
        let requested = summary.requested.iter().map(|(topic, partition)| name(topic, *partition));
        summary.record_sets.iter().map(records).chain(requested).take(6).collect::<Vec<_>>().join(", ").into()
    }

    fn topic_name(&self, topic: &TopicRef) -> Rc<str> {
        match topic {
            TopicRef::Name(name) => name.clone(),
            TopicRef::Id(METADATA_TOPIC_ID) => "__cluster_metadata".into(),
            TopicRef::Id(id) => self.topic_names.get(id).cloned().unwrap_or_else(|| Uuid(*id).to_string().into()),
        }
    }

    /// Adds the name of a topic, which may never appear in a Metadata response.
    pub(super) fn add_topic_name(&mut self, id: Uuid, name: &str) {
        self.topic_names.entry(id.0).or_insert_with(|| name.into());
    }
}

impl Recorded {
    fn api(&self) -> Option<ApiKey> {
        ApiKey::from_key(i16::from_be_bytes(*self.request.first_chunk()?))
    }

    /// Stands for the connection and the API.
    fn kind(&self) -> u64 {
        self.conn.0 << 16 | self.api().map_or(0, |api| api.key() as u64)
    }

    fn size(&self) -> usize {
        self.request.len() + self.response.as_ref().map_or(0, |(_, frame)| frame.len())
    }
}

impl Queue {
    fn find(&mut self, conn: ConnId, correlation_id: Option<i32>) -> Option<&mut Recorded> {
        let mut of_connection = self.recorded.iter_mut().rev().filter(|recorded| recorded.conn == conn);
        // Correlation ids rise, so a long queue need not be searched for a request that was left out.
        let is_live = self.is_live;
        let ends_search = |own: Option<i32>| own == correlation_id || (is_live && own < correlation_id);
        let found = of_connection.find(|recorded| ends_search(request_correlation_id(&recorded.request)));
        found.filter(|recorded| request_correlation_id(&recorded.request) == correlation_id)
    }

    /// Accounts for a new frame, and evicts old exchanges.
    fn add_bytes(&mut self, bytes: usize) {
        self.bytes += bytes;
        if self.is_live {
            return self.thin_out();
        }
        while self.recorded.len() > LOG_LENGTH || (self.bytes > MAX_FRAME_BYTES && self.recorded.len() > 1) {
            let Some(oldest) = self.recorded.pop_front() else { return };
            self.bytes -= oldest.size();
            let is_periodic = matches!(
                oldest.api(),
                Some(ApiKey::Fetch | ApiKey::Heartbeat | ApiKey::BrokerHeartbeat | ApiKey::OffsetCommit)
            );
            if !is_periodic && oldest.size() <= SMALL_FRAME_BYTES {
                if self.archive.len() == MAX_ARCHIVED {
                    self.archive.pop_front();
                }
                self.archive.push_back(oldest);
            }
        }
    }

    /// Evicts a quarter at a time, because it visits all exchanges.
    fn thin_out(&mut self) {
        if self.recorded.len() > LIVE_LENGTH {
            thin_out(&mut self.recorded, LIVE_LENGTH * 3 / 4, Recorded::kind);
            self.bytes = self.recorded.iter().map(Recorded::size).sum();
        }
        if self.bytes <= MAX_FRAME_BYTES {
            return;
        }
        let newest = self.recorded.back().map(|newest| newest.id);
        let average = self.bytes / self.recorded.len();
        self.recorded.retain(|recorded| {
            let is_old_and_large = recorded.size() >= average && Some(recorded.id) != newest;
            let is_evicted = is_old_and_large && self.bytes > MAX_FRAME_BYTES * 3 / 4;
            self.bytes -= if is_evicted { recorded.size() } else { 0 };
            !is_evicted
        });
    }
}

/// The correlation id follows the API key and the version.
fn request_correlation_id(frame: &[u8]) -> Option<i32> {
    Some(i32::from_be_bytes(*frame.get(4..)?.first_chunk()?))
}

/// Tracks which exchanges the page has.
#[derive(Default)]
pub struct SentExchanges {
    last_id: u64,
    /// The ids of the exchanges without a response, and whether the page knows that their connection has ended.
    open: BTreeMap<u64, bool>,
}

impl SentExchanges {
    /// Takes the exchanges that are new to the page or have changed, oldest first.
    pub fn take(&mut self, exchanges: &Exchanges, ledger: &Ledger, with_nodes: bool) -> Vec<Exchange> {
        let of_nodes = exchanges.of_nodes.recorded.iter().filter(|_| with_nodes);
        let mut all: Vec<&Recorded> = exchanges.of_clients.recorded.iter().chain(of_nodes).collect();
        all.small_sort_by_key(|recorded| recorded.id);
        let has_changed = |recorded: &&&Recorded| match self.open.get(&recorded.id) {
            Some(has_ended) => recorded.response.is_some() || *has_ended != recorded.no_response.is_some(),
            None => recorded.id > self.last_id,
        };
        let mut changed: VecDeque<&Recorded> = all.iter().filter(has_changed).copied().collect();
        if changed.len() > LIVE_LOG_LENGTH {
            thin_out(&mut changed, LIVE_LOG_LENGTH, |recorded| recorded.kind());
        }
        let updates = changed.iter().filter_map(|recorded| exchanges.decode(recorded, ledger)).collect();
        let open = all.iter().filter(|recorded| recorded.response.is_none());
        self.open = open.map(|recorded| (recorded.id, recorded.no_response.is_some())).collect_map();
        self.last_id = exchanges.last_id;
        updates
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use shore_base::Duration;
    use shore_history::timeline::Watcher;

    use super::*;
    use crate::capture::{Observer, ledger};
    use crate::test_node;

    fn act(world: &mut World, action: &str) {
        world.act(action.parse().expect("an action")).expect("a valid action");
    }

    fn updates_after(
        observer: &mut Observer,
        log: &mut SentExchanges,
        world: &mut World,
        time: Duration,
    ) -> Vec<Exchange> {
        world.advance(world.now() + time);
        let events = world.events();
        observer.observe(world, &events);
        log.take(&observer.exchanges, ledger(world), false)
    }

    #[test]
    fn requests_show_topic_names_from_the_start() {
        let mut world = test_node::world();
        let mut observer = Observer::default();
        let mut log = SentExchanges::default();
        updates_after(&mut observer, &mut log, &mut world, Duration::from_secs(2));
        act(&mut world, "create-topic name=orders partitions=1 replication=1");
        act(&mut world, "add-producer name=shop topic=orders rate=5");
        act(&mut world, "add-consumer name=a group=billing topics=orders");
        let updates = updates_after(&mut observer, &mut log, &mut world, Duration::from_secs(10));
        let summary = |api_key: i16| {
            let of_api = updates.iter().filter(move |exchange| exchange.api_key == api_key);
            of_api.map(|exchange| &*exchange.summary).collect::<Vec<_>>()
        };
        let produced = summary(0);
        let fetched = summary(1);
        assert!(produced.len() > 5 && produced.iter().all(|summary| summary.starts_with("orders-0: ")), "{produced:?}");
        let has_topic_name =
            |summary: &&str| summary.starts_with("orders-0") || *summary == "same partitions as before";
        assert!(fetched.len() > 5 && fetched.iter().all(has_topic_name), "{fetched:?}");
    }

    #[test]
    fn every_request_on_the_page_gets_its_response() {
        let mut world = test_node::world();
        let mut observer = Observer::default();
        let mut log = SentExchanges::default();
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
