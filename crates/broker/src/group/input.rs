//! What the broker passes to the coordinator along with a request.

use std::sync::Arc;

use shore_base::Uuid;
use shore_wire::records::modern_group::GroupKind;

use crate::env::Env;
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
        Self { request: ctx.id, version: ctx.api_version, client_id: ctx.client_id(), client_host: &ctx.session.host }
    }

    /// The client's address as Java prints one without a host name.
    pub fn java_host(&self) -> Arc<str> {
        format!("/{}", self.client_host).into()
    }
}

/// The topics, features and group configs that the group coordinator reads.
pub trait ClusterMetadata {
    /// Changes whenever the metadata does.
    fn version(&self) -> i64;
    fn topic_names(&self) -> Vec<Arc<str>>;
    fn topic_id(&self, name: &str) -> Option<Uuid>;
    fn topic_name(&self, id: Uuid) -> Option<&str>;
    /// 0 if the topic does not exist.
    fn partition_count(&self, id: Uuid) -> i32;
    /// The racks of a partition's replicas, sorted.
    fn racks(&self, id: Uuid, partition: i32) -> Vec<&str>;
    /// A numeric group config.
    fn group_number(&self, group: &str, name: &str) -> i32;
    /// Whether the features and configs allow groups of this type.
    fn supports(&self, kind: GroupKind) -> bool;

    fn has_partition(&self, name: &str, partition: i32) -> bool {
        self.topic_id(name).is_some_and(|id| (0..self.partition_count(id)).contains(&partition))
    }
}

impl ClusterMetadata for Env {
    fn version(&self) -> i64 {
        self.metadata.end_offset() - 1
    }

    fn topic_names(&self) -> Vec<Arc<str>> {
        self.metadata.named_topics().map(|(name, ..)| name.clone()).collect()
    }

    fn topic_id(&self, name: &str) -> Option<Uuid> {
        self.metadata.topic_id(name)
    }

    fn topic_name(&self, id: Uuid) -> Option<&str> {
        self.metadata.topics.get(&id).map(|topic| &*topic.name)
    }

    fn partition_count(&self, id: Uuid) -> i32 {
        self.metadata.topics.get(&id).map_or(0, |topic| topic.partitions.len() as i32)
    }

    fn racks(&self, id: Uuid, partition: i32) -> Vec<&str> {
        let replicas = self.metadata.partition(id, partition).into_iter().flat_map(|record| &record.replicas);
        let mut racks: Vec<_> = replicas.filter_map(|id| self.metadata.brokers.get(id)?.rack.as_deref()).collect();
        racks.sort_unstable();
        racks
    }

    fn group_number(&self, group: &str, name: &str) -> i32 {
        Self::group_number(self, group, name)
    }

    fn supports(&self, kind: GroupKind) -> bool {
        let protocols = self.settings.string("group.coordinator.rebalance.protocols").unwrap_or_default();
        match kind {
            GroupKind::Consumer => self.metadata.feature("group.version") >= 1 && protocols.contains("consumer"),
            GroupKind::Share => self.metadata.feature("share.version") >= 1,
        }
    }
}
