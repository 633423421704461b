//! The parts of each request, and how a response reports an error for one of them.
//!
//! A part is a partition, a topic, a group or the whole request, whichever has its own error code.

use bytes::Bytes;
use shore_wire::api::ApiKey;
use shore_wire::codec::{Reader, Writer};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame, RequestHead, decode_request_head};
use shore_wire::messages::*;

/// Selects parts of a request. The default selects all.
#[derive(Clone, Debug, Default)]
pub(super) struct Scope {
    pub topic: Option<String>,
    /// Newer requests have only the id of a topic.
    pub topic_id: Option<Uuid>,
    pub partition: Option<i32>,
    pub group: Option<String>,
}

#[derive(PartialEq)]
pub(super) enum Filter {
    Topic,
    Partition,
    Group,
}

pub(super) struct Api {
    pub key: ApiKey,
    /// The filters that can select requests of this API.
    pub filters: &'static [Filter],
}

/// Separate from [`Api`], so that a program that only parses rules, like the page's UI, links no codecs.
struct Handlers {
    split: fn(&RequestHead, Bytes, &mut Injector) -> Option<Bytes>,
    respond: fn(&RequestHead, Bytes, Option<Bytes>, Injector) -> Option<Frame>,
}

struct Injector {
    scope: Scope,
    version: i16,
    code: i16,
    has_failed_part: bool,
    has_other_part: bool,
}

trait Injectable: RequestResponsePair<Response: Default> {
    /// Removes the selected parts from the request, and sets their errors in the response.
    fn inject(&mut self, response: &mut Self::Response, injector: &mut Injector);
}

pub(super) fn find(key: ApiKey) -> Option<&'static Api> {
    APIS.iter().find(|api| api.key == key)
}

pub(super) fn has_part(request: &Bytes, scope: &Scope) -> bool {
    split_request(request, scope).is_some_and(|(injector, _)| injector.has_failed_part)
}

/// The request without the selected parts. `None` if no part remains, or if its version cannot be encoded.
pub(super) fn remove_parts(request: &Bytes, scope: &Scope) -> Option<Bytes> {
    split_request(request, scope)?.1
}

/// Adds the errors to the broker's response. If `response` is `None`, all parts fail.
pub(super) fn respond(request: &Bytes, response: Option<Bytes>, scope: &Scope, error: ErrorCode) -> Option<Frame> {
    let (head, body) = decode_request_head(request).ok()?;
    (handlers(ApiKey::from_key(head.api_key)?)?.respond)(&head, body, response, Injector::new(&head, scope, error))
}

pub(super) fn is_incremental_fetch(request: &Bytes) -> bool {
    let fetch = decode_request_head(request).ok().filter(|(head, _)| head.api_key == ApiKey::Fetch.key());
    let fetch = fetch.and_then(|(head, body)| decode::<FetchRequest>(&head, body));
    fetch.is_some_and(|fetch| fetch.session_epoch > 0)
}

fn split_request(request: &Bytes, scope: &Scope) -> Option<(Injector, Option<Bytes>)> {
    let (head, body) = decode_request_head(request).ok()?;
    let mut injector = Injector::new(&head, scope, ErrorCode::UnknownServerError);
    let rest = (handlers(ApiKey::from_key(head.api_key)?)?.split)(&head, body, &mut injector);
    Some((injector, rest))
}

fn split<R: Injectable>(head: &RequestHead, body: Bytes, injector: &mut Injector) -> Option<Bytes> {
    let mut request: R = decode(head, body)?;
    request.inject(&mut Default::default(), injector);
    let encode = || frame::encode_request(head.correlation_id, head.client_id.as_deref(), head.api_version, &request);
    Some(injector.has_other_part.then(encode)?.ok()?.body())
}

