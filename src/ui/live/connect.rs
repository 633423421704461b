//! How to connect an application. The card takes the place of the stage until the first client has connected.

use std::rc::Rc;

use shore_page_model::state::snippets::snippets;
use shore_page_model::state::{Dialog, Msg, ViewChoice};
use shore_view::message::LiveStatus;
use yew::prelude::*;

use crate::ui::context::use_ui;
use crate::ui::dialogs::CopyButton;

#[derive(PartialEq, Properties)]
pub struct ConnectProps {
    pub live: Rc<LiveStatus>,
}

#[component]
pub fn ConnectCard(ConnectProps { live }: &ConnectProps) -> Html {
    let ui = use_ui();
    let chosen = use_state_eq(|| 0);
    let snippets = snippets(&live.address);
    let snippet = &snippets[*chosen];
    let bootstrap = &live.address.bootstrap;
    let tabs = snippets.iter().enumerate().map(|(index, snippet)| {
        let choose = chosen.setter();
        html! {
            <button class="button slim" aria-pressed={(index == *chosen).to_string()}
                onclick={move |_| choose.set(index)}>
                { snippet.language }
            </button>
        }
    });
    let (before, after) = snippet.code.split_once(bootstrap).unwrap_or((&snippet.code, ""));
    let code = html! { <>{ before }<mark>{ bootstrap }</mark>{ after }</> };
    let login = live.address.mechanism.as_ref().map_or("", |_| " Replace USER and PASSWORD with those of --user.");
    html! {
        <section class="card connect-card stack" aria-label="Connect your application">
            <h2>{ "Connect your application" }</h2>
            <p>{ "Point any Kafka client at " }<code>{ bootstrap }</code>{ "." }</p>
            <div class="tabs" role="group" aria-label="Language">{ for tabs }</div>
            { copyable(&snippet.code, code) }
            <p class="small muted">
                { format!("This uses {}. Set a client id, because it names the client on this page.{login}",
                    snippet.library) }
            </p>
            <footer class="group">
                if !live.has_had_clients {
                    <i class="dot off"></i><span class="muted">{ "No client has connected yet" }</span>
                }
                <button class="button slim" onclick={ui.on_open(Dialog::Send { topic: None })}>
                    { "Send a record from here" }
                </button>
                if live.has_had_clients {
                    <button class="button slim" onclick={ui.on_send(Msg::ResetView(ViewChoice::default()))}>
                        { "Back to the cluster" }
                    </button>
                }
            </footer>
        </section>
    }
}

/// Code with a button that copies `text`.
pub fn copyable(text: &str, code: Html) -> Html {
    html! {
        <div class="copyable group">
            <pre>{ code }</pre>
            <div class="group"><CopyButton label="Copy" text={text.to_owned()} /></div>
        </div>
    }
}
