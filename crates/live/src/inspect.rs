//! `GET /records` and `GET /lag`, with which a test in any language checks what its application has done. They read the
//! brokers' state directly, so they do not use up the hits of a rule, and do not appear as a client.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::percent_decode_str;
use serde::Serialize;
use shore_app::HttpResponse;
use shore_base::{Collect, Duration, Instant, WallTime};
use shore_broker::txn::TransactionState;
use shore_ledger::{Ledger, WithLedger};
use shore_sim::World;
use shore_wire::batch::{BatchError, BatchView, Record};
use shore_wire::compress::MAX_DECOMPRESSED;

/// A response ends after the batch that exceeds this.
const MAX_RESPONSE_BYTES: usize = 4 << 20;
const RECORD_SYNTAX_BYTES: usize = 100;
const HEADER_SYNTAX_BYTES: usize = 10;
/// How much of its logs the broker counts for each request.
const COUNTED_BYTES: usize = 64 << 20;

/// A commit takes milliseconds, unless one of its partitions has no leader.
const MAX_WAIT: Duration = Duration::from_secs(5);

const USAGE: &str = "Use GET /records/TOPIC/PARTITION?from=OFFSET&uncommitted=true or GET /lag/GROUP.";

/// Serves a GET request whose path begins with `/records` or `/lag`.
pub fn serve(world: &mut World, path_and_query: &str) -> HttpResponse {
    let (path, query) = path_and_query.split_once('?').unwrap_or((path_and_query, ""));
    let segments: Vec<_> = path.split('/').map(|segment| percent_decode_str(segment).decode_utf8_lossy()).collect();
    let result = match &segments[..] {
        [_, name, topic, partition] if name == "records" => {
            Selection::parse(partition, query).and_then(|selection| read_records(world, topic, &selection))
        }
        [_, name, group] if name == "lag" && query.is_empty() => read_lag(world, group),
        _ => Err(HttpResponse::error(404, USAGE)),
    };
    result.unwrap_or_else(|error| error)
}

/// A request that waits for the transactions that were committing when it arrived. A producer learns of its commit
/// before the records and the offsets become visible, so a test would miss them.
pub struct HeldRequest {
    pub number: u32,
    path: String,
    commits: Vec<Commit>,
    deadline: Instant,
}

/// A transactional id, and the time at which its transaction began to commit.
type Commit = (Arc<str>, WallTime);

impl HeldRequest {
    /// `None` if no transaction is committing, or if the request also reads open transactions.
    pub fn new(world: &World, number: u32, path: &str) -> Option<Self> {
        if path.split(['?', '&']).any(|parameter| parameter == "uncommitted=true") {
            return None;
        }
        let commits = pending_commits(world);
        let deadline = world.now() + MAX_WAIT;
        (!commits.is_empty()).then(|| Self { number, path: path.to_owned(), commits, deadline })
    }

    /// `None` while it still has to wait.
    pub fn response(&self, world: &mut World) -> Option<HttpResponse> {
        let Some((id, _)) = pending_commits(world).into_iter().find(|commit| self.commits.contains(commit)) else {
            return Some(serve(world, &self.path));
        };
        let message = format!("The transaction of {id} cannot complete its commit. Are all brokers running?");
        (world.now() >= self.deadline).then(|| HttpResponse::error(503, &message))
    }
}

fn pending_commits(world: &World) -> Vec<Commit> {
    let transactions = world.running_nodes().flat_map(|node| node.transactions());
    let committing = transactions.filter(|transaction| transaction.state == TransactionState::PrepareCommit);
    committing.map(|transaction| (transaction.transactional_id, transaction.last_update)).collect()
}

struct Selection {
    partition: i32,
    from: i64,
    /// Includes the records of open and aborted transactions.
    is_uncommitted: bool,
}

impl Selection {
    fn parse(partition: &str, query: &str) -> Result<Self, HttpResponse> {
        let invalid = || HttpResponse::error(400, USAGE);
        let partition = partition.parse().map_err(|_| invalid())?;
        let mut selection = Self { partition, from: 0, is_uncommitted: false };
        for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
            match parameter.split_once('=') {
                Some(("from", offset)) => selection.from = offset.parse().map_err(|_| invalid())?,
                Some(("uncommitted", flag)) => selection.is_uncommitted = flag.parse().map_err(|_| invalid())?,
                _ => return Err(invalid()),
            }
        }
        Ok(selection)
    }
}

#[derive(Serialize)]
struct Records {
    records: Vec<JsonRecord>,
    /// The `from` of the next request.
    next: i64,
    /// There are more records if `next` is below this offset.
    end: i64,
    /// The number of the topic's partitions.
    partitions: usize,
    #[serde(skip)]
    json_bytes: usize,
}

/// All bytes are in base64.
#[derive(Serialize)]
struct JsonRecord {
    offset: i64,
    timestamp: i64,
    key: Option<String>,
    value: Option<String>,
    headers: Vec<(String, Option<String>)>,
}

