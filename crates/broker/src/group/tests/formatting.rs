//! The text form of responses, records, views and events in the transcripts.

use bytes::Bytes;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::messages::describe_groups_response::DescribedGroup;
use shore_wire::messages::offset_fetch_response::{OffsetFetchResponseGroup, OffsetFetchResponsePartitions};
use shore_wire::messages::txn_offset_commit_response::TxnOffsetCommitResponsePartition;
use shore_wire::messages::{
    DeleteGroupsResponse, DescribeGroupsResponse, HeartbeatResponse, JoinGroupResponse, LeaveGroupResponse,
    ListGroupsResponse, OffsetCommitResponse, OffsetDeleteResponse, OffsetFetchResponse, SyncGroupResponse,
    TxnOffsetCommitResponse, Uuid,
};
use shore_wire::records::group::GroupRecord;

use super::names::{Names, name_of};
use crate::group::event::GroupEvent;
use crate::group::view::GroupView;

/// Formats a response.
pub fn format_response(api: ApiKey, version: i16, frame: Bytes, names: &mut Names) -> String {
    let decoded = match api {
        ApiKey::JoinGroup => frame::decode_response(frame, version).map(|(_, body)| format_join(&body, names)),
        ApiKey::SyncGroup => frame::decode_response(frame, version).map(|(_, body)| format_sync(&body)),
        ApiKey::Heartbeat => {
            frame::decode_response(frame, version).map(|(_, body): (_, HeartbeatResponse)| error(body.error_code))
        }
        ApiKey::LeaveGroup => frame::decode_response(frame, version).map(|(_, body)| format_leave(&body, names)),
        ApiKey::OffsetCommit => frame::decode_response(frame, version).map(|(_, body)| format_commit(&body)),
        ApiKey::TxnOffsetCommit => {
            frame::decode_response(frame, version).map(|(_, body): (_, TxnOffsetCommitResponse)| {
                join_all(body.topics.iter().flat_map(|topic| {
                    let format_item = |result: &TxnOffsetCommitResponsePartition| {
                        format!("{}:{} {}", topic.name.as_str(), result.partition_index, error(result.error_code))
                    };
                    topic.partitions.iter().map(format_item).collect::<Vec<_>>()
                }))
            })
        }
        ApiKey::OffsetFetch => frame::decode_response(frame, version).map(|(_, body)| format_fetch(&body)),
        ApiKey::DescribeGroups => {
            frame::decode_response(frame, version).map(|(_, body): (_, DescribeGroupsResponse)| {
                join_all(body.groups.iter().map(|group| format_described(group, names)))
            })
        }
        ApiKey::ListGroups => frame::decode_response(frame, version).map(|(_, body)| format_list(&body)),
        ApiKey::DeleteGroups => frame::decode_response(frame, version).map(|(_, body): (_, DeleteGroupsResponse)| {
            let format_item = |id: &str, code| format!("{} {}", if id.is_empty() { "-" } else { id }, error(code));
            join_all(body.results.iter().map(|result| format_item(&result.group_id, result.error_code)))
        }),
        ApiKey::OffsetDelete => frame::decode_response(frame, version).map(|(_, body)| format_offset_delete(&body)),
        other => panic!("{other:?} is not a group API"),
    };
    decoded.unwrap_or_else(|error| panic!("{api:?} v{version}: {error}"))
}

fn format_join(body: &JoinGroupResponse, names: &mut Names) -> String {
    // Name the receiver first, so that its number does not depend on the list of members.
    let member = names.alias(&body.member_id);
    if body.error_code != 0 {
        return format!("{} member={member}", error(body.error_code));
    }
    let mut line = format!("generation={}", body.generation_id);
    if let Some(name) = &body.protocol_type {
        line += &format!(" type={}", name.as_str());
    }
    let leader = names.alias(&body.leader);
    line += &format!(" protocol={} leader={leader} member={member}", body.protocol_name.as_deref().unwrap_or("null"));
    if body.skip_assignment {
        line += " skip";
    }
    let mut members: Vec<String> = body
        .members
        .iter()
        .map(|member| {
            let instance = member.group_instance_id.as_deref().map(|id| format!("/{id}")).unwrap_or_default();
            format!("{}{instance}:{}", names.alias(&member.member_id), readable(&member.metadata))
        })
        .collect();
    members.sort();
    if !members.is_empty() {
        line += &format!(" members=[{}]", members.join(" "));
    }
    line
}

fn format_sync(body: &SyncGroupResponse) -> String {
    if body.error_code != 0 {
        return error(body.error_code);
    }
    let mut line = "ok".to_owned();
    if let (Some(kind), Some(name)) = (&body.protocol_type, &body.protocol_name) {
        line += &format!(" {}/{}", kind.as_str(), name.as_str());
    }
    line + &format!(" assignment={}", readable(&body.assignment))
}

fn format_leave(body: &LeaveGroupResponse, names: &mut Names) -> String {
    let members = body.members.iter().map(|member| {
        let instance = member.group_instance_id.as_deref().map(|id| format!("/{id}")).unwrap_or_default();
        format!("{}{instance} {}", names.alias(&member.member_id), error(member.error_code))
    });
    let members = join_all(members);
    if members.is_empty() { error(body.error_code) } else { format!("{}: {members}", error(body.error_code)) }
}

