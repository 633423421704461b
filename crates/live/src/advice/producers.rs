//! The checks of producers.

use std::collections::BTreeMap;

use shore_base::Duration;
use shore_broker::txn::TransactionState;
use shore_ledger::live::{LiveClient, LiveTopic, WINDOW, is_recent};
use shore_view::capture::live::shown;
use shore_view::names::is_framework_topic;
use shore_view::text::{self, count, format_number};
use shore_wire::api::ApiKey;

use super::checks::Check;
use super::{INCIDENT_TIME, Scene, Symptom, changes, seconds};

/// With the usual `linger.ms` of 5, a partition gets at most 200 batches per second.
const MAX_SINGLE_BATCHES_PER_SECOND: u64 = 220;

/// A batch of one record is no waste if the record is this large.
const LARGE_BATCH_BYTES: u64 = 4_096;

/// A producer that is reused has one connection to each broker, so this is in addition to the number of brokers.
const MAX_SINGLE_USES: usize = 10;

const MIN_RECORDS_OF_HOT_PARTITION: u64 = 500;
const HOT_PARTITION_PERCENT: u64 = 80;

/// A producer can send the records of one partition before those of the others, so a short burst proves nothing until
/// it has ended.
const MAX_BURST: Duration = Duration::from_secs(5);
const END_OF_BURST: Duration = Duration::from_secs(1);

const LONG_TRANSACTION: Duration = Duration::from_secs(15);

pub(super) fn find_symptoms<'a>(scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
    for client in scene.live.clients().filter(|client| client.producing.acks.is_some()) {
        symptoms.extend(duplicates(scene, client));
        symptoms.extend(tiny_batches(scene, client));
    }
    producers_per_record(scene, symptoms);
    for (name, topic) in scene.live.topics().filter(|(name, _)| !is_framework_topic(name)) {
        symptoms.extend(key_in_two_partitions(scene, name, topic));
        symptoms.extend(hot_partition(scene, name, topic));
    }
    long_transactions(scene, symptoms);
}

fn duplicates<'a>(scene: &Scene<'a>, client: &'a LiveClient) -> Option<Symptom<'a>> {
    let duplicates =
        client.producing.duplicates.as_ref().filter(|it| is_recent(it.last_at, INCIDENT_TIME, scene.now))?;
    let (topic, partition, first, second) = &duplicates.example;
    Some(Symptom {
        title: format!("Retries of {} wrote {} twice", shown(&client.name), count(duplicates.records, "record")),
        explanation:
            "The broker had stored the batch, but the producer got an error or no response, and sent it again."
                .to_owned(),
        evidence: format!(
            "Offset {} of {} repeats offset {}. The batches have no producer id.",
            format_number(*second),
            text::partition(topic, *partition),
            format_number(*first)
        ),
        ..Symptom::of_client(Check::DuplicatesFromRetries, client, &[ApiKey::Produce])
    })
}

fn tiny_batches<'a>(scene: &Scene<'a>, client: &'a LiveClient) -> Option<Symptom<'a>> {
    // A commit flushes the producer, and Spring commits a transaction for each record that it has consumed.
    if !changes::lingers_by_default(client) || client.producing.is_transactional {
        return None;
    }
    let total = client.activity(WINDOW, scene.now);
    let is_mostly_single =
        total.single_batches * 10 >= total.batches * 9 && total.bytes < total.batches * LARGE_BATCH_BYTES;
    // Several producers can share a client id, and each has its own batches.
    let brokers = scene.world.ready_brokers().count().max(1) as u64;
    let producers = u64::from(client.producing.connections).div_ceil(brokers).max(1);
    let limit = |partitions: u64| MAX_SINGLE_BATCHES_PER_SECOND * u64::from(partitions.count_ones()) * producers;
    let too_fast = client.seconds(WINDOW, scene.now).filter(|second| second.single_batches > limit(second.partitions));
    let peak = too_fast.map(|second| second.single_batches).max().filter(|_| is_mostly_single)?;
    Some(Symptom {
        title: format!("{} sends one record per batch", shown(&client.name)),
        explanation: "Each record pays for a request and a batch header of 61 bytes.".to_owned(),
        evidence: format!(
            "In the last minute, it sent {} in {} batches, up to {} in one second.",
            count(total.records, "record"),
            format_number(total.batches as i64),
            format_number(peak as i64)
        ),
        ..Symptom::of_client(Check::TinyBatches, client, &[ApiKey::Produce])
    })
}

/// Several libraries number their default client ids, as in `producer-7`, so this counts all ids with the same stem.
fn producers_per_record<'a>(scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
    let mut by_stem: BTreeMap<&str, (usize, u64, &LiveClient)> = BTreeMap::new();
    for client in scene.live.clients().filter(|client| client.producing.acks.is_some()) {
        let stem = client.id.trim_end_matches(|character: char| character.is_ascii_digit());
        let (uses, records, newest) = by_stem.entry(stem).or_insert((0, 0, client));
        *uses += client.producing.single_uses.iter().filter(|(_, at)| is_recent(*at, WINDOW, scene.now)).count();
        *records += client.activity(WINDOW, scene.now).records;
        *newest = client;
    }
    let limit = MAX_SINGLE_USES + scene.world.ready_brokers().count();
    for (stem, (uses, records, client)) in by_stem {
        if uses < limit || (uses as u64) * 2 < records {
            continue;
        }
        let name =
            if stem.len() < client.id.len() { format!("{}N", shown(stem)) } else { shown(&client.name).to_string() };
        let mut symptom = Symptom::of_client(Check::ProducerPerRecord, client, &[]);
        symptom.requests.client = stem.into();
        symptoms.push(Symptom {
            subject: stem.to_owned(),
            title: format!("{name} creates a producer for each record"),
            explanation: "Each record pays for a new connection and for metadata, and none can share a batch."
                .to_owned(),
            evidence: format!("In the last minute, {} sent one record each.", count(uses, "connection")),
            ..symptom
        });
    }
}

