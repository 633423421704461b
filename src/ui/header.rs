//! The bar at the top: the cluster's state, sharing, theme and help.

use std::rc::Rc;

use gloo::utils::document_element;
use shore_page_model::protocol::{Origin, ProjectCommand};
use shore_page_model::state::{Dialog, Source, WorkerState};
use shore_view::message::{Clock, LiveStatus, Outage};
use yew::prelude::*;

use super::browser;
use super::context::use_ui;
use super::elements::icon_button;
use super::icons::{self, icon, logo};
use super::live::{self, source};
use super::router::{Link, Location, url_of_file, url_of_route, use_current_location};
use super::site::Route;

#[derive(PartialEq, Properties)]
pub struct HeaderProps {
    pub clock: Clock,
    pub outage: Option<Outage>,
    /// With two clusters, the name of the one that the outage is about.
    pub cluster: Option<Rc<str>>,
    /// The cluster belongs to a lesson or a shared link, not to the sandbox.
    pub is_temporary: bool,
    pub shows_comparison: bool,
    pub worker_state: WorkerState,
    pub live: Option<Rc<LiveStatus>>,
}

#[component]
pub fn Header(props: &HeaderProps) -> Html {
    let ui = use_ui();
    if source() == Source::Broker {
        let status = props.live.as_deref().filter(|_| props.worker_state == WorkerState::Running);
        return html! {
            <Bar>
                <div class="group push">
                    { live::bars::address(&ui, status, props.outage.is_none()) }<ThemeButton /><HelpButton />
                </div>
            </Bar>
        };
    }
    let down = props.cluster.as_ref().map_or("Down".to_owned(), |name| format!("{name} is down"));
    let (dot, state) = match props.worker_state {
        WorkerState::Running if props.clock.paused => ("busy", "Paused"),
        WorkerState::Running if props.outage.is_none() => ("on", "Running"),
        WorkerState::Running if props.outage != Some(Outage::Starting) => ("off", down.as_str()),
        WorkerState::Running | WorkerState::Starting => ("busy", "Starting"),
        _ => ("off", "Not running"),
    };
    let share_dialog = if props.shows_comparison { Dialog::ShareComparison } else { Dialog::Share };
    let is_running = props.worker_state == WorkerState::Running;
    html! {
        <Bar>
            <p class="cluster-state group" role="status"><i class={classes!("dot", dot)}></i>{ state }</p>
            <div class="group push">
                if browser::is_embedded() {
                    <FullPageLink />
                } else if is_running {
                    if props.is_temporary {
                        <SaveToSandboxButton />
                    }
                    <ShareButton dialog={share_dialog} />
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

/// The top bar with the site navigation. `index.html` and the documentation have the same links.
#[component]
pub fn Bar(props: &BarProps) -> Html {
    let route = use_current_location().route;
    let home = if source() == Source::Broker { "Cluster" } else { "Sandbox" };
    let has_stage = !route.is_of_course() || matches!(route, Route::Lesson { .. });
    html! {
        <header class="bar">
            if has_stage {
                { skip_link("Skip to the stage", ".stage-region, .topics-region") }
            } else {
                { skip_link("Skip to the content", "main") }
            }
            if matches!(route, Route::Lesson { .. }) {
                { skip_link("Skip to the lesson", ".lesson-body") }
            }
            <h1 class="brand group">{ logo() }{ "kafka-shore" }</h1>
            <nav class="site-nav" aria-label="Main" hidden={browser::is_embedded()}>
                <Link to={Route::Sandbox} is_current={route == Route::Sandbox}>{ home }</Link>
                <Link to={Route::Learn} is_current={route.is_of_course()}>{ "Learn" }</Link>
                if source() == Source::Simulator {
                    <a href={url_of_file("use-in-tests/")}>{ "Use in tests" }</a>
                }
                if browser::has_documentation() {
                    <a href={url_of_file("docs/")}>{ "Docs" }</a>
                }
                if let Some(href) = browser::repository_url() {
                    <a {href}>{ "Source" }</a>
                }
            </nav>
            { props.children.clone() }
        </header>
    }
}

/// It is a button, because the URL's fragment has the route.
fn skip_link(label: &'static str, target: &'static str) -> Html {
    let onclick = move |_| {
        let found = browser::query_all(&document_element(), target).pop();
        if let Some(element) = found.or_else(|| browser::query_all(&document_element(), "main").pop()) {
            let _ = element.focus();
        }
    };
    html! { <button class="button primary skip-link" {onclick}>{ label }</button> }
}

#[component]
pub fn ThemeButton() -> Html {
    let dark = use_state(browser::is_dark);
    use_effect_with((), {
        let dark = dark.clone();
        move |()| {
            let listener = browser::on_system_theme_change(move || dark.set(browser::is_dark()));
            move || drop(listener)
        }
    });
    let onclick = {
        let dark = dark.clone();
        Callback::from(move |_| {
            let next = !browser::is_dark();
            browser::set_theme(if next { "dark" } else { "light" });
            dark.set(next);
        })
    };
    let (label, path) = if *dark { ("Use light theme", icons::SUN) } else { ("Use dark theme", icons::MOON) };
    icon_button(label, path, onclick)
}

#[component]
fn FullPageLink() -> Html {
    let Location { route, view, .. } = use_current_location();
    let href = url_of_route(&route.path_to(&view), false);
    html! { <a class="button plain" {href} target="_blank" rel="noopener">{ "Open in a new tab" }</a> }
}

#[component]
fn SaveToSandboxButton() -> Html {
    let ui = use_ui();
    let copy = ui.on_click(|ui| {
        let name = if ui.guide.is_lesson { "From a lesson" } else { "From a link" };
        let name = super::projects::name_in_link().unwrap_or(name.to_owned());
        ui.command(ProjectCommand::Create { name, origin: Origin::Copy });
    });
    html! {
        <button class="button plain with-label" onclick={copy} aria-label="Open in the sandbox"
            title="Keeps this cluster as a new project">
            { icon(icons::IMPORT) }<span>{ "Open in the sandbox" }</span>
        </button>
    }
}

#[derive(PartialEq, Properties)]
struct ShareProps {
    dialog: Dialog,
}

#[component]
fn ShareButton(props: &ShareProps) -> Html {
    let ui = use_ui();
    html! {
        <button class="button plain with-label" onclick={ui.on_open(props.dialog.clone())} aria-label="Share"
            title="A link to this run, or to a cluster like this one">
            { icon(icons::SHARE) }<span>{ "Share" }</span>
        </button>
    }
}

#[component]
fn HelpButton() -> Html {
    let ui = use_ui();
    html! {
        <button class="button plain icon" onclick={ui.on_open(Dialog::Help)} aria-label="Help" title="Help (?)">
            { icon(icons::HELP) }
        </button>
    }
}
