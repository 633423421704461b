//! The five APIs of the share coordinator, in one form. Each applies an operation to partitions of a share group, and
//! its messages carry some fields of a [`ShareState`] for each partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, EncodeError, Frame};
use shore_wire::records::modern_group::by_topic;
use shore_wire::records::share::{ShareKey, ShareState, StateBatch};
use shore_wire::{message, messages as wire};

use crate::channels::{Destination, Lane, Outgoing};
use crate::outgoing::{Purpose, decode};
use crate::protocol::{ResponseError, from_wire, text, to_wire};
use crate::replica::PartitionId;
use crate::request::{RequestContext, RequestId};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Initialize,
    /// Also fences the earlier leaders of the partition.
    Read,
    Write,
    Delete,
    Summarize,
}

#[derive(Clone, Debug)]
pub struct StateRequest {
    pub operation: Operation,
    pub group: Arc<str>,
    pub partitions: BTreeMap<PartitionId, ShareState>,
}

pub type StateResults = BTreeMap<PartitionId, Result<ShareState, ResponseError>>;

/// A request that a part of this broker has for the share coordinators of its partitions.
#[derive(Clone, Debug)]
pub struct Job {
    pub requester: Requester,
    pub request: StateRequest,
}

/// The part of the broker that receives the results of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    /// The leader's copy of the state, with the number that it got when it was loaded.
    Partition { ticket: u64 },
    /// A state change of the group coordinator.
    Group { ticket: u64 },
    /// The group at `index` of a DescribeShareGroupOffsets request.
    Description { request: RequestId, index: usize },
}

pub fn share_key(group: &Arc<str>, id: PartitionId) -> ShareKey {
    ShareKey { group_id: group.clone(), topic_id: id.topic, partition: id.partition }
}

pub fn is_share_member_id(id: &str) -> bool {
    (1..=36).contains(&id.encode_utf16().count())
}

impl Operation {
    fn error_message(self, error: &ResponseError) -> wire::StrBytes {
        if !matches!(error.code, ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress) {
            return error.text();
        }
        let action = match self {
            Self::Initialize => "initialize share group state",
            Self::Read => "read share group state",
            Self::Write => "write share group state",
            Self::Delete => "delete share group state",
            Self::Summarize => "read share group state summary",
        };
        format!("Unable to {action}: {}", error.text()).into()
    }
}

/// Copies the listed fields between a `ShareState` and a message, which use the same names.
macro_rules! copy_state {
    ($to:ident = $from:ident, [$($field:ident),* $(; $batches:ident)?], $Batch:path) => {
        $($to.$field = $from.$field;)*
        $(for batch in &$from.$batches {
            $to.$batches.push(message!($Batch {
                first_offset: batch.first_offset,
                last_offset: batch.last_offset,
                delivery_state: batch.delivery_state,
                delivery_count: batch.delivery_count,
            }));
        })?
    };
}