fn format_commit(body: &OffsetCommitResponse) -> String {
    join_all(body.topics.iter().flat_map(|topic| {
        let name = if topic.name.is_empty() { name_of(topic.topic_id) } else { topic.name.as_str().to_owned() };
        topic
            .partitions
            .iter()
            .map(move |result| format!("{name}:{} {}", result.partition_index, error(result.error_code)))
    }))
}

fn format_fetch(body: &OffsetFetchResponse) -> String {
    let single = |topic: &shore_wire::messages::offset_fetch_response::OffsetFetchResponseTopic| {
        let partitions = topic.partitions.iter().map(|old| {
            let mut new = OffsetFetchResponsePartitions::default();
            new.partition_index = old.partition_index;
            new.committed_offset = old.committed_offset;
            new.committed_leader_epoch = old.committed_leader_epoch;
            new.metadata = old.metadata.clone();
            new.error_code = old.error_code;
            format_offset(topic.name.as_str(), &new)
        });
        partitions.collect::<Vec<_>>()
    };
    if body.groups.is_empty() {
        let offsets = join_all(body.topics.iter().flat_map(single));
        return if body.error_code == 0 { offsets } else { format!("{} {offsets}", error(body.error_code)) };
    }
    let format_item = |group: &OffsetFetchResponseGroup| {
        let mut offsets: Vec<String> = group
            .topics
            .iter()
            .flat_map(|topic| {
                let name = if topic.name.is_empty() { name_of(topic.topic_id) } else { topic.name.as_str().to_owned() };
                topic.partitions.iter().map(|offset| format_offset(&name, offset)).collect::<Vec<_>>()
            })
            .collect();
        if group.error_code != 0 {
            offsets.insert(0, error(group.error_code));
        }
        format!("{}: {}", group.group_id.as_str(), offsets.join(", "))
    };
    body.groups.iter().map(format_item).collect::<Vec<_>>().join("; ")
}

fn format_offset(topic: &str, offset: &OffsetFetchResponsePartitions) -> String {
    let mut line = format!("{topic}:{}={}", offset.partition_index, offset.committed_offset);
    if offset.committed_leader_epoch != -1 {
        line += &format!("@{}", offset.committed_leader_epoch);
    }
    match offset.metadata.as_deref() {
        Some("") => {}
        Some(metadata) => line += &format!("!{metadata}"),
        None => line += "!null",
    }
    if offset.error_code != 0 {
        line += &format!(" {}", error(offset.error_code));
    }
    line
}

fn format_offset_delete(body: &OffsetDeleteResponse) -> String {
    if body.error_code != 0 {
        return error(body.error_code);
    }
    join_all(body.topics.iter().flat_map(|topic| {
        let name = topic.name.as_str();
        let format_item = move |index: i32, code| format!("{name}:{index} {}", error(code));
        topic.partitions.iter().map(move |result| format_item(result.partition_index, result.error_code))
    }))
}

fn format_described(group: &DescribedGroup, names: &mut Names) -> String {
    let mut line = format!("{} {}", group.group_id.as_str(), group.group_state.as_str());
    if group.error_code != 0 {
        line += &format!(" {}", error(group.error_code));
    }
    if let Some(message) = &group.error_message {
        line += &format!(" \"{}\"", message.as_str());
    }
    if !group.protocol_type.is_empty() {
        line += &format!(" {}/{}", group.protocol_type.as_str(), group.protocol_data.as_str());
    }
    let mut members: Vec<String> = group
        .members
        .iter()
        .map(|member| {
            let instance = member.group_instance_id.as_deref().map(|id| format!("/{id}")).unwrap_or_default();
            let metadata = readable(&member.member_metadata);
            let assignment = readable(&member.member_assignment);
            let id = names.alias(&member.member_id);
            let client = member.client_id.as_str();
            let host = member.client_host.as_str();
            format!("{id}{instance} {client}@{host} {metadata} {assignment}")
        })
        .collect();
    members.sort();
    if !members.is_empty() {
        line += &format!(" [{}]", members.join(", "));
    }
    if group.authorized_operations != i32::MIN {
        line += &format!(" operations={}", group.authorized_operations);
    }
    line
}

fn format_list(body: &ListGroupsResponse) -> String {
    let mut groups: Vec<String> = body
        .groups
        .iter()
        .map(|group| {
            let fields = [&group.group_id, &group.protocol_type, &group.group_state, &group.group_type];
            fields.map(|field| if field.is_empty() { "-" } else { field.as_str() }).join(" ")
        })
        .collect();
    groups.sort();
    if body.error_code != 0 {
        groups.insert(0, error(body.error_code));
    }
    join_all(groups.into_iter())
}

fn error(code: i16) -> String {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => "ok".to_owned(),
        Some(error) => error.name().to_owned(),
        None => code.to_string(),
    }
}

fn readable(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return "-".to_owned();
    }
    bytes.iter().filter(|byte| byte.is_ascii_graphic()).map(|byte| char::from(*byte)).collect()
}