fn respond_to<R: Injectable>(
    head: &RequestHead,
    body: Bytes,
    served: Option<Bytes>,
    mut injector: Injector,
) -> Option<Frame> {
    let served = served.and_then(|served| frame::decode_response(served, head.api_version).ok());
    if served.is_none() {
        injector.scope = Scope::default();
    }
    let mut response: R::Response = served.map(|(_, response)| response).unwrap_or_default();
    decode::<R>(head, body)?.inject(&mut response, &mut injector);
    match is_list_offsets_0(head) {
        true => downgrade_list_offsets(head, frame::encode_response(head.correlation_id, 1, &response).ok()?),
        false => frame::encode_response(head.correlation_id, head.api_version, &response).ok(),
    }
}

fn decode<R: KafkaRequest>(head: &RequestHead, body: Bytes) -> Option<R> {
    match is_list_offsets_0(head) {
        true => frame::decode_request(upgrade_list_offsets(&body)?, 1).ok(),
        false => frame::decode_request(body, head.api_version).ok(),
    }
}

/// The codec lacks ListOffsets version 0, whose meaning differs from version 1. Both have the same errors.
fn is_list_offsets_0(head: &RequestHead) -> bool {
    (head.api_key, head.api_version) == (ApiKey::ListOffsets.key(), 0)
}

fn upgrade_list_offsets(body: &[u8]) -> Option<Bytes> {
    let mut reader = Reader::new(body);
    let mut writer = Writer::new();
    writer.i32(reader.i32().ok()?);
    // Version 1 has no limit for the number of offsets.
    copy_partitions(reader, writer, 16, |writer, partition| writer.raw(&partition[..12]))
}

fn downgrade_list_offsets(head: &RequestHead, response: Frame) -> Option<Frame> {
    // Version 0 has a list of offsets after the error code.
    let body = copy_partitions(Reader::new(&response.body()[4..]), Writer::new(), 22, |writer, partition| {
        writer.raw(&partition[..6]);
        writer.array_len(0);
    })?;
    frame::response_with_body(ApiKey::ListOffsets, head.correlation_id, 0, &body).ok()
}

fn copy_partitions(mut reader: Reader, mut writer: Writer, size: usize, copy: fn(&mut Writer, &[u8])) -> Option<Bytes> {
    let topics = reader.array(|reader| Ok((reader.string()?, reader.array(|reader| reader.take(size))?))).ok()?;
    writer.array(&topics, |writer, (name, partitions)| {
        writer.string(name);
        writer.array(partitions, |writer, partition| copy(writer, partition));
    });
    Some(writer.into_bytes())
}

impl Scope {
    pub fn is_everything(&self) -> bool {
        self.topic.is_none() && self.partition.is_none() && self.group.is_none()
    }
}

impl Injector {
    fn new(head: &RequestHead, scope: &Scope, error: ErrorCode) -> Self {
        let scope = scope.clone();
        let version = head.api_version;
        let code = error.code();
        Self { scope, version, code, has_failed_part: false, has_other_part: false }
    }

    /// Returns whether the scope selects this part, and notes the result in `has_failed_part` or `has_other_part`.
    fn fails(&mut self, group: Option<&str>, topic: Option<(&str, Uuid)>, partition: Option<i32>) -> bool {
        let scope = &self.scope;
        let is_topic = |wanted: &str| topic.is_some_and(|(name, id)| name == wanted || Some(id) == scope.topic_id);
        let fails = scope.group.as_deref().is_none_or(|wanted| group == Some(wanted))
            && scope.topic.as_deref().is_none_or(is_topic)
            && scope.partition.is_none_or(|wanted| partition == Some(wanted));
        *if fails { &mut self.has_failed_part } else { &mut self.has_other_part } = true;
        fails
    }

    fn fails_group(&mut self, group: &str) -> bool {
        self.fails(Some(group), None, None)
    }

    fn fails_topic(&mut self, name: &str, id: Uuid) -> bool {
        self.fails(None, Some((name, id)), None)
    }

    fn selects_partitions(&self) -> bool {
        self.scope.topic.is_some() || self.scope.partition.is_some()
    }
}

