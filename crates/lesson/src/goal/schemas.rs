//! Facts about the schema registry. They come from its memory, so it must have had a request since its last crash.

use shore_registry::Version;
use shore_registry::schema::split_schema_id;

use super::{ClusterState, Query, Value};

pub(super) fn versions<'a>(cluster: &ClusterState<'a>, query: &Query) -> impl Iterator<Item = &'a Version> {
    let all = cluster.world.registry().catalog().into_iter().flat_map(|catalog| catalog.active_versions());
    all.filter(|version| version.subject == query.argument)
}

pub(super) fn fields(cluster: &ClusterState, query: &Query) -> Value {
    let latest = versions(cluster, query).last();
    let schema = latest.and_then(|latest| cluster.world.registry().catalog()?.parse(latest).ok());
    Value::parse(schema.map(|schema| schema.field_names().join("+")))
}

pub(super) fn compatibility(cluster: &ClusterState, query: &Query) -> Value {
    Value::parse(cluster.world.registry().catalog().map(|catalog| catalog.compatibility(&query.argument)))
}

pub(super) fn rejections(cluster: &ClusterState, query: &Query) -> Value {
    let all = cluster.world.registry().activity().rejections.iter();
    let of_subject = all.filter(|(_, rejection)| rejection.rejected.subject == query.argument);
    let word = query.option("reason").unwrap_or_default();
    Value::count(of_subject.filter(|(_, rejection)| rejection.reasons.concat().contains(word)).count())
}

pub(super) fn bytes(cluster: &ClusterState, query: &Query) -> Value {
    let format_of = |value: &[u8]| {
        let (id, _) = split_schema_id(value)?;
        Some(cluster.world.registry().catalog()?.find_id(id)?.schema_type.name())
    };
    let mut values = cluster.records(&query.argument).into_iter().filter_map(|record| record.value);
    Value::count(values.rfind(|value| format_of(value) == query.option("format")).map_or(0, |value| value.len()))
}
