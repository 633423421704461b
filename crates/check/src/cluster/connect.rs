//! Kafka Connect copies the changes of a table through a topic into a bucket, while its workers, the registry and the
//! brokers fail. At the end, the bucket is compared with the log of the database.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use shore_base::{Duration, Random};
use shore_sim::{Action, World};

use super::blueprint::one_of;
use super::registry;
use super::swarm::{FaultStep, Plan, TIME_WITH_FAULTS};

/// The prefix of the workers, and of their clients, groups and topics.
pub(super) const PREFIX: &str = "connect";
pub(super) const INVARIANT: &str = "59: change data capture loses no change, and the bucket has each offset once";
const TOPIC: &str = "connect.public.items";
const WORKERS: [&str; 2] = ["connect-1", "connect-2"];

pub(super) fn blueprint() -> [Action; 3] {
    let table = "CREATE TABLE items (id serial PRIMARY KEY, version int DEFAULT 0)";
    [action(&format!("create-topic name={TOPIC} partitions=2")), sql(table), insert()]
}

pub(super) fn plan(seed: u64) -> Plan {
    let random = &mut Random::stream(seed, "connect");
    let mut plan = Vec::new();
    for step in 0..100 {
        let id = 1 + random.below(1 + step / 3);
        let changes = [
            insert(),
            insert(),
            sql(&format!("UPDATE items SET version = {step} WHERE id = {id}")),
            sql(&format!("UPDATE items SET id = -id WHERE id = {id}")),
            sql(&format!("DELETE FROM items WHERE id = {id}")),
        ];
        plan.push((step * 250, one_of(random, &changes)));
    }
    for _ in 0..2 + random.below(4) {
        let worker = one_of(random, &WORKERS);
        let [crash, stop] = ["vanish", "stop"].map(|verb| action(&format!("{verb} actor={worker}")));
        let faults = [
            vec![crash.clone(), add_worker(worker)],
            vec![stop, add_worker(worker)],
            vec![action(&format!("isolate of={worker}")), action(&format!("reconnect of={worker}"))],
            // The worker crashes with records that Kafka does not have.
            vec![refuse_records(), crash],
            vec![registry::crash(), action("restart-connector name=archive")],
            vec![action("pause-connector name=cdc"), action("resume-connector name=cdc")],
        ];
        let start = 3_000 + random.below(18_000);
        plan.extend([start, start + random.below(9_000)].into_iter().zip(one_of(random, &faults)));
    }
    let mut steps: Vec<_> = plan.into_iter().map(|(at, action)| (at, FaultStep::Act(action))).collect();
    if random.below(3) == 0 {
        let start = 12_000 + random.below(10_000);
        steps.extend([(start, FaultStep::Act(refuse_records())), (start + 1_000, FaultStep::ReloadConnect)]);
    }
    let steps = steps.into_iter().map(|(at, step)| (Duration::from_millis(at), step));
    steps.filter(|(at, _)| *at < TIME_WITH_FAULTS).collect()
}

/// Does to the workers what the reload of a page does. [`revive`] starts them again.
pub(super) fn reload(world: &mut World) {
    let work = world.pending_work().filter(|(name, _)| WORKERS.contains(&name.as_str())).collect();
    for crash in end_workers(world) {
        // The registry may be down already.
        let _ = world.act(crash);
    }
    world.add_finisher(&format!("{PREFIX}-reload"), &[], work);
}

