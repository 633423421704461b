//! The context through which components change the page's state and talk to the worker.

use std::cell::Cell;
use std::rc::Rc;

use shore_page_model::protocol::Command;
use shore_page_model::state::{App, Dialog, Guide, Msg, Question, Selection};
use shore_sim::{Action, AdminAction, ClientSpec};
use shore_view::message::{Config, Details, Query};
use yew::prelude::*;

use super::browser;
use super::live::{self, source};
use super::worker_link::WorkerLink;

/// Wraps the page's state to implement Yew's `Reducible`.
#[derive(Clone, Default, PartialEq)]
pub struct PageState(pub App);

impl Reducible for PageState {
    type Action = Msg;

    fn reduce(self: Rc<Self>, message: Msg) -> Rc<Self> {
        Rc::new(Self(self.0.reduce(message)))
    }
}

#[derive(Clone)]
pub struct Ui {
    pub dispatch: UseReducerDispatcher<PageState>,
    pub link: Rc<WorkerLink>,
    pub guide: Rc<Guide>,
}

impl PartialEq for Ui {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.link, &other.link) && self.guide == other.guide
    }
}

impl Ui {
    pub fn send(&self, message: Msg) {
        self.dispatch.dispatch(message);
    }

    pub fn command(&self, command: impl Into<Command>) {
        match command.into() {
            Command::GoTo { micros } if !source().controls_time() => self.send(Msg::ShowTime(micros)),
            fault
                if let Some((title, action)) =
                    live::faults::question(&fault).filter(|_| source().confirms_faults()) =>
            {
                let text = live::faults::WARNING;
                let link = self.link.clone();
                let on_confirm = Rc::new(move || {
                    link.command(fault.clone());
                });
                self.open(Dialog::Confirm(Question { title, text, action, on_confirm }));
            }
            command => {
                self.link.command(command);
            }
        }
    }

    /// Sends the command of the open dialog. The dialog closes when the command succeeds.
    pub fn submit_dialog(&self, command: Command) {
        if let Some(topic) = topic_of_addition(&command) {
            self.send(Msg::ShowTopic(topic.into()));
        }
        let id = self.link.command(command);
        self.send(Msg::CommandSent(id));
    }

    pub fn open(&self, dialog: Dialog) {
        self.send(Msg::SetDialog(Some(dialog)));
    }

    /// Shows a toast.
    pub fn notify(&self, text: &str, is_error: bool) {
        self.send(Msg::Notify { text: text.into(), is_error });
    }

    /// Copies a text to the clipboard, and says in a toast whether that has worked.
    pub fn copy(&self, text: String) {
        let ui = self.clone();
        wasm_bindgen_futures::spawn_local(async move {
            let is_copied = browser::copy_to_clipboard(&text).await;
            ui.notify(browser::copy_status(is_copied), !is_copied);
        });
    }

    /// Selects an item and shows it in the panel.
    pub fn select(&self, selection: Selection) {
        self.send(Msg::Select(Some(selection)));
    }

    pub fn on_send<E>(&self, message: Msg) -> Callback<E> {
        let ui = self.clone();
        Callback::from(move |_| ui.send(message.clone()))
    }

    pub fn on_click(&self, action: impl Fn(&Self) + 'static) -> Callback<MouseEvent> {
        let ui = self.clone();
        Callback::from(move |_| action(&ui))
    }

    pub fn on_select(&self, selection: Selection) -> Callback<MouseEvent> {
        let ui = self.clone();
        Callback::from(move |_| ui.select(selection.clone()))
    }

    pub fn on_command(&self, command: impl Into<Command>) -> Callback<MouseEvent> {
        let ui = self.clone();
        let command = command.into();
        Callback::from(move |_| ui.command(command.clone()))
    }

    /// Calls `confirmed` if the visitor agrees. The texts are the title, the consequence and the label of the button.
    pub fn on_confirmed(
        &self,
        [title, text, action]: [&'static str; 3],
        confirmed: Callback<()>,
    ) -> Callback<MouseEvent> {
        let on_confirm = Rc::new(move || confirmed.emit(()));
        self.on_open(Dialog::Confirm(Question { title, text, action, on_confirm }))
    }

    pub fn on_open(&self, dialog: Dialog) -> Callback<MouseEvent> {
        let ui = self.clone();
        Callback::from(move |_| ui.open(dialog.clone()))
    }
}

/// The topic that the command creates, or whose client it adds.
fn topic_of_addition(command: &Command) -> Option<&str> {
    match command.action()? {
        Action::Admin(AdminAction::CreateTopic { name, .. }) => Some(name),
        Action::Add(ClientSpec::Producer(producer)) => Some(&producer.topic),
        Action::Add(ClientSpec::Consumer(consumer)) => consumer.topics.first().map(String::as_str),
        _ => None,
    }
}

#[hook]
pub fn use_ui() -> Ui {
    use_context().expect("the page provides this context to all components")
}

/// Sends a query to the worker, and repeats it whenever the query or `dependency` changes. Returns the last result,
/// so that a list does not flicker. A component whose query is about another thing must therefore get another key.
#[hook]
pub fn use_query<T: PartialEq + 'static>(query: Query, dependency: T) -> Option<Rc<Details>> {
    let link = use_ui().link;
    let result = use_state(|| None);
    let setter = result.setter();
    use_effect_with((query, dependency), move |(query, _)| {
        let query = query.clone();
        wasm_bindgen_futures::spawn_local(async move {
            // After an interruption, the cluster opens again, and that changes the dependency.
            if let Ok(details) = link.ask(query).await {
                setter.set(Some(Rc::new(details)));
            }
        });
    });
    (*result).clone()
}

/// The configs of a topic, or without a topic the defaults of a new one. `None` until they have arrived.
#[hook]
pub fn use_configs<T: PartialEq + 'static>(topic: Option<Rc<str>>, dependency: T) -> Option<Rc<Vec<Config>>> {
    let details = use_query(Query::Configs { topic }, dependency);
    let Details::Configs(configs) = details.as_deref()? else { return None };
    Some(configs.clone())
}

/// Loads something from the worker for each new `input`. `None` until the result for the current one has arrived.
#[hook]
pub fn use_loaded<I, T, F>(input: Option<I>, load: F) -> Option<T>
where
    I: Clone + PartialEq + 'static,
    T: Clone + 'static,
    F: AsyncFnOnce(&WorkerLink, I) -> T + 'static,
{
    let link = use_ui().link;
    let loaded = use_state(|| None);
    let setter = loaded.setter();
    use_effect_with(input.clone(), move |input| {
        // A slow result must not replace that of a later input.
        let is_current = Rc::new(Cell::new(true));
        if let Some(input) = input.clone() {
            let is_current = is_current.clone();
            wasm_bindgen_futures::spawn_local(async move {
                let result = load(&link, input.clone()).await;
                if is_current.get() {
                    setter.set(Some((input, result)));
                }
            });
        }
        move || is_current.set(false)
    });
    let (loaded_input, result) = loaded.as_ref()?;
    (Some(loaded_input) == input.as_ref()).then(|| result.clone())
}
