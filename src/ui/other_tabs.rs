//! Lets one tab take over the stored cluster from another.

use gloo::events::EventListener;
use wasm_bindgen::prelude::*;
use web_sys::{EventTarget, MessageEvent};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TabMessage {
    /// A tab asks the owner to stop the cluster.
    TakeOver,
    /// The owner has ended its worker.
    Released,
}

impl TabMessage {
    const fn text(self) -> &'static str {
        match self {
            Self::TakeOver => "take over",
            Self::Released => "released",
        }
    }
}

pub struct OtherTabs {
    channel: BroadcastChannel,
    _listener: EventListener,
}

impl OtherTabs {
    /// Listens for messages from other tabs. `None` if the browser has no `BroadcastChannel`.
    pub fn listen(store: &str, on_message: impl Fn(TabMessage) + 'static) -> Option<Self> {
        let channel = BroadcastChannel::new(store).ok()?;
        let listener = EventListener::new(&channel, "message", move |event| {
            let text = event.unchecked_ref::<MessageEvent>().data().as_string();
            let mut messages = [TabMessage::TakeOver, TabMessage::Released].into_iter();
            if let Some(message) = messages.find(|message| text.as_deref() == Some(message.text())) {
                on_message(message);
            }
        });
        Some(Self { channel, _listener: listener })
    }

    pub fn send(&self, message: TabMessage) {
        self.channel.post_message(message.text());
    }
}

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(extends = EventTarget)]
    type BroadcastChannel;

    #[wasm_bindgen(constructor, catch)]
    fn new(name: &str) -> Result<BroadcastChannel, JsValue>;

    #[wasm_bindgen(method, js_name = postMessage)]
    fn post_message(this: &BroadcastChannel, message: &str);
}
