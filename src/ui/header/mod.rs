//! The bar at the top: the cluster's state, storage, theme and help.

mod storage;

use std::rc::Rc;

use shore_view::message::{Clock, Storage};
use shore_view::state::{Dialog, WorkerState};
use yew::prelude::*;
use yew_router::components::Link;

use self::storage::StorageMenu;
use super::browser;
use super::context::use_ui;
use super::icons::{icon, logo};
use super::site::{Route, use_current_route};

#[derive(PartialEq, Properties)]
pub struct HeaderProps {
    pub clock: Clock,
    pub is_ready: bool,
    /// The cluster belongs to a lesson or a shared link, not to the sandbox.
    pub is_temporary: bool,
    /// `None` for a cluster that is not stored.
    pub storage: Option<Rc<Storage>>,
    pub worker_state: WorkerState,
}

#[component]
pub fn Header(props: &HeaderProps) -> Html {
    let (dot, state) = match props.worker_state {
        WorkerState::Running if props.clock.paused => ("busy", "Paused"),
        WorkerState::Running if props.is_ready => ("on", "Running"),
        WorkerState::Running | WorkerState::Starting => ("busy", "Starting"),
        _ => ("off", "Not running"),
    };
    html! {
        <Bar>
            <p class="cluster-state group" role="status"><i class={classes!("dot", dot)}></i>{ state }</p>
            <div class="group push">
                if browser::is_embedded() {
                    <FullPageLink />
                } else if props.worker_state == WorkerState::Running {
                    if props.is_temporary {
                        <SaveToSandboxButton />
                    }
                    <ShareButton />
                }
                if let Some(storage) = props.storage.clone().filter(|_| props.worker_state == WorkerState::Running && !browser::is_embedded()) {
                    <StorageMenu {storage} />
                }
                <ThemeButton />
                <HelpButton />
            </div>
        </Bar>
    }
}

#[derive(PartialEq, Properties)]
pub struct BarProps {
    pub children: Html,
}

/// The top bar with the site navigation.
#[component]
pub fn Bar(props: &BarProps) -> Html {
    let current = use_current_route();
    let has_topics = current.clone().cluster() != current;
    let is_learning =
        matches!(current, Route::Learn | Route::Glossary | Route::Review { .. } | Route::Write | Route::Lesson { .. });
    let routes = [
        (Route::Sandbox, "Sandbox", !is_learning && !has_topics),
        (Route::Learn, "Learn", is_learning),
        (current.topics(), "Topics", has_topics),
    ];
    html! {
        <header class="bar">
            <h1 class="brand">{ logo() }{ "kafka-shore" }</h1>
            <nav class="site-nav" aria-label="Main" hidden={browser::is_embedded()}>
                { for routes.into_iter().map(|(route, name, is_current)| html! {
                    <Link<Route> to={route} classes={classes!(is_current.then_some("here"))}>{ name }</Link<Route>>
                }) }
            </nav>
            { props.children.clone() }
        </header>
    }
}

#[component]
pub fn ThemeButton() -> Html {
    let dark = use_state(browser::is_dark);
    let onclick = {
        let dark = dark.clone();
        Callback::from(move |_| {
            let next = !browser::is_dark();
            browser::set_theme(if next { "dark" } else { "light" });
            dark.set(next);
        })
    };
    let (label, path) = if *dark {
        (
            "Use light theme",
            "M12 4V2M12 22v-2M4 12H2M22 12h-2M6.3 6.3L4.9 4.9M19.1 19.1l-1.4-1.4M6.3 17.7l-1.4 1.4M19.1 4.9l-1.4 1.4M16 12a4 4 0 1 1-8 0 4 4 0 0 1 8 0",
        )
    } else {
        ("Use dark theme", "M20 14.5A8.5 8.5 0 0 1 9.5 4a8.5 8.5 0 1 0 10.5 10.5z")
    };
    html! {
        <button class="button plain icon" {onclick} aria-label={label} title={label}>{ icon(path) }</button>
    }
}

#[component]
fn FullPageLink() -> Html {
    let route = use_current_route();
    html! { <a class="button plain" href={route.url()} target="_blank" rel="noopener">{ "Open in a new tab" }</a> }
}

#[component]
fn SaveToSandboxButton() -> Html {
    let ui = use_ui();
    html! {
        <button class="button plain with-label" onclick={ui.on_open(Dialog::SaveToSandbox)} aria-label="Open in the sandbox">
            { icon("M12 3v12M7.5 10.5L12 15l4.5-4.5M5 12v8h14v-8") }<span>{ "Open in the sandbox" }</span>
        </button>
    }
}

#[component]
fn ShareButton() -> Html {
    let ui = use_ui();
    html! {
        <button class="button plain with-label" onclick={ui.on_open(Dialog::Share)} aria-label="Share" title="A link to this run, or to a cluster like this one">
            { icon("M12 15V3M7.500 7.500L12 3l4.500 4.500M5 12v8h14v-8") }<span>{ "Share" }</span>
        </button>
    }
}

#[component]
fn HelpButton() -> Html {
    let ui = use_ui();
    html! {
        <button class="button plain icon" onclick={ui.on_open(Dialog::Help)} aria-label="Help" title="Help (?)">
            { icon("M9.2 9a3 3 0 1 1 4.2 3.2c-.9.5-1.4 1-1.4 2M12 17.5v.01M21.5 12a9.5 9.5 0 1 1-19 0 9.5 9.5 0 0 1 19 0") }
        </button>
    }
}
