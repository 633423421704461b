//! Changes the responses that a producer, a consumer or an admin client gets. Responses are truncated, overwritten,
//! duplicated, delayed or lost. No client may panic or spin, and every record and every call must end exactly once.
//!
//! The first byte chooses the client, the others the changes.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use shore_base::{ConnId, Instant};
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::{
    Admin, AdminEvent, AnyCall, CallOptions, ClientConfig, Consumer, ConsumerConfig, ConsumerEvent, Input, Isolation,
    Output, Producer, ProducerConfig, ProducerEvent, Record, TopicPartition,
};

use crate::server::Server;

thread_local! {
    static BOOTED: LazyCell<Server> = LazyCell::new(Server::boot);
}

/// How long a client may take. Longer than `delivery.timeout.ms` and `metadata.max.age.ms`.
const MAX_TIME: Duration = Duration::from_secs(400);
/// How long a consumer runs with unchanged responses. It never finishes on its own.
const CONSUMER_TIME: Duration = Duration::from_secs(10);
/// A client that needs more iterations is spinning.
const MAX_ITERATIONS: usize = 20_000;
const RECORDS: usize = 20;

pub fn run(bytes: &[u8]) {
    let Some((&kind, faults)) = bytes.split_first() else { return };
    let server = BOOTED.with(|booted| (**booted).clone());
    let client = ClientConfig { bootstrap: vec![("localhost".to_owned(), 9092)], ..ClientConfig::default() };
    match kind % 4 {
        0 => test_producer(server, client, faults),
        1 => test_consumer(server, client, faults, true),
        2 => test_consumer(server, client, faults, false),
        _ => test_admin(server, client, faults),
    }
}

fn test_producer(server: Server, client: ClientConfig, faults: &[u8]) {
    let mut producer = Producer::new(ProducerConfig { client, ..ProducerConfig::default() });
    let mut link = Link::new(server, faults);
    send_records(&mut producer, link.server.now);
    let mut outcomes = BTreeMap::new();
    link.run(&mut producer, |event| {
        let (ProducerEvent::Delivered { records, .. } | ProducerEvent::Failed { records, .. }) = event else {
            panic!("there is no transaction: {event:?}");
        };
        for id in records {
            *outcomes.entry(id).or_insert(0) += 1;
        }
    });
    assert_eq!(producer.unfinished(), 0, "some records neither failed nor were delivered");
    assert!(outcomes.len() == RECORDS && outcomes.values().all(|count| *count == 1), "{outcomes:?}");
}

fn send_records(producer: &mut Producer, now: Instant) {
    for index in 0..RECORDS {
        let record = Record {
            partition: None,
            timestamp: 1_700_000_000_000,
            key: Some(Bytes::from(index.to_string())),
            value: Some(Bytes::from_static(b"value")),
            headers: Vec::new(),
        };
        producer.send(now, "orders", record).expect("the buffer has room");
    }
}

fn test_consumer(server: Server, client: ClientConfig, faults: &[u8], in_group: bool) {
    let mut producer = Producer::new(ProducerConfig { client: client.clone(), ..ProducerConfig::default() });
    let mut link = Link::new(server, &[]);
    send_records(&mut producer, link.server.now);
    link.run(&mut producer, |_| {});
    let mut link = Link::new(link.server, faults);
    let group_id = in_group.then(|| "group".to_owned());
    let mut consumer = Consumer::new(ConsumerConfig { client, group_id, ..ConsumerConfig::default() });
    if in_group {
        consumer.subscribe(link.server.now, &["orders".to_owned()]);
    } else {
        let all: Vec<_> = (0..3).map(|partition| TopicPartition::new("orders", partition)).collect();
        consumer.assign(link.server.now, &all);
    }
    link.run(&mut consumer, |_| {});
    consumer.close(link.server.now);
    // This time lies in the future, so the run ends only when the consumer is closed.
    link.unchanged_since = Some(link.server.now + MAX_TIME);
    link.run(&mut consumer, |_| {});
    assert!(consumer.is_closed());
}

