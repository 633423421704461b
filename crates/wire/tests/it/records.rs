//! Compares the records of internal topics with the encoding of Apache Kafka (tests/wire/records, written by
//! Messages.java).

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_wire::records::group::GroupRecord;
use shore_wire::records::metadata::MetadataRecord;
use shore_wire::records::share::ShareRecord;
use shore_wire::records::transaction::TransactionRecord;

use crate::vectors::{Content, check_named_values, vectors};

/// Metadata records that are not supported because they belong to security features or to ZooKeeper.
const UNSUPPORTED: [&str; 8] = [
    "FenceBrokerRecord",
    "UnfenceBrokerRecord",
    "DelegationTokenRecord",
    "UserScramCredentialRecord",
    "AccessControlEntryRecord",
    "RemoveAccessControlEntryRecord",
    "RemoveUserScramCredentialRecord",
    "RemoveDelegationTokenRecord",
];

/// Metadata records with fields that are ignored when they are read, and these fields.
const WITH_IGNORED_FIELDS: [(&str, &str); 4] = [
    ("ClientQuotaRecord", "the value if the quota is removed"),
    ("RegisterBrokerRecord", "whether the broker migrates from ZooKeeper, cordoned log directories"),
    ("RegisterControllerRecord", "whether the controller is ready for a migration from ZooKeeper"),
    ("BrokerRegistrationChangeRecord", "log directories"),
];

#[test]
fn metadata_records_match_apache_kafkas_encoding() {
    let mut written = 0;
    let mut fields = 0;
    let mut unsupported = BTreeSet::new();
    for (file, name) in files(|name| name.ends_with("Record") && !CONTROL_RECORDS.contains(&name)) {
        let key: u32 = file[..2].parse().expect("a key");
        for ((version, _, content), bytes) in vectors(&format!("records/{file}")) {
            let label = format!("{name} v{version} {content:?}");
            let value = [&[1], &[key as u8], &[version as u8], &*bytes].concat();
            let Ok(record) = MetadataRecord::decode(&value) else {
                unsupported.insert(name.clone());
                continue;
            };
            assert!((0..value.len()).all(|end| MetadataRecord::decode(&value[..end]).is_err()), "{label} truncated");
            if name == "ZkMigrationStateRecord" {
                assert_eq!(record, MetadataRecord::NoOp, "{label} is ignored");
                continue;
            }
            let encoded = record.encode();
            assert_eq!(MetadataRecord::decode(&encoded).as_ref(), Ok(&record), "{label}");
            if content != Content::Default {
                fields += check_named_values(&format!("{record:?}"), &label);
            }
            let is_complete =
                content == Content::Default || !WITH_IGNORED_FIELDS.iter().any(|(ignored, _)| *ignored == name);
            if encoded[2] == version as u8 && is_complete {
                assert_eq!(encoded, value, "{label}");
                written += 1;
            }
        }
    }
    assert!(unsupported.iter().all(|name| UNSUPPORTED.contains(&&**name)), "{unsupported:?}");
    assert!(written >= 20 && fields >= 100, "{written} records written, {fields} fields");
}

/// Control records of the metadata log, which have a different format.
const CONTROL_RECORDS: [&str; 4] =
    ["KRaftVersionRecord", "SnapshotFooterRecord", "SnapshotHeaderRecord", "VotersRecord"];

#[test]
fn group_records_match_apache_kafkas_encoding() {
    let decode = |key: &[u8], value: Option<&[u8]>| GroupRecord::decode(key, value).expect("the record is valid");
    let encode = |record: &GroupRecord| record.encode().expect("the strings are short");
    let commits = compare(1, "OffsetCommit", &[1, 4], decode, encode);
    let groups = compare(2, "GroupMetadata", &[3], decode, encode);
    assert_eq!((commits, groups), ((3, 4), (3, 4)), "(encoded values, versions that are only read)");
}

#[test]
fn transaction_records_match_apache_kafkas_encoding() {
    let decode = |key: &[u8], value: Option<&[u8]>| TransactionRecord::decode(key, value).expect("the record is valid");
    let encode = |record: &TransactionRecord| record.encode().expect("the strings are short");
    assert_eq!(
        compare(0, "TransactionLog", &[1], decode, encode),
        (3, 1),
        "(encoded values, versions that are only read)"
    );
}

