//! Accepted connections until their TLS handshake is complete. The nodes do not know them yet.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use mio::{Interest, Token};
use shore_base::NodeId;
use shore_broker::ListenerId;

use super::{FIRST_HANDSHAKE, FIRST_LISTENER, Host};
use crate::stream::Stream;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Accepted {
    pub stream: Stream,
    pub peer: SocketAddr,
    pub listener: (NodeId, ListenerId),
    pub at: Instant,
}

impl Host<'_> {
    pub(super) fn begin_handshake(&mut self, mut accepted: Accepted) {
        self.handshake_count = (self.handshake_count + 1) % (FIRST_LISTENER - FIRST_HANDSHAKE);
        let token = Token(FIRST_HANDSHAKE + self.handshake_count);
        let interest = Interest::READABLE | Interest::WRITABLE;
        match self.resources.poll.registry().register(&mut accepted.stream.socket, token, interest) {
            Ok(()) => {
                self.handshakes.insert(token, accepted);
            }
            Err(error) => self.note_closed(accepted.peer, error.to_string()),
        }
    }

    pub(super) fn continue_handshake(&mut self, token: Token, now: Instant) {
        let Some(accepted) = self.handshakes.get_mut(&token) else { return };
        let result = accepted.stream.continue_handshake();
        if matches!(result, Ok(false)) {
            return;
        }
        let Some(mut accepted) = self.handshakes.remove(&token) else { return };
        let _ = self.resources.poll.registry().deregister(&mut accepted.stream.socket);
        match result {
            Ok(_) => self.open_connection(accepted, now),
            Err(error) if error.kind() == ErrorKind::InvalidData => self.note_closed(accepted.peer, error.to_string()),
            // Health checks connect and close.
            Err(_) => {}
        }
    }

    pub(super) fn close_slow_handshakes(&mut self, now: Instant) {
        let slow = self.handshakes.extract_if(|_, accepted| now.duration_since(accepted.at) > HANDSHAKE_TIMEOUT);
        let peers: Vec<SocketAddr> = slow.map(|(_, accepted)| accepted.peer).collect();
        for peer in peers {
            self.note_closed(peer, format!("no TLS handshake within {} s", HANDSHAKE_TIMEOUT.as_secs()));
        }
    }
}
