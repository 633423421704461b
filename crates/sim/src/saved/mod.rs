//! What a host stores beside the logs: the settings of the applications, and the external systems.
//!
//! The offsets in the logs refer to the external systems, so a host writes [`SavedApplications::changed_files`] before
//! the store calls of the same iteration. A host that can end without a clean stop, as a page does in a reload, also
//! stores the [`PendingWork`] of each application. `finisher` completes that work in the next world.

mod finisher;

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use shore_app::external::{External, SharedFiles};
use shore_app::{Application, PendingWork};
use shore_base::Collect;
use shore_engine::action::{ActionError, Condition, Ticket};
use shore_engine::{Actor, ActorId, AnyAction, Engine, HOST_CLIENT_ID};

use self::finisher::Finisher;
use crate::apps::producer::{ProducerApp, saved_next_record};
use crate::world::Applications;
use crate::{Action, AddressedAction, ClientSpec, World};

/// The names of all files. They are at the top of a store, where Apache Kafka ignores them.
pub const FILES: [&str; 6] =
    [SCRIPT_FILE, GROUPS_FILE, SHARED_FILES_FILE, STORES_FILE, PENDING_WORK_FILE, NEXT_RECORDS_FILE];
pub const SCRIPT_FILE: &str = "applications.txt";
pub const GROUPS_FILE: &str = "application-groups.bin";
pub const SHARED_FILES_FILE: &str = "external-files.bin";
pub const STORES_FILE: &str = "external-stores.bin";
pub const PENDING_WORK_FILE: &str = "pending-work.bin";
pub const NEXT_RECORDS_FILE: &str = "next-records.bin";

#[derive(Clone, Default)]
pub struct SavedApplications {
    /// The actions that add the applications. Hosts compare them in each iteration, and formatting them would be slow.
    script: Vec<Action>,
    /// The stored lines that are not actions, each with its error.
    invalid_lines: Vec<(String, String)>,
    /// The groups in which the applications leave members behind if the host crashes.
    groups: Vec<String>,
    external: External,
    /// Each with the name of its application.
    pending_work: Vec<(String, PendingWork)>,
    /// The number of the next record of each producer. Otherwise its new records would look like duplicates.
    next_records: Vec<(String, u64)>,
}

shore_base::message_error! {
    /// One of [`FILES`] cannot be decoded.
    pub struct DamagedFile;
}

impl SavedApplications {
    /// Decodes one of [`FILES`].
    pub fn read_file(&mut self, name: &str, bytes: &[u8]) -> Result<(), DamagedFile> {
        match name {
            SCRIPT_FILE => self.read_script(&String::from_utf8_lossy(bytes)),
            GROUPS_FILE => self.groups = decode(name, bytes)?,
            SHARED_FILES_FILE => {
                let files: Vec<(String, &[u8])> = decode(name, bytes)?;
                let files = files.into_iter().map(|(path, bytes)| (path, Bytes::copy_from_slice(bytes)));
                self.external.files.by_path = files.collect_map();
            }
            STORES_FILE => self.external.stores = decode(name, bytes)?,
            PENDING_WORK_FILE => self.pending_work = decode(name, bytes)?,
            NEXT_RECORDS_FILE => self.next_records = decode(name, bytes)?,
            _ => unreachable!("{name} is not one of FILES"),
        }
        Ok(())
    }

    /// The names and the new contents of the files that differ from those of `stored`.
    pub fn changed_files(&self, stored: &Self) -> Vec<(&'static str, Bytes)> {
        let External { files, stores } = &self.external;
        let mut changed = Vec::new();
        if self.script != stored.script || self.invalid_lines != stored.invalid_lines {
            let text: String = self.script.iter().map(|action| format!("{action}\n")).collect();
            changed.push((SCRIPT_FILE, text.into()));
        }
        if self.groups != stored.groups {
            changed.push((GROUPS_FILE, encode(&self.groups)));
        }
        if !identities(files).eq(identities(&stored.external.files)) {
            let files: Vec<_> = files.by_path.iter().map(|(path, bytes)| (path, &bytes[..])).collect();
            changed.push((SHARED_FILES_FILE, encode(&files)));
        }
        if *stores != stored.external.stores {
            changed.push((STORES_FILE, encode(stores)));
        }
        if self.pending_work != stored.pending_work {
            changed.push((PENDING_WORK_FILE, encode(&self.pending_work)));
        }
        if self.next_records != stored.next_records {
            changed.push((NEXT_RECORDS_FILE, encode(&self.next_records)));
        }
        changed
    }

