//! Defers page updates while a pointer button is down. Lists and partitions move many times a second, and the browser
//! fires no click if a press ends on another element than it began on.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;

use gloo::events::EventListener;
use gloo::timers::callback::Timeout;
use gloo::utils::window;
use shore_page_model::state::Msg;

use super::browser;

/// A longer press is a text selection or a drag, so it no longer delays messages.
const MAX_CLICK_MILLIS: f64 = 600.0;
const RETRY_MILLIS: u32 = 15;

/// Delivers messages in order, and delays them during a click. Delivery happens at the start of an animation frame,
/// which leaves the whole frame for rendering.
pub fn defer_during_clicks(deliver: impl Fn(Msg) + 'static) -> impl Fn(Msg) {
    let queue = Rc::new(Queue { deliver, pressed_since: Cell::new(None), messages: RefCell::default() });
    for (event, is_down) in [("pointerdown", true), ("pointerup", false), ("pointercancel", false)] {
        let queue = queue.clone();
        let on_event = move |_: &web_sys::Event| queue.pressed_since.set(is_down.then(browser::now_millis));
        EventListener::new(&window(), event, on_event).forget();
    }
    move |message| {
        queue.messages.borrow_mut().push_back(message);
        if queue.messages.borrow().len() == 1 {
            let queue = queue.clone();
            browser::on_next_frame(move |_| deliver_messages(queue));
        }
    }
}

struct Queue<Deliver> {
    deliver: Deliver,
    /// When the pointer button went down, if it is down.
    pressed_since: Cell<Option<f64>>,
    messages: RefCell<VecDeque<Msg>>,
}

fn deliver_messages<Deliver: Fn(Msg) + 'static>(queue: Rc<Queue<Deliver>>) {
    if queue.pressed_since.get().is_some_and(|since| browser::now_millis() - since < MAX_CLICK_MILLIS) {
        Timeout::new(RETRY_MILLIS, move || deliver_messages(queue)).forget();
        return;
    }
    loop {
        let next = queue.messages.borrow_mut().pop_front();
        let Some(message) = next else { return };
        (queue.deliver)(message);
    }
}
