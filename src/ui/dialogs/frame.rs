//! The parts that dialogs share: the frame with its form, text fields, and a confirmation.

use shore_page_model::protocol::Command;
use shore_page_model::state::{Dialog, Msg, command_line};
use shore_sim::settings::Unit;
use shore_sim::{Action, ClockAction};
use wasm_bindgen::prelude::*;
use web_sys::{Element, HtmlDialogElement, HtmlInputElement, HtmlSelectElement, HtmlTextAreaElement};
use yew::prelude::*;

use super::Pending;
use crate::ui::browser;
use crate::ui::context::use_ui;
use crate::ui::drawer::terminal::CommandButton;

/// Turns the filled-in form into a command. Without a command the dialog stays open, or opens `next`. The callback
/// must have no side effects: it also runs after each edit and render, to show the equivalent command line.
pub type OnSubmit = Callback<Form, Option<Command>>;

#[derive(PartialEq, Properties)]
pub struct FrameProps {
    pub title: AttrValue,
    /// The label of the submit button. `None` for a dialog that only shows information.
    #[prop_or_default]
    pub action: Option<AttrValue>,
    #[prop_or_default]
    pub danger: bool,
    #[prop_or_default]
    pub wide: bool,
    /// Whether the form can be submitted.
    #[prop_or(true)]
    pub is_ready: bool,
    /// The dialog closes when the command succeeds. If it fails, the form keeps its content.
    #[prop_or_default]
    pub onsubmit: Option<OnSubmit>,
    /// A command that precedes the one of `onsubmit`.
    #[prop_or_default]
    pub preparation: Option<Command>,
    /// The dialog that the submit button opens, instead of sending a command.
    #[prop_or_default]
    pub next: Option<Dialog>,
    /// What the submit button calls, instead of sending a command.
    #[prop_or_default]
    pub onconfirm: Option<Callback<()>>,
    /// The submit button calls this to start a background task. The dialog stays open.
    #[prop_or_default]
    pub onstart: Option<Callback<Form>>,
    /// That task is running, so the close button says Stop.
    #[prop_or_default]
    pub is_working: bool,
    /// The names of the [`Input`]s that a challenge or an incident does not let the learner change.
    #[prop_or_default]
    pub locked: &'static [&'static str],
    pub children: Html,
}

#[derive(Clone, PartialEq)]
struct LockedFields(&'static [&'static str]);

/// Reads the controls of a form by their names.
pub struct Form(Element);

impl Form {
    /// The form in which an event has happened.
    pub fn around(event: &Event) -> Self {
        let field: Element = event.target_unchecked_into();
        Self(field.closest("form").ok().flatten().unwrap_or(field))
    }

    /// A time or a size is returned as a number in the unit of its field.
    pub fn text(&self, name: &str) -> String {
        self.control(name).map_or(String::new(), |control| {
            if let Some(input) = control.dyn_ref::<HtmlInputElement>() {
                // Browsers accept `6.0` and `1e1` as whole numbers.
                let value = input.value();
                let symbol = input.get_attribute("data-unit");
                if let Some(unit) = Unit::ALL.into_iter().find(|unit| symbol.as_deref() == Some(unit.symbol())) {
                    unit.convert(&value).unwrap_or(value)
                } else if input.type_() == "number" && value.contains(['.', 'e', 'E']) {
                    input.value_as_number().to_string()
                } else {
                    value
                }
            } else if let Some(select) = control.dyn_ref::<HtmlSelectElement>() {
                select.value()
            } else {
                control.dyn_ref::<HtmlTextAreaElement>().map_or(String::new(), HtmlTextAreaElement::value)
            }
        })
    }

    pub fn trimmed(&self, name: &str) -> String {
        self.text(name).trim().to_owned()
    }

    /// `None` if the field is empty.
    pub fn optional(&self, name: &str) -> Option<String> {
        Some(self.text(name)).filter(|text| !text.is_empty())
    }

    /// Like [`Self::optional`], without the spaces around the text.
    pub fn optional_name(&self, name: &str) -> Option<String> {
        Some(self.trimmed(name)).filter(|text| !text.is_empty())
    }

    pub fn checked(&self, name: &str) -> bool {
        let input = self.control(name).and_then(|control| control.dyn_into::<HtmlInputElement>().ok());
        input.is_some_and(|input| input.checked())
    }

    pub fn has(&self, name: &str) -> bool {
        self.control(name).is_some()
    }

    fn control(&self, name: &str) -> Option<Element> {
        self.0.query_selector(&format!("[name='{name}']")).ok().flatten()
    }
}