/// Finds an entry of a response, or adds one.
fn entry<T: Default>(list: &mut Vec<T>, is_wanted: impl Fn(&T) -> bool) -> &mut T {
    let index = list.iter().rposition(is_wanted).unwrap_or_else(|| {
        list.push(T::default());
        list.len() - 1
    });
    &mut list[index]
}

/// Replaces a part of a response by one with the error and these fields.
macro_rules! fail {
    ($injector:ident, $list:expr, by $key:ident = $value:expr $(, $field:ident: $field_value:expr)*) => {{
        let key = $value;
        fail!($injector, entry(&mut $list, |result| result.$key == key), $key: key $(, $field: $field_value)*)
    }};
    ($injector:ident, $result:expr $(, $field:ident: $value:expr)*) => {{
        let result = &mut *$result;
        *result = Default::default();
        result.error_code = $injector.code;
        $(result.$field = $value;)*
    }};
}

/// Fails the selected partitions of a list of topics. The block gets a partition's number and the topic in the
/// response.
macro_rules! partitions {
    (
        $injector:ident, $group:expr, $topics:expr => $results:expr, $name:ident $(or $id:ident)?,
        $partitions:ident $(. $number:ident)?, |$index:ident, $result:ident| $fail:expr
    ) => {
        $topics.retain_mut(|topic| {
            let id = None$(.or(Some(topic.$id)))?.unwrap_or(Uuid::ZERO);
            topic.$partitions.retain(|partition| {
                let $index: i32 = (*partition)$(.$number)?;
                let fails = $injector.fails($group, Some((topic.$name.as_str(), id)), Some($index));
                if fails {
                    let $result = entry(&mut $results, |result| result.$name == topic.$name $(&& result.$id == id)?);
                    $result.$name = topic.$name.clone();
                    $($result.$id = id;)?
                    $fail;
                }
                !fails
            });
            !topic.$partitions.is_empty()
        })
    };
}

/// Fails the selected items of a list.
fn items<T>(list: &mut Vec<T>, mut fail_if_selected: impl FnMut(&T) -> Option<()>) {
    list.retain(|item| fail_if_selected(item).is_none());
}

macro_rules! apis {
    (|$request:ident, $response:ident, $injector:ident| $($key:ident $type:ident [$($filter:ident),*] $body:block)*) => {
        pub(super) const APIS: &[Api] = &[$(Api { key: ApiKey::$key, filters: &[$(Filter::$filter),*] },)*];

        fn handlers(key: ApiKey) -> Option<Handlers> {
            match key {
                $(ApiKey::$key => Some(Handlers { split: split::<$type>, respond: respond_to::<$type> }),)*
                _ => None,
            }
        }

        $(impl Injectable for $type {
            fn inject(&mut self, $response: &mut Self::Response, $injector: &mut Injector) {
                #[allow(unused_variables, reason = "some requests have no parts")]
                let $request = self;
                $body
            }
        })*
    };
}

