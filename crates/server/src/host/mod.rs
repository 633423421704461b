//! Runs nodes and their sockets on one thread. Each iteration of the event loop reads requests, runs the nodes,
//! executes their store calls, and sends responses.

mod handshakes;

use std::collections::HashMap;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token, Waker};
use shore_base::{ConnId, NodeId, SmallMap};
use shore_broker::ListenerId;
use shore_client::calls::{self, NewTopic};
use shore_client::{AnyClient, CallOptions, ClientError, Response};
use shore_live::{Address, Live};
use shore_log::storage::StoreReply;
use shore_sim::pace::Budget;
use shore_sim::{Action, LinkAction, ProgramEvent, Ticket, World, WorldOutput};
use shore_tools::rest::HttpResponse;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::security::Password;

use self::handshakes::Accepted;
use crate::actions::Actions;
use crate::application_files::ApplicationFiles;
use crate::buffers::{Buffers, MIN_BUFFER_SIZE};
use crate::clock::{self, Clock};
use crate::connection::{BufferedBytes, Connection, FIRST_REQUEST_TIMEOUT};
use crate::http::Http;
use crate::log_line;
use crate::peer::Peer;
use crate::security::Security;
use crate::store::Store;
use crate::stream::Stream;

const WAKER: Token = Token(usize::MAX);
/// The token of the first listener. The token of a connection is its id.
const FIRST_LISTENER: usize = usize::MAX - (1 << 16);
/// The tokens from here to the listeners are those of connections in their TLS handshake.
const FIRST_HANDSHAKE: usize = usize::MAX / 2;
/// Above this memory for all clients that have not logged in, those with large frames are closed.
const MAX_LOGIN_BYTES: usize = 32 << 20;
/// The longest sleep while clients are connected. This bounds how long a suspension can go unnoticed.
const MAX_SLEEP: Duration = Duration::from_millis(200);
/// The longest sleep without connections.
const MAX_IDLE_SLEEP: Duration = Duration::from_secs(3600);
/// Free buffers are dropped after this time without a request.
const BUFFERS_EXPIRE_AFTER: Duration = Duration::from_secs(2);
/// How long the host accepts no connections after an error, which is usually a lack of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// While the unsent responses exceed `queued.max.request.bytes`, a client must read something within this time.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(2);
/// If the unsent responses exceed `queued.max.request.bytes` by this factor, the host skips `UNREAD_TIMEOUT`.
const UNSENT_FACTOR: usize = 3;
/// How long the node may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum number of addresses in a log line about closed connections.
const MAX_LOGGED_PEERS: usize = 3;

/// Connection limits. Each one is a Kafka broker config.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// `socket.request.max.bytes`
    pub max_request_bytes: usize,
    /// `max.connections`
    pub max_connections: usize,
    /// `connections.max.idle.ms`; `None` for no limit.
    pub max_idle: Option<Duration>,
    /// `queued.max.request.bytes`
    pub max_queued_bytes: usize,
}

/// The listeners of brokers and controllers.
pub type Listeners = Vec<((NodeId, ListenerId), TcpListener)>;

/// The resources that survive when a node panics and is restarted.
pub struct Resources {
    pub poll: Poll,
    pub waker: Arc<Waker>,
    pub listeners: Listeners,
    pub store: Store,
    pub buffers: Buffers,
    /// Set by a signal.
    pub stop: Arc<AtomicBool>,
    pub actions: Option<Actions>,
    pub http: Http,
    /// `None` without `--data`.
    pub application_files: Option<ApplicationFiles>,
    /// Set by `--connect`.
    pub needs_connect_worker: bool,
    pub limits: Limits,
    pub security: Security,
    /// The users of `--user`.
    pub users: Vec<(String, Password)>,
    /// `None` without `--data`.
    pub store_root: Option<PathBuf>,
    /// Whether a port can ask for advice.
    pub gives_advice: bool,
    /// `None` without `--ui`.
    pub page_address: Option<Address>,
    /// The number of a `POST /reset`, until the new cluster is ready.
    pub reset_request: Option<u32>,
}

