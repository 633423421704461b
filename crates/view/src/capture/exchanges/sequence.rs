//! Turns recent requests into a sequence diagram. Everything in it is read from their frames.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use shore_base::SmallSort;
use shore_sim::World;
use shore_wire::api::ApiKey;
use shore_wire::batch::BatchView;
use shore_wire::frame::{decode_request, decode_request_head, decode_response};
use shore_wire::messages::{
    BeginQuorumEpochRequest, EndTxnRequest, InitProducerIdResponse, MetadataResponse, ProduceRequest, ProduceResponse,
    VoteRequest, VoteResponse,
};

use super::{Exchanges, Recorded};
use crate::capture::ledger;
use crate::message::{Append, AppendedBatch, Arrow, Exchange, NoResponse, Sequence, SequenceFilter};
use crate::text;

/// The number of batches beside a Produce request.
const SHOWN_BATCHES: usize = 3;
/// These are read but not drawn, so that a retry is recognized after its first attempt has left the diagram.
const EARLIER_REQUESTS: usize = 10;
const MAX_VALUE_BYTES: usize = 12;
const MAX_DECOMPRESSED_BYTES: usize = 16 * 1024;

impl Exchanges {
    /// Leaves out heartbeats and empty fetches.
    pub fn sequence(&self, filter: &SequenceFilter, world: &World) -> Sequence {
        let nodes = world.snapshot().nodes;
        let node_name = |id: i32| -> Rc<str> {
            let is_broker = nodes.iter().any(|node| node.id.0 == id && node.is_broker);
            format!("{} {id}", if is_broker { "Broker" } else { "Controller" }).into()
        };
        // Clients have no id, and sort first.
        let mut participants = BTreeSet::new();
        let mut writes = Writes::default();
        let mut arrows = Vec::new();
        let selected = self.select(filter, world);
        let (shown, earlier) = selected.split_at(filter.count.min(selected.len()));
        for (recorded, _) in earlier.iter().rev() {
            writes.annotate(&mut Arrow::default(), recorded);
        }
        for (recorded, exchange) in shown.iter().rev() {
            let sender_id = recorded.connection.from.map(|node| node.0);
            let from = sender_id.map_or(exchange.client.clone(), node_name);
            let to = node_name(exchange.broker);
            participants.extend([(sender_id, from.clone()), (Some(exchange.broker), to.clone())]);
            let mut request = Arrow {
                at_micros: exchange.sent_micros,
                from,
                to,
                api_key: exchange.api_key,
                title: text::api_name(exchange.api_key),
                details: request_details(recorded).unwrap_or_else(|| exchange.summary.to_string()),
                is_lost: recorded.no_response == Some(NoResponse::RequestLost),
                ..Arrow::default()
            };
            writes.annotate(&mut request, recorded);
            let response = response_arrow(&request, recorded, exchange);
            arrows.push(request);
            arrows.extend(response);
        }
        arrows.small_sort_by_key(|arrow| arrow.at_micros);
        Sequence { participants: participants.into_iter().map(|(_, name)| name).collect(), arrows }
    }

    /// Newest first.
    fn select(&self, filter: &SequenceFilter, world: &World) -> Vec<(&Recorded, Exchange)> {
        let is_selected = |recorded: &&Recorded| {
            let has_api = filter.apis.is_empty() || recorded.api().is_some_and(|api| filter.apis.contains(&api.key()));
            let is_any_client = filter.senders.is_empty() && recorded.connection.from.is_none();
            has_api && (is_any_client || sender(recorded).is_some_and(|name| filter.senders.contains(&name)))
        };
        let queues = [&self.of_clients, &self.of_nodes].into_iter();
        let mut all: Vec<&Recorded> = queues.flat_map(|queue| queue.archive.iter().chain(&queue.recorded)).collect();
        all.small_sort_by_key(|recorded| recorded.id);

        let mut senders = BTreeSet::new();
        let mut selected = Vec::new();
        for recorded in all.into_iter().rev().filter(is_selected) {
            let Some(exchange) = self.decode(recorded, ledger(world)).filter(|it| !it.is_routine()) else { continue };
            let is_finished = exchange.response.is_some() || exchange.no_response.is_some();
            if !filter.is_one_per_sender || (is_finished && senders.insert(exchange.client.clone())) {
                selected.push((recorded, exchange));
            }
            if selected.len() == filter.count.saturating_add(EARLIER_REQUESTS) {
                break;
            }
        }
        selected
    }
}

