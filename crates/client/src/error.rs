//! Errors that a client reports to its owner, and which broker error codes are retriable.

use core::fmt;

use shore_wire::error::ErrorCode;
use shore_wire::frame::EncodeError;

/// Why a request or a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientError {
    /// The broker responded with this error.
    Broker(ErrorCode),
    /// An error code that this version does not define.
    UnknownCode(i16),
    /// The timeout expired. The string names the timeout, or what the client waited for.
    Timeout(&'static str),
    /// Client and broker support no common version of this API.
    Unsupported(&'static str),
    /// The protocol cannot carry the request, such as one with a string above 32,767 bytes.
    BadRequest(String),
    /// The version of the request lacks a field that is set.
    LacksField(String),
    /// The response is malformed.
    BadResponse(String),
    /// The owner aborted the transaction.
    Aborted,
    /// A login has failed with this error code, or a TLS handshake without one. Trying again does not help.
    Authentication { code: Option<i16>, message: String },
}

impl ClientError {
    pub const DELIVERY_TIMEOUT: Self = Self::Timeout("delivery.timeout.ms");

    /// The error for a code other than 0.
    pub fn from_code(code: i16) -> Self {
        ErrorCode::from_code(code).map_or(Self::UnknownCode(code), Self::Broker)
    }

    /// The Kafka error code, if a broker has sent one.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Broker(code) => Some(*code),
            Self::Authentication { code, .. } => ErrorCode::from_code((*code)?),
            _ => None,
        }
    }

    /// Whether the client lacks an ACL.
    pub fn is_denial(&self) -> bool {
        use ErrorCode::*;
        matches!(
            self,
            Self::Broker(
                TopicAuthorizationFailed
                    | GroupAuthorizationFailed
                    | ClusterAuthorizationFailed
                    | TransactionalIdAuthorizationFailed
            )
        )
    }
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broker(code) => f.write_str(code.name()),
            Self::UnknownCode(code) => write!(f, "error code {code}"),
            Self::Timeout(what) => write!(f, "timed out: {what}"),
            Self::Unsupported(api) => write!(f, "the client and the broker support no common version of {api}"),
            Self::BadRequest(reason) | Self::LacksField(reason) => {
                write!(f, "the request exceeds a limit of Kafka's protocol: {reason}")
            }
            Self::BadResponse(reason) => write!(f, "malformed response: {reason}"),
            Self::Aborted => f.write_str("the transaction was aborted"),
            Self::Authentication { code: None, message } => write!(f, "SSL handshake failed: {message}"),
            Self::Authentication { message, .. } => f.write_str(message),
        }
    }
}

impl std::error::Error for ClientError {}

impl From<EncodeError> for ClientError {
    fn from(error: EncodeError) -> Self {
        match error {
            EncodeError::FieldNotRepresentable { .. } => Self::LacksField(error.to_string()),
            _ => Self::BadRequest(error.to_string()),
        }
    }
}

/// Whether Kafka's clients retry this error (`RetriableException`).
pub(crate) fn is_retriable(code: i16) -> bool {
    ErrorCode::from_code(code).is_some_and(ErrorCode::is_retriable)
}

/// Whether the error means that the client's metadata is out of date.
pub(crate) fn is_stale_metadata(code: i16) -> bool {
    use ErrorCode::*;
    const STALE: [ErrorCode; 10] = [
        UnknownTopicOrPartition,
        LeaderNotAvailable,
        NotLeaderOrFollower,
        ReplicaNotAvailable,
        KafkaStorageError,
        FencedLeaderEpoch,
        ListenerNotFound,
        UnknownTopicId,
        InconsistentTopicId,
        NetworkException,
    ];
    ErrorCode::from_code(code).is_some_and(|code| STALE.contains(&code))
}

/// Whether the client has to find the coordinator again.
pub(crate) fn is_wrong_coordinator(code: i16) -> bool {
    [ErrorCode::CoordinatorNotAvailable, ErrorCode::NotCoordinator].iter().any(|wrong| wrong.code() == code)
}