#[component]
pub fn Frame(props: &FrameProps) -> Html {
    let ui = use_ui();
    let pending: Pending = use_context().unwrap_or_default();
    let node = use_modal();
    let equivalent = use_state_eq(|| None);
    let update_equivalent = {
        let node = node.clone();
        let onsubmit = props.onsubmit.clone();
        let equivalent = equivalent.setter();
        Callback::from(move |()| {
            let command = onsubmit.as_ref().zip(node.cast()).and_then(|(onsubmit, dialog)| onsubmit.emit(Form(dialog)));
            equivalent.set(command.as_ref().and_then(Command::action).and_then(command_line::equivalent));
        })
    };
    use_effect({
        let update = update_equivalent.clone();
        move || update.emit(())
    });
    let onclose = ui.on_send(Msg::SetDialog(None));
    let onsubmit = {
        let ui = ui.clone();
        let onsubmit = props.onsubmit.clone();
        let preparation = props.preparation.clone();
        let next = props.next.clone();
        let onconfirm = props.onconfirm.clone();
        let onstart = props.onstart.clone();
        Callback::from(move |event: SubmitEvent| {
            event.prevent_default();
            if report_invalid_field(&event.target_unchecked_into()) {
                return;
            }
            let command = onsubmit.as_ref().and_then(|onsubmit| onsubmit.emit(Form(event.target_unchecked_into())));
            if let Some(command) = command {
                if let Some(preparation) = &preparation {
                    ui.command(preparation.clone());
                }
                ui.submit_dialog(command);
            } else if let Some(next) = &next {
                ui.open(next.clone());
            } else if let Some(onconfirm) = &onconfirm {
                ui.send(Msg::SetDialog(None));
                onconfirm.emit(());
            } else if let Some(onstart) = &onstart {
                onstart.emit(Form(event.target_unchecked_into()));
            }
        })
    };
    let error = pending.command.as_ref().and_then(|command| command.error.clone());
    let is_pending = pending.command.is_some() && error.is_none();
    let waits_for_clock = is_pending && pending.paused;
    let close_label = match &props.action {
        _ if props.is_working => "Stop",
        Some(_) if !is_pending => "Cancel",
        _ => "Close",
    };
    let submit_class = classes!("button", if props.danger { "danger" } else { "primary" });
    let close = ui.on_send(Msg::SetDialog(None));
    let play = ui.on_command(Action::Clock(ClockAction::Resume));
    // Without a form, focus the title. Focusing the close button would scroll a long text to its end.
    // A locked field would look editable with the focus.
    let autofocus = props.action.is_none() || !props.locked.is_empty();
    html! {
        <dialog ref={node} {onclose} aria-label={props.title.clone()} class={classes!(props.wide.then_some("wide"))}>
            <form {onsubmit} novalidate=true oninput={update_equivalent.reform(drop)}>
                <header><h2 tabindex={autofocus.then_some("-1")} {autofocus}>{ props.title.clone() }</h2></header>
                // An edit would not change the request that was sent.
                <fieldset class="contents" role="none" disabled={waits_for_clock}>
                    <ContextProvider<LockedFields> context={LockedFields(props.locked)}>
                        { props.children.clone() }
                    </ContextProvider<LockedFields>>
                </fieldset>
                if let Some(command) = (*equivalent).clone() {
                    <div class="commands stack">
                        <span class="small muted">{ caption(&command) }</span><CommandButton {command} />
                    </div>
                }
                if let Some(error) = error {
                    <p class="form-error tinted tone-bad" role="alert">{ error }</p>
                } else if waits_for_clock {
                    <p class="small muted" role="status">
                        { "The request is sent, but the cluster is paused. It will respond when you press Play." }
                    </p>
                }
                <footer>
                    <button type="button" class="button" onclick={close}>{ close_label }</button>
                    if waits_for_clock {
                        <button type="button" class="button primary" onclick={play}>{ "Play" }</button>
                    } else if let Some(action) = &props.action {
                        <button type="submit" disabled={is_pending || !props.is_ready} class={submit_class}>
                            { action.clone() }
                        </button>
                    }
                </footer>
            </form>
        </dialog>
    }
}

/// Replaces the browser's own validation, which silently refuses a form whose invalid field is folded away or hidden.
/// A hidden field has no effect. Returns whether there was a field to report.
fn report_invalid_field(form: &Element) -> bool {
    for field in browser::query_all(form, ":is(input, select, textarea):invalid") {
        if let Ok(Some(details)) = field.closest("details") {
            let _ = details.set_attribute("open", "");
        }
        // Only a field that is shown can take the focus.
        let _ = field.focus();
        if gloo::utils::document().active_element().as_ref() == Some(&field) {
            // All three kinds of fields have this method.
            return !field.unchecked_into::<HtmlInputElement>().report_validity();
        }
    }
    false
}

fn caption(command: &str) -> &'static str {
    if command.contains("kafka-") { "With Kafka's tools" } else { "In the terminal" }
}

