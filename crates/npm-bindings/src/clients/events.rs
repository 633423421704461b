//! The events that clients emit to JavaScript.

use serde::Serialize;
use serde_bytes::ByteBuf;
use shore_base::WallTime;
use shore_client::{
    ClientError, ConsumerEvent, NetworkReport, ProducerEvent, ReportKind, RequestInfo, SendId, TopicPartition,
};
use shore_sim::ProgramEvent;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::StrBytes;
use tsify::Tsify;

use super::JsTopicPartition;
use super::admin_results::{AdminCallResult, convert_response};
use super::producer::TRANSACTION_CALL;

#[derive(Serialize, Tsify)]
#[serde(untagged)]
pub enum ClientEvent {
    /// Every send has this event. It has no `type`, because decoding a string costs more than all other fields.
    Completion(#[tsify(type = "Completion & { type?: undefined }")] Completion),
    Notification(Notification),
}

/// The result of the call with the id `call`.
#[derive(Serialize, Tsify)]
#[tsify(missing_as_null)]
pub struct Completion {
    call: f64,
    result: CallResult,
    error: Option<Failure>,
}

#[derive(Serialize, Tsify)]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
#[tsify(missing_as_null)]
pub enum Notification {
    HasRecords,
    /// A login waits for `provideToken`.
    NeedsToken,
    NeedsProtocols,
    NeedsAssignment {
        generation: i32,
        protocol: String,
        members: Vec<(String, ByteBuf)>,
    },
    Assigned {
        generation: i32,
        member_id: String,
        leader_id: String,
        protocol: String,
        partitions: Vec<JsTopicPartition>,
    },
    /// The member waits for `confirmRevocation`.
    Revoking {
        partitions: Vec<JsTopicPartition>,
    },
    Lost {
        partitions: Vec<JsTopicPartition>,
    },
    /// The consumer starts at `offset`, which is the group's committed offset or else that of its reset policy.
    StartsAt {
        partition: JsTopicPartition,
        offset: f64,
        is_committed: bool,
    },
    /// The consumer has neither a committed offset nor a reset policy.
    NoOffset {
        partition: JsTopicPartition,
    },
    /// The result of the oldest pending commit.
    Committed {
        error: Option<Failure>,
    },
    Failed {
        error: Failure,
    },
    RequestSent {
        request: SentRequest,
    },
    RequestCompleted {
        request: SentRequest,
        size: u32,
    },
    RequestTimedOut {
        request: SentRequest,
    },
    QueueSize {
        broker: String,
        size: u32,
    },
    Unreachable {
        broker: String,
    },
    Closed,
}

#[derive(Serialize, Tsify)]
#[serde(untagged)]
#[tsify(missing_as_null)]
pub enum CallResult {
    Nothing,
    /// The partition, base offset, log append time and log start offset of a batch, also of a failed one. Then the ids
    /// of its records, as pairs of a first id and a count.
    Batch(Vec<f64>),
    Admin(AdminCallResult),
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct SentRequest {
    node_id: Option<i32>,
    broker: String,
    api_key: i16,
    api_name: &'static str,
    api_version: i16,
    correlation_id: i32,
    sent_at: f64,
}

impl ClientEvent {
    /// Converts an event, unless JavaScript does not need it. `start` is the wall clock at the start of the world.
    pub fn of(event: ProgramEvent, start: WallTime) -> Option<Self> {
        Some(match event {
            ProgramEvent::Producer(event) => Self::from_producer_event(event)?,
            ProgramEvent::Consumer(event) => Self::Notification(Notification::from_consumer_event(event)?),
            ProgramEvent::Admin(event) => {
                Self::completion(event.call.0 as f64, event.result.and_then(convert_response).map(CallResult::Admin))
            }
            ProgramEvent::Network(report) => Self::Notification(Notification::from_report(report, start)),
            ProgramEvent::HasRecords => Self::Notification(Notification::HasRecords),
            ProgramEvent::Closed => Self::Notification(Notification::Closed),
        })
    }

    fn from_producer_event(event: ProducerEvent) -> Option<Self> {
        Some(match event {
            ProducerEvent::Progress(_) => return None,
            ProducerEvent::Delivered { partition, base_offset, log_append_time, log_start_offset, records, .. } => {
                let numbers = [partition.into(), base_offset, log_append_time, log_start_offset];
                Self::finished_batch(numbers, &records, None)
            }
            ProducerEvent::Failed { partition, error, records, .. } => {
                Self::finished_batch([partition.into(), -1, -1, -1], &records, Some(error))
            }
            ProducerEvent::Transaction { result, .. } => {
                Self::completion(TRANSACTION_CALL, result.map(|()| CallResult::Nothing))
            }
        })
    }

