//! `/connectors/NAME/offsets`. A source has its offsets in the worker's storage, and a sink in its consumer group.

use std::rc::Rc;

use shore_app::HttpResponse;
use shore_client::{Response, TopicPartition, calls};
use shore_wire::error::ErrorCode;
use shore_wire::messages::OffsetFetchResponse;

use super::{Call, Handled, Reply, connectors, error};
use crate::connectors::Direction;
use crate::data::{Value, object};
use crate::worker::{Target, Topic, offset_key};
use crate::{Connector, Worker};

pub(super) fn get(worker: &mut Worker, call: &Call) -> Handled {
    Ok(match &find(worker, call)?.direction {
        Direction::Source(..) => Reply::Done(describe(worker.storage.state.source_offsets(call.name()))),
        Direction::Sink(_, config) => {
            Reply::Call(vec![calls::fetch_offsets(&config.group, None).into()], describe_group)
        }
    })
}

pub(super) fn alter(worker: &mut Worker, call: &Call) -> Handled {
    let body = call.body()?;
    let changes: Vec<_> =
        body.get("offsets").items().iter().map(|item| (item.get("partition"), item.get("offset"))).collect();
    if changes.is_empty() || changes.iter().any(|(partition, _)| partition.entries().is_empty()) {
        return Err(error(400, "Partitions / offsets need to be provided for an alter offsets request"));
    }
    match &find_stopped(worker, call)?.direction {
        Direction::Source(source, _) => {
            for offset in changes.iter().filter_map(|(_, offset)| offset.non_null()) {
                source.check_offset(offset).map_err(|message| error(500, message))?;
            }
            for (partition, offset) in changes {
                worker.storage.write(Topic::Offsets, offset_key(call.name(), partition), offset.clone());
            }
            Ok(Reply::Done(confirm(&[], "altered")))
        }
        Direction::Sink(_, config) => {
            let mut requests = Vec::new();
            for (partition, offset) in changes {
                let partition = read_partition(partition)?;
                requests.push(match (offset, offset.get("kafka_offset").as_int()) {
                    (Value::Null, _) => calls::delete_offsets(&config.group, [partition]).into(),
                    (_, Some(offset @ 0..)) => calls::commit_offsets(&config.group, [(partition, offset)]).into(),
                    _ => {
                        return Err(error(
                            400,
                            "The offset for a sink connector should either be null or contain the key 'kafka_offset'",
                        ));
                    }
                });
            }
            Ok(Reply::Call(requests, |responses| confirm(&responses, "altered")))
        }
    }
}

pub(super) fn reset(worker: &mut Worker, call: &Call) -> Handled {
    if let Direction::Sink(_, config) = &find_stopped(worker, call)?.direction {
        return Ok(Reply::Call(vec![calls::delete_group(&config.group).into()], |responses| {
            confirm(&responses, "reset")
        }));
    }
    for (partition, _) in worker.storage.state.source_offsets(call.name()) {
        worker.storage.write(Topic::Offsets, offset_key(call.name(), &partition), Value::Null);
    }
    Ok(Reply::Done(confirm(&[], "reset")))
}

fn find(worker: &Worker, call: &Call) -> Result<Rc<Connector>, HttpResponse> {
    connectors::find(worker, call)?.parsed.clone().map_err(|message| error(400, message))
}

fn find_stopped(worker: &Worker, call: &Call) -> Result<Rc<Connector>, HttpResponse> {
    let connector = find(worker, call)?;
    if worker.storage.state.target(call.name()) != Target::Stopped {
        let message = format!(
            "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the \
             specified connector by issuing a 'PUT' request to the '/connectors/{}/stop' endpoint",
            call.name()
        );
        return Err(error(400, message));
    }
    Ok(connector)
}

fn read_partition(json: &Value) -> Result<TopicPartition, HttpResponse> {
    let number = json.get("kafka_partition").as_int().and_then(|number| number.try_into().ok());
    match json.get("kafka_topic").as_str().zip(number) {
        Some((topic, number)) => Ok(TopicPartition::new(topic, number)),
        None => Err(error(
            400,
            "The partition for a sink connector offset must contain the keys 'kafka_topic' and 'kafka_partition'",
        )),
    }
}

fn describe_group(mut responses: Vec<Response>) -> HttpResponse {
    if let Some(failure) = find_failure(&responses) {
        return failure;
    }
    let mut offsets = Vec::new();
    for topic in responses.remove(0).into_message::<OffsetFetchResponse>().topics {
        for committed in topic.partitions.iter().filter(|committed| committed.committed_offset >= 0) {
            let partition = object! { "kafka_partition": committed.partition_index, "kafka_topic": &*topic.name };
            offsets.push((partition, object! { "kafka_offset": committed.committed_offset }));
        }
    }
    describe(offsets)
}

fn describe(offsets: Vec<(Value, Value)>) -> HttpResponse {
    let offsets = offsets.into_iter().map(|(partition, offset)| object! { "partition": partition, "offset": offset });
    HttpResponse::json(&object! { "offsets": Value::from_iter(offsets) })
}

fn confirm(responses: &[Response], verb: &str) -> HttpResponse {
    let message = format!("The offsets for this connector have been {verb} successfully");
    find_failure(responses).unwrap_or_else(|| HttpResponse::json(&object! { "message": message }))
}

fn find_failure(responses: &[Response]) -> Option<HttpResponse> {
    let mut failures = responses.iter().filter_map(Response::first_error);
    let failure = failures.find(|failure| failure.code != ErrorCode::GroupIdNotFound.code())?;
    Some(error(
        500,
        format!(
            "The group coordinator has refused the request: {} A crashed task stays in its group until its session ends.",
            failure.text()
        ),
    ))
}
