//! Decodes requests, responses and batches for the page.

use std::rc::Rc;

use bytes::Bytes;
use shore_wire::api::ApiKey;
use shore_wire::batch;
use shore_wire::codec::Reader;
use shore_wire::error::ErrorCode;
use shore_wire::fields::{self as wire, Direction, Label, Value};
use shore_wire::frame::{decode_request, decode_request_head, decode_response, decode_response_head};
use shore_wire::messages::*;
use shore_wire::security::SECRET_NAMES;

use super::fields;
use super::schemas::Schemas;
use crate::message::{BatchDetails, Field, FrameDetails, MAX_HUES, RecordDetails};
use crate::text;

/// The page shows this many bytes of a frame or a batch.
const MAX_SHOWN_BYTES: usize = 2_048;
/// The page shows this many records of a batch.
const MAX_SHOWN_RECORDS: usize = 100;
/// The page shows this many fields of a message.
const MAX_LINES: usize = 400;
const MAX_TEXT_BYTES: usize = 2_000;
/// Batches that decompress to more bytes are not shown.
const MAX_DECOMPRESSED_BYTES: usize = 16 * 1024 * 1024;

/// Empty if the version is unknown or the body is malformed.
fn body_fields(api_key: i16, direction: Direction, version: i16, body: &[u8]) -> Vec<wire::Field<'_>> {
    let Some(api) = ApiKey::from_key(api_key) else { return Vec::new() };
    wire::read_fields(api, direction, version, &mut Reader::new(body), MAX_LINES).unwrap_or_default()
}

/// Empty if the header is malformed.
fn response_body(api_key: i16, version: i16, frame: &Bytes) -> Bytes {
    let head = ApiKey::from_key(api_key).and_then(|api| decode_response_head(api, version, frame).ok());
    head.map(|(_, body)| body).unwrap_or_default()
}

/// The records of one partition in a request or a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordSet {
    pub topic: TopicRef,
    pub partition: i32,
    pub bytes: u32,
    pub records: u64,
    /// The keys of the first records.
    pub keys: Vec<Vec<u8>>,
}

/// Newer request versions identify topics by id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicRef {
    Name(Rc<str>),
    Id([u8; 16]),
}

impl TopicRef {
    fn of(name: &StrBytes, id: &Uuid) -> Self {
        if name.is_empty() { Self::Id(*id.as_bytes()) } else { Self::Name(name.as_str().into()) }
    }
}

/// The important parts of a request or a response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The records that the message carries.
    pub record_sets: Vec<RecordSet>,
    /// The partitions that a Fetch request asks for.
    pub requested: Vec<(TopicRef, i32)>,
    /// The group, topic, key or transactional id. For an incremental Fetch that lists no topics, a note instead.
    pub name: Option<Rc<str>>,
    pub error: Option<Rc<str>>,
    /// Whether this is a Produce request with `acks=0`.
    pub has_no_acks: bool,
}

pub fn summarize_request(api_key: i16, version: i16, body: &Bytes) -> Summary {
    let mut summary = Summary::default();
    match api_key {
        0 => {
            let Ok(request) = decode_request::<ProduceRequest>(body.clone(), version) else { return summary };
            summary.has_no_acks = request.acks == 0;
            for topic in &request.topic_data {
                let name = TopicRef::of(&topic.name, &topic.topic_id);
                for partition in &topic.partition_data {
                    summary.record_sets.extend(record_set(&name, partition.index, partition.records.as_ref()));
                }
            }
        }
        1 => {
            let Ok(request) = decode_request::<FetchRequest>(body.clone(), version) else { return summary };
            for topic in &request.topics {
                let name = TopicRef::of(&topic.topic, &topic.topic_id);
                summary.requested.extend(topic.partitions.iter().map(|partition| (name.clone(), partition.partition)));
            }
            // Within a fetch session, a request lists only the partitions that have changed.
            if request.topics.is_empty() && request.session_epoch > 0 {
                summary.name = Some("same partitions as before".into());
            }
        }
        // The names in BeginQuorumEpoch, EndQuorumEpoch and the registrations of nodes are those of listeners.
        53 | 54 | 62 | 70 => {}
        _ if has_secret(api_key, body) => {}
        _ => summary.name = first_name(&body_fields(api_key, Direction::Request, version, body)),
    }
    summary
}

