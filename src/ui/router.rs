//! Follows links without loading the page again. The routers of `yew_router` keep all routes either in the path or in
//! the fragment, but this site uses both: `www/urls.js` decides.

use std::collections::BTreeMap;

use gloo::events::EventListener;
use gloo::utils::window;
use shore_base::Collect;
use wasm_bindgen::prelude::*;
use yew::prelude::*;

use super::browser::to_js;
use super::live::source;
use super::projects;
use super::site::{PageView, Route};
use super::url_query::CLUSTER;

#[wasm_bindgen(js_namespace = urls)]
extern "C" {
    #[wasm_bindgen(js_name = ofRoute)]
    pub fn url_of_route(path: &str, embeds: bool) -> String;

    #[wasm_bindgen(js_name = ofFile)]
    pub fn url_of_file(path: &str) -> String;

    #[wasm_bindgen(js_name = currentPath)]
    fn current_path() -> String;

    #[wasm_bindgen(js_name = currentParams)]
    fn current_param_pairs() -> JsValue;

    #[wasm_bindgen(js_name = navigate)]
    fn change_url(path: &str, params: JsValue, replaces: bool);
}

pub type QueryParams = BTreeMap<String, String>;

#[derive(Clone, PartialEq)]
pub struct Location {
    pub route: Route,
    pub view: PageView,
    /// The store of the tab's project. It is not a part of the URL.
    pub project: String,
    params: QueryParams,
}

impl Location {
    pub fn current() -> Self {
        let (route, view) = Route::parse(&current_path());
        Self { route, view, project: projects::current(), params: current_params() }
    }
}

/// Follows the URL. The root component provides the result as a context.
#[hook]
pub fn use_location() -> Location {
    let location = use_state_eq(Location::current);
    use_effect_with(location.setter(), |location| {
        let location = location.clone();
        // The first render may have redirected already.
        location.set(Location::current());
        // Another tab can delete the project of this one.
        let listeners = ["popstate", "projects"].map(|event| {
            let location = location.clone();
            EventListener::new(&window(), event, move |_| location.set(Location::current()))
        });
        move || drop(listeners)
    });
    (*location).clone()
}

/// The component also renders again when the query parameters change.
#[hook]
pub fn use_current_location() -> Location {
    use_context().expect("the site provides the location")
}

/// Whether a change of the URL adds an entry to the browser's history.
#[derive(Clone, Copy, PartialEq)]
pub enum HistoryEntry {
    /// The back button undoes the change.
    Push,
    /// The back button skips the change.
    Replace,
}

pub fn navigate(route: &Route, entry: HistoryEntry) {
    navigate_to_view(route, &PageView::Cluster, entry);
}

pub fn navigate_to_view(route: &Route, view: &PageView, entry: HistoryEntry) {
    change_url(&route.path_to(view), js_sys::Array::new().into(), entry == HistoryEntry::Replace);
}

/// Leaves Topics, Schemas or Security for the stage of the same cluster.
pub fn return_to_stage() {
    let Location { route, view, mut params, .. } = Location::current();
    if view != PageView::Cluster {
        change_url(&route.path_to(&PageView::Cluster), to_js(&Vec::from_iter(params.remove_entry(CLUSTER))), false);
    }
}

pub fn current_params() -> QueryParams {
    let pairs: Vec<(String, String)> = serde_wasm_bindgen::from_value(current_param_pairs()).unwrap_or_default();
    pairs.into_iter().collect_map()
}

/// Changes the query parameters of the current URL.
pub fn update_params(entry: HistoryEntry, change: impl FnOnce(&mut QueryParams)) {
    let before = current_params();
    let mut params = before.clone();
    change(&mut params);
    if params != before {
        change_url(&current_path(), to_js(&Vec::from_iter(params)), entry == HistoryEntry::Replace);
    }
}

#[derive(PartialEq, Properties)]
pub struct LinkProps {
    /// By default, the page of the current cluster.
    #[prop_or_default]
    pub to: Option<Route>,
    #[prop_or_default]
    pub view: PageView,
    #[prop_or_default]
    pub classes: Classes,
    #[prop_or_default]
    pub is_current: bool,
    pub children: Html,
}

#[component]
pub fn Link(props: &LinkProps) -> Html {
    let current = use_current_location().route;
    let route = props.to.clone().unwrap_or_else(|| current.clone().cluster());
    if !source().runs_lessons() && route.is_of_course() {
        // The lessons need the simulator, and the visitor wants to come back to the running broker.
        return html! {
            <a class={props.classes.clone()} href={route.url()} target="_blank" rel="noreferrer">
                { props.children.clone() }
            </a>
        };
    }
    let path = route.path_to(&props.view);
    let cluster = current_params().remove_entry(CLUSTER).filter(|_| route == current);
    let query = cluster.as_ref().map(|(key, name)| format!("?{key}={name}")).unwrap_or_default();
    let href = url_of_route(&format!("{path}{query}"), false);
    let onclick = move |event: MouseEvent| {
        let opens_elsewhere = event.ctrl_key() || event.meta_key() || event.shift_key() || event.alt_key();
        if !opens_elsewhere {
            event.prevent_default();
            change_url(&path, to_js(&Vec::from_iter(&cluster)), false);
        }
    };
    let current = props.is_current.then_some("page");
    html! { <a class={props.classes.clone()} {href} aria-current={current} {onclick}>{ props.children.clone() }</a> }
}
