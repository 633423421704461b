//! Request parsing and response fields for both ShareFetch and ShareAcknowledge.

use std::sync::Arc;

use shore_base::SmallMap;
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::records::modern_group::GroupKind;

use crate::env::Env;
use crate::group::ClusterMetadata;
use crate::protocol::ResponseError;
use crate::replica::PartitionId;
use crate::replica_manager::node_endpoint;
use crate::request::RequestContext;
use crate::security::authorizer::{Access, Operation, Resource};
use crate::share::manager::ShareRequest;
use crate::share::{Acknowledgement, Change, Holder};
use crate::share_state::is_share_member_id;

/// The acknowledgement types, by their numbers.
const TYPES: [Change; 5] = [Change::Skipped, Change::Accepted, Change::Released, Change::Rejected, Change::Renewed];

/// The group and the member of a request.
pub(super) fn identify(
    env: &Env,
    access: &mut Access,
    ctx: &RequestContext,
    group: Option<&str>,
    member: Option<&str>,
) -> Result<(Arc<str>, Arc<Holder>), ErrorCode> {
    if !env.supports(GroupKind::Share) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    access.check(Operation::Read, Resource::group(group.ok_or(ErrorCode::InvalidRequest)?))?;
    let group = group.filter(|group| (1..=frame::MAX_STRING_BYTES).contains(&group.len()));
    let (group, member) = group.zip(member.filter(|id| is_share_member_id(id))).ok_or(ErrorCode::InvalidRequest)?;
    Ok((group.into(), Arc::new(Holder { member_id: member.into(), client_id: ctx.client_id().into() })))
}

/// Each batch has a first offset, a last offset, and either one type or one for each offset.
pub(super) fn parse_acknowledgements<'a>(
    batches: impl Iterator<Item = (i64, i64, &'a Vec<i8>)>,
    may_renew: bool,
) -> Result<Vec<Acknowledgement>, ErrorCode> {
    let mut parsed: Vec<Acknowledgement> = Vec::new();
    for (first, last, types) in batches {
        let previous_end = parsed.last().map_or(0, |previous| previous.offsets.end);
        let is_in_order = previous_end <= first && first <= last && last < i64::MAX;
        if !is_in_order || (types.len() != 1 && types.len() as i64 != last - first + 1) {
            return Err(ErrorCode::InvalidRequest);
        }
        let mut start = first;
        for run in types.chunk_by(i8::eq) {
            let change = usize::try_from(run[0]).ok().and_then(|number| TYPES.get(number).copied());
            let change = change.filter(|it| may_renew || *it != Change::Renewed).ok_or(ErrorCode::InvalidRequest)?;
            let end = if types.len() == 1 { last + 1 } else { start + run.len() as i64 };
            parsed.push(Acknowledgement { offsets: start..end, change });
            start = end;
        }
    }
    Ok(parsed)
}

/// The id and the epoch of the leader that a response names after this error. Adds its address to `endpoints`.
pub(super) fn current_leader(
    env: &Env,
    ctx: &RequestContext,
    id: PartitionId,
    error: &ResponseError,
    endpoints: &mut SmallMap<i32, shore_wire::fetch::NodeEndpoint>,
) -> (i32, i32) {
    let record =
        env.metadata.partition(id.topic, id.partition).filter(|_| error.code == ErrorCode::NotLeaderOrFollower);
    let Some(record) = record else { return (0, 0) };
    if let Some(endpoint) = node_endpoint(env, ctx, record.leader) {
        endpoints.insert(record.leader, endpoint);
    }
    (record.leader, record.leader_epoch)
}

pub(super) fn lock_timeout_ms(env: &Env, request: &ShareRequest) -> i32 {
    env.group_number(&request.group, "share.record.lock.duration.ms")
}