apis! { |request, response, it|
    Produce ProduceRequest [Topic, Partition] {
        partitions!(it, None, request.topic_data => response.responses, name or topic_id, partition_data.index, |index, topic| {
            fail!(it, topic.partition_responses, by index = index, base_offset: -1)
        });
    }
    Fetch FetchRequest [Topic, Partition] {
        if request.session_epoch > 0 || it.code == ErrorCode::FetchSessionIdNotFound.code() && it.version >= 7 {
            it.has_failed_part = true;
            return fail!(it, response);
        }
        partitions!(it, None, request.topics => response.responses, topic or topic_id, partitions.partition, |index, topic| {
            fail!(it, topic.partitions, by partition_index = index, high_watermark: -1, records: Some(Bytes::new()))
        });
        // As in Kafka, an error ends the wait. A session would lack the failed partitions.
        request.max_wait_ms = 0;
        request.session_id = 0;
        request.session_epoch = -1;
    }
    ListOffsets ListOffsetsRequest [Topic, Partition] {
        partitions!(it, None, request.topics => response.topics, name, partitions.partition_index, |index, topic| {
            fail!(it, topic.partitions, by partition_index = index)
        });
    }
    Metadata MetadataRequest [Topic] {
        // The response must list the brokers, and only they know which topics exist.
        it.has_other_part = true;
        it.has_failed_part = request.topics.as_ref().is_none_or(|topics| topics.is_empty() && it.version == 0);
        let requested = request.topics.iter().flatten().map(|topic| (topic.name.clone(), topic.topic_id));
        let served = response.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id));
        let topics: Vec<_> = if it.has_failed_part { served.collect() } else { requested.collect() };
        for (name, id) in topics {
            if it.fails_topic(name.as_deref().unwrap_or_default(), id) {
                fail!(it, response.topics, by name = name.clone(), topic_id: id);
                if let Some(topics) = &mut request.topics {
                topics.retain(|topic| topic.name != name);
            }
            }
        }
    }
    OffsetCommit OffsetCommitRequest [Topic, Partition, Group] {
        let group = Some(request.group_id.as_str());
        partitions!(it, group, request.topics => response.topics, name or topic_id, partitions.partition_index, |index, topic| {
            fail!(it, topic.partitions, by partition_index = index)
        });
    }
    OffsetFetch OffsetFetchRequest [Topic, Partition, Group] {
        let by_partition = it.selects_partitions() || it.version < 2;
        if it.version < 8 && by_partition {
            let group = Some(request.group_id.as_str());
            let topics = request.topics.get_or_insert_default();
            partitions!(it, group, topics => response.topics, name, partition_indexes, |index, topic| {
                fail!(it, topic.partitions, by partition_index = index, committed_offset: -1)
            });
        } else if it.version < 8 && it.fails_group(&request.group_id) {
            fail!(it, response);
        }
        request.groups.retain_mut(|group| match &mut group.topics {
            Some(topics) if by_partition => {
                let result = entry(&mut response.groups, |result| result.group_id == group.group_id);
                result.group_id = group.group_id.clone();
                partitions!(it, Some(group.group_id.as_str()), topics => result.topics, name or topic_id, partition_indexes, |index, topic| {
                    fail!(it, topic.partitions, by partition_index = index, committed_offset: -1)
                });
                true
            }
            _ if it.fails_group(&group.group_id) => {
                fail!(it, response.groups, by group_id = group.group_id.clone());
                false
            }
            _ => true,
        });
    }
    FindCoordinator FindCoordinatorRequest [Group] {
        if it.version < 4 && it.fails_group(&request.key) {
            fail!(it, response, node_id: -1, port: -1);
        }
        items(&mut request.coordinator_keys, |key| {
            it.fails_group(key).then(|| fail!(it, response.coordinators, by key = key.clone(), node_id: -1, port: -1))
        });
    }
    JoinGroup JoinGroupRequest [Group] {
        if it.fails_group(&request.group_id) {
            let protocol = (it.version < 7).then(StrBytes::default);
            fail!(it, response, member_id: request.member_id.clone(), protocol_name: protocol);
        }
    }
    Heartbeat HeartbeatRequest [Group] { it.fails_group(&request.group_id).then(|| fail!(it, response)); }
    LeaveGroup LeaveGroupRequest [Group] { it.fails_group(&request.group_id).then(|| fail!(it, response)); }
    SyncGroup SyncGroupRequest [Group] { it.fails_group(&request.group_id).then(|| fail!(it, response)); }
    DescribeGroups DescribeGroupsRequest [Group] {
        items(&mut request.groups, |id| it.fails_group(id).then(|| fail!(it, response.groups, by group_id = id.clone())));
    }
    ListGroups ListGroupsRequest [] { it.fails(None, None, None).then(|| fail!(it, response)); }
    CreateTopics CreateTopicsRequest [Topic] {
        items(&mut request.topics, |topic| {
            it.fails_topic(&topic.name, Uuid::ZERO).then(|| fail!(it, response.topics, by name = topic.name.clone()))
        });
    }
    DeleteTopics DeleteTopicsRequest [Topic] {
        items(&mut request.topic_names, |name| {
            it.fails_topic(name, Uuid::ZERO).then(|| fail!(it, response.responses, by name = Some(name.clone())))
        });
        items(&mut request.topics, |topic| {
            it.fails_topic(topic.name.as_deref().unwrap_or_default(), topic.topic_id).then(|| match &topic.name {
                Some(_) => fail!(it, response.responses, by name = topic.name.clone()),
                None => fail!(it, response.responses, by topic_id = topic.topic_id, name: None),
            })
        });
    }
    DeleteRecords DeleteRecordsRequest [Topic, Partition] {
        partitions!(it, None, request.topics => response.topics, name, partitions.partition_index, |index, topic| {
            fail!(it, topic.partitions, by partition_index = index, low_watermark: -1)
        });
    }
    InitProducerId InitProducerIdRequest [] {
        it.fails(None, None, None).then(|| fail!(it, response, producer_epoch: -1));
    }
    AddPartitionsToTxn AddPartitionsToTxnRequest [Topic, Partition] {
        // Only brokers use the later versions.
        if it.version >= 4 && it.fails(None, None, None) {
            fail!(it, response);
        }
        partitions!(it, None, request.v3_and_below_topics => response.results_by_topic_v3_and_below, name, partitions, |index, topic| {
            let result = entry(&mut topic.results_by_partition, |result| result.partition_index == index);
            result.partition_index = index;
            result.partition_error_code = it.code;
        });
    }
    AddOffsetsToTxn AddOffsetsToTxnRequest [Group] { it.fails_group(&request.group_id).then(|| fail!(it, response)); }
    EndTxn EndTxnRequest [] { it.fails(None, None, None).then(|| fail!(it, response)); }
    TxnOffsetCommit TxnOffsetCommitRequest [Topic, Partition, Group] {
        let group = Some(request.group_id.as_str());
        partitions!(it, group, request.topics => response.topics, name or topic_id, partitions.partition_index, |index, topic| {
            fail!(it, topic.partitions, by partition_index = index)
        });
    }
    CreatePartitions CreatePartitionsRequest [Topic] {
        items(&mut request.topics, |topic| {
            it.fails_topic(&topic.name, Uuid::ZERO).then(|| fail!(it, response.results, by name = topic.name.clone()))
        });
    }
    DeleteGroups DeleteGroupsRequest [Group] {
        items(&mut request.groups_names, |id| {
            it.fails_group(id).then(|| fail!(it, response.results, by group_id = id.clone()))
        });
    }
    OffsetDelete OffsetDeleteRequest [Topic, Partition, Group] {
        let group = request.group_id.as_str();
        if it.selects_partitions() {
            partitions!(it, Some(group), request.topics => response.topics, name, partitions.partition_index, |index, topic| {
                fail!(it, topic.partitions, by partition_index = index)
            });
        } else if it.fails_group(group) {
            fail!(it, response);
        }
    }
    ConsumerGroupHeartbeat ConsumerGroupHeartbeatRequest [Group] {
        it.fails_group(&request.group_id).then(|| fail!(it, response));
    }
    ConsumerGroupDescribe ConsumerGroupDescribeRequest [Group] {
        items(&mut request.group_ids, |id| {
            it.fails_group(id).then(|| fail!(it, response.groups, by group_id = id.clone()))
        });
    }
    ShareGroupHeartbeat ShareGroupHeartbeatRequest [Group] {
        it.fails_group(&request.group_id).then(|| fail!(it, response));
    }
    ShareGroupDescribe ShareGroupDescribeRequest [Group] {
        items(&mut request.group_ids, |id| {
            it.fails_group(id).then(|| fail!(it, response.groups, by group_id = id.clone()))
        });
    }
    ShareFetch ShareFetchRequest [Group] {
        it.fails_group(request.group_id.as_deref().unwrap_or_default()).then(|| fail!(it, response));
    }
    ShareAcknowledge ShareAcknowledgeRequest [Group] {
        it.fails_group(request.group_id.as_deref().unwrap_or_default()).then(|| fail!(it, response));
    }
    DescribeShareGroupOffsets DescribeShareGroupOffsetsRequest [Group] {
        items(&mut request.groups, |group| {
            it.fails_group(&group.group_id).then(|| fail!(it, response.groups, by group_id = group.group_id.clone()))
        });
    }
    AlterShareGroupOffsets AlterShareGroupOffsetsRequest [Group] {
        it.fails_group(&request.group_id).then(|| fail!(it, response));
    }
    DeleteShareGroupOffsets DeleteShareGroupOffsetsRequest [Group] {
        it.fails_group(&request.group_id).then(|| fail!(it, response));
    }
}

