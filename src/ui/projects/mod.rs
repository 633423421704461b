//! The Sandbox's projects: their list, and which one this tab shows. `www/projects.js` reads and writes them.

pub mod dialogs;
pub mod import;
pub mod menu;

use std::cell::RefCell;
use std::rc::Rc;

use gloo::events::EventListener;
use gloo::utils::window;
use js_sys::{Array, Date, JSON, Object, Promise, Reflect};
use serde::Deserialize;
use shore_experiment::compare::Comparison;
use shore_page_model::protocol::{EditorEntries, NewProject, Origin, ProjectCommand, Start};
use shore_page_model::state::{App, CompareMsg, Dialog, Msg, Question, ViewChoice, WorkerState};
use shore_view::examples::Example;
use shore_view::text;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use yew::prelude::*;

use super::browser::{self, to_js};
use super::caption;
use super::context::Ui;
use super::editor::temporary_programs;
use super::router::{HistoryEntry, Location, navigate, navigate_to_view};
use super::site::{PageView, Route};

const MAX_NAME_CHARS: usize = 60;
/// The key of the editor's files among the entries of a project.
const PROGRAMS: &str = "programs";

#[wasm_bindgen(js_namespace = projects)]
extern "C" {
    /// The store of this tab's project.
    pub fn current() -> String;

    #[wasm_bindgen(js_name = list)]
    fn list_entries() -> JsValue;

    fn choose(store: Option<&str>);

    /// These functions resolve to whether the change is stored.
    fn save(store: &str, entries: Array) -> Promise;

    #[wasm_bindgen(js_name = add)]
    fn add_store(store: &str, name: &str, editor: JsValue) -> Promise;

    #[wasm_bindgen(js_name = saveEditorEntry)]
    fn write_editor_entry(store: &str, key: &str, value: &str) -> Promise;

    fn destroy(store: &str) -> Promise;

    #[wasm_bindgen(js_name = editorEntries)]
    fn read_editor_entries(store: &str) -> JsValue;

    #[wasm_bindgen(js_name = isLocked)]
    fn is_locked(store: &str) -> Promise;
}

/// An entry of the list. Its times are Unix times in milliseconds.
#[derive(Clone, PartialEq, Deserialize)]
pub struct Project {
    pub store: String,
    pub name: String,
    pub opened: f64,
    pub bytes: f64,
    /// 0 unless the project is deleted.
    pub deleted: f64,
}

thread_local! {
    /// What the page of the next project does first.
    static GREETING: RefCell<Vec<Msg>> = RefCell::default();
    /// The project that [`open_new`] has asked for, until a worker has written it.
    static REQUESTED: RefCell<Option<Request>> = RefCell::default();
}

struct Request {
    name: String,
    script: String,
    /// The names and sources of the editor's files.
    files: Vec<(String, String)>,
}

impl Request {
    fn command(&self) -> ProjectCommand {
        create_from_script(&self.name, &self.script)
    }
}

/// The most recently opened first.
fn list() -> Vec<Project> {
    serde_wasm_bindgen::from_value(list_entries()).unwrap_or_default()
}

/// Follows the changes of this tab and of others.
#[hook]
fn use_projects() -> Vec<Project> {
    let projects = use_state_eq(list);
    use_effect_with(projects.setter(), |projects| {
        // The page adds its project to the list before this effect runs.
        projects.set(list());
        let projects = projects.clone();
        let listener = EventListener::new(&window(), "projects", move |_| projects.set(list()));
        move || drop(listener)
    });
    (*projects).clone()
}

fn set_field(store: &str, field: &str, value: impl Into<JsValue>) -> Promise {
    save(store, Array::of1(&Array::of2(&field.into(), &value.into())))
}

async fn is_true(promise: Promise) -> bool {
    JsFuture::from(promise).await.is_ok_and(|result| result.is_truthy())
}

/// Waits for a write, and returns whether it has succeeded. Otherwise it shows `failure`, followed by the reason.
async fn confirm_write(ui: &Ui, write: Promise, failure: &str) -> bool {
    let is_written = is_true(write).await;
    if !is_written {
        // A dialog would cover the message.
        ui.send(Msg::SetDialog(None));
        ui.notify(&format!("{failure}, because the browser's storage is full or blocked."), true);
    }
    is_written
}

/// Whether the page shows the tab's project, and not a lesson or a link.
pub fn is_in_project() -> bool {
    Location::current().route == Route::Sandbox
}

/// The name of what the page shows, for files and reports.
pub fn title() -> String {
    let project = list().into_iter().find(|project| is_in_project() && project.store == current());
    project.map(|project| project.name).or_else(name_in_link).unwrap_or("A Kafka cluster".to_owned())
}