    fn finished_batch(numbers: [i64; 4], records: &[SendId], error: Option<ClientError>) -> Self {
        let ranges = records.chunk_by(|one, next| one.0 + 1 == next.0);
        let ids = ranges.flat_map(|range| [range[0].0 as f64, range.len() as f64]);
        let result = CallResult::Batch(numbers.into_iter().map(|number| number as f64).chain(ids).collect());
        Self::Completion(Completion { call: records[0].0 as f64, result, error: error.map(Failure::from) })
    }

    fn completion(call: f64, result: Result<CallResult, ClientError>) -> Self {
        Self::Completion(match result {
            Ok(result) => Completion { call, result, error: None },
            Err(error) => Completion { call, result: CallResult::Nothing, error: Some(error.into()) },
        })
    }
}

impl Notification {
    fn from_consumer_event(event: ConsumerEvent) -> Option<Self> {
        let convert = |partitions: Vec<TopicPartition>| partitions.into_iter().map(JsTopicPartition::from).collect();
        Some(match event {
            ConsumerEvent::NeedsProtocols => Self::NeedsProtocols,
            ConsumerEvent::NeedsAssignment { generation, protocol, members } => {
                let members = members.into_iter().map(|(id, metadata)| (id, ByteBuf::from(metadata))).collect();
                Self::NeedsAssignment { generation, protocol, members }
            }
            ConsumerEvent::Assigned { generation, member_id, leader_id, protocol, partitions } => {
                Self::Assigned { generation, member_id, leader_id, protocol, partitions: convert(partitions) }
            }
            ConsumerEvent::Revoking { partitions } => Self::Revoking { partitions: convert(partitions) },
            ConsumerEvent::Lost { partitions } => Self::Lost { partitions: convert(partitions) },
            ConsumerEvent::Positioned { tp, offset, committed } => {
                Self::StartsAt { partition: tp.into(), offset: offset as f64, is_committed: committed }
            }
            ConsumerEvent::NoOffset { tp } => Self::NoOffset { partition: tp.into() },
            ConsumerEvent::Committed { .. } => Self::Committed { error: None },
            ConsumerEvent::CommitFailed { error } => Self::Committed { error: Some(error.into()) },
            ConsumerEvent::Failed { error, .. } => Self::Failed { error: error.into() },
            ConsumerEvent::Revoked { .. } => return None,
        })
    }

    fn from_report(NetworkReport { node, address: broker, kind }: NetworkReport, start: WallTime) -> Self {
        let describe = |request: RequestInfo| SentRequest {
            node_id: node,
            broker: broker.clone(),
            api_key: request.api_key,
            api_name: ApiKey::from_key(request.api_key).map_or("", ApiKey::name),
            api_version: request.version,
            correlation_id: request.correlation_id,
            sent_at: start.at(request.sent_at).as_millis() as f64,
        };
        match kind {
            ReportKind::Sent(request) => Self::RequestSent { request: describe(request) },
            ReportKind::Completed { request, size } => Self::RequestCompleted { request: describe(request), size },
            ReportKind::TimedOut(request) => Self::RequestTimedOut { request: describe(request) },
            ReportKind::QueueSize(size) => Self::QueueSize { broker, size },
            ReportKind::Unreachable => Self::Unreachable { broker },
            ReportKind::NeedsCredentials => Self::NeedsToken,
        }
    }
}

#[derive(Clone, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Failure {
    /// Only an error from a broker has a code.
    code: Option<i16>,
    #[serde(rename = "type")]
    name: Option<&'static str>,
    message: String,
    is_retriable: bool,
}

impl Failure {
    /// The failure for an error code, with the broker's message if there is one. `None` for the code 0.
    pub fn from_code(code: i16, message: Option<&StrBytes>) -> Option<Self> {
        (code != 0).then(|| {
            let failure = Self::from(ClientError::from_code(code));
            Self { message: message.map_or(failure.message, ToString::to_string), ..failure }
        })
    }

    pub fn without_code(message: String) -> Self {
        Self { code: None, name: None, message, is_retriable: false }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let code = error.code();
        // The broker's own message says why a login has failed.
        let is_login = matches!(error, ClientError::Authentication { .. });
        Self {
            code: code.map(ErrorCode::code),
            name: code.map(ErrorCode::name),
            message: code.filter(|_| !is_login).map_or_else(|| error.to_string(), |code| code.message().to_owned()),
            is_retriable: code.map_or(matches!(error, ClientError::Timeout(_)), ErrorCode::is_retriable),
        }
    }
}
