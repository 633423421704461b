//! Inputs and outputs of a client.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::ConnId;
use shore_wire::frame::Frame;

use crate::config::TlsConfig;

/// An event that the owner passes to a client.
#[derive(Clone, Debug)]
pub enum Input {
    /// A connection that the client dialled is open.
    Connected { conn: ConnId },
    /// A complete response, without its length prefix.
    Response { conn: ConnId, frame: Bytes },
    /// A connection was refused or has closed.
    Closed { conn: ConnId },
    /// The TLS handshake of a connection has failed, and the owner has closed it. No [`Input::Closed`] follows.
    Refused { conn: ConnId, reason: String },
    /// Time has passed, and `next_wake` may be due.
    Wake,
}

/// What the owner has to do for a client. The client numbers its connections, starting at 1, and never reuses a number.
#[derive(Clone, Debug)]
pub enum Output<E> {
    /// Open a connection, and reply with [`Input::Connected`], [`Input::Closed`] or [`Input::Refused`].
    Dial { conn: ConnId, host: String, port: u16, tls: Option<Arc<TlsConfig>> },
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
            Self::Dial { conn, host, port, tls } => Err(Output::Dial { conn, host, port, tls }),
            Self::Send { conn, frame } => Err(Output::Send { conn, frame }),
            Self::Disconnect { conn } => Err(Output::Disconnect { conn }),
            Self::Event(event) => Ok(event),
        }
    }
}
