//! Facts about listeners, users, ACLs and quotas. They come from the broker with the newest metadata.

use shore_base::SmallMap;
use shore_broker::ListenerId;
use shore_wire::security::Principal;
use shore_wire::security::acl::{Acl, CLUSTER_NAME, Operation, ResourceType, WILDCARD};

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

pub(super) fn surplus(cluster: &ClusterState, query: &Query) -> Value {
    Value::count(surplus_permissions(cluster, &query.argument).len())
}

/// One surplus permission, if possible for a resource that exists.
pub(super) fn surplus_example(cluster: &ClusterState, query: &Query) -> Value {
    let permissions = surplus_permissions(cluster, &query.argument);
    let is_invented = |acl: &&Acl| acl.resource_name.ends_with(UNUSED_NAME) || acl.resource_name == WILDCARD;
    let describe = |acl: &Acl| describe_permission(acl.operation, acl.resource_type, &acl.resource_name);
    Value::parse(permissions.iter().min_by_key(is_invented).map(describe))
}

pub(super) fn describe_permission(operation: Operation, resource_type: ResourceType, name: &str) -> String {
    format!("{} on the {} {name}", operation.tool_name(), resource_type.label().to_lowercase())
}

/// Tries each operation on the cluster, on each name that a topic or an ACL has, and on unused names.
fn surplus_permissions(cluster: &ClusterState, user: &str) -> Vec<Acl> {
    let Some(broker) = cluster.world.newest_broker() else { return Vec::new() };
    let principal = Principal::user(user);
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
    let mut surplus = Vec::new();
    for (resource_type, name) in resources.keys() {
        for &operation in resource_type.operations() {
            let probe = Acl::allow(principal.as_str(), operation, *resource_type, name);
            let implies = |need: &Acl| need.operation.implies(operation) && Acl { operation, ..need.clone() } == probe;
            if is_allowed(cluster, &probe) && !needed.iter().any(implies) {
                surplus.push(probe);
            }
        }
    }
    surplus
}

pub(super) fn quota(cluster: &ClusterState, query: &Query) -> Value {
    let quotas = cluster.world.newest_broker().map(|broker| broker.quotas()).unwrap_or_default();
    let find = |client_id: Option<&str>| {
        let entity = [("client-id".to_owned(), client_id.map(str::to_owned))];
        quotas.iter().find(|quota| quota.name == "producer_byte_rate" && quota.entity == entity)
    };
    Value::count(find(Some(&query.argument)).or_else(|| find(None)).map_or(0, |quota| quota.value as u64))
}

fn is_allowed(cluster: &ClusterState, acl: &Acl) -> bool {
    cluster.world.newest_broker().is_some_and(|broker| broker.check_access(acl, "").is_ok())
}
