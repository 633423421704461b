//! Runs the terminals and the REST proxy. Each of their clients has an actor, which gives it links and a card.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::NodeId;
use shore_broker::node_directory;
use shore_client::{AnyClient, Input, Output};
use shore_log::memory::MemoryStore;
use shore_log::storage::ReadRange;
use shore_tools::rest::{HttpRequest, RequestId, RestOutput, RestProxy};
use shore_tools::shell::{Completion, Host, LogDirectories, Names, ProcessId, Shell, ShellOutput};
use shore_tools::{ClientId, ClientOutput, Environment};

use super::{World, WorldOutput};
use crate::action::ClientAction;
use crate::actor::{ActorId, Owner, Role, ToolActor};
use crate::event::EventKind;
use crate::links::Endpoint;
use crate::queue::WakeTarget;
use crate::remote::ProgramId;

#[derive(Clone, Default)]
pub(crate) struct Tools {
    pub shell: Shell,
    /// Starts with the first request.
    rest: Option<Box<RestProxy>>,
    callers: BTreeMap<RequestId, Caller>,
    actors: BTreeMap<(Owner, ClientId), ActorId>,
}

/// The sender of a request to the REST proxy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    /// With the host's number for the request.
    Host(u32),
    Process(ProcessId),
    Program(ProgramId, u32),
}

/// The exit status of a process that SIGKILL has ended.
const KILLED: u8 = 137;

impl World {
    pub fn shell(&self) -> &Shell {
        &self.tools.shell
    }

    /// Gives the terminals the files of an earlier world.
    pub fn restore_shell_files(&mut self, files: BTreeMap<String, Bytes>) {
        self.tools.shell.restore_files(files);
    }

    /// Returns the completions for the last word of `line`.
    pub fn complete(&self, terminal: u32, line: &str) -> Completion {
        let topics = self.newest_view().into_iter().flat_map(|view| view.topics).map(|topic| topic.name.to_string());
        let groups = self.nodes.keys().filter_map(|&id| self.node(id)).flat_map(|node| node.groups());
        let names = Names { topics: topics.collect(), groups: groups.map(|group| group.group.to_string()).collect() };
        self.tools.shell.complete(terminal, line, &names, &Disks(self.files().collect()))
    }

    /// Serves a request of the HTTP port. [`WorldOutput::Http`] has the response, with the same number.
    pub fn request_http(&mut self, number: u32, request: HttpRequest) {
        if let Some(uplink) = &mut self.uplink {
            uplink.report_http(number, request);
        } else if !self.serve_control_request(number, &request) {
            self.call_rest_proxy(Caller::Host(number), &request);
        }
        self.run_tools();
    }

    /// Cancels a request whose client has disconnected. The host still gets a response for it.
    pub fn cancel_http(&mut self, number: u32) {
        self.tools.cancel(|caller| caller == Caller::Host(number));
        self.run_tools();
    }

    /// Otherwise a waiting `consume` would take records that nobody receives.
    pub(crate) fn cancel_http_of_program(&mut self, program: ProgramId) {
        self.tools.cancel(|caller| matches!(caller, Caller::Program(owner, _) if owner == program));
        self.run_tools();
    }

    /// [`World::run_tools`] must follow.
    pub(crate) fn call_rest_proxy(&mut self, caller: Caller, request: &HttpRequest) {
        let environment = self.tool_environment();
        let rest = self.tools.rest.get_or_insert_with(|| Box::new(RestProxy::new(environment.clone())));
        self.tools.callers.insert(rest.request(environment, request), caller);
    }

    pub(super) fn deliver_to_tool(&mut self, owner: Owner, client: ClientId, input: Input) {
        match owner {
            Owner::Process(process) => self.tools.shell.handle(self.now, process, client, input),
            Owner::RestProxy => {
                if let Some(rest) = &mut self.tools.rest {
                    rest.handle(self.now, client, input.clone());
                }
            }
        }
        self.run_tools();
    }

    pub(super) fn wake_tools(&mut self) {
        self.tools.shell.wake(self.now);
        if let Some(rest) = &mut self.tools.rest {
            rest.wake(self.now);
        }
        self.run_tools();
    }

    pub(crate) fn act_on_tool(
        &mut self,
        name: &str,
        (owner, client): (Owner, ClientId),
        action: &ClientAction,
    ) -> Result<(), String> {
        let now = self.now;
        let Tools { shell, rest, .. } = &mut self.tools;
        match (owner, action) {
            (Owner::Process(id), ClientAction::Vanish) => {
                if let Some(process) = shell.process_mut(id) {
                    process.kill(KILLED);
                }
            }
            (Owner::Process(id), ClientAction::Stop) => {
                if let Some(process) = shell.process_mut(id) {
                    process.interrupt(now);
                }
            }
            (Owner::Process(_), _) => return Err(format!("{name} belongs to a command; stop it in the Terminal tab")),
            (Owner::RestProxy, ClientAction::Vanish)
                if rest.as_mut().is_some_and(|rest| rest.kill_consumer(client)) => {}
            (Owner::RestProxy, _) => {
                return Err(format!("{name} belongs to the REST proxy, which only HTTP requests control"));
            }
        }
        self.run_tools();
        Ok(())
    }

