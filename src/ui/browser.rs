//! Small helpers around browser APIs.

use gloo::file::{Blob, ObjectUrl};
use gloo::utils::{document, document_element, window};
use js_sys::{Array, Function, Object, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{Element, HtmlAnchorElement, HtmlElement, Storage};
use yew::NodeRef;

pub fn now_millis() -> f64 {
    window().performance().map_or(0.0, |performance| performance.now())
}

pub fn prefers_reduced_motion() -> bool {
    window().match_media("(prefers-reduced-motion: reduce)").ok().flatten().is_some_and(|query| query.matches())
}

/// Animates an element from a CSS transform to its normal position, unless the visitor prefers reduced motion.
pub fn slide(element: &Element, from: &str, millis: f64) {
    if prefers_reduced_motion() {
        return;
    }
    let frame = |transform: &str| {
        let frame = Object::new();
        let _ = Reflect::set(&frame, &"transform".into(), &transform.into());
        frame
    };
    let options = Object::new();
    let _ = Reflect::set(&options, &"duration".into(), &millis.into());
    let _ = Reflect::set(&options, &"easing".into(), &"cubic-bezier(.2,.7,.2,1)".into());
    let frames = Array::of2(&frame(from), &frame("none"));
    if let Ok(animate) = Reflect::get(element, &"animate".into()).and_then(JsCast::dyn_into::<Function>) {
        let _ = animate.call2(element, &frames, &options);
    }
}

pub fn focus(node: &NodeRef) {
    if let Some(element) = node.cast::<HtmlElement>() {
        let _ = element.focus();
    }
}

/// The focused element, and whether it matches `:focus-visible`, which means that the visitor uses the keyboard.
pub fn focused() -> Option<(HtmlElement, bool)> {
    let element = document().active_element()?.dyn_into::<HtmlElement>().ok()?;
    let is_focus_visible = element.matches(":focus-visible").unwrap_or(false);
    Some((element, is_focus_visible))
}

/// Downloads bytes as a file.
pub fn download(name: &str, bytes: &[u8]) {
    let url = ObjectUrl::from(Blob::new(bytes));
    let Ok(link) = document().create_element("a") else { return };
    let link: HtmlAnchorElement = link.unchecked_into();
    link.set_href(&url);
    link.set_download(name);
    link.click();
}

/// Copies a string to the clipboard. Returns `false` if clipboard access was denied.
pub async fn copy_to_clipboard(text: &str) -> bool {
    JsFuture::from(window().navigator().clipboard().write_text(text)).await.is_ok()
}

/// The bytes that this site uses, its quota, and whether the browser keeps the data when disk space is low.
pub async fn storage_estimate() -> Option<(u64, u64, bool)> {
    let storage = window().navigator().storage();
    let estimate = JsFuture::from(storage.estimate().ok()?).await.ok()?;
    let number = |key: &str| Reflect::get(&estimate, &key.into()).ok().and_then(|value| value.as_f64()).unwrap_or(0.0);
    let persisted = JsFuture::from(storage.persisted().ok()?).await.ok()?;
    Some((number("usage") as u64, number("quota") as u64, persisted.is_truthy()))
}

/// Requests persistent storage, which the browser does not evict. Returns whether it was granted.
pub async fn persist() -> bool {
    let Ok(promise) = window().navigator().storage().persist() else { return false };
    JsFuture::from(promise).await.is_ok_and(|granted| granted.is_truthy())
}

/// Returns `None` if the browser blocks local storage. `gloo::storage` would throw in that case, and it stores JSON,
/// while `www/theme.js` reads a plain string.
pub fn local_storage() -> Option<Storage> {
    window().local_storage().ok().flatten()
}

const THEME_KEY: &str = "kafka-shore theme";

/// Applies and saves the theme, `light` or `dark`. Without a choice the page follows the system.
pub fn set_theme(theme: &str) {
    let _ = document_element().set_attribute("data-theme", theme);
    if let Some(storage) = local_storage() {
        let _ = storage.set_item(THEME_KEY, theme);
    }
}

pub fn is_dark() -> bool {
    match document_element().get_attribute("data-theme").as_deref() {
        Some("dark") => true,
        Some("light") => false,
        _ => window().match_media("(prefers-color-scheme: dark)").ok().flatten().is_some_and(|query| query.matches()),
    }
}

/// Calls back after the next frame is drawn, with the milliseconds that the frame took.
pub fn after_next_frame(callback: impl FnOnce(f64) + 'static) {
    on_next_frame(move |start| on_next_frame(move |end| callback(end - start)));
}

/// Calls back at the start of the next frame, with its time.
pub fn on_next_frame(callback: impl FnOnce(f64) + 'static) {
    let callback = Closure::once_into_js(callback);
    let _ = window().request_animation_frame(callback.unchecked_ref());
}
