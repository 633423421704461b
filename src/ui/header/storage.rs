//! The size of the stored data, and a menu to protect, export or delete it.

use std::rc::Rc;

use shore_view::message::{Command, Storage};
use shore_view::state::Dialog;
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::Node;
use yew::prelude::*;

use crate::ui::browser;
use crate::ui::context::use_ui;
use crate::ui::icons::icon;

#[derive(PartialEq, Properties)]
pub struct StorageProps {
    pub storage: Rc<Storage>,
}

#[component]
pub fn StorageMenu(props: &StorageProps) -> Html {
    let ui = use_ui();
    let open = use_state(|| false);
    let button = use_node_ref();
    // The focus returns to the menu's button before a dialog opens, so that the dialog can return it there as well.
    let close = {
        let open = open.clone();
        let button = button.clone();
        move || {
            open.set(false);
            browser::focus(&button);
        }
    };
    let toggle = {
        let open = open.clone();
        Callback::from(move |_| open.set(!*open))
    };
    let request_persistence = {
        let ui = ui.clone();
        let close = close.clone();
        Callback::from(move |_| {
            close();
            let ui = ui.clone();
            wasm_bindgen_futures::spawn_local(async move {
                if browser::persist().await {
                    ui.notify("The browser will keep this cluster until you delete it.", false);
                } else {
                    ui.notify(
                        "Persistent storage was denied. The browser may delete this cluster when disk space is low.",
                        true,
                    );
                }
            });
        })
    };
    let export = {
        let ui = ui.clone();
        let close = close.clone();
        Callback::from(move |_| {
            close();
            ui.command(Command::Export);
        })
    };
    let reset = {
        let ui = ui.clone();
        let close = close.clone();
        Callback::from(move |_| {
            close();
            ui.open(Dialog::Reset);
        })
    };
    let on_key = {
        let open = open.clone();
        Callback::from(move |event: KeyboardEvent| {
            if event.key() == "Escape" && *open {
                // Escape would close the panel too.
                event.stop_propagation();
                close();
            }
        })
    };
    let on_focus_out = {
        let open = open.clone();
        Callback::from(move |event: FocusEvent| {
            let menu = event.current_target().and_then(|menu| menu.dyn_into::<Node>().ok());
            let next = event.related_target().and_then(|next| next.dyn_into::<Node>().ok());
            if next.is_some() && !menu.is_some_and(|menu| menu.contains(next.as_ref())) {
                open.set(false);
            }
        })
    };
    let storage = &props.storage;
    let percent_used = (storage.used * 100).checked_div(storage.quota).unwrap_or(0).clamp(1, 100);
    html! {
        <div class="menu" onkeydown={on_key} onfocusout={on_focus_out}>
            <button class="button plain" ref={button} onclick={toggle} aria-expanded={open.to_string()}>
                { icon("M4 7c0-4 16-4 16 0v10c0 4-16 4-16 0zM4 7c0 4 16 4 16 0M4 12c0 4 16 4 16 0") }
                <span class="sr-only">{ "Storage: " }</span>{ text::size(storage.used) }
            </button>
            if *open {
                <ul>
                    <li class="note small">
                        <p>{ format!("Stored in {}", storage.kind) }</p>
                        if storage.quota > 0 {
                            <p class="muted">{ format!("{} of {} used", text::size(storage.used), text::size(storage.quota)) }</p>
                            <div class="meter"><i style={format!("width:{percent_used}%")}></i></div>
                        }
                    </li>
                    if storage.memory_only.is_some() {
                        <li class="note small muted">{ "Closing or reloading this tab deletes it" }</li>
                    } else if storage.persisted {
                        <li class="note small muted">{ "The browser keeps it until you delete it" }</li>
                    } else {
                        <li><button class="button plain" onclick={request_persistence} title="Browsers may delete stored data when disk space is low">{ "Protect from deletion" }</button></li>
                    }
                    <li><button class="button plain" onclick={export}>{ "Save a copy" }</button></li>
                    <li><button class="button plain" onclick={reset}>{ "Reset cluster" }</button></li>
                </ul>
            }
        </div>
    }
}
