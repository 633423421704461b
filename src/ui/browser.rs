//! Small helpers around browser APIs.

use gloo::events::EventListener;
use gloo::file::futures::read_as_bytes;
use gloo::file::{Blob, ObjectUrl};
use gloo::utils::{document, document_element, window};
use js_sys::{Array, Function, Object, Reflect};
use serde::Serialize;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{
    Element, HtmlAnchorElement, HtmlElement, HtmlInputElement, ScrollIntoViewOptions, ScrollLogicalPosition, Storage,
};
use yew::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// Removes the static content of the HTML file. Defined in `www/loading.js`.
    #[wasm_bindgen(js_name = finishLoading)]
    pub fn finish_loading();
}

pub fn to_js(value: &impl Serialize) -> JsValue {
    serde_wasm_bindgen::to_value(value).expect("plain data can always be converted")
}

/// As in `scripts/static-pages.mjs`.
pub fn set_title(title: &str) {
    document().set_title(&format!("{title} \u{b7} kafka-shore"));
}

/// Monotonic time since the page began to load, not Unix time.
pub fn now_millis() -> f64 {
    window().performance().map_or(0.0, |performance| performance.now())
}

/// Reads a time in UTC such as `2026-01-01 12:30`, as milliseconds since 1970.
pub fn parse_time(text: &str) -> Option<i64> {
    let time = text.trim().trim_end_matches("UTC").trim_end_matches('Z').trim().replacen(' ', "T", 1);
    let time = if time.contains('T') { time } else { format!("{time}T00:00") };
    Some(js_sys::Date::parse(&format!("{time}Z"))).filter(|millis| !millis.is_nan()).map(|millis| millis as i64)
}

pub fn prefers_reduced_motion() -> bool {
    matches_media("(prefers-reduced-motion: reduce)")
}

/// Whether the style sheets use their layout for phones.
pub fn is_narrow() -> bool {
    matches_media("(width < 640px)")
}

fn matches_media(query: &str) -> bool {
    window().match_media(query).ok().flatten().is_some_and(|list| list.matches())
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
    let clipboard = window().navigator().clipboard();
    // Only localhost and HTTPS pages have a clipboard.
    !clipboard.is_undefined() && JsFuture::from(clipboard.write_text(text)).await.is_ok()
}

/// Tells the visitor the result of [`copy_to_clipboard`].
pub fn copy_status(is_copied: bool) -> &'static str {
    if is_copied { "Copied" } else { "Clipboard access was denied. Select the text and copy it." }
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

/// Returns `None` if the browser blocks local storage, or in an embedded page, which must not touch it.
/// `gloo::storage` does not fit: it throws if storage is blocked, and stores JSON, while `www/theme.js` reads a string.
fn local_storage() -> Option<Storage> {
    if is_embedded() { None } else { window().local_storage().ok().flatten() }
}

pub fn session_storage() -> Option<Storage> {
    if is_embedded() { None } else { window().session_storage().ok().flatten() }
}

pub fn load(key: &str) -> Option<String> {
    local_storage()?.get_item(key).ok()?
}

/// Stores a value, or removes it. Does nothing if the storage is blocked or full.
pub fn store(key: &str, value: Option<&str>) {
    if let Some(storage) = local_storage() {
        let _ = value.map_or_else(|| storage.remove_item(key), |value| storage.set_item(key, value));
    }
}

/// Whether the URL has `?embed`. `www/theme.js` sets the class.
pub fn is_embedded() -> bool {
    document_element().class_list().contains("embedded")
}

/// Whether `docs/` was built beside the page.
pub fn has_documentation() -> bool {
    document_element().has_attribute("data-docs")
}

/// The address of the project's source code, if the build knows it.
pub fn repository_url() -> Option<String> {
    document_element().get_attribute("data-repository")
}

/// Encodes bytes in URL-safe base64.
pub fn to_base64(bytes: &[u8]) -> String {
    let text = window().btoa(&bytes.iter().copied().map(char::from).collect::<String>()).unwrap_or_default();
    text.replace('+', "-").replace('/', "_").replace('=', "")
}

/// Returns the first bytes of a text that was cut anywhere, and no bytes for a malformed one.
pub fn from_base64(text: &str) -> Vec<u8> {
    // A single character after the last group of four is not a whole byte, and `atob` would reject it.
    let whole_length = text.len() - usize::from(text.len() % 4 == 1);
    let text = text.get(..whole_length).unwrap_or_default();
    let text = window().atob(&text.replace('-', "+").replace('_', "/")).unwrap_or_default();
    text.chars().map(|byte| byte as u8).collect()
}

/// Reads the file that the visitor has chosen in an `<input type="file">`.
pub fn on_file_chosen(then: impl Fn(Vec<u8>) + Clone + 'static) -> Callback<Event> {
    Callback::from(move |event: Event| {
        let input: HtmlInputElement = event.target_unchecked_into();
        let file = input.files().and_then(|files| files.get(0));
        let then = then.clone();
        // Otherwise choosing the same file again would fire no event.
        input.set_value("");
        wasm_bindgen_futures::spawn_local(async move {
            if let Some(file) = file {
                then(read_as_bytes(&file.into()).await.unwrap_or_default());
            }
        });
    })
}

pub fn query_all(within: &Element, selector: &str) -> Vec<HtmlElement> {
    let found = within.query_selector_all(selector).ok();
    let element = |index| found.as_ref()?.item(index)?.dyn_into::<HtmlElement>().ok();
    (0..found.as_ref().map_or(0, |found| found.length())).filter_map(element).collect()
}

/// Scrolls as little as possible to make an element visible.
pub fn reveal(element: &HtmlElement) {
    let options = ScrollIntoViewOptions::new();
    options.set_block(ScrollLogicalPosition::Nearest);
    element.scroll_into_view_with_scroll_into_view_options(&options);
}

pub fn reveal_all(selector: &str) {
    for element in &query_all(&document_element(), selector) {
        reveal(element);
    }
}

const THEME_KEY: &str = "kafka-shore theme";
const PREFERS_DARK: &str = "(prefers-color-scheme: dark)";

/// Applies and saves the theme, `light` or `dark`. Without a choice the page follows the system.
pub fn set_theme(theme: &str) {
    let _ = document_element().set_attribute("data-theme", theme);
    store(THEME_KEY, Some(theme));
}

pub fn is_dark() -> bool {
    match document_element().get_attribute("data-theme").as_deref() {
        Some("dark") => true,
        Some("light") => false,
        _ => matches_media(PREFERS_DARK),
    }
}

/// Calls back when the system switches between light and dark, until the listener is dropped.
pub fn on_system_theme_change(callback: impl Fn() + 'static) -> Option<EventListener> {
    let query = window().match_media(PREFERS_DARK).ok()??;
    Some(EventListener::new(&query, "change", move |_| callback()))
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
