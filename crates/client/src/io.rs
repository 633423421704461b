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
    /// Open a connection, and reply with [`Input::Connected`] or [`Input::Closed`].
    Dial { conn: ConnId, host: String, port: u16 },
    /// Write a request to an open connection.
    Send { conn: ConnId, frame: Frame },
    /// Close the connection; no [`Input::Closed`] follows.
    Disconnect { conn: ConnId },
    /// Pass this event to the application.
    Event(E),
}

impl<E> Output<E> {
    /// Converts an event, and passes other outputs through.
    pub fn map_event<F>(self, convert: impl FnOnce(E) -> F) -> Output<F> {
        self.split_event().map_or_else(|other| other, |event| Output::Event(convert(event)))
    }

    /// Returns the event, or else the unchanged output.
    pub fn split_event<F>(self) -> Result<E, Output<F>> {
        match self {
            Self::Dial { conn, host, port } => Err(Output::Dial { conn, host, port }),
            Self::Send { conn, frame } => Err(Output::Send { conn, frame }),
            Self::Disconnect { conn } => Err(Output::Disconnect { conn }),
            Self::Event(event) => Ok(event),
        }
    }
}
