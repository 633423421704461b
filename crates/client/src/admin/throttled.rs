//! Retries after THROTTLING_QUOTA_EXCEEDED. As in Java, a retry has only the topics that the quota has refused, because
//! the others have already been changed.

use core::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::Collect;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::*;

use super::requests::{AnyRequest, Response};

pub(super) const THROTTLED: i16 = ErrorCode::ThrottlingQuotaExceeded.code();

/// The request for the refused topics. `None` if there are none.
pub(super) fn refused_part(request: &dyn AnyRequest, response: &Response) -> Option<Arc<dyn AnyRequest>> {
    let refused = response.outcomes.iter().filter(|outcome| outcome.code == THROTTLED);
    let refused: BTreeSet<&str> = refused.map(|outcome| outcome.name.as_str()).collect_set();
    macro_rules! retain {
        ($Request:ty, $topics:ident $(. $name:ident)?) => {{
            let mut request = (request as &dyn Any).downcast_ref::<$Request>()?.clone();
            request.$topics.retain(|topic| refused.contains(topic$(.$name)?.as_str()));
            Some(Arc::new(request))
        }};
    }
    match response.api {
        _ if refused.is_empty() => None,
        ApiKey::CreateTopics => retain!(CreateTopicsRequest, topics.name),
        ApiKey::CreatePartitions => retain!(CreatePartitionsRequest, topics.name),
        ApiKey::DeleteTopics => retain!(DeleteTopicsRequest, topic_names),
        _ => None,
    }
}

/// Replaces the refused topics of a response with the results of their retry.
pub(super) fn merge(earlier: Response, retry: Response) -> Response {
    macro_rules! merge {
        ($Request:ty, $Response:ty, $topics:ident) => {{
            let mut message: $Response = retry.into_message();
            let mut topics = earlier.into_message::<$Response>().$topics;
            topics.retain(|topic| topic.error_code != THROTTLED);
            topics.append(&mut message.$topics);
            message.$topics = topics;
            Response::new::<$Request>(message)
        }};
    }
    match retry.api {
        ApiKey::CreateTopics => merge!(CreateTopicsRequest, CreateTopicsResponse, topics),
        ApiKey::CreatePartitions => merge!(CreatePartitionsRequest, CreatePartitionsResponse, results),
        ApiKey::DeleteTopics => merge!(DeleteTopicsRequest, DeleteTopicsResponse, responses),
        _ => retry,
    }
}
