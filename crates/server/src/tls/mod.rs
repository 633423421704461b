//! TLS for the listeners and for outbound connections, with rustls.

mod authority;
mod client;
mod pem;
mod server;
mod session;
mod settings;
mod x509;

pub use client::Client;
pub use server::{Certificates, Server};
pub use session::Session;