    /// What a host would read after it has written these applications. Files do not keep every setting.
    pub fn through_files(&self) -> Self {
        let mut read = Self { invalid_lines: self.invalid_lines.clone(), ..Self::default() };
        for (name, bytes) in self.changed_files(&read) {
            read.read_file(name, &bytes).expect("a file that was just written can be read");
        }
        read
    }

    fn read_script(&mut self, text: &str) {
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            let parsed = AddressedAction::parse_stored(line).map_err(|error| error.message);
            match parsed.and_then(|addressed| addressed.into_local().map_err(String::from)) {
                Ok(action) => self.script.push(action),
                Err(message) => self.invalid_lines.push((line.to_owned(), message)),
            }
        }
    }
}

impl World {
    /// The current settings of the applications, and the external systems.
    pub fn save_applications(&self) -> SavedApplications {
        let external = self.external().clone();
        if let Some(suspended) = self.suspended_applications() {
            return SavedApplications { external, ..suspended.clone() };
        }
        let mut script = self.client_actions();
        let applications = self.actors().filter_map(|(_, actor)| actor.application());
        let mut groups = applications.flat_map(Application::additional_groups).map(str::to_owned).collect_set();
        for action in &mut script {
            if let Action::Add(client) = action {
                groups.extend(client.group().map(str::to_owned));
            }
            if let Action::Add(ClientSpec::Producer(spec)) = action {
                spec.limit = spec.limit.map(|limit| limit.saturating_sub(self.sent_records(&spec.name)));
            }
        }
        let groups = groups.into_iter().collect();
        let next_record = |actor: &Actor| Some((actor.name.clone(), actor.app::<ProducerApp>()?.next_record()));
        let left_behind = |client: &ClientSpec| {
            Some((client.name().to_owned(), saved_next_record(self.files_left_for(client.name())?)))
        };
        let of_running = self.actors().filter_map(|(_, actor)| next_record(actor));
        let waiting = self.clients_awaiting_zone().iter().chain(self.clients_awaiting_failover());
        let next_records = of_running.chain(waiting.filter_map(left_behind)).filter(|(_, it)| *it > 0).collect();
        SavedApplications {
            script,
            invalid_lines: Vec::new(),
            groups,
            external,
            pending_work: Vec::new(),
            next_records,
        }
    }

    /// Like [`Self::save_applications`], for a world that can end without [`Self::shut_down`].
    pub fn save_applications_with_pending_work(&self) -> SavedApplications {
        let mut saved = self.save_applications();
        saved.pending_work.extend(self.pending_work());
        saved
    }

    /// The applications that have pending work, by name.
    pub fn pending_work(&self) -> impl Iterator<Item = (String, PendingWork)> {
        self.actors().filter_map(|(_, actor)| {
            let mut work = PendingWork::default();
            actor.application()?.collect_pending_work(&mut work);
            (!work.is_empty()).then(|| (actor.name.clone(), work))
        })
    }

    /// Continues with the external systems of a store. Its applications wait for [`Self::resume_applications`].
    pub fn load_applications(&mut self, saved: SavedApplications) {
        *self.external_mut() = saved.external.clone();
        Applications::of(self).suspended = Some(Box::new(saved));
    }

    /// Finishes the pending work of the loaded applications, and then starts them. The nodes must be ready. Returns
    /// `None` if that is done at once.
    ///
    /// First it empties their groups and `abandoned_groups`, whose old members would block the new ones until their
    /// sessions expire.
    pub fn resume_applications(&mut self, mut abandoned_groups: Vec<String>) -> Option<Ticket> {
        abandoned_groups.extend(self.suspended_applications().iter().flat_map(|loaded| loaded.groups.clone()));
        let Some(finisher) = self.finish_pending_work(&abandoned_groups) else {
            self.start_loaded_applications();
            return None;
        };
        self.replace_actor(finisher, Arc::new(StartLoaded));
        Some(self.track(vec![Condition::ClientGone(finisher)], |_| Ok(())))
    }

