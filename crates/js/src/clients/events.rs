//! The events that clients have for their program.

use serde::Serialize;
use serde_bytes::ByteBuf;
use shore_base::Wall;
use shore_client::{ClientError, ConsumerEvent, ProducerEvent, Report, ReportKind, RequestInfo};
use shore_sim::ProgramEvent;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::StrBytes;
use wasm_bindgen::prelude::*;

use super::Place;
use super::admin::{Results, results};
use super::producer::TRANSACTION_CALL;

#[wasm_bindgen(typescript_custom_section)]
const EVENTS: &str = "
export type ClientEvent =
    | { readonly type?: undefined; readonly call: number; readonly result: unknown; readonly error: Failure | null }
    | { readonly type: 'hasRecords' | 'needsProtocols' | 'closed' }
    | { readonly type: 'needsAssignment'; readonly generation: number; readonly protocol: string; readonly members: readonly [string, Uint8Array][] }
    | { readonly type: 'assigned'; readonly generation: number; readonly memberId: string; readonly leaderId: string; readonly protocol: string; readonly partitions: readonly Place[] }
    /** Answers the oldest commit. */
    | { readonly type: 'committed'; readonly error: Failure | null }
    | { readonly type: 'failed'; readonly error: Failure }
    | { readonly type: 'requestSent' | 'requestTimedOut'; readonly request: SentRequest }
    | { readonly type: 'requestCompleted'; readonly request: SentRequest; readonly size: number }
    | { readonly type: 'queueSize'; readonly broker: string; readonly size: number }
    | { readonly type: 'unreachable'; readonly broker: string };

export interface SentRequest {
    readonly nodeId: number | null;
    readonly broker: string;
    readonly apiKey: number;
    readonly apiName: string;
    readonly apiVersion: number;
    readonly correlationId: number;
    readonly sentAt: number;
}

/** An error of a broker has a code. */
export interface Failure {
    readonly code: number | null;
    readonly type: string | null;
    readonly message: string;
    readonly isRetriable: boolean;
}
";

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ClientEvent {
    HasRecords,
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
        partitions: Vec<Place>,
    },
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
    /// Each send has this event. It has no `type`, because decoding a string costs more than all other fields.
    #[serde(untagged)]
    Answered {
        call: f64,
        result: Answer,
        error: Option<Failure>,
    },
}

#[derive(Serialize)]
#[serde(untagged)]
pub enum Answer {
    Nothing,
    /// The partition, base offset, log append time and log start offset of a batch.
    Sent([f64; 4]),
    Admin(Results),
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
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
    /// `None` if the program has no use for the event. `start` is the wall clock at the start of the world.
    pub fn of(event: ProgramEvent, start: Wall) -> Option<Self> {
        Some(match event {
            ProgramEvent::Producer(event) => Self::of_producer(event),
            ProgramEvent::Consumer(event) => Self::of_consumer(event)?,
            ProgramEvent::Admin(event) => {
                Self::answer(event.call.0 as f64, event.result.map(results).map(Answer::Admin))
            }
            ProgramEvent::Network(report) => Self::of_report(report, start),
            ProgramEvent::HasRecords => Self::HasRecords,
            ProgramEvent::Closed => Self::Closed,
        })
    }

    fn of_producer(event: ProducerEvent) -> Self {
        match event {
            ProducerEvent::Delivered { partition, base_offset, log_append_time, log_start_offset, records, .. } => {
                let numbers = [partition.into(), base_offset, log_append_time, log_start_offset];
                Self::answer(records[0].0 as f64, Ok(Answer::Sent(numbers.map(|number| number as f64))))
            }
            ProducerEvent::Failed { error, records, .. } => Self::answer(records[0].0 as f64, Err(error)),
            ProducerEvent::Transaction { result, .. } => {
                Self::answer(TRANSACTION_CALL, result.map(|()| Answer::Nothing))
            }
        }
    }

    fn of_consumer(event: ConsumerEvent) -> Option<Self> {
        Some(match event {
            ConsumerEvent::NeedsProtocols => Self::NeedsProtocols,
            ConsumerEvent::NeedsAssignment { generation, protocol, members } => {
                let members = members.into_iter().map(|(id, metadata)| (id, ByteBuf::from(metadata))).collect();
                Self::NeedsAssignment { generation, protocol, members }
            }
            ConsumerEvent::Assigned { generation, member_id, leader_id, protocol, partitions } => {
                let partitions = partitions.into_iter().map(Place::from).collect();
                Self::Assigned { generation, member_id, leader_id, protocol, partitions }
            }
            ConsumerEvent::Committed { .. } => Self::Committed { error: None },
            ConsumerEvent::CommitFailed { error } => Self::Committed { error: Some(error.into()) },
            ConsumerEvent::Failed { error, .. } => Self::Failed { error: error.into() },
            ConsumerEvent::Revoked { .. }
            | ConsumerEvent::Lost { .. }
            | ConsumerEvent::Positioned { .. }
            | ConsumerEvent::NoOffset { .. } => return None,
        })
    }

    fn of_report(Report { node, address: broker, kind }: Report, start: Wall) -> Self {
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
        }
    }

    fn answer(call: f64, result: Result<Answer, ClientError>) -> Self {
        match result {
            Ok(result) => Self::Answered { call, result, error: None },
            Err(error) => Self::Answered { call, result: Answer::Nothing, error: Some(error.into()) },
        }
    }
}

#[derive(Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Failure {
    code: Option<i16>,
    #[serde(rename = "type")]
    name: Option<&'static str>,
    message: String,
    is_retriable: bool,
}

impl Failure {
    /// The failure for an error code, with the broker's message if there is one. `None` for the code 0.
    pub fn of_code(code: i16, message: Option<&StrBytes>) -> Option<Self> {
        (code != 0).then(|| {
            let failure = Self::from(ClientError::from_code(code));
            Self { message: message.map_or(failure.message, ToString::to_string), ..failure }
        })
    }

    pub fn refusal(message: String) -> Self {
        Self { code: None, name: None, message, is_retriable: false }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let code = error.code();
        Self {
            code: code.map(ErrorCode::code),
            name: code.map(ErrorCode::name),
            message: code.map_or_else(|| error.to_string(), |code| code.message().to_owned()),
            is_retriable: code.map_or(matches!(error, ClientError::Timeout(_)), ErrorCode::is_retriable),
        }
    }
}
