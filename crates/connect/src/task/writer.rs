//! The producer of a task, and the admin client that creates its topics. Each is opened when it is first needed.

use std::collections::BTreeSet;

use shore_app::{ClientId, Clients, PendingWork};
use shore_client::calls::{self, NewTopic};
use shore_client::{AnyClient, AnyEvent, ClientError, ProducerEvent, Record, SendError, SendId};
use shore_wire::error::ErrorCode;

use super::TaskContext;
use crate::error::{Error, Result};
use crate::worker::{CALL_OPTIONS, patient_producer};

#[derive(Clone, Default)]
pub(super) struct Writer {
    client_id: String,
    is_visible: bool,
    producer: Option<ClientId>,
    admin: Option<ClientId>,
    /// A failed record stays here, so that no offset after it is committed.
    unacknowledged: BTreeSet<SendId>,
    has_failed: bool,
    created: BTreeSet<String>,
    /// The topic that is being created, and the message for a failure.
    creating: Option<(String, String)>,
}

impl Writer {
    pub fn new(client_id: String, is_visible: bool) -> Self {
        Self { client_id, is_visible, ..Self::default() }
    }

    /// Creates a topic unless it exists. Returns false until that is done.
    pub fn ensure_topic(&mut self, topic: NewTopic, failure: &str, context: &mut TaskContext<'_>) -> bool {
        let exists = self.created.contains(&topic.name);
        if !exists && self.creating.is_none() {
            self.creating = Some((topic.name.clone(), format!("{failure}{}", topic.name)));
            let config = context.client_config(&self.client_id);
            let admin = *self.admin.get_or_insert_with(|| context.clients.open_admin(config));
            context.clients.admin(admin).call(
                context.clock.now,
                calls::create_topics(vec![topic]).into(),
                CALL_OPTIONS,
            );
        }
        exists
    }

    /// Returns `None` while the producer's buffer is full.
    pub fn send(&mut self, topic: &str, record: Record, context: &mut TaskContext<'_>) -> Result<Option<SendId>> {
        let producer = *self.producer.get_or_insert_with(|| {
            let mut config = context.client_config(&self.client_id);
            config.tracks_records &= self.is_visible;
            let producer = context.clients.open_producer(patient_producer(config));
            if !self.is_visible {
                context.clients.hide(producer);
            }
            producer
        });
        match context.clients.producer(producer).send(context.clock.now, topic, record) {
            Ok(id) => {
                self.unacknowledged.insert(id);
                Ok(Some(id))
            }
            Err(SendError::BufferFull) => Ok(None),
            Err(error) => Err(send_failure(topic, error)),
        }
    }

    pub fn handle_event(&mut self, event: AnyEvent) -> Result<()> {
        match event {
            AnyEvent::Producer(ProducerEvent::Delivered { records, .. }) => {
                for id in records {
                    self.unacknowledged.remove(&id);
                }
            }
            AnyEvent::Producer(ProducerEvent::Failed { topic, error, .. }) => {
                self.has_failed = true;
                return Err(send_failure(&topic, error));
            }
            // After a timeout, the next call of `ensure_topic` tries again.
            AnyEvent::Admin(event) => {
                let Some((topic, failure)) = self.creating.take() else { return Ok(()) };
                let refusal = match &event.result {
                    Ok(response) => {
                        response.first_error().map(|error| (ErrorCode::from_code(error.code), error.text().to_owned()))
                    }
                    Err(error @ (ClientError::BadRequest(_) | ClientError::LacksField(_))) => {
                        Some((None, error.to_string()))
                    }
                    Err(_) => return Ok(()),
                };
                match refusal {
                    None | Some((Some(ErrorCode::TopicAlreadyExists), _)) => {
                        self.created.insert(topic);
                    }
                    Some((Some(ErrorCode::RequestTimedOut | ErrorCode::NotController), _)) => {}
                    Some((_, reason)) => return Err(Error::connect(failure).caused_by(Error::kafka(reason))),
                }
            }
            AnyEvent::Producer(_) | AnyEvent::Consumer(_) => {}
        }
        Ok(())
    }

    pub fn collect_pending_work(&self, clients: &Clients, work: &mut PendingWork) {
        if let Some(AnyClient::Producer(producer)) = self.producer.and_then(|id| clients.get(id)) {
            work.add_producer(producer);
        }
    }

    pub fn is_acknowledged(&self, id: SendId) -> bool {
        !self.unacknowledged.contains(&id)
    }

    pub fn has_delivered_all(&self) -> bool {
        self.unacknowledged.is_empty()
    }

    /// Whether there is no reason to wait for acknowledgements.
    pub fn is_idle(&self) -> bool {
        self.has_delivered_all() || self.has_failed
    }

    pub fn owns(&self, client: ClientId) -> bool {
        [self.producer, self.admin].contains(&Some(client))
    }

    pub fn abort(&mut self, clients: &mut Clients) {
        for client in [self.producer.take(), self.admin.take()].into_iter().flatten() {
            clients.abort(client);
        }
    }
}

fn send_failure(topic: &str, reason: impl ToString) -> Error {
    Error::connect(format!("Could not send a record to the topic {topic}")).caused_by(Error::kafka(reason))
}