macro_rules! apis {
    ($($operation:ident, version $version:literal:
        $request:ident::{$Request:ident, $Topic:ident} $request_fields:tt
        $response:ident::{$Response:ident, $TopicResult:ident} $response_fields:tt
    )*) => {
        #[allow(unused_mut, unused_variables, clippy::field_reassign_with_default, reason = "the APIs differ")]
        impl Operation {
            /// As in Kafka, a request with an empty topic or group id counts as empty.
            pub fn decode_request(self, ctx: &RequestContext, body: Bytes) -> Result<StateRequest, DecodeError> {
                match self {$(Self::$operation => {
                    let request: wire::$Request = ctx.decode(body)?;
                    let has_empty_topic = request.topics.iter().any(|it| it.partitions.is_empty());
                    let is_empty = request.group_id.is_empty() || has_empty_topic;
                    let mut partitions = BTreeMap::new();
                    for topic in request.topics.iter().filter(|_| !is_empty) {
                        for data in &topic.partitions {
                            let mut state = ShareState::default();
                            copy_state!(state = data, $request_fields, StateBatch);
                            partitions.insert((from_wire(topic.topic_id), data.partition).into(), state);
                        }
                    }
                    Ok(StateRequest { operation: self, group: request.group_id.as_str().into(), partitions })
                })*}
            }

            /// A request from this node to the share coordinator `to`.
            pub fn outgoing(self, request: &StateRequest, from: i32, to: i32, deadline: Instant) -> Outgoing<Purpose> {
                let route = (Destination::Node(to), Lane::ShareState);
                match self {$(Self::$operation => {
                    let partitions = request.partitions.iter().map(|(id, state)| {
                        let mut data = message!(wire::$request::PartitionData { partition: id.partition });
                        copy_state!(data = state, $request_fields, wire::$request::StateBatch);
                        (id.topic, data)
                    });
                    let topic = |(id, partitions)|
                        message!(wire::$request::$Topic { topic_id: to_wire(id), partitions });
                    let topics = by_topic(partitions).into_iter().map(topic).collect();
                    let request = message!(wire::$Request { group_id: text(&request.group), topics });
                    Outgoing::new(from, route, $version, &request, deadline, Purpose::ShareState { coordinator: to })
                })*}
            }

            pub fn encode_response(
                self,
                results: &StateResults,
                correlation_id: i32,
                version: i16,
            ) -> Result<Frame, EncodeError> {
                match self {$(Self::$operation => {
                    let partitions = results.iter().map(|(id, result)| {
                        let mut data = message!(wire::$response::PartitionResult { partition: id.partition });
                        match result {
                            Ok(state) => {
                                copy_state!(data = state, $response_fields, wire::$response::StateBatch);
                            }
                            Err(error) => {
                                data.error_code = error.code.code();
                                data.error_message = Some(self.error_message(error));
                            }
                        }
                        (id.topic, data)
                    });
                    let topic = |(id, partitions)| {
                        message!(wire::$response::$TopicResult { topic_id: to_wire(id), partitions })
                    };
                    let results = by_topic(partitions).into_iter().map(topic).collect();
                    frame::encode_response(correlation_id, version, &message!(wire::$Response { results }))
                })*}
            }

            /// A lost or unreadable response has no results.
            pub fn decode_response(self, frame: Option<Bytes>) -> StateResults {
                let mut results = StateResults::new();
                match self {$(Self::$operation => {
                    for topic in decode::<wire::$Response>($version, frame).unwrap_or_default().results {
                        for data in topic.partitions {
                            let mut state = ShareState::default();
                            copy_state!(state = data, $response_fields, StateBatch);
                            let code = ErrorCode::from_code(data.error_code).unwrap_or(ErrorCode::UnknownServerError);
                            let error = ResponseError { code, message: data.error_message };
                            let result = if code.is_error() { Err(error) } else { Ok(state) };
                            results.insert((from_wire(topic.topic_id), data.partition).into(), result);
                        }
                    }
                })*}
                results
            }
        }
    };
}

apis! {
    Initialize, version 0:
        initialize_share_group_state_request::{InitializeShareGroupStateRequest, InitializeStateData}
            [state_epoch, start_offset]
        initialize_share_group_state_response::{InitializeShareGroupStateResponse, InitializeStateResult} []
    Read, version 0:
        read_share_group_state_request::{ReadShareGroupStateRequest, ReadStateData} [leader_epoch]
        read_share_group_state_response::{ReadShareGroupStateResponse, ReadStateResult}
            [state_epoch, start_offset; state_batches]
    Write, version 1:
        write_share_group_state_request::{WriteShareGroupStateRequest, WriteStateData}
            [state_epoch, leader_epoch, start_offset, delivery_complete_count; state_batches]
        write_share_group_state_response::{WriteShareGroupStateResponse, WriteStateResult} []
    Delete, version 0:
        delete_share_group_state_request::{DeleteShareGroupStateRequest, DeleteStateData} []
        delete_share_group_state_response::{DeleteShareGroupStateResponse, DeleteStateResult} []
    Summarize, version 1:
        read_share_group_state_summary_request::{ReadShareGroupStateSummaryRequest, ReadStateSummaryData} []
        read_share_group_state_summary_response::{ReadShareGroupStateSummaryResponse, ReadStateSummaryResult}
            [state_epoch, leader_epoch, start_offset, delivery_complete_count]
}
