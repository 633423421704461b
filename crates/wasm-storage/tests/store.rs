//! The IndexedDB store in a real browser: the suite that all stores pass, and the guarantees specific to this store.
#![cfg(target_arch = "wasm32")]

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use rexie::{Rexie, TransactionMode};
use shore_base::Uuid;
use shore_log::storage::{FileEntry, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_log::suite::{CaseStep, cases, check};
use shore_wasm_storage::store::{IndexedStore, OpenError};
use wasm_bindgen_test::{wasm_bindgen_test, wasm_bindgen_test_configure};

wasm_bindgen_test_configure!(run_in_dedicated_worker);

#[wasm_bindgen_test]
async fn the_store_passes_the_suite() {
    for case in cases() {
        let name = fresh_name();
        let mut store = open(&name).await;
        for step in &case.steps {
            match step {
                CaseStep::Call { call, expected } => {
                    let replies = store.execute(vec![call.clone()]).await;
                    assert_eq!(check(&case, call, expected, &replies[0]), Ok(()));
                }
                CaseStep::Reopen => {
                    store.close();
                    store = open(&name).await;
                }
            }
        }
        store.close();
        IndexedStore::delete(&name).await.expect("a closed store can be deleted");
    }
}

#[wasm_bindgen_test]
async fn calls_complete_in_order_and_a_load_sees_earlier_stores() {
    let store = open(&fresh_name()).await;
    let replies =
        store.execute(vec![append(1, 0, "one"), append(2, 3, "two"), load(3), append(4, 6, "three"), load(5)]).await;
    let formatted: Vec<_> = replies.iter().map(shore_log::suite::reply_text).collect();
    assert_eq!(formatted.len(), 5);
    assert_eq!(loaded(&replies[2]), "onetwo");
    assert_eq!(loaded(&replies[4]), "onetwothree");
}

#[wasm_bindgen_test]
async fn merging_small_appends_loses_nothing() {
    let name = fresh_name();
    let store = open(&name).await;
    let mut expected = String::new();
    for index in 0..300_u64 {
        let text = format!("{index};");
        let position = expected.len() as u64;
        expected.push_str(&text);
        let op = StoreOp::Append { file: "n1/log".into(), position, bytes: Bytes::from(text) };
        let replies = store.execute(vec![StoreCall::Store { token: Token(index), ops: vec![op] }]).await;
        assert_eq!(replies, [StoreReply::Stored { token: Token(index), result: Ok(()) }]);
    }
    assert_eq!(loaded(&store.execute(vec![load(1)]).await[0]), expected);
    store.close();
    let chunks = count_chunks(&name).await;
    assert!(chunks < 100, "{chunks} chunks are left of 300 appends");
    let store = open(&name).await;
    assert_eq!(loaded(&store.execute(vec![load(1)]).await[0]), expected);
}

#[wasm_bindgen_test]
async fn a_second_owner_is_refused_with_the_lock_holder() {
    let name = fresh_name();
    let first = IndexedStore::open(&name, Uuid([1; 16]), "https://example.com/orders").await.expect("opens");
    let Err(OpenError::Held(holder)) = IndexedStore::open(&name, Uuid::ZERO, "").await else { panic!("not held") };
    assert_eq!(holder.page.as_deref(), Some("https://example.com/orders"));
    assert!(holder.since_millis.is_some_and(|since| since > 1_700_000_000_000));
    first.close();
    assert_eq!(open(&name).await.cluster_id(), Uuid([1; 16]), "the store keeps its cluster id");
}

#[wasm_bindgen_test]
async fn an_owner_without_a_lock_cannot_write_after_another_has_opened_the_store() {
    let name = fresh_name();
    let store = open(&name).await;
    store.execute(vec![append(1, 0, "before")]).await;
    put_meta(&name, "epoch", 99).await;
    let replies = store.execute(vec![append(2, 6, "after")]).await;
    assert!(matches!(&replies[0], StoreReply::Stored { result: Err(StoreError::Failed(_)), .. }), "{replies:?}");
    assert_eq!(loaded(&store.execute(vec![load(3)]).await[0]), "before");
    // A note shares the fate of the files.
    let ops = vec![StoreOp::DeleteDirectory { directory: "n1".into() }];
    assert!(store.write_with_notes(ops, vec![("offsets", vec![1])]).await.is_err());
    assert_eq!(store.get_note("offsets").await, Ok(None));
}

#[wasm_bindgen_test]
async fn a_failed_append_does_not_affect_other_calls() {
    let store = open(&fresh_name()).await;
    let replies = store.execute(vec![append(1, 0, "a"), append(2, 9, "gap"), append(3, 1, "b")]).await;
    let results: Vec<_> =
        replies.iter().map(|reply| matches!(reply, StoreReply::Stored { result: Ok(()), .. })).collect();
    assert_eq!(results, [true, false, true]);
    assert_eq!(loaded(&store.execute(vec![load(4)]).await[0]), "ab");
}

#[wasm_bindgen_test]
async fn a_newer_store_is_refused_and_can_be_exported() {
    let name = fresh_name();
    let store = open(&name).await;
    store.execute(vec![append(1, 0, "precious")]).await;
    store.close();
    put_meta(&name, "format", 99).await;
    let error = IndexedStore::open(&name, Uuid::ZERO, "").await.err().expect("refused");
    assert_eq!(error, OpenError::Newer { found: 99 });
    assert!(error.to_string().contains("newer version"), "{error}");
    let (cluster_id, files) = IndexedStore::export(&name).await.expect("exported");
    assert_eq!(cluster_id, Some(Uuid::ZERO));
    assert_eq!(files, BTreeMap::from([("n1/log".to_owned(), b"precious".to_vec())]));
}

#[wasm_bindgen_test]
async fn notes_survive_a_reopening_and_are_not_files() {
    let name = fresh_name();
    let store = open(&name).await;
    assert_eq!(store.get_note("clients").await, Ok(None));
    store.write_with_notes(Vec::new(), vec![("clients", b"two of them".to_vec())]).await.unwrap();
    store.close();
    let store = open(&name).await;
    assert_eq!(store.get_note("clients").await, Ok(Some(b"two of them".to_vec())));
    let list = StoreCall::List { token: Token(1), directory: "n1".into() };
    let listed = store.execute(vec![list]).await;
    assert_eq!(listed, [StoreReply::Listed { token: Token(1), result: Ok(Vec::<FileEntry>::new()) }]);
}

async fn open(name: &str) -> IndexedStore {
    IndexedStore::open(name, Uuid::ZERO, "").await.expect("opens")
}

async fn put_meta(name: &str, key: &str, value: u32) {
    let raw = Rexie::builder(name).version(1).build().await.unwrap();
    let transaction = raw.transaction(&["meta"], TransactionMode::ReadWrite).unwrap();
    transaction.store("meta").unwrap().put(&value.into(), Some(&key.into())).await.unwrap();
    transaction.done().await.unwrap();
    raw.close();
}

fn fresh_name() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("test {} {}", js_sys::Date::now(), NEXT.fetch_add(1, Ordering::Relaxed))
}

fn append(token: u64, position: u64, text: &'static str) -> StoreCall {
    let op = StoreOp::Append { file: "n1/log".into(), position, bytes: Bytes::from_static(text.as_bytes()) };
    StoreCall::Store { token: Token(token), ops: vec![op] }
}

fn load(token: u64) -> StoreCall {
    let whole = ReadRange { file: "n1/log".into(), position: 0, len: u64::MAX };
    StoreCall::Load { token: Token(token), reads: vec![whole] }
}

fn loaded(reply: &StoreReply) -> String {
    match reply {
        StoreReply::Loaded { result: Ok(parts), .. } => String::from_utf8(parts.concat()).unwrap(),
        other => panic!("not loaded: {other:?}"),
    }
}

async fn count_chunks(name: &str) -> u32 {
    let raw = Rexie::builder(name).version(1).build().await.unwrap();
    let transaction = raw.transaction(&["chunks"], TransactionMode::ReadOnly).unwrap();
    let count = transaction.store("chunks").unwrap().count(None).await.unwrap();
    raw.close();
    count
}
