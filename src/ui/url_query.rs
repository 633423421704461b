//! The query string of the URL: what is selected, and which records are shown.

use std::collections::BTreeMap;

use shore_view::state::{App, Msg, Selection};
use yew::prelude::*;
use yew_router::history::{HashHistory, History};
use yew_router::hooks::use_location;

use super::context::Ui;

const SELECTED: &str = "selected";

pub type QueryParams = BTreeMap<String, String>;

/// The query parameters of the current URL.
pub fn current_params() -> QueryParams {
    HashHistory::new().location().query::<QueryParams>().unwrap_or_default()
}

/// Whether a change of the URL adds an entry to the browser's history.
#[derive(Clone, Copy, PartialEq)]
pub enum HistoryEntry {
    /// The back button undoes the change.
    Push,
    /// The back button skips the change.
    Replace,
}

/// Changes the query parameters of the current URL.
pub fn update_params(entry: HistoryEntry, change: impl FnOnce(&mut QueryParams)) {
    let history = HashHistory::new();
    let before = current_params();
    let mut params = before.clone();
    change(&mut params);
    if params == before {
        return;
    }
    let path = history.location().path().to_owned();
    match (entry, params.is_empty()) {
        (HistoryEntry::Push, true) => history.push(path),
        (HistoryEntry::Push, false) => history.push_with_query(path, params).unwrap_or_default(),
        (HistoryEntry::Replace, true) => history.replace(path),
        (HistoryEntry::Replace, false) => history.replace_with_query(path, params).unwrap_or_default(),
    }
}

/// Keeps the selection and the URL in sync, in both directions.
#[hook]
pub fn use_selection_in_url(ui: &Ui, app: &App) {
    // Renders again when the URL changes.
    use_location();
    // The last selection on which the page and the URL agreed.
    let synced = use_mut_ref(|| None::<String>);
    let selected = app.selection.as_ref().and_then(Selection::to_url_param);
    use_effect_with(selected, {
        let synced = synced.clone();
        move |selected| {
            if synced.replace(selected.clone()) != *selected {
                update_params(HistoryEntry::Push, |params| match selected {
                    Some(text) => {
                        params.insert(SELECTED.to_owned(), text.clone());
                    }
                    None => {
                        params.remove(SELECTED);
                    }
                });
            }
        }
    });
    let in_url = current_params().remove(SELECTED);
    let selection = in_url.as_deref().and_then(Selection::from_url_param);
    // After a reload, the cluster has to start first.
    let exists = selection.is_none_or(|selection| app.selection_exists(&selection));
    let ui = ui.clone();
    use_effect_with((in_url, exists), move |(_, exists)| {
        // Read the URL again: the visitor may have selected something else since this render.
        let in_url = current_params().remove(SELECTED);
        if *exists && synced.replace(in_url.clone()) != in_url {
            match in_url.as_deref().and_then(Selection::from_url_param) {
                Some(selection) => ui.select(selection),
                None => ui.send(Msg::Select(None)),
            }
        }
    });
}
