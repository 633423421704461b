//! Splits a client's byte stream into requests for the world, and applies backpressure.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_base::ConnId;
use shore_sim::World;
use shore_wire::frame::{FrameSplitter, is_fire_and_forget};

/// The maximum request size: Kafka's default for `socket.request.max.bytes`.
const MAX_REQUEST_BYTES: usize = 100 << 20;
/// Limits on the in-flight requests of one connection. Further requests stay in the buffer.
const MAX_IN_FLIGHT: usize = 100;
const MAX_IN_FLIGHT_BYTES: usize = 32 << 20;
/// If the buffer exceeds this size, JavaScript stops reading from the client.
const MAX_BUFFERED_BYTES: usize = 1 << 20;

pub struct Connection {
    pub conn: ConnId,
    splitter: FrameSplitter,
    /// Oldest first. Responses come in the same order.
    in_flight: VecDeque<Request>,
    in_flight_bytes: usize,
    is_muted: bool,
    /// Set until the client has logged in. Only one frame is in flight until then, because the next may follow the login.
    max_login_frame_bytes: Option<usize>,
}

struct Request {
    bytes: usize,
    expects_response: bool,
}

impl Connection {
    pub fn new(conn: ConnId, max_login_frame_bytes: Option<usize>) -> Self {
        Self {
            conn,
            splitter: FrameSplitter::new(MAX_REQUEST_BYTES),
            in_flight: VecDeque::new(),
            in_flight_bytes: 0,
            is_muted: false,
            max_login_frame_bytes,
        }
    }

    /// Receives a chunk of the byte stream. It need not end at a frame boundary.
    pub fn receive(&mut self, bytes: Bytes, world: &mut World) -> Result<(), String> {
        self.splitter.push(bytes);
        self.forward(world)
    }

    /// Completes the oldest in-flight request, and the requests after it that expect no response.
    pub fn on_response(&mut self, world: &mut World) -> Result<(), String> {
        self.pop();
        while self.in_flight.front().is_some_and(|request| !request.expects_response) {
            self.pop();
        }
        self.forward(world)
    }

    /// `Some` if JavaScript must stop or resume reading from the client.
    pub fn take_mute_change(&mut self) -> Option<bool> {
        let is_muted = !self.has_room() && self.splitter.buffered() > MAX_BUFFERED_BYTES;
        let has_changed = is_muted != self.is_muted;
        self.is_muted = is_muted;
        has_changed.then_some(is_muted)
    }

    /// Passes complete requests to the world.
    fn forward(&mut self, world: &mut World) -> Result<(), String> {
        self.max_login_frame_bytes.take_if(|_| world.is_authenticated(self.conn));
        while self.has_room() {
            let Some(frame) = self.splitter.next().map_err(|error| error.to_string())? else {
                return self.check_incomplete_frame();
            };
            // A frame of a login can be a bare SASL token, which has no header.
            let expects_response = self.max_login_frame_bytes.is_some() || !is_fire_and_forget(&frame);
            let request = Request { bytes: frame.len(), expects_response };
            // A request without a response is done when the request before it is done, or at once.
            if request.expects_response || !self.in_flight.is_empty() {
                self.in_flight_bytes += request.bytes;
                self.in_flight.push_back(request);
            }
            world.receive(self.conn, frame);
        }
        Ok(())
    }

    /// The node checks the size of complete frames.
    fn check_incomplete_frame(&self) -> Result<(), String> {
        match self.max_login_frame_bytes {
            Some(max) if self.splitter.buffered() > max => {
                Err(format!("a frame before the login exceeds {max} bytes (sasl.server.max.receive.size)"))
            }
            _ => Ok(()),
        }
    }

    fn has_room(&self) -> bool {
        let max_in_flight = if self.max_login_frame_bytes.is_some() { 1 } else { MAX_IN_FLIGHT };
        self.in_flight.len() < max_in_flight && self.in_flight_bytes < MAX_IN_FLIGHT_BYTES
    }

    fn pop(&mut self) {
        if let Some(request) = self.in_flight.pop_front() {
            self.in_flight_bytes -= request.bytes;
        }
    }
}
