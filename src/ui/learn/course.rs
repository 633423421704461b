//! Loads the lessons when they are first needed, so that a first visit does not download them.

use std::cell::RefCell;
use std::rc::Rc;

use shore_lesson::Course;
use wasm_bindgen::prelude::*;
use yew::prelude::*;

thread_local! {
    static LOADED: RefCell<Option<Rc<Course>>> = const { RefCell::new(None) };
}

/// Starts loading once `is_needed` is true. Returns `None` until the course is loaded.
#[hook]
pub fn use_course(is_needed: bool) -> Option<Result<Rc<Course>, String>> {
    let course = use_state(|| LOADED.with_borrow(Clone::clone).map(Ok));
    use_effect_with(is_needed && course.is_none(), {
        let course = course.setter();
        move |&must_load| {
            if must_load {
                wasm_bindgen_futures::spawn_local(async move { course.set(Some(load().await)) });
            }
        }
    });
    (*course).clone()
}

async fn load() -> Result<Rc<Course>, String> {
    if let Some(course) = LOADED.with_borrow(Clone::clone) {
        return Ok(course);
    }
    let bundle = fetch_lessons().await.ok().and_then(|bundle| bundle.as_string());
    let bundle = bundle.ok_or("The lessons cannot be loaded. Check the connection, and reload the page.")?;
    // scripts/post-build.mjs writes each file as a form feed, its path, a newline and its text.
    let course = Rc::new(Course::parse(bundle.split('\x0c').filter_map(|file| file.split_once('\n')))?);
    LOADED.set(Some(course.clone()));
    Ok(course)
}

// Defined in www/assets.js.
#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_name = fetchLessons, catch)]
    async fn fetch_lessons() -> Result<JsValue, JsValue>;
}
