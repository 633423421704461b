//! `kafka-transactions`

use shore_base::SmallSort;
use shore_client::calls::{self, TIMEOUT_MS};
use shore_client::{Call, Route, TopicPartition};
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::describe_producers_response::ProducerState;
use shore_wire::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use shore_wire::messages::{
    FindCoordinatorRequest, InitProducerIdRequest, ListTransactionsRequest, WriteTxnMarkersRequest,
};

use super::{ask_all_brokers, partitions, unknown_topic};
use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::script::Script;
use crate::table::{row, tab_table};

pub const TOOL: Tool = Tool {
    name: "transactions",
    about: "Lists and describes transactions, and finds and aborts hanging ones.",
    options: "
list  List the transactional ids.
describe  Show the state of a transactional id.
describe-producers  Show the producers that have written to a partition.
find-hanging  Find open transactions that their coordinator does not know.
abort  Abort a hanging transaction in one partition.
forceTerminateTransaction  Abort the transaction of a transactional id, and fence its producer.
--transactional-id ID  With describe: the transactional id.
--transactionalId ID  With forceTerminateTransaction: the transactional id.
--transactional-id-pattern REGEX  With list: only these ids.
--duration-filter MILLIS  With list: only transactions that have been open for longer.
--topic TOPIC  The topic.
--partition NUMBER  The partition.
--broker-id ID  Ask this replica instead of the leader. With find-hanging: search this broker.
--max-transaction-timeout MINUTES  With find-hanging: the age from which a transaction is suspect. The default is 15.
--start-offset OFFSET  With abort: the first offset of the transaction.
--producer-id ID  With abort, instead of --start-offset.
--producer-epoch EPOCH  With --producer-id.
--coordinator-epoch EPOCH  With --producer-id.",
    run: Run::Script(run),
    ..Tool::DEFAULT
};

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    match args.subcommand()? {
        "list" => {
            let request = message!(ListTransactionsRequest {
                duration_filter: args.number("duration-filter")?.unwrap_or(-1),
                transactional_id_pattern: args.value("transactional-id-pattern")?.map(Into::into),
            });
            let mut rows = Vec::new();
            for (broker, response) in ask_all_brokers(script, &request)? {
                let states = response.transaction_states.iter();
                rows.extend(
                    states
                        .map(|state| row![state.transactional_id, broker, state.producer_id, state.transaction_state]),
                );
            }
            rows.small_sort();
            script.write(&tab_table("TransactionalId Coordinator ProducerId TransactionState", &rows));
        }
        "describe" => describe(script, args.required("transactional-id")?)?,
        "describe-producers" => {
            let tp = existing_partition(args, script)?;
            let rows = producers(args, script, &[tp])?.into_iter().map(|(_, producer)| {
                let ProducerState {
                    producer_id, producer_epoch, coordinator_epoch, last_sequence, last_timestamp, ..
                } = producer;
                row![
                    producer_id,
                    producer_epoch,
                    coordinator_epoch,
                    last_sequence,
                    last_timestamp,
                    or_none(producer.current_txn_start_offset)
                ]
            });
            let headings = "ProducerId ProducerEpoch LatestCoordinatorEpoch LastSequence LastTimestamp CurrentTransactionStartOffset";
            script.write(&tab_table(headings, &rows.collect::<Vec<_>>()));
        }
        "find-hanging" => find_hanging(args, script)?,
        "abort" => abort(args, script)?,
        _ => {
            if args.has("transactional-id") {
                return Err(Stop::Usage("forceTerminateTransaction spells this option --transactionalId".to_owned()));
            }
            let id = args.required("transactionalId")?;
            let request = message!(InitProducerIdRequest {
                transactional_id: Some(id.into()),
                transaction_timeout_ms: TIMEOUT_MS
            });
            script.call(Call::new(Route::TransactionCoordinator(id.to_owned()), request))?;
        }
    }
    Ok(())
}

fn describe(script: &mut Script, id: &str) -> Result<(), Stop> {
    let mut reply = script.try_call(calls::describe_transaction(id))?;
    if let Some(failure) = reply.failure() {
        let reason = match failure.code {
            Some(ErrorCode::TransactionalIdNotFound) => "the ID could not be found",
            _ => failure.message.trim_end_matches('.'),
        };
        return Err(Failure::terse(format!(
            "Failed to describe transaction state of transactional-id `{id}`: DescribeTransactions request for \
             transactionalId `{id}` failed because {reason}. Enable debug logging for additional detail."
        ))
        .into());
    }
    let state = reply.message.transaction_states.pop().unwrap_or_default();
    let find = message!(FindCoordinatorRequest { key: id.into(), key_type: 1 });
    let coordinator = script.call(Call::new(Route::AnyBroker, find))?.node_id;
    let start = state.transaction_start_time_ms;
    let duration = if start < 0 { -1 } else { script.wall_millis - start };
    let partitions =
        state.topics.iter().flat_map(|topic| topic.partitions.iter().map(|number| format!("{}-{number}", topic.topic)));
    let mut row = row![
        coordinator,
        id,
        state.producer_id,
        state.producer_epoch,
        state.transaction_state,
        state.transaction_timeout_ms
    ];
    row.extend([or_none(start), or_none(duration), join(partitions, ",")]);
    let headings = "CoordinatorId TransactionalId ProducerId ProducerEpoch TransactionState TransactionTimeoutMs \
                    CurrentTransactionStartTimeMs TransactionDurationMs TopicPartitions";
    script.write(&tab_table(headings, &[row]));
    Ok(())
}

