//! Support for request versions that Apache Kafka 3.9 still served and Apache Kafka 4 removed.
//!
//! The generated messages only cover the versions that Kafka 4 kept. So a request in a removed version is converted to
//! the oldest version that was kept before it is decoded, and its response is converted back after it was encoded. Only
//! the bodies differ: no removed version is flexible, so all of them have the same headers. ListOffsets 0 is missing
//! here, because its request has a different meaning and not only a different format.

use bytes::Bytes;

use crate::api::ApiKey;
use crate::codec::{DecodeError, Reader, Writer};

/// One step of converting a body from one version to another. The steps of a body follow its fields.
enum ConversionStep {
    /// Copy this many bytes.
    Copy(usize),
    /// Copy a nullable string.
    CopyString,
    /// Copy nullable bytes with an int32 length.
    CopyBytes,
    /// Copy a nullable array and apply these steps to each element.
    Each(&'static [ConversionStep]),
    /// Leave out the fields that these steps would copy.
    Remove(&'static [ConversionStep]),
    /// Insert a field with this encoded value.
    Insert(&'static [u8]),
    /// Copy everything that is left.
    CopyRest,
}

use ConversionStep::{Copy, CopyBytes, CopyRest, CopyString, Each, Insert, Remove};

/// How to convert a removed version to and from the oldest version that was kept.
struct RemovedVersion {
    api: ApiKey,
    version: i16,
    /// The oldest version that Apache Kafka 4 kept.
    codec_version: i16,
    /// Converts requests from `version` to `codec_version`.
    request: &'static [ConversionStep],
    /// Converts responses from `codec_version` to `version`.
    response: &'static [ConversionStep],
}

const fn removed_version(
    api: ApiKey,
    version: i16,
    codec_version: i16,
    request: &'static [ConversionStep],
    response: &'static [ConversionStep],
) -> RemovedVersion {
    RemovedVersion { api, version, codec_version, request, response }
}

const UNCHANGED: &[ConversionStep] = &[CopyRest];
const REMOVE_THROTTLE_TIME: ConversionStep = Remove(&[Copy(4)]);
const MINUS_ONE: &[u8] = &[0xff; 4];
/// The pattern type of the resource of an ACL. Before it existed, all patterns were LITERAL (3).
const INSERT_PATTERN_TYPE: ConversionStep = Insert(&[3]);

const REMOVED_VERSIONS: &[RemovedVersion] = &[
    // Requests: version 3 added the transactional id at the start (null here). Responses: version 1 added the throttle
    // time at the end, version 2 the log append time of each partition.
    removed_version(ApiKey::Produce, 0, 3, PRODUCE_REQUEST, &[PRODUCE_RESPONSE_TOPICS, REMOVE_THROTTLE_TIME]),
    removed_version(ApiKey::Produce, 1, 3, PRODUCE_REQUEST, &[PRODUCE_RESPONSE_TOPICS, CopyRest]),
    removed_version(ApiKey::Produce, 2, 3, PRODUCE_REQUEST, UNCHANGED),
    // Requests: version 3 added max_bytes, version 4 the isolation level. Responses: version 1 added the throttle time,
    // version 4 the last stable offset and the aborted transactions.
    removed_version(ApiKey::Fetch, 0, 4, FETCH_REQUEST, &[REMOVE_THROTTLE_TIME, FETCH_RESPONSE_TOPICS]),
    removed_version(ApiKey::Fetch, 1, 4, FETCH_REQUEST, &[Copy(4), FETCH_RESPONSE_TOPICS]),
    removed_version(ApiKey::Fetch, 2, 4, FETCH_REQUEST, &[Copy(4), FETCH_RESPONSE_TOPICS]),
    removed_version(ApiKey::Fetch, 3, 4, &[Copy(16), Insert(&[0]), CopyRest], &[Copy(4), FETCH_RESPONSE_TOPICS]),
    // Requests: version 1 added generation, member id and a commit timestamp per partition. Version 2 replaced the
    // timestamps by one retention time.
    removed_version(
        ApiKey::OffsetCommit,
        0,
        2,
        &[CopyString, Insert(MINUS_ONE), Insert(&[0, 0]), Insert(&[0xff; 8]), CopyRest],
        UNCHANGED,
    ),
    removed_version(
        ApiKey::OffsetCommit,
        1,
        2,
        &[
            CopyString,
            Copy(4),
            CopyString,
            Insert(&[0xff; 8]),
            Each(&[CopyString, Each(&[Copy(12), Remove(&[Copy(8)]), CopyString])]),
        ],
        UNCHANGED,
    ),
    removed_version(ApiKey::OffsetFetch, 0, 1, UNCHANGED, UNCHANGED),
    // Requests: version 1 added validate_only. Responses: version 1 added error messages, version 2 the throttle time.
    removed_version(
        ApiKey::CreateTopics,
        0,
        2,
        &[CopyRest, Insert(&[0])],
        &[REMOVE_THROTTLE_TIME, Each(&[CopyString, Copy(2), Remove(&[CopyString])])],
    ),
    removed_version(ApiKey::CreateTopics, 1, 2, UNCHANGED, &[REMOVE_THROTTLE_TIME, CopyRest]),
    removed_version(ApiKey::DeleteTopics, 0, 1, UNCHANGED, &[REMOVE_THROTTLE_TIME, CopyRest]),
    // Requests: version 2 added the current leader epoch. Responses: version 1 added the leader epoch, version 2 the
    // throttle time.
    removed_version(
        ApiKey::OffsetForLeaderEpoch,
        0,
        2,
        EPOCH_REQUEST,
        &[REMOVE_THROTTLE_TIME, Each(&[CopyString, Each(&[Copy(6), Remove(&[Copy(4)]), Copy(8)])])],
    ),
    removed_version(ApiKey::OffsetForLeaderEpoch, 1, 2, EPOCH_REQUEST, &[REMOVE_THROTTLE_TIME, CopyRest]),
    // Version 1 added the pattern type of resources.
    removed_version(
        ApiKey::DescribeAcls,
        0,
        1,
        &[Copy(1), CopyString, INSERT_PATTERN_TYPE, CopyRest],
        &[
            Copy(6),
            CopyString,
            Each(&[Copy(1), CopyString, Remove(&[Copy(1)]), Each(&[CopyString, CopyString, Copy(2)])]),
        ],
    ),
    removed_version(ApiKey::CreateAcls, 0, 1, ACL_REQUEST, UNCHANGED),
    removed_version(
        ApiKey::DeleteAcls,
        0,
        1,
        ACL_REQUEST,
        &[
            Copy(4),
            Each(&[
                Copy(2),
                CopyString,
                Each(&[Copy(2), CopyString, Copy(1), CopyString, Remove(&[Copy(1)]), CopyString, CopyString, Copy(2)]),
            ]),
        ],
    ),
    // Requests: version 1 added include_synonyms. Responses: version 1 added synonyms and replaced is_default by the
    // source of the config. Apache Kafka 3.9 always returns is_default = false in version 0.
    removed_version(
        ApiKey::DescribeConfigs,
        0,
        1,
        &[CopyRest, Insert(&[0])],
        &[
            Copy(4),
            Each(&[
                Copy(2),
                CopyString,
                Copy(1),
                CopyString,
                Each(&[
                    CopyString,
                    CopyString,
                    Copy(1),
                    Remove(&[Copy(1)]),
                    Insert(&[0]),
                    Copy(1),
                    Remove(&[Each(&[CopyString, CopyString, Copy(1)])]),
                ]),
            ]),
        ],
    ),
    removed_version(ApiKey::AlterReplicaLogDirs, 0, 1, UNCHANGED, UNCHANGED),
    removed_version(ApiKey::DescribeLogDirs, 0, 1, UNCHANGED, UNCHANGED),
    removed_version(ApiKey::CreateDelegationToken, 0, 1, UNCHANGED, UNCHANGED),
    removed_version(ApiKey::RenewDelegationToken, 0, 1, UNCHANGED, UNCHANGED),
    removed_version(ApiKey::ExpireDelegationToken, 0, 1, UNCHANGED, UNCHANGED),
    removed_version(ApiKey::DescribeDelegationToken, 0, 1, UNCHANGED, UNCHANGED),
];

const PRODUCE_REQUEST: &[ConversionStep] = &[Insert(&[0xff, 0xff]), CopyRest];
const PRODUCE_RESPONSE_TOPICS: ConversionStep = Each(&[CopyString, Each(&[Copy(14), Remove(&[Copy(8)])])]);
const FETCH_REQUEST: &[ConversionStep] = &[Copy(12), Insert(&[0x7f, 0xff, 0xff, 0xff, 0]), CopyRest];
const FETCH_RESPONSE_TOPICS: ConversionStep =
    Each(&[CopyString, Each(&[Copy(14), Remove(&[Copy(8), Each(&[Copy(16)])]), CopyBytes])]);
const EPOCH_REQUEST: &[ConversionStep] = &[Each(&[CopyString, Each(&[Copy(4), Insert(MINUS_ONE), Copy(4)])])];
const ACL_REQUEST: &[ConversionStep] =
    &[Each(&[Copy(1), CopyString, INSERT_PATTERN_TYPE, CopyString, CopyString, Copy(2)])];

/// The highest version that any API removed.
const MAX_REMOVED_VERSION: i16 = 3;

fn find(api_key: i16, version: i16) -> Option<&'static RemovedVersion> {
    if version > MAX_REMOVED_VERSION {
        return None;
    }
    REMOVED_VERSIONS.iter().find(|removed| removed.api.key() == api_key && removed.version == version)
}

/// The version in which the generated code reads and writes messages for a client that uses `version`.
pub(crate) fn codec_version(api_key: i16, version: i16) -> i16 {
    find(api_key, version).map_or(version, |removed| removed.codec_version)
}

/// Converts the body of a request from `version` to [`codec_version`].
pub(crate) fn upgrade_request(api_key: i16, version: i16, body: Bytes) -> Result<Bytes, DecodeError> {
    match find(api_key, version) {
        Some(removed) => convert(removed.request, &body),
        None => Ok(body),
    }
}

/// Converts the body of a response from [`codec_version`] to `version`. Returns `None` if `version` was not removed.
pub(crate) fn downgrade_response(api_key: i16, version: i16, body: &[u8]) -> Option<Bytes> {
    let removed = find(api_key, version)?;
    Some(convert(removed.response, body).expect("the response was encoded in the kept version"))
}

fn convert(steps: &[ConversionStep], body: &[u8]) -> Result<Bytes, DecodeError> {
    let mut reader = Reader::new(body);
    let mut writer = Writer::with_capacity(body.len() + 16);
    apply_steps(steps, &mut reader, &mut writer)?;
    reader.finish()?;
    Ok(writer.into_bytes())
}

fn apply_steps(steps: &[ConversionStep], reader: &mut Reader<'_>, writer: &mut Writer) -> Result<(), DecodeError> {
    for step in steps {
        match step {
            Copy(count) => writer.raw(reader.take(*count)?),
            CopyString => {
                let length = reader.i16()?;
                writer.i16(length);
                writer.raw(reader.take(usize::try_from(length).unwrap_or(0))?);
            }
            CopyBytes => {
                let length = reader.i32()?;
                writer.i32(length);
                writer.raw(reader.take(usize::try_from(length).unwrap_or(0))?);
            }
            Each(element) => {
                let count = reader.i32()?;
                writer.i32(count);
                // A count that is too large causes an error, because every element takes at least one byte.
                for _ in 0..count {
                    apply_steps(element, reader, writer)?;
                }
            }
            Remove(removed) => apply_steps(removed, reader, &mut Writer::new())?,
            Insert(bytes) => writer.raw(bytes),
            CopyRest => writer.raw(reader.take(reader.remaining())?),
        }
    }
    Ok(())
}