impl Resources {
    pub fn new(
        poll: Poll,
        waker: Arc<Waker>,
        mut listeners: Listeners,
        store: Store,
        buffers: Buffers,
        stop: Arc<AtomicBool>,
        limits: Limits,
    ) -> std::io::Result<Self> {
        for (index, (_, listener)) in listeners.iter_mut().enumerate() {
            poll.registry().register(listener, Token(FIRST_LISTENER + index), Interest::READABLE)?;
        }
        Ok(Self {
            poll,
            waker,
            listeners,
            store,
            buffers,
            stop,
            actions: None,
            http: Http::new(),
            application_files: None,
            needs_connect_worker: false,
            limits,
            security: Security::default(),
            users: Vec::new(),
            store_root: None,
            gives_advice: false,
            page_address: None,
            reset_request: None,
        })
    }

    pub fn waker(poll: &Poll) -> std::io::Result<Arc<Waker>> {
        Waker::new(poll.registry(), WAKER).map(Arc::new)
    }
}

pub struct Host<'a> {
    resources: &'a mut Resources,
    world: World,
    /// `None` unless a port can ask for advice.
    live: Option<Live>,
    /// With a single node, log lines do not name the node.
    has_one_node: bool,
    clock: Clock,
    /// What remains for this iteration.
    budget: Budget,
    connections: HashMap<ConnId, Connection>,
    handshakes: HashMap<Token, Accepted>,
    handshake_count: usize,
    /// Outbound connections to remote nodes.
    peers: HashMap<ConnId, Peer>,
    /// Connections with requests for the next iteration.
    to_receive: Vec<ConnId>,
    /// Connections with new responses, and those that can be written to again.
    to_send: Vec<ConnId>,
    /// Connections to close, and the reasons for the log. An empty reason is not logged.
    to_close: Vec<(ConnId, String)>,
    /// The addresses of the connections that this iteration has closed, by reason.
    closed: SmallMap<String, Vec<SocketAddr>>,
    /// The memory that the requests of all connections use.
    request_bytes: BufferedBytes,
    resume_accepting_at: Option<Instant>,
    next_timeout_check: Instant,
    last_request: Instant,
    replies: Vec<(NodeId, StoreReply)>,
    /// The topics of `--topic`, until the host begins to create them.
    topics: std::vec::IntoIter<NewTopic>,
    is_creating_topic: bool,
    /// The users of `--user`, until the host begins to create them.
    users: std::vec::IntoIter<(String, Password)>,
    adding_user: Option<Ticket>,
    /// The ready line waits for the stored applications.
    resuming: Option<Ticket>,
    on_ready: Option<Box<dyn FnOnce()>>,
    stopping_since: Option<Instant>,
    has_stopped: bool,
    /// Why the stop of the process is not clean.
    stop_failure: Option<String>,
}

impl<'a> Host<'a> {
    /// Creates a host for a world whose nodes have been booted.
    pub fn new(
        resources: &'a mut Resources,
        mut world: World,
        live: Option<Live>,
        topics: Vec<NewTopic>,
        on_ready: impl FnOnce() + 'static,
    ) -> Self {
        let now = Instant::now();
        // Within the process, messages take no time.
        let no_latency = LinkAction::SetLatency { of: None, latency: Duration::ZERO, jitter: Duration::ZERO };
        world.act(Action::Link(no_latency)).expect("this action does not fail");
        if let Some(files) = &resources.application_files {
            world.load_applications(files.stored.clone());
        }
        let has_one_node = world.snapshot().nodes.len() == 1;
        Self {
            users: resources.users.clone().into_iter(),
            adding_user: None,
            resources,
            world,
            live,
            has_one_node,
            clock: Clock::start(),
            budget: Budget::start(clock::now_micros),
            connections: HashMap::new(),
            handshakes: HashMap::new(),
            handshake_count: 0,
            peers: HashMap::new(),
            to_receive: Vec::new(),
            to_send: Vec::new(),
            to_close: Vec::new(),
            closed: SmallMap::new(),
            request_bytes: BufferedBytes::default(),
            resume_accepting_at: None,
            next_timeout_check: now,
            last_request: now,
            replies: Vec::new(),
            topics: topics.into_iter(),
            is_creating_topic: false,
            resuming: None,
            on_ready: Some(Box::new(on_ready)),
            stopping_since: None,
            has_stopped: false,
            stop_failure: None,
        }
    }

