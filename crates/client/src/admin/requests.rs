//! The APIs that the admin client can call, and where their responses have error codes.

use core::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::*;

use super::Purpose;
use crate::error::ClientError;
use crate::network::{Network, Target, decode};

/// A request that the admin client can send.
pub trait AdminRequest: RequestResponsePair<Response: Clone + Send + Sync + 'static> + Send + Sync + 'static {
    /// The newest version to send. Newer versions of some APIs identify topics or groups in another way.
    const MAX_VERSION: i16 = i16::MAX;

    /// Collects all error codes of a response, including 0.
    fn outcomes(response: &Self::Response) -> Vec<Outcome>;

    /// Whether to send the request again after this error. A request for a leader retries all retriable errors.
    fn is_temporary(&self, code: ErrorCode) -> bool {
        use ErrorCode::*;
        matches!(
            code,
            NotController
                | NotCoordinator
                | CoordinatorNotAvailable
                | CoordinatorLoadInProgress
                | ConcurrentTransactions
        )
    }
}

/// The response to a call.
#[derive(Clone, Debug)]
pub struct Response {
    /// Determines the type of the message.
    pub api: ApiKey,
    /// All error codes of the response, including 0, in their order.
    pub outcomes: Vec<Outcome>,
    message: Arc<dyn Any + Send + Sync>,
}

/// The error code for a whole request, or for one of its topics, partitions or groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Empty for the whole request.
    pub name: String,
    /// `None` unless the code is for one partition.
    pub partition: Option<i32>,
    /// 0 means success.
    pub code: i16,
    /// The broker's explanation, which only some APIs have.
    pub message: Option<String>,
}

impl Response {
    pub(super) fn new<R: AdminRequest>(message: R::Response) -> Self {
        let api = ApiKey::from_key(R::API_KEY.value()).expect("each request has a known API");
        Self { api, outcomes: R::outcomes(&message), message: Arc::new(message) }
    }

    /// The decoded response. Panics if the call had another API.
    pub fn into_message<M: Clone + Send + Sync + 'static>(self) -> M {
        Arc::unwrap_or_clone(self.message.downcast().expect("the response belongs to the request"))
    }

    /// `None` if every part of the request succeeded.
    pub fn first_error(&self) -> Option<&Outcome> {
        self.outcomes.iter().find(|outcome| outcome.code != 0)
    }
}

impl Outcome {
    /// The broker's message, or else Kafka's default message for the code.
    pub fn text(&self) -> &str {
        let default = ErrorCode::from_code(self.code).unwrap_or(ErrorCode::UnknownServerError).message();
        self.message.as_deref().filter(|message| !message.is_empty()).unwrap_or(default)
    }
}

/// Implements [`AdminRequest`]. A line lists the error codes of a response: `[]` is that of the whole request,
/// `[list: name]` those of a list, and `[list: name, list: number]` those of a list of topics with their partitions.
/// `+ error_message` means that the code comes with a message.
macro_rules! requests {
    ($($request:ident: $([$($path:tt)*] $(+ $message:ident)?),* $({ $($item:item)* })?;)*) => {$(
        impl AdminRequest for $request {
            #[allow(clippy::vec_init_then_push, reason = "the number of pushes depends on the response")]
            fn outcomes(response: &Self::Response) -> Vec<Outcome> {
                let mut all = Vec::new();
                $(requests!(@collect all, response, [$($path)*] $($message)?);)*
                all
            }
            $($($item)*)?
        }
    )*};
    (@collect $all:ident, $response:ident, [] $($message:ident)?) => {
        $all.push(requests!(@outcome $response $($message)?))
    };
    (@collect $all:ident, $response:ident, [$list:ident $(: $name:ident)?] $($message:ident)?) => {
        for entry in &$response.$list {
            let name = None$(.or(Option::from(&entry.$name)))?.map_or_else(String::new, StrBytes::to_string);
            $all.push(Outcome { name, ..requests!(@outcome entry $($message)?) });
        }
    };
    (@collect $all:ident, $response:ident, [$topics:ident: $name:ident, $list:ident: $number:ident] $($message:ident)?) => {
        for topic in &$response.$topics {
            for entry in &topic.$list {
                let name = topic.$name.to_string();
                let partition = Some(entry.$number);
                $all.push(Outcome { name, partition, ..requests!(@outcome entry $($message)?) });
            }
        }
    };
    (@outcome $entry:ident $($message:ident)?) => {
        Outcome { code: $entry.error_code, $(message: $entry.$message.as_ref().map(StrBytes::to_string),)? ..Outcome::default() }
    };
}

