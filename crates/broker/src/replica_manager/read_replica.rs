//! Chooses the replica from which a consumer reads (KIP-392), as Kafka's `RackAwareReplicaSelector` does.
//!
//! Only the leader chooses. Its response then has no records, and names the follower. That follower serves records up
//! to its own high watermark, which it learns with its next fetch from the leader.

use crate::env::Env;
use crate::replica::Partition;

/// Where a consumer is.
#[derive(Clone, Copy)]
pub(super) struct ConsumerLocation<'a> {
    /// Its `client.rack`.
    pub rack: &'a str,
    pub listener: &'a str,
}

/// The follower to which the leader sends a consumer. `None` if the consumer stays with this broker.
pub(super) fn preferred_follower(
    env: &Env,
    partition: &Partition,
    consumer: ConsumerLocation<'_>,
    offset: i64,
) -> Option<i32> {
    let leadership = partition.leadership()?;
    let is_near = |id: i32| {
        let broker = env.metadata.brokers.get(&id).filter(|broker| !broker.fenced);
        let reachable = broker.filter(|broker| broker.end_point(consumer.listener).is_some());
        reachable.is_some_and(|broker| broker.rack.as_deref() == Some(consumer.rack))
    };
    if is_near(partition.leader_id) { None } else { leadership.best_follower_with(offset, is_near) }
}
