//! The connection of a client: reads requests, counts those in flight, and sends responses.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use bytes::Bytes;
use shore_wire::frame::is_fire_and_forget;

use crate::buffers::Buffers;
use crate::inbound::{Inbound, Progress, ReadError};
use crate::outbound::Outbound;
use crate::stream::Stream;

/// Backpressure: reading pauses while a connection has this many requests in flight.
const MAX_IN_FLIGHT: usize = 100;
/// The same limit in bytes.
const MAX_IN_FLIGHT_BYTES: usize = 32 << 20;
/// Reading also pauses while a connection has this many unsent response bytes.
const MAX_UNSENT_BYTES: usize = 4 << 20;
/// How many bytes a connection may read per iteration of the event loop, so that it cannot starve the others.
const READ_BUDGET_BYTES: usize = 4 << 20;
/// How long the first request may take from its first to its last byte. Every client starts with a small request.
pub const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Connection {
    pub stream: Stream,
    pub peer: SocketAddr,
    inbound: Inbound,
    outbound: Outbound,
    in_flight: InFlight,
    /// Whether the socket has reported that it is readable, and no read has blocked since.
    pub readable: bool,
    pub writable: bool,
    /// Whether the client has closed its side. Responses are still sent.
    is_read_closed: bool,
    first_request: FirstRequest,
    /// When the last request was received, or response bytes were last sent.
    pub last_active: Instant,
}

/// NotStarted -> Started -> Complete.
enum FirstRequest {
    NotStarted,
    Started(Instant),
    Complete,
}

impl Connection {
    pub fn new(stream: Stream, peer: SocketAddr, max_frame: usize, now: Instant) -> Self {
        Self {
            stream,
            peer,
            inbound: Inbound::new(max_frame),
            outbound: Outbound::default(),
            in_flight: InFlight::default(),
            readable: false,
            writable: true,
            is_read_closed: false,
            first_request: FirstRequest::NotStarted,
            last_active: now,
        }
    }

    /// Limits the connection to one frame of this size at a time. `None` lifts the limit, after the login.
    pub fn set_login_limit(&mut self, max_frame: Option<usize>) {
        self.inbound.max_login_frame = max_frame;
    }

    pub fn is_logging_in(&self) -> bool {
        self.inbound.max_login_frame.is_some()
    }

    /// Passes as many requests to `handle` as the limits allow. Call it again while [`Connection::has_more_to_read`].
    pub fn receive(&mut self, buffers: &Buffers, now: Instant, mut handle: impl FnMut(Bytes)) -> Result<(), ReadError> {
        let mut budget = READ_BUDGET_BYTES;
        loop {
            while self.can_receive() {
                let Some(frame) = self.inbound.take() else { break };
                budget = budget.saturating_sub(frame.len() + 4);
                self.last_active = now;
                self.first_request = FirstRequest::Complete;
                // A bare SASL token can look like anything, and always has a response.
                self.in_flight.begin(frame.len(), self.is_logging_in() || !is_fire_and_forget(&frame));
                handle(frame);
            }
            if self.inbound.has_ready() || !self.can_receive() || !self.readable || self.is_read_closed || budget == 0 {
                return Ok(());
            }
            match self.inbound.read(&mut self.stream, buffers)? {
                Progress::Some if matches!(self.first_request, FirstRequest::NotStarted) => {
                    self.first_request = FirstRequest::Started(now)
                }
                Progress::Some => {}
                Progress::Blocked => self.readable = false,
                Progress::End => self.is_read_closed = true,
            }
        }
    }

    /// Whether more requests may be available without waiting for the socket.
    pub fn has_more_to_read(&self) -> bool {
        self.can_receive() && (self.inbound.has_ready() || (self.readable && !self.is_read_closed))
    }

    fn can_receive(&self) -> bool {
        let max_in_flight = if self.is_logging_in() { 1 } else { MAX_IN_FLIGHT };
        self.outbound.bytes() < MAX_UNSENT_BYTES
            && self.in_flight.requests.len() < max_in_flight
            && self.in_flight.bytes < MAX_IN_FLIGHT_BYTES
    }

    /// Queues the response to the oldest request that expects one.
    pub fn respond(&mut self, parts: &[Bytes]) {
        self.in_flight.end();
        self.outbound.push(parts);
    }

    /// Sends as much as the socket accepts.
    pub fn send(&mut self, now: Instant) -> io::Result<()> {
        if self.writable && self.has_unsent() {
            let before = self.outbound.bytes();
            self.writable = self.outbound.write(&mut self.stream)?;
            if self.outbound.bytes() < before {
                self.last_active = now;
            }
        }
        Ok(())
    }

    fn has_unsent(&self) -> bool {
        self.outbound.bytes() > 0 || self.stream.has_unsent()
    }

    /// Whether the client has closed its side and has received all responses.
    pub fn is_done(&self) -> bool {
        self.is_read_closed && !self.inbound.has_ready() && self.in_flight.requests.is_empty() && !self.has_unsent()
    }

