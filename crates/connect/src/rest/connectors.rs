//! The requests under `/connectors`, except for offsets.

use shore_app::HttpResponse;

use super::{Call, Handled, MAX_BODY_BYTES, Reply, error, merge_config, ok, respond};
use crate::connectors::Plugin;
use crate::data::{Value, object};
use crate::task::TaskId;
use crate::worker::{Job, StoredConnector, Target, Topic};
use crate::{Config, Connector, Worker};

const MAX_CONNECTORS: usize = 20;

pub(super) fn list(worker: &mut Worker, call: &Call) -> Handled {
    let state = &worker.storage.state;
    let [has_info, has_status] = ["expand=info", "expand=status"].map(|pair| call.has_query(pair));
    if !has_info && !has_status {
        return ok(Value::from_iter(state.connectors.keys()));
    }
    let expanded = state.connectors.iter().map(|(name, stored)| {
        let details = object! {}.with("info", has_info.then(|| describe(name, &stored.config, &state.tasks(name))));
        (name.as_str().into(), details.with("status", has_status.then(|| describe_status(worker, name, |_, _| false))))
    });
    ok(Value::Map(expanded.collect()))
}

pub(super) fn create(worker: &mut Worker, call: &Call) -> Handled {
    let body = call.body()?;
    let has_other_fields = body.entries().iter().any(|(key, _)| !["name", "config", "initial_state"].contains(&&**key));
    if has_other_fields || *body.get("config") == Value::Null {
        return Err(error(400, r#"The body must have the form {"name": "...", "config": {...}}"#));
    }
    let target = body.get("initial_state").non_null().map(|state| {
        state
            .as_str()
            .and_then(Target::parse)
            .ok_or_else(|| error(400, "initial_state must be RUNNING, PAUSED or STOPPED"))
    });
    let name = body.get("name").as_str().unwrap_or_default().trim();
    if worker.has_connector(name) {
        return Err(error(409, format!("Connector {name} already exists")));
    }
    store(worker, name, merge_config(Config::new(), body.get("config"))?, target.transpose()?)
}

pub(super) fn put_config(worker: &mut Worker, call: &Call) -> Handled {
    store(worker, call.name(), merge_config(Config::new(), &call.body()?)?, None)
}

pub(super) fn patch_config(worker: &mut Worker, call: &Call) -> Handled {
    let config = merge_config(find(worker, call)?.config.clone(), &call.body()?)?;
    store(worker, call.name(), config, None)
}

fn store(worker: &mut Worker, name: &str, mut config: Config, target: Option<Target>) -> Handled {
    let given = config.entry("name".to_owned()).or_insert_with(|| name.to_owned());
    if given != name {
        return Err(error(
            400,
            format!("Connector name configuration ({given}) doesn't match connector name in the URL ({name})"),
        ));
    }
    Connector::parse(&config).map_err(|message| error(400, message))?;
    if config.len() > 500 || Value::from(&config).to_json().len() > MAX_BODY_BYTES {
        return Err(error(400, format!("A config can have at most 500 keys and {MAX_BODY_BYTES} bytes here")));
    }
    let (status, tasks) = match worker.storage.state.connectors.len() {
        _ if worker.has_connector(name) => (200, worker.storage.state.tasks(name)),
        MAX_CONNECTORS.. => {
            return Err(error(400, format!("There are {MAX_CONNECTORS} connectors already; delete one")));
        }
        _ => (201, Vec::new()),
    };
    if target.is_some() {
        worker.storage.put_target(name, target);
    }
    worker.storage.put_connector(name, Some(&config));
    respond(status, describe(name, &config, &tasks))
}

pub(super) fn get(worker: &mut Worker, call: &Call) -> Handled {
    ok(describe(call.name(), &find(worker, call)?.config, &worker.storage.state.tasks(call.name())))
}

pub(super) fn get_config(worker: &mut Worker, call: &Call) -> Handled {
    ok(&find(worker, call)?.config)
}

pub(super) fn delete(worker: &mut Worker, call: &Call) -> Handled {
    find(worker, call)?;
    worker.storage.put_connector(call.name(), None);
    worker.storage.put_target(call.name(), None);
    respond(204, Value::Null)
}

pub(super) fn set_target(worker: &mut Worker, call: &Call, target: Target) -> Handled {
    require(worker, call, "Unknown connector")?;
    if target == Target::Stopped {
        worker.storage.put_tasks(call.name(), &[]);
    }
    worker.storage.put_target(call.name(), Some(target));
    respond(if target == Target::Stopped { 204 } else { 202 }, Value::Null)
}

pub(super) fn get_status(worker: &mut Worker, call: &Call) -> Handled {
    require(worker, call, "No status found for connector")?;
    ok(describe_status(worker, call.name(), |_, _| false))
}

pub(super) fn restart(worker: &mut Worker, call: &Call) -> Handled {
    require(worker, call, "Unknown connector:")?;
    let [includes_tasks, only_failed] = ["includeTasks=true", "onlyFailed=true"].map(|pair| call.has_query(pair));
    // As in Kafka, this leaves the tasks alone. The connector itself has no state to reset.
    if !includes_tasks && !only_failed {
        return respond(204, Value::Null);
    }
    let restarts = |job: &Job, state: &str| {
        (includes_tasks || matches!(job, Job::Connector(_))) && (state == "FAILED" || !only_failed)
    };
    let status = describe_status(worker, call.name(), restarts);
    let request = object! { "include-tasks": includes_tasks, "only-failed": only_failed };
    worker.storage.write(Topic::Configs, format!("restart-connector-{}", call.name()), request);
    respond(202, status)
}

pub(super) fn list_tasks(worker: &mut Worker, call: &Call) -> Handled {
    find(worker, call)?;
    let state = &worker.storage.state;
    let describe = |task: &TaskId| object! { "id": describe_task_id(task), "config": &state.task_config(task) };
    ok(Value::from_iter(state.tasks(call.name()).iter().map(describe)))
}

pub(super) fn get_task_status(worker: &mut Worker, call: &Call) -> Handled {
    let task = find_task(worker, call, "No status found for task")?;
    ok(describe_job(worker, &Job::Task(task), |_, _| false))
}

pub(super) fn restart_task(worker: &mut Worker, call: &Call) -> Handled {
    let id = find_task(worker, call, "Unknown task:")?;
    if let Some(task) = worker.tasks.get_mut(&id) {
        task.cancel(worker.clock.now);
        return respond(204, Value::Null);
    }
    let owner = worker.storage.state.status(&Job::Task(id)).get("worker_id").as_str();
    Ok(Reply::Forward(owner.ok_or_else(|| error(409, "No worker runs the task yet"))?.to_owned()))
}

pub(super) fn list_topics(worker: &mut Worker, call: &Call) -> Handled {
    let topics = worker.storage.state.active_topics(call.name()).map(|(topic, _)| topic);
    ok(object! {}.with(call.name(), object! { "topics": Value::from_iter(topics) }))
}

pub(super) fn reset_topics(worker: &mut Worker, call: &Call) -> Handled {
    let keys: Vec<String> = worker.storage.state.active_topics(call.name()).map(|(_, key)| key.clone()).collect();
    for key in keys {
        worker.storage.write(Topic::Status, key, Value::Null);
    }
    respond(202, Value::Null)
}

pub(super) fn find<'a>(worker: &'a Worker, call: &Call) -> Result<&'a StoredConnector, HttpResponse> {
    let stored = worker.storage.state.connectors.get(call.name());
    Ok(stored.ok_or_else(|| error(404, format!("Connector {} not found", call.name())))?)
}

