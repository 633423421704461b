//! The permissions that the tables of APIs state, and the check of those that a whole request needs.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{KafkaRequest, KafkaResponse, RequestResponsePair};
use shore_wire::security::acl::CLUSTER_NAME;

use super::authorizer::{Access, Operation, Resource, ResourceType};

/// The authorization of an API.
#[derive(Clone, Copy)]
pub(crate) struct Requirements {
    /// What the whole request needs. The table checks this before the handler runs.
    whole: &'static [(Operation, ResourceType)],
    check: CheckFn,
    /// Describes what the handler checks.
    parts: &'static str,
}

type CheckFn = fn(&Requirements, &mut Access, i16, i32, Bytes) -> Result<Option<Frame>, DecodeError>;

/// A request that can be denied as a whole.
pub(crate) trait Deniable: KafkaRequest + RequestResponsePair<Response: KafkaResponse> {
    /// The name of the request's resource of this type.
    fn resource_name(&self, _: ResourceType) -> &str {
        CLUSTER_NAME
    }

    fn denial(&self, denied: &Denied) -> Self::Response;
}

pub(crate) struct Denied {
    pub version: i16,
    pub error: ErrorCode,
    /// For the responses in which Kafka names the missing permission.
    pub message: String,
}

/// Every client may send the request.
pub(crate) const OPEN: Requirements = Requirements { whole: &[], check: |_, _, _, _, _| Ok(None), parts: "" };

/// The whole request needs these permissions, in this order.
pub(crate) const fn requires<M: Deniable>(whole: &'static [(Operation, ResourceType)]) -> Requirements {
    Requirements { whole, check: check::<M>, parts: "" }
}

impl Requirements {
    /// Adds the description of the handler's own checks.
    pub const fn and(self, parts: &'static str) -> Self {
        Self { parts, ..self }
    }

    /// Returns the response if the whole request is denied.
    pub fn check(
        &self,
        access: &mut Access,
        version: i16,
        correlation_id: i32,
        body: &Bytes,
    ) -> Result<Option<Frame>, DecodeError> {
        if access.is_unchecked() || self.whole.is_empty() {
            return Ok(None);
        }
        (self.check)(self, access, version, correlation_id, body.clone())
    }

    /// The text for docs/reference/apis.md.
    pub fn describe(&self) -> String {
        let describe = |(operation, resource_type): &(Operation, ResourceType)| {
            format!("{operation} on the {}", resource_type.name().to_ascii_lowercase().replace('_', " "))
        };
        let parts = (!self.parts.is_empty()).then(|| self.parts.to_owned());
        let all: Vec<String> = self.whole.iter().map(describe).chain(parts).collect();
        if all.is_empty() { "nothing".to_owned() } else { all.join("; ") }
    }

    fn find_denial<'a>(
        &self,
        access: &mut Access,
        version: i16,
        name_of: &dyn Fn(ResourceType) -> &'a str,
    ) -> Option<Denied> {
        self.whole.iter().find_map(|&(operation, resource_type)| {
            let error = access.check(operation, Resource(resource_type, name_of(resource_type))).err()?;
            Some(Denied { version, error, message: format!("Request needs {operation} permission.") })
        })
    }
}

fn check<M: Deniable>(
    requirements: &Requirements,
    access: &mut Access,
    version: i16,
    correlation_id: i32,
    body: Bytes,
) -> Result<Option<Frame>, DecodeError> {
    let request: M = frame::decode_request(body, version)?;
    let denied = requirements.find_denial(access, version, &|resource_type| request.resource_name(resource_type));
    let encode = |denied| frame::encode_response(correlation_id, version, &request.denial(&denied));
    Ok(denied.map(|denied| encode(denied).expect("a denial fits the version of its request")))
}
