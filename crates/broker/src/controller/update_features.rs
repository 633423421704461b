//! UpdateFeatures: changes the levels of features. One invalid update fails the whole request.

use std::collections::BTreeMap;

use shore_wire::error::ErrorCode;
use shore_wire::messages::update_features_response::UpdatableFeatureResult;
use shore_wire::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use shore_wire::records::metadata::{ConfigRecord, MetadataRecord};

use super::{Controller, STORAGE_ERROR};
use crate::config::ConfigMap;
use crate::config::alter::BROKER;
use crate::features::{ELIGIBLE_LEADER_REPLICAS, FEATURES, KRAFT_VERSION, METADATA_CHANGES, METADATA_VERSION};
use crate::protocol::text;
use crate::reply::ReplyTo;

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// The oldest metadata version with eligible leader replicas.
const ELR_METADATA_VERSION: i16 = 23;

impl Controller {
    pub(super) fn update_features(&mut self, to: ReplyTo, request: UpdateFeaturesRequest) {
        let mut updates: BTreeMap<&str, (i16, i8)> = BTreeMap::new();
        for update in &request.feature_updates {
            updates.insert(update.feature.as_str(), (update.max_version_level, update.upgrade_type));
        }
        let outcome: Result<Vec<Option<MetadataRecord>>, String> = updates
            .iter()
            .map(|(&name, &(level, upgrade_type))| self.plan_feature_update(name, level, upgrade_type, &updates))
            .collect();
        let mut response = UpdateFeaturesResponse::default();
        match outcome {
            Err(message) => {
                response.error_code = ErrorCode::InvalidUpdateVersion.code();
                let message =
                    format!("The update failed for all features since the following feature had an error: {message}");
                response.error_message = Some(text(&message));
            }
            Ok(records) => {
                if !request.validate_only {
                    let mut all = match updates.get(ELIGIBLE_LEADER_REPLICAS) {
                        Some((1.., _)) => self.unify_min_insync_replicas(),
                        _ => Vec::new(),
                    };
                    all.extend(records.into_iter().flatten());
                    let raises_kraft_version =
                        updates.get(KRAFT_VERSION).is_some_and(|&(level, _)| level > self.kraft_version());
                    if raises_kraft_version {
                        self.raise_kraft_version();
                    }
                    self.propose(&all);
                }
                response.error_message = None;
                if to.version <= 1 {
                    response.results =
                        request.feature_updates.iter().map(|update| success_result(&update.feature)).collect();
                }
            }
        }
        let mut failed = UpdateFeaturesResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        failed.error_message = Some(text(STORAGE_ERROR.message()));
        self.respond_when_committed(to, &response, &failed);
    }

    /// Returns the record that changes a feature, if one is needed. Error messages match Kafka's.
    fn plan_feature_update(
        &self,
        name: &str,
        level: i16,
        upgrade_type: i8,
        updates: &BTreeMap<&str, (i16, i8)>,
    ) -> Result<Option<MetadataRecord>, String> {
        let reject = |message: &str| Err(format!("Invalid update version {level} for feature {name}. {message}"));
        let current = self.image.feature(name);
        if !matches!(upgrade_type, UPGRADE | SAFE_DOWNGRADE | UNSAFE_DOWNGRADE) {
            return reject("The controller does not support the given upgrade type.");
        }
        if level < 0 {
            return reject("A feature version cannot be less than 0.");
        }
        let controller = self.node.node_id;
        let supported = FEATURES.iter().find(|feature| feature.name == name);
        let (min, max) = supported.map_or((0, 0), |feature| (feature.min, feature.max));
        if !(min..=max).contains(&level) {
            return match supported {
                Some(_) => reject(&format!("Local controller {controller} only supports versions {min}-{max}")),
                None => reject(&format!("Local controller {controller} does not support this feature.")),
            };
        }
        if level < current && upgrade_type == UPGRADE {
            return reject(
                "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe \
                 downgrade.",
            );
        }
        if level > current && upgrade_type != UPGRADE {
            return reject("Can't downgrade to a newer version.");
        }
        match name {
            METADATA_VERSION => check_metadata_version(current, level, upgrade_type)?,
            KRAFT_VERSION if level > current && self.node.voters().len() > 1 => {
                return reject("This release supports it with a single controller.");
            }
            // `raise_kraft_version` writes a control record instead.
            KRAFT_VERSION if level >= current => return Ok(None),
            KRAFT_VERSION => return reject("Can't downgrade the version of this feature."),
            ELIGIBLE_LEADER_REPLICAS if level > 0 => {
                let metadata = match updates.get(METADATA_VERSION) {
                    Some(&(level, _)) => level,
                    None => self.image.feature(METADATA_VERSION),
                };
                if metadata < ELR_METADATA_VERSION {
                    return reject(&format!(
                        "{name} could not be set to {level} because it depends on {METADATA_VERSION} level \
                         {ELR_METADATA_VERSION}"
                    ));
                }
            }
            _ if supported.is_none() => return reject(&format!("Feature {name} not found.")),
            _ => {}
        }
        Ok(Some(MetadataRecord::FeatureLevel { name: name.to_owned(), level }))
    }

    /// Returns the records that set min.insync.replicas cluster-wide and remove its per-broker overrides, as eligible
    /// leader replicas require.
    fn unify_min_insync_replicas(&self) -> Vec<MetadataRecord> {
        const NAME: &str = "min.insync.replicas";
        let set = |resource_name: &str, value: Option<&str>| {
            MetadataRecord::Config(ConfigRecord {
                resource_type: BROKER,
                resource_name: resource_name.to_owned(),
                name: NAME.to_owned(),
                value: value.map(str::to_owned),
            })
        };
        let is_set = |broker: &str| {
            self.image.configs(BROKER, broker).is_some_and(|configs: &ConfigMap| configs.contains_key(NAME))
        };
        let mut records = Vec::new();
        // The empty resource name stands for the cluster-wide default.
        if !is_set("") {
            records.push(set("", self.settings.string(NAME)));
        }
        let overridden = self.image.configured_resources(BROKER).filter(|broker| !broker.is_empty() && is_set(broker));
        records.extend(overridden.map(|broker| set(broker, None)));
        records
    }
}

/// Checks a change of `metadata.version`. Downgrades are possible only if no record format changed in between.
fn check_metadata_version(current: i16, level: i16, upgrade_type: i8) -> Result<(), String> {
    if METADATA_CHANGES.iter().any(|change| (level + 1..=current).contains(change)) {
        let message = match upgrade_type {
            UNSAFE_DOWNGRADE => "Unsafe metadata downgrade is not supported in this version.",
            _ => "Refusing to perform the requested downgrade because it might delete metadata information.",
        };
        return Err(format!("Unsupported metadata.version downgrade from {current} to {level}. {message}"));
    }
    Ok(())
}

fn success_result(feature: &str) -> UpdatableFeatureResult {
    let mut result = UpdatableFeatureResult::default();
    result.feature = text(feature);
    result.error_message = Some(text("NONE"));
    result
}
