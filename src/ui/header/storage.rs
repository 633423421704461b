//! The size of the stored data, and a menu to protect, export or delete it.

use std::rc::Rc;

use shore_view::message::{Command, Storage};
use shore_view::state::Dialog;
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::Node;
use yew::prelude::*;

use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::on_toggle;
use crate::ui::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct StorageProps {
    pub storage: Rc<Storage>,
}

#[component]
pub fn StorageMenu(props: &StorageProps) -> Html {
    let ui = use_ui();
    let open = use_state(|| false);
    let button = use_node_ref();
    let menu = use_node_ref();
    // The focus returns to the menu's button before a dialog opens, so that the dialog can return it there as well.
    let close = {
        let open = open.clone();
        let button = button.clone();
        move || {
            open.set(false);
            browser::focus(&button);
        }
    };
    let close_and = |action: fn(&Ui)| {
        let ui = ui.clone();
        let close = close.clone();
        Callback::from(move |_| {
            close();
            action(&ui);
        })
    };
    let protect = close_and(request_persistence);
    let export = close_and(|ui| ui.command(Command::Export));
    let examples = close_and(|ui| ui.open(Dialog::Examples));
    let reset = close_and(|ui| ui.open(Dialog::Reset));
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
        let menu = menu.clone();
        Callback::from(move |event: FocusEvent| {
            let next = event.related_target().and_then(|next| next.dyn_into::<Node>().ok());
            if next.is_some() && !menu.get().is_some_and(|menu| menu.contains(next.as_ref())) {
                open.set(false);
            }
        })
    };
    let storage = &props.storage;
    html! {
        <div class="menu" ref={menu} onkeydown={on_key} onfocusout={on_focus_out}>
            <button class="button plain" ref={button} onclick={on_toggle(&open)} aria-expanded={open.to_string()}>
                { icon(icons::STORAGE) }
                <span class="sr-only">{ "Storage: " }</span>{ text::size(storage.used) }
            </button>
            if *open {
                <ul>
                    { usage(storage) }
                    if storage.memory_only.is_some() {
                        <li class="note small muted">{ "Closing or reloading this tab deletes it" }</li>
                    } else if storage.persisted {
                        <li class="note small muted">{ "The browser keeps it until you delete it" }</li>
                    } else {
                        <li>
                            <button class="button plain" onclick={protect}
                                title="Browsers may delete stored data when disk space is low">
                                { "Protect from deletion" }
                            </button>
                        </li>
                    }
                    <li title="A tar archive of a directory for shore serve --data">
                        <button class="button plain" onclick={export}>{ "Save a copy" }</button>
                    </li>
                    <li><button class="button plain" onclick={examples}>{ "Start from an example" }</button></li>
                    <li><button class="button plain" onclick={reset}>{ "Reset cluster" }</button></li>
                </ul>
            }
        </div>
    }
}

fn usage(storage: &Storage) -> Html {
    let percent_used = (storage.used * 100).checked_div(storage.quota).unwrap_or(0).clamp(1, 100);
    html! {
        <li class="note small">
            <p>{ format!("Stored in {}", storage.kind) }</p>
            if storage.quota > 0 {
                <p class="muted">{ format!("{} of {} used", text::size(storage.used), text::size(storage.quota)) }</p>
                <div class="meter"><i style={format!("width:{percent_used}%")}></i></div>
            }
        </li>
    }
}

fn request_persistence(ui: &Ui) {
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
}