pub fn summarize_response(api_key: i16, version: i16, frame: &Bytes) -> Summary {
    let mut summary = Summary::default();
    match api_key {
        0 => {
            let Ok((_, response)) = decode_response::<ProduceResponse>(frame.clone(), version) else { return summary };
            let partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
            summary.error = first_error(partitions.map(|partition| partition.error_code));
        }
        1 => {
            let Ok((_, response)) = decode_response::<FetchResponse>(frame.clone(), version) else { return summary };
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let codes = std::iter::once(response.error_code).chain(partitions.map(|partition| partition.error_code));
            summary.error = first_error(codes);
            for topic in &response.responses {
                let name = TopicRef::of(&topic.topic, &topic.topic_id);
                for partition in &topic.partitions {
                    summary.record_sets.extend(record_set(
                        &name,
                        partition.partition_index,
                        partition.records.as_ref(),
                    ));
                }
            }
        }
        78 => {
            let Ok((_, response)) = decode_response::<ShareFetchResponse>(frame.clone(), version) else {
                return summary;
            };
            let mut codes = vec![response.error_code];
            for topic in &response.responses {
                for partition in &topic.partitions {
                    codes.extend([partition.error_code, partition.acknowledge_error_code]);
                    let id = TopicRef::Id(*topic.topic_id.as_bytes());
                    summary.record_sets.extend(record_set(&id, partition.partition_index, Some(&partition.records)));
                }
            }
            summary.error = first_error(codes.into_iter());
        }
        _ => {
            let body = response_body(api_key, version, frame);
            let fields = body_fields(api_key, Direction::Response, version, &body);
            summary.error = first_error(fields.iter().filter_map(|field| match (field.label, field.value) {
                (Label::Name("ErrorCode"), Value::Integer(code)) => Some(code as i16),
                _ => None,
            }));
        }
    }
    summary
}

/// The ids and names of the topics in a Metadata response.
pub fn topic_names(version: i16, frame: &Bytes) -> Vec<([u8; 16], Rc<str>)> {
    let Ok((_, response)) = decode_response::<MetadataResponse>(frame.clone(), version) else { return Vec::new() };
    let topics = response.topics.iter().filter(|topic| topic.error_code == 0);
    topics.filter_map(|topic| Some((*topic.topic_id.as_bytes(), topic.name.as_ref()?.as_str().into()))).collect()
}

fn record_set(topic: &TopicRef, partition: i32, records: Option<&Bytes>) -> Option<RecordSet> {
    let records = records.filter(|records| !records.is_empty())?;
    let counts = batch::batches(records).filter_map(Result::ok).map(|batch| batch.count().max(0) as u64);
    Some(RecordSet {
        topic: topic.clone(),
        partition,
        bytes: records.len() as u32,
        records: counts.sum(),
        keys: first_keys(records),
    })
}

/// Each update of the page summarizes hundreds of requests, so large batches are not decompressed for their keys.
const MAX_BYTES_FOR_KEYS: usize = 16 * 1024;

fn first_keys(batches: &Bytes) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    for batch in batch::batches(batches).map_while(Result::ok).take(MAX_HUES) {
        if let Ok(records) = batch.records(MAX_BYTES_FOR_KEYS) {
            let first = records.iter().map_while(Result::ok).take(MAX_HUES);
            keys.extend(first.filter_map(|record| record.key.map(<[u8]>::to_vec)));
        }
    }
    keys
}

fn first_error(codes: impl Iterator<Item = i16>) -> Option<Rc<str>> {
    let code = codes.into_iter().find(|&code| code != 0)?;
    Some(ErrorCode::from_code(code).map_or_else(|| format!("error {code}").into(), |error| error.name().into()))
}

/// The first group, topic, key or transactional id in a request.
fn first_name(fields: &[wire::Field<'_>]) -> Option<Rc<str>> {
    let has_name =
        |field: &wire::Field<'_>, names: &[&'static str]| names.iter().any(|name| field.label == Label::Name(name));
    let text_of = |field: &wire::Field<'_>| match field.value {
        Value::String(name) if !name.is_empty() => Some(fields::shorten(name).into()),
        _ => None,
    };
    let find_text = |names: &[&'static str]| fields.iter().filter(|field| has_name(field, names)).find_map(text_of);
    find_text(&["GroupId"]).or_else(|| find_text(&["Key", "Name", "ResourceName", "TransactionalId"])).or_else(|| {
        let array = fields.iter().position(|field| has_name(field, &["CoordinatorKeys", "Groups", "TopicNames"]))?;
        fields.get(array + 1).filter(|field| field.label == Label::Index(0)).and_then(text_of)
    })
}

pub fn request_details(frame: &Bytes) -> FrameDetails {
    let mut lines = Vec::new();
    let mut shown = frame.len();
    if let Ok((head, body)) = decode_request_head(frame) {
        let client = head.client_id.as_ref().map_or("null".into(), |id| text::escape(id.as_str().as_bytes(), 200));
        let mut position = 0;
        let mut line = |name: &str, value: String, len: u32| {
            lines.push(Field {
                name: name.into(),
                value: value.into(),
                bytes: Some((position, len)),
                ..Field::default()
            });
            position += len;
        };
        line("ApiKey", format!("{} ({})", head.api_key, text::api_name(head.api_key)), 2);
        line("ApiVersion", head.api_version.to_string(), 2);
        line("CorrelationId", head.correlation_id.to_string(), 4);
        let client_bytes = head.client_id.as_ref().map_or(0, |id| id.as_str().len() as u32);
        line("ClientId", client, 2 + client_bytes);
        if has_secret(head.api_key, &body) {
            lines.push(hidden_body());
            shown -= body.len();
        } else {
            let fields = body_fields(head.api_key, Direction::Request, head.api_version, &body);
            lines.extend(fields.iter().map(fields::message_field));
        }
    }
    frame_details(frame, shown, lines)
}

