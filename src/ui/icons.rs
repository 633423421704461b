//! Icons, drawn as strokes in the colour of the text around them.

use yew::prelude::*;

/// Draws one of the SVG paths below.
pub fn icon(path: &'static str) -> Html {
    html! { <svg viewBox="0 0 24 24" width="16" height="16" aria-hidden="true"><path d={path} /></svg> }
}

/// Three waves.
pub fn logo() -> Html {
    let wave = |y: u32| format!("M2 {y}c3-3 5-3 7 0s4 3 6 0 4-3 7 0");
    html! {
        <svg viewBox="0 0 24 24" width="22" height="22" aria-hidden="true">
            <path d={[wave(8), wave(13), wave(18)].concat()} />
        </svg>
    }
}

pub const ARCHIVE: &str = "M4 5h16v4H4zM6 9v10h12V9M10 13h4";
pub const BIN: &str = "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13";
pub const BROKER: &str = "M4 5h16v6H4zM4 13h16v6H4zM7 8h1M7 16h1";
pub const CHECK: &str = "M5 12.5l4.5 4.5L19 7.5";
pub const CHEVRON_DOWN: &str = "M6 9l6 6 6-6";
pub const CHEVRON_LEFT: &str = "M15 6l-6 6 6 6";
pub const CHEVRON_RIGHT: &str = "M9 6l6 6-6 6";
pub const CHEVRON_UP: &str = "M6 15l6-6 6 6";
pub const CIRCLE: &str = "M12 7a5 5 0 1 0 0 10 5 5 0 0 0 0-10z";
pub const CLOSE: &str = "M6 6l12 12M18 6L6 18";
pub const CODE: &str = "M9 7l-5 5 5 5M15 7l5 5-5 5";
pub const CONSUMER: &str = "M13 7h8v10h-8zM2 12h8M7 9l3 3-3 3";
pub const COPY: &str = "M9 9h11v11H9zM5 15H4V4h11v1";
pub const DISK: &str = "M4 7c0-4 16-4 16 0v10c0 4-16 4-16 0zM4 7c0 4 16 4 16 0";
pub const EDIT: &str = "M4 20l1-5L16 4l4 4L9 19zM13.5 6.5l4 4";
pub const FOLDER: &str = "M3 6h6l2 2h10v11H3z";
pub const FORK: &str = "M6 4v16M6 14c0-5 12-3 12-10M15 7l3-3 3 3";
pub const HELP: &str =
    "M9.2 9a3 3 0 1 1 4.2 3.2c-.9.5-1.4 1-1.4 2M12 17.5v.01M21.5 12a9.5 9.5 0 1 1-19 0 9.5 9.5 0 0 1 19 0";
pub const IMPORT: &str = "M12 3v12M7.5 10.5L12 15l4.5-4.5M5 12v8h14v-8";
pub const INFO: &str = "M12 11v6M12 7.5v.01M21.5 12a9.5 9.5 0 1 1-19 0 9.5 9.5 0 0 1 19 0";
pub const ISOLATE: &str = "M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16zM6.500 6.500l11 11";
pub const LINKS: &str = "M9 15l6-6M10.5 6.5l2-2a4.2 4.2 0 0 1 6 6l-2 2M13.5 17.5l-2 2a4.2 4.2 0 0 1-6-6l2-2";
pub const LOCK: &str = "M6 11h12v9H6zM8.500 11V8a3.500 3.500 0 0 1 7 0v3";
pub const LOSS: &str = "M8 3h8l5 5v8l-5 5H8l-5-5V8zM9 9l6 6M15 9l-6 6";
pub const MINUS: &str = "M5 12h14";
pub const MOON: &str = "M20 14.5A8.5 8.5 0 0 1 9.5 4a8.5 8.5 0 1 0 10.5 10.5z";
pub const PASTE: &str = "M8 5H5v16h14V5h-3M8 3h8v4H8zM9 12h6M9 16h4";
pub const PAUSE: &str = "M8 5v14M16 5v14";
pub const PICTURE: &str = "M4 5h16v14H4zM4 16l5-5 4 4 2-2 5 4";
pub const PIN: &str = "M9 4h6v6l3 4H6l3-4zM12 14v7";
pub const PLAY: &str = "M7 5l11 7-11 7z";
pub const PLUS: &str = "M12 5v14M5 12h14";
pub const PRESENT: &str = "M3 4h18v12H3zM12 16v4M8 20h8";
pub const PROCESSOR: &str = "M8 8h8v8H8zM2 12h6M16 12h6";
pub const PRODUCER: &str = "M3 7h8v10H3zM14 12h8M19 9l3 3-3 3";
pub const RECORD: &str = "M7 5h10v14H7zM7 9h10";
pub const RUN_UNTIL: &str = "M4 5l7 7-7 7zM12 5l7 7-7 7zM21 5v14";
pub const SHARE: &str = "M12 15V3M7.500 7.500L12 3l4.500 4.500M5 12v8h14v-8";
pub const SLIDERS: &str = "M4 8h16M4 16h16M9 5v6M15 13v6";
pub const SPLIT: &str = "M4 5h16v14H4zM12 5v14";
pub const SPREAD: &str = "M3 12h18M9 12c4 0 2-7 12-7M9 12c4 0 2 7 12 7";
pub const STEP: &str = "M6 5l8 7-8 7zM18 5v14";
pub const STEP_BACK: &str = "M18 5l-8 7 8 7zM6 5v14";
pub const STORAGE: &str = "M4 7c0-4 16-4 16 0v10c0 4-16 4-16 0zM4 7c0 4 16 4 16 0M4 12c0 4 16 4 16 0";
pub const SUN: &str = "M12 4V2M12 22v-2M4 12H2M22 12h-2M6.3 6.3L4.9 4.9M19.1 19.1l-1.4-1.4\
                       M6.3 17.7l-1.4 1.4M19.1 4.9l-1.4 1.4M16 12a4 4 0 1 1-8 0 4 4 0 0 1 8 0";
pub const TOPIC: &str = "M3 8h18v8H3zM9 8v8M15 8v8";
pub const UNDO: &str = "M9 5L4 10l5 5M4 10h11a5 5 0 0 1 0 10h-3";
pub const VIDEO: &str = "M3 7h12v10H3zM15 11l6-3v8l-6-3";
pub const WARNING: &str = "M12 3.5L22 20.5H2zM12 10v5M12 17.7v.01";
