//! Compares what is with what should be: the running tasks, their statuses, and the task configs. Nothing here depends
//! on having seen a change, so a worker can take over at any time.

use std::rc::Rc;

use shore_base::{Collect, SmallMap};

use super::state::{Job, Target, Topic};
use super::{Life, Worker};
use crate::Connector;
use crate::data::{Value, object};
use crate::task::{self, Task, TaskId};

impl Worker {
    pub(super) fn reconcile(&mut self) {
        let mut jobs = self.storage.state.jobs();
        match &self.group {
            _ if self.life != Life::Running => jobs.clear(),
            None => {}
            Some(group) => jobs.retain(|job| group.jobs.contains(job)),
        }
        self.reconcile_tasks(&jobs);
        let is_current = self.storage.is_synced(self.last_write);
        let mut has_written = self.report_statuses(&jobs, is_current);
        if is_current && self.is_leader() {
            has_written |= self.write_own_connectors();
            has_written |= self.write_task_configs();
            has_written |= self.remove_old_statuses();
        }
        if has_written {
            self.last_write = self.storage.sync();
        }
        if let Some(group) = self.group.as_mut().filter(|_| self.life == Life::Running) {
            let is_revoking = self.tasks.keys().any(|id| !jobs.contains(&Job::Task(id.clone())));
            group.run(is_revoking, &mut self.storage, &mut self.clients, self.clock.now);
        }
    }

    fn reconcile_tasks(&mut self, jobs: &[Job]) {
        let restarts = core::mem::take(&mut self.storage.state.restarts);
        let state = &self.storage.state;
        let runnable = |job: &Job| match job {
            Job::Task(id) if state.target(&id.connector) != Target::Stopped => {
                let connector = state.connector(&id.connector).filter(|connector| id.number < connector.task_count)?;
                Some((id.clone(), connector.clone()))
            }
            _ => None,
        };
        let wanted: SmallMap<TaskId, Rc<Connector>> = jobs.iter().filter_map(runnable).collect_small_map();
        for (id, task) in &mut self.tasks {
            let is_outdated = wanted.get(id).is_none_or(|connector| !Rc::ptr_eq(connector, &task.connector));
            let is_restarted =
                |(name, only_failed): &(String, bool)| *name == id.connector && (task.error.is_some() || !only_failed);
            if is_outdated || restarts.iter().any(is_restarted) {
                task.cancel(self.clock.now);
            }
        }
        self.tasks.retain(|_, task| !(task.is_cancelled && task.phase == task::Phase::Ended));
        for (id, connector) in wanted {
            let is_paused = self.storage.state.target(&id.connector) == Target::Paused;
            if !self.tasks.contains_key(&id) {
                self.log("INFO", &format!("Starting task {id}"));
                if let Some(warning) = &connector.warning {
                    self.log("WARN", warning);
                }
            }
            let start = |id: &TaskId| Task::new(id.clone(), connector, &self.config, &mut self.storage);
            self.tasks.entry(id).or_insert_with_key(start).common.is_paused = is_paused;
        }
    }

    /// `is_current` tells whether the state has all earlier writes of this worker. Returns whether it has written.
    fn report_statuses(&mut self, jobs: &[Job], is_current: bool) -> bool {
        let state = &self.storage.state;
        let statuses: SmallMap<Job, Value> =
            jobs.iter().filter_map(|job| Some((job.clone(), self.status_of(job)?))).collect_small_map();
        let mut writes = Vec::new();
        for job in state.jobs() {
            let stored = state.status(&job);
            // After a failover, the old and the new owner can both run for a while.
            let is_newer = stored.get("generation").as_int() > Some(self.generation().into());
            match (self.reported.get(&job), statuses.get(&job)) {
                (Some(_), None) if !is_newer => writes.push((job.status_key(), self.status(&job, "UNASSIGNED", None))),
                (old, Some(new)) if old != Some(new) || (is_current && stored != new && self.may_correct(stored)) => {
                    writes.push((job.status_key(), new.clone()));
                }
                _ => {}
            }
        }
        self.reported = statuses;
        self.write_statuses(writes)
    }

    /// Whether a stored status is from an earlier owner of the job.
    fn may_correct(&self, stored: &Value) -> bool {
        stored.get("generation").as_int() < Some(self.generation().into())
    }

    fn status_of(&self, job: &Job) -> Option<Value> {
        let state = &self.storage.state;
        let trace = match job {
            Job::Connector(name) => state.connectors.get(name)?.parsed.as_ref().err().cloned(),
            Job::Task(id) => {
                self.tasks.get(id).filter(|task| !task.is_cancelled)?.error.as_ref().map(ToString::to_string)
            }
        };
        Some(self.status(job, if trace.is_some() { "FAILED" } else { state.target(job.connector()).name() }, trace))
    }

    fn status(&self, job: &Job, state: &str, trace: Option<String>) -> Value {
        let version = self.storage.state.connector(job.connector()).map(|connector| connector.plugin.version);
        object! { "state": state, "trace": trace, "worker_id": &self.config.id, "generation": self.generation(), "version": version }
    }

    /// Makes the stored connectors those of the `mm2.properties`.
    fn write_own_connectors(&mut self) -> bool {
        let is_due = self.settings.flow.is_some() && self.storage.is_loaded() && !self.has_written_connectors;
        if !is_due {
            return false;
        }
        self.has_written_connectors = true;
        let mut stored = self.storage.state.connectors.clone();
        for config in &self.config.connectors {
            if stored.remove(&config["name"]).is_none_or(|stored| stored.config != *config) {
                self.storage.put_connector(&config["name"], Some(config));
            }
        }
        for name in stored.keys() {
            self.storage.put_connector(name, None);
        }
        true
    }

    fn write_task_configs(&mut self) -> bool {
        let mut has_written = false;
        for (name, stored) in self.storage.state.connectors.clone() {
            let Ok(connector) = &stored.parsed else { continue };
            let state = &self.storage.state;
            let committed: Vec<_> = state.tasks(&name).iter().map(|task| state.task_config(task)).collect();
            let count = match state.target(&name) {
                Target::Stopped => 0,
                Target::Paused if committed.is_empty() => 0,
                Target::Running | Target::Paused => connector.task_count as usize,
            };
            let mut config = stored.config.clone();
            config.insert("task.class".to_owned(), connector.plugin.task_class());
            let wanted = vec![config; count];
            if wanted != committed {
                self.storage.put_tasks(&name, &wanted);
                has_written = true;
            }
        }
        has_written
    }

    fn remove_old_statuses(&mut self) -> bool {
        let state = &self.storage.state;
        let mut current: Vec<String> = state.jobs().iter().map(Job::status_key).collect();
        current.extend(state.connectors.keys().flat_map(|name| state.active_topics(name)).map(|(_, key)| key.clone()));
        let old =
            state.entries(Topic::Status).keys().filter(|key| key.starts_with("status-") && !current.contains(key));
        self.write_statuses(old.map(|key| (key.clone(), Value::Null)).collect())
    }

    fn write_statuses(&mut self, statuses: Vec<(String, Value)>) -> bool {
        let has_any = !statuses.is_empty();
        for (key, status) in statuses {
            self.storage.write(Topic::Status, key, status);
        }
        has_any
    }

    fn generation(&self) -> i32 {
        self.group.as_ref().map_or(0, |group| group.generation)
    }
}
