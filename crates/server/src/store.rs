//! Executes the store calls of the nodes, in memory or in files.
//!
//! Each node has a thread that writes and syncs its files, so a node that waits for the disk delays no other node.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use bytes::Bytes;
use mio::Waker;
use shore_base::NodeId;
use shore_log::memory::MemoryStore;
use shore_log::storage::{ReadRange, StoreCall, StoreError, StoreReply};
use shore_sim::HostFiles;

use crate::buffers::Buffers;
use crate::file_store::FileStore;

pub enum Store {
    /// The page reads these files too.
    Memory(Arc<Mutex<MemoryStore>>),
    Files(BTreeMap<NodeId, FileThread>),
    #[cfg(test)]
    Faulty(tests::FaultyStore),
}

impl Store {
    pub fn memory() -> Self {
        Self::Memory(Arc::default())
    }

    pub fn files(
        root: &Path,
        nodes: &BTreeSet<NodeId>,
        buffers: &Buffers,
        waker: &Arc<Waker>,
    ) -> std::io::Result<Self> {
        let start = |&node: &NodeId| {
            let mut store = FileStore::new(root, buffers.clone());
            Ok((node, FileThread::start(node, move |call| store.execute(call), waker.clone())?))
        };
        nodes.iter().map(start).collect::<std::io::Result<_>>().map(Self::Files)
    }

    pub fn start(&mut self, node: NodeId, call: StoreCall, replies: &mut Vec<(NodeId, StoreReply)>) {
        match self {
            Self::Memory(store) => replies.push((node, lock(store).execute(call))),
            Self::Files(threads) => threads.get_mut(&node).expect("each node has a thread").queued.push(call),
            #[cfg(test)]
            Self::Faulty(store) => replies.push((node, store.execute(call))),
        }
    }

    /// Reads files on the calling thread. `root` is the directory of a store with files.
    pub fn reader(&self, root: Option<&Path>) -> HostFiles {
        if let Self::Memory(store) = self {
            let store = store.clone();
            return Rc::new(move |range| lock(&store).read(range));
        }
        let root = root.map(Path::to_owned).unwrap_or_default();
        Rc::new(move |range| read_range(&root, range).map_err(|error| StoreError::Failed(error.to_string())))
    }

    /// Deletes all files of a store in memory. Other stores stay as they are.
    pub fn clear_memory(&mut self) {
        if let Self::Memory(store) = self {
            *lock(store) = MemoryStore::default();
        }
    }

    /// Passes queued calls to the threads, and collects their replies.
    pub fn flush(&mut self, replies: &mut Vec<(NodeId, StoreReply)>) {
        if let Self::Files(threads) = self {
            for (&node, thread) in threads {
                replies.extend(thread.flush().into_iter().map(|reply| (node, reply)));
            }
        }
    }

    /// Drops all queued calls, waits for the running ones, and discards their replies. All nodes must have crashed.
    pub fn abandon_calls(&mut self) {
        let Self::Files(threads) = self else { return };
        for thread in threads.values_mut() {
            thread.queued.clear();
            if std::mem::take(&mut thread.is_busy) {
                let _ = thread.replies.recv();
            }
        }
    }
}

fn lock(store: &Mutex<MemoryStore>) -> MutexGuard<'_, MemoryStore> {
    store.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Opens the file each time, because the node's thread may replace it.
fn read_range(root: &Path, range: &ReadRange) -> std::io::Result<Bytes> {
    let mut file = File::open(root.join(range.file.as_str()))?;
    file.seek(SeekFrom::Start(range.position))?;
    let mut bytes = Vec::new();
    file.take(range.len).read_to_end(&mut bytes)?;
    Ok(bytes.into())
}

/// The thread that executes a node's store calls. Calls that arrive while it is busy form the next batch.
pub struct FileThread {
    calls: Sender<Vec<StoreCall>>,
    replies: Receiver<Vec<StoreReply>>,
    queued: Vec<StoreCall>,
    /// Whether the thread is executing a batch.
    is_busy: bool,
}