    /// The first half of [`Self::resume_applications`]. Returns the actor that does the work, unless it is done.
    /// That actor reports a problem for each application that will repeat records.
    pub fn finish_pending_work(&mut self, abandoned_groups: &[String]) -> Option<ActorId> {
        let work = self.suspended_applications().map(|loaded| loaded.pending_work.clone());
        self.add_finisher(HOST_CLIENT_ID, abandoned_groups, work.unwrap_or_default())
    }

    /// Like [`Self::finish_pending_work`], for any work and in an actor called `name`.
    pub fn add_finisher(
        &mut self,
        name: &str,
        abandoned_groups: &[String],
        work: Vec<(String, PendingWork)>,
    ) -> Option<ActorId> {
        if work.is_empty() && abandoned_groups.is_empty() {
            return None;
        }
        let finisher = Finisher::new(abandoned_groups, work, self.host_client_config(name));
        let id = self.add_host_app(name, finisher);
        self.actor(id).map(|_| id)
    }

    /// The second half of [`Self::resume_applications`].
    pub fn start_loaded_applications(&mut self) {
        start_loaded(self);
    }

    /// [`Engine::shut_down`]. The applications that it stops remain a part of [`Self::save_applications`].
    pub fn shut_down(&mut self) {
        let saved = self.save_applications();
        Applications::of(self).suspended = Some(Box::new(saved));
        Engine::shut_down(self);
    }

    fn suspended_applications(&self) -> Option<&SavedApplications> {
        self.catalogue::<Applications>()?.suspended.as_deref()
    }

    /// The records that count towards a producer's limit.
    fn sent_records(&self, producer: &str) -> u64 {
        let actor = self.find_actor(producer).and_then(|id| self.actor(id)).filter(|actor| !actor.is_stopping());
        actor.and_then(|actor| actor.app::<ProducerApp>()).map_or(0, ProducerApp::settled_records)
    }
}

#[derive(Debug)]
struct StartLoaded;

impl AnyAction for StartLoaded {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError> {
        start_loaded(engine);
        Ok(())
    }
}

fn start_loaded(engine: &mut Engine) {
    let Some(loaded) = Applications::of(engine).suspended.take() else { return };
    let mut dropped = loaded.invalid_lines;
    for (name, number) in loaded.next_records {
        engine.leave_files_for(name, ProducerApp::files_with_next_record(number));
    }
    for action in &loaded.script {
        if let Err(error) = restore_action(engine, action) {
            dropped.push((action.without_password(), error.to_string()));
        }
    }
    for (line, error) in dropped {
        engine.log_for_application(SCRIPT_FILE, &format!("dropped `{line}`: {error}"));
    }
}

fn restore_action(engine: &mut Engine, action: &Action) -> Result<(), ActionError> {
    action.carry_out(engine)?;
    if let Action::Add(client) = action {
        let actor = engine.find_actor(client.name());
        Applications::of(engine).restored.extend(actor);
        engine.log_for_application(client.name(), "restarted with its stored settings");
    }
    Ok(())
}

/// The path, address and length of each file. Shared bytes never change, so these detect changes without a read.
fn identities(files: &SharedFiles) -> impl Iterator<Item = (&String, *const u8, usize)> {
    files.by_path.iter().map(|(path, bytes)| (path, bytes.as_ptr(), bytes.len()))
}

fn encode(data: &impl Serialize) -> Bytes {
    postcard::to_vec(data).expect("plain data can always be encoded").into()
}

fn decode<'a, T: Deserialize<'a>>(name: &str, bytes: &'a [u8]) -> Result<T, DamagedFile> {
    postcard::from_bytes(bytes).map_err(|_| format!("{name} is damaged; restore or delete that file").into())
}
