//! The container of the editor. Its content is in `editor/`, and `www/code_loader.js` loads it on first use.

pub mod topology;

use std::rc::Rc;

use gloo::events::EventListener;
use gloo::utils::window;
use js_sys::Function;
use serde::Deserialize;
use shore_lesson::LessonText;
use shore_lesson::challenge::{ChallengeText, ProgramLine, ProgramLineKind, SourceFile};
use shore_page_model::state::{App, ChallengeMsg, FlowMsg, Msg, View};
use shore_sim::{Action, TerminalAction};
use shore_view::message::StreamsCommand;
use wasm_bindgen::prelude::*;
use web_sys::{Element, MessageEvent, Worker};
use yew::prelude::*;

use self::topology::{saved_configs, send_command};
use super::browser::to_js;
use super::context::{Ui, use_ui};
use super::learn::challenge::replayed_output;
use super::projects;

/// The pane exists while it is hidden, because terminals run its files.
pub fn editor(app: &App, lesson: Option<AttrValue>) -> Html {
    let owner = match (lesson, &app.lesson, &app.challenge) {
        (Some(name), Some(text), _) => CodeOwner::Lesson(name, text.clone()),
        (Some(name), _, Some(challenge)) if app.has_code() => CodeOwner::Challenge(name, challenge.text.clone()),
        _ if app.flow.is_stored => CodeOwner::Sandbox,
        _ => CodeOwner::Temporary,
    };
    html! {
        <section class="editor-pane" aria-label="Code" hidden={!app.is_editor_open || app.view() == View::Compare}>
            <Container {owner} is_shown={app.is_editor_open} />
            { replayed_output(app).unwrap_or_default() }
        </section>
    }
}

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = editorPane)]
    fn show(container: Option<Element>);

    #[wasm_bindgen(js_namespace = editorPane, js_name = setLesson)]
    fn set_lesson(storage_key: Option<&str>, programs: JsValue, systems: JsValue);

    #[wasm_bindgen(js_namespace = editorPane, js_name = discardTemporary)]
    pub fn discard_temporary_programs();

    /// The programs of a link or of a lesson, as a project stores them.
    #[wasm_bindgen(js_namespace = editorPane, js_name = temporaryPrograms)]
    pub fn temporary_programs() -> Option<String>;

    /// `on_update` gets the report of each run, or a string with the reason why the test has ended. Returns a function
    /// that stops the test.
    #[wasm_bindgen(js_namespace = editorPane, js_name = startTest)]
    pub fn start_test(challenge: JsValue, file: JsValue, runs: Vec<u32>, on_update: JsValue) -> Function;

    /// `on_output` gets a line, whether it is an error, and the exit status at the end.
    #[wasm_bindgen(js_namespace = editorPane, js_name = runFile)]
    fn run_file(process: u32, file: &str, on_output: JsValue);

    #[wasm_bindgen(js_namespace = editorPane, js_name = stopFile)]
    fn stop_file(process: u32);

    /// Marks a line of the shown file until the next edit. With `moves_caret`, the editor also gets the focus there.
    #[wasm_bindgen(js_namespace = editorPane, js_name = showError)]
    pub fn show_error(line: u32, moves_caret: bool);

    #[wasm_bindgen(js_namespace = editorPane)]
    fn reset(storage_key: &str);

    /// Opens a file in the editor, and runs it. Its output begins with `note`.
    #[wasm_bindgen(js_namespace = editorPane, js_name = runProgram)]
    pub fn run_program(file_name: &str, source: &str, note: &str);

    /// Returns a sentence if this host or this browser cannot run Python.
    #[wasm_bindgen(js_namespace = editorPane, js_name = whyNoPython)]
    pub fn why_no_python() -> Option<String>;

    /// Sets the worker whose cluster the programs connect to. Programs connected to the previous worker stop.
    #[wasm_bindgen(js_namespace = editorPane, js_name = setCluster)]
    pub fn set_cluster(worker: Option<&Worker>);
}

/// Gives a lesson its original programs again.
pub fn reset_programs(lesson: &str) {
    reset(&storage_key(lesson));
}

fn storage_key(lesson: &str) -> String {
    format!("kafka-shore programs {lesson}")
}

/// The owner of the editor's programs. A lesson or a challenge has its own, under its name.
#[derive(Clone, PartialEq)]
enum CodeOwner {
    Sandbox,
    /// A cluster in memory, such as that of a link. Its programs are not saved.
    Temporary,
    Lesson(AttrValue, Rc<LessonText>),
    Challenge(AttrValue, Rc<ChallengeText>),
}

