//! Facts about Kafka Connect and the external systems.

use std::collections::BTreeMap;

use shore_app::external::{HOME, SharedFiles};
use shore_connect::ConnectorView;

use super::{ClusterState, Query, Value};

pub(super) fn state(cluster: &ClusterState, query: &Query) -> Value {
    Value::parse(find(cluster, query).map(|connector| connector.state()))
}

pub(super) fn worker(cluster: &ClusterState, query: &Query) -> Value {
    Value::parse(find(cluster, query).and_then(|connector| connector.tasks.first()?.worker.clone()))
}

pub(super) fn rows(cluster: &ClusterState, query: &Query) -> Value {
    Value::count(cluster.world.external().stores.database.table(&query.argument).map_or(0, |table| table.rows.len()))
}

pub(super) fn deletions(cluster: &ClusterState, query: &Query) -> Value {
    let changes = cluster.world.external().stores.database.changes_after(0).into_iter().flatten();
    let of_table = changes.filter(|(table, _)| table.name == query.argument);
    Value::count(of_table.filter(|(_, change)| change.before.is_some() && change.after.is_none()).count())
}

pub(super) fn lines(cluster: &ClusterState, query: &Query) -> Value {
    let content = cluster.world.external().files.by_path.get(&SharedFiles::resolve(HOME, &query.argument));
    Value::count(content.into_iter().flatten().filter(|byte| **byte == b'\n').count())
}

pub(super) fn objects(cluster: &ClusterState, query: &Query) -> Value {
    Value::count(cluster.world.external().stores.objects.list(&format!("{}/", query.argument)).count())
}

/// Compares the last `total` of each key in a bucket with the sum of a table's column. Returns a sentence for each key
/// whose total is missing or wrong. The option `missing` leaves out wrong totals.
pub(super) fn miscounts(cluster: &ClusterState, query: &Query) -> Vec<String> {
    let [table, key, sum] = ["table", "key", "sum"].map(|name| query.option(name).unwrap_or_default());
    let mut expected = match sum_by_key(cluster, table, key, sum) {
        Ok(sums) => sums,
        Err(reason) => return vec![reason],
    };
    let mut written = BTreeMap::new();
    for (_, object) in cluster.world.external().stores.objects.list(&format!("{}/", query.argument)) {
        for line in object.content.split(|byte| *byte == b'\n') {
            let json: serde_json::Value = serde_json::from_slice(line).unwrap_or_default();
            if let (Some(name), Some(total)) = (json[key].as_str(), json["total"].as_i64()) {
                expected.entry(name.to_owned()).or_default();
                written.insert(name.to_owned(), total);
            }
        }
    }
    let describe = |(name, sum)| match (written.get(&name), query.option("missing")) {
        (None, _) => Some(format!("the bucket `{}` has no line with the total of `{name}`", query.argument)),
        (Some(total), None) if *total != sum => {
            Some(format!("the last total of `{name}` is {total}, but its rows add up to {sum}"))
        }
        _ => None,
    };
    expected.into_iter().filter_map(describe).collect()
}

fn sum_by_key(cluster: &ClusterState, table: &str, key: &str, sum: &str) -> Result<BTreeMap<String, i64>, String> {
    let table = cluster.world.external().stores.database.table(table)?;
    let key = table.definition.find(key)?;
    let sum = table.definition.find(sum)?;
    let mut sums = BTreeMap::new();
    for row in table.rows.values() {
        let total: &mut i64 = sums.entry(row[key].to_string()).or_default();
        *total = total.saturating_add(row[sum].to_float().unwrap_or_default() as i64);
    }
    Ok(sums)
}

fn find(cluster: &ClusterState, query: &Query) -> Option<ConnectorView> {
    cluster.world.connectors().into_iter().find(|connector| connector.name == query.argument)
}
