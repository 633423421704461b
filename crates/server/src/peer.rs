//! An outbound connection to a remote node.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};

use bytes::Bytes;
use mio::net::TcpStream;
use shore_wire::frame::Frame;

use crate::buffers::Buffers;
use crate::inbound::{Inbound, Progress, ReadError};
use crate::outbound::Outbound;
use crate::stream::Stream;
use crate::tls;

pub struct Peer {
    pub stream: Stream,
    inbound: Inbound,
    outbound: Outbound,
    is_open: bool,
}

/// The largest response that a node accepts. Other nodes have lower limits on what they send.
const MAX_RESPONSE_BYTES: usize = 1 << 30;

impl Peer {
    /// Starts a non-blocking connect.
    pub fn connect(host: &str, port: u16, tls: Option<&tls::Client>, buffers: &Buffers) -> io::Result<Self> {
        // `localhost` has two addresses, and many brokers listen only on IPv4.
        let address = (host, port).to_socket_addrs()?.min_by_key(SocketAddr::is_ipv6).ok_or(io::ErrorKind::NotFound)?;
        let socket = TcpStream::connect(address)?;
        let _ = socket.set_nodelay(true);
        let inbound = Inbound::new(MAX_RESPONSE_BYTES);
        let stream = Stream::new(socket, tls.map(|tls| tls.connect(host, buffers)).transpose()?);
        Ok(Self { stream, inbound, outbound: Outbound::default(), is_open: false })
    }

    /// Handles a socket event. Returns whether the connection has just been established, and an error if it has ended.
    /// TLS errors have the kind `InvalidData`.
    pub fn handle_event(&mut self, buffers: &Buffers, responses: &mut Vec<Bytes>) -> (bool, io::Result<()>) {
        match self.finish_connecting() {
            Ok(has_opened) if self.is_open => {
                // If the other side has closed the connection, its last bytes can tell why.
                let sent = self.send();
                (has_opened, self.receive(buffers, responses).and(sent))
            }
            result => (false, result.map(drop)),
        }
    }

    /// Continues the connect and the TLS handshake. Returns true once, when both are complete.
    fn finish_connecting(&mut self) -> io::Result<bool> {
        if self.is_open {
            return Ok(false);
        }
        if let Some(error) = self.stream.socket.take_error()? {
            return Err(error);
        }
        self.is_open = self.stream.socket.peer_addr().is_ok() && self.stream.continue_handshake()?;
        Ok(self.is_open)
    }

    pub fn send_frame(&mut self, frame: &Frame) -> io::Result<()> {
        self.outbound.push(frame.parts());
        self.send()
    }

    /// Sends as much as the socket accepts.
    fn send(&mut self) -> io::Result<()> {
        self.outbound.write(&mut self.stream).map(drop)
    }

    /// Reads the responses that have arrived.
    fn receive(&mut self, buffers: &Buffers, responses: &mut Vec<Bytes>) -> io::Result<()> {
        loop {
            let progress = self.inbound.read(&mut self.stream, buffers).map_err(|error| match error {
                ReadError::Io(error) => error,
                error => io::Error::other(error.to_string()),
            })?;
            responses.extend(std::iter::from_fn(|| self.inbound.take()));
            match progress {
                Progress::Some => {}
                Progress::Blocked => return Ok(()),
                Progress::End => return Err(io::ErrorKind::ConnectionAborted.into()),
            }
        }
    }

    pub fn close(self, buffers: &Buffers) {
        self.stream.close();
        self.inbound.release(buffers);
    }
}
