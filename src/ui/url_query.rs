//! The query string of the URL: which of two clusters is shown, and what is selected.

use shore_page_model::protocol::ToWorker;
use shore_page_model::state::{App, Msg, Selection};
use shore_sim::Side;
use yew::prelude::*;

use super::context::Ui;
use super::router::{HistoryEntry, current_params, update_params, use_current_location};

const SELECTED: &str = "selected";
/// The links between the views of a cluster keep this parameter.
pub const CLUSTER: &str = "cluster";

/// Makes the screen, the queries and the actions those of this cluster.
pub fn show_cluster(ui: &Ui, side: Side, name: &str) {
    update_params(HistoryEntry::Replace, |params| {
        params.insert(CLUSTER.to_owned(), name.to_owned());
    });
    // A selection that follows this call must find the worker at that cluster already.
    ui.link.send(&ToWorker::ShowCluster(side));
    ui.send(Msg::Select(None));
}

/// Makes the worker show the cluster that the URL names, after a reload and after a step in the browser's history.
#[hook]
pub fn use_cluster_in_url(ui: &Ui, app: &App) {
    // Renders again when the URL changes.
    use_current_location();
    let sides = app.screen.clusters.as_ref().and_then(|clusters| {
        let name = current_params().remove(CLUSTER)?;
        let wanted = Side::BOTH.into_iter().find(|side| *clusters.site(*side).name == name)?;
        Some((wanted, clusters.shown))
    });
    let ui = ui.clone();
    use_effect_with(sides, move |sides| {
        if let Some((wanted, _)) = sides.filter(|(wanted, shown)| wanted != shown) {
            ui.link.send(&ToWorker::ShowCluster(wanted));
        }
    });
}

/// Keeps the selection and the URL in sync, in both directions.
#[hook]
pub fn use_selection_in_url(ui: &Ui, app: &App) {
    // Renders again when the URL changes.
    use_current_location();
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
