//! The arrow keys in the Flow view.

use web_sys::{Element, HtmlElement};
use yew::prelude::*;

use crate::ui::browser::query_all;

/// Moves the focus to the nearest name, record or operator in the direction of the key.
pub fn move_focus(event: KeyboardEvent) {
    let (axis, sign) = match event.key().as_str() {
        "ArrowLeft" => (0, -1.0),
        "ArrowRight" => (0, 1.0),
        "ArrowUp" => (1, -1.0),
        "ArrowDown" => (1, 1.0),
        _ => return,
    };
    if let Some(next) = nearest(&event.target_unchecked_into(), axis, sign) {
        event.prevent_default();
        let _ = next.focus();
    }
}

fn nearest(from: &Element, axis: usize, sign: f64) -> Option<HtmlElement> {
    const SIDEWAYS_PENALTY: f64 = 3.0;
    let board = from.closest("button").ok()??.closest(".flow").ok()??;
    let start = from.get_bounding_client_rect();
    let distance = |button: &HtmlElement| {
        let area = button.get_bounding_client_rect();
        let is_clipped = area.top() >= button.parent_element()?.get_bounding_client_rect().bottom();
        let offset = [area.left() - start.left(), area.top() - start.top()];
        let ahead = sign * offset[axis];
        (ahead > 20.0 && !is_clipped).then(|| (ahead + SIDEWAYS_PENALTY * offset[1 - axis].abs()) as i64)
    };
    let candidates = query_all(&board, "button").into_iter().filter_map(|button| Some((distance(&button)?, button)));
    candidates.min_by_key(|(distance, _)| *distance).map(|(_, button)| button)
}