#[cfg(test)]
mod tests {
    use shore_client::AdminRequest;
    use shore_wire::message;

    use super::*;

    const ERROR: ErrorCode = ErrorCode::ClusterAuthorizationFailed;

    /// Checks each version that the codec has. `has_error` looks at the decoded response.
    fn check<R: Injectable>(request: impl Fn(i16) -> R, has_error: impl Fn(&R::Response) -> bool) -> ApiKey {
        let mut versions = 0;
        for version in 0..20 {
            let Ok(frame) = frame::encode_request(7, Some("c"), version, &request(version)) else { continue };
            let frame = frame.body();
            let what = format!("{} v{version}", R::NAME);
            assert!(has_part(&frame, &Scope::default()), "{what}");
            let response = respond(&frame, None, &Scope::default(), ERROR).expect(&what);
            let (id, response) = frame::decode_response(response.body(), version).expect(&what);
            assert!(id == 7 && has_error(&response), "{what}");
            versions += 1;
        }
        let range = R::SUPPORTED_VERSIONS;
        assert!(versions > range.max().value() - range.min().value(), "{}: only {versions} versions", R::NAME);
        ApiKey::from_key(R::API_KEY.value()).unwrap()
    }

    fn check_admin<R: Injectable + AdminRequest + Clone>(request: R) -> ApiKey {
        check(|_| request.clone(), |response| R::outcomes(response).iter().any(|outcome| outcome.code == ERROR.code()))
    }