    /// Runs the event loop until the nodes have stopped. Errors are fatal: the supervisor does not restart after them.
    pub fn run(mut self) -> Result<(), String> {
        let mut events = Events::with_capacity(1024);
        self.run_until_idle()?;
        while !self.has_stopped {
            self.run_iteration(&mut events)?;
        }
        for (_, connection) in self.connections.drain() {
            connection.close(&self.resources.buffers);
        }
        let write_error = self.resources.application_files.as_mut().and_then(|files| files.error.take());
        self.stop_failure.or(write_error).map_or(Ok(()), Err)
    }

    /// Waits for a socket event or a timer, then does all pending work.
    fn run_iteration(&mut self, events: &mut Events) -> Result<(), String> {
        let sleep = self.poll_timeout();
        match self.resources.poll.poll(events, Some(sleep)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => {
                return Err(format!("cannot wait for sockets: {error}"));
            }
            _ => {}
        }
        let now = Instant::now();
        self.advance_clock(sleep);
        for event in &*events {
            self.handle_event(event, now);
        }
        self.resume_accepting(now);
        self.receive(now);
        if self.on_ready.is_none() {
            self.serve_http();
        }
        self.stop_on_signal(now);
        self.run_until_idle()?;
        self.run_actions()?;
        self.send(now);
        // The ledger must learn who a client is before its connection closes.
        if let Some(live) = &mut self.live {
            live.observe(&mut self.world);
            for (number, response) in live.release(&mut self.world) {
                self.resources.http.respond(number, response);
            }
        }
        self.close_connections(now);
        Ok(())
    }

    fn serve_http(&mut self) {
        if let Some((number, request)) = self.resources.http.admit_next()
            && !self.live.as_mut().is_some_and(|live| live.hold(&self.world, number, &request))
        {
            if request.address().0 == "rest" && request.path == "/reset" {
                self.begin_reset(number, &request.method);
            } else if let Some(response) = self.live.as_mut().and_then(|live| live.serve(&mut self.world, &request)) {
                self.resources.http.respond(number, response);
            } else {
                self.world.request_http(number, request);
            }
        }
        self.resources.http.cancel_abandoned_requests(&mut self.world);
    }

    /// Ends this host. The next one starts with an empty store, and responds when it is ready.
    fn begin_reset(&mut self, number: u32, method: &str) {
        let has_other_data = self.resources.store_root.is_some() || !self.peers.is_empty();
        match shore_live::check_reset(method, self.world.has_authorizer(), has_other_data) {
            Ok(()) if self.stopping_since.is_none() => {
                self.resources.reset_request = Some(number);
                self.has_stopped = true;
            }
            Ok(()) => self.resources.http.respond(number, HttpResponse::error(503, "The cluster is stopping.")),
            Err(refusal) => self.resources.http.respond(number, refusal),
        }
    }

    /// Continues with the actions of `--actions`, from the ready line until a signal.
    fn run_actions(&mut self) -> Result<(), String> {
        let is_serving = self.on_ready.is_none() && self.stopping_since.is_none();
        let Some(actions) = self.resources.actions.as_mut().filter(|_| is_serving) else { return Ok(()) };
        actions.start_next(&mut self.world);
        if actions.is_running() {
            self.run_until_idle()?;
            if let Some(actions) = &mut self.resources.actions {
                actions.report(&mut self.world);
            }
        }
        Ok(())
    }

    /// How long to wait for events.
    fn poll_timeout(&self) -> Duration {
        if self.to_receive.iter().any(|&conn| !self.world.has_backlog(conn)) && !self.is_request_queue_full() {
            return Duration::ZERO;
        }
        let is_acting = self.resources.actions.as_ref().is_some_and(Actions::is_running);
        let is_idle = self.connections.is_empty() && self.handshakes.is_empty() && self.peers.is_empty() && !is_acting;
        let mut sleep = if is_idle { MAX_IDLE_SLEEP } else { MAX_SLEEP };
        if let Some((due, _)) = self.world.next_due() {
            sleep = sleep.min(due.since(self.world.now()));
        }
        if let Some(resume_at) = self.resume_accepting_at {
            sleep = sleep.min(resume_at.saturating_duration_since(Instant::now()));
        }
        sleep
    }

    fn advance_clock(&mut self, slept: Duration) {
        let (step, was_suspended) = self.clock.step(slept);
        self.budget = Budget::start(clock::now_micros);
        self.advance_world(step);
        if was_suspended {
            self.world.set_wall(clock::wall());
        }
    }

