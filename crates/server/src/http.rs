//! The TCP ports of the page, the REST proxy, the schema registry and Kafka Connect. Each connection has a thread,
//! which passes its requests to the host.

use std::collections::{HashMap, VecDeque};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use mio::Waker;
use shore_sim::World;
use shore_tools::rest::http::{Access, parse_request};
use shore_tools::rest::limits::{
    LARGE_REQUEST_BYTES, Limit, MAX_CONNECTIONS, MAX_LARGE_REQUESTS, MAX_UNSENT_BYTES, TIMEOUT, port_error,
};
use shore_tools::rest::{HttpRequest, HttpResponse};

use crate::page::Page;

const CHUNK_BYTES: usize = 64 << 10;

/// The host's end of the connections.
pub struct Http {
    sender: Sender<(HttpRequest, Caller)>,
    requests: Receiver<(HttpRequest, Caller)>,
    pending: HashMap<u32, Caller>,
    /// The thread of a connection drops its response after writing it.
    unsent: Vec<Weak<HttpResponse>>,
    last_number: u32,
}

/// The application behind an HTTP port.
pub struct Service {
    /// The host name within the world.
    pub name: &'static str,
    /// The command-line option for the port, without its dashes.
    pub option: &'static str,
    pub access: Access,
    /// The files that the port serves itself.
    pub page: Option<Page>,
}

struct Caller {
    /// In non-blocking mode while the request is pending, so that the host can check whether the client has gone.
    socket: Arc<TcpStream>,
    responder: Sender<Arc<HttpResponse>>,
    waker: Arc<Waker>,
}

/// The state that the threads of a port share. Its reference count is the number of connections, plus one.
struct Server {
    service: Service,
    requests: Sender<(HttpRequest, Caller)>,
    waker: Arc<Waker>,
    /// The connections that have not sent a request with the credentials, oldest first.
    anonymous: Mutex<VecDeque<Arc<TcpStream>>>,
    /// Each large request holds a reference until its response.
    large_requests: Arc<()>,
}

impl Http {
    pub fn new() -> Self {
        let (sender, requests) = channel();
        Self { sender, requests, pending: HashMap::new(), unsent: Vec::new(), last_number: 0 }
    }

    /// Returns the URL of the port.
    pub fn listen(&mut self, address: SocketAddr, service: Service, waker: Arc<Waker>) -> Result<String, String> {
        let option = service.option;
        let port = address.port();
        let failed = |error: io::Error| match error.kind() {
            ErrorKind::AddrInUse => format!("port {port} is in use; choose another with --{option}"),
            _ => format!("cannot listen on {address} for --{option}: {error}"),
        };
        let listener = TcpListener::bind(address).map_err(failed)?;
        let mut address = listener.local_addr().map_err(failed)?;
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let server = Arc::new(Server {
            service,
            requests: self.sender.clone(),
            waker,
            anonymous: Mutex::default(),
            large_requests: Arc::default(),
        });
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                accept(socket, &server);
            }
        });
        Ok(format!("http://{address}"))
    }

    /// Cancels the requests of disconnected clients. Call this before the world gets other input, so that no record
    /// goes to such a client.
    pub fn cancel_abandoned_requests(&self, world: &mut World) {
        for (number, caller) in &self.pending {
            if caller
                .socket
                .peek(&mut [0])
                .map_or_else(|error| error.kind() != ErrorKind::WouldBlock, |count| count == 0)
            {
                world.cancel_http(*number);
            }
        }
    }

    /// Takes one request at a time, so that the brokers run between expensive ones, and each response is counted.
    pub fn admit_next(&mut self) -> Option<(u32, HttpRequest)> {
        let (request, caller) = self.requests.try_recv().ok()?;
        // More requests may be waiting.
        let _ = caller.waker.wake();
        self.unsent.retain(|response| response.strong_count() > 0);
        let unsent_bytes: usize =
            self.unsent.iter().filter_map(Weak::upgrade).map(|response| response.body.len()).sum();
        if unsent_bytes > MAX_UNSENT_BYTES {
            let _ = caller.responder.send(Limit::UnsentBytes.refusal().into());
            return None;
        }
        self.last_number = self.last_number.wrapping_add(1);
        self.pending.insert(self.last_number, caller);
        Some((self.last_number, request))
    }

    pub fn respond(&mut self, number: u32, response: HttpResponse) {
        let response = Arc::new(response);
        self.unsent.push(Arc::downgrade(&response));
        let _ = self.pending.remove(&number).map(|caller| caller.responder.send(response));
    }

    /// Fails the pending requests with status 503, because their world is gone. The request `kept` still waits.
    pub fn abandon(&mut self, kept: Option<u32>) {
        self.pending.retain(|number, _| Some(*number) == kept);
    }
}

