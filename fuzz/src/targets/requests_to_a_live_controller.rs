//! Sends any bytes to the controller's listener. The node must restart from its store and serve afterwards.
//!
//! The first byte chooses the size of the chunks, and between a clean stop and a kill.

use std::cell::LazyCell;
use std::time::Duration;

use shore_broker::ListenerId;

use crate::server::Server;

thread_local! {
    static BOOTED: LazyCell<Server> = LazyCell::new(Server::boot);
}

pub fn run(bytes: &[u8]) {
    let Some((&chunk_size, stream)) = bytes.split_first() else { return };
    let mut server = BOOTED.with(|booted| (**booted).clone());
    server.send_stream(ListenerId::Controller, stream, usize::from(chunk_size) * 16 + 1);
    server.advance(Duration::from_secs(20));
    server.restart_and_check(chunk_size % 2 == 0);
}
