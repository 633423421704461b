//! Replaces the stored cluster with a new one, and brings the old one back.

use std::rc::Rc;

use shore_page::protocol::FromWorker;
use shore_sim::{World, parse_script};
use shore_view::examples::{EMPTY_CLUSTER, Example};
use shore_web::store::IndexedStore;

use super::cluster::Cluster;
use super::{Worker, port, start};

/// The note with the script that the cluster has started with. The cluster of a first visit has none.
pub const START_SCRIPT: &str = "start script";

/// A cluster that is no longer in the store.
pub struct Replaced {
    world: World,
    script: Vec<u8>,
}

impl Worker {
    /// Without a `script`, the new cluster starts like the current one.
    pub(super) async fn replace(self: Rc<Self>, current: Cluster, script: Option<Rc<str>>) {
        let current_script = current.store().get_note(START_SCRIPT).await.ok().flatten().unwrap_or_default();
        let example = script.as_deref().and_then(Example::find);
        let notice = match example {
            Some(example) => format!("{}: {}", example.title(), example.suggestion()),
            None if script.as_deref() == Some(EMPTY_CLUSTER) => "The cluster is now empty.".to_owned(),
            None => "The cluster is back at its start.".to_owned(),
        };
        let script = script.unwrap_or_else(|| String::from_utf8_lossy(&current_script).into());
        let world = current.last_world();
        current.stop().await;

        let name = self.store.borrow().clone();
        if let Err(error) = IndexedStore::delete(&name).await {
            self.open(None).await;
            return report_failure(&error.to_string());
        }
        self.replaced.borrow_mut().push(Replaced { world, script: current_script });
        self.clone().open(parse_script(&script).ok()).await;
        let store = self.cluster.borrow().as_ref().map(Cluster::store);
        if let Some(store) = store {
            // If the storage is full, the cluster has reported that already.
            let _ = store.write_with_notes(Vec::new(), vec![(START_SCRIPT, script.as_bytes().to_vec())]).await;
        }
        port::post(&FromWorker::Replaced { notice: notice.into(), shows_flow: example.map(Example::shows_flow) });
    }

    /// The previous cluster continues as after a reload.
    pub(super) async fn undo_replacement(self: Rc<Self>, current: Cluster) {
        current.stop().await;
        let name = self.store.borrow().clone();
        let previous = self.replaced.borrow_mut().pop();
        if let Some(previous) = previous
            && let Err(reason) = start::replace_stored_cluster(&name, &previous.world, &previous.script).await
        {
            self.replaced.borrow_mut().push(previous);
            self.open(None).await;
            return report_failure(&reason);
        }
        self.open(None).await;
    }
}

fn report_failure(reason: &str) {
    let error = format!("The cluster cannot be replaced: {reason}");
    port::post(&FromWorker::CommandResult { id: 0, result: Err(error.into()) });
}
