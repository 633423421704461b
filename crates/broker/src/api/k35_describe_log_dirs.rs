//! DescribeLogDirs (key 35): describes this broker's directories, and the size of each replica.
//!
//! The size of the disk and its free space are unknown, which is -1.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use shore_base::Collect;
use shore_wire::codec::DecodeError;
use shore_wire::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use shore_wire::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use crate::env::Env;
use crate::protocol::text;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};

pub(crate) fn handle(env: &Env, replicas: &Replicas, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeLogDirsRequest = ctx.decode(body)?;
    let requested: Option<BTreeSet<(&str, i32)>> = request.topics.as_ref().map(|topics| {
        let partitions = topics.iter().map(|topic| topic.partitions.iter().map(|&index| (topic.topic.as_str(), index)));
        partitions.flatten().collect_set()
    });
    let mut topics: BTreeMap<&str, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for partition in replicas.iter() {
        let index = partition.id.partition;
        if requested.as_ref().is_some_and(|requested| !requested.contains(&(&*partition.topic, index))) {
            continue;
        }
        let mut described = DescribeLogDirsPartition::default();
        described.partition_index = index;
        described.partition_size = partition.log.size_bytes() as i64;
        topics.entry(&partition.topic).or_default().push(described);
    }
    let mut directory = DescribeLogDirsResult::default();
    directory.log_dir = text(env.node.directory.as_str());
    directory.total_bytes = -1;
    directory.usable_bytes = -1;
    for (name, partitions) in topics {
        let mut topic = DescribeLogDirsTopic::default();
        topic.name = text(name);
        topic.partitions = partitions;
        directory.topics.push(topic);
    }
    let mut response = DescribeLogDirsResponse::default();
    response.results = vec![directory];
    Ok(Served::Response(ctx.encode_response(&response)))
}