pub fn response_details(api_key: i16, version: i16, frame: &Bytes) -> FrameDetails {
    let mut lines = Vec::new();
    if let Some(correlation) = shore_wire::frame::response_correlation_id(frame) {
        let value = correlation.to_string().into();
        lines.push(Field { name: "CorrelationId".into(), value, bytes: Some((0, 4)), ..Field::default() });
        let body = response_body(api_key, version, frame);
        lines.extend(body_fields(api_key, Direction::Response, version, &body).iter().map(fields::message_field));
    }
    frame_details(frame, frame.len(), lines)
}

/// Whether the body of a request can contain a password, a token or a hash that serves as one.
fn has_secret(api_key: i16, body: &Bytes) -> bool {
    match ApiKey::from_key(api_key) {
        Some(ApiKey::SaslAuthenticate | ApiKey::AlterUserScramCredentials) => true,
        Some(ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs) => mentions_password(body),
        Some(ApiKey::Envelope) => {
            let inner = decode_request::<EnvelopeRequest>(body.clone(), 0).map(|envelope| envelope.request_data);
            let inner = inner.ok().and_then(|frame| decode_request_head(&frame).ok());
            inner.is_none_or(|(head, body)| head.api_key == api_key || has_secret(head.api_key, &body))
        }
        _ => false,
    }
}

pub(super) fn mentions_password(bytes: &[u8]) -> bool {
    let contains = |word: &str| bytes.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word.as_bytes()));
    SECRET_NAMES.into_iter().any(contains)
}

fn hidden_body() -> Field {
    Field {
        name: "Body".into(),
        value: "hidden".into(),
        meaning: "it can contain a password".into(),
        ..Field::default()
    }
}

/// `shown` is the number of bytes that are no secret.
fn frame_details(frame: &Bytes, shown: usize, fields: Vec<Field>) -> FrameDetails {
    let bytes = frame[..shown.min(MAX_SHOWN_BYTES)].to_vec();
    FrameDetails { bytes, total_bytes: frame.len() as u64, fields }
}

pub(super) fn batch_details(bytes: &[u8], schemas: &Schemas) -> BatchDetails {
    let mut details = BatchDetails {
        bytes: bytes[..bytes.len().min(MAX_SHOWN_BYTES)].to_vec(),
        total_bytes: bytes.len() as u64,
        fields: fields::batch_header(bytes),
        ..BatchDetails::default()
    };
    let describe_error = |error: &dyn std::fmt::Display| Some(format!("The records cannot be read: {error}").into());
    let view = match batch::BatchView::parse(bytes) {
        Ok(view) => view,
        Err(error) => return BatchDetails { decode_error: describe_error(&error), ..details },
    };
    details.total_records = view.count().max(0) as u32;
    match view.records(MAX_DECOMPRESSED_BYTES) {
        Err(error) => details.decode_error = describe_error(&error),
        Ok(records) => {
            for record in records.iter().take(MAX_SHOWN_RECORDS) {
                match record {
                    Ok(record) => details.records.push(record_details(&record, schemas)),
                    Err(error) => details.decode_error = describe_error(&error),
                }
            }
        }
    }
    details
}

fn record_details(record: &batch::Record<'_>, schemas: &Schemas) -> RecordDetails {
    let escape = |bytes: &[u8]| Rc::<str>::from(text::escape(bytes, MAX_TEXT_BYTES));
    let decode = |bytes: &[u8]| escape(schemas.to_json(bytes).as_ref().map_or(bytes, String::as_bytes));
    RecordDetails {
        offset: record.offset,
        timestamp: record.timestamp,
        key: record.key.map(decode),
        value: record.value.map(decode),
        headers: record.headers.map(|header| (escape(header.key), header.value.map(escape))).take(50).collect(),
    }
}