fn require(worker: &Worker, call: &Call, problem: &str) -> Result<(), HttpResponse> {
    if worker.has_connector(call.name()) { Ok(()) } else { Err(error(404, format!("{problem} {}", call.name()))) }
}

fn find_task(worker: &Worker, call: &Call, problem: &str) -> Result<TaskId, HttpResponse> {
    let name = call.parameters.join("-");
    let task = worker.storage.state.tasks(call.name()).into_iter().find(|task| task.to_string() == name);
    task.filter(|_| worker.has_connector(call.name())).ok_or_else(|| error(404, format!("{problem} {name}")))
}

fn describe(name: &str, config: &Config, tasks: &[TaskId]) -> Value {
    let tasks = Value::from_iter(tasks.iter().map(describe_task_id));
    object! { "name": name, "config": config, "tasks": tasks, "type": kind_of(config) }
}

fn describe_task_id(task: &TaskId) -> Value {
    object! { "connector": &task.connector, "task": task.number }
}

/// `restarts` selects the jobs to show as restarting, by their stored state.
fn describe_status(worker: &Worker, name: &str, restarts: impl Fn(&Job, &str) -> bool + Copy) -> Value {
    let state = &worker.storage.state;
    let tasks = state.tasks(name).into_iter().map(|task| describe_job(worker, &Job::Task(task), restarts));
    object! {
        "name": name,
        "connector": describe_job(worker, &Job::Connector(name.to_owned()), restarts),
        "tasks": Value::from_iter(tasks),
        "type": kind_of(&state.connectors[name].config),
    }
}

fn describe_job(worker: &Worker, job: &Job, restarts: impl Fn(&Job, &str) -> bool) -> Value {
    let status = worker.storage.state.status(job);
    let state = status.get("state").as_str().unwrap_or("UNASSIGNED");
    let json = if let Job::Task(task) = job {
        object! { "id": task.number }
    } else {
        object! {}
    };
    let json = json.with("state", if restarts(job, state) { "RESTARTING" } else { state });
    ["worker_id", "version", "trace"].into_iter().fold(json, |json, key| json.with(key, status.get(key).clone()))
}

fn kind_of(config: &Config) -> &'static str {
    Plugin::of(config).map_or("unknown", Plugin::kind)
}
