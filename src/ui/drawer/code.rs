//! The place of the Code tab. Its inside is in `code/`, and `www/code_loader.js` loads it when it is first shown.

use wasm_bindgen::prelude::*;
use web_sys::{Element, Worker};
use yew::prelude::*;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = codeTab)]
    fn show(place: Option<Element>, lesson: &str, samples: &str);

    /// Names the worker whose cluster the programs use. The programs of the last one stop.
    #[wasm_bindgen(js_namespace = codeTab, js_name = setCluster)]
    pub fn set_cluster(worker: Option<&Worker>);
}

/// Fills the element with the Code tab while `is_shown`. `lesson` is empty outside of lessons.
#[hook]
pub fn use_code_tab(is_shown: bool, lesson: AttrValue) -> NodeRef {
    let place = use_node_ref();
    use_effect_with(is_shown, {
        let place = place.clone();
        move |&is_shown| {
            if is_shown {
                show(place.cast(), &lesson, shore_lesson::programs(&lesson));
            }
        }
    });
    place
}
