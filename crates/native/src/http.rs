//! The TCP ports of the REST proxy and the schema registry. Each connection has a thread, which passes its requests to
//! the host.

use std::collections::{HashMap, VecDeque};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use mio::Waker;
use shore_sim::World;
use shore_tools::rest::http::parse_request;
use shore_tools::rest::{Credentials, HttpRequest, HttpResponse};

const MAX_CONNECTIONS: usize = 256;
/// How long a client may take to send a request, from the previous response on, and to read a response.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The host's end of the connections.
pub struct Http {
    /// The addresses of the ports, for the ready line.
    pub addresses: String,
    sender: Sender<(HttpRequest, Caller)>,
    requests: Receiver<(HttpRequest, Caller)>,
    pending: HashMap<u32, Caller>,
    last_number: u32,
}

/// The application behind an HTTP port.
pub struct Service {
    /// The host name within the world.
    pub name: &'static str,
    /// The command-line option for the port, without its dashes.
    pub option: &'static str,
    pub credentials: Option<Credentials>,
}

struct Caller {
    /// In non-blocking mode while the request is pending, so that the host can check whether the client has gone.
    socket: Arc<TcpStream>,
    responder: Sender<HttpResponse>,
}

/// The state that the threads of a port share. Its reference count is the number of connections, plus one.
struct Server {
    service: Service,
    requests: Sender<(HttpRequest, Caller)>,
    waker: Arc<Waker>,
    /// The connections that have not sent a request with the credentials, oldest first.
    anonymous: Mutex<VecDeque<Arc<TcpStream>>>,
}

impl Http {
    pub fn new() -> Self {
        let (sender, requests) = channel();
        Self { addresses: String::new(), sender, requests, pending: HashMap::new(), last_number: 0 }
    }

    /// Listens only on the loopback address, because nothing is encrypted.
    pub fn listen(&mut self, port: u16, service: Service, waker: Arc<Waker>) -> Result<(), String> {
        let option = service.option;
        let failed = |error: io::Error| match error.kind() {
            ErrorKind::AddrInUse => format!("port {port} is in use; choose another with --{option}"),
            _ => format!("cannot listen on port {port} of --{option}: {error}"),
        };
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(failed)?;
        let port = listener.local_addr().map_err(failed)?.port();
        self.addresses += &format!(" {option}=http://127.0.0.1:{port}");
        let server = Arc::new(Server { service, requests: self.sender.clone(), waker, anonymous: Mutex::default() });
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                accept(socket, &server);
            }
        });
        Ok(())
    }

    /// Passes new requests to the world, and cancels the requests of disconnected clients. Call this before the world
    /// gets other input, so that no record goes to such a client.
    pub fn pass_requests(&mut self, world: &mut World) {
        for (request, caller) in self.requests.try_iter() {
            self.last_number = self.last_number.wrapping_add(1);
            self.pending.insert(self.last_number, caller);
            world.request_http(self.last_number, request);
        }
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

    pub fn respond(&mut self, number: u32, response: HttpResponse) {
        let _ = self.pending.remove(&number).map(|caller| caller.responder.send(response));
    }

    /// Fails the pending requests with status 503, because their world is gone.
    pub fn abandon(&mut self) {
        self.pending.clear();
    }
}

impl Server {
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
            let _ = write(&socket, &HttpResponse::error(503, "There are too many connections."));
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
    let mut chunk = vec![0; 64 << 10];
    let mut deadline = Instant::now() + TIMEOUT;
    let mut read = |mut socket: &TcpStream, buffer: &mut Vec<u8>, deadline: Instant| {
        // A timeout of zero is an error, which ends the connection too.
        socket.set_read_timeout(Some(deadline.saturating_duration_since(Instant::now())))?;
        match socket.read(&mut chunk)? {
            0 => Err(io::Error::from(ErrorKind::UnexpectedEof)),
            count => buffer.write_all(&chunk[..count]),
        }
    };
    loop {
        match parse_request(&buffer, server.service.credentials.as_ref()) {
            Ok(None) => read(&socket, &mut buffer, deadline)?,
            Ok(Some((mut request, size))) => {
                request.address_to(server.service.name);
                server.remove_anonymous(&socket);
                buffer.drain(..size);
                let closes = request.header("Connection").is_some_and(|value| value.eq_ignore_ascii_case("close"));
                let response = exchange(&socket, request, server)?;
                write(&socket, &response)?;
                if closes {
                    return Ok(());
                }
                deadline = Instant::now() + TIMEOUT;
            }
            Err(response) => {
                write(&socket, &response)?;
                socket.shutdown(Shutdown::Write)?;
                // Closing a socket with unread bytes would reset it, and the client could lose the response.
                let deadline = Instant::now() + Duration::from_secs(1);
                loop {
                    buffer.clear();
                    read(&socket, &mut buffer, deadline)?;
                }
            }
        }
    }
}

/// Passes a request to the host, and waits for the response.
fn exchange(socket: &Arc<TcpStream>, request: HttpRequest, server: &Server) -> io::Result<HttpResponse> {
    let (responder, response) = channel();
    socket.set_nonblocking(true)?;
    let _ = server.requests.send((request, Caller { socket: socket.clone(), responder }));
    server.waker.wake()?;
    let response = response.recv().unwrap_or_else(|_| HttpResponse::error(503, "The cluster has restarted."));
    socket.set_nonblocking(false).map(|()| response)
}

fn write(mut socket: &TcpStream, response: &HttpResponse) -> io::Result<()> {
    socket.write_all([response.head().as_str(), &response.body].concat().as_bytes())
}
