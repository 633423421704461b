//! The requests of the transcripts.
//!
//! `join c1 g - client=a` sends JoinGroup for group `g` as request `c1`. `a#1` is the first member id that the
//! coordinator created, for client `a`. Requests are encoded in the newest version of their API, or in the version
//! given with `v=`.

use bytes::Bytes;
use shore_wire::api::ApiKey;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use shore_wire::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use shore_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use shore_wire::messages::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use shore_wire::messages::{
    DeleteGroupsRequest, DescribeGroupsRequest, HeartbeatRequest, JoinGroupRequest, KafkaRequest, LeaveGroupRequest,
    ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, StrBytes, SyncGroupRequest,
    TxnOffsetCommitRequest,
};

use super::names::{Names, id_of};
use crate::transcript::Line;

/// The request of a line, or `None` if the line is another command.
pub fn request(line: &Line<'_>, names: &Names) -> Option<(ApiKey, i16, Frame)> {
    Some(match line.words[0] {
        "join" => encode(line, 9, |version| join(line, names, version)),
        "sync" => encode(line, 5, |version| sync(line, names, version)),
        "heartbeat" => encode(line, 4, |_| heartbeat(line, names)),
        "leave" => encode(line, 5, |version| leave(line, names, version)),
        "commit" => encode(line, 10, |version| commit(line, names, version)),
        "txncommit" => encode(line, 5, |version| txn_commit(line, names, version)),
        "fetch" => encode(line, 10, |version| fetch(line, version)),
        "describe" => encode(line, 6, |_| describe(line)),
        "list" => encode(line, 5, |_| list(line)),
        "delete-groups" => encode(line, 2, |_| delete_groups(line)),
        "delete-offsets" => encode(line, 0, |_| delete_offsets(line)),
        _ => return None,
    })
}

/// Encodes a request in the version given with `v=`, or else in the newest.
fn encode<M: KafkaRequest>(line: &Line<'_>, newest: i64, request: impl FnOnce(i16) -> M) -> (ApiKey, i16, Frame) {
    let version = line.number("v", newest) as i16;
    let client = line.option("client").unwrap_or("client");
    let frame = frame::encode_request(1, Some(client), version, &request(version));
    let api = ApiKey::from_key(M::API_KEY.value()).expect("a known key");
    (api, version, frame.unwrap_or_else(|error| panic!("{error}")))
}

/// `join REQUEST GROUP MEMBER client= session= rebalance= type= protocols=range:x,sticky:y instance=`
fn join(line: &Line<'_>, names: &Names, version: i16) -> JoinGroupRequest {
    let mut request = JoinGroupRequest::default();
    request.group_id = group(line);
    request.member_id = names.id(line.word(3));
    request.session_timeout_ms = line.number("session", 10_000) as i32;
    if version >= 1 {
        request.rebalance_timeout_ms = line.number("rebalance", 30_000) as i32;
    }
    request.group_instance_id = line.option("instance").map(StrBytes::from);
    request.protocol_type = line.option("type").unwrap_or("consumer").into();
    for offer in line.option("protocols").unwrap_or("range").split(',').filter(|offer| !offer.is_empty()) {
        let (name, metadata) = offer.split_once(':').unwrap_or((offer, ""));
        let mut protocol = JoinGroupRequestProtocol::default();
        protocol.name = name.into();
        protocol.metadata = subscription(metadata);
        request.protocols.push(protocol);
    }
    request
}

/// `+t` is a consumer's subscription to topic `t`. Other text is used as it is.
fn subscription(text: &str) -> Bytes {
    let Some(topics) = text.strip_prefix('+') else { return Bytes::copy_from_slice(text.as_bytes()) };
    let mut out = shore_wire::codec::Writer::new();
    out.i16(0);
    let topics: Vec<&str> = topics.split('+').collect();
    out.array_len(topics.len());
    for topic in topics {
        out.string(topic);
    }
    out.i32(-1);
    out.into_bytes()
}