/// A transaction hangs if it is open in a partition, but its coordinator does not list that partition.
fn find_hanging(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let topic = args.value("topic")?;
    let broker = args.number::<i32>("broker-id")?;
    let number = args.number::<i32>("partition")?;
    if topic.is_none() && broker.is_none() {
        return Err(Stop::Usage("The `find-hanging` command requires either --topic or --broker-id".to_owned()));
    }
    let mut all = partitions(script, None)?;
    all.retain(|tp, partition| {
        topic.is_none_or(|topic| tp.topic == topic)
            && number.is_none_or(|number| tp.partition == number)
            && broker.is_none_or(|broker| partition.replica_nodes.contains(&broker))
    });
    let mut suspects = producers(args, script, &all.into_keys().collect::<Vec<_>>())?;
    let now = script.wall_millis;
    let max_age = i64::from(args.number::<i32>("max-transaction-timeout")?.unwrap_or(15)) * 60_000;
    suspects.retain(|(_, producer)| producer.current_txn_start_offset >= 0 && now - producer.last_timestamp > max_age);
    if !suspects.is_empty() {
        let producer_id_filters = suspects.iter().map(|(_, producer)| producer.producer_id).collect();
        let listed = ask_all_brokers(script, &message!(ListTransactionsRequest { producer_id_filters }))?;
        let listed = listed.iter().flat_map(|(_, response)| &response.transaction_states);
        let described =
            script.try_call_all(listed.map(|state| calls::describe_transaction(&state.transactional_id)))?;
        for state in described.iter().flat_map(|reply| &reply.message.transaction_states) {
            let includes = |tp: &TopicPartition| {
                state.topics.iter().any(|topic| *topic.topic == *tp.topic && topic.partitions.contains(&tp.partition))
            };
            suspects.retain(|(tp, producer)| !(producer.producer_id == state.producer_id && includes(tp)));
        }
    }
    let rows = suspects.iter().map(|(tp, producer)| {
        let ProducerState {
            producer_id,
            producer_epoch,
            coordinator_epoch,
            current_txn_start_offset,
            last_timestamp,
            ..
        } = producer;
        row![
            tp.topic,
            tp.partition,
            producer_id,
            producer_epoch,
            coordinator_epoch,
            current_txn_start_offset,
            last_timestamp,
            ((now - last_timestamp) / 60_000)
        ]
    });
    let headings = "Topic Partition ProducerId ProducerEpoch CoordinatorEpoch StartOffset LastTimestamp Duration(min)";
    script.write(&tab_table(headings, &rows.collect::<Vec<_>>()));
    Ok(())
}

fn abort(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let tp = existing_partition(args, script)?;
    let (producer_id, producer_epoch, coordinator_epoch) = match args.number::<i64>("start-offset")? {
        Some(offset) => {
            let all = producers(args, script, core::slice::from_ref(&tp))?;
            let found =
                all.into_iter().find(|(_, producer)| producer.current_txn_start_offset == offset && offset >= 0);
            let missing = || {
                Failure::terse(format!(
                    "Could not find any open transactions starting at offset {offset} on partition {tp}"
                ))
            };
            let (_, producer) = found.ok_or_else(missing)?;
            (producer.producer_id, producer.producer_epoch as i16, producer.coordinator_epoch.max(0))
        }
        None => (
            args.required_number("producer-id")?,
            args.required_number("producer-epoch")?,
            args.required_number("coordinator-epoch")?,
        ),
    };
    let topics = vec![message!(WritableTxnMarkerTopic {
        name: tp.topic.as_str().into(),
        partition_indexes: vec![tp.partition]
    })];
    let markers = vec![message!(WritableTxnMarker { producer_id, producer_epoch, coordinator_epoch, topics })];
    script.call(Call::new(Route::Leader(tp), message!(WriteTxnMarkersRequest { markers }))).map(drop)
}

fn existing_partition(args: &Args, script: &mut Script) -> Result<TopicPartition, Stop> {
    let tp = TopicPartition::new(args.required("topic")?, args.required_number("partition")?);
    match partitions(script, Some(core::slice::from_ref(&tp.topic)))?.contains_key(&tp) {
        true => Ok(tp),
        false => Err(unknown_topic(format!("The partition {tp} does not exist.")).into()),
    }
}

fn producers(
    args: &Args,
    script: &mut Script,
    partitions: &[TopicPartition],
) -> Result<Vec<(TopicPartition, ProducerState)>, Stop> {
    let broker = args.number("broker-id")?;
    let call = |tp: &TopicPartition| {
        calls::describe_producers(tp.clone()).via(broker.map_or(Route::Leader(tp.clone()), Route::Broker))
    };
    let responses = partitions.iter().zip(script.call_all(partitions.iter().map(call))?);
    let producers = responses.flat_map(|(tp, response)| {
        let partitions = response.topics.into_iter().flat_map(|topic| topic.partitions);
        partitions.flat_map(|partition| partition.active_producers).map(|producer| (tp.clone(), producer))
    });
    Ok(producers.collect())
}

fn or_none(number: i64) -> String {
    if number < 0 { "None".to_owned() } else { number.to_string() }
}
