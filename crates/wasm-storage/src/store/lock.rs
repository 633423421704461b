//! One owner per store: a Web Lock named after the store. The browser releases it when its holder's page ends,
//! even if the page crashed.

use js_sys::{Function, Object, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{AbortSignal, DomException};

#[wasm_bindgen]
extern "C" {
    type LockManager;

    #[wasm_bindgen(method, catch)]
    fn request(this: &LockManager, name: &str, options: &Object, granted: &JsValue) -> Result<Promise, JsValue>;
}

/// Released when dropped.
pub struct StoreLock {
    release: Function,
}

/// After a reload or a reset, the old page may not have ended yet.
const MAX_WAIT_MILLIS: u32 = 1_000;

impl StoreLock {
    /// `None` if another owner holds the lock beyond the timeout. Some pages have no Web Locks (old web views,
    /// opaque origins). They always get the lock, and the store's epoch alone keeps a second writer out.
    pub async fn take(store: &str) -> Result<Option<Self>, JsValue> {
        let mut release = Function::default();
        let released = Promise::new(&mut |resolve, _| release = resolve);
        let Some(locks) = lock_manager() else { return Ok(Some(Self { release })) };
        let options = Object::new();
        Reflect::set(&options, &"signal".into(), &AbortSignal::timeout_with_u32(MAX_WAIT_MILLIS))?;

        let mut requested = Ok(());
        let granted = Promise::new(&mut |resolve, reject| {
            let released = released.clone();
            // The browser holds the lock until the promise that this callback returns has settled.
            let on_grant = Closure::once_into_js(move || -> JsValue {
                let _ = resolve.call0(&JsValue::NULL);
                released.into()
            });
            requested = locks.request(&lock_name(store), &options, &on_grant).and_then(|request| {
                let catch: Function = Reflect::get(&request, &"catch".into())?.dyn_into()?;
                catch.call1(&request, &reject).map(drop)
            });
        });
        requested?;
        match JsFuture::from(granted).await {
            Err(error) if is_timeout(&error) => Ok(None),
            // Any other rejection counts as a page without Web Locks.
            Ok(_) | Err(_) => Ok(Some(Self { release })),
        }
    }
}

fn is_timeout(error: &JsValue) -> bool {
    error.dyn_ref::<DomException>().is_some_and(|exception| exception.name() == "TimeoutError")
}

impl Drop for StoreLock {
    fn drop(&mut self) {
        let _ = self.release.call0(&JsValue::NULL);
    }
}

/// The name contains no version, because two versions that open the same store must exclude each other.
fn lock_name(store: &str) -> String {
    format!("kafka-shore store {store}")
}

fn lock_manager() -> Option<LockManager> {
    let navigator = Reflect::get(&js_sys::global(), &"navigator".into()).ok()?;
    let locks = Reflect::get(&navigator, &"locks".into()).ok()?;
    locks.is_object().then(|| locks.unchecked_into())
}