/// Keeps the `<dialog>` with the returned reference open while the component is mounted.
#[hook]
fn use_modal() -> NodeRef {
    let node = use_node_ref();
    {
        let node = node.clone();
        use_effect_with((), move |()| {
            let opener = browser::focused();
            let dialog = node.cast::<HtmlDialogElement>();
            if let Some(dialog) = &dialog {
                let _ = dialog.show_modal();
            }
            // Restore the focus. The browser does so only if the dialog closes on its own.
            move || {
                if let Some(dialog) = dialog.filter(|dialog| dialog.open()) {
                    dialog.close();
                }
                if let Some((opener, _)) = opener {
                    let _ = opener.focus();
                }
            }
        });
    }
    node
}

/// The `pattern` of a required field, which would otherwise accept spaces.
pub const NOT_BLANK: &str = r".*\S.*";

#[derive(PartialEq, Properties)]
pub struct InputProps {
    /// Without a label, the parent must provide one.
    #[prop_or_default]
    pub label: Option<AttrValue>,
    /// A sentence below the field.
    #[prop_or_default]
    pub hint: Option<AttrValue>,
    pub name: &'static str,
    #[prop_or("text")]
    pub kind: &'static str,
    /// A time or a size, which also accepts other units, as in `1h`. `min`, `max` and `step` apply to it too.
    #[prop_or_default]
    pub unit: Option<Unit>,
    /// The initial value.
    pub value: AttrValue,
    #[prop_or_default]
    pub min: Option<AttrValue>,
    #[prop_or_default]
    pub max: Option<AttrValue>,
    #[prop_or_default]
    pub step: Option<&'static str>,
    #[prop_or_default]
    pub list: Option<&'static str>,
    /// Describes what an empty field means. Without it, the field is required.
    #[prop_or_default]
    pub placeholder: Option<&'static str>,
}

/// A field with an initial value. Keeps what the visitor types across renders.
#[component]
pub fn Input(props: &InputProps) -> Html {
    let value = use_state(|| props.value.clone());
    let oninput = {
        let value = value.clone();
        Callback::from(move |event: InputEvent| {
            value.set(event.target_unchecked_into::<HtmlInputElement>().value().into());
        })
    };
    let readonly = use_context().is_some_and(|LockedFields(names)| names.contains(&props.name));
    let title = readonly.then_some("This is a part of the problem, so it cannot be changed");
    let value = if readonly { props.value.clone() } else { (*value).clone() };
    let node = use_node_ref();
    let problem = props.unit.filter(|_| !value.is_empty()).and_then(|unit| check_amount(props, unit, &value).err());
    use_effect_with((problem, node.clone()), |(problem, node)| {
        if let Some(input) = node.cast::<HtmlInputElement>() {
            input.set_custom_validity(problem.as_deref().unwrap_or_default());
        }
    });
    let input = html! {
        <input ref={node} type={props.kind} name={props.name} required={props.placeholder.is_none()} autocomplete="off"
            min={props.min.clone()} max={props.max.clone()} step={props.step} list={props.list}
            pattern={props.placeholder.is_none().then_some(NOT_BLANK)}
            placeholder={props.placeholder} data-unit={props.unit.map(Unit::symbol)}
            {value} {readonly} {title} {oninput} />
    };
    let Some(label) = &props.label else { return input };
    html! {
        <label class="field"><span>{ label }</span>
            { input }
            if let Some(hint) = &props.hint { <small>{ hint }</small> }
        </label>
    }
}

/// The browser checks only the fields of plain numbers.
fn check_amount(props: &InputProps, unit: Unit, text: &str) -> Result<(), String> {
    let amount: f64 = unit.convert(text)?.parse().unwrap_or_default();
    let limit = |limit: &Option<AttrValue>| limit.as_ref()?.parse::<f64>().ok();
    let symbol = unit.symbol();
    match (limit(&props.min), limit(&props.max)) {
        (Some(min), _) if amount < min => Err(format!("The minimum is {min} {symbol}.")),
        (_, Some(max)) if amount > max => Err(format!("The maximum is {max} {symbol}.")),
        _ if props.step.is_none() && amount.fract() != 0.0 => Err(format!("This must be a whole number of {symbol}.")),
        _ => Ok(()),
    }
}

/// Folds the fields that most visitors do not need.
pub fn expert_settings(open: bool, fields: Html) -> Html {
    html! {
        <details class="expert-settings" {open}>
            <summary>{ "Expert settings" }</summary>
            <div class="stack">{ fields }</div>
        </details>
    }
}

#[derive(PartialEq, Properties)]
pub struct ConfirmProps {
    pub title: AttrValue,
    pub text: AttrValue,
    pub action: AttrValue,
    pub command: Command,
}

#[component]
pub fn Confirm(props: &ConfirmProps) -> Html {
    let command = props.command.clone();
    let onsubmit = OnSubmit::from(move |_| Some(command.clone()));
    html! {
        <Frame title={props.title.clone()} action={props.action.clone()} danger=true {onsubmit}>
            <p>{ props.text.clone() }</p>
        </Frame>
    }
}