fn test_admin(server: Server, client: ClientConfig, faults: &[u8]) {
    let mut admin = Admin::new(client);
    let mut link = Link::new(server, faults);
    let orders = TopicPartition::new("orders", 0);
    let configs = |kind, name| calls::describe_configs(&ConfigResource::new(kind, name)).into();
    let all: [AnyCall; _] = [
        calls::create_topics(vec![NewTopic::new("new", 1)]).into(),
        configs(ConfigResource::TOPIC, "orders"),
        configs(ConfigResource::BROKER, "1"),
        calls::metadata(None).into(),
        calls::list_reassignments().into(),
        calls::describe_group("group").into(),
        calls::fetch_offsets("group", None).into(),
        calls::delete_group("group").into(),
        calls::describe_transaction("transaction").into(),
        calls::describe_producers(orders.clone()).into(),
        calls::list_offsets(&[orders], calls::LATEST, Isolation::ReadCommitted).into(),
        calls::delete_topics(&["life".to_owned()]).into(),
    ];
    for call in all {
        admin.call(link.server.now, call, CallOptions::default());
    }
    link.run(&mut admin, |_| {});
    assert_eq!(admin.pending_calls(), 0, "some calls did not end");
}

/// The common methods of all clients.
trait Client {
    type Event;
    fn handle(&mut self, now: Instant, input: Input);
    fn poll(&mut self, now: Instant) -> Option<Output<Self::Event>>;
    fn next_wake(&self) -> Option<Instant>;
    /// Whether the client has finished. `unchanged` is the time since the last changed response.
    fn is_done(&self, unchanged: Duration) -> bool;
}

/// `$before_poll` runs before each `poll`.
macro_rules! client {
    ($client:ty, $event:ty, $before_poll:expr, $is_done:expr) => {
        impl Client for $client {
            type Event = $event;

            fn handle(&mut self, now: Instant, input: Input) {
                self.handle(now, input);
            }

            fn poll(&mut self, now: Instant) -> Option<Output<$event>> {
                let before_poll: fn(&mut $client, Instant) = $before_poll;
                before_poll(self, now);
                self.poll()
            }

            fn next_wake(&self) -> Option<Instant> {
                self.next_wake().map(|(at, _)| at)
            }

            fn is_done(&self, unchanged: Duration) -> bool {
                let is_done: fn(&$client, Duration) -> bool = $is_done;
                is_done(self, unchanged)
            }
        }
    };
}

client!(Producer, ProducerEvent, |_, _| {}, |producer, _| producer.unfinished() == 0);
client!(Admin, AdminEvent, |_, _| {}, |admin, _| admin.pending_calls() == 0);
// Takes the records, as an application does that calls `poll` in a loop.
client!(Consumer, ConsumerEvent, |consumer, now| drop(consumer.poll_records(now)), |consumer, unchanged| consumer
    .is_closed()
    || unchanged > CONSUMER_TIME);

/// Connects a client with a broker and changes the responses.
struct Link<'a> {
    server: Server,
    faults: Faults<'a>,
    /// The broker's connection for each connection of the client.
    connections: BTreeMap<ConnId, ConnId>,
    delayed: Vec<(ConnId, Bytes)>,
    /// When the changes ended. `None` while there are more.
    unchanged_since: Option<Instant>,
}

impl<'a> Link<'a> {
    fn new(server: Server, faults: &'a [u8]) -> Self {
        Self {
            server,
            faults: Faults::new(faults),
            connections: BTreeMap::new(),
            delayed: Vec::new(),
            unchanged_since: None,
        }
    }

    /// Runs client and broker until the client has finished, for [`MAX_TIME`] at most.
    fn run<C: Client>(&mut self, client: &mut C, mut event: impl FnMut(C::Event)) {
        let end = self.server.now + MAX_TIME;
        for _ in 0..MAX_ITERATIONS {
            while let Some(output) = client.poll(self.server.now) {
                self.handle_output(client, output, &mut event);
            }
            if self.deliver(client) {
                continue;
            }
            if self.faults.bytes.is_empty() && self.unchanged_since.is_none() {
                self.unchanged_since = Some(self.server.now);
            }
            let unchanged = self.unchanged_since.map_or(Duration::ZERO, |since| self.server.now.since(since));
            let wakes = [client.next_wake(), self.server.next_wake()];
            let next = wakes.into_iter().flatten().min().unwrap_or(end);
            if next >= end || client.is_done(unchanged) {
                return;
            }
            self.server.advance(next.since(self.server.now).max(Duration::from_millis(1)));
            client.handle(self.server.now, Input::Wake);
        }
        panic!("the client spins");
    }

