//! The admin calls of each operation.

use std::collections::BTreeSet;

use shore_app::HttpResponse;
use shore_base::Collect;
use shore_client::consumer::read_partition;
use shore_client::{Isolation, TopicPartition, calls};
use shore_wire::error::ErrorCode;

use super::messages::{MAX_RESPONSE_BYTES, Messages};
use super::request::{InstanceCall, Operation, Position};
use crate::admin::partitions_of;
use crate::failure::{Failure, Stop};
use crate::script::Script;

/// Returns the response, or `None` if the operation continues: with the proxy's producer or consumers, or by waiting.
pub(super) fn run(operation: &Operation, script: &mut Script) -> Result<Option<HttpResponse>, Stop> {
    check_exist(script, &named_partitions(operation))?;
    let position = |tp: &TopicPartition, offset| Position { topic: tp.topic.clone(), partition: tp.partition, offset };
    Ok(Some(match operation {
        Operation::Topics => {
            let topics =
                script.try_call(calls::metadata(None))?.message.topics.into_iter().filter(|topic| !topic.is_internal);
            let counts = topics.map(|topic| (topic.name.unwrap_or_default().into_string(), topic.partitions.len()));
            HttpResponse::json(&counts.collect_map())
        }
        Operation::Offsets { timestamp, partitions } => {
            let call = |tp| calls::list_offsets(core::slice::from_ref(tp), *timestamp, Isolation::ReadUncommitted);
            let found = partitions.iter().zip(script.call_all(partitions.iter().map(call))?).map(|(tp, response)| {
                position(
                    tp,
                    response.topics.iter().flat_map(|topic| &topic.partitions).next().map_or(-1, |found| found.offset),
                )
            });
            HttpResponse::json(&found.collect::<Vec<_>>())
        }
        Operation::Committed { group, partitions } => {
            let topics = script.call(calls::fetch_offsets(group, Some(partitions)))?.topics;
            let found = topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|found| {
                    position(&TopicPartition::new(&*topic.name, found.partition_index), found.committed_offset)
                })
            });
            HttpResponse::json(&found.collect::<Vec<_>>())
        }
        Operation::Fetch { positions, timeout } => {
            let messages = fetch(script, positions)?;
            if messages.is_empty() && !timeout.is_zero() {
                return Ok(None);
            }
            messages.into_response()
        }
        Operation::Produce(_) | Operation::Consumers | Operation::Instance(..) => return Ok(None),
    }))
}

fn named_partitions(operation: &Operation) -> BTreeSet<TopicPartition> {
    match operation {
        Operation::Produce(records) => records
            .iter()
            .map(|record| TopicPartition::new(record.topic.clone().unwrap_or_default(), record.partition.unwrap_or(0)))
            .collect_set(),
        Operation::Fetch { positions, .. } | Operation::Instance(_, InstanceCall::Commit(positions)) => {
            positions.iter().map(Position::tp).collect_set()
        }
        Operation::Offsets { partitions, .. } | Operation::Committed { partitions, .. } => {
            partitions.iter().cloned().collect_set()
        }
        Operation::Instance(_, InstanceCall::Consume { topics, .. }) => {
            topics.iter().map(|topic| TopicPartition::new(topic, 0)).collect_set()
        }
        Operation::Topics | Operation::Consumers | Operation::Instance(_, InstanceCall::Delete) => BTreeSet::new(),
    }
}

/// Fails if a named topic or partition is missing or denied. A client would otherwise wait for it until its timeout.
fn check_exist(script: &mut Script, named: &BTreeSet<TopicPartition>) -> Result<(), Stop> {
    if named.is_empty() {
        return Ok(());
    }
    let topics: BTreeSet<String> = named.iter().map(|tp| tp.topic.clone()).collect_set();
    let metadata = script.try_call(calls::metadata(Some(&Vec::from_iter(topics))))?.message;
    let denial = ErrorCode::TopicAuthorizationFailed;
    if let Some(topic) = metadata.topics.iter().find(|topic| topic.error_code == denial.code()) {
        let name = topic.name.as_deref().unwrap_or_default();
        let message = format!("The REST proxy has no ACL for the topic {name}. Its principal is User:rest.");
        return Err(Failure::of_code(denial, message).into());
    }
    let existing = partitions_of(metadata);
    let Some(missing) = named.iter().find(|tp| !existing.contains_key(tp)) else { return Ok(()) };
    let message = match existing.contains_key(&TopicPartition::new(&missing.topic, 0)) {
        true => format!("The topic {} has no partition {}.", missing.topic, missing.partition),
        false => format!("There is no topic {}. The REST proxy creates no topics, so create it first.", missing.topic),
    };
    Err(Failure::of_code(ErrorCode::UnknownTopicOrPartition, message).into())
}

fn fetch(script: &mut Script, positions: &[Position]) -> Result<Messages, Stop> {
    let call = |position: &Position| {
        let mut call = calls::fetch(position.tp(), position.offset, Isolation::ReadUncommitted);
        call.request.max_wait_ms = 0;
        call
    };
    let mut messages = Messages::default();
    for (position, response) in positions.iter().zip(script.call_all(positions.iter().map(call))?) {
        for data in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            if messages.is_full() {
                return Ok(messages);
            }
            let read = read_partition(data, position.offset, Isolation::ReadUncommitted, MAX_RESPONSE_BYTES);
            let (records, _) = read.map_err(Failure::from)?;
            messages.add(&position.tp(), &records);
        }
    }
    Ok(messages)
}
