//! A link to a cluster like this one.

use std::rc::Rc;

use yew::prelude::*;

use super::frame::Frame;
use crate::ui::browser;
use crate::ui::context::use_ui;
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct ShareProps {
    /// The number of brokers, and the script that starts them, once the worker has sent them.
    pub script: Option<(i32, Rc<str>)>,
}

#[component]
pub fn Share(props: &ShareProps) -> Html {
    let ui = use_ui();
    let url = props.script.as_ref().map(|(brokers, script)| Route::shared(*brokers, script));
    let copy = {
        let url = url.clone();
        Callback::from(move |_: MouseEvent| {
            let (ui, url) = (ui.clone(), url.clone().unwrap_or_default());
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
        <Frame title="Share this cluster">
            <p>{ "The link starts a cluster with the same topics, clients and faults. Records are not included: they \
                stay in this browser." }</p>
            if let Some(url) = url {
                <div class="link">
                    <input type="text" readonly=true aria-label="Link" value={url} />
                    <button type="button" class="button primary" onclick={copy}>{ "Copy link" }</button>
                </div>
            }
        </Frame>
    }
}
