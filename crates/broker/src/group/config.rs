//! The broker configs of the group coordinator.

use shore_base::Duration;

use crate::config::Settings;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// `group.initial.rebalance.delay.ms`
    pub initial_rebalance_delay: Duration,
    /// `group.min.session.timeout.ms`
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`
    pub max_session_timeout_ms: i32,
    /// `group.max.size`
    pub max_size: usize,
    /// `group.consumer.max.size`
    pub consumer_max_size: usize,
    /// `group.share.max.size`
    pub share_max_size: usize,
    /// `group.consumer.assignors`. The first is the default.
    pub assignors: Vec<&'static str>,
    /// From `group.consumer.migration.policy`.
    pub allows_upgrade: bool,
    pub allows_downgrade: bool,
    /// `offset.metadata.max.bytes`. Despite its name, it counts UTF-16 units.
    pub offset_metadata_max_bytes: usize,
    /// `offsets.retention.minutes`
    pub offsets_retention: Duration,
    /// `offsets.retention.check.interval.ms`
    pub offsets_retention_check_interval: Duration,
}

impl GroupConfig {
    pub fn new(settings: &Settings) -> Self {
        let text = |name| settings.string(name).unwrap_or_default().trim().to_ascii_lowercase();
        let policy = text("group.consumer.migration.policy");
        // An assignor can also be named by its Java class.
        let assignor = |name: &str| if name.contains("range") { "range" } else { "uniform" };
        Self {
            initial_rebalance_delay: settings.millis("group.initial.rebalance.delay.ms"),
            min_session_timeout_ms: settings.int("group.min.session.timeout.ms"),
            max_session_timeout_ms: settings.int("group.max.session.timeout.ms"),
            max_size: settings.long("group.max.size").max(0) as usize,
            consumer_max_size: settings.long("group.consumer.max.size") as usize,
            share_max_size: settings.long("group.share.max.size") as usize,
            assignors: text("group.consumer.assignors").split(',').map(assignor).collect(),
            allows_upgrade: policy == "bidirectional" || policy == "upgrade",
            allows_downgrade: policy == "bidirectional" || policy == "downgrade",
            offset_metadata_max_bytes: settings.long("offset.metadata.max.bytes").max(0) as usize,
            offsets_retention: Duration::from_mins(settings.long("offsets.retention.minutes").max(0) as u64),
            offsets_retention_check_interval: settings.millis("offsets.retention.check.interval.ms"),
        }
    }
}

#[cfg(test)]
impl Default for GroupConfig {
    fn default() -> Self {
        Self::new(&Settings::new(Default::default()).expect("the defaults are valid"))
    }
}
