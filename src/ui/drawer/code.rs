//! The container of the Code tab. Its content is in `code/`, and `www/code_loader.js` loads it on first use.

use wasm_bindgen::prelude::*;
use web_sys::{Element, Worker};
use yew::prelude::*;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = codeTab)]
    fn show(container: Option<Element>, lesson: &str, samples: &str);

    /// Sets the worker whose cluster the programs connect to. Programs connected to the previous worker stop.
    #[wasm_bindgen(js_namespace = codeTab, js_name = setCluster)]
    pub fn set_cluster(worker: Option<&Worker>);
}

/// Fills the element with the Code tab while `is_shown`. `lesson` is empty outside of lessons.
#[hook]
pub fn use_code_tab(is_shown: bool, lesson: AttrValue) -> NodeRef {
    let container = use_node_ref();
    use_effect_with(is_shown, {
        let container = container.clone();
        move |&is_shown| {
            if is_shown {
                show(container.cast(), &lesson, shore_lesson::programs(&lesson));
            }
        }
    });
    container
}
