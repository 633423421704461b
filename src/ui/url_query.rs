//! The query string of the URL: what is selected.

use shore_page_model::state::{App, Msg, Selection};
use yew::prelude::*;

use super::context::Ui;
use super::router::{HistoryEntry, current_params, update_params, use_current_route};

const SELECTED: &str = "selected";

/// Keeps the selection and the URL in sync, in both directions.
#[hook]
pub fn use_selection_in_url(ui: &Ui, app: &App) {
    // Renders again when the URL changes.
    use_current_route();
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
