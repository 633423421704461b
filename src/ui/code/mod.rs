//! Shows a simulated client as a program: below the stage of a lesson, and in a dialog.

pub mod library;
pub mod listing;

use std::rc::Rc;

use shore_lesson::code::Program;
use shore_lesson::{Course, Library};
use shore_page_model::state::{App, Dialog, Msg, ShownClient, View};
use shore_sim::{Action, ClientAction, ClockAction};
use yew::prelude::*;

use self::library::{library_list, library_select, use_library};
use self::listing::{Listing, Note};
use super::browser;
use super::context::{Ui, use_ui};
use super::dialogs::{CopyButton, Frame};
use super::editor;
use super::icons::{self, icon};
use super::learn::use_course;
use super::measure::use_size;

/// With less space below the stage, the panel is folded until the learner opens it.
const MIN_OPEN_HEIGHT: f64 = 170.0;
/// After a lesson, the group has often read everything, so its program prints nothing.
const GROUP_NOTE: &str = "It continues where its group has stopped. To read older records, give it another group.";

pub fn lesson_panel(app: &App) -> Html {
    let has_code = app.lesson.as_ref().is_some_and(|lesson| lesson.header.code.is_some());
    html! {
        if has_code {
            <CodePanel client={app.lesson_client().map(Rc::new)} awaits_prediction={app.awaits_prediction()}
                is_hidden={app.is_editor_open || app.view() == View::Flow} />
        }
    }
}

pub fn show_button(ui: &Ui, client: &Rc<str>) -> Html {
    let onclick = ui.on_open(Dialog::Code(Some(client.clone())));
    html! { <button class="button" {onclick}>{ "Show as code" }</button> }
}

/// Without a name, shows the client of the lesson.
pub fn dialog(app: &App, name: Option<&str>) -> Html {
    let client = name.map_or_else(|| app.lesson_client(), |name| app.shown_client(name));
    html! { <CodeDialog client={client.map(Rc::new)} /> }
}

#[derive(PartialEq, Properties)]
struct PanelProps {
    client: Option<Rc<ShownClient>>,
    awaits_prediction: bool,
    is_hidden: bool,
}

#[component]
fn CodePanel(props: &PanelProps) -> Html {
    let ui = use_ui();
    let course = use_course(true).and_then(Result::ok);
    let code = use_code(props.client.clone(), course);
    let slot = use_node_ref();
    let (_, height) = use_size(&slot);
    let choice = use_state(|| None);
    // The program could give the answer away.
    let is_open = choice.unwrap_or(height >= MIN_OPEN_HEIGHT) && !props.awaits_prediction;
    let is_forced_open = is_open && choice.is_some();
    use_effect_with(*choice, |choice| {
        if *choice == Some(true) {
            browser::reveal_all(".code-panel");
        }
    });
    let has_client = props.client.is_some();
    let toggle = ui.on_click(move |ui| {
        if browser::is_narrow() && has_client {
            ui.open(Dialog::Code(None));
        } else {
            choice.set(Some(!is_open));
        }
    });
    let panel = |code: &Code| {
        html! {
            <section class={classes!("card", "code-panel", is_open.then_some("open"))} aria-label="Client code">
                <header>
                    <h2>
                        <button aria-expanded={is_open.to_string()} disabled={props.awaits_prediction} onclick={toggle}>
                            { icon(if is_open { icons::CHEVRON_DOWN } else { icons::CHEVRON_RIGHT }) }
                            { code.title() }
                        </button>
                    </h2>
                    if props.awaits_prediction {
                        <small class="muted">{ "Opens after your prediction" }</small>
                    } else if is_open {
                        { code.buttons(&ui) }
                    } else {
                        <small class="muted">{ code.library.label() }</small>
                    }
                </header>
                if is_open { { code.body() } }
            </section>
        }
    };
    let class = classes!("code-slot", is_forced_open.then_some("forced-open"));
    html! { <div ref={slot} {class} hidden={props.is_hidden || code.is_none()}>{ code.as_ref().map(panel) }</div> }
}

#[derive(PartialEq, Properties)]
struct DialogProps {
    client: Option<Rc<ShownClient>>,
}

