//! A client that a program outside of the world uses.

use std::collections::VecDeque;

use shore_base::Instant;
use shore_client::{
    Admin, AdminEvent, Consumer, ConsumerEvent, Input, Output, Producer, ProducerEvent, Report, Reports,
};

use crate::event::ActorEvent;

/// A client whose methods a program calls, through [`World::use_client`](crate::World::use_client).
#[derive(Clone)]
pub enum ProgramClient {
    Producer(Box<Producer>),
    Consumer(Box<Consumer>),
    Admin(Box<Admin>),
}

impl ProgramClient {
    pub fn reports(&mut self) -> &mut Reports {
        match self {
            Self::Producer(producer) => producer.reports(),
            Self::Consumer(consumer) => consumer.reports(),
            Self::Admin(admin) => admin.reports(),
        }
    }
}

/// An event that a client reports to its program.
#[derive(Clone, Debug)]
pub enum ProgramEvent {
    Producer(ProducerEvent),
    Consumer(ConsumerEvent),
    /// Records are available after a poll that returned none.
    HasRecords,
    Admin(AdminEvent),
    Network(Report),
    /// The client is closed.
    Closed,
}

#[derive(Clone)]
pub(crate) struct ProgramActor {
    pub client: ProgramClient,
    events: VecDeque<ProgramEvent>,
}

impl ProgramActor {
    pub fn new(client: ProgramClient) -> Self {
        Self { client, events: VecDeque::new() }
    }

    pub(super) fn handle(&mut self, now: Instant, input: Input) {
        match &mut self.client {
            ProgramClient::Producer(producer) => producer.handle(now, input),
            ProgramClient::Consumer(consumer) => consumer.handle(now, input),
            ProgramClient::Admin(admin) => admin.handle(now, input),
        }
    }

    /// Returns the client's next network output. Queues its events for the program.
    pub(super) fn poll(&mut self) -> Option<Output<ActorEvent>> {
        let Self { client, events } = self;
        loop {
            let output = match client {
                ProgramClient::Producer(producer) => match producer.poll()? {
                    Output::Event(ProducerEvent::Progress(progress)) => {
                        Some(Output::Event(ActorEvent::Sending(progress)))
                    }
                    output => divert_event(output, |event| events.push_back(ProgramEvent::Producer(event))),
                },
                ProgramClient::Consumer(consumer) => {
                    divert_event(consumer.poll()?, |event| events.push_back(ProgramEvent::Consumer(event)))
                }
                ProgramClient::Admin(admin) => {
                    divert_event(admin.poll()?, |event| events.push_back(ProgramEvent::Admin(event)))
                }
            };
            if output.is_some() {
                return output;
            }
        }
    }

    /// Takes the events for the program.
    pub fn take_events(&mut self) -> impl Iterator<Item = ProgramEvent> {
        if let ProgramClient::Consumer(consumer) = &self.client
            && consumer.has_records()
            && !consumer.is_processing()
        {
            self.events.push_back(ProgramEvent::HasRecords);
        }
        let reports = self.client.reports().take().into_iter().map(ProgramEvent::Network);
        reports.chain(std::mem::take(&mut self.events))
    }

    pub(super) fn next_wake(&self) -> Option<(Instant, &'static str)> {
        match &self.client {
            ProgramClient::Producer(producer) => producer.next_wake(),
            ProgramClient::Consumer(consumer) => consumer.next_wake(),
            ProgramClient::Admin(admin) => admin.next_wake(),
        }
    }

    pub(super) fn stop(&mut self, now: Instant) {
        match &mut self.client {
            ProgramClient::Producer(producer) => producer.close(now),
            ProgramClient::Consumer(consumer) => consumer.close(now),
            ProgramClient::Admin(admin) => admin.close(now),
        }
    }

    /// Whether a client that is stopping has nothing more to send.
    pub(super) fn is_closed(&self) -> bool {
        match &self.client {
            ProgramClient::Producer(producer) => producer.is_closed(),
            ProgramClient::Consumer(consumer) => consumer.is_closed(),
            ProgramClient::Admin(_) => true,
        }
    }
}

/// Passes an event to `on_event`. Returns any other output unchanged.
fn divert_event<A, B>(output: Output<A>, on_event: impl FnOnce(A)) -> Option<Output<B>> {
    match output {
        Output::Dial { conn, host, port } => Some(Output::Dial { conn, host, port }),
        Output::Send { conn, frame } => Some(Output::Send { conn, frame }),
        Output::Disconnect { conn } => Some(Output::Disconnect { conn }),
        Output::Event(event) => {
            on_event(event);
            None
        }
    }
}
