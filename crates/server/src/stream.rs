//! A non-blocking TCP connection, with or without TLS.

use std::io::{self, IoSlice, Read, Write};
use std::net::Shutdown;

use mio::net::TcpStream;

use crate::tls::Session;

/// TLS errors have the kind `InvalidData`.
pub struct Stream {
    pub socket: TcpStream,
    tls: Option<Box<Session>>,
}

impl Stream {
    pub fn new(socket: TcpStream, tls: Option<Session>) -> Self {
        Self { socket, tls: tls.map(Box::new) }
    }

    /// Continues the TLS handshake. Returns whether it is complete.
    pub fn continue_handshake(&mut self) -> io::Result<bool> {
        self.tls.as_mut().map_or(Ok(true), |tls| tls.continue_handshake(&mut self.socket))
    }

    /// The subject of the verified certificate of the other side.
    pub fn peer_subject(&self) -> Option<String> {
        self.tls.as_ref()?.peer_subject()
    }

    /// Whether a write has left encrypted bytes behind, which need a flush.
    pub fn has_unsent(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.has_unsent())
    }

    pub fn close(mut self) {
        if let Some(tls) = &mut self.tls {
            tls.close(&mut self.socket);
        }
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.tls {
            Some(tls) => tls.read(&mut self.socket, buffer),
            None => self.socket.read(buffer),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        match &mut self.tls {
            Some(tls) => tls.write(&mut self.socket, slices),
            None => self.socket.write_vectored(slices),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.tls.as_mut().map_or(Ok(()), |tls| tls.flush(&mut self.socket))
    }
}
