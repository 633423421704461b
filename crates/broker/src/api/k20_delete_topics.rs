//! DeleteTopics (key 20): the broker forwards the request to the controller, unless `delete.topic.enable` is false.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::delete_topics_response::DeletableTopicResult;
use shore_wire::messages::{DeleteTopicsRequest, DeleteTopicsResponse};

use super::forwarding::Forwarder;
use crate::env::Env;
use crate::protocol::text;
use crate::request::{RequestContext, Served};

pub(crate) fn handle(
    env: &mut Env,
    forwarder: &mut Forwarder,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DeleteTopicsRequest = ctx.decode(body.clone())?;
    if env.settings.flag("delete.topic.enable") {
        return Ok(forwarder.forward(env, &ctx, &body));
    }
    let error = if ctx.api_version < 3 { ErrorCode::InvalidRequest } else { ErrorCode::TopicDeletionDisabled };
    let refuse = |name: Option<&str>, id| {
        let mut result = DeletableTopicResult::default();
        result.name = name.map(text);
        if ctx.api_version >= 6 {
            result.topic_id = id;
        }
        result.error_code = error.code();
        if ctx.api_version >= 5 {
            result.error_message = Some(text(error.message()));
        }
        result
    };
    let mut response = DeleteTopicsResponse::default();
    let names = request.topic_names.iter().map(|name| refuse(Some(name.as_str()), Default::default()));
    let topics =
        request.topics.iter().map(|topic| refuse(topic.name.as_ref().map(|name| name.as_str()), topic.topic_id));
    response.responses = names.chain(topics).collect();
    Ok(Served::Response(ctx.encode_response(&response)))
}
