//! A set of clients, for an application that opens and closes them while it runs.

use std::collections::{BTreeMap, VecDeque};

use shore_base::Instant;
use shore_client::{
    Admin, AnyClient, AnyEvent, ClientConfig, Consumer, ConsumerConfig, Input, Output, Producer, ProducerConfig,
    ProducerEvent, Records, TopicPartition,
};

use crate::event::{ActorEvent, consumer_event, producer_event};

/// The open clients of an application. Each one is an actor of its own.
#[derive(Clone, Default)]
pub struct Clients {
    open: BTreeMap<ClientId, OpenClient>,
    last_id: u32,
    outputs: VecDeque<ClientOutput>,
    events: VecDeque<(ClientId, AnyEvent)>,
}

/// Identifies a client within its application. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientId(pub u32);

impl ClientId {
    /// The id of the first or only client of an application that does not use [`Clients`].
    pub const MAIN: Self = Self(0);
}

/// An output of a client, which the host must handle.
#[derive(Clone, Debug)]
pub enum ClientOutput {
    /// `name` is the client's `client.id`.
    Opened { client: ClientId, name: String },
    /// The client uses a connection, or has an event for observers.
    Network { client: ClientId, output: Output<ActorEvent> },
    /// The host closes the client's remaining connections.
    Closed { client: ClientId },
}

#[derive(Clone)]
struct OpenClient {
    client: AnyClient,
    is_observed: bool,
    is_closing: bool,
}

impl Clients {
    /// Opens an admin client. Its Metadata requests never create topics, whatever `config` says.
    pub fn open_admin(&mut self, config: ClientConfig) -> ClientId {
        let config = ClientConfig { allow_auto_create_topics: false, ..config };
        self.open(&config, AnyClient::Admin(Box::new(Admin::new(config.clone()))))
    }

    /// Opens a producer, for use with [`Self::producer`].
    pub fn open_producer(&mut self, config: ProducerConfig) -> ClientId {
        self.open(&config.client.clone(), AnyClient::Producer(Box::new(Producer::new(config))))
    }

    /// Opens a consumer, for use with [`Self::consumer`].
    pub fn open_consumer(&mut self, config: ConsumerConfig) -> ClientId {
        self.open(&config.client.clone(), AnyClient::Consumer(Box::new(Consumer::new(config))))
    }

    fn open(&mut self, config: &ClientConfig, client: AnyClient) -> ClientId {
        self.last_id += 1;
        let id = ClientId(self.last_id);
        self.open.insert(id, OpenClient { client, is_observed: config.tracks_records, is_closing: false });
        self.outputs.push_back(ClientOutput::Opened { client: id, name: config.client_id.clone() });
        id
    }

    /// Makes a client that was just opened a part of the application's own actor, without a card.
    pub fn hide(&mut self, id: ClientId) {
        self.outputs.retain(|output| !matches!(output, ClientOutput::Opened { client, .. } if *client == id));
    }

    /// `None` once the client is closed.
    pub fn get(&self, id: ClientId) -> Option<&AnyClient> {
        self.open.get(&id).map(|open| &open.client)
    }

    /// The open clients, including those that are still closing.
    pub fn all(&mut self) -> impl Iterator<Item = &mut AnyClient> {
        self.open.values_mut().map(|open| &mut open.client)
    }

    /// Panics unless `id` is an open admin client.
    pub fn admin(&mut self, id: ClientId) -> &mut Admin {
        match self.open.get_mut(&id).map(|open| &mut open.client) {
            Some(AnyClient::Admin(admin)) => admin,
            _ => panic!("{id:?} is not an open admin client"),
        }
    }

    /// Panics unless `id` is an open producer.
    pub fn producer(&mut self, id: ClientId) -> &mut Producer {
        match self.open.get_mut(&id).map(|open| &mut open.client) {
            Some(AnyClient::Producer(producer)) => producer,
            _ => panic!("{id:?} is not an open producer"),
        }
    }

