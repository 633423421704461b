//! The input line of a terminal. It is a text area, so editing, pasting, screen readers and phone keyboards work as
//! usual.

use std::rc::Rc;

use shore_page_model::state::{Menu, Msg, TerminalMsg};
use shore_sim::{Action, TerminalAction};
use shore_tools::shell::TerminalView;
use shore_view::message::{Details, Query};
use web_sys::{HtmlElement, HtmlTextAreaElement, ScrollIntoViewOptions, ScrollLogicalPosition};
use yew::prelude::*;

use super::on_message;
use crate::ui::context::{Ui, use_ui};

#[derive(Clone, PartialEq, Properties)]
pub struct PromptProps {
    pub view: Rc<TerminalView>,
    pub draft: Rc<str>,
    pub menu: Option<Menu>,
    /// `None` unless this is the current terminal.
    pub focus_requests: Option<u32>,
    /// When this counter changes, `draft` replaces the content of the text area.
    pub insertions: u32,
}

#[derive(Clone, Copy)]
enum Key {
    Enter,
    Tab,
    Up,
    Down,
    Escape,
    Interrupt,
    EndOfInput,
}

/// Buttons for the keys that a phone lacks.
const BUTTONS: [(Key, &str); 5] =
    [(Key::Tab, "Tab"), (Key::Up, "Up"), (Key::Down, "Down"), (Key::Interrupt, "Ctrl-C"), (Key::EndOfInput, "Ctrl-D")];

thread_local! {
    /// Reopening the Terminal tab must not take the focus from the tab bar.
    static HANDLED_FOCUS_REQUESTS: std::cell::Cell<u32> = const { std::cell::Cell::new(0) };
}

#[component]
pub fn Prompt(props: &PromptProps) -> Html {
    let field = use_node_ref();
    let chosen = use_node_ref();
    let keyboard = Keyboard {
        ui: use_ui(),
        field: field.clone(),
        props: props.clone(),
        recalled: use_mut_ref(|| (0, Rc::default())),
    };
    let ui = &keyboard.ui;
    let number = props.view.number;
    // The text area owns its text. If each render set it, a render that lags behind the keyboard would lose keys.
    use_effect_with(props.insertions, {
        let keyboard = keyboard.clone();
        move |_| keyboard.show(&keyboard.props.draft)
    });
    use_effect_with((props.focus_requests, field.clone()), |(requests, field)| {
        if requests.is_some_and(|requests| HANDLED_FOCUS_REQUESTS.replace(requests) != requests) {
            crate::ui::browser::focus(field);
        }
    });
    use_effect_with((props.menu.clone(), chosen.clone()), |(_, chosen)| {
        let options = ScrollIntoViewOptions::new();
        options.set_block(ScrollLogicalPosition::Nearest);
        if let Some(item) = chosen.cast::<HtmlElement>() {
            item.scroll_into_view_with_scroll_into_view_options(&options);
        }
    });
    let onkeydown = {
        let keyboard = keyboard.clone();
        Callback::from(move |event: KeyboardEvent| {
            if key_of(&event).is_some_and(|key| keyboard.press(key)) {
                event.prevent_default();
            }
        })
    };
    let oninput = {
        let keyboard = keyboard.clone();
        Callback::from(move |event: InputEvent| {
            keyboard.edit(event.target_unchecked_into::<HtmlTextAreaElement>().value().into())
        })
    };
    let onfocus = ui.on_send(Msg::Terminal(TerminalMsg::Focused(number)));
    let onblur = ui.on_send(Msg::Terminal(TerminalMsg::CloseMenu));
    let button = |(key, label): (Key, &'static str)| {
        let keyboard = keyboard.clone();
        let onclick = Callback::from(move |event: MouseEvent| {
            event.stop_propagation();
            keyboard.press(key);
        });
        html! { <button class="button slim" {onclick}>{ label }</button> }
    };
    // Keep the focus in the text area, so that a phone's keyboard stays open.
    let keep_focus = Callback::from(|event: MouseEvent| event.prevent_default());
    let label = match &props.view.running {
        Some(command) => format!("Input of {command} in terminal {number}"),
        None => format!("Command in terminal {number}"),
    };
    html! {
        <>
            <div class={classes!("prompt", props.view.running.is_none().then_some("entered"))}>
                <span aria-hidden="true">{ &props.view.prompt }</span>
                // The copy in the attribute gives the text area its height.
                <div data-text={props.draft.clone()}>
                    <textarea ref={field} rows="1" aria-label={label} aria-autocomplete="list"
                        aria-controls={props.menu.as_ref().map(|_| "completions")}
                        aria-activedescendant={props.menu.as_ref().map(|menu| format!("completion-{}", menu.chosen))}
                        autocapitalize="off" autocomplete="off" autocorrect="off" spellcheck="false" enterkeyhint="send"
                        {onkeydown} {oninput} {onfocus} {onblur} />
                </div>
            </div>
            if let Some(menu) = &props.menu {
                <div class="completion floating" onmousedown={keep_focus.clone()}>
                    { completions(ui, menu, &chosen) }
                    <p>{ "Arrow keys choose, Tab inserts, Esc closes." }</p>
                </div>
            }
            <div class="terminal-keys" onmousedown={keep_focus}>{ for BUTTONS.map(button) }</div>
        </>
    }
}