fn join_all(parts: impl Iterator<Item = String>) -> String {
    parts.collect::<Vec<_>>().join(", ")
}

/// Formats a record.
pub fn format_record(key: &[u8], value: Option<&[u8]>, names: &mut Names) -> String {
    match GroupRecord::decode(key, value).expect("our own record") {
        GroupRecord::Modern { .. } => unreachable!("these transcripts have only classic groups"),
        GroupRecord::OffsetCommit { group, topic, partition, value: None } => {
            format!("log {}/{}:{partition} tombstone", group.as_str(), topic.as_str())
        }
        GroupRecord::OffsetCommit { group, topic, partition, value: Some(value) } => {
            let expiry =
                if value.expire_timestamp == -1 { String::new() } else { format!(" until {}", value.expire_timestamp) };
            let id = name_of(Uuid::from_bytes(value.topic_id.0));
            let id = if id.is_empty() { "-".to_owned() } else { id };
            format!("log {}/{}:{partition} {} id={id}{expiry}", group.as_str(), topic.as_str(), value.offset)
        }
        GroupRecord::GroupMetadata { group, value: None } => format!("log {} tombstone", group.as_str()),
        GroupRecord::GroupMetadata { group, value: Some(value) } => {
            let mut members: Vec<String> = value
                .members
                .iter()
                .map(|member| {
                    let metadata = readable(&member.subscription);
                    let assignment = readable(&member.assignment);
                    format!("{}:{metadata}:{assignment}", names.alias(&member.member_id))
                })
                .collect();
            members.sort();
            let leader = value.leader.as_deref().map_or("-".to_owned(), |leader| names.alias(leader));
            let protocol = value.protocol.as_deref().unwrap_or("-");
            let kind = if value.protocol_type.is_empty() { "-" } else { value.protocol_type.as_str() };
            let at = value.current_state_timestamp;
            let generation = value.generation;
            format!(
                "log {} generation={generation} {kind}/{protocol} leader={leader} since={at} [{}]",
                group.as_str(),
                members.join(" ")
            )
        }
        GroupRecord::Other { record_type } => format!("log type {record_type}"),
    }
}

pub fn format_view(view: &GroupView, names: &mut Names) -> String {
    let mut members: Vec<String> = view
        .members
        .iter()
        .map(|member| {
            let waits = match (member.awaits_join, member.awaits_sync) {
                (true, _) => " joins",
                (false, true) => " syncs",
                (false, false) => "",
            };
            format!("{}{waits}", names.alias(&member.member))
        })
        .collect();
    members.sort();
    let leader = view.leader.as_deref().map_or("-".to_owned(), |leader| names.alias(leader));
    let mut line = format!("{} {:?} generation={} leader={leader}", view.group, view.state, view.generation);
    line += &format!(" [{}]", members.join(", "));
    if view.pending > 0 {
        line += &format!(" pending={}", view.pending);
    }
    for offset in &view.offsets {
        line += &format!(" {}:{}={}", offset.topic, offset.partition, offset.offset);
    }
    line
}

pub fn format_event(event: &GroupEvent, names: &mut Names) -> String {
    let format_item = |id: &Option<std::sync::Arc<str>>| id.as_deref().unwrap_or("-").to_owned();
    match event {
        GroupEvent::TargetAssigned { .. } => unreachable!("these transcripts have only classic groups"),
        GroupEvent::StateChanged { group, from, to, reason } => {
            // Reasons name members by their ids.
            let reason: Vec<String> = reason.split(' ').map(|word| names.alias(word)).collect();
            format!("* {group} {from:?} to {to:?}: {}", reason.join(" "))
        }
        GroupEvent::MemberJoined { group, member, client_id, instance } => {
            format!("* {group} {} joined, client {client_id}, instance {}", names.alias(member), format_item(instance))
        }
        GroupEvent::MemberReplaced { group, instance, old, new } => {
            format!("* {group} {instance}: {} replaced {}", names.alias(new), names.alias(old))
        }
        GroupEvent::MemberRemoved { group, member, reason } => {
            format!("* {group} {} removed: {reason:?}", names.alias(member))
        }
        GroupEvent::GenerationStarted { group, generation, protocol, leader, members } => {
            let leader = names.alias(&format_item(leader));
            format!("* {group} generation {generation}, {}, led by {leader}, {members} members", format_item(protocol))
        }
        GroupEvent::Assigned { group, generation } => format!("* {group} generation {generation} assigned"),
        GroupEvent::OffsetsCommitted { group, member, partitions } => {
            format!("* {group} {} committed {partitions} partitions", names.alias(member))
        }
        GroupEvent::OffsetsPending { group, producer_id, partitions } => {
            format!("* {group} {partitions} partitions pending, producer {producer_id}")
        }
        GroupEvent::OffsetsDeleted { group, partitions } => format!("* {group} {partitions} partitions deleted"),
        GroupEvent::OffsetsExpired { group, partitions } => format!("* {group} {partitions} partitions expired"),
        GroupEvent::GroupDeleted { group } => format!("* {group} deleted"),
    }
}