/// The link to a comparison names the project that it is from.
pub fn name_in_link() -> Option<String> {
    let script = Location::current().route.script()?;
    Some(text::shorten(Comparison::project_in(&script)?, MAX_NAME_CHARS))
}

/// Whether the browser can store another project.
pub fn can_create(app: &App) -> bool {
    let lacks_storage = app.flow.is_stored && !app.is_stored();
    !browser::is_embedded() && !lacks_storage
}

/// The command that saves what the page shows as a file.
pub fn save_file() -> ProjectCommand {
    let editor = if is_in_project() { editor_entries(&current()) } else { Vec::new() };
    ProjectCommand::SaveFile { name: title(), editor }
}

/// The command that makes a project from a script.
pub fn create_from_script(name: &str, script: &str) -> ProjectCommand {
    ProjectCommand::Create { name: name.to_owned(), origin: Origin::Script(script.into()) }
}

fn editor_entries(store: &str) -> EditorEntries {
    serde_wasm_bindgen::from_value(read_editor_entries(store)).unwrap_or_default()
}

/// An entry of the editor in this tab's project.
pub fn editor_entry(key: &str) -> Option<String> {
    editor_entries(&current()).into_iter().find(|(known, _)| known == key).map(|(_, value)| value)
}

pub fn save_editor_entry(ui: &Ui, key: &str, value: &str) {
    if editor_entry(key).as_deref() != Some(value) {
        let ui = ui.clone();
        let write = write_editor_entry(&current(), key, value);
        spawn_local(async move {
            confirm_write(&ui, write, "Only this tab has the change").await;
        });
    }
}

/// Shows a project, or with `None` the most recent one.
pub fn open(store: Option<&str>) {
    choose(store);
    // The Security screen offers an example, which is about that screen.
    let view = Some(Location::current().view).filter(|view| *view == PageView::Security && is_in_project());
    let entry = if is_in_project() { HistoryEntry::Replace } else { HistoryEntry::Push };
    navigate_to_view(&Route::Sandbox, &view.unwrap_or_default(), entry);
}

/// Creates a project from a page without a cluster. Only a worker can write a store, so the Sandbox opens first.
pub fn open_new(name: &str, script: &str, files: &[(String, String)]) {
    REQUESTED.set(Some(Request { name: name.to_owned(), script: script.to_owned(), files: files.to_vec() }));
    navigate(&Route::Sandbox, HistoryEntry::Push);
    window().scroll_to_with_x_and_y(0.0, 0.0);
}

/// The files as `editor/src/saved-files.ts` stores them.
fn entries_of_files(files: &[(String, String)]) -> EditorEntries {
    let sources = Object::new();
    for (name, source) in files {
        let _ = Reflect::set(&sources, &name.into(), &source.into());
    }
    JSON::stringify(&sources).map(|json| (PROGRAMS.to_owned(), json.into())).into_iter().collect()
}

/// Adds a store that the worker has written to the list, and shows it.
pub async fn add(ui: Ui, NewProject { store, name, editor, script }: NewProject) {
    let name = unused_name(&if name.is_empty() { title() } else { name });
    let request = REQUESTED.take().filter(|request| script.as_deref() == Some(&request.script));
    let files = request.map(|request| request.files).filter(|files| !files.is_empty());
    let editor = files.as_deref().map(entries_of_files).or(editor);
    let editor = editor.unwrap_or_else(|| match is_in_project() {
        true => editor_entries(&current()),
        false => Vec::from_iter(temporary_programs().map(|programs| (PROGRAMS.to_owned(), programs))),
    });
    if !confirm_write(&ui, add_store(&store, &name, to_js(&editor)), "No project was created").await {
        // If this fails too, the store appears in the list under a default name.
        is_true(destroy(&store)).await;
        return;
    }
    let example = script.as_deref().and_then(Example::find);
    let mut greeting = Vec::new();
    if files.is_some() {
        greeting.push(Msg::ShowEditor(true));
    }
    if let Some(example) = example {
        caption::set_task(&store, example);
        // The stage of an example needs the height.
        greeting.extend([Msg::CloseDrawer, Msg::ResetView(ViewChoice::with_stage(example.shows_flow()))]);
    } else {
        greeting.push(Msg::Notify { text: format!("{name} is now one of your projects.").into(), is_error: false });
    }
    if let Some(script) = script.filter(|script| Comparison::is_in(script)) {
        greeting.push(Msg::Compare(CompareMsg::Present { script, is_link: false }));
    }
    GREETING.set(greeting);
    caption::dismiss_headline();
    open(Some(&store));
}

