//! Parses the path, the headers and the body of a request.

use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use shore_app::{HttpRequest, HttpResponse};
use shore_base::{Duration, SmallSort};
use shore_client::{OffsetReset, TopicPartition, calls};

use super::limits::{Limit, MAX_BODY_BYTES};

#[derive(Clone)]
pub(super) enum Operation {
    Topics,
    Consumers,
    Produce(Vec<NewRecord>),
    Fetch { positions: Vec<Position>, timeout: Duration },
    Offsets { timestamp: i64, partitions: Vec<TopicPartition> },
    Committed { group: String, partitions: Vec<TopicPartition> },
    Instance(InstanceName, InstanceCall),
}

/// The group and the id of a consumer instance.
pub(super) type InstanceName = (String, String);

#[derive(Clone)]
pub(super) enum InstanceCall {
    /// `auto_commit` and `reset` apply if the call creates the instance.
    Consume {
        topics: Vec<String>,
        timeout: Duration,
        auto_commit: Option<Duration>,
        reset: OffsetReset,
    },
    /// Without positions, commits all that the instance has consumed.
    Commit(Vec<Position>),
    Delete,
}

#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewRecord {
    pub topic: Option<String>,
    pub value: Option<String>,
    pub key: Option<String>,
    pub partition: Option<i32>,
    pub timestamp: Option<i64>,
    #[serde(default)]
    pub headers: Vec<Header>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Header {
    pub key: String,
    pub value: Option<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Position {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

#[derive(Deserialize)]
struct Partition {
    topic: String,
    partition: i32,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct FetchBody {
    topic: Option<String>,
    partition: Option<i32>,
    offset: Option<i64>,
    topic_partition_offsets: Vec<Position>,
    timeout: Option<u64>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ConsumeBody {
    topic: Option<String>,
    topics: Vec<String>,
    timeout: Option<u64>,
}

const MAX_TIMEOUT_MILLIS: u64 = 20_000;
const MAX_PARTITIONS: usize = 1_000;
const MAX_NAME_BYTES: usize = 249;
const ROUTES: &str = "/produce, /fetch, /consume/GROUP/INSTANCE, /commit/GROUP/INSTANCE, /committed/GROUP/INSTANCE, \
                      /delete-consumer/GROUP/INSTANCE, /offsets/TIME, /topics and /consumers";

type Parsed<T> = Result<T, HttpResponse>;

impl Operation {
    pub fn parse(request: &HttpRequest) -> Parsed<Self> {
        if !["GET", "POST"].contains(&request.method.as_str()) {
            return Err(HttpResponse::error(405, "The method must be GET or POST."));
        }
        if request.body.len() > MAX_BODY_BYTES {
            return Err(Limit::Body.refusal());
        }
        let (path, query) = request.path.split_once('?').unwrap_or((&request.path, ""));
        let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let parameter =
            |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('=')).map(decode);
        let timeout = |millis: Option<u64>| {
            let millis = millis.or(parameter("timeout").as_deref().map(number).transpose()?);
            Parsed::Ok(Duration::from_millis(millis.unwrap_or(1_000).min(MAX_TIMEOUT_MILLIS)))
        };
        let segments: Vec<String> = path.split('/').filter(|segment| !segment.is_empty()).map(decode).collect();
        let instance = |group: &str, id: &str, call| match group.len().max(id.len()) {
            ..=MAX_NAME_BYTES => Ok(Self::Instance((group.to_owned(), id.to_owned()), call)),
            _ => Err(invalid(format!("The names of groups and instances have at most {MAX_NAME_BYTES} bytes."))),
        };
        match segments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["topics"] => Ok(Self::Topics),
            ["consumers"] => Ok(Self::Consumers),
            ["produce"] => produce(list(request)?, None),
            ["produce", topic] => produce(list(request)?, Some(topic)),
            ["produce", topic, value] => produce(
                vec![NewRecord { value: Some(value.to_owned()), key: parameter("key"), ..NewRecord::default() }],
                Some(topic),
            ),
            ["fetch"] => {
                let FetchBody { topic, partition, offset, topic_partition_offsets: mut positions, timeout: millis } =
                    body(request)?;
                match (topic, partition, offset) {
                    (Some(topic), Some(partition), Some(offset)) => {
                        positions.push(Position { topic, partition, offset })
                    }
                    (None, None, None) if !positions.is_empty() => {}
                    _ => return Err(invalid("A fetch needs a topic, a partition and an offset.")),
                }
                Ok(Self::Fetch { positions: limited(positions, 100)?, timeout: timeout(millis)? })
            }
            ["fetch", topic, partition, offset] => {
                let positions =
                    vec![Position { topic: topic.to_owned(), partition: number(partition)?, offset: number(offset)? }];
                Ok(Self::Fetch { positions, timeout: timeout(None)? })
            }
            ["consume", group, id, ref in_path @ ..] if in_path.len() <= 1 => {
                let ConsumeBody { topic, mut topics, timeout: millis } = body(request)?;
                topics.extend(topic.into_iter().chain(in_path.iter().map(|topic| (*topic).to_owned())));
                instance(group, id, consume(request, limited(topics, MAX_PARTITIONS)?, timeout(millis)?)?)
            }
            ["commit", group, id] => {
                let positions = limited(list(request)?, MAX_PARTITIONS)?;
                if positions.is_empty() && request.body.trim_ascii().starts_with(b"[") {
                    return Err(invalid(
                        "The list of offsets is empty. To commit all that was consumed, send no body.",
                    ));
                }
                instance(group, id, InstanceCall::Commit(positions))
            }
            ["delete-consumer", group, id] => instance(group, id, InstanceCall::Delete),
            ["committed", group, _] => {
                Ok(Self::Committed { group: group.to_owned(), partitions: partitions(request)? })
            }
            ["offsets", time] => Ok(Self::Offsets { timestamp: timestamp(time)?, partitions: partitions(request)? }),
            ["offsets", time, topic, partition] => Ok(Self::Offsets {
                timestamp: timestamp(time)?,
                partitions: vec![TopicPartition::new(topic, number(partition)?)],
            }),
            _ => Err(HttpResponse::error(404, &format!("There is no such path. The paths are {ROUTES}."))),
        }
    }
}

impl Position {
    pub fn tp(&self) -> TopicPartition {
        TopicPartition::new(&self.topic, self.partition)
    }
}

fn produce(mut records: Vec<NewRecord>, default_topic: Option<&str>) -> Parsed<Operation> {
    if records.is_empty() {
        return Err(invalid(
            r#"The body needs a record, such as {"topic": "orders", "value": "hello"}, or a list of them."#,
        ));
    }
    for record in &mut records {
        let topic = record.topic.take().or(default_topic.map(str::to_owned));
        record.topic = Some(topic.ok_or_else(|| invalid("Each record needs a topic."))?);
        if record.timestamp.is_some_and(|millis| millis < 0) {
            return Err(invalid("A timestamp must not be negative."));
        }
    }
    Ok(Operation::Produce(limited(records, 10_000)?))
}

fn consume(request: &HttpRequest, mut topics: Vec<String>, timeout: Duration) -> Parsed<InstanceCall> {
    if topics.is_empty() {
        return Err(invalid(r#"The body needs a topic, as in {"topic": "orders"}."#));
    }
    topics.small_sort();
    let reset = match request.header("Kafka-Auto-Offset-Reset") {
        None | Some("latest") => OffsetReset::Latest,
        Some("earliest") => OffsetReset::Earliest,
        Some("none") => OffsetReset::None,
        Some(_) => return Err(invalid("Kafka-Auto-Offset-Reset must be earliest, latest or none.")),
    };
    let interval: u32 = request.header("Kafka-Auto-Commit-Interval").map_or(Ok(5_000), number)?;
    let is_enabled = request.header("Kafka-Enable-Auto-Commit").map_or(Ok(true), str::parse);
    let is_enabled = is_enabled.map_err(|_| invalid("Kafka-Enable-Auto-Commit must be true or false."))?;
    Ok(InstanceCall::Consume {
        topics,
        timeout,
        auto_commit: is_enabled.then(|| Duration::from_millis(interval.into())),
        reset,
    })
}

fn body<T: DeserializeOwned + Default>(request: &HttpRequest) -> Parsed<T> {
    if request.body.trim_ascii().is_empty() {
        return Ok(T::default());
    }
    serde_json::from_slice(&request.body).map_err(|error| invalid(format!("The body is invalid: {error}.")))
}

/// Parses a body that has one item, a list of items, or nothing.
fn list<T: DeserializeOwned>(request: &HttpRequest) -> Parsed<Vec<T>> {
    match request.body.trim_ascii().starts_with(b"[") {
        true => body(request),
        false => Ok(body::<Option<T>>(request)?.into_iter().collect()),
    }
}

fn partitions(request: &HttpRequest) -> Parsed<Vec<TopicPartition>> {
    let all = limited(list(request)?, MAX_PARTITIONS)?;
    Ok(all.into_iter().map(|Partition { topic, partition }| TopicPartition { topic, partition }).collect())
}

fn limited<T>(items: Vec<T>, max: usize) -> Parsed<Vec<T>> {
    if items.len() <= max {
        Ok(items)
    } else {
        Err(HttpResponse::error(413, &format!("A request of this kind has at most {max} entries.")))
    }
}

fn timestamp(text: &str) -> Parsed<i64> {
    match text {
        "earliest" => Ok(calls::EARLIEST),
        "latest" => Ok(calls::LATEST),
        millis => Some(number(millis)?)
            .filter(|millis| *millis >= calls::EARLIEST)
            .ok_or_else(|| invalid("The time must be earliest, latest, or milliseconds since 1970.")),
    }
}

fn number<T: core::str::FromStr>(text: &str) -> Parsed<T> {
    text.parse().map_err(|_| invalid(format!("{text} is not a valid number here.")))
}

fn invalid(message: impl AsRef<str>) -> HttpResponse {
    HttpResponse::error(400, message.as_ref())
}

impl NewRecord {
    pub fn size(&self) -> usize {
        let size = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        // The lengths of a header take up to ten bytes.
        let headers: usize = self.headers.iter().map(|header| header.key.len() + size(&header.value) + 10).sum();
        size(&self.key) + size(&self.value) + headers
    }
}
