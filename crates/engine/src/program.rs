//! A client that a program outside of the world uses.

use std::collections::VecDeque;

use shore_app::{ActorEvent, Application, ClientId, Output};
use shore_base::Instant;
use shore_client::{AdminEvent, AnyClient, AnyEvent, ConsumerEvent, Input, NetworkReport, ProducerEvent};

/// An event that a client reports to its program.
#[derive(Clone, Debug)]
pub enum ProgramEvent {
    Producer(ProducerEvent),
    Consumer(ConsumerEvent),
    /// Records are available after a poll that returned none.
    HasRecords,
    Admin(AdminEvent),
    Network(NetworkReport),
    /// The client is closed.
    Closed,
}

/// A client whose methods a program calls, through [`Engine::use_client`](crate::Engine::use_client).
#[derive(Clone)]
pub(crate) struct ProgramApp {
    pub client: AnyClient,
    /// The client uses the host's own connections, which bypass the links and work while the clock is paused.
    pub is_direct: bool,
    is_stopping: bool,
    events: VecDeque<ProgramEvent>,
}

impl ProgramApp {
    pub fn new(client: AnyClient, is_direct: bool) -> Self {
        Self { client, is_direct, is_stopping: false, events: VecDeque::new() }
    }

    /// Takes the events for the program.
    pub fn take_events(&mut self) -> impl Iterator<Item = ProgramEvent> {
        if let AnyClient::Consumer(consumer) = &self.client
            && consumer.has_records()
            && !consumer.is_processing()
        {
            self.events.push_back(ProgramEvent::HasRecords);
        }
        let reports = self.client.reports().take().into_iter().map(ProgramEvent::Network);
        reports.chain(std::mem::take(&mut self.events))
    }
}

impl Application for ProgramApp {
    fn handle(&mut self, now: Instant, _: ClientId, input: Input) {
        self.client.handle(now, input);
    }

    fn wake(&mut self, now: Instant) {
        self.client.handle(now, Input::Wake);
    }

    /// Returns the client's next network output. Queues its events for the program.
    fn poll(&mut self) -> Option<Output> {
        loop {
            let event = match self.client.poll()?.split_event() {
                Err(output) => return Some(Output::of_client(ClientId::MAIN, output)),
                Ok(AnyEvent::Producer(ProducerEvent::Progress(progress))) => {
                    return Some(Output::Event(ActorEvent::Sending(progress)));
                }
                Ok(AnyEvent::Producer(event)) => ProgramEvent::Producer(event),
                Ok(AnyEvent::Consumer(event)) => ProgramEvent::Consumer(event),
                Ok(AnyEvent::Admin(event)) => ProgramEvent::Admin(event),
            };
            self.events.push_back(event);
        }
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.client.next_wake()
    }

    fn stop(&mut self, now: Instant) {
        self.is_stopping = true;
        self.client.close(now);
    }

    fn is_done(&self) -> bool {
        self.is_stopping && self.client.is_closed()
    }
}
