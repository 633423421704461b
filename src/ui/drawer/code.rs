//! The container of the Code tab. Its content is in `code/`, and `www/code_loader.js` loads it on first use.

use std::rc::Rc;

use js_sys::Array;
use shore_lesson::LessonText;
use wasm_bindgen::prelude::*;
use web_sys::{Element, Worker};
use yew::prelude::*;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = codeTab)]
    fn show(container: Option<Element>, lesson: &str, programs: Array);

    /// Gives a lesson its original programs again.
    #[wasm_bindgen(js_namespace = codeTab, js_name = reset)]
    pub fn reset_programs(lesson: &str);

    /// Sets the worker whose cluster the programs connect to. Programs connected to the previous worker stop.
    #[wasm_bindgen(js_namespace = codeTab, js_name = setCluster)]
    pub fn set_cluster(worker: Option<&Worker>);
}

/// Fills the element with the Code tab while `is_shown`. A lesson has its own programs, under its name.
#[hook]
pub fn use_code_tab(is_shown: bool, lesson: Option<(AttrValue, Rc<LessonText>)>) -> NodeRef {
    let container = use_node_ref();
    use_effect_with(is_shown, {
        let container = container.clone();
        move |&is_shown| {
            if is_shown {
                let (name, text) = lesson.unwrap_or_default();
                let samples = text.header.samples.iter().map(|name| Array::of1(&name.into()));
                let own = text.programs.iter().map(|(name, source)| Array::of2(&name.into(), &source.into()));
                show(container.cast(), &name, samples.chain(own).collect());
            }
        }
    });
    container
}
