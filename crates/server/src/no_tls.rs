//! Replaces the module `tls` in a build without that feature. Its types have no values.

use std::io::{self, IoSlice};

use mio::net::TcpStream;
use shore_broker::Listener;
use shore_cli::{ClientFiles, ServeOptions};
use shore_client::TlsConfig;

use crate::buffers::Buffers;
use crate::private_directory::PrivateDirectory;

const UNSUPPORTED: &str = "this build of shore has no TLS; build it with the feature `tls`";

pub enum Certificates {}
pub enum Server {}
pub enum Client {}
pub enum Session {}

impl Certificates {
    pub fn new(_: &ServeOptions, _: Vec<String>, _: &PrivateDirectory) -> Result<Self, String> {
        Err(UNSUPPORTED.to_owned())
    }

    pub fn server(&self, _: &ServeOptions, _: &Listener) -> Result<(Server, ClientFiles), String> {
        match *self {}
    }

    pub fn inter_broker_client(&self, _: &ServeOptions, _: &Listener) -> Result<Client, String> {
        match *self {}
    }
}

impl Server {
    pub fn accept(&self, _: &Buffers) -> io::Result<Session> {
        match *self {}
    }
}

impl Client {
    pub fn of_tool(_: &TlsConfig) -> Result<Self, String> {
        Err(UNSUPPORTED.to_owned())
    }

    pub fn connect(&self, _: &str, _: &Buffers) -> io::Result<Session> {
        match *self {}
    }
}

impl Session {
    pub fn continue_handshake(&mut self, _: &mut TcpStream) -> io::Result<bool> {
        match *self {}
    }

    pub fn peer_subject(&self) -> Option<String> {
        match *self {}
    }

    pub fn read(&mut self, _: &mut TcpStream, _: &mut [u8]) -> io::Result<usize> {
        match *self {}
    }

    pub fn write(&mut self, _: &mut TcpStream, _: &[IoSlice<'_>]) -> io::Result<usize> {
        match *self {}
    }

    pub fn flush(&mut self, _: &mut TcpStream) -> io::Result<()> {
        match *self {}
    }

    pub fn has_unsent(&self) -> bool {
        match *self {}
    }

    pub fn close(&mut self, _: &mut TcpStream) {
        match *self {}
    }
}