fn sender(recorded: &Recorded) -> Option<String> {
    match (recorded.connection.from, &recorded.name) {
        (Some(node), _) => Some(node.to_string()),
        (None, Some(name)) => Some(name.to_string()),
        (None, None) => Some(decode_request_head(&recorded.request).ok()?.0.client_id?.as_str().to_owned()),
    }
}

/// `None` while the response is on its way, and if there is none to expect.
fn response_arrow(request: &Arrow, recorded: &Recorded, exchange: &Exchange) -> Option<Arrow> {
    let arrow = Arrow {
        at_micros: recorded.sent_response.as_ref().map_or(request.at_micros, |(at, _)| at.as_micros()),
        from: request.to.clone(),
        to: request.from.clone(),
        api_key: request.api_key,
        is_response: true,
        ..Arrow::default()
    };
    let Some(response) = &exchange.response else {
        let title = match exchange.no_response? {
            NoResponse::ResponseLost => "The response is lost",
            NoResponse::ConnectionClosed => "The connection closes",
            NoResponse::NoAcks | NoResponse::RequestLost => return None,
        };
        return Some(Arrow { title: title.to_owned(), is_lost: true, ..arrow });
    };
    let error = response.error.as_deref().map(|error| error_details(error, recorded));
    Some(Arrow {
        at_micros: request.at_micros + response.micros,
        title: format!("{} response after {}", request.title, text::duration(response.micros)),
        is_error: error.is_some(),
        details: error.or_else(|| response_details(recorded, exchange)).unwrap_or_default(),
        ..arrow
    })
}

/// Names the rejected batch, because newer requests may stand between it and its response.
fn error_details(error: &str, recorded: &Recorded) -> String {
    let batch = Produced::of(recorded).and_then(|produced| Some(batch_text(&BatchView::parse(&produced.batch).ok()?)));
    batch.map_or(error.to_owned(), |batch| format!("{error} for {batch}"))
}

fn request_details(recorded: &Recorded) -> Option<String> {
    let (head, body) = decode_request_head(&recorded.request).ok()?;
    let version = head.api_version;
    Some(match recorded.api()? {
        ApiKey::Produce => {
            let Produced { acks, batch, .. } = Produced::of(recorded)?;
            let batch = BatchView::parse(&batch).ok()?;
            let acks = if acks < 0 { "acks=all".to_owned() } else { format!("acks={acks}") };
            let sequence = format!("producer id {}, sequence {}", batch.producer_id(), batch.base_sequence());
            text::join_non_empty([&batch_text(&batch), &acks, if batch.has_producer_id() { &sequence } else { "" }])
        }
        // The summary of a Fetch describes its response.
        ApiKey::Fetch => String::new(),
        ApiKey::EndTxn => {
            let is_commit = decode_request::<EndTxnRequest>(body, version).ok()?.committed;
            if is_commit { "commit" } else { "abort" }.to_owned()
        }
        ApiKey::Vote => {
            let request = decode_request::<VoteRequest>(body, version).ok()?;
            let vote = request.topics.first()?.partitions.first()?;
            if vote.pre_vote { "pre-vote".to_owned() } else { format!("for epoch {}", vote.replica_epoch) }
        }
        ApiKey::BeginQuorumEpoch => {
            let request = decode_request::<BeginQuorumEpochRequest>(body, version).ok()?;
            let epoch = request.topics.first()?.partitions.first()?;
            format!("{} leads epoch {}", epoch.leader_id, epoch.leader_epoch)
        }
        _ => return None,
    })
}

