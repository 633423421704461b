//! The Terminal tab: up to two panes, each with a tab for each of its terminals.

mod prompt;

use std::rc::Rc;

use shore_page_model::state::{Msg, TerminalMsg, Terminals};
use shore_sim::{Action, ClockAction, TerminalAction};
use shore_tools::shell::{Line, LineKind, TerminalView};
use yew::prelude::*;

use self::prompt::Prompt;
use crate::ui::context::{Ui, use_ui};
use crate::ui::icons::{self, icon};
use crate::ui::live::with_own_address;

const FIRST_COMMAND: &str = "kafka-topics.sh --bootstrap-server localhost:9092 --list";

#[derive(PartialEq, Properties)]
pub struct PanesProps {
    pub terminals: Rc<Terminals>,
    pub views: Vec<Rc<TerminalView>>,
    pub is_paused: bool,
}

#[component]
pub fn TerminalPanes(props: &PanesProps) -> Html {
    let ui = use_ui();
    let all = props.terminals.numbers(&props.views);
    let (left, right): (Vec<u32>, Vec<u32>) = all.iter().partition(|number| *number % 2 == 1);
    html! {
        <div class="panes" id="drawer-list" role="tabpanel" aria-label="Terminal">
            { for [left, right].iter().filter_map(|numbers| pane(&ui, props, numbers, &all)) }
        </div>
    }
}

impl PanesProps {
    /// The world knows a terminal only after its first command. Until then, the view is empty.
    fn view(&self, number: u32) -> Rc<TerminalView> {
        let new = || Rc::new(TerminalView { number, prompt: "$ ".to_owned(), ..TerminalView::default() });
        self.views.iter().find(|view| view.number == number).cloned().unwrap_or_else(new)
    }
}

/// The pane with the terminals `numbers`, or `None` if there are none. `all` has the terminals of both panes.
fn pane(ui: &Ui, props: &PanesProps, numbers: &[u32], all: &[u32]) -> Option<Html> {
    let terminals = &props.terminals;
    let shown = props.terminals.current(numbers)?;
    let view = props.view(shown);
    let is_current = terminals.current(all) == Some(shown);
    let shows_introduction = view.history.is_empty() && all.len() == 1 && !ui.guide.is_lesson;
    let menu = terminals.menu.clone().filter(|_| is_current);
    let focus_requests = is_current.then_some(terminals.focus_requests);
    let play = ui.on_command(Action::Clock(ClockAction::Resume));
    // A click that selects text must leave the selection alone.
    let focus = {
        let ui = ui.clone();
        Callback::from(move |_| {
            if gloo::utils::window().get_selection().ok().flatten().is_none_or(|selection| selection.is_collapsed()) {
                ui.send(Msg::Terminal(TerminalMsg::Select(shown)));
            }
        })
    };
    Some(html! {
        <div key={shown % 2} class={classes!("pane", is_current.then_some("focused"))}>
            { pane_header(ui, props, &view, numbers, all) }
            <div class="terminal newest-last" onclick={focus}>
                <div key={shown}>
                    if shows_introduction {
                        <p class="terminal-note">
                            { "Kafka's tools work here, with the cluster above. Type " }
                            <code>{ "help" }</code>
                            { ", or try " }
                            <CommandButton command={FIRST_COMMAND} />
                        </p>
                    }
                    <Lines view={view.clone()} is_announced={is_current} />
                    <Prompt view={view.clone()} draft={terminals.draft(shown)} {menu} {focus_requests}
                        insertions={terminals.insertions} />
                    if props.is_paused && view.running.is_some() {
                        <p class="terminal-note" role="status">
                            { "The cluster is paused, and so is this command. " }
                            <button class="button slim" onclick={play}>{ "Play" }</button>
                        </p>
                    }
                </div>
            </div>
        </div>
    })
}

