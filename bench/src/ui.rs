//! The cost of `--ui`, with and without an open page.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use crate::brokers::{Broker, Kind, Storage};
use crate::{BATCHES, Options, RECORDS, compare_producing};

/// A `LiveRequest` of the session 1 with one `RequestFrame`.
/// A test in `crates/view/src/message/live.rs` checks these bytes.
const FRAME_REQUEST: [u8; 3] = [1, 1, 0];
const PAUSE: Duration = Duration::from_millis(100);

pub fn bench(options: &Options) -> Result<(), String> {
    // In memory, nothing else hides the cost.
    let storage = Storage::Memory { ceiling_mib: Some(20) };
    let with_ui = |kind| {
        let mut broker = Broker::shore_with(storage, &["--ui"])?;
        broker.kind = kind;
        Ok::<_, String>(broker)
    };
    let brokers = [with_ui(Kind::Ui)?, with_ui(Kind::OpenPage)?, Broker::shore(storage)?];
    let url = brokers[1].ready_line.split_once(" ui=http://").and_then(|(_, url)| url.split_once("/?token="));
    let (address, token) = url.map(|(address, token)| (address.to_owned(), token.to_owned())).ok_or("no URL")?;
    request_frame(&address, &token).map_err(|error| format!("the page's request: {error}"))?;
    // A browser on the same two cores would slow down the producer, so this sends only its requests.
    thread::spawn(move || {
        while request_frame(&address, &token).is_ok() {
            thread::sleep(PAUSE);
        }
    });
    let goals = [(Kind::Ui, Kind::Memory, ">= 0.97x"), (Kind::OpenPage, Kind::Memory, ">= 0.85x")];
    for record in RECORDS {
        for batch in BATCHES {
            compare_producing(options, &brokers, (record, batch), "").print(&goals);
        }
    }
    Ok(())
}

fn request_frame(address: &str, token: &str) -> io::Result<()> {
    let mut socket = TcpStream::connect(address)?;
    let headers = format!("Authorization: Bearer {token}\r\nConnection: close\r\nContent-Length: 3");
    socket.write_all(
        &[format!("POST /api/messages HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes(), &FRAME_REQUEST].concat(),
    )?;
    let mut response = String::new();
    socket.read_to_string(&mut response)?;
    if response.starts_with("HTTP/1.1 200") { Ok(()) } else { Err(io::Error::other(response)) }
}
