//! Copies clusters: into the store of a new project, into a project's file, and into an export for `shore serve`.

use bytes::Bytes;
use shore_base::Collect;
use shore_experiment::compare::Comparison;
use shore_experiment::project::{DIRECTORY, EXTENSION, ProjectFile};
use shore_experiment::scenario::Scenario;
use shore_history::recording::Recording;
use shore_log::storage::{StoreError, StoreOp};
use shore_page_model::protocol::{
    EditorEntries, FromWorker, NewProject, Origin, ProjectUpdate, STORE, SavedComparison,
};
use shore_view::message::encode;
use shore_wasm_storage::browser::entropy;
use shore_wasm_storage::store::{CLUSTER_ID, IndexedStore, Store};

use super::cluster::{COMPARISON_FILE, Cluster};
use super::stored_copy::SECOND_DIRECTORY;
use super::{port, start};

/// The native broker reads the cluster id from this file.
const CLUSTER_ID_FILE: &str = "cluster.id";

/// The cluster of a worker: the running one, or else the store that has failed to start.
pub struct Source {
    pub store: String,
    pub cluster: Option<Cluster>,
}

impl Source {
    async fn read(&self) -> Result<ProjectFile, String> {
        let in_memory = match &self.cluster {
            Some(cluster) => cluster.flush().await,
            None => None,
        };
        let (cluster_id, files) = match in_memory {
            Some(contents) => contents,
            None => {
                IndexedStore::export(&self.store).await.map_err(|error| format!("cannot read the store: {error}"))?
            }
        };
        let files = files.into_iter().map(|(path, bytes)| (path, bytes.into())).collect_map();
        Ok(ProjectFile { name: String::new(), cluster_id, files, editor: Vec::new() })
    }
}

pub async fn create(source: Source, name: String, origin: Origin) -> Result<(), String> {
    let mut project = NewProject { store: String::new(), name, editor: None, script: None };
    let contents = match origin {
        Origin::Copy => source.read().await?,
        Origin::File(bytes) => {
            let mut file = ProjectFile::decode(&bytes.into())?;
            if !file.name.is_empty() {
                project.name = std::mem::take(&mut file.name);
            }
            project.editor = Some(std::mem::take(&mut file.editor));
            file
        }
        Origin::Script(script) => {
            let initial_state = start::new_initial_state(Scenario::parse(&script)?.set_up.brokers, &script)?;
            let mut file = ProjectFile::of_recording(&Recording::of_initial_state(initial_state))?;
            if Comparison::is_in(&script) {
                let saved = SavedComparison { text: script.clone(), ..SavedComparison::default() };
                file.files.insert(format!("{DIRECTORY}/{COMPARISON_FILE}"), encode(&saved).into());
            }
            project.editor = Some(Vec::new());
            project.script = Some(script);
            file
        }
    };
    add(project, contents).await
}

/// Begins a run in a new project, which the page names after the current one.
pub async fn create_for_run(recording: &Recording) -> Result<(), String> {
    let project = NewProject { store: String::new(), name: String::new(), editor: None, script: None };
    add(project, ProjectFile::of_recording(recording)?).await
}

async fn add(project: NewProject, contents: ProjectFile) -> Result<(), String> {
    let name = format!("{STORE}-{:016x}", entropy());
    let store = Store::open_indexed(&name, "").await.map_err(|error| format!("No project was created: {error}."))?;
    let replace = |(path, bytes): (String, Bytes)| StoreOp::Replace { file: path.as_str().into(), bytes };
    let notes = contents.cluster_id.iter().map(|id| (CLUSTER_ID, id.to_string().into())).collect();
    let written = store.write_with_notes(contents.files.into_iter().map(replace).collect(), notes).await;
    let _ = store.close().await;
    if let Err(error) = written {
        let _ = IndexedStore::delete(&name).await;
        return Err(match error {
            StoreError::Full(_) => "The browser's storage is full. Delete a project in All projects first.".to_owned(),
            error => format!("No project was created: {error}."),
        });
    }
    port::post(&FromWorker::Project(ProjectUpdate::Created(NewProject { store: name, ..project })));
    Ok(())
}

pub async fn save_file(source: Source, name: String, editor: EditorEntries) -> Result<(), String> {
    let file_name = format!("{name}{EXTENSION}");
    let bytes = ProjectFile { name, editor, ..source.read().await? }.encode();
    port::post(&FromWorker::Exported { name: file_name.into(), bytes });
    Ok(())
}

/// Unpacked, the archive is a directory for `shore serve --data`, which runs only the first cluster.
pub async fn export(source: Source) -> Result<(), String> {
    let ProjectFile { cluster_id, mut files, .. } = source.read().await?;
    files.retain(|path, _| ![DIRECTORY, SECOND_DIRECTORY].iter().any(|it| path.starts_with(&format!("{it}/"))));
    files.extend(cluster_id.map(|id| (CLUSTER_ID_FILE.to_owned(), format!("{id}\n").into())));
    let bytes = shore_wasm_storage::archive::pack(files.iter().map(|(path, bytes)| (path.as_str(), &bytes[..])));
    port::post(&FromWorker::Exported { name: format!("{STORE}.tar").into(), bytes });
    Ok(())
}