    fn advance_world(&mut self, by: Duration) {
        let to = self.world.now() + by;
        self.world.advance_within(to, &mut self.budget);
    }

    fn handle_event(&mut self, event: &mio::event::Event, now: Instant) {
        match event.token() {
            WAKER => {}
            Token(token) if token >= FIRST_LISTENER => self.accept(token - FIRST_LISTENER, now),
            token if token.0 >= FIRST_HANDSHAKE => self.continue_handshake(token, now),
            Token(token) => {
                let conn = ConnId(token as u64);
                if self.peers.contains_key(&conn) {
                    return self.handle_peer(conn);
                }
                let Some(connection) = self.connections.get_mut(&conn) else { return };
                if event.is_readable() || event.is_read_closed() || event.is_error() {
                    connection.readable = true;
                    self.to_receive.push(conn);
                }
                if event.is_writable() {
                    connection.writable = true;
                    self.to_send.push(conn);
                }
            }
        }
    }

    fn resume_accepting(&mut self, now: Instant) {
        if self.resume_accepting_at.is_some_and(|resume_at| resume_at <= now) {
            self.resume_accepting_at = None;
            for index in 0..self.resources.listeners.len() {
                self.accept(index, now);
            }
        }
    }

    fn accept(&mut self, index: usize, now: Instant) {
        if self.on_ready.is_some() || self.stopping_since.is_some() {
            return;
        }
        loop {
            let (node, listener) = &self.resources.listeners[index];
            let node = *node;
            let (socket, peer) = match listener.accept() {
                Ok(accepted) => accepted,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) if matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::ConnectionAborted) => continue,
                Err(error) => {
                    log_line(format_args!("cannot accept a connection: {error}"));
                    self.resume_accepting_at = Some(now + ACCEPT_BACKOFF);
                    return;
                }
            };
            let open = self.connections.len() + self.handshakes.len();
            if open >= self.resources.limits.max_connections {
                log_line(format_args!("refused {peer}: max.connections={open} are open"));
                continue;
            }
            let _ = socket.set_nodelay(true);
            let accepted = |session| Accepted { stream: Stream::new(socket, session), peer, listener: node, at: now };
            match self.resources.security.tls_servers.get(&node.1).map(|tls| tls.accept(&self.resources.buffers)) {
                None => self.open_connection(accepted(None), now),
                Some(Ok(session)) => self.begin_handshake(accepted(Some(session))),
                Some(Err(error)) => log_line(format_args!("refused {peer}: {error}")),
            }
        }
    }

    /// Introduces a connection to its node.
    fn open_connection(&mut self, Accepted { mut stream, peer, listener, .. }: Accepted, now: Instant) {
        let mut client = shore_broker::Peer::outside(&peer.ip().to_canonical().to_string());
        client.certificate = stream.peer_subject();
        let conn = self.world.connect_client(listener, client);
        let interest = Interest::READABLE | Interest::WRITABLE;
        if let Err(error) =
            self.resources.poll.registry().register(&mut stream.socket, Token(conn.0 as usize), interest)
        {
            log_line(format_args!("refused {peer}: {error}"));
            return self.world.disconnect(conn);
        }
        let mut connection = Connection::new(stream, peer, self.resources.limits.max_request_bytes, now);
        connection.set_login_limit(self.resources.security.max_login_frame_bytes.get(&listener.1).copied());
        // The TLS handshake may have read the first request already, and then the socket reports no event for it.
        connection.readable = true;
        self.to_receive.push(conn);
        self.connections.insert(conn, connection);
    }

    /// Reads requests and passes them to the node.
    fn receive(&mut self, now: Instant) {
        if self.is_request_queue_full() {
            return;
        }
        let mut conns = std::mem::take(&mut self.to_receive);
        conns.sort_unstable();
        conns.dedup();
        for &conn in &conns {
            let Some(connection) = self.connections.get_mut(&conn) else { continue };
            if self.world.has_backlog(conn) {
                self.to_receive.push(conn);
                continue;
            }
            let before = connection.request_bytes();
            if connection.is_logging_in() && self.world.is_authenticated(conn) {
                connection.set_login_limit(None);
            }
            let received = connection.receive(&self.resources.buffers, now, |frame| self.world.receive(conn, frame));
            self.request_bytes.update(before, connection.request_bytes());
            self.last_request = now;
            let reason = match received {
                Err(error) => error.to_string(),
                Ok(()) if connection.is_done() => String::new(),
                Ok(())
                    if self.request_bytes.logins > MAX_LOGIN_BYTES
                        && connection.request_bytes().logins > MIN_BUFFER_SIZE =>
                {
                    "too many clients send large frames before their login".to_owned()
                }
                Ok(()) if self.request_bytes.incomplete > self.resources.limits.max_queued_bytes => {
                    format!(
                        "incomplete requests have {} bytes (queued.max.request.bytes)",
                        self.request_bytes.incomplete
                    )
                }
                Ok(()) => {
                    if connection.has_more_to_read() {
                        self.to_receive.push(conn);
                    }
                    continue;
                }
            };
            self.to_close.push((conn, reason));
        }
    }

    /// Whether the requests in flight exceed `queued.max.request.bytes`, so that reading must pause.
    fn is_request_queue_full(&self) -> bool {
        self.request_bytes.in_flight > self.resources.limits.max_queued_bytes
    }

    /// Runs the nodes and the store until both are idle, or the budget is spent.
    fn run_until_idle(&mut self) -> Result<(), String> {
        loop {
            // Delivers the messages between nodes.
            self.advance_world(Duration::ZERO);
            if let Some(result) = self.adding_user.and_then(|ticket| self.world.take_action_result(ticket)) {
                self.adding_user = None;
                if self.stopping_since.is_none() {
                    result.map_err(|reason| format!("cannot create the users of --user: {reason}"))?;
                    self.add_next_user();
                }
            }
            if self.resuming.take_if(|ticket| self.world.take_action_result(*ticket).is_some()).is_some() {
                self.report_ready();
            }
            if let Some(files) = &mut self.resources.application_files {
                files.update(&self.world);
            }
            while let Some(output) = self.world.poll() {
                self.handle_output(output)?;
            }
            self.resources.store.flush(&mut self.replies);
            if self.replies.is_empty() {
                return Ok(());
            }
            for (node, reply) in self.replies.drain(..) {
                self.world.store_reply(node, reply);
            }
        }
    }

    fn handle_output(&mut self, output: WorldOutput) -> Result<(), String> {
        match output {
            WorldOutput::Respond { conn, frame } => self.respond(conn, &frame),
            WorldOutput::Close { conn, reason } => self.to_close.push((conn, reason)),
            WorldOutput::Dial { conn, host, port } => self.connect_peer(conn, &host, port),
            WorldOutput::SendRequest { conn, frame } => {
                if self.peers.get_mut(&conn).is_some_and(|peer| peer.send_frame(&Frame::from_body(frame)).is_err()) {
                    self.close_peer(conn);
                }
            }
            WorldOutput::Disconnect { conn } => self.remove_peer(conn),
            WorldOutput::Store { node, call } => self.resources.store.start(node, call, &mut self.replies),
            WorldOutput::Log { line, .. } if self.has_one_node => log_line(format_args!("{line}")),
            WorldOutput::Log { node, line } => log_line(format_args!("node {node}: {line}")),
            WorldOutput::ApplicationLog(line) => log_line(format_args!("{line}")),
            WorldOutput::Ready { .. } => {
                if self.world.is_ready() && !self.is_creating_topic && self.adding_user.is_none() {
                    self.create_next_topic();
                }
            }
            WorldOutput::Program { client, event: ProgramEvent::Admin(event) } => {
                check_created_topics(event.result)
                    .map_err(|reason| format!("cannot create the topics of --topic: {reason}"))?;
                self.world.stop_actor(client);
                self.is_creating_topic = false;
                self.create_next_topic();
            }
            WorldOutput::BootFailed { reason, .. } => return Err(format!("cannot start: {reason}")),
            WorldOutput::Http { number, response } => self.resources.http.respond(number, response),
            WorldOutput::Stopped { node, has_lost_writes: true } if self.stopping_since.is_some() => {
                self.stop_failure = Some(format!("node {node} could not store its last writes"));
            }
            WorldOutput::Stopped { .. } => {}
            WorldOutput::Program { .. } | WorldOutput::Timer(_) => {}
            WorldOutput::ShutDown => self.has_stopped = true,
        }
        Ok(())
    }

    fn connect_peer(&mut self, conn: ConnId, host: &str, port: u16) {
        let interest = Interest::READABLE | Interest::WRITABLE;
        let registry = self.resources.poll.registry();
        let tls = self.resources.security.tls_client(host, port);
        let connected = Peer::connect(host, port, tls, &self.resources.buffers).and_then(|mut peer| {
            registry.register(&mut peer.stream.socket, Token(conn.0 as usize), interest)?;
            Ok(peer)
        });
        match connected {
            Ok(peer) => {
                self.peers.insert(conn, peer);
            }
            Err(_) => self.world.peer_closed(conn),
        }
    }

    /// Handles a socket event on a connection to a remote node.
    fn handle_peer(&mut self, conn: ConnId) {
        let Some(peer) = self.peers.get_mut(&conn) else { return };
        let mut responses = Vec::new();
        let (opened, result) = peer.handle_event(&self.resources.buffers, &mut responses);
        if opened {
            self.world.peer_opened(conn);
        }
        for response in responses {
            self.world.peer_responded(conn, response);
        }
        if let Err(error) = result {
            if error.kind() == ErrorKind::InvalidData {
                log_line(format_args!("cannot connect to a broker of another process: {error}"));
            }
            self.close_peer(conn);
        }
    }

    /// Closes the connection and tells the node, which reconnects if it needs to.
    fn close_peer(&mut self, conn: ConnId) {
        self.remove_peer(conn);
        self.world.peer_closed(conn);
    }

    fn remove_peer(&mut self, conn: ConnId) {
        if let Some(mut peer) = self.peers.remove(&conn) {
            let _ = self.resources.poll.registry().deregister(&mut peer.stream.socket);
            peer.close(&self.resources.buffers);
        }
    }

    fn respond(&mut self, conn: ConnId, frame: &Frame) {
        if let Some(connection) = self.connections.get_mut(&conn) {
            let before = connection.request_bytes();
            connection.respond(frame.parts());
            self.request_bytes.update(before, connection.request_bytes());
            self.to_send.push(conn);
            if self.request_bytes.unsent / UNSENT_FACTOR > self.resources.limits.max_queued_bytes {
                self.close_unread_connections(Duration::ZERO);
            }
        }
    }

    /// Closes the connections whose clients have read nothing for `timeout`, until the unsent responses are
    /// within `queued.max.request.bytes`.
    fn close_unread_connections(&mut self, timeout: Duration) {
        let limit = self.resources.limits.max_queued_bytes;
        if self.request_bytes.unsent <= limit {
            return;
        }
        let is_unread = |connection: &Connection| {
            connection.request_bytes().unsent > 0 && connection.last_active.elapsed() >= timeout
        };
        let unread = self.connections.iter().filter(|(_, connection)| is_unread(connection));
        let mut unread: Vec<_> = unread.map(|(conn, connection)| (connection.last_active, *conn)).collect();
        unread.sort_unstable();
        for (_, conn) in unread {
            if self.request_bytes.unsent > limit {
                self.close_connection(conn, "too many responses are unread (queued.max.request.bytes)".to_owned());
            }
        }
    }

    /// Each topic gets its own request, because the controller limits the partitions of one request.
    fn create_next_topic(&mut self) {
        let Some(topic) = self.topics.next() else { return self.add_next_user() };
        self.is_creating_topic = true;
        let admin = self.world.open_direct_admin();
        self.world.use_client(admin, |client, clock| {
            if let AnyClient::Admin(admin) = client {
                admin.call(clock.now, calls::create_topics(vec![topic]).into(), CallOptions::default());
            }
        });
    }

    fn add_next_user(&mut self) {
        let Some((name, password)) = self.users.next() else { return self.resume_applications() };
        self.adding_user = Some(self.world.act_and_track(Action::add_user(&name, password)));
    }

    fn resume_applications(&mut self) {
        if self.on_ready.is_some() && self.resuming.is_none() && self.stopping_since.is_none() {
            self.resuming = self.world.resume_applications(Vec::new());
        }
        if self.resuming.is_none() {
            self.report_ready();
        }
    }

    fn report_ready(&mut self) {
        let Some(ready) = self.on_ready.take() else { return };
        if self.resources.needs_connect_worker && self.stopping_since.is_none() {
            self.world.ensure_connect_worker();
        }
        match self.resources.reset_request.take() {
            Some(number) => self.resources.http.respond(number, HttpResponse::success()),
            None => ready(),
        }
        self.resume_accepting_at = Some(Instant::now());
    }

    /// Sends responses.
    fn send(&mut self, now: Instant) {
        let mut conns = std::mem::take(&mut self.to_send);
        conns.sort_unstable();
        conns.dedup();
        for conn in conns.drain(..) {
            let Some(connection) = self.connections.get_mut(&conn) else { continue };
            let before = connection.request_bytes();
            let sent = connection.send(now);
            self.request_bytes.update(before, connection.request_bytes());
            match sent {
                Err(error) => self.to_close.push((conn, error.to_string())),
                Ok(()) if connection.is_done() => self.to_close.push((conn, String::new())),
                Ok(()) if connection.has_more_to_read() => self.to_receive.push(conn),
                Ok(()) => {}
            }
        }
        self.to_send = conns;
    }

    fn close_connections(&mut self, now: Instant) {
        self.find_timeouts(now);
        self.close_unread_connections(UNREAD_TIMEOUT);
        while let Some((conn, reason)) = self.to_close.pop() {
            self.close_connection(conn, reason);
        }
        for (reason, peers) in std::mem::take(&mut self.closed) {
            let names: Vec<String> = peers.iter().take(MAX_LOGGED_PEERS).map(SocketAddr::to_string).collect();
            let more = match peers.len().saturating_sub(MAX_LOGGED_PEERS) {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            log_line(format_args!("closed {}{more}: {reason}", names.join(", ")));
        }
        if now.duration_since(self.last_request) > BUFFERS_EXPIRE_AFTER {
            self.resources.buffers.trim();
        }
    }

    fn close_connection(&mut self, conn: ConnId, reason: String) {
        let Some(mut connection) = self.connections.remove(&conn) else { return };
        self.note_closed(connection.peer, reason);
        self.request_bytes.update(connection.request_bytes(), BufferedBytes::default());
        let _ = connection.send(Instant::now());
        let _ = self.resources.poll.registry().deregister(&mut connection.stream.socket);
        connection.close(&self.resources.buffers);
        self.world.disconnect(conn);
    }

    fn note_closed(&mut self, peer: SocketAddr, reason: String) {
        if !reason.is_empty() && self.stopping_since.is_none() {
            self.closed.entry(reason).or_default().push(peer);
        }
    }

    /// Finds connections that exceed a time limit. The check interval is a quarter of the shortest limit.
    fn find_timeouts(&mut self, now: Instant) {
        if now < self.next_timeout_check {
            return;
        }
        let max_idle = self.resources.limits.max_idle;
        let shortest = max_idle.unwrap_or(FIRST_REQUEST_TIMEOUT).min(FIRST_REQUEST_TIMEOUT);
        self.next_timeout_check = now + shortest / 4;
        self.close_slow_handshakes(now);
        // A fetch may wait for days. While the queue is full, the host would not even notice that its client is gone.
        let fair_share = self.is_request_queue_full().then(|| self.request_bytes.in_flight / self.connections.len());
        for (&conn, connection) in &self.connections {
            if let Some(reason) = connection.timeout_reason(now, max_idle) {
                self.to_close.push((conn, reason));
            } else if fair_share.is_some_and(|share| connection.request_bytes().in_flight >= share)
                && now.duration_since(connection.last_active) > shortest
            {
                self.to_close
                    .push((conn, "its waiting requests block all others (queued.max.request.bytes)".to_owned()));
            }
        }
    }

    fn stop_on_signal(&mut self, now: Instant) {
        match self.stopping_since {
            None if self.resources.stop.load(Ordering::Relaxed) => {
                log_line(format_args!("stopping"));
                self.stopping_since = Some(now);
                self.world.shut_down();
            }
            Some(since) if now.duration_since(since) > STOP_TIMEOUT => {
                self.stop_failure = Some("a node did not stop in time; the next start will recover its logs".into());
                self.has_stopped = true;
            }
            _ => {}
        }
    }
}

/// A topic that already exists is not an error.
fn check_created_topics(result: Result<Response, ClientError>) -> Result<(), String> {
    let outcomes = result.map_err(|error| error.to_string())?.outcomes;
    match outcomes.iter().find(|topic| ![0, ErrorCode::TopicAlreadyExists.code()].contains(&topic.code)) {
        Some(topic) => Err(format!("{}: {}: {}", topic.name, ClientError::from_code(topic.code), topic.text())),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
