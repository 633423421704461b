//! Captures what only a [live ledger](shore_ledger::live) knows. Its world has real clients, which are no actors.

pub(super) mod clients;
pub(super) mod groups;
pub(super) mod records;

use std::rc::Rc;

use crate::text;

/// Clients choose their ids, and so the names on the page.
const MAX_NAME_BYTES: usize = 120;

/// A text of a client, as the page may show it.
pub fn shown(name: &str) -> Rc<str> {
    text::escape(name.as_bytes(), MAX_NAME_BYTES).into()
}
