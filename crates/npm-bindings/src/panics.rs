//! A panic ends in a WebAssembly trap, which has no message. The message is kept here for TypeScript.

use std::panic;
use std::sync::{Mutex, Once};

use wasm_bindgen::prelude::*;

static LAST_MESSAGE: Mutex<Option<String>> = Mutex::new(None);
static HOOK: Once = Once::new();

pub fn install_hook() {
    HOOK.call_once(|| {
        panic::set_hook(Box::new(|info| {
            if let Ok(mut last) = LAST_MESSAGE.lock() {
                *last = Some(info.to_string());
            }
        }));
    });
}

/// The message of the last panic.
#[wasm_bindgen(js_name = takePanicMessage)]
pub fn take_panic_message() -> Option<String> {
    LAST_MESSAGE.lock().ok()?.take()
}
