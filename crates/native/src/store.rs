//! Executes the store calls of the node, in memory or in files.
//!
//! A separate thread writes and syncs the files. Calls that arrive while it works are passed to it as one batch.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use mio::Waker;
use shore_log::memory::MemoryStore;
use shore_log::storage::{StoreCall, StoreReply};

use crate::buffers::Buffers;
use crate::file_store::FileStore;

pub enum Store {
    Memory(MemoryStore),
    Files(FileThread),
    #[cfg(test)]
    Faulty(tests::FaultyStore),
}

impl Store {
    pub fn memory() -> Self {
        Self::Memory(MemoryStore::default())
    }

    pub fn files(directory: &Path, buffers: Buffers, waker: Arc<Waker>) -> std::io::Result<Self> {
        Ok(Self::Files(FileThread::start(FileStore::open(directory, buffers)?, waker)?))
    }

    pub fn start(&mut self, call: StoreCall, replies: &mut Vec<StoreReply>) {
        match self {
            Self::Memory(store) => replies.push(store.execute(call)),
            Self::Files(thread) => thread.queued.push(call),
            #[cfg(test)]
            Self::Faulty(store) => replies.push(store.execute(call)),
        }
    }

    /// Passes queued calls to the thread, and collects its replies.
    pub fn flush(&mut self, replies: &mut Vec<StoreReply>) {
        if let Self::Files(thread) = self {
            thread.flush(replies);
        }
    }

    /// Drops the queued calls of a node that has crashed, and waits for those that the thread is executing.
    pub fn abandon_calls(&mut self) {
        if let Self::Files(thread) = self {
            thread.queued.clear();
            if thread.is_busy {
                thread.is_busy = false;
                let _ = thread.replies.recv();
            }
        }
    }
}

pub struct FileThread {
    calls: Sender<Vec<StoreCall>>,
    replies: Receiver<Vec<StoreReply>>,
    queued: Vec<StoreCall>,
    /// Whether the thread is executing a batch.
    is_busy: bool,
}

impl FileThread {
    fn start(mut store: FileStore, waker: Arc<Waker>) -> std::io::Result<Self> {
        let (calls, inbox) = channel::<Vec<StoreCall>>();
        let (outbox, replies) = channel();
        thread::Builder::new().name("files".to_owned()).spawn(move || {
            for batch in inbox {
                let batch_replies = batch.into_iter().map(|call| store.execute(call)).collect();
                if outbox.send(batch_replies).is_err() || waker.wake().is_err() {
                    return;
                }
            }
        })?;
        Ok(Self { calls, replies, queued: Vec::new(), is_busy: false })
    }

    fn flush(&mut self, replies: &mut Vec<StoreReply>) {
        if self.is_busy
            && let Ok(batch_replies) = self.replies.try_recv()
        {
            replies.extend(batch_replies);
            self.is_busy = false;
        }
        if !self.is_busy && !self.queued.is_empty() {
            self.is_busy = true;
            self.calls.send(std::mem::take(&mut self.queued)).expect("the thread runs as long as the host");
        }
    }
}

#[cfg(test)]
pub mod tests {
    use std::sync::Mutex;

    use shore_log::storage::StoreError;

    use super::*;

    /// How a store behaves in a test.
    #[derive(Clone, Copy, Debug, Default, PartialEq)]
    pub enum Health {
        #[default]
        Healthy,
        Full,
        ReadOnly,
        /// The next write panics, like a bug.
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
