//! The actor of a client that an application has opened, such as the consumer of a command in a terminal.

use shore_app::{ActorEvent, ActorState, ClientId, Rate, assigned_partitions};
use shore_client::{AnyClient, SendProgress};

use crate::actor::ActorId;

/// The group name for a consumer without a group, because the page shows every consumer within a group.
pub const NO_GROUP: &str = "no group";

#[derive(Clone)]
pub(crate) struct ClientCard {
    pub owner: ActorId,
    pub client: ClientId,
    pub state: ActorState,
    /// The topic of the last sent records.
    topic: String,
    /// Records that were acknowledged or consumed.
    finished: u64,
    failed: u64,
}

impl ClientCard {
    pub fn new(owner: ActorId, client: ClientId) -> Self {
        Self { owner, client, state: ActorState::Program, topic: String::new(), finished: 0, failed: 0 }
    }

    /// Counts the records of an event.
    pub fn observe(&mut self, event: &ActorEvent) {
        match event {
            ActorEvent::Sending(SendProgress::Queued { topic, .. }) => self.topic.clone_from(topic),
            ActorEvent::Acknowledged { numbers, .. } => self.finished += numbers.len() as u64,
            ActorEvent::Failed { numbers, .. } => self.failed += numbers.len() as u64,
            ActorEvent::Consumed { records, .. } => self.finished += records.len() as u64,
            _ => {}
        }
    }

    pub fn state_of(&self, client: &AnyClient) -> ActorState {
        match client {
            AnyClient::Admin(_) => ActorState::Program,
            AnyClient::Producer(producer) => ActorState::Producer {
                topic: self.topic.clone(),
                rate: Rate::default(),
                sent: self.finished + self.failed + producer.unfinished(),
                acknowledged: self.finished,
                failed: self.failed,
                unfinished: producer.unfinished(),
                buffer: None,
                producer_id: producer.producer_id(),
                transactions: None,
            },
            AnyClient::Consumer(consumer) => {
                let (group, instance) =
                    consumer.group_metadata().map(|member| (member.group_id, member.instance_id)).unzip();
                ActorState::Consumer {
                    state: if group.is_some() { consumer.state() } else { "stable" },
                    group: group.unwrap_or_else(|| NO_GROUP.to_owned()),
                    instance: instance.flatten(),
                    topics: Vec::new(),
                    member_id: consumer.member_id().to_owned(),
                    consumed: self.finished,
                    paused: false,
                    partitions: assigned_partitions(consumer),
                }
            }
        }
    }
}
