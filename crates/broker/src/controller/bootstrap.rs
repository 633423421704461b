//! The bootstrap metadata of a new cluster.

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::batch::{BatchBuilder, BatchOptions, ControlKind};
use shore_wire::codec::Writer;
use shore_wire::records::metadata::{ConfigRecord, MetadataRecord};

use crate::config::alter::BROKER;
use crate::features::FEATURES;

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
    let index = wall.as_millis();
    let control = |base_offset, kind: ControlKind, value: Writer| {
        let options = BatchOptions { base_offset, leader_epoch: 0, control: true, ..BatchOptions::default() };
        let mut batch = BatchBuilder::new(options);
        batch.append(index, Some(&kind.key()), Some(value.as_slice()), []);
        batch.finish()
    };
    let mut header = Writer::new();
    header.i16(0);
    header.i64(0);
    header.no_tagged_fields();
    let mut footer = Writer::new();
    footer.i16(0);
    footer.no_tagged_fields();
    let mut levels = BatchBuilder::new(BatchOptions { base_offset: 1, leader_epoch: 0, ..BatchOptions::default() });
    for record in feature_records() {
        levels.append(index, None, Some(&record.encode()), []);
    }
    let end = 1 + i64::from(levels.count());
    [
        control(0, ControlKind::SnapshotHeader, header),
        levels.finish(),
        control(end, ControlKind::SnapshotFooter, footer),
    ]
    .concat()
    .into()
}