/// Starts whatever does not run. The new row helps to fill the last objects.
pub(super) fn revive(world: &World, seed: u64) -> Vec<Action> {
    let is_missing = |name: &&str| world.workers().all(|worker| worker.settings.name != *name);
    let mut actions: Vec<Action> = WORKERS.into_iter().filter(is_missing).map(add_worker).collect();
    let converter = match seed % 2 {
        0 => "value.converter=JsonConverter value.converter.schemas.enable=false",
        _ => "value.converter=AvroConverter value.converter.schema.registry.url=localhost:8081 errors.retry.timeout=-1",
    };
    let source = format!("connector.class=Postgres topic.prefix={PREFIX} tombstones.on.delete=false {converter}");
    let sink = format!(
        "connector.class=S3Sink tasks.max=2 topics={TOPIC} s3.bucket.name=lake format.class=JsonFormat flush.size=3 \
         transforms=at transforms.at.type=InsertField$Value transforms.at.offset.field=offset {converter}"
    );
    let connectors = world.connectors();
    for (name, configs) in [("cdc", source), ("archive", sink)] {
        match connectors.iter().find(|connector| connector.name == name) {
            None => {
                actions.push(action(&format!("put-connector name={name} config.{}", configs.replace(' ', " config."))))
            }
            Some(connector) if connector.target == "PAUSED" => {
                actions.push(action(&format!("resume-connector name={name}")))
            }
            Some(_) => {}
        }
    }
    actions.push(insert());
    actions
}

pub(super) fn end_workers(world: &World) -> Vec<Action> {
    let crashes = world.workers().map(|worker| action(&format!("vanish actor={}", worker.settings.name)));
    crashes.chain([registry::crash()]).collect()
}

/// Compares the bucket with the changes up to `last_lsn`. Changes that are missing may still arrive.
pub(super) fn find_difference(world: &World, last_lsn: i64) -> Option<String> {
    let stores = &world.external().stores;
    let mut counts = BTreeMap::new();
    let mut events = BTreeSet::new();
    let mut snapshot_lsn = None;
    for (path, object) in stores.objects.list("") {
        let count: &mut i64 = counts.entry(path.split('+').next()).or_default();
        for line in object.content.split_inclusive(|byte| *byte == b'\n') {
            let event: Value = serde_json::from_slice(line).expect("each line is JSON");
            if event["offset"] != *count {
                return Some(format!("{path} has offset {} instead of {count}", event["offset"]));
            }
            *count += 1;
            let lsn = event["source"]["lsn"].as_i64().expect("each event has a position");
            if event["op"] == "r" {
                snapshot_lsn = snapshot_lsn.max(Some(lsn));
            }
            events.extend(["before", "after"].map(|side| (lsn, event[side]["id"].to_string())));
        }
    }
    let tasks: Vec<_> = world.connectors().into_iter().flat_map(|connector| connector.tasks).collect();
    // As in Debezium, a task without a stored offset takes a new snapshot, which replaces the changes before it.
    let Some(snapshot_lsn) = snapshot_lsn else { return Some(format!("the bucket has no snapshot; {tasks:?}")) };
    let mut rows = BTreeSet::new();
    let mut expected = Vec::new();
    for (_, change) in stores.database.changes_after(0).expect("the log is short") {
        let [before, after] = [&change.before, &change.after].map(|row| Some(row.as_ref()?[0].to_string()));
        if change.lsn <= snapshot_lsn {
            rows.retain(|id| before.as_ref() != Some(id));
            rows.extend(after);
        } else if change.lsn <= last_lsn {
            expected.extend(before.into_iter().chain(after).map(|id| (change.lsn, id)));
        }
    }
    expected.extend(rows.into_iter().map(|id| (snapshot_lsn, id)));
    let (lsn, id) = expected.into_iter().find(|event| !events.contains(event))?;
    Some(format!("the bucket lacks row {id} at position {lsn}; {tasks:?}"))
}

fn add_worker(name: &str) -> Action {
    action(&format!(
        "add-connect-worker name={name} config.offset.flush.interval.ms=400 config.session.timeout.ms=6000 \
         config.heartbeat.interval.ms=500 config.consumer.session.timeout.ms=6000"
    ))
}

fn refuse_records() -> Action {
    action(&format!("fail-request error=NOT_ENOUGH_REPLICAS api=Produce topic={TOPIC} times=20"))
}

fn insert() -> Action {
    sql("INSERT INTO items (version) VALUES (0)")
}

fn sql(text: &str) -> Action {
    action(&format!("sql text={text:?}"))
}

fn action(line: &str) -> Action {
    line.parse().expect("an action")
}
