//! The broker configs of the transaction coordinator.

use shore_base::Duration;

use crate::config::Settings;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnConfig {
    /// `transaction.max.timeout.ms`
    pub max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`
    pub id_expiration: Duration,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`
    pub abort_interval: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`
    pub expire_interval: Duration,
}

impl TxnConfig {
    pub fn new(settings: &Settings) -> Self {
        Self {
            max_timeout_ms: settings.int("transaction.max.timeout.ms"),
            id_expiration: settings.millis("transactional.id.expiration.ms"),
            abort_interval: settings.millis("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
            expire_interval: settings.millis("transaction.remove.expired.transaction.cleanup.interval.ms"),
        }
    }
}

#[cfg(test)]
impl Default for TxnConfig {
    fn default() -> Self {
        Self::new(&Settings::new(Default::default()).expect("the defaults are valid"))
    }
}
