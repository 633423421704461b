//! Messages between the worker and the page, and timers.

use js_sys::{Array, ArrayBuffer, Uint8Array};
use shore_base::Duration;
use shore_page_model::protocol::{FromWorker, ToWorker};
use shore_view::message::{decode, encode};
use wasm_bindgen::prelude::*;
use web_sys::{DedicatedWorkerGlobalScope, MessageEvent, MessagePort};

pub fn scope() -> DedicatedWorkerGlobalScope {
    js_sys::global().unchecked_into()
}

/// Sends a message. Its buffer is transferred, not copied.
pub fn post(message: &FromWorker) {
    let bytes = Uint8Array::from(encode(message).as_slice());
    let buffer = bytes.buffer();
    let _ = scope().post_message_with_transfer(&buffer, &Array::of1(&buffer));
}

/// Calls `receive` with every message of the page, and `add_program` with the port of each program that starts.
pub fn listen(receive: impl Fn(ToWorker) + 'static, add_program: impl Fn(MessagePort) + 'static) {
    let on_message = Closure::<dyn Fn(MessageEvent)>::new(move |event: MessageEvent| {
        if let Ok(port) = event.data().dyn_into() {
            return add_program(port);
        }
        let Ok(buffer) = event.data().dyn_into::<ArrayBuffer>() else { return };
        if let Some(message) = decode(&Uint8Array::new(&buffer).to_vec()) {
            receive(message);
        }
    });
    scope().set_onmessage(Some(on_message.as_ref().unchecked_ref()));
    on_message.forget();
}

/// Calls `callback` after a delay.
pub fn after(delay: Duration, callback: impl FnOnce() + 'static) {
    let callback = Closure::once_into_js(callback);
    let millis = delay.as_micros().div_ceil(1_000) as i32;
    let _ = scope().set_timeout_with_callback_and_timeout_and_arguments_0(callback.unchecked_ref(), millis);
}