/// `sync REQUEST GROUP MEMBER GENERATION a#1:xy b#2:z type= protocol= instance=`
fn sync(line: &Line<'_>, names: &Names, version: i16) -> SyncGroupRequest {
    let mut request = SyncGroupRequest::default();
    request.group_id = group(line);
    request.member_id = names.id(line.word(3));
    request.generation_id = number(line.word(4));
    request.group_instance_id = line.option("instance").map(StrBytes::from);
    if version >= 5 {
        let named =
            |key, default: &'static str| Some(line.option(key).unwrap_or(default)).filter(|name| *name != "null");
        request.protocol_type = named("type", "consumer").map(StrBytes::from);
        request.protocol_name = named("protocol", "range").map(StrBytes::from);
    }
    for word in &line.words[5..] {
        let (member, bytes) = word.split_once(':').unwrap_or_else(|| panic!("{word} is not MEMBER:ASSIGNMENT"));
        let mut assignment = SyncGroupRequestAssignment::default();
        assignment.member_id = names.id(member);
        assignment.assignment = Bytes::copy_from_slice(bytes.as_bytes());
        request.assignments.push(assignment);
    }
    request
}

/// `heartbeat REQUEST GROUP MEMBER GENERATION instance=`
fn heartbeat(line: &Line<'_>, names: &Names) -> HeartbeatRequest {
    let mut request = HeartbeatRequest::default();
    request.group_id = group(line);
    request.member_id = names.id(line.word(3));
    request.generation_id = number(line.word(4));
    request.group_instance_id = line.option("instance").map(StrBytes::from);
    request
}

/// `leave REQUEST GROUP a#1 -/instance a#1/instance`
fn leave(line: &Line<'_>, names: &Names, version: i16) -> LeaveGroupRequest {
    let mut request = LeaveGroupRequest::default();
    request.group_id = group(line);
    if version < 3 {
        request.member_id = names.id(line.word(3));
        return request;
    }
    for word in &line.words[3..] {
        let (id, instance) = word.split_once('/').map_or((*word, None), |(id, instance)| (id, Some(instance)));
        let mut member = MemberIdentity::default();
        member.member_id = names.id(id);
        member.group_instance_id = instance.map(StrBytes::from);
        request.members.push(member);
    }
    request
}

/// `commit REQUEST GROUP MEMBER GENERATION topic:0:offset:metadata epoch= retention= instance=`
fn commit(line: &Line<'_>, names: &Names, version: i16) -> OffsetCommitRequest {
    let mut request = OffsetCommitRequest::default();
    request.group_id = group(line);
    request.member_id = names.id(line.word(3));
    request.generation_id_or_member_epoch = number(line.word(4));
    request.group_instance_id = line.option("instance").map(StrBytes::from);
    if version <= 4 {
        request.retention_time_ms = line.number("retention", -1);
    }
    for word in &line.words[5..] {
        let parts: Vec<&str> = word.splitn(4, ':').collect();
        let mut partition = OffsetCommitRequestPartition::default();
        partition.partition_index = number(parts[1]);
        partition.committed_offset = i64::from(number(parts[2]));
        if version >= 6 {
            partition.committed_leader_epoch = line.number("epoch", -1) as i32;
        }
        partition.committed_metadata = parts.get(3).map(|text| metadata(text));
        let mut topic = OffsetCommitRequestTopic::default();
        if version >= 10 {
            topic.topic_id = id_of(parts[0]);
        } else {
            topic.name = parts[0].into();
        }
        match request.topics.last_mut().filter(|last| last.name == topic.name && last.topic_id == topic.topic_id) {
            Some(last) => last.partitions.push(partition),
            None => {
                topic.partitions.push(partition);
                request.topics.push(topic);
            }
        }
    }
    request
}

/// `txncommit REQUEST GROUP MEMBER GENERATION topic:0:offset:metadata producer= epoch= instance=`
fn txn_commit(line: &Line<'_>, names: &Names, version: i16) -> TxnOffsetCommitRequest {
    let mut request = TxnOffsetCommitRequest::default();
    request.transactional_id = "x".into();
    request.group_id = group(line);
    request.producer_id = line.number("producer", 7);
    if version >= 3 {
        request.member_id = names.id(line.word(3));
        request.generation_id_or_member_epoch = number(line.word(4));
        request.group_instance_id = line.option("instance").map(StrBytes::from);
    }
    for word in &line.words[5..] {
        let parts: Vec<&str> = word.splitn(4, ':').collect();
        let mut partition = TxnOffsetCommitRequestPartition::default();
        partition.partition_index = number(parts[1]);
        partition.committed_offset = i64::from(number(parts[2]));
        if version >= 2 {
            partition.committed_leader_epoch = line.number("epoch", -1) as i32;
        }
        partition.committed_metadata = parts.get(3).map(|text| metadata(text));
        let mut topic = TxnOffsetCommitRequestTopic::default();
        topic.name = parts[0].into();
        topic.partitions.push(partition);
        request.topics.push(topic);
    }
    request
}

