//! Throttles (KIP-219). A broker mutes the connection of a client that exceeds its quota, and tells it for how long.
//! The client sends nothing on that connection meanwhile, and its request timeouts do not count that time.

use bytes::Bytes;
use core::time::Duration;
use shore_base::{Instant, MapValues};
use shore_wire::api::ApiKey;
use shore_wire::frame::throttle_time_ms;

use super::{Connection, Network, RequestInfo};

impl<T> Network<T> {
    /// The time from which one of the ready connections is not throttled.
    pub(super) fn first_unthrottled_time(&self) -> Instant {
        let ready = self.conns.values().filter(|connection| connection.is_ready());
        ready.map(|connection| connection.throttled_until.unwrap_or_default()).min().unwrap_or_default()
    }

    pub(super) fn end_throttles(&mut self, now: Instant) {
        for connection in self.conns.values_mut() {
            connection.throttled_until.take_if(|until| *until <= now);
        }
    }
}

impl<T> Connection<T> {
    pub(super) fn can_send(&self) -> bool {
        self.is_ready() && self.throttled_until.is_none()
    }

    /// Starts the throttle that a response asks for, if any.
    pub(super) fn apply_throttle(&mut self, now: Instant, request: RequestInfo, response: &Bytes) {
        let millis =
            ApiKey::from_key(request.api_key).map_or(0, |api| throttle_time_ms(api, request.version, response));
        if millis == 0 {
            return;
        }
        let throttle = Duration::from_millis(millis as u64);
        self.throttled_until = self.throttled_until.max(Some(now + throttle));
        for sent in &mut self.in_flight {
            sent.deadline = sent.deadline + throttle;
        }
    }
}
