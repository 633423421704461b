//! A store that simulates power losses.

use bytes::Bytes;
use shore_log::memory::MemoryStore;
use shore_log::storage::{ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_log::suite;

/// A store for one log that can simulate a power loss. For that it remembers the ops since the last sync.
#[derive(Clone, Debug, Default)]
pub struct CrashingStore {
    synced: MemoryStore,
    unsynced: Vec<StoreOp>,
    current: MemoryStore,
}

impl CrashingStore {
    pub fn execute(&mut self, call: StoreCall) -> StoreReply {
        if let StoreCall::Store { token, ops } = call {
            StoreReply::Stored { token, result: ops.into_iter().try_for_each(|op| self.apply(op)) }
        } else {
            self.current.execute(call)
        }
    }

    pub fn apply(&mut self, op: StoreOp) -> Result<(), StoreError> {
        self.current.apply(op.clone())?;
        if matches!(op, StoreOp::Sync { .. }) {
            self.synced = self.current.clone();
            self.unsynced.clear();
        } else {
            self.unsynced.push(op);
        }
        Ok(())
    }

    pub fn current(&self) -> &MemoryStore {
        &self.current
    }

    /// The number of ops since the last sync, which a crash may undo.
    pub fn unsynced(&self) -> usize {
        self.unsynced.len()
    }

    /// Simulates a power loss. The first `kept` ops since the last sync survive, and so do `torn` bytes of the next op
    /// if it is an append.
    pub fn crash_at(&mut self, kept: usize, torn: usize) {
        let mut ops = std::mem::take(&mut self.unsynced).into_iter();
        let mut survivor = std::mem::take(&mut self.synced);
        let repeatable = "an op that succeeded once succeeds again";
        for op in ops.by_ref().take(kept) {
            survivor.apply(op).expect(repeatable);
        }
        if let Some(StoreOp::Append { file, position, bytes }) = ops.next().filter(|_| torn > 0) {
            let bytes = bytes.slice(..torn.min(bytes.len()));
            survivor.apply(StoreOp::Append { file, position, bytes }).expect(repeatable);
        }
        self.current = survivor.clone();
        self.synced = survivor;
    }
}

#[test]
fn the_crashing_store_passes_the_test_suite() {
    let reopen = |mut store: CrashingStore| {
        store.crash_at(store.unsynced(), 0);
        store
    };
    suite::run(CrashingStore::default, CrashingStore::execute, reopen).expect("the store passes");
}

#[test]
fn a_crash_keeps_a_prefix_of_the_ops_and_a_part_of_the_next_append() {
    let append = |position, text: &'static str| StoreOp::Append {
        file: "f".into(),
        position,
        bytes: Bytes::from_static(text.as_bytes()),
    };
    let ops = vec![
        append(0, "abc"),
        StoreOp::Sync { directory: crate::support::dir() },
        append(3, "def"),
        StoreOp::Replace { file: "g".into(), bytes: Bytes::from_static(b"new") },
        append(6, "ghi"),
    ];
    let mut before = CrashingStore::default();
    before.execute(StoreCall::Store { token: Token(1), ops });
    let after = |kept, torn| {
        let mut store = before.clone();
        store.crash_at(kept, torn);
        let len = |file: &str| {
            store.current().read(&ReadRange { file: file.into(), position: 0, len: 99 }).map_or(0, |bytes| bytes.len())
        };
        (len("f"), len("g"))
    };
    assert_eq!(after(0, 0), (3, 0));
    assert_eq!(after(0, 2), (5, 0));
    assert_eq!(after(1, 2), (6, 0), "a replace is atomic");
    assert_eq!(after(2, 1), (7, 3));
    assert_eq!(after(3, 0), (9, 3));
}
