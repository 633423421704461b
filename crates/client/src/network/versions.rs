//! Negotiates the versions of all APIs with each broker.

use bytes::Bytes;
use shore_base::{Collect, ConnId, Instant};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::api_versions_response::ApiVersion;
use shore_wire::messages::{
    ApiVersionsRequest, ApiVersionsResponse, DescribeClusterRequest, KafkaRequest, MetadataRequest, StrBytes,
};

use super::{ConnState, Network, NetworkEvent, RequestKind, Target, decode};

/// The newest version of ApiVersions that this client sends.
const NEWEST_API_VERSIONS: i16 = 4;

/// The finalized features of the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Features {
    /// -1 until a broker has reported the features.
    pub epoch: i64,
    /// The level of `transaction.version`.
    pub transaction_version: i16,
}

impl Default for Features {
    fn default() -> Self {
        Self { epoch: -1, transaction_version: 0 }
    }
}

impl<T> Network<T> {
    /// The newest version of an API that both sides support, at most `max_version`.
    pub fn version<M: KafkaRequest>(&self, target: Target, max_version: i16) -> Option<i16> {
        let conn = self.targets.get(&target)?.conn?;
        let ConnState::Ready { versions } = &self.conns.get(&conn)?.state else { return None };
        let (min, max) = *versions.get(&M::API_KEY.value())?;
        let ours = M::SUPPORTED_VERSIONS;
        let version = max.min(ours.max().value()).min(max_version);
        (version >= min.max(ours.min().value())).then_some(version)
    }

    /// Asks a broker for the versions that it supports, on a new connection.
    pub(super) fn negotiate_versions(&mut self, now: Instant, target: Target) {
        let max_version = self.newest_allowed(ApiKey::ApiVersions.key());
        self.request_versions(now, target, max_version.min(NEWEST_API_VERSIONS));
    }

    /// The newest version of an API that the config allows.
    fn newest_allowed(&self, api_key: i16) -> i16 {
        let limits = self.config.newest_versions.iter();
        limits.filter(|(api, _)| api.key() == api_key).map(|(_, max_version)| *max_version).min().unwrap_or(i16::MAX)
    }

    fn request_versions(&mut self, now: Instant, target: Target, version: i16) {
        let mut request = ApiVersionsRequest::default();
        if version >= 3 {
            request.client_software_name = StrBytes::from("kafka-shore");
            request.client_software_version = StrBytes::from(env!("CARGO_PKG_VERSION"));
        }
        let frame = self.encode(version, &request).expect("ApiVersions encodes");
        self.enqueue::<ApiVersionsRequest>(
            now,
            target,
            version,
            frame,
            RequestKind::ApiVersions,
            self.config.request_timeout,
        );
    }

    pub(super) fn handle_versions(&mut self, now: Instant, conn: ConnId, target: Target, version: i16, frame: Bytes) {
        // A broker that does not support the version responds in version 0 with UNSUPPORTED_VERSION.
        let code = frame.get(4..6).map(|code| i16::from_be_bytes([code[0], code[1]]));
        if code == Some(ErrorCode::UnsupportedVersion.code()) && version > 0 {
            self.request_versions(now, target, 0);
            return;
        }
        let Ok(response) = decode::<ApiVersionsResponse>(version, frame) else {
            self.close_connection(now, conn);
            return;
        };
        if response.error_code != 0 {
            self.close_connection(now, conn);
            return;
        }
        if response.finalized_features_epoch > self.features.epoch {
            let version = response.finalized_features.iter().find(|feature| &*feature.name == "transaction.version");
            self.features = Features {
                epoch: response.finalized_features_epoch,
                transaction_version: version.map_or(0, |feature| feature.max_version_level),
            };
        }
        let allowed =
            |api: &ApiVersion| (api.api_key, (api.min_version, api.max_version.min(self.newest_allowed(api.api_key))));
        let versions = response.api_keys.iter().map(allowed).collect_small_map();
        if let Some(connection) = self.conns.get_mut(&conn) {
            connection.state = ConnState::Ready { versions };
        }
        // Every broker serves Metadata. Without this check, the client would busy-loop trying to send it.
        let version = match self.config.connects_to_controllers {
            true => self.version::<DescribeClusterRequest>(target, i16::MAX).filter(|version| *version >= 1),
            false => self.version::<MetadataRequest>(target, i16::MAX),
        };
        if version.is_none() {
            self.close_connection(now, conn);
            return;
        }
        if !self.begin_login(now, conn) {
            // Requests may be waiting for this connection.
            self.events.push_back(NetworkEvent::ClusterChanged);
        }
    }
}
