//! The text form of responses, records, markers and events in the transcripts.

use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use shore_wire::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, EndTxnResponse, InitProducerIdResponse, KafkaResponse,
};
use shore_wire::records::transaction::TransactionRecord;

use crate::txn::event::TxnEvent;
use crate::txn::output::Markers;
use crate::txn::state::TransactionState;

pub fn format_response(api: ApiKey, version: i16, frame: &Frame) -> String {
    match api {
        ApiKey::InitProducerId => {
            let body: InitProducerIdResponse = decoded(frame, version);
            format!("{} {}/{}", error(body.error_code), body.producer_id, body.producer_epoch)
        }
        ApiKey::EndTxn => {
            let body: EndTxnResponse = decoded(frame, version);
            let producer =
                if version >= 5 { format!(" {}/{}", body.producer_id, body.producer_epoch) } else { String::new() };
            format!("{}{producer}", error(body.error_code))
        }
        ApiKey::AddOffsetsToTxn => {
            let body: AddOffsetsToTxnResponse = decoded(frame, version);
            error(body.error_code).to_owned()
        }
        ApiKey::AddPartitionsToTxn => {
            let body: AddPartitionsToTxnResponse = decoded(frame, version);
            if version < 4 {
                return format_results(&body.results_by_topic_v3_and_below);
            }
            let of_transaction = body.results_by_transaction.iter().map(|result| {
                format!("{}: {}", result.transactional_id.as_str(), format_results(&result.topic_results))
            });
            of_transaction.collect::<Vec<_>>().join(" / ")
        }
        other => panic!("unexpected API {other:?}"),
    }
}

fn format_results(topics: &[AddPartitionsToTxnTopicResult]) -> String {
    let results = topics.iter().flat_map(|topic| {
        let name = topic.name.as_str();
        let format_item = move |result: &AddPartitionsToTxnPartitionResult| {
            format!("{name}:{} {}", result.partition_index, error(result.partition_error_code))
        };
        topic.results_by_partition.iter().map(format_item)
    });
    results.collect::<Vec<_>>().join(" ")
}

pub fn format_record(key: &[u8], value: Option<&[u8]>) -> String {
    let record = TransactionRecord::decode(key, value).expect("our own record");
    let TransactionRecord::Transaction { transactional_id, value } = record else { panic!("{record:?}") };
    let id = transactional_id.as_str();
    let Some(value) = value else { return format!("log {id} tombstone") };
    let state = TransactionState::from_id(value.status).expect("a state");
    let mut line = format!("log {id} {state:?} {}/{}", value.producer_id, value.producer_epoch);
    if value.previous_producer_id != value.producer_id {
        line += &format!(" before={}", value.previous_producer_id);
    }
    if value.next_producer_id != -1 {
        line += &format!(" next={}", value.next_producer_id);
    }
    line += &format!(" v{} timeout={}", value.client_transaction_version, value.timeout_ms);
    line += &format!(" start={} at={}", value.start_timestamp, value.last_update_timestamp);
    if let Some(topics) = value.partitions {
        let partitions = topics.iter().flat_map(|topic| {
            let name = topic.topic.as_str();
            topic.partitions.iter().map(move |index| format!("{name}:{index}"))
        });
        line += &format!(" [{}]", partitions.collect::<Vec<_>>().join(" "));
    }
    line
}

pub fn format_markers(markers: &Markers) -> String {
    let partitions = markers.partitions.iter().map(|(topic, index)| format!("{topic}:{index}"));
    format!(
        "markers {} {} {}/{} coordinator={} v{} [{}]",
        markers.transactional_id,
        if markers.commit { "commit" } else { "abort" },
        markers.producer_id,
        markers.producer_epoch,
        markers.coordinator_epoch,
        markers.version.0,
        partitions.collect::<Vec<_>>().join(" ")
    )
}

pub fn format_event(event: &TxnEvent) -> String {
    match event {
        TxnEvent::StateChanged { transactional_id, from, to, producer_id, producer_epoch, partitions } => {
            let from = from.map_or_else(|| "nothing".to_owned(), |from| format!("{from:?}"));
            format!("* {transactional_id} {from} to {to:?}, {producer_id}/{producer_epoch}, {partitions} partitions")
        }
        TxnEvent::TimedOut { transactional_id, producer_id, producer_epoch } => {
            format!("* {transactional_id} timed out, {producer_id}/{producer_epoch}")
        }
        TxnEvent::Expired { transactional_id } => format!("* {transactional_id} expired"),
    }
}

fn decoded<R: KafkaResponse>(frame: &Frame, version: i16) -> R {
    frame::decode_response(frame.body(), version).unwrap_or_else(|error| panic!("{} v{version}: {error}", R::NAME)).1
}

pub fn error(code: i16) -> &'static str {
    if code == 0 { "ok" } else { ErrorCode::from_code(code).expect("a known code").name() }
}