requests! {
    AddRaftVoterRequest: [] + error_message;
    AlterClientQuotasRequest: [entries] + error_message;
    AlterConfigsRequest: [responses: resource_name] + error_message;
    AlterPartitionReassignmentsRequest: [] + error_message, [responses: name, partitions: partition_index] + error_message;
    AlterShareGroupOffsetsRequest:
        [] + error_message, [responses: topic_name, partitions: partition_index] + error_message;
    AlterUserScramCredentialsRequest: [results: user] + error_message;
    ApiVersionsRequest: [] { const MAX_VERSION: i16 = 4; };
    ConsumerGroupDescribeRequest: [groups: group_id] + error_message;
    CreateAclsRequest: [results] + error_message;
    CreatePartitionsRequest: [results: name] + error_message;
    CreateTopicsRequest: [topics: name] + error_message {
        fn is_temporary(&self, code: ErrorCode) -> bool {
            code.is_retriable()
        }
    };
    DeleteAclsRequest: [filter_results] + error_message;
    DeleteGroupsRequest: [results: group_id];
    DeleteRecordsRequest: [topics: name, partitions: partition_index];
    DeleteShareGroupOffsetsRequest: [] + error_message, [responses: topic_name] + error_message;
    DeleteTopicsRequest: [responses: name] + error_message { const MAX_VERSION: i16 = 5; };
    DescribeAclsRequest: [] + error_message;
    DescribeClientQuotasRequest: [] + error_message;
    DescribeClusterRequest: [] + error_message;
    DescribeConfigsRequest: [results: resource_name] + error_message;
    DescribeGroupsRequest: [groups: group_id] + error_message;
    DescribeLogDirsRequest: [];
    DescribeProducersRequest: [topics: name, partitions: partition_index] + error_message;
    DescribeQuorumRequest: [] + error_message, [topics: topic_name, partitions: partition_index] + error_message;
    DescribeShareGroupOffsetsRequest: [groups: group_id] + error_message;
    DescribeTopicPartitionsRequest: [topics: name];
    DescribeTransactionsRequest: [transaction_states: transactional_id];
    DescribeUserScramCredentialsRequest: [] + error_message, [results: user] + error_message;
    ElectLeadersRequest: [], [replica_election_results: topic, partition_result: partition_id] + error_message;
    FetchRequest: [], [responses: topic, partitions: partition_index] { const MAX_VERSION: i16 = 12; };
    FindCoordinatorRequest: [] + error_message { const MAX_VERSION: i16 = 3; };
    IncrementalAlterConfigsRequest: [responses: resource_name] + error_message;
    InitProducerIdRequest: [] { const MAX_VERSION: i16 = 5; };
    ProduceRequest: [responses: name, partition_responses: index] { const MAX_VERSION: i16 = 11; };
    LeaveGroupRequest: [];
    ShareGroupHeartbeatRequest: [];
    ListConfigResourcesRequest: [];
    ListGroupsRequest: [];
    ListOffsetsRequest: [topics: name, partitions: partition_index];
    ListPartitionReassignmentsRequest: [] + error_message;
    ListTransactionsRequest: [];
    MetadataRequest: [topics: name] {
        fn is_temporary(&self, code: ErrorCode) -> bool {
            code.is_retriable() && (code != ErrorCode::UnknownTopicOrPartition || self.allow_auto_topic_creation)
        }
    };
    OffsetCommitRequest: [topics: name, partitions: partition_index] { const MAX_VERSION: i16 = 9; };
    OffsetDeleteRequest: [], [topics: name, partitions: partition_index];
    OffsetFetchRequest: [], [topics: name, partitions: partition_index] { const MAX_VERSION: i16 = 7; };
    RemoveRaftVoterRequest: [] + error_message;
    ShareGroupDescribeRequest: [groups: group_id] + error_message;
    UnregisterBrokerRequest: [] + error_message;
    UpdateFeaturesRequest: [] + error_message, [results: feature] + error_message;
}

impl AdminRequest for WriteTxnMarkersRequest {
    fn outcomes(response: &WriteTxnMarkersResponse) -> Vec<Outcome> {
        let mut all = Vec::new();
        for marker in &response.markers {
            requests!(@collect all, marker, [topics: name, partitions: partition_index]);
        }
        all
    }
}

/// An [`AdminRequest`] without its type.
pub(super) trait AnyRequest: Any + Send + Sync {
    fn send(&self, network: &mut Network<Purpose>, now: Instant, to: Target, why: Purpose) -> Result<(), ClientError>;
    fn decode(&self, version: i16, frame: Bytes) -> Result<Response, ClientError>;
    fn is_temporary(&self, code: ErrorCode) -> bool;
}

impl<R: AdminRequest> AnyRequest for R {
    fn send(&self, network: &mut Network<Purpose>, now: Instant, to: Target, why: Purpose) -> Result<(), ClientError> {
        let version = network.version::<R>(to, R::MAX_VERSION).ok_or(ClientError::Unsupported(R::NAME))?;
        network.send(now, to, version, self, why)
    }

    fn decode(&self, version: i16, frame: Bytes) -> Result<Response, ClientError> {
        Ok(Response::new::<R>(decode(version, frame)?))
    }

    fn is_temporary(&self, code: ErrorCode) -> bool {
        AdminRequest::is_temporary(self, code)
    }
}