fn read_records(world: &World, topic: &str, selection: &Selection) -> Result<HttpResponse, HttpResponse> {
    let index = selection.partition;
    let partitions =
        (0..).take_while(|&index| world.running_nodes().any(|it| it.knows_partition(topic, index))).count();
    if partitions == 0 && world.running_nodes().next().is_some() {
        return Err(HttpResponse::error(404, &format!("There is no topic {topic}.")));
    }
    if partitions > 0 && !(0..partitions as i32).contains(&index) {
        let message = format!("{topic} has no partition {index}; its partitions are 0 to {}.", partitions - 1);
        return Err(HttpResponse::error(400, &message));
    }
    let partition = world.ledger().and_then(|ledger| ledger.partition(topic, index));
    let Some((leader, log)) = partition.and_then(|partition| partition.leader_log(world, index)) else {
        return Err(HttpResponse::error(503, &format!("{topic}-{index} has no running leader.")));
    };

    let start = selection.from.max(log.start_offset());
    let end = if selection.is_uncommitted { log.high_watermark() } else { log.last_stable_offset() };
    let is_aborted = |batch: &BatchView<'_>| {
        let aborted = log.aborted_transactions(batch.base_offset(), batch.next_offset());
        let mut own = aborted.iter().filter(|it| it.producer_id == batch.producer_id());
        own.any(|it| (it.first_offset..it.last_offset).contains(&batch.base_offset()))
    };
    let mut response = Records { records: Vec::new(), next: end.max(start), end, partitions, json_bytes: 0 };
    let mut is_damaged = false;
    let is_readable = world.read_batches(leader, log, start..end, |batch| {
        let is_hidden = batch.is_transactional() && !selection.is_uncommitted && is_aborted(batch);
        if !batch.is_control() && !is_hidden {
            is_damaged = response.add(batch, start).is_err();
        }
        if is_damaged || response.json_bytes > MAX_RESPONSE_BYTES {
            response.next = batch.next_offset();
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    });
    if is_damaged || !is_readable {
        let problem = if is_damaged { "is damaged" } else { "cannot be read from its files" };
        return Err(HttpResponse::error(500, &format!("The log of {topic}-{index} {problem}.")));
    }
    Ok(HttpResponse::json(&response))
}

impl Records {
    fn add(&mut self, batch: &BatchView<'_>, from: i64) -> Result<(), BatchError> {
        let encode = |bytes: Option<&[u8]>| bytes.map(|bytes| BASE64_STANDARD.encode(bytes));
        let size = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        for record in &batch.records(MAX_DECOMPRESSED)? {
            let Record { offset, timestamp, key, value, headers, .. } = record?;
            if offset < from {
                continue;
            }
            let headers = headers.map(|it| (String::from_utf8_lossy(it.key).into_owned(), encode(it.value))).collect();
            let record = JsonRecord { offset, timestamp, key: encode(key), value: encode(value), headers };
            let header_bytes: usize = record.headers.iter().map(|(key, value)| key.len() + size(value)).sum();
            let syntax_bytes = RECORD_SYNTAX_BYTES + HEADER_SYNTAX_BYTES * record.headers.len();
            self.json_bytes += syntax_bytes + size(&record.key) + size(&record.value) + header_bytes;
            self.records.push(record);
        }
        Ok(())
    }
}

#[derive(Serialize)]
struct GroupLag {
    members: usize,
    partitions: Vec<PartitionLag>,
}

#[derive(Serialize)]
struct PartitionLag {
    topic: String,
    partition: i32,
    /// The records after the committed offset, without markers and aborted records. Without a commit, all records.
    lag: i64,
    committed: Option<i64>,
}

fn read_lag(world: &mut World, id: &str) -> Result<HttpResponse, HttpResponse> {
    world.with_observer(|ledger: &mut Ledger, engine| ledger.count_records(engine, COUNTED_BYTES));
    let views = world.running_nodes().flat_map(|node| node.groups()).filter(|group| *group.group == *id);
    let Some((group, ledger)) = views.max_by_key(|group| group.generation).zip(world.ledger()) else {
        return Err(HttpResponse::error(404, &format!("There is no group {id}.")));
    };
    let known: Vec<_> = ledger.lags(world).into_iter().filter(|lag| *lag.group == *id).collect();
    let mut lags: BTreeMap<(&str, i32), i64> =
        known.iter().map(|it| ((&*it.topic, it.partition), it.lag)).collect_map();
    for offset in &group.offsets {
        let log = ledger.partition(&offset.topic, offset.partition);
        lags.extend(log.map(|log| ((&*offset.topic, offset.partition), log.committed_lag(offset.offset))));
    }
    let subscribed = group.members.iter().flat_map(|member| &member.subscribed).map(|topic| &**topic);
    // A consumer that has left may never have committed some partitions of its topics.
    for topic in subscribed.chain(known.iter().map(|lag| &*lag.topic)) {
        for (index, log) in (0..).map_while(|index| Some((index, ledger.partition(topic, index)?))) {
            lags.entry((topic, index)).or_insert_with(|| log.committed_lag(0));
        }
    }
    if lags.is_empty() {
        return Err(HttpResponse::error(404, &format!("The group {id} reads no topic, and has committed no offset.")));
    }
    let to_entry = |((topic, partition), lag): ((&str, i32), i64)| {
        let committed = group.offsets.iter().find(|it| *it.topic == *topic && it.partition == partition);
        PartitionLag { topic: topic.to_owned(), partition, lag, committed: committed.map(|it| it.offset) }
    };
    let partitions = lags.into_iter().map(to_entry).collect();
    Ok(HttpResponse::json(&GroupLag { members: group.members.len(), partitions }))
}
