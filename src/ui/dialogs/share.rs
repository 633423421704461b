//! Links to this run, and to a new cluster like this one.

use std::rc::Rc;

use gloo::file::futures::read_as_bytes;
use shore_view::message::Share;
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use yew_router::components::Link;
use yew_router::hooks::use_navigator;

use super::frame::Frame;
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::site::Route;

/// Chat and mail programs cut longer links. In base64, this is 8,000 characters.
const MAX_LINK_BYTES: usize = 6_000;

#[derive(PartialEq, Properties)]
pub struct ShareProps {
    /// `None` until the worker has replied.
    pub share: Option<Rc<Share>>,
}

#[component]
pub fn ShareDialog(props: &ShareProps) -> Html {
    let (ui, navigator) = (use_ui(), use_navigator().expect("the site has a router"));
    let open_file = Callback::from(move |event: Event| {
        let file = event.target_unchecked_into::<HtmlInputElement>().files().and_then(|files| files.get(0));
        let navigator = navigator.clone();
        wasm_bindgen_futures::spawn_local(async move {
            let Some(file) = file else { return };
            navigator.push(&Route::run_from_file(read_as_bytes(&file.into()).await.unwrap_or_default()));
        });
    });
    html! {
        <Frame title="Share" wide=true>
            if let Some(share) = &props.share {
                <h3>{ "This run" }</h3>
                { run(&ui, share) }
                <h3>{ "A new cluster like this one" }</h3>
                <p>{ "It has the same topics, clients and faults, but no records and no history." }</p>
                { link(&ui, "Link to a new cluster", &Route::shared(share.brokers, &share.script)) }
                <label class="field"><span>{ "Open a run from a file" }</span><input type="file" accept=".shore-run" onchange={open_file} /></label>
            }
        </Frame>
    }
}

fn run(ui: &Ui, share: &Share) -> Html {
    match &share.run {
        Ok(recording) => {
            let bytes = recording.clone();
            html! {
                <>
                    <p>{ "It replays everything that has happened, with the same leaders and records, and opens at this point in time. \
                        It contains the records that you and your programs have sent." }</p>
                    if recording.len() <= MAX_LINK_BYTES {
                        { link(ui, "Link to this run", &Route::run(recording)) }
                    } else {
                        <div class="group">
                            <button type="button" class="button primary" onclick={Callback::from(move |_| browser::download("run.shore-run", &bytes))}>
                                { "Save as a file" }
                            </button>
                            <span class="muted">{ format!("With {}, it is too long for a link.", text::size(recording.len() as u64)) }</span>
                        </div>
                    }
                </>
            }
        }
        Err(reason) => html! {
            <>
                <p>{ format!("This run cannot be replayed, because {reason}. A new run with the same setup can be.") }</p>
                <p><Link<Route> classes="button" to={Route::shared(share.brokers, &share.script)}>{ "Start a new run from a seed" }</Link<Route>></p>
            </>
        },
    }
}

fn link(ui: &Ui, label: &'static str, route: &Route) -> Html {
    let url = route.url();
    let copy = {
        let (ui, url) = (ui.clone(), url.clone());
        Callback::from(move |_: MouseEvent| {
            let (ui, url) = (ui.clone(), url.clone());
            wasm_bindgen_futures::spawn_local(async move {
                if browser::copy_to_clipboard(&url).await {
                    ui.notify("Link copied", false);
                } else {
                    ui.notify("Clipboard access was denied. Select the link and copy it.", true);
                }
            });
        })
    };
    html! {
        <div class="link">
            <input type="text" readonly=true aria-label={label} value={url} />
            <button type="button" class="button primary" onclick={copy}>{ "Copy link" }</button>
        </div>
    }
}