#[component]
fn CodeDialog(props: &DialogProps) -> Html {
    let ui = use_ui();
    let course = use_course(true);
    let code = use_code(props.client.clone(), course.clone().and_then(Result::ok));
    let title = code.as_ref().map_or("Code".to_owned(), Code::title);
    html! {
        <Frame {title}>
            <div class="code-dialog">
                if let Some(code) = code {
                    { code.body() }
                    <div class="group">{ code.buttons(&ui) }</div>
                } else if let Some(Err(error)) = course {
                    <p class="error" role="alert">{ error }</p>
                } else {
                    <p class="muted" role="status">{ "The templates of the programs are not loaded yet." }</p>
                }
            </div>
        </Frame>
    }
}

/// A client's program in the chosen library.
struct Code {
    client: Rc<ShownClient>,
    /// The client has crashed or stopped.
    is_gone: bool,
    library: Library,
    program: Rc<Program>,
    notes: Vec<Note>,
}

/// Keeps the last client after it is gone, because lessons talk about the code of a client that has crashed.
#[hook]
fn use_code(client: Option<Rc<ShownClient>>, course: Option<Rc<Course>>) -> Option<Code> {
    let library = use_library();
    let last = use_mut_ref(|| None);
    let is_gone = client.is_none();
    let client = client.or_else(|| last.borrow().clone());
    last.replace(client.clone());

    let (client, course) = client.zip(course)?;
    let program = Rc::new(course.program(library, &client.values));
    let note = |mark: &String| {
        let line = program.lines.iter().position(|line| line.has_mark(mark))?;
        Some(Note { line, text: course.code_note(library, &client.values, mark)? })
    };
    let notes = client.marks.iter().filter_map(note).collect();
    Some(Code { client, is_gone, library, program, notes })
}

impl Code {
    fn title(&self) -> String {
        match &self.client.name {
            Some(name) => format!("The {} {name} in code", self.client.values.kind),
            None => "A producer in code".to_owned(),
        }
    }

    fn body(&self) -> Html {
        html! {
            <div class="client-code">
                { library_list(self.library) }
                { library_select(self.library) }
                <Listing program={self.program.clone()} library={self.library} notes={self.notes.clone()} />
                <p class="install"><code>{ &self.program.install }</code></p>
            </div>
        }
    }

    fn buttons(&self, ui: &Ui) -> Html {
        let may_run = self.client.is_replaceable && self.library.runs_in_tab();
        let obstacle = editor::why_no_python().filter(|_| may_run && self.library.is_python());
        // The conditions of the tasks depend on the pace and the settings of the simulated client.
        let must_wait = self.client.is_needed;
        let title = "Stops the simulated client, and runs this program in the editor";
        html! {
            <>
                if let Some(obstacle) = &obstacle { <small class="muted obstacle">{ obstacle }</small> }
                <CopyButton label="Copy" text={self.program.source()} />
                if may_run && obstacle.is_none() {
                    <button type="button" class="button run-here" {title} disabled={must_wait}
                        onclick={self.on_run(ui)}>
                        { icon(icons::PLAY) }{ if must_wait { "Run here after the tasks" } else { "Run here" } }
                    </button>
                }
            </>
        }
    }

    fn on_run(&self, ui: &Ui) -> Callback<MouseEvent> {
        let mut replaced: Vec<Rc<str>> = self.client.name.iter().filter(|_| !self.is_gone).cloned().collect();
        // A group refuses a member that has no assignor in common with the others, and that of kafkajs is its own.
        let replaces_peers = self.library == Library::KafkaJs && !self.client.peers.is_empty();
        let mut notices = Vec::new();
        if replaces_peers {
            replaced.extend(self.client.peers.iter().cloned());
            notices.push("The program replaces all simulated members, because kafkajs cannot join their group.".into());
        } else if let Some(name) = replaced.first() {
            notices.push(format!("The program replaces {name}."));
        }
        if self.client.values.kind != "producer" {
            notices.push(GROUP_NOTE.into());
        }
        let library = self.library;
        let program = self.program.clone();
        ui.on_click(move |ui| {
            for name in &replaced {
                ui.command(Action::Client(name.to_string(), ClientAction::Stop));
            }
            ui.command(Action::Clock(ClockAction::Resume));
            ui.send(Msg::SetDialog(None));
            ui.send(Msg::Select(None));
            // The visitor may never have changed the default.
            library::choose(library);
            ui.send(Msg::ShowEditor(true));
            editor::run_program(&program.file_name, &program.source(), &notices.join(" "));
        })
    }
}