impl Server {
    fn admit_large_request(&self) -> Result<Arc<()>, HttpResponse> {
        let permit = self.large_requests.clone();
        if Arc::strong_count(&permit) > MAX_LARGE_REQUESTS + 1 {
            return Err(Limit::LargeRequests.refusal());
        }
        Ok(permit)
    }

    fn anonymous(&self) -> MutexGuard<'_, VecDeque<Arc<TcpStream>>> {
        self.anonymous.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn remove_anonymous(&self, socket: &Arc<TcpStream>) {
        self.anonymous().retain(|other| !Arc::ptr_eq(other, socket));
    }
}

/// Serves a connection on a new thread. At the connection limit, closes the oldest anonymous connection first, so that
/// clients without credentials cannot block the port.
fn accept(socket: io::Result<TcpStream>, server: &Arc<Server>) {
    let Ok(socket) = socket.map(Arc::new) else {
        // The process has probably run out of file descriptors.
        return std::thread::sleep(Duration::from_millis(100));
    };
    if Arc::strong_count(server) > MAX_CONNECTIONS {
        let Some(oldest) = server.anonymous().pop_front() else {
            let _ = write(&socket, &port_error(503, "There are too many connections."));
            return;
        };
        let _ = oldest.shutdown(Shutdown::Both);
    }
    server.anonymous().push_back(socket.clone());
    let server = server.clone();
    let _ = std::thread::Builder::new().spawn(move || {
        let _ = serve(socket.clone(), &server);
        server.remove_anonymous(&socket);
    });
}

fn serve(socket: Arc<TcpStream>, server: &Server) -> io::Result<()> {
    socket.set_nodelay(true)?;
    socket.set_write_timeout(Some(TIMEOUT))?;
    let mut buffer = Vec::new();
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut deadline = Instant::now() + TIMEOUT;

    let mut permit = None;
    loop {
        if buffer.len() > LARGE_REQUEST_BYTES && permit.is_none() {
            match server.admit_large_request() {
                Ok(granted) => permit = Some(granted),
                Err(response) => return refuse(&socket, &response),
            }
        }
        match parse_request(&buffer, &server.service.access) {
            Ok(None) => buffer.extend_from_slice(read(&socket, &mut chunk, deadline)?),
            Ok(Some((mut request, size))) => {
                request.address_to(server.service.name);
                buffer.drain(..size);
                buffer.shrink_to(LARGE_REQUEST_BYTES);
                let closes = request.header("Connection").is_some_and(|value| value.eq_ignore_ascii_case("close"));
                respond(&socket, request, server, permit.take())?;
                if closes {
                    return Ok(());
                }
                deadline = Instant::now() + TIMEOUT;
            }
            Err(response) => return refuse(&socket, &response),
        }
    }
}

/// `permit` is that of a large request.
fn respond(socket: &Arc<TcpStream>, request: HttpRequest, server: &Server, permit: Option<Arc<()>>) -> io::Result<()> {
    let page = server.service.page.as_ref().zip(server.service.access.page.as_ref());
    if let Some((page, access)) = page.filter(|_| !request.path.starts_with("/api/")) {
        // A file needs no token, so the connection stays anonymous.
        return match page.respond(&request.path, &access.start_id) {
            Some((head, body)) => (&**socket).write_all(head.as_bytes()).and_then(|()| (&**socket).write_all(&body)),
            None => write(socket, &port_error(404, "The page has no such file.")),
        };
    }
    server.remove_anonymous(socket);
    let response = exchange(socket, request, server)?;
    drop(permit);
    write(socket, &response)
}

