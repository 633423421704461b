//! Facts about two clusters. They are the figures of the overview.

use shore_view::capture::clusters::mirrored_topics;
use shore_view::message::MirroredGroup;

use super::{ClusterState, Query, Value};

pub(super) fn uncopied(cluster: &ClusterState, query: &Query) -> Value {
    let topics = mirrored_topics(cluster.both);
    let topic = topics.iter().find(|topic| *topic.name == *query.argument);
    Value::parse(topic.map(|topic| topic.uncopied()))
}

/// The sum over the topics of a group.
pub(super) fn of_group(cluster: &ClusterState, query: &Query, count: fn(&MirroredGroup) -> i64) -> Value {
    Value::count(groups(cluster, query).iter().map(count).sum::<i64>())
}

pub(super) fn link(cluster: &ClusterState, _: &Query) -> Value {
    Value::parse(cluster.both.cluster_link().map(|link| if link.is_cut { "cut" } else { "up" }))
}

fn groups(cluster: &ClusterState, query: &Query) -> Vec<MirroredGroup> {
    let groups = mirrored_topics(cluster.both).into_iter().flat_map(|topic| topic.groups);
    groups.filter(|group| *group.id == *query.argument).collect()
}
