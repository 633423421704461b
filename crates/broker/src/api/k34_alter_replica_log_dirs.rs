//! AlterReplicaLogDirs (key 34): moves replicas to another directory of this broker. This broker has only one.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use shore_wire::messages::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};

use crate::env::Env;
use crate::protocol::text;
use crate::replica::PartitionId;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};

/// The longest directory name, and the length of the suffix for a moving replica: a dot, an id of 32 digits, and
/// `-future`.
const MAX_NAME_LEN: usize = 255;
const SUFFIX_LEN: usize = 1 + 32 + "-future".len();

pub(crate) fn handle(env: &Env, replicas: &Replicas, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: AlterReplicaLogDirsRequest = ctx.decode(body)?;
    // If a request has a partition twice, the last one applies.
    let mut target_dirs: BTreeMap<(&str, i32), &str> = BTreeMap::new();
    for directory in &request.dirs {
        for topic in &directory.topics {
            target_dirs
                .extend(topic.partitions.iter().map(|&index| ((topic.name.as_str(), index), directory.path.as_str())));
        }
    }
    let mut response = AlterReplicaLogDirsResponse::default();
    let mut last = None;
    for ((topic, index), directory) in target_dirs {
        let mut partition = AlterReplicaLogDirPartitionResult::default();
        partition.partition_index = index;
        partition.error_code = check_move(env, replicas, topic, index, directory).code();
        let mut result = match response.results.pop() {
            Some(result) if last == Some(topic) => result,
            other => {
                response.results.extend(other);
                let mut result = AlterReplicaLogDirTopicResult::default();
                result.topic_name = text(topic);
                result
            }
        };
        result.partitions.push(partition);
        response.results.push(result);
        last = Some(topic);
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}

fn check_move(env: &Env, replicas: &Replicas, topic: &str, index: i32, directory: &str) -> ErrorCode {
    if topic.len() + format!("-{index}").len() + SUFFIX_LEN > MAX_NAME_LEN {
        ErrorCode::InvalidTopicException
    } else if directory != env.node.directory.as_str() {
        ErrorCode::LogDirNotFound
    } else {
        let topic = env.metadata.topic_id(topic).ok_or(ErrorCode::UnknownTopicOrPartition);
        match topic.and_then(|topic| replicas.replica(env, PartitionId { topic, partition: index }, -1)) {
            Ok(_) => ErrorCode::None,
            Err(ErrorCode::NotLeaderOrFollower) => ErrorCode::ReplicaNotAvailable,
            Err(error) => error,
        }
    }
}