    /// Panics unless `id` is an open consumer.
    pub fn consumer(&mut self, id: ClientId) -> &mut Consumer {
        match self.open.get_mut(&id).map(|open| &mut open.client) {
            Some(AnyClient::Consumer(consumer)) => consumer,
            _ => panic!("{id:?} is not an open consumer"),
        }
    }

    /// Tells an observing host that the application has processed these records.
    pub fn report_consumed(&mut self, client: ClientId, records: Records) {
        if self.open.get(&client).is_some_and(|open| open.is_observed) {
            let TopicPartition { topic, partition } = records.tp;
            let records = records.records.into_iter().map(|record| (record.offset, record.value)).collect();
            let output = Output::Event(ActorEvent::Consumed { topic, partition, records });
            self.outputs.push_back(ClientOutput::Network { client, output });
        }
    }

    /// Begins to close a client cleanly. The application must not use it afterwards.
    pub fn close(&mut self, now: Instant, id: ClientId) {
        if let Some(open) = self.open.get_mut(&id).filter(|open| !open.is_closing) {
            open.is_closing = true;
            open.client.close(now);
        }
    }

    /// Begins to close all clients cleanly. [`Self::is_empty`] tells when that is done.
    pub fn close_all(&mut self, now: Instant) {
        for id in self.open.keys().copied().collect::<Vec<_>>() {
            self.close(now, id);
        }
    }

    /// Drops a client without any further request.
    pub fn abort(&mut self, client: ClientId) {
        self.outputs.extend(self.open.remove(&client).map(|_| ClientOutput::Closed { client }));
    }

    /// Drops all clients without any further request.
    pub fn abort_all(&mut self) {
        for id in self.open.keys().copied().collect::<Vec<_>>() {
            self.abort(id);
        }
    }

    /// Whether no client is open or closing.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Passes a network event to a client, unless that client is closed.
    pub fn handle(&mut self, now: Instant, id: ClientId, input: Input) {
        if let Some(open) = self.open.get_mut(&id) {
            open.client.handle(now, input);
        }
    }

    /// Runs the due timers of all clients.
    pub fn wake(&mut self, now: Instant) {
        for client in self.all() {
            client.handle(now, Input::Wake);
        }
    }

    /// When to call [`Self::wake`].
    pub fn next_wake(&self) -> Option<Instant> {
        self.open.values().filter_map(|open| open.client.next_wake()).map(|(at, _)| at).min()
    }

    /// Collects the outputs and events of the clients, for [`Clients::next_output`] and [`Clients::next_event`].
    pub fn collect(&mut self) {
        let Self { open, outputs, events, .. } = self;
        open.retain(|&client, open| {
            while let Some(output) = open.client.poll() {
                let event = match output.split_event() {
                    Ok(event) => event,
                    Err(output) => {
                        outputs.push_back(ClientOutput::Network { client, output });
                        continue;
                    }
                };
                if open.is_observed
                    && let Some(observed) = to_actor_event(&event)
                {
                    outputs.push_back(ClientOutput::Network { client, output: Output::Event(observed) });
                }
                events.push_back((client, event));
            }
            let is_closed = open.is_closing && open.client.is_closed();
            outputs.extend(is_closed.then_some(ClientOutput::Closed { client }));
            !is_closed
        });
    }

    /// Takes the oldest output for the host. Call [`Self::collect`] first.
    pub fn next_output(&mut self) -> Option<ClientOutput> {
        self.outputs.pop_front()
    }

    /// Takes the oldest event for the application. Call [`Self::collect`] first.
    pub fn next_event(&mut self) -> Option<(ClientId, AnyEvent)> {
        self.events.pop_front()
    }
}

fn to_actor_event(event: &AnyEvent) -> Option<ActorEvent> {
    match event {
        AnyEvent::Admin(_) | AnyEvent::Producer(ProducerEvent::Transaction { .. }) => None,
        AnyEvent::Producer(event) => Some(producer_event(event.clone(), |_, _| unreachable!("left out above"))),
        AnyEvent::Consumer(event) => Some(consumer_event(event.clone())),
    }
}