fn key_in_two_partitions<'a>(scene: &Scene<'a>, name: &str, topic: &LiveTopic) -> Option<Symptom<'a>> {
    let split = topic.split_key.as_ref().filter(|split| is_recent(split.at, INCIDENT_TIME, scene.now))?;
    let [(first_partition, first), (second_partition, second)] = &split.writes;
    let clients = [first, second].into_iter().filter_map(|name| scene.live.client(name));
    // A record from the page or from a test's helper is no reason to change the user's partitioner.
    if clients.clone().any(|client| !client.is_of_user) {
        return None;
    }
    let client = clients.max_by_key(|client| changes::has_own_partitioner(client))?;
    let cause = if split.has_grown { " The topic got more partitions in between." } else { "" };
    Some(Symptom {
        subject: name.to_owned(),
        title: format!("One key of {name} is in two partitions"),
        explanation: "Kafka keeps records in order only within a partition, and compacts each partition by itself."
            .to_owned(),
        evidence: format!(
            "{} wrote the key \"{}\" to partition {first_partition}, and {} to partition {second_partition}.{cause}",
            shown(first),
            text::escape(&split.key.bytes, 40),
            if first == second { "later".into() } else { shown(second) }
        ),
        ..Symptom::of_client(Check::KeyInTwoPartitions, client, &[ApiKey::Produce])
    })
}

fn hot_partition<'a>(scene: &Scene<'a>, name: &str, topic: &LiveTopic) -> Option<Symptom<'a>> {
    let (first, last) = topic.keyed_time;
    let is_settled = last.since(first) >= MAX_BURST || !is_recent(last, END_OF_BURST, scene.now);
    let total: u64 = topic.keyed_records.values().sum();
    let (partition, records) = topic.keyed_records.iter().max_by_key(|(_, records)| **records)?;
    let is_hot = total >= MIN_RECORDS_OF_HOT_PARTITION && records * 100 >= total * HOT_PARTITION_PERCENT;
    if !(is_hot && is_settled && is_recent(last, WINDOW, scene.now)) {
        return None;
    }
    let partitions = Some(scene.world.leaders(name).len()).filter(|partitions| *partitions > 1)?;
    Some(Symptom {
        subject: name.to_owned(),
        title: format!("{} gets {}% of the topic's records", text::partition(name, *partition), records * 100 / total),
        explanation: "Only one consumer of a group can read a partition, so the others cannot help it.".to_owned(),
        evidence: format!(
            "It got {} of {} with a key. The topic has {partitions} partitions.",
            format_number(*records as i64),
            count(total, "record")
        ),
        ..Symptom::of_client(Check::HotPartition, scene.live.client(&topic.keyed_client)?, &[ApiKey::Produce])
    })
}

fn long_transactions<'a>(scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
    if !scene.live.clients().any(|client| !client.producing.transactional_producers.is_empty()) {
        return;
    }
    let mut add = |id: &str, producer_id: i64, title: &str, evidence: String| {
        let is_owner = |client: &&LiveClient| client.producing.transactional_producers.contains(&producer_id);
        let Some(client) = scene.live.clients().rfind(is_owner) else { return };
        let apis = [ApiKey::Produce, ApiKey::AddPartitionsToTxn, ApiKey::EndTxn];
        symptoms.push(Symptom {
            subject: id.to_owned(),
            title: format!("A transaction of {} {title}", shown(&client.name)),
            explanation: "Consumers with read_committed get no later records of its partitions while it is open."
                .to_owned(),
            evidence,
            ..Symptom::of_client(Check::LongTransaction, client, &apis)
        });
    };
    let timed_out =
        scene.live.timed_out_transactions.iter().filter(|(at, ..)| is_recent(*at, INCIDENT_TIME, scene.now));
    for (_, id, producer_id) in timed_out {
        add(id, *producer_id, "timed out", format!("The coordinator aborted the transaction of {}.", shown(id)));
    }
    if scene.live.has_recent_fault(LONG_TRANSACTION, scene.now) {
        return;
    }
    let transactions = scene.world.running_nodes().flat_map(|node| node.transactions());
    for open in transactions.filter(|transaction| transaction.state == TransactionState::Ongoing) {
        let millis = open.started.map_or(0, |started| scene.world.wall().as_millis() - started.as_millis());
        let age = Duration::from_millis(millis.max(0) as u64);
        if age >= LONG_TRANSACTION {
            let id = &open.transactional_id;
            let partitions = count(open.partitions.len(), "partition");
            let evidence =
                format!("The transaction of {} began {} ago, and has {partitions}.", shown(id), seconds(age));
            add(id, open.producer_id, "stays open", evidence);
        }
    }
}