    /// The reason to close the connection, if the client has exceeded a time limit. The reason is empty if it is not
    /// worth a log line.
    pub fn timeout_reason(&self, now: Instant, max_idle: Option<Duration>) -> Option<String> {
        if let FirstRequest::Started(since) = self.first_request
            && now.duration_since(since) > FIRST_REQUEST_TIMEOUT
        {
            return Some(format!("its first request is incomplete after {} s", FIRST_REQUEST_TIMEOUT.as_secs()));
        }
        // A half-closed client may still read, but a client that is gone must not keep its connection for days.
        let half_closed_timeout = max_idle.map_or(FIRST_REQUEST_TIMEOUT, |max| max.min(FIRST_REQUEST_TIMEOUT));
        if self.is_read_closed && now.duration_since(self.last_active) > half_closed_timeout {
            return Some(String::new());
        }
        let max_idle =
            max_idle.filter(|max| !self.waits_for_broker() && now.duration_since(self.last_active) > *max)?;
        Some(format!("idle for more than {} ms (connections.max.idle.ms)", max_idle.as_millis()))
    }

    /// Whether the client waits for the broker. A client that does not read its responses is idle.
    fn waits_for_broker(&self) -> bool {
        !self.in_flight.requests.is_empty() && self.outbound.bytes() == 0
    }

    pub fn request_bytes(&self) -> BufferedBytes {
        let in_flight = self.in_flight.bytes;
        let incomplete = self.inbound.incomplete_bytes();
        let unsent = self.outbound.bytes();
        if self.is_logging_in() {
            return BufferedBytes { logins: in_flight + incomplete, unsent, ..BufferedBytes::default() };
        }
        BufferedBytes { in_flight, incomplete, unsent, logins: 0 }
    }

    pub fn close(self, buffers: &Buffers) {
        self.stream.close();
        self.inbound.release(buffers);
    }
}

/// The memory that requests and their responses use.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BufferedBytes {
    /// Requests that await their response.
    pub in_flight: usize,
    /// Incomplete requests.
    pub incomplete: usize,
    /// Responses that the client has not read yet.
    pub unsent: usize,
    /// The requests of clients that have not logged in. They count separately, so that they cannot displace others.
    pub logins: usize,
}

impl BufferedBytes {
    /// Adds the difference between `before` and `after`.
    pub fn update(&mut self, before: Self, after: Self) {
        self.in_flight = self.in_flight + after.in_flight - before.in_flight;
        self.incomplete = self.incomplete + after.incomplete - before.incomplete;
        self.unsent = self.unsent + after.unsent - before.unsent;
        self.logins = self.logins + after.logins - before.logins;
    }
}

/// Requests that await their response, oldest first. Responses have the same order.
#[derive(Default)]
struct InFlight {
    requests: VecDeque<Request>,
    bytes: usize,
}

struct Request {
    bytes: usize,
    expects_response: bool,
}

impl InFlight {
    fn begin(&mut self, bytes: usize, expects_response: bool) {
        let request = Request { bytes, expects_response };
        // The node does not report when it has finished an acks=0 request. So such a request counts as in flight only
        // while an earlier request does.
        if request.expects_response || !self.requests.is_empty() {
            self.bytes += request.bytes;
            self.requests.push_back(request);
        }
    }

    fn end(&mut self) {
        self.pop();
        while self.requests.front().is_some_and(|request| !request.expects_response) {
            self.pop();
        }
    }

    fn pop(&mut self) {
        if let Some(request) = self.requests.pop_front() {
            self.bytes -= request.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use shore_wire::frame::encode_request;
    use shore_wire::messages::ProduceRequest;

    fn produce(acks: i16) -> Bytes {
        let mut request = ProduceRequest::default();
        request.acks = acks;
        encode_request(7, None, 9, &request).expect("version 9 has all fields").body()
    }

    #[test]
    fn the_first_request_has_a_time_limit() {
        use std::io::Write;
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut peer = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (socket, address) = listener.accept().unwrap();
        socket.set_nonblocking(true).unwrap();
        let now = Instant::now();
        let mut connection =
            Connection::new(Stream::new(mio::net::TcpStream::from_std(socket), None), address, 1 << 20, now);
        let mut send = |bytes: &[u8], at: Instant, connection: &mut Connection| {
            peer.write_all(bytes).unwrap();
            connection.readable = true;
            connection.receive(&Buffers::default(), at, drop).unwrap();
        };
        let after = |seconds| now + Duration::from_secs(seconds);
        assert_eq!(connection.timeout_reason(after(300), None), None, "a silent client is idle");
        send(&[0], after(100), &mut connection);
        send(&[0, 0], after(125), &mut connection);
        assert_eq!(connection.timeout_reason(after(130), None), None);
        let reason = connection.timeout_reason(after(131), None).unwrap();
        assert_eq!(reason, "its first request is incomplete after 30 s");
        send(&[14, 0, 18, 0, 0, 0, 0, 0, 1, 0, 1, b'x', 0, 0, 0], after(132), &mut connection);
        assert!(matches!(connection.first_request, FirstRequest::Complete));
        // Later requests have no limit.
        send(&[0, 1], after(140), &mut connection);
        assert_eq!(connection.timeout_reason(after(1_000), None), None);
    }

    #[test]
    fn an_acks_0_request_completes_with_the_previous_request() {
        let acks_1 = produce(1);
        let acks_0 = produce(0);
        let mut in_flight = InFlight::default();
        in_flight.begin(acks_0.len(), !is_fire_and_forget(&acks_0));
        assert!(in_flight.requests.is_empty());
        for frame in [&acks_1, &acks_0, &acks_0, &acks_1] {
            in_flight.begin(frame.len(), !is_fire_and_forget(frame));
        }
        in_flight.end();
        assert_eq!(in_flight.requests.len(), 1);
        in_flight.end();
        assert_eq!((in_flight.requests.len(), in_flight.bytes), (0, 0));
    }
}
