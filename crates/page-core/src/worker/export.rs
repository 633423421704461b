//! Packs a cluster into an archive for the visitor to keep. Unpacked, it is a directory for `shore serve --data`.

use std::collections::BTreeMap;

use shore_base::Uuid;
use shore_page::protocol::FromWorker;
use shore_web::store::IndexedStore;

use super::cluster::Cluster;
use super::port;

/// The native broker reads the cluster id from this file.
const CLUSTER_ID_FILE: &str = "cluster.id";

/// Exports the in-memory cluster, or else the IndexedDB store `name`. Works even if the cluster has failed to start.
pub async fn export(name: &str, running: Option<Cluster>) {
    // A replayed cluster does not have the id of its store.
    let in_memory = running.and_then(|cluster| Some((cluster.world().cluster_id()?, cluster.store().memory_files()?)));
    let exported = match in_memory {
        Some((id, files)) => Ok((Some(id), files)),
        None => IndexedStore::export(name).await,
    };
    port::post(&match exported {
        Ok((id, files)) => FromWorker::Exported { name: format!("{name}.tar").into(), bytes: pack(id, files) },
        Err(error) => {
            FromWorker::CommandResult { id: 0, result: Err(format!("cannot read the store: {error}").into()) }
        }
    });
}

fn pack(cluster_id: Option<Uuid>, mut files: BTreeMap<String, Vec<u8>>) -> Vec<u8> {
    if let Some(id) = cluster_id {
        files.insert(CLUSTER_ID_FILE.to_owned(), format!("{id}\n").into_bytes());
    }
    shore_web::archive::pack(files.iter().map(|(name, bytes)| (name.as_str(), bytes.as_slice())))
}
