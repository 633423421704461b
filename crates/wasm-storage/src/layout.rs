//! Finds out which nodes the cluster in a store has.

use shore_base::NodeId;
use shore_broker::CONTROLLERS;
use shore_log::storage::StoreError;
use shore_sim::layout::{Layout, MissingMetadata, StoredNode, first_metadata_range, quorum_state_file};

use crate::store::Store;

/// Why the nodes in a store cannot start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LayoutError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the store has {stored} brokers, so at least as many must start, not {requested}")]
    TooFewBrokers { stored: i32, requested: i32 },
    #[error("{0}; restore them, or start with an empty store")]
    MissingFiles(MissingMetadata),
}

shore_base::into_string!(LayoutError);

/// Returns the layout of the cluster in a store. `requested` is the broker count, and defaults to the stored one.
pub async fn stored_layout(store: &Store, requested: Option<i32>) -> Result<Layout, LayoutError> {
    let mut stored = 0;
    while store.has_node(NodeId(stored + 1)).await? {
        stored += 1;
    }
    let brokers = requested.unwrap_or(stored.max(1));
    if brokers < stored {
        return Err(LayoutError::TooFewBrokers { stored, requested: brokers });
    }
    let mut nodes = Vec::new();
    for id in (1..=stored).map(NodeId).chain(CONTROLLERS) {
        let files = if stored > 0 { store.files_of(id).await? } else { Vec::new() };
        if !files.is_empty() {
            let quorum_state = store.read_text(quorum_state_file(id)).await;
            let first_metadata = store.read_range(first_metadata_range(id)).await.into();
            nodes.push(StoredNode { id, quorum_state, first_metadata, files });
        }
    }
    Layout::restore(brokers, &nodes).map_err(LayoutError::MissingFiles)
}