/// `fetch REQUEST GROUP[,GROUP] all` or `topic:0 topic:1`, `stable=yes`
fn fetch(line: &Line<'_>, version: i16) -> OffsetFetchRequest {
    let mut request = OffsetFetchRequest::default();
    if version >= 7 {
        request.require_stable = line.option("stable").is_some();
    }
    let mut topics: Option<Vec<OffsetFetchRequestTopics>> = (line.words[3..] != ["all"]).then(Vec::new);
    for word in topics.iter().flat_map(|_| &line.words[3..]).copied().collect::<Vec<_>>() {
        let (name, index) = word.split_once(':').unwrap_or_else(|| panic!("{word} is not TOPIC:PARTITION"));
        let mut topic = OffsetFetchRequestTopics::default();
        if version >= 10 {
            topic.topic_id = id_of(name);
        } else {
            topic.name = name.into();
        }
        topic.partition_indexes = vec![number(index)];
        topics.get_or_insert_default().push(topic);
    }
    if version < 8 {
        request.group_id = group(line);
        request.topics = topics.map(|topics| {
            let old = |topic: OffsetFetchRequestTopics| {
                let mut old = OffsetFetchRequestTopic::default();
                old.name = topic.name;
                old.partition_indexes = topic.partition_indexes;
                old
            };
            topics.into_iter().map(old).collect()
        });
        return request;
    }
    for id in line.word(2).split(',') {
        let mut group = OffsetFetchRequestGroup::default();
        group.group_id = id.into();
        group.topics = topics.clone();
        request.groups.push(group);
    }
    request
}

/// `describe REQUEST GROUP... operations=`
fn describe(line: &Line<'_>) -> DescribeGroupsRequest {
    let mut request = DescribeGroupsRequest::default();
    request.groups = line.words[2..].iter().map(|id| StrBytes::from(*id)).collect();
    request.include_authorized_operations = line.option("operations").is_some();
    request
}

/// `list REQUEST states=A,B types=A,B`
fn list(line: &Line<'_>) -> ListGroupsRequest {
    let filter = |key| line.option(key).into_iter().flat_map(|all| all.split(',')).map(StrBytes::from).collect();
    let mut request = ListGroupsRequest::default();
    request.states_filter = filter("states");
    request.types_filter = filter("types");
    request
}

/// `delete-groups REQUEST GROUP...`
fn delete_groups(line: &Line<'_>) -> DeleteGroupsRequest {
    let mut request = DeleteGroupsRequest::default();
    let name = |id: &&str| if *id == "-" { StrBytes::default() } else { StrBytes::from(*id) };
    request.groups_names = line.words[2..].iter().map(name).collect();
    request
}

/// `delete-offsets REQUEST GROUP topic:0 topic:1`
fn delete_offsets(line: &Line<'_>) -> OffsetDeleteRequest {
    let mut request = OffsetDeleteRequest::default();
    request.group_id = group(line);
    for word in &line.words[3..] {
        let (name, index) = word.split_once(':').unwrap_or_else(|| panic!("{word} is not TOPIC:PARTITION"));
        let mut partition = OffsetDeleteRequestPartition::default();
        partition.partition_index = number(index);
        match request.topics.last_mut().filter(|last| last.name.as_str() == name) {
            Some(last) => last.partitions.push(partition),
            None => {
                let mut topic = OffsetDeleteRequestTopic::default();
                topic.name = name.into();
                topic.partitions.push(partition);
                request.topics.push(topic);
            }
        }
    }
    request
}

/// `x*5` is `xxxxx`.
fn metadata(text: &str) -> StrBytes {
    match text.split_once('*') {
        Some((text, count)) => text.repeat(number(count) as usize).into(),
        None => text.into(),
    }
}

fn group(line: &Line<'_>) -> StrBytes {
    if line.word(2) == "-" { StrBytes::default() } else { line.word(2).into() }
}

fn number(text: &str) -> i32 {
    text.parse().unwrap_or_else(|_| panic!("{text} is not a number"))
}
