//! Quotas: limits on the bytes, controller mutations and connections of clients, and on the bytes of replication.
//!
//! A *sensor* measures the clients that share a quota. A client above its quota is *throttled*: its response has the
//! time after which its rate is back at the quota, and the node *mutes* the connection for that time, so that a client
//! gains nothing by ignoring it (KIP-219, `node/throttle.rs`). Each node measures only its own clients.
//!
//! `request_percentage` is not enforced, because requests take no virtual time.

mod replication;

use std::net::IpAddr;

use shore_base::Duration;
use shore_wire::security::Principal;

use crate::env::{BrokerOutput, Env};
use crate::event::Event;
use crate::image::MetadataImage;
use crate::rate::Windows;
use crate::request::RequestContext;

pub(crate) use replication::ReplicationThrottle;

pub(crate) const PRODUCER_BYTE_RATE: &str = "producer_byte_rate";
pub(crate) const CONSUMER_BYTE_RATE: &str = "consumer_byte_rate";
pub(crate) const CONTROLLER_MUTATION_RATE: &str = "controller_mutation_rate";
pub(crate) const CONNECTION_CREATION_RATE: &str = "connection_creation_rate";

/// Longer client ids share a sensor if they begin alike. This bounds the memory of a sensor.
const MAX_CLIENT_ID_BYTES: usize = 256;

/// The quota that applies to a client.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClientQuota {
    name: &'static str,
    /// The same for all clients that share the quota.
    pub sensor: String,
    /// Per second, as in the metadata. It is converted to an integer before any arithmetic.
    pub value: f64,
}

/// How an entity refers to a user or to a client id.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    Named,
    Default,
    Absent,
}

/// The entities that can match a client, as user and client id. The first one with a quota applies.
const PRECEDENCE: [(Part, Part); 8] = [
    (Part::Named, Part::Named),
    (Part::Named, Part::Default),
    (Part::Named, Part::Absent),
    (Part::Default, Part::Named),
    (Part::Default, Part::Default),
    (Part::Default, Part::Absent),
    (Part::Absent, Part::Named),
    (Part::Absent, Part::Default),
];

impl ClientQuota {
    /// A default entity gives each user or client id a quota of its own. Clients share a quota if they differ only in
    /// a part that its entity lacks.
    pub fn find(image: &MetadataImage, name: &'static str, principal: &Principal, client_id: &str) -> Option<Self> {
        // The host is not a user. It must be able to remove any quota.
        if image.quotas.is_empty() || principal.kind() != "User" {
            return None;
        }
        let user = principal.name();
        let mut key = (Vec::new(), name.to_owned());
        for (user_part, client_part) in PRECEDENCE {
            // As in Kafka, even the default client id does not match an empty one.
            if client_id.is_empty() && client_part != Part::Absent {
                continue;
            }
            key.0.clear();
            for (kind, part, name) in [("client-id", client_part, client_id), ("user", user_part, user)] {
                if part != Part::Absent {
                    key.0.push((kind.to_owned(), (part == Part::Named).then(|| name.to_owned())));
                }
            }
            let Some(&value) = image.quotas.get(&key) else { continue };
            let user = if user_part == Part::Absent { "" } else { user };
            let client_id = if client_part == Part::Absent { "" } else { client_id };
            let client_id = &client_id[..client_id.floor_char_boundary(MAX_CLIENT_ID_BYTES)];
            let sensor = format!("{name} {} {user}{client_id}", user.len());
            // Kafka accepts NaN, and never throttles for it.
            return (!value.is_nan()).then_some(Self { name, sensor, value });
        }
        None
    }

    fn bytes_per_second(&self) -> u64 {
        self.value as u64
    }
}

/// The number of connections that an address may open per second.
pub(crate) fn connection_quota(image: &MetadataImage, host: &str) -> Option<u64> {
    let address = host.trim_start_matches('/').parse::<IpAddr>().ok();
    let mut default = None;
    for ((entity, _), &value) in image.quotas.iter().filter(|((_, name), _)| name == CONNECTION_CREATION_RATE) {
        match entity.first().and_then(|(_, name)| name.as_ref()) {
            None => default = Some(value as u64),
            // An IPv6 address has several spellings.
            Some(name) if address.is_some() && name.parse().ok() == address => return Some(value as u64),
            Some(_) => {}
        }
    }
    default
}

impl Env {
    pub fn client_quota(&self, name: &'static str, ctx: &RequestContext) -> Option<ClientQuota> {
        ClientQuota::find(&self.metadata, name, &ctx.session.principal, ctx.client_id())
    }