/// The completion menu. Sets `chosen` to the element of the chosen candidate.
fn completions(ui: &Ui, menu: &Menu, chosen: &NodeRef) -> Html {
    let options = menu.completion.candidates.iter().enumerate().map(|(index, candidate)| {
        let is_chosen = index == menu.chosen;
        let node = if is_chosen { chosen.clone() } else { NodeRef::default() };
        html! {
            <li key={index} id={format!("completion-{index}")} role="option" aria-selected={is_chosen.to_string()}
                ref={node} onclick={on_message(ui, TerminalMsg::InsertCompletion(index))}>
                <code>{ &candidate.word }</code><span>{ &candidate.about }</span>
            </li>
        }
    });
    html! { <ul id="completions" role="listbox" aria-label="Completions">{ for options }</ul> }
}

/// `None` for a key that keeps its usual meaning.
fn key_of(event: &KeyboardEvent) -> Option<Key> {
    let field = event.target_unchecked_into::<HtmlTextAreaElement>();
    let start = field.selection_start().ok()?? as usize;
    let end = field.selection_end().ok()?? as usize;
    let text: Vec<u16> = field.value().encode_utf16().collect();
    let has_line_break = |text: &[u16]| text.contains(&u16::from(b'\n'));
    Some(match (event.ctrl_key(), event.key().as_str()) {
        _ if event.is_composing() || event.shift_key() || event.alt_key() || event.meta_key() => return None,
        (true, "c" | "C") if start == end => Key::Interrupt,
        // There are no background jobs, and tutorials use this key to get rid of a tool.
        (true, "z" | "Z") if text.is_empty() => Key::Interrupt,
        (true, "d" | "D") => Key::EndOfInput,
        (false, "Enter") => Key::Enter,
        (false, "Escape") => Key::Escape,
        // In an empty line, Tab moves the focus, so that the terminal is not a keyboard trap.
        (false, "Tab") if !text.is_empty() => Key::Tab,
        (false, "ArrowUp") if !has_line_break(&text[..start]) => Key::Up,
        (false, "ArrowDown") if !has_line_break(&text[end..]) => Key::Down,
        _ => return None,
    })
}

#[derive(Clone)]
struct Keyboard {
    ui: Ui,
    field: NodeRef,
    props: PromptProps,
    /// How far back in the history the input line is, and the draft from before the first recall.
    recalled: Rc<std::cell::RefCell<(usize, Rc<str>)>>,
}

impl Keyboard {
    /// Returns whether the key was handled.
    fn press(&self, key: Key) -> bool {
        let PromptProps { view, menu, .. } = &self.props;
        let draft = self.text();
        let terminal = view.number;
        let choose = |menu: &Menu, step: isize| {
            let index = (menu.chosen as isize + step).rem_euclid(menu.completion.candidates.len() as isize);
            self.send(TerminalMsg::ChooseCompletion(index as usize));
        };
        match (key, menu) {
            (Key::Enter | Key::Tab, Some(menu)) => self.send(TerminalMsg::InsertCompletion(menu.chosen)),
            (Key::Up, Some(menu)) => choose(menu, -1),
            (Key::Down, Some(menu)) => choose(menu, 1),
            (Key::Escape, Some(_)) => self.send(TerminalMsg::CloseMenu),
            (Key::Enter, None) => {
                self.submit(TerminalAction::Type { terminal, line: draft.trim_end_matches('\n').to_owned() })
            }
            (Key::Interrupt, _) => self.submit(TerminalAction::Interrupt { terminal }),
            (Key::EndOfInput, _) => {
                if !draft.is_empty() && view.running.is_some() {
                    self.press(Key::Enter);
                }
                self.ui.command(Action::Terminal(TerminalAction::EndInput { terminal }));
            }
            // Tab is the console producer's default separator between key and value.
            (Key::Tab, None) if view.running.is_some() => self.edit(format!("{draft}\t").into()),
            (Key::Tab, None) => wasm_bindgen_futures::spawn_local(self.clone().complete(draft)),
            (Key::Up, None) if view.running.is_none() => self.recall(1),
            (Key::Down, None) if view.running.is_none() => self.recall(-1),
            (Key::Up | Key::Down | Key::Escape, None) => return false,
        }
        true
    }

    async fn complete(self, line: Rc<str>) {
        let terminal = self.props.view.number;
        if let Ok(Details::Completion(found)) = self.ui.link.ask(Query::Complete { terminal, line: line.clone() }).await
        {
            self.send(TerminalMsg::Complete(terminal, line, found));
        }
    }

    fn submit(&self, action: TerminalAction) {
        self.ui.command(Action::Terminal(action));
        self.recalled.take();
        self.edit(Rc::default());
    }

    fn recall(&self, step: isize) {
        let history = &self.props.view.history;
        let (depth, saved) = self.recalled.take();
        let saved = if depth == 0 { self.text() } else { saved };
        let depth = depth.saturating_add_signed(step).min(history.len());
        self.edit(if depth == 0 { saved.clone() } else { Rc::from(&*history[history.len() - depth]) });
        self.recalled.replace((depth, saved));
    }

    fn text(&self) -> Rc<str> {
        self.field.cast::<HtmlTextAreaElement>().map(|field| field.value().into()).unwrap_or_default()
    }

    fn show(&self, text: &str) {
        if let Some(field) = self.field.cast::<HtmlTextAreaElement>().filter(|field| field.value() != text) {
            field.set_value(text);
        }
    }

    fn edit(&self, text: Rc<str>) {
        self.show(&text);
        self.send(TerminalMsg::Edit(self.props.view.number, text));
    }

    fn send(&self, message: TerminalMsg) {
        self.ui.send(Msg::Terminal(message));
    }
}