/// Sends an error, and ends the connection.
fn refuse(socket: &TcpStream, response: &HttpResponse) -> io::Result<()> {
    write(socket, response)?;
    socket.shutdown(Shutdown::Write)?;
    // Closing a socket with unread bytes would reset it, and the client could lose the response.
    let deadline = Instant::now() + Duration::from_secs(1);
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        read(socket, &mut chunk, deadline)?;
    }
}

/// Passes a request to the host, and waits for the response.
fn exchange(socket: &Arc<TcpStream>, request: HttpRequest, server: &Server) -> io::Result<Arc<HttpResponse>> {
    let (responder, response) = channel();
    socket.set_nonblocking(true)?;
    let _ = server.requests.send((request, Caller { socket: socket.clone(), responder, waker: server.waker.clone() }));
    server.waker.wake()?;
    let response = response.recv().unwrap_or_else(|_| port_error(503, "The cluster has restarted.").into());
    socket.set_nonblocking(false).map(|()| response)
}

fn read<'a>(mut socket: &TcpStream, chunk: &'a mut [u8], deadline: Instant) -> io::Result<&'a [u8]> {
    // A timeout of zero is an error, which ends the connection too.
    socket.set_read_timeout(Some(deadline.saturating_duration_since(Instant::now())))?;
    match socket.read(chunk)? {
        0 => Err(ErrorKind::UnexpectedEof.into()),
        count => Ok(&chunk[..count]),
    }
}

fn write(mut socket: &TcpStream, response: &HttpResponse) -> io::Result<()> {
    socket.write_all([response.head().as_str(), &response.body].concat().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_responses_stop_new_requests() {
        let poll = mio::Poll::new().unwrap();
        let waker = Arc::new(Waker::new(poll.registry(), mio::Token(0)).unwrap());
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let socket = Arc::new(TcpStream::connect(listener.local_addr().unwrap()).unwrap());
        let mut http = Http::new();
        let mut exchange = |length| {
            let (request, _) = parse_request(b"GET / HTTP/1.1\r\n\r\n", &Access::default()).unwrap().unwrap();
            let (responder, response) = channel();
            http.sender.send((request, Caller { socket: socket.clone(), responder, waker: waker.clone() })).unwrap();
            if let Some((number, _)) = http.admit_next() {
                http.respond(number, HttpResponse { status: 200, body: " ".repeat(length) });
            }
            response.recv().unwrap()
        };
        let unread = exchange(MAX_UNSENT_BYTES + 1);
        assert_eq!(exchange(1).status, 503);
        drop(unread);
        assert_eq!(exchange(1).status, 200);
    }

    #[test]
    fn a_port_limits_its_large_requests() {
        let poll = mio::Poll::new().unwrap();
        let waker = Arc::new(Waker::new(poll.registry(), mio::Token(0)).unwrap());
        let mut http = Http::new();
        let service = Service { name: "test", option: "test", access: Access::default(), page: None };
        let url = http.listen((Ipv4Addr::LOCALHOST, 0).into(), service, waker).unwrap();
        let send = |length: usize| {
            let mut socket = TcpStream::connect(url.split_once("//").unwrap().1).unwrap();
            socket.set_read_timeout(Some(TIMEOUT)).unwrap();
            write!(socket, "POST / HTTP/1.1\r\nContent-Length: {length}\r\n\r\n{}", " ".repeat(length)).unwrap();
            socket
        };
        let admit = |length| (send(length), http.requests.recv_timeout(TIMEOUT).unwrap().1);
        let read_status = |socket: &TcpStream| io::read_to_string(socket.take(12)).unwrap();

        let pending: Vec<_> = (0..MAX_LARGE_REQUESTS).map(|_| admit(LARGE_REQUEST_BYTES)).collect();
        assert_eq!(read_status(&send(LARGE_REQUEST_BYTES)), "HTTP/1.1 503");
        admit(1);

        let (socket, caller) = &pending[0];
        caller.responder.send(HttpResponse::success().into()).unwrap();
        assert_eq!(read_status(socket), "HTTP/1.1 200");
        admit(LARGE_REQUEST_BYTES);
    }
}