    /// Counts a Produce request, which is served even above the quota. Returns its throttle time.
    pub fn throttle_produce(&mut self, ctx: &RequestContext, bytes: usize) -> i32 {
        let Some(quota) = self.client_quota(PRODUCER_BYTE_RATE, ctx) else { return 0 };
        self.record_bytes(&quota, bytes);
        self.throttle_above_quota(ctx, &quota, 0)
    }

    /// Throttles a client if it would exceed its quota with `extra_bytes` more. Returns the throttle time.
    pub fn throttle_above_quota(&mut self, ctx: &RequestContext, quota: &ClientQuota, extra_bytes: usize) -> i32 {
        let windows = Windows::of_clients(&self.settings);
        let rate = self.byte_rates.get(self.now, &quota.sensor, windows.total());
        rate.record(self.now, windows, 0);
        let millis = rate.throttle_ms(self.now, windows, extra_bytes as u64, quota.bytes_per_second());
        self.throttle(ctx, quota.name, millis);
        millis
    }

    pub fn record_bytes(&mut self, quota: &ClientQuota, bytes: usize) {
        let windows = Windows::of_clients(&self.settings);
        self.byte_rates.get(self.now, &quota.sensor, windows.total()).record(self.now, windows, bytes as u64);
    }

    /// Limits the size of a fetch to what the quota allows at once. A larger response would never be sent.
    pub fn limit_fetch_bytes(&self, quota: Option<&ClientQuota>, max_bytes: i32) -> i32 {
        let Some(quota) = quota else { return max_bytes };
        let allowed = Windows::of_clients(&self.settings).burst(quota.bytes_per_second());
        max_bytes.min(allowed.try_into().unwrap_or(i32::MAX))
    }

    /// Mutes the connection of a request, if the throttle time is positive.
    pub fn throttle(&mut self, ctx: &RequestContext, quota: &'static str, millis: i32) {
        let Ok(millis @ 1..) = u32::try_from(millis) else { return };
        let conn = ctx.conn;
        self.output(BrokerOutput::Mute { conn, until: self.now + Duration::from_millis(millis.into()) });
        self.emit(|| {
            let principal = ctx.session.principal.clone();
            Event::Throttled { conn, principal, client_id: ctx.client_id().to_owned(), quota, millis }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds a quota for `USER/CLIENT`, where `*` is the default and an empty part is absent.
    fn set(image: &mut MetadataImage, entity: &str, value: f64) {
        let (user, client) = entity.split_once('/').unwrap();
        let parts = [("client-id", client), ("user", user)].into_iter().filter(|(_, name)| !name.is_empty());
        let entity = parts.map(|(kind, name)| (kind.to_owned(), (name != "*").then(|| name.to_owned()))).collect();
        image.quotas.insert((entity, PRODUCER_BYTE_RATE.to_owned()), value);
    }

    fn find(image: &MetadataImage, user: &str, client_id: &str) -> Option<ClientQuota> {
        ClientQuota::find(image, PRODUCER_BYTE_RATE, &Principal::user(user), client_id)
    }

    #[test]
    fn the_most_specific_entity_applies_and_decides_who_shares_the_quota() {
        let mut image = MetadataImage::default();
        // From the lowest precedence to the highest: whether ann/app shares with ann/other, and with bob/app.
        let table = [
            ("/*", false, true),
            ("/app", false, true),
            ("*/", true, false),
            ("*/*", false, false),
            ("*/app", false, false),
            ("ann/", true, false),
            ("ann/*", false, false),
            ("ann/app", false, false),
        ];
        for (value, (entity, shares_with_user, shares_with_client_id)) in (1..).zip(table) {
            set(&mut image, entity, value.into());
            let quota = find(&image, "ann", "app").unwrap();
            let shares = |user, client_id| find(&image, user, client_id).unwrap().sensor == quota.sensor;
            assert_eq!(quota.value, f64::from(value), "{entity}");
            assert_eq!(shares("ann", "other"), shares_with_user, "{entity}");
            assert_eq!(shares("bob", "app"), shares_with_client_id, "{entity}");
        }
        assert_eq!(find(&image, "ann", "").unwrap().value, 6.0, "only the quota of the user matches an empty id");
        assert_eq!(ClientQuota::find(&image, CONSUMER_BYTE_RATE, &Principal::user("ann"), "app"), None);
        assert_eq!(ClientQuota::find(&image, PRODUCER_BYTE_RATE, &crate::host_principal(), "app"), None);
    }
}