#[cfg(test)]
mod tests {
    use shore_wire::batch::{BatchBuilder, BatchOptions};
    use shore_wire::frame::{encode_request, encode_response};
    use shore_wire::message;
    use shore_wire::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
    use shore_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};

    use super::*;

    fn batch() -> Bytes {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(1_000, Some(b"key"), Some(b"value"), [batch::Header { key: b"trace", value: Some(b"7") }]);
        builder.append(1_001, None, None, []);
        builder.finish()
    }

    #[test]
    fn a_produce_request_shows_its_records() {
        let mut partition = PartitionProduceData::default();
        partition.index = 2;
        partition.records = Some(batch());
        let mut topic = TopicProduceData::default();
        topic.name = "orders".into();
        topic.partition_data = vec![partition];
        let mut request = ProduceRequest::default();
        request.acks = -1;
        request.topic_data = vec![topic];
        let frame = encode_request(7, Some("shop"), 9, &request).unwrap().body();
        let (head, body) = decode_request_head(&frame).unwrap();
        let summary = summarize_request(head.api_key, head.api_version, &body);
        let record_set = &summary.record_sets[0];
        assert_eq!(
            (&record_set.topic, record_set.partition, record_set.records),
            (&TopicRef::Name("orders".into()), 2, 2)
        );
        let details = request_details(&frame);
        let line =
            |name: &str| details.fields.iter().find(|line| &*line.name == name).map(|line| line.value.to_string());
        assert_eq!(line("ClientId").as_deref(), Some("shop"));
        assert_eq!(line("Acks").as_deref(), Some("-1"));
        assert_eq!(line("Name").as_deref(), Some("\"orders\""));
        assert_eq!(line("TopicId"), None, "version 9 has no topic ids");
    }

    #[test]
    fn summaries_contain_names_and_errors() {
        let mut heartbeat = HeartbeatRequest::default();
        heartbeat.group_id = "billing".into();
        let frame = encode_request(1, None, 4, &heartbeat).unwrap().body();
        let (head, body) = decode_request_head(&frame).unwrap();
        assert_eq!(summarize_request(head.api_key, head.api_version, &body).name.as_deref(), Some("billing"));
        let mut end = EndTxnRequest::default();
        end.transactional_id = "bank".into();
        let frame = encode_request(1, None, 3, &end).unwrap().body();
        let (head, body) = decode_request_head(&frame).unwrap();
        assert_eq!(summarize_request(head.api_key, head.api_version, &body).name.as_deref(), Some("bank"));
        let mut response = HeartbeatResponse::default();
        response.error_code = 27;
        let frame = encode_response(1, 4, &response).unwrap().body();
        assert_eq!(summarize_response(12, 4, &frame).error.as_deref(), Some("REBALANCE_IN_PROGRESS"));
        assert!(response_details(12, 4, &frame).fields.iter().any(|line| &*line.name == "ErrorCode"));
    }

    #[test]
    fn a_response_shows_each_kind_of_field() {
        let partition = message!(MetadataResponsePartition { leader_id: 1, isr_nodes: vec![1, 2] });
        let topic = message!(MetadataResponseTopic { name: Some("orders".into()), partitions: vec![partition] });
        let frame = encode_response(7, 12, &message!(MetadataResponse { topics: vec![topic] })).unwrap().body();
        let line = |field: &Field| format!("{}{}={}", " ".repeat(field.depth.into()), field.name, field.value);
        let lines: Vec<_> = response_details(3, 12, &frame).fields.iter().map(line).collect();
        let expected = [
            "CorrelationId=7",
            "ThrottleTimeMs=0",
            "Brokers=[]",
            "ClusterId=null",
            "ControllerId=-1",
            "Topics=1 entry",
            " [0]=",
            "  ErrorCode=0",
            "  Name=\"orders\"",
            "  TopicId=AAAAAAAAAAAAAAAAAAAAAA",
            "  IsInternal=false",
            "  Partitions=1 entry",
            "   [0]=",
            "    ErrorCode=0",
            "    PartitionIndex=0",
            "    LeaderId=1",
            "    LeaderEpoch=-1",
            "    ReplicaNodes=[]",
            "    IsrNodes=2 entries",
            "     [0]=1",
            "     [1]=2",
            "    OfflineReplicas=[]",
            "  TopicAuthorizedOperations=-2147483648",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn a_batch_shows_its_records() {
        let details = batch_details(&batch(), &Schemas::default());
        assert_eq!((details.total_records, details.decode_error), (2, None));
        let first = &details.records[0];
        assert_eq!((first.key.as_deref(), first.value.as_deref()), (Some("key"), Some("value")));
        assert_eq!(first.headers, [("trace".into(), Some("7".into()))]);
        assert_eq!((details.records[1].offset, &details.records[1].value), (1, &None));
    }

    #[test]
    fn invalid_frames_are_shown_as_bytes() {
        let garbage = Bytes::from_static(&[0, 0, 0, 9, 1, 2]);
        assert_eq!(request_details(&garbage).fields, []);
        assert_eq!(summarize_request(0, 9, &garbage), Summary::default());
        assert_eq!(summarize_response(1, 12, &garbage), Summary::default());
        assert!(batch_details(&garbage, &Schemas::default()).decode_error.is_some());
    }
}
