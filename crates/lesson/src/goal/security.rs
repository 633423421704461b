//! Facts about listeners, users, ACLs and quotas. They come from the broker with the newest metadata.

use shore_base::SmallMap;
use shore_broker::ListenerId;
use shore_wire::security::Principal;
use shore_wire::security::acl::{Acl, CLUSTER_NAME, Operation, ResourceType};

use super::{ClusterState, Query, Value};

/// Stands for the resources that do not exist yet.
const UNUSED_NAME: &str = "another-name";

pub(super) fn listener(cluster: &ClusterState, query: &Query) -> Value {
    let connection = cluster.world.client_connections().find(|connection| connection.client == query.argument);
    let Some(ListenerId::Broker(index)) = connection.map(|connection| connection.listener) else {
        return Value::parse(None::<&str>);
    };
    Value::parse(cluster.world.listeners().get(usize::from(index)).map(|listener| listener.name.clone()))
}

pub(super) fn credentials(cluster: &ClusterState, query: &Query) -> Value {
    let users = cluster.world.newest_broker().map(|broker| broker.users()).unwrap_or_default();
    Value::count(users.iter().find(|user| user.name == query.argument).map_or(0, |user| user.mechanisms.len()))
}

pub(super) fn acls(cluster: &ClusterState, query: &Query) -> Value {
    let principal = Principal::user(&query.argument);
    let acls = cluster.world.newest_broker().map(|broker| broker.acls()).unwrap_or_default();
    Value::count(acls.iter().filter(|acl| acl.principal == principal.as_str()).count())
}

pub(super) fn allowed(cluster: &ClusterState, query: &Query) -> Value {
    let operation = query.option("operation").and_then(Operation::from_name).unwrap_or(Operation::Describe);
    let (resource_type, name) = match (query.option("topic"), query.option("group")) {
        (Some(topic), _) => (ResourceType::Topic, topic),
        (None, Some(group)) => (ResourceType::Group, group),
        (None, None) => (ResourceType::Cluster, CLUSTER_NAME),
    };
    let acl = Acl::allow(Principal::user(&query.argument).as_str(), operation, resource_type, name);
    Value::count(u64::from(is_allowed(cluster, &acl)))
}

/// Tries each operation on the cluster, on each name that a topic or an ACL has, and on unused names.
pub(super) fn surplus(cluster: &ClusterState, query: &Query) -> Value {
    let Some(broker) = cluster.world.newest_broker() else { return Value::count(0_u64) };
    let principal = Principal::user(&query.argument);
    let needed = cluster.world.needed_acls();
    let mut resources: SmallMap<(ResourceType, String), ()> = SmallMap::new();
    resources.insert((ResourceType::Cluster, CLUSTER_NAME.to_owned()), ());
    for resource_type in [ResourceType::Topic, ResourceType::Group, ResourceType::TransactionalId] {
        resources.insert((resource_type, UNUSED_NAME.to_owned()), ());
    }
    for topic in cluster.views().iter().flat_map(|view| &view.topics) {
        resources.insert((ResourceType::Topic, topic.name.to_string()), ());
    }
    for acl in broker.acls().into_iter().filter(|acl| acl.resource_type != ResourceType::Cluster) {
        resources.insert((acl.resource_type, format!("{}{UNUSED_NAME}", acl.resource_name)), ());
        resources.insert((acl.resource_type, acl.resource_name), ());
    }
    let mut surplus = 0_u64;
    for (resource_type, name) in resources.keys() {
        for &operation in resource_type.operations() {
            let probe = Acl::allow(principal.as_str(), operation, *resource_type, name);
            let implies = |need: &Acl| need.operation.implies(operation) && Acl { operation, ..need.clone() } == probe;
            surplus += u64::from(is_allowed(cluster, &probe) && !needed.iter().any(implies));
        }
    }
    Value::count(surplus)
}

pub(super) fn quota(cluster: &ClusterState, query: &Query) -> Value {
    let quotas = cluster.world.newest_broker().map(|broker| broker.quotas()).unwrap_or_default();
    let has_name = |entity: &[(String, Option<String>)], wanted: Option<&str>| matches!(entity, [(kind, name)] if kind == "client-id" && name.as_deref() == wanted);
    let find = |name| quotas.iter().find(|quota| quota.name == "producer_byte_rate" && has_name(&quota.entity, name));
    Value::count(find(Some(&query.argument)).or_else(|| find(None)).map_or(0, |quota| quota.value as u64))
}

fn is_allowed(cluster: &ClusterState, acl: &Acl) -> bool {
    cluster.world.newest_broker().is_some_and(|broker| broker.check_access(acl, "").is_ok())
}