#[test]
fn records_of_consumer_groups_and_share_groups_are_encoded_as_by_kafka() {
    let is_modern = |name: &str| name.starts_with("ConsumerGroup") || name.starts_with("Share");
    // Kafka no longer writes the record type 4.
    for (file, _) in files(is_modern).iter().filter(|(file, name)| name.ends_with("Key") && !file.starts_with("04")) {
        let record_type: i16 = file[..2].parse().expect("a number");
        let keys = vectors(&format!("records/{file}"));
        let key = keys.iter().find(|((.., content), _)| *content == Content::Filled).expect("a key").1;
        let key = [&record_type.to_be_bytes(), &**key].concat();
        for ((version, _, content), bytes) in vectors(&format!("records/{}", file.replace("Key", "Value"))) {
            let value = [&version.to_be_bytes(), &*bytes].concat();
            let encoded = match record_type {
                0 | 1 => ShareRecord::decode(&key, Some(&value)).expect(file).expect("a known type").encode(),
                _ => GroupRecord::decode(&key, Some(&value)).expect(file).encode(),
            };
            // Decoding drops the metadata of a classic member without protocols, and fills in missing assignment epochs.
            let is_normalized = matches!((record_type, content), (5, Content::Default) | (8, Content::Nulls));
            let is_equal = encoded.expect(file) == (key.clone().into(), Some(value.into()));
            assert_eq!(is_equal, !is_normalized, "{file} {content:?}");
        }
    }
}

/// Decodes all values of a record type and encodes those in `written_versions` again. Returns the number of encoded
/// values and the number of versions that are only read.
fn compare<R: PartialEq + std::fmt::Debug>(
    record_type: i16,
    name: &str,
    written_versions: &[i16],
    decode: impl Fn(&[u8], Option<&[u8]>) -> R,
    encode: impl Fn(&R) -> (Bytes, Option<Bytes>),
) -> (usize, usize) {
    let keys = vectors(&format!("records/{record_type:02}-{name}Key.hex"));
    let values = vectors(&format!("records/{record_type:02}-{name}Value.hex"));
    let key = keys.iter().find(|((.., content), _)| *content == Content::Filled).expect("a key").1;
    let key = [&record_type.to_be_bytes(), &**key].concat();
    let tombstone = decode(&key, None);
    assert_eq!(encode(&tombstone), (key.clone().into(), None), "{name}: a tombstone");
    assert!(check_named_values(&format!("{tombstone:?}"), name) >= 1, "{tombstone:?}");

    let mut written = 0;
    let mut only_read = BTreeSet::new();
    for ((version, _, content), bytes) in values {
        let label = format!("{name} v{version} {content:?}");
        let value = [&version.to_be_bytes(), &*bytes].concat();
        let record = decode(&key, Some(&value));
        let named = check_named_values(&format!("{record:?}"), &label);
        assert!(content == Content::Default || named >= 4, "{label}: {record:?}");
        let (encoded_key, encoded) = encode(&record);
        let encoded = encoded.expect("a value");
        assert_eq!(encoded_key, key, "{label}");
        if encoded[..2] == value[..2] {
            assert_eq!(encoded, value, "{label}");
            assert!(written_versions.contains(&version), "{label}");
            written += 1;
        } else {
            only_read.insert(version);
        }
    }
    (written, only_read.len())
}

/// Returns the vector files of the selected records: file name and record name.
fn files(is_selected: impl Fn(&str) -> bool) -> Vec<(String, String)> {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/wire/records");
    let entries = std::fs::read_dir(folder).expect("the folder of records");
    let names = entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("a name"));
    let mut files: Vec<(String, String)> = names
        .filter_map(|file| {
            let name = file.strip_suffix(".hex")?;
            let name = name.split_once('-').map_or(name, |(_, name)| name).to_owned();
            is_selected(&name).then_some((file, name))
        })
        .collect();
    files.sort();
    assert!(files.len() >= 20, "{files:?}");
    files
}
