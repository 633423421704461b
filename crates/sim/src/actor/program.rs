//! A client that a program outside of the world uses.

use std::collections::VecDeque;

use shore_client::{AdminEvent, AnyClient, AnyEvent, ConsumerEvent, NetworkReport, Output, ProducerEvent};

use crate::event::ActorEvent;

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

/// A client whose methods a program calls, through [`World::use_client`](crate::World::use_client).
#[derive(Clone)]
pub(crate) struct ProgramActor {
    pub client: AnyClient,
    /// The client uses the host's own connections, which bypass the links and work while the clock is paused.
    pub is_direct: bool,
    events: VecDeque<ProgramEvent>,
}

impl ProgramActor {
    pub fn new(client: AnyClient, is_direct: bool) -> Self {
        Self { client, is_direct, events: VecDeque::new() }
    }

    /// Returns the client's next network output. Queues its events for the program.
    pub(super) fn poll(&mut self) -> Option<Output<ActorEvent>> {
        loop {
            let event = match self.client.poll()?.split_event() {
                Err(output) => return Some(output),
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
