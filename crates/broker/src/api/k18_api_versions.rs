//! ApiVersions (key 18): lists the APIs and versions of this broker, and the features of the cluster.
//!
//! A request in an unknown version gets a response in version 0 with UNSUPPORTED_VERSION and the versions of
//! ApiVersions. The client then repeats the request in one of them. From version 3 on, requests have the client's
//! software name, and responses have features. Version 3 leaves out features whose lowest level is 0.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use shore_wire::messages::{ApiVersionsRequest, ApiVersionsResponse};

use crate::env::Env;
use crate::features::FEATURES;
use crate::protocol::{MAX_API_VERSIONS_VERSION, has_valid_software_name, text};
use crate::request::{RequestContext, Served};

pub(crate) fn handle(
    env: &Env,
    apis: impl Iterator<Item = (ApiKey, Versions)>,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: ApiVersionsRequest = ctx.decode(body)?;
    let response = api_versions(&request, ctx.api_version, apis, &env.metadata.features, env.metadata.end_offset() - 1);
    Ok(Served::Response(ctx.encode_response(&response)))
}

/// Lists the APIs of a listener. `epoch` is the offset of the last metadata record that `features` include.
pub(crate) fn api_versions(
    request: &ApiVersionsRequest,
    version: i16,
    apis: impl Iterator<Item = (ApiKey, Versions)>,
    features: &BTreeMap<String, i16>,
    epoch: i64,
) -> ApiVersionsResponse {
    let mut response = ApiVersionsResponse::default();
    if version >= 3 && !has_valid_software_name(request) {
        response.error_code = ErrorCode::InvalidRequest.code();
        return response;
    }
    response.api_keys = apis.map(version_range).collect();
    if version >= 3 {
        for feature in FEATURES {
            if feature.min > 0 || version >= 4 {
                let mut supported = SupportedFeatureKey::default();
                supported.name = text(feature.name);
                supported.min_version = feature.min;
                supported.max_version = feature.max;
                response.supported_features.push(supported);
            }
        }
        for (name, &level) in features {
            let mut finalized = FinalizedFeatureKey::default();
            finalized.name = text(name);
            finalized.min_version_level = level;
            finalized.max_version_level = level;
            response.finalized_features.push(finalized);
        }
        response.finalized_features_epoch = epoch;
    }
    response
}

/// The response in version 0 to a request in an unknown version.
pub(crate) fn unsupported_version() -> ApiVersionsResponse {
    let mut response = ApiVersionsResponse::default();
    response.error_code = ErrorCode::UnsupportedVersion.code();
    response.api_keys = vec![version_range((ApiKey::ApiVersions, Versions::new(0, MAX_API_VERSIONS_VERSION)))];
    response
}

fn version_range((key, versions): (ApiKey, Versions)) -> ApiVersion {
    let mut range = ApiVersion::default();
    range.api_key = key.key();
    range.min_version = versions.min;
    range.max_version = versions.max;
    range
}