    fn one<T: Default>(change: impl FnOnce(&mut T)) -> Vec<T> {
        let mut item = T::default();
        change(&mut item);
        vec![item]
    }

    /// A request with one topic and one partition.
    macro_rules! with_partition {
        ($type:ident.$topics:ident.$partitions:ident) => {{
            let mut request = $type::default();
            request.$topics.push(Default::default());
            request.$topics[0].$partitions.push(Default::default());
            request
        }};
    }

    #[test]
    fn each_error_response_decodes_in_every_version() {
        let code = ERROR.code();
        let group = || vec![StrBytes::from("g")];
        let mut checked = vec![
            check(
                |_| with_partition!(ProduceRequest.topic_data.partition_data),
                |it| it.responses[0].partition_responses[0].error_code == code,
            ),
            check_admin(with_partition!(FetchRequest.topics.partitions)),
            check_admin(with_partition!(ListOffsetsRequest.topics.partitions)),
            check_admin(message!(MetadataRequest { topics: Some(one(|_| ())) })),
            check_admin(with_partition!(OffsetCommitRequest.topics.partitions)),
            check(
                |version| match version {
                    ..8 => message!(OffsetFetchRequest {
                        topics: Some(one(|topic: &mut offset_fetch_request::OffsetFetchRequestTopic| topic
                            .partition_indexes
                            .push(0)))
                    }),
                    _ => message!(OffsetFetchRequest { groups: one(|_| ()) }),
                },
                |it| {
                    it.error_code == code
                        || it.groups.iter().any(|group| group.error_code == code)
                        || it.topics[0].partitions[0].error_code == code
                },
            ),
            check(
                |version| {
                    message!(FindCoordinatorRequest {
                        coordinator_keys: if version < 4 { Vec::new() } else { group() }
                    })
                },
                |it| it.error_code == code || it.coordinators[0].error_code == code,
            ),
            check(|_| JoinGroupRequest::default(), |it| it.error_code == code),
            check(|_| HeartbeatRequest::default(), |it| it.error_code == code),
            check_admin(LeaveGroupRequest::default()),
            check(|_| SyncGroupRequest::default(), |it| it.error_code == code),
            check_admin(message!(DescribeGroupsRequest { groups: group() })),
            check_admin(ListGroupsRequest::default()),
            check_admin(message!(CreateTopicsRequest { topics: one(|_| ()) })),
            check(
                |version| match version {
                    ..6 => message!(DeleteTopicsRequest { topic_names: group() }),
                    _ => message!(DeleteTopicsRequest { topics: one(|_| ()) }),
                },
                |it| it.responses[0].error_code == code,
            ),
            check_admin(with_partition!(DeleteRecordsRequest.topics.partitions)),
            check_admin(InitProducerIdRequest::default()),
            check(
                |version| match version {
                    ..4 => with_partition!(AddPartitionsToTxnRequest.v3_and_below_topics.partitions),
                    _ => AddPartitionsToTxnRequest::default(),
                },
                |it| {
                    it.error_code == code
                        || it.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code == code
                },
            ),
            check(|_| AddOffsetsToTxnRequest::default(), |it| it.error_code == code),
            check(|_| EndTxnRequest::default(), |it| it.error_code == code),
            check(
                |_| with_partition!(TxnOffsetCommitRequest.topics.partitions),
                |it| it.topics[0].partitions[0].error_code == code,
            ),
            check_admin(message!(CreatePartitionsRequest { topics: one(|_| ()) })),
            check_admin(message!(DeleteGroupsRequest { groups_names: group() })),
            check_admin(OffsetDeleteRequest::default()),
            check(|_| ConsumerGroupHeartbeatRequest::default(), |it| it.error_code == code),
            check(|_| ShareGroupHeartbeatRequest::default(), |it| it.error_code == code),
            check(|_| ShareFetchRequest::default(), |it| it.error_code == code),
            check(|_| ShareAcknowledgeRequest::default(), |it| it.error_code == code),
            check_admin(message!(ConsumerGroupDescribeRequest { group_ids: group() })),
            check_admin(message!(ShareGroupDescribeRequest { group_ids: group() })),
            check_admin(message!(DescribeShareGroupOffsetsRequest { groups: one(|_| ()) })),
            check_admin(AlterShareGroupOffsetsRequest::default()),
            check_admin(DeleteShareGroupOffsetsRequest::default()),
        ];
        checked.retain(|key| find(*key).is_some());
        assert_eq!(checked.len(), APIS.len());
    }

    #[test]
    fn versions_that_kafka_4_has_removed_get_their_errors() {
        let topic = b"\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x02";
        let none = [0xff; 8];
        // The fields before the topics, those after the partition's number, and those after its error code.
        type Case<'a> = (ApiKey, &'a [u8], &'a [u8], &'a [u8]);
        let cases: [Case; 4] = [
            (ApiKey::Produce, &[0, 1, 0, 0, 0, 0], &[0; 4], &none),
            (ApiKey::Fetch, &[0xff; 12], &[0; 12], &[&none[..], &[0; 4]].concat()),
            (ApiKey::ListOffsets, &[0xff; 4], &[0; 12], &[0; 4]),
            (ApiKey::OffsetCommit, b"\0\x01g", &[0; 10], &[]),
        ];
        for (api, before, partition, after) in cases {
            let request =
                frame::request_with_body(api, 7, None, 0, &[before, topic, partition].concat()).unwrap().body();
            let response = respond(&request, None, &Scope::default(), ERROR).unwrap().body();
            assert_eq!(response, [&[0, 0, 0, 7], &topic[..], &[0, 31], after].concat(), "{api}");
        }
    }
}
