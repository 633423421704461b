//! Converts between our UUID type and that of the generated messages.

use shore_base::Uuid;

use crate::messages;

/// For a field of a message.
#[inline]
pub fn to_wire(id: Uuid) -> messages::Uuid {
    messages::Uuid::from_bytes(id.0)
}

/// The inverse of [`to_wire`].
#[inline]
pub fn from_wire(id: messages::Uuid) -> Uuid {
    Uuid(id.to_bytes())
}