fn unused_name(wanted: &str) -> String {
    let wanted = text::shorten(wanted.trim(), MAX_NAME_CHARS);
    let taken = list();
    let mut names = [wanted.clone()].into_iter().chain((2..).map(|number| format!("{wanted} {number}")));
    names.find(|name| taken.iter().all(|project| project.name != *name)).expect("numbers do not run out")
}

/// A visitor who names a project wants to keep it, so the browser must not evict the site's data.
fn request_persistence() {
    spawn_local(async {
        browser::persist().await;
    });
}

fn rename(ui: &Ui, store: &str, name: &str) {
    request_persistence();
    let ui = ui.clone();
    let write = set_field(store, "name", name.trim());
    spawn_local(async move {
        confirm_write(&ui, write, "The name was not changed").await;
    });
}

/// The project can be restored for a day. That takes a write, so with a full storage it can only be destroyed.
fn delete(ui: &Ui, project: &Project) {
    let ui = ui.clone();
    let project = project.clone();
    let Project { store, name, .. } = project.clone();
    spawn_local(async move {
        let is_current = store == current();
        if is_true(is_locked(&store)).await && !ui.link.owns_store(&store) {
            ui.send(Msg::SetDialog(None));
            return ui.notify(&format!("{name} is open in another tab. Close that tab first."), true);
        }
        let notice = Msg::OfferUndo { text: format!("Deleted {name}.").into(), store: store.as_str().into() };
        // The tab leaves a project as soon as it is marked, so the page of the next one must have the notice by then.
        let leaves_page = is_current && is_in_project();
        GREETING.set(Vec::from_iter(leaves_page.then(|| notice.clone())));
        if !is_true(set_field(&store, "deleted", Date::now())).await {
            GREETING.take();
            ui.clone().open(Dialog::Confirm(Question {
                title: "Delete this project permanently?",
                text: "The browser's storage is full or blocked, so you cannot undo this. To keep the project, save it \
                    as a file first.",
                action: "Delete permanently",
                on_confirm: Rc::new(move || free_space(&ui, &project)),
            }));
        } else if leaves_page {
            open(None);
        } else {
            ui.send(notice);
        }
    });
}

/// Undoes a deletion.
pub fn restore(ui: &Ui, store: &str) {
    let ui = ui.clone();
    let write = set_field(store, "deleted", 0);
    spawn_local(async move {
        if confirm_write(&ui, write, "The project was not restored").await {
            ui.notify("The project is back in the list.", false);
        }
    });
}

/// Destroys a project now.
fn free_space(ui: &Ui, project: &Project) {
    let ui = ui.clone();
    let deletion = destroy(&project.store);
    ui.send(Msg::DismissNotice);
    spawn_local(async move {
        confirm_write(&ui, deletion, "The space was not freed").await;
    });
}

/// Greets the visitor in a project that has just been opened, and keeps its entry of the list up to date.
#[hook]
pub fn use_project_updates(ui: &Ui, app: &App, start: &Start) {
    let store = (*start == Start::Stored).then(current);
    use_effect_with(store.clone(), {
        let ui = ui.clone();
        move |store| {
            let Some(store) = store else { return };
            choose(Some(store));
            // The time and the size only sort and describe the list. The worker reports a storage that is full.
            let _ = set_field(store, "opened", Date::now());
            for message in GREETING.take() {
                ui.send(message);
            }
            if let Some(create) = REQUESTED.with_borrow(|it| it.as_ref().map(Request::command)) {
                ui.command(create);
            }
        }
    });
    let is_own_cluster = app.worker_state == WorkerState::Running && app.is_stored() && app.compare.open_run.is_none();
    let bytes = app.screen.storage.own_bytes;
    // The list shows at most three digits, so most changes need no write.
    let shown = (is_own_cluster && bytes > 0).then(|| text::size(bytes.next_multiple_of(10_000)));
    use_effect_with(shown, move |shown| {
        if let Some(store) = store.filter(|_| shown.is_some()) {
            let _ = set_field(&store, "bytes", bytes as f64);
        }
    });
}

/// Such as "today" or "3 days ago".
pub fn day_of(millis: f64) -> String {
    let midnight = |millis: f64| {
        let date = Date::new(&millis.into());
        Date::new_with_year_month_day(date.get_full_year(), date.get_month() as i32, date.get_date() as i32).get_time()
    };
    match ((midnight(Date::now()) - midnight(millis)) / 86_400_000.0).round() as i64 {
        _ if millis == 0.0 => "earlier".to_owned(),
        ..=0 => "today".to_owned(),
        1 => "yesterday".to_owned(),
        days => format!("{days} days ago"),
    }
}
