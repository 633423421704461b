//! Inputs and outputs of a client.

use bytes::Bytes;
use shore_base::ConnId;
use shore_wire::frame::Frame;

/// An event that the owner passes to a client.
#[derive(Clone, Debug)]
pub enum Input {
    /// A connection that the client dialled is open.
    Connected { conn: ConnId },
    /// A complete response, without its length prefix.
    Response { conn: ConnId, frame: Bytes },
    /// A connection was refused or has closed.
    Closed { conn: ConnId },
    /// Time has passed, and `next_wake` may be due.
    Wake,
}

/// What the owner has to do for a client. The client numbers its connections, starting at 1, and never reuses a number.
#[derive(Clone, Debug)]
pub enum Output<E> {
    Dial {
        conn: ConnId,
        host: String,
        port: u16,
    },
    Send {
        conn: ConnId,
        frame: Frame,
    },
    /// Close the connection; no [`Input::Closed`] follows.
    Disconnect {
        conn: ConnId,
    },
    Event(E),
}
