//! Opens the TCP port.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use mio::net::TcpListener;

/// A port that is free on one address can be in use on the other. Port 0 is then retried up to this many times.
const MAX_RETRIES: usize = 20;

/// Listens on the same port of all addresses. Without addresses, listens on 127.0.0.1 and, if the machine has it, on
/// ::1. Errors name `option` as the way to choose another port.
pub fn listen(addresses: &[IpAddr], port: u16, option: &str) -> Result<Vec<TcpListener>, String> {
    let mut result = try_listen(addresses, port);
    for _ in 0..MAX_RETRIES {
        match &result {
            Err((_, error)) if port == 0 && error.kind() == ErrorKind::AddrInUse => {
                result = try_listen(addresses, port)
            }
            _ => break,
        }
    }
    result.map_err(|(address, error)| match error.kind() {
        ErrorKind::AddrInUse => format!("port {} is in use; choose another with {option}", address.port()),
        ErrorKind::PermissionDenied => {
            format!("port {} needs more privileges; choose one above 1023 with {option}", address.port())
        }
        ErrorKind::AddrNotAvailable => {
            let option = if option.starts_with("--config") { option } else { "--listen" };
            format!("{option} {} is not an address of this machine", address.ip())
        }
        _ => format!("cannot listen on {address}: {error}"),
    })
}

fn try_listen(addresses: &[IpAddr], port: u16) -> Result<Vec<TcpListener>, (SocketAddr, io::Error)> {
    const LOOPBACK: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
    let is_optional = |address: IpAddr| addresses.is_empty() && address.is_ipv6();
    let ips = if addresses.is_empty() { &LOOPBACK } else { addresses };
    let mut port = port;
    let mut listeners = Vec::new();
    for &ip in ips {
        let address = SocketAddr::new(ip, port);
        match bind(address) {
            Ok(listener) => {
                port = listener.local_addr().map_err(|error| (address, error))?.port();
                listeners.push(listener);
            }
            Err(error) if is_optional(ip) && error.kind() != ErrorKind::AddrInUse => {}
            Err(error) => return Err((address, error)),
        }
    }
    Ok(listeners)
}

/// On Unix, the standard library sets SO_REUSEADDR, so the port is free at once after a restart.
fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = std::net::TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    Ok(TcpListener::from_std(listener))
}

/// The host that clients connect to if `--advertise` is missing.
pub fn advertised_host(addresses: &[IpAddr]) -> String {
    match addresses.first() {
        Some(address) if !address.is_unspecified() => address.to_string(),
        _ => "localhost".to_owned(),
    }
}