/// An event from the editor. `editor/src/page-events.ts` has the same variants.
#[derive(Deserialize)]
enum CodeEvent {
    Started,
    Edited(SourceFile),
    TopologyShown(Option<(Rc<str>, Rc<str>)>),
    CaretMoved(u32),
    RunTopology(Rc<str>, Rc<str>),
    StopTopology(Rc<str>),
    Row { kind: ProgramLineKind, text: String },
    TestEnded { file: String, passed: bool },
}

#[derive(PartialEq, Properties)]
struct ContainerProps {
    owner: CodeOwner,
    is_shown: bool,
}

#[component]
fn Container(ContainerProps { owner, is_shown }: &ContainerProps) -> Html {
    let ui = use_ui();
    let container = use_node_ref();
    use_effect_with(owner.clone(), move |owner| {
        set_programs(owner);
        let owner = owner.clone();
        let listener = EventListener::new(&window(), "editor-pane", move |event| {
            if let Ok(event) = serde_wasm_bindgen::from_value(event.unchecked_ref::<MessageEvent>().data()) {
                handle_event(&ui, &owner, event);
            }
        });
        move || drop(listener)
    });
    use_effect_with((*is_shown, container.clone(), owner.clone()), |(is_shown, container, _)| {
        if *is_shown {
            show(container.cast());
        }
    });
    html! { <div class="code contents" ref={container}></div> }
}

fn set_programs(owner: &CodeOwner) {
    match owner {
        CodeOwner::Sandbox => set_lesson(Some(&projects::current()), js_sys::Array::new().into(), JsValue::UNDEFINED),
        CodeOwner::Temporary => set_lesson(None, js_sys::Array::new().into(), JsValue::UNDEFINED),
        CodeOwner::Lesson(name, text) => {
            let samples = text.header.samples.iter().map(|name| (name, None));
            let own = text.programs.iter().map(|(name, source)| (name, Some(source)));
            set_lesson(Some(&storage_key(name)), to_js(&samples.chain(own).collect::<Vec<_>>()), JsValue::UNDEFINED);
        }
        CodeOwner::Challenge(name, text) => {
            let programs: Vec<_> =
                text.program.iter().flat_map(|code| &code.programs).chain(&text.topologies).collect();
            set_lesson(
                Some(&storage_key(name)),
                to_js(&programs),
                to_js(&text.program.as_ref().map(|code| &code.systems)),
            );
        }
    }
}

fn handle_event(ui: &Ui, owner: &CodeOwner, event: CodeEvent) {
    let message = match (owner, event) {
        (_, CodeEvent::TopologyShown(file)) => return ui.send(Msg::Flow(FlowMsg::SetEdited(file))),
        (_, CodeEvent::CaretMoved(line)) => return ui.send(Msg::Flow(FlowMsg::SelectLine(line))),
        (_, CodeEvent::StopTopology(id)) => return send_command(ui, id, StreamsCommand::Stop),
        (_, CodeEvent::RunTopology(id, source)) => {
            let configs = if *owner == CodeOwner::Sandbox { saved_configs(&id) } else { Default::default() };
            let command = StreamsCommand::Run(source, configs);
            ui.send(Msg::ShowView(View::Flow));
            return send_command(ui, id, command);
        }
        (CodeOwner::Lesson(..), CodeEvent::TestEnded { file, passed }) => {
            return ui.command(Action::Terminal(TerminalAction::TestResult { file, passed }));
        }
        (CodeOwner::Challenge(..), CodeEvent::Started) => ChallengeMsg::ClearLiveRows,
        (CodeOwner::Challenge(..), CodeEvent::Edited(source)) => ChallengeMsg::SetSource(source.into()),
        (CodeOwner::Challenge(..), CodeEvent::Row { kind, text }) => {
            ChallengeMsg::AddLiveRow(ProgramLine { at_micros: 0, kind, text })
        }
        _ => return,
    };
    ui.send(Msg::Challenge(message));
}

/// Runs a file for a terminal, or stops the process if there is no file. `report` gets the program's output.
pub fn run_in_terminal(process: u32, file: Option<&str>, report: impl Fn(TerminalAction) + 'static) {
    let Some(file) = file else { return stop_file(process) };
    let on_output = Closure::<dyn Fn(Option<String>, bool, Option<u32>)>::new(move |line, error, status| {
        report(TerminalAction::ProgramOutput { process, line, error, status });
    });
    run_file(process, file, on_output.into_js_value());
}
