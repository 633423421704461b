//! Sends any bytes to a broker with a few topics. The broker must still serve other clients afterwards, and
//! after a restart.
//!
//! The first byte chooses the size of the chunks, and between a clean stop and a kill.

use std::cell::LazyCell;
use std::time::Duration;

use shore_broker::ListenerId;
use shore_wire::messages::{MetadataRequest, MetadataResponse};

use crate::server::Server;

thread_local! {
    static BOOTED: LazyCell<Server> = LazyCell::new(Server::boot);
}

pub fn run(bytes: &[u8]) {
    let Some((&chunk_size, stream)) = bytes.split_first() else { return };
    let mut server = BOOTED.with(|booted| (**booted).clone());
    server.send_stream(ListenerId::FIRST, stream, usize::from(chunk_size) * 16 + 1);
    server.advance(Duration::from_secs(45));
    let metadata = server.request::<_, MetadataResponse>(12, &MetadataRequest::default());
    assert!(metadata.brokers.len() == 1);
    server.restart_and_check(chunk_size % 2 == 0);
}
