//! What the broker passes to the coordinator along with a request.

use shore_base::Uuid;

use crate::image::MetadataImage;
use crate::request::{RequestContext, RequestId};

/// The client that sent a request, and the version of the request.
#[derive(Clone, Debug)]
pub struct Caller<'a> {
    pub request: RequestId,
    pub version: i16,
    pub client_id: &'a str,
    /// The client's address, such as `127.0.0.1`.
    pub client_host: &'a str,
}

impl<'a> Caller<'a> {
    pub fn of(ctx: &'a RequestContext) -> Self {
        Self { request: ctx.id, version: ctx.api_version, client_id: ctx.client_id(), client_host: &ctx.client_host }
    }
}

/// Looks up topics in the broker's metadata.
pub trait Topics {
    fn topic_id(&self, name: &str) -> Option<Uuid>;
    fn topic_name(&self, id: Uuid) -> Option<&str>;
    fn has_partition(&self, name: &str, partition: i32) -> bool;
}

impl Topics for MetadataImage {
    fn topic_id(&self, name: &str) -> Option<Uuid> {
        Self::topic_id(self, name)
    }

    fn topic_name(&self, id: Uuid) -> Option<&str> {
        self.topics.get(&id).map(|topic| &*topic.name)
    }

    fn has_partition(&self, name: &str, partition: i32) -> bool {
        self.topic(name).is_some_and(|(_, topic)| (0..topic.partitions.len() as i32).contains(&partition))
    }
}
