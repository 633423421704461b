//! Where the cluster is stored, and the files that it can be saved to or opened from.

use std::rc::Rc;

use shore_page::protocol::Command;
use shore_page::state::Msg;
use shore_view::message::Storage;
use shore_view::text;
use yew::prelude::*;

use super::frame::Frame;
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::router::{HistoryEntry, navigate};
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct StorageProps {
    pub storage: Rc<Storage>,
}

#[component]
pub fn StorageDialog(StorageProps { storage }: &StorageProps) -> Html {
    let ui = use_ui();
    let open_file = browser::on_file_chosen(move |bytes| navigate(&Route::run_from_file(bytes), HistoryEntry::Push));
    let close_and = |action: fn(&Ui)| {
        let ui = ui.clone();
        Callback::from(move |_| {
            ui.send(Msg::SetDialog(None));
            action(&ui);
        })
    };
    let export = close_and(|ui| ui.command(Command::Export));
    let protect = close_and(request_persistence);
    html! {
        <Frame title="Storage and files">
            { usage(storage) }
            if storage.memory_only.is_some() {
                <p>{ "Leaving or reloading this page deletes the cluster." }</p>
            } else if storage.persisted {
                <p>{ "The browser keeps the cluster until you delete it." }</p>
            } else {
                <div class="field">
                    <button type="button" class="button" onclick={protect}>{ "Protect from deletion" }</button>
                    <small>{ "Browsers may delete stored data when disk space is low." }</small>
                </div>
            }
            <div class="field">
                <button type="button" class="button" onclick={export}>{ "Save a copy" }</button>
                <small>
                    { "A tar archive of a directory for " }<code>{ "shore serve --data" }</code>{ ". " }
                    <code>{ "shore export" }</code>{ " converts it for Apache Kafka." }
                </small>
            </div>
            <label class="field">
                <span>{ "Open a run from a file" }</span>
                <input type="file" accept=".shore-run" onchange={open_file} />
                <small>{ "Share saves a run as a file if it is too large for a link." }</small>
            </label>
        </Frame>
    }
}

fn usage(storage: &Storage) -> Html {
    let percent_used = (storage.used * 100).checked_div(storage.quota).unwrap_or(0).clamp(1, 100);
    html! {
        <div>
            <p>{ format!("Stored in {}", storage.kind) }</p>
            if storage.quota > 0 {
                <p class="muted">{ format!("{} of {} used", text::size(storage.used), text::size(storage.quota)) }</p>
                <div class="meter"><i style={format!("width:{percent_used}%")}></i></div>
            }
        </div>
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
