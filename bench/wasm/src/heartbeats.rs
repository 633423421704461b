//! Measures the heartbeats of a stable group with the consumer protocol. Each member has one partition.

use bytes::Bytes;
use shore_log::memory::MemoryStore;
use shore_wire::frame::{decode_response, encode_request};
use shore_wire::message;
use shore_wire::messages::consumer_group_heartbeat_request::TopicPartitions;
use shore_wire::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use crate::growth::{GROUP, find_coordinator};
use crate::node::{Node, run_ready};
use crate::wire::TOPIC;

const VERSION: i16 = 1;
const REQUESTS: usize = 50_000;

/// The milliseconds per heartbeat in a group of `count` members. `now` is a clock in milliseconds.
pub fn cost(count: usize, now: &dyn Fn() -> f64) -> f64 {
    run_ready(async {
        let mut node = Node::with_partitions(MemoryStore::new(), count as i32, u64::MAX).await;
        find_coordinator(&mut node).await;
        let mut members: Vec<_> = (0..count).map(join_request).collect();
        while !members.iter().all(has_one_partition) {
            for member in &mut members {
                heartbeat(&mut node, member).await;
            }
        }
        for member in &mut members {
            heartbeat(&mut node, member).await;
            // A stable member leaves out the fields that have not changed.
            member.topic_partitions = None;
            member.subscribed_topic_names = None;
            member.rebalance_timeout_ms = -1;
        }

        let frames: Vec<_> = members.iter().map(encode).collect();
        let start = now();
        for frame in frames.iter().cycle().take(REQUESTS) {
            node.call(frame.clone()).await;
        }
        let millis = now() - start;
        for member in &mut members {
            heartbeat(&mut node, member).await;
            assert!(member.topic_partitions.is_none(), "the group has stayed stable");
        }
        millis / REQUESTS as f64
    })
}

fn join_request(number: usize) -> ConsumerGroupHeartbeatRequest {
    message!(ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: format!("member-{number}").into(),
        rebalance_timeout_ms: 300_000,
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        topic_partitions: Some(Vec::new()),
    })
}

fn has_one_partition(member: &ConsumerGroupHeartbeatRequest) -> bool {
    member.topic_partitions.iter().flatten().any(|topic| topic.partitions.len() == 1)
}

/// Sends a heartbeat, and turns `request` into the member's next one.
async fn heartbeat(node: &mut Node<MemoryStore>, request: &mut ConsumerGroupHeartbeatRequest) {
    let frame = node.call(encode(request)).await;
    let (_, response) = decode_response::<ConsumerGroupHeartbeatResponse>(frame.body(), VERSION).expect("a response");
    assert_eq!(response.error_code, 0, "the heartbeat was rejected");
    request.member_epoch = response.member_epoch;
    if let Some(assignment) = response.assignment {
        let topics = assignment.topic_partitions.into_iter();
        let owned = topics.map(|it| message!(TopicPartitions { topic_id: it.topic_id, partitions: it.partitions }));
        request.topic_partitions = Some(owned.collect());
    }
}

fn encode(request: &ConsumerGroupHeartbeatRequest) -> Bytes {
    encode_request(1, Some("bench"), VERSION, request).expect("our own request").body()
}