impl FileThread {
    fn start(
        node: NodeId,
        mut execute: impl FnMut(StoreCall) -> StoreReply + Send + 'static,
        waker: Arc<Waker>,
    ) -> std::io::Result<Self> {
        let (calls, inbox) = channel::<Vec<StoreCall>>();
        let (outbox, replies) = channel();
        thread::Builder::new().name(format!("files of {node}")).spawn(move || {
            for batch in inbox {
                let batch_replies = batch.into_iter().map(&mut execute).collect();
                if outbox.send(batch_replies).is_err() || waker.wake().is_err() {
                    return;
                }
            }
        })?;
        Ok(Self { calls, replies, queued: Vec::new(), is_busy: false })
    }

    /// Starts the next batch if the thread is idle. Returns the replies of a finished batch.
    fn flush(&mut self) -> Vec<StoreReply> {
        let replies = if self.is_busy { self.replies.try_recv().unwrap_or_default() } else { Vec::new() };
        if !replies.is_empty() {
            self.is_busy = false;
        }
        if !self.is_busy && !self.queued.is_empty() {
            self.is_busy = true;
            self.calls.send(std::mem::take(&mut self.queued)).expect("the thread runs as long as the host");
        }
        replies
    }
}

#[cfg(test)]
pub mod tests {
    use std::time::Duration;

    use shore_log::storage::Token;

    use super::*;

    #[test]
    fn a_node_that_waits_for_its_disk_delays_no_other_node() {
        let mut poll = mio::Poll::new().unwrap();
        let waker = Arc::new(Waker::new(poll.registry(), mio::Token(0)).unwrap());
        let slow = NodeId(1);
        let fast = NodeId(2);
        let (release, released) = channel::<()>();
        let wait = move |call| released.recv().map(|()| MemoryStore::new().execute(call)).unwrap();
        let mut store = Store::Files(BTreeMap::from([
            (slow, FileThread::start(slow, wait, waker.clone()).unwrap()),
            (fast, FileThread::start(fast, |call| MemoryStore::new().execute(call), waker).unwrap()),
        ]));
        for node in [slow, fast] {
            store.start(node, StoreCall::Store { token: Token(0), ops: Vec::new() }, &mut Vec::new());
        }
        let mut next_replies = || {
            let mut replies = Vec::new();
            while replies.is_empty() {
                store.flush(&mut replies);
                poll.poll(&mut mio::Events::with_capacity(1), Some(Duration::from_millis(10))).unwrap();
            }
            replies.into_iter().map(|(node, _)| node).collect::<Vec<_>>()
        };
        assert_eq!(next_replies(), [fast]);
        release.send(()).unwrap();
        assert_eq!(next_replies(), [slow]);
    }

    /// How a store behaves in a test.
    #[derive(Clone, Copy, Debug, Default, PartialEq)]
    pub enum Health {
        #[default]
        Healthy,
        Full,
        ReadOnly,
        /// The next write panics, to simulate a bug.
        Panicking,
    }

    pub struct FaultyStore {
        pub store: MemoryStore,
        pub health: Arc<Mutex<Health>>,
    }

    impl FaultyStore {
        pub fn execute(&mut self, call: StoreCall) -> StoreReply {
            let mut health = self.health.lock().expect("no thread panics with the lock");
            match (*health, call) {
                (Health::Full, StoreCall::Store { token, .. }) => {
                    StoreReply::Stored { token, result: Err(StoreError::Full("No space left on device".to_owned())) }
                }
                (Health::ReadOnly, StoreCall::Store { token, .. }) => {
                    StoreReply::Stored { token, result: Err(StoreError::Failed("Read-only file system".to_owned())) }
                }
                (Health::Panicking, StoreCall::Store { .. }) => {
                    *health = Health::Healthy;
                    drop(health);
                    panic!("a test breaks the store")
                }
                (_, call) => self.store.execute(call),
            }
        }
    }
}