    fn handle_output<C: Client>(&mut self, client: &mut C, output: Output<C::Event>, event: &mut impl FnMut(C::Event)) {
        let now = self.server.now;
        match output {
            Output::Dial { conn, host, port, .. } if (&*host, port) == ("localhost", 9092) => {
                self.connections.insert(conn, self.server.connect());
                client.handle(now, Input::Connected { conn });
            }
            // A changed response contained this address, where no broker listens.
            Output::Dial { conn, .. } => client.handle(now, Input::Closed { conn }),
            Output::Send { conn, frame } => {
                if let Some(&theirs) = self.connections.get(&conn) {
                    self.server.send(theirs, frame.body());
                }
            }
            Output::Disconnect { conn } => {
                if let Some(theirs) = self.connections.remove(&conn) {
                    self.server.disconnect(theirs);
                }
            }
            Output::Event(client_event) => event(client_event),
        }
    }

    /// Delivers the broker's responses. Returns whether there were any.
    fn deliver<C: Client>(&mut self, client: &mut C) -> bool {
        let mut any = false;
        for (ours, theirs) in self.connections.clone() {
            let is_open = self.server.is_open(theirs);
            for frame in self.server.take_responses(theirs) {
                any = true;
                self.deliver_response(client, ours, frame);
            }
            if !is_open && self.connections.remove(&ours).is_some() {
                any = true;
                client.handle(self.server.now, Input::Closed { conn: ours });
            }
        }
        any
    }

    fn deliver_response<C: Client>(&mut self, client: &mut C, conn: ConnId, frame: Bytes) {
        let now = self.server.now;
        let mut changed = frame.to_vec();
        match self.faults.next() {
            Fault::None => {}
            Fault::Overwrite(at, with) => {
                let at = at % changed.len().max(1);
                for (byte, with) in changed[at..].iter_mut().zip(with) {
                    *byte = *with;
                }
            }
            Fault::Insert(at, more) => {
                let at = at % (changed.len() + 1);
                changed.splice(at..at, more.iter().copied());
            }
            Fault::Truncate(at) => changed.truncate(at % (changed.len() + 1)),
            Fault::Duplicate => client.handle(now, Input::Response { conn, frame }),
            Fault::Delay => return self.delayed.push((conn, frame)),
            Fault::Release => {
                for (conn, frame) in std::mem::take(&mut self.delayed) {
                    if self.connections.contains_key(&conn) {
                        client.handle(now, Input::Response { conn, frame });
                    }
                }
            }
            Fault::Close => {
                if let Some(theirs) = self.connections.remove(&conn) {
                    self.server.disconnect(theirs);
                    client.handle(now, Input::Closed { conn });
                }
                return;
            }
        }
        if self.connections.contains_key(&conn) {
            client.handle(now, Input::Response { conn, frame: changed.into() });
        }
    }
}

/// The changes to the responses, one after another. When the bytes are used up, responses stay unchanged.
struct Faults<'a> {
    bytes: &'a [u8],
    /// How many responses stay unchanged before the next change.
    unchanged: u8,
}

enum Fault<'a> {
    None,
    Overwrite(usize, &'a [u8]),
    Insert(usize, &'a [u8]),
    Truncate(usize),
    Duplicate,
    Delay,
    /// Delivers the delayed responses.
    Release,
    Close,
}

impl<'a> Faults<'a> {
    fn new(bytes: &'a [u8]) -> Self {
        let mut faults = Self { bytes, unchanged: 0 };
        faults.unchanged = faults.byte().unwrap_or(0);
        faults
    }

    fn byte(&mut self) -> Option<u8> {
        let (&first, rest) = self.bytes.split_first()?;
        self.bytes = rest;
        Some(first)
    }

    fn position(&mut self) -> usize {
        usize::from(self.byte().unwrap_or(0)) << 8 | usize::from(self.byte().unwrap_or(0))
    }

    fn some_bytes(&mut self) -> &'a [u8] {
        let length = usize::from(self.byte().unwrap_or(0) % 32);
        let (taken, rest) = self.bytes.split_at(length.min(self.bytes.len()));
        self.bytes = rest;
        taken
    }

    fn next(&mut self) -> Fault<'a> {
        if self.unchanged > 0 {
            self.unchanged -= 1;
            return Fault::None;
        }
        let Some(kind) = self.byte() else { return Fault::None };
        let fault = match kind % 8 {
            0 | 1 => Fault::Overwrite(self.position(), self.some_bytes()),
            2 => Fault::Insert(self.position(), self.some_bytes()),
            3 => Fault::Truncate(self.position()),
            4 => Fault::Duplicate,
            5 => Fault::Delay,
            6 => Fault::Release,
            _ => Fault::Close,
        };
        self.unchanged = self.byte().unwrap_or(0) % 16;
        fault
    }
}