    /// Runs the terminals and the REST proxy until they wait.
    pub(crate) fn run_tools(&mut self) {
        loop {
            let mut has_work = false;
            while let Some(output) = self.tools.rest.as_mut().and_then(|rest| rest.poll()) {
                self.handle_rest_output(output);
            }
            let environment = self.tool_environment();
            let mut shell = core::mem::take(&mut self.tools.shell);
            let outputs = shell.run(&Host { environment, logs: &Disks(self.files().collect()) });
            self.tools.shell = shell;
            for output in outputs {
                has_work = true;
                self.handle_shell_output(output);
            }
            if !has_work {
                break;
            }
        }
        for (&(owner, client), id) in &self.tools.actors {
            if let (Some(client), Some(Role::Tool(actor))) =
                (self.tools.client(owner, client), self.actors.get_mut(id).map(|actor| &mut actor.role))
            {
                actor.update_state(client);
            }
        }
        let wake = self
            .tools
            .shell
            .next_wake()
            .into_iter()
            .chain(self.tools.rest.as_ref().and_then(|rest| rest.next_wake()))
            .min();
        self.queue.set_wake(WakeTarget::Tools, wake.map(|at| (at.max(self.now), "a timer of a tool")));
    }

    fn tool_environment(&self) -> Environment {
        let voters = self.nodes.values().next().into_iter().flat_map(|slot| slot.config.voters());
        let controllers = voters.map(|voter| (voter.host, voter.port)).collect();
        Environment {
            now: self.now,
            wall: self.wall(),
            client: self.client_config("tools"),
            controllers,
            is_interactive: false,
        }
    }

    fn handle_shell_output(&mut self, output: ShellOutput) {
        match output {
            ShellOutput::Client(process, output) => self.handle_client_output(Owner::Process(process), output),
            ShellOutput::Http(process, request) => self.call_rest_proxy(Caller::Process(process), &request),
            ShellOutput::CancelHttp(process) => self.tools.cancel(|caller| caller == Caller::Process(process)),
            ShellOutput::StartProgram(process, file) => {
                self.recorder.add(self.now, || EventKind::TerminalProgram { process, file: Some(file) });
            }
            ShellOutput::StopProgram(process) => {
                self.recorder.add(self.now, || EventKind::TerminalProgram { process, file: None });
            }
        }
    }

    fn handle_rest_output(&mut self, output: RestOutput) {
        match output {
            RestOutput::Client(output) => self.handle_client_output(Owner::RestProxy, output),
            RestOutput::Response(id, response) => {
                match self.tools.callers.remove(&id).expect("a request has one response") {
                    Caller::Host(number) => self.outputs.push_back(WorldOutput::Http { number, response }),
                    Caller::Process(process) => self.tools.shell.handle_response(process, &response),
                    Caller::Program(program, number) => {
                        self.recorder.add(self.now, || EventKind::HttpResponded { program, number, response });
                    }
                }
            }
        }
    }

    fn handle_client_output(&mut self, owner: Owner, output: ClientOutput) {
        let (client, output) = match output {
            ClientOutput::Network { client, output } => (client, output),
            ClientOutput::Opened { client, name } => return self.add_tool_actor(owner, client, &name),
            ClientOutput::Closed { client } => {
                if let Some(id) = self.tools.actors.remove(&(owner, client)) {
                    self.remove_actor(id);
                }
                return;
            }
        };
        let id = self.tools.actors[&(owner, client)];
        match (output, self.role_mut(id)) {
            (Output::Dial { conn, host, port }, _) => self.dial(Endpoint::Actor(id), conn, &host, port),
            (Output::Send { conn, frame }, _) => self.send_request(Endpoint::Actor(id), conn, frame.body()),
            (Output::Disconnect { conn }, _) => self.disconnect_client(Endpoint::Actor(id), conn),
            (Output::Event(activity), Some(Role::Tool(actor))) => {
                if let Some(event) = actor.observe(activity) {
                    self.recorder.add(self.now, || EventKind::Actor { actor: id, event });
                }
            }
            (Output::Event(_), _) => {}
        }
    }

    fn add_tool_actor(&mut self, owner: Owner, client: ClientId, client_id: &str) {
        let (is_admin, group) = match self.tools.client(owner, client) {
            Some(AnyClient::Consumer(consumer)) => (false, consumer.group_metadata().map(|member| member.group_id)),
            Some(AnyClient::Producer(_)) => (false, None),
            Some(AnyClient::Admin(_)) | None => (true, None),
        };
        let name = self.unused_name(client_id, is_admin);
        let id = self.add_actor(name.clone(), Role::Tool(Box::new(ToolActor::new(owner, client))));
        self.tools.actors.insert((owner, client), id);
        if let Some(group) = group {
            self.recorder.add(self.now, || EventKind::ProgramConsumerAdded { name, group });
        }
    }
}

impl Tools {
    fn cancel(&mut self, is_cancelled: impl Fn(Caller) -> bool) {
        let Some(rest) = &mut self.rest else { return };
        for (id, _) in self.callers.iter().filter(|(_, caller)| is_cancelled(**caller)) {
            rest.cancel(*id);
        }
    }

    fn client(&self, owner: Owner, client: ClientId) -> Option<&AnyClient> {
        match owner {
            Owner::Process(process) => self.shell.clients(process)?.get(client),
            Owner::RestProxy => self.rest.as_ref()?.clients().get(client),
        }
    }
}

struct Disks<'a>(BTreeMap<NodeId, &'a MemoryStore>);

impl LogDirectories for Disks<'_> {
    fn list(&self) -> Vec<(i32, Vec<String>)> {
        let list = |(node, files): (&NodeId, &&MemoryStore)| {
            let prefix = format!("{}/", node_directory(*node));
            (
                node.0,
                files.files().filter_map(|entry| Some(entry.file.as_str().strip_prefix(&prefix)?.to_owned())).collect(),
            )
        };
        self.0.iter().map(list).collect()
    }

    fn read(&self, node: i32, path: &str) -> Option<Bytes> {
        let files = self.0.get(&NodeId(node))?;
        let file = node_directory(NodeId(node)).join(path);
        let entry = files.files().find(|entry| entry.file == file)?;
        files.read(&ReadRange { file, position: 0, len: entry.len }).ok()
    }
}
