//! The bootstrap metadata of a new cluster.

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::records::metadata::{ConfigRecord, MetadataRecord};

use crate::config::alter::BROKER;
use crate::features::FEATURES;
use crate::quorum::encode_snapshot;

/// Returns the initial metadata of a new cluster. `min_isr` is the controller's static `min.insync.replicas`.
pub(super) fn bootstrap_records(min_isr: i32) -> Vec<MetadataRecord> {
    let mut records = vec![MetadataRecord::BeginTransaction { name: Some("Bootstrap records".to_owned()) }];
    records.extend(feature_records());
    // Eligible leader replicas need a cluster-wide min.insync.replicas.
    records.push(MetadataRecord::Config(ConfigRecord {
        resource_type: BROKER,
        resource_name: String::new(),
        name: "min.insync.replicas".to_owned(),
        value: Some(min_isr.to_string()),
    }));
    records.push(MetadataRecord::EndTransaction);
    records
}

/// Returns the feature levels of a new cluster.
fn feature_records() -> impl Iterator<Item = MetadataRecord> {
    FEATURES.iter().filter_map(|feature| {
        Some(MetadataRecord::FeatureLevel { name: feature.name.to_owned(), level: feature.level? })
    })
}

/// Returns the file `bootstrap.checkpoint`: a snapshot with the feature levels of a new cluster.
pub(crate) fn bootstrap_checkpoint(wall: WallTime) -> Bytes {
    encode_snapshot((0, 0), &[], feature_records(), wall)
}
