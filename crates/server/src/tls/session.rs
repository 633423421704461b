//! Encrypts and decrypts the bytes of one connection.

use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::ops::Range;

use mio::net::TcpStream;
use rustls::{AlertDescription, CertificateError, Connection, Error, InvalidMessage};

use super::x509;
use crate::buffers::Buffers;

/// rustls alone would make a system call for every 4 KiB.
const READ_BYTES: usize = 64 << 10;
/// How many bytes are encrypted at a time, and then sent with one system call.
const WRITE_BYTES: usize = 128 << 10;

pub struct Session {
    connection: Connection,
    buffers: Buffers,
    /// Encrypted bytes from the socket. The buffer returns to the pool as soon as rustls has them all.
    received: Vec<u8>,
    /// The part of `received` that rustls has not seen yet.
    unread: Range<usize>,
}

impl Session {
    pub(super) fn new(mut connection: Connection, buffers: &Buffers) -> Self {
        connection.set_buffer_limit(Some(WRITE_BYTES));
        Self { connection, buffers: buffers.clone(), received: Vec::new(), unread: 0..0 }
    }

    /// Returns whether the handshake is complete. rustls limits the size and the number of its messages.
    pub fn continue_handshake(&mut self, socket: &mut TcpStream) -> io::Result<bool> {
        loop {
            ignore_blocking(self.flush(socket))?;
            if !self.connection.is_handshaking() {
                return Ok(true);
            }
            match self.decrypt_more(socket) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
    }

    pub fn peer_subject(&self) -> Option<String> {
        x509::subject(self.connection.peer_certificates()?.first()?)
    }

    pub fn read(&mut self, socket: &mut TcpStream, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.connection.reader().read(&mut buffer[filled..]) {
                Ok(0) => break,
                Ok(count) => filled += count,
                // Many clients close without a TLS alert. Frames have a length, so nobody can cut one off unnoticed.
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => break,
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                Err(_) if filled > 0 && self.unread.is_empty() => break,
                Err(_) => {
                    self.decrypt_more(socket)?;
                }
            }
        }
        Ok(filled)
    }

    /// Passes more encrypted bytes to rustls. Returns their number, which is 0 at the end of the connection.
    fn decrypt_more(&mut self, socket: &mut TcpStream) -> io::Result<usize> {
        if self.unread.is_empty() {
            let mut buffer = self.buffers.acquire(READ_BYTES);
            match socket.read(&mut buffer) {
                Ok(count) => self.unread = 0..count,
                Err(error) => {
                    self.buffers.release(buffer);
                    return Err(error);
                }
            }
            self.received = buffer;
        }
        let count = self.connection.read_tls(&mut &self.received[self.unread.clone()])?;
        self.unread.start += count;
        if self.unread.is_empty() {
            self.buffers.release(std::mem::take(&mut self.received));
        }
        if let Err(error) = self.connection.process_new_packets() {
            // The alert tells the other side what is wrong.
            let _ = self.flush(socket);
            let is_server = matches!(self.connection, Connection::Server(_));
            return Err(io::Error::new(ErrorKind::InvalidData, describe(&error, is_server)));
        }
        Ok(count)
    }

    /// Encrypts some of the bytes, once the socket has taken all earlier ones. The next write or flush sends them.
    pub fn write(&mut self, socket: &mut TcpStream, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.flush(socket)?;
        self.connection.writer().write_vectored(slices)
    }

    pub fn flush(&mut self, socket: &mut TcpStream) -> io::Result<()> {
        while self.connection.wants_write() {
            if self.connection.write_tls(socket)? == 0 {
                return Err(ErrorKind::WriteZero.into());
            }
        }
        Ok(())
    }

    pub fn has_unsent(&self) -> bool {
        self.connection.wants_write()
    }

    pub fn close(&mut self, socket: &mut TcpStream) {
        self.connection.send_close_notify();
        let _ = self.flush(socket);
    }
}

fn ignore_blocking(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == ErrorKind::WouldBlock { Ok(()) } else { Err(error) })
}

/// Names the way out of the usual mistakes.
fn describe(error: &Error, is_server: bool) -> String {
    use AlertDescription::{BadCertificate, CertificateRequired, CertificateUnknown, UnknownCA};
    let hint = match error {
        Error::InvalidMessage(InvalidMessage::InvalidContentType) if is_server => {
            return "the client does not speak TLS; it needs security.protocol=SSL or SASL_SSL".to_owned();
        }
        Error::NoCertificatesPresented => "the listener requires a client certificate (ssl.client.auth)",
        Error::AlertReceived(CertificateRequired) => "the broker requires a client certificate (ssl.keystore.location)",
        Error::AlertReceived(UnknownCA | CertificateUnknown | BadCertificate) if is_server => {
            "the client must trust the CA of the broker, and use a host name that the certificate has"
        }
        Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "the truststore needs the CA that has signed it (ssl.truststore.location)"
        }
        Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. }) => {
            "an empty ssl.endpoint.identification.algorithm skips this check"
        }
        Error::InvalidCertificate(CertificateError::Other(_)) => "it must be X.509 v3, and not that of a CA",
        _ => return format!("TLS: {error}"),
    };
    format!("TLS: {error}; {hint}")
}
