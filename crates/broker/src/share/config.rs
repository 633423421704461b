//! The group configs that the leader of a partition applies.

use shore_base::Duration;

use crate::env::Env;

#[derive(Clone, Copy, Debug)]
pub struct ShareConfig {
    pub lock_duration: Duration,
    pub delivery_limit: i16,
    /// The most offsets between the start and the end of a window.
    pub max_locks: i64,
    pub allows_renewal: bool,
    pub reads_committed: bool,
}

impl ShareConfig {
    pub fn of(env: &Env, group: &str) -> Self {
        Self {
            lock_duration: Duration::from_millis(env.group_number(group, "share.record.lock.duration.ms") as u64),
            delivery_limit: env.group_number(group, "share.delivery.count.limit") as i16,
            max_locks: env.group_number(group, "share.partition.max.record.locks").into(),
            allows_renewal: env.group_config(group, "share.renew.acknowledge.enable").eq_ignore_ascii_case("true"),
            reads_committed: env.group_config(group, "share.isolation.level") == "read_committed",
        }
    }
}
