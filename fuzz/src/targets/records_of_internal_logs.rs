//! Decodes records of `__consumer_offsets` and `__cluster_metadata`. A decoded record must survive encoding.
//!
//! The first byte chooses the log. For `__consumer_offsets` the second byte is the length of the key.

use shore_wire::records::group::GroupRecord;
use shore_wire::records::metadata::MetadataRecord;

pub fn run(bytes: &[u8]) {
    let Some((&log, rest)) = bytes.split_first() else { return };
    if log % 2 == 0 {
        let Some((&length, rest)) = rest.split_first() else { return };
        let Some((key, value)) = rest.split_at_checked(usize::from(length)) else { return };
        test_group_record(key, Some(value));
        test_group_record(key, None);
    } else if let Ok(record) = MetadataRecord::decode(rest) {
        let decoded = MetadataRecord::decode(&record.encode()).expect("an encoded record can be decoded");
        // A quota may be NaN, which does not equal itself.
        assert!(decoded == record || format!("{decoded:?}") == format!("{record:?}"), "{decoded:?} of {record:?}");
    }
}

fn test_group_record(key: &[u8], value: Option<&[u8]>) {
    let Ok(record) = GroupRecord::decode(key, value) else { return };
    // Strings of flexible versions may be too long for the version that is written.
    let Ok((key, value)) = record.encode() else { return };
    if !matches!(record, GroupRecord::Other { .. }) {
        assert_eq!(GroupRecord::decode(&key, value.as_deref()), Ok(record));
    }
}