fn response_details(recorded: &Recorded, exchange: &Exchange) -> Option<String> {
    let (_, frame) = recorded.response.clone()?;
    let version = exchange.version;
    Some(match recorded.api()? {
        ApiKey::Produce => format!("offset {}", Produced::of(recorded)?.offset?),
        ApiKey::Fetch => exchange.summary.to_string(),
        ApiKey::Metadata => {
            let (_, response) = decode_response::<MetadataResponse>(frame, version).ok()?;
            match &response.brokers[..] {
                [only] => format!("broker {} is at {}:{}", only.node_id, only.host.as_str(), only.port),
                brokers => text::count(brokers.len(), "broker"),
            }
        }
        ApiKey::InitProducerId => {
            let (_, response) = decode_response::<InitProducerIdResponse>(frame, version).ok()?;
            format!("producer id {}, epoch {}", response.producer_id, response.producer_epoch)
        }
        ApiKey::Vote => {
            let (_, response) = decode_response::<VoteResponse>(frame, version).ok()?;
            let is_granted = response.topics.first()?.partitions.first()?.vote_granted;
            if is_granted { "granted" } else { "refused" }.to_owned()
        }
        _ => return None,
    })
}

fn batch_text(batch: &BatchView) -> String {
    let only_value = || {
        let records = batch.records(MAX_DECOMPRESSED_BYTES).ok().filter(|_| batch.count() == 1)?;
        let value = records.iter().next()?.ok()?.value?;
        (value.len() <= MAX_VALUE_BYTES).then(|| text::escape(value, MAX_VALUE_BYTES))
    };
    only_value().unwrap_or_else(|| text::count(batch.count(), "record"))
}

/// The name and the id of a topic, of which a request has one, and the index of a partition.
type PartitionKey = (String, [u8; 16], i32);

/// The first batch of a Produce request.
struct Produced {
    partition: PartitionKey,
    acks: i16,
    batch: Bytes,
    /// `None` unless the broker has sent a successful response.
    offset: Option<i64>,
}

impl Produced {
    fn of(recorded: &Recorded) -> Option<Self> {
        let (head, body) =
            decode_request_head(&recorded.request).ok().filter(|_| recorded.api() == Some(ApiKey::Produce))?;
        let request = decode_request::<ProduceRequest>(body, head.api_version).ok()?;
        let topic = request.topic_data.first()?;
        let data = topic.partition_data.first()?;
        let offset = || {
            let (_, frame) = recorded.response.clone().or(recorded.sent_response.clone())?;
            let (_, response) = decode_response::<ProduceResponse>(frame, head.api_version).ok()?;
            let of_topic =
                response.responses.iter().find(|it| it.name == topic.name && it.topic_id == topic.topic_id)?;
            let result = of_topic.partition_responses.iter().find(|result| result.index == data.index)?;
            (result.error_code == 0).then_some(result.base_offset)
        };
        Some(Self {
            partition: (topic.name.as_str().to_owned(), *topic.topic_id.as_bytes(), data.index),
            acks: request.acks,
            batch: data.records.clone()?,
            offset: offset(),
        })
    }
}

/// What the Produce requests of a diagram have sent and written so far.
#[derive(Default)]
struct Writes {
    /// The batches whose producer has had no acknowledgement, and where a broker has written them nevertheless.
    unacknowledged: BTreeMap<(PartitionKey, Bytes), Option<i64>>,
    logs: BTreeMap<PartitionKey, Vec<AppendedBatch>>,
}

impl Writes {
    /// Marks a retry, and adds the effect on the log. Other requests than Produce stay as they are.
    fn annotate(&mut self, request: &mut Arrow, recorded: &Recorded) {
        let Some(Produced { partition, batch, offset, acks }) = Produced::of(recorded) else { return };
        let key = (partition.clone(), batch.clone());
        let earlier_attempt = self.unacknowledged.remove(&key);
        let earlier_offset = earlier_attempt.flatten();
        request.is_retry = earlier_attempt.is_some();
        let is_acknowledged = acks == 0 || (recorded.response.is_some() && offset.is_some());
        if !is_acknowledged {
            self.unacknowledged.insert(key, offset.or(earlier_offset));
        }

        let (Some(offset), Ok(batch)) = (offset, BatchView::parse(&batch)) else { return };
        let log = self.logs.entry(partition).or_default();
        let is_new = earlier_offset != Some(offset);
        if is_new {
            log.push(AppendedBatch { offset, text: batch_text(&batch), is_duplicate: earlier_offset.is_some() });
        }
        request.append = Some(Append { is_new, batches: log[log.len().saturating_sub(SHOWN_BATCHES)..].to_vec() });
    }
}