fn pane_header(ui: &Ui, props: &PanesProps, view: &TerminalView, numbers: &[u32], all: &[u32]) -> Html {
    let shown = view.number;
    let tab = |&number: &u32| {
        let running = props.view(number).running.clone();
        let name = running.as_deref().map_or("shell", |name| name.trim_start_matches("kafka-").trim_end_matches(".sh"));
        html! {
            <button key={number} class="option" aria-pressed={(number == shown).to_string()}
                aria-label={format!("Terminal {number}: {name}")} onclick={on_message(ui, TerminalMsg::Select(number))}>
                if running.is_some() { <i class="dot on"></i> }
                { name }
            </button>
        }
    };
    let open = |neighbor, label: &'static str, path| {
        let number = Terminals::unused_number(all, neighbor);
        html! {
            <button class="button plain slim icon" aria-label={label} title={label} disabled={number.is_none()}
                onclick={on_message(ui, TerminalMsg::Select(number.unwrap_or(shown)))}>
                { icon(path) }
            </button>
        }
    };
    let close = {
        let ui = ui.clone();
        let is_in_world = props.views.iter().any(|view| view.number == shown);
        Callback::from(move |_| {
            if is_in_world {
                ui.command(Action::Terminal(TerminalAction::Close { terminal: shown }));
            }
            ui.send(Msg::Terminal(TerminalMsg::Close(shown)));
        })
    };
    let interrupt = ui.on_command(Action::Terminal(TerminalAction::Interrupt { terminal: shown }));
    let is_only_pane = numbers.len() == all.len();
    html! {
        <header>
            <div class="terminal-tabs" role="group" aria-label="Terminals">{ for numbers.iter().map(tab) }</div>
            { open(shown, "New terminal", icons::PLUS) }
            <span class="push"></span>
            if view.running.is_some() {
                <button class="button slim" title="Ctrl-C" onclick={interrupt}>{ "Stop" }</button>
            }
            if is_only_pane {
                { open(shown + 1, "Open a terminal beside this one", icons::SPLIT) }
            }
            if all.len() > 1 {
                <button class="button plain slim icon" aria-label="Close this terminal" title="Close this terminal"
                    onclick={close}>
                    { icon(icons::CLOSE) }
                </button>
            }
        </header>
    }
}

#[derive(PartialEq, Properties)]
struct LinesProps {
    view: Rc<TerminalView>,
    /// A screen reader reads new lines aloud.
    is_announced: bool,
}

#[component]
fn Lines(props: &LinesProps) -> Html {
    let line = |(number, Line { kind, text }): (u64, &Line)| {
        let class = match kind {
            LineKind::Command => "entered",
            LineKind::Hint => "terminal-hint",
            LineKind::Input | LineKind::Stdout | LineKind::Stderr | LineKind::Error => "",
        };
        html! { <div key={number} {class}>{ &**text }</div> }
    };
    html! {
        <div class="lines" role="log" aria-live={if props.is_announced { "polite" } else { "off" }}
            aria-label={format!("Output of terminal {}", props.view.number)}>
            { for (props.view.first_line..).zip(&props.view.lines).map(line) }
        </div>
    }
}

#[derive(PartialEq, Properties)]
pub struct CommandProps {
    pub command: AttrValue,
}

/// A command that a click types into a terminal. On pages without a cluster, it is only text.
#[component]
pub fn CommandButton(props: &CommandProps) -> Html {
    // Browsers break lines after hyphens, which would tear options apart.
    let word = |word: &str| html! { <><span>{ word.trim_end() }</span>{ &word[word.trim_end().len()..] }</> };
    let command = with_own_address(&props.command);
    let text = html! { <code>{ for command.split_inclusive(char::is_whitespace).map(word) }</code> };
    let Some(ui) = use_context::<Ui>() else { return text };
    let onclick = on_message(&ui, TerminalMsg::Type(command.as_str().into()));
    html! {
        <button type="button" class="command" title="Type this command in the terminal" {onclick}>{ text }</button>
    }
}

fn on_message(ui: &Ui, message: TerminalMsg) -> Callback<MouseEvent> {
    let ui = ui.clone();
    Callback::from(move |event: MouseEvent| {
        event.stop_propagation();
        ui.send(Msg::Terminal(message.clone()));
    })
}
