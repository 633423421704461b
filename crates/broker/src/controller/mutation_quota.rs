//! `controller_mutation_rate` (KIP-599): how many partitions a client may create and delete per second.
//!
//! The quota is a token bucket that can go into debt, so that a topic of any size can be created. While it is in debt,
//! *strict* requests fail. Older versions do not know that error, so they are *permissive*: they are only throttled.

use shore_base::{Duration, Instant};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::security::Principal;

use super::ApiError;
use crate::config::Settings;
use crate::image::MetadataImage;
use crate::quota::{CONTROLLER_MUTATION_RATE, ClientQuota};
use crate::rate::{Sensors, Windows};

/// The tokens that one partition costs. It is large, because a quota can be a fraction.
const PARTITION_COST: i64 = 1_000_000_000;

/// The quota of one request.
#[derive(Default)]
pub(crate) struct MutationQuota {
    quota: Option<(ClientQuota, Windows)>,
    is_strict: bool,
    /// For the response.
    pub throttle_ms: i32,
}

#[derive(Clone, Debug)]
pub(crate) struct TokenBucket {
    tokens: i64,
    updated_ms: u64,
}

impl Default for TokenBucket {
    fn default() -> Self {
        Self { tokens: i64::MAX, updated_ms: 0 }
    }
}

impl MutationQuota {
    pub fn new(
        image: &MetadataImage,
        settings: &Settings,
        (api, version): (ApiKey, i16),
        principal: &Principal,
        client_id: &str,
    ) -> Self {
        let first_strict_version = match api {
            ApiKey::CreateTopics => 6,
            ApiKey::DeleteTopics => 5,
            _ => 3,
        };
        let windows = || Windows::new(settings, "controller.quota.window.num", "controller.quota.window.size.seconds");
        let quota = ClientQuota::find(image, CONTROLLER_MUTATION_RATE, principal, client_id);
        Self { quota: quota.map(|it| (it, windows())), is_strict: version >= first_strict_version, throttle_ms: 0 }
    }

    /// Counts the partitions of one topic, unless the quota refuses them.
    pub fn admit(
        &mut self,
        buckets: &mut Sensors<TokenBucket>,
        now: Instant,
        partitions: usize,
    ) -> Result<(), ApiError> {
        let Some((quota, windows)) = &self.quota else { return Ok(()) };
        let tokens_per_ms = ((quota.value * (PARTITION_COST / 1000) as f64).round() as i64).max(1);
        let tokens_of = |millis: u64| tokens_per_ms.saturating_mul(millis.try_into().unwrap_or(i64::MAX));
        let bucket = buckets.get(now, &quota.sensor, windows.total());
        let refill = tokens_of(now.as_millis().saturating_sub(bucket.updated_ms));
        bucket.tokens = bucket.tokens.saturating_add(refill).min(tokens_of(windows.total_ms()));
        bucket.updated_ms = now.as_millis();
        let is_refused = self.is_strict && bucket.tokens < 0;
        if !is_refused {
            bucket.tokens = bucket.tokens.saturating_sub(PARTITION_COST.saturating_mul(partitions as i64));
        }
        let debt = bucket.tokens.min(0).saturating_neg();
        let debt_ms = (debt.saturating_add(tokens_per_ms / 2) / tokens_per_ms).try_into().unwrap_or(i32::MAX);
        // The bucket must not expire before it is full again.
        buckets.get(now, &quota.sensor, windows.total() + Duration::from_millis(debt_ms as u64));
        if is_refused || !self.is_strict {
            self.throttle_ms = debt_ms;
        }
        let error = ErrorCode::ThrottlingQuotaExceeded;
        if is_refused { Err((error, error.message().to_owned())) } else { Ok(()) }
    }
}
