//! Help: what runs here, the legend, and the keys.

use shore_page_model::state::Source;
use yew::prelude::*;

use super::frame::Frame;
use crate::ui::caption::HEADLINE;
use crate::ui::live::source;
use crate::ui::panel::{FlowLegend, Legend};
use crate::ui::preferences::Preference;

#[component]
pub fn Help() -> Html {
    let keys = [
        ("Space", "Play or pause"),
        (",  .", "Step back, or to the next event while paused"),
        ("U", "Run until a condition holds"),
        ("[  ]", "Go to the previous or next event on the time bar; End returns to the end"),
        ("Tab", "Next control; Enter opens it"),
        ("←  →  ↑  ↓", "Move between partitions, brokers and their replicas; Enter opens one"),
        ("←  →", "In a leader's log: previous or next batch; Home and End for the first and last"),
        ("V", "Switch between Brokers and Flow"),
        ("N", "Open the Add menu"),
        ("C", "Show or hide the editor"),
        ("F", "Present; Page Up and Page Down then go to events, or to the steps of a lesson"),
        ("P", "Pin the focused topic of the list"),
        ("+  -  0", "In Flow: zoom in, zoom out, or fit"),
        ("K", "Kill or start the focused broker"),
        ("A  R  X", "Accept, release or reject the record that a manual share consumer holds"),
        ("Esc", "Close the menu, panel or dialog"),
        ("?", "Help"),
    ];
    if source() == Source::Broker {
        let is_of_simulator = |key: &str| ["Space", ",  .", "U", "[  ]", "N", "C", "F", "A  R  X"].contains(&key);
        return html! {
            <Frame title="Your running broker" wide=true>
                <p>
                    { "This page shows the cluster of the process that serves it, and your applications as its brokers \
                       see them. Connections with the same client id and principal share a card." }
                </p>
                <p>
                    { "Everything that you do here is real: faults hit your clients, and nothing can be rewound. Learn \
                       opens the simulator, where you can try things safely." }
                </p>
                { legends_and_preferences() }
                { key_list(keys.iter().filter(|(key, _)| !is_of_simulator(key))) }
            </Frame>
        };
    }
    html! {
        <Frame title={HEADLINE} wide=true>
            <p>
                { "These brokers are our own, not those of Apache Kafka. They speak Kafka's protocol and store Kafka's \
                   log format in this browser, and their responses are tested against Apache Kafka's. The tab Requests \
                   shows each request, down to its bytes." }
            </p>
            <p>
                { "Kill a broker to see how the others take over. With the default settings, no acknowledged record \
                   is lost. The time bar rewinds to any point in time. You can inspect the cluster there, or change \
                   something and compare." }
            </p>
            <p>
                { "Click a batch, request, client or partition for details. The cluster stops when you close this \
                   tab. When you open it again, its nodes restart, which takes some seconds on its clock." }
            </p>
            { legends_and_preferences() }
            { key_list(keys.iter()) }
        </Frame>
    }
}

fn legends_and_preferences() -> Html {
    html! {
        <>
            <Legend />
            <details class="more-settings"><summary>{ "The marks in Flow" }</summary><FlowLegend /></details>
            { Preference::SingleKeyShortcuts.checkbox() }
            { Preference::ToastsExpire.checkbox() }
        </>
    }
}

fn key_list<'a>(keys: impl Iterator<Item = &'a (&'static str, &'static str)>) -> Html {
    html! {
        <dl class="keys">
            { for keys.map(|(key, action)| html! { <><dt><kbd>{ *key }</kbd></dt><dd>{ *action }</dd></> }) }
        </dl>
    }
}
