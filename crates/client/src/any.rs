//! A client of any kind, for owners that have several.

use shore_base::Instant;
use shore_wire::security::sasl::Credentials;

use crate::{Admin, AdminEvent, Consumer, ConsumerEvent, Input, Output, Producer, ProducerEvent, Reports};

/// Lets an owner drive all kinds of clients in the same way.
#[derive(Clone)]
pub enum AnyClient {
    Producer(Box<Producer>),
    Consumer(Box<Consumer>),
    Admin(Box<Admin>),
}

/// An event of an [`AnyClient`].
#[derive(Clone, Debug)]
pub enum AnyEvent {
    Producer(ProducerEvent),
    Consumer(ConsumerEvent),
    Admin(AdminEvent),
}

impl AnyClient {
    /// Takes an input from the owner, who must then call [`Self::poll`].
    pub fn handle(&mut self, now: Instant, input: Input) {
        match self {
            Self::Producer(producer) => producer.handle(now, input),
            Self::Consumer(consumer) => consumer.handle(now, input),
            Self::Admin(admin) => admin.handle(now, input),
        }
    }

    /// The next thing that the owner has to do. Call this until it returns `None`.
    pub fn poll(&mut self) -> Option<Output<AnyEvent>> {
        Some(match self {
            Self::Producer(producer) => producer.poll()?.map_event(AnyEvent::Producer),
            Self::Consumer(consumer) => consumer.poll()?.map_event(AnyEvent::Consumer),
            Self::Admin(admin) => admin.poll()?.map_event(AnyEvent::Admin),
        })
    }

    /// When the client needs [`Input::Wake`], and the name of that timer.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        match self {
            Self::Producer(producer) => producer.next_wake(),
            Self::Consumer(consumer) => consumer.next_wake(),
            Self::Admin(admin) => admin.next_wake(),
        }
    }

    /// The owner must continue to drive the client, because a consumer still has to leave its group.
    pub fn close(&mut self, now: Instant) {
        match self {
            Self::Producer(producer) => producer.close(now),
            Self::Consumer(consumer) => consumer.close(now),
            Self::Admin(admin) => admin.close(now),
        }
    }

    /// After [`AnyClient::close`]: whether the client has nothing more to send.
    pub fn is_closed(&self) -> bool {
        match self {
            Self::Producer(producer) => producer.is_closed(),
            Self::Consumer(consumer) => consumer.is_closed(),
            Self::Admin(_) => true,
        }
    }

    /// Uses these credentials for all later logins and re-authentications, for example a refreshed token.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        match self {
            Self::Producer(producer) => producer.set_credentials(credentials),
            Self::Consumer(consumer) => consumer.set_credentials(credentials),
            Self::Admin(admin) => admin.set_credentials(credentials),
        }
    }

    /// Lets the owner turn on reports about requests and connections, and take them.
    pub fn reports(&mut self) -> &mut Reports {
        match self {
            Self::Producer(producer) => producer.reports(),
            Self::Consumer(consumer) => consumer.reports(),
            Self::Admin(admin) => admin.reports(),
        }
    }
}
