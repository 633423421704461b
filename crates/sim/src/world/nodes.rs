//! Nodes: starting, stopping and killing them, and carrying out their outputs.

use shore_base::NodeId;
use shore_broker::{Input, Node, Output, Role};
use shore_log::storage::{StoreCall, StoreOp, StoreReply};

use super::{World, WorldOutput};
use crate::disk::{Completion, Submission};
use crate::event::EventKind;
use crate::links::Endpoint;
use crate::node::{Lifecycle, NodeSlot};
use crate::queue::{Pending, Sleeper};
use crate::trace::Mark;

impl World {
    pub(crate) fn start_node(&mut self, node: NodeId) {
        let is_observed = self.watch.is_on();
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        let started = slot.start(self.now, self.wall, is_observed);
        self.trace.note(self.now, Mark::NodeUp, &[node.0 as u64], &[]);
        self.watch.add(self.now, || EventKind::NodeStarted { node });
        match started {
            Ok(()) => self.handle_node_outputs(node),
            Err(reason) => self.fail_boot(node, reason),
        }
    }

    /// Begins to shut a node down cleanly.
    pub(crate) fn stop_node(&mut self, node: NodeId) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        slot.lifecycle = match core::mem::replace(&mut slot.lifecycle, Lifecycle::Down) {
            Lifecycle::Up { node, .. } => Lifecycle::Stopping { node },
            other => other,
        };
        self.drive_node(node, Input::Stop);
    }

    /// Stops all nodes cleanly. [`WorldOutput::ShutDown`] follows. The controller stops last, because brokers need it
    /// until they have stopped.
    pub fn shut_down(&mut self) {
        self.is_shutting_down = true;
        self.continue_shut_down();
    }

    fn continue_shut_down(&mut self) {
        if !self.is_shutting_down {
            return;
        }
        let up = self.nodes.iter().filter(|(_, slot)| !slot.is_down());
        let (last, first): (Vec<NodeId>, Vec<NodeId>) =
            up.map(|(&node, _)| node).partition(|node| self.nodes[node].config.has_role(Role::Controller));
        if first.is_empty() && last.is_empty() {
            self.is_shutting_down = false;
            self.outputs.push_back(WorldOutput::ShutDown);
        }
        let next = if first.is_empty() { last } else { first };
        next.into_iter().for_each(|node| self.stop_node(node));
    }

    /// Whether all nodes are ready.
    pub fn is_ready(&self) -> bool {
        self.nodes.values().all(|slot| matches!(slot.lifecycle, Lifecycle::Up { ready: true, .. }))
    }

    /// Kills a node. Its connections break, and its disk keeps what a killed process or a power loss leaves.
    pub(crate) fn kill_node(&mut self, node: NodeId, power: bool) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        slot.kill(&mut self.crashes, power);
        let why = if power { "without power" } else { "killed" };
        self.watch.add(self.now, || EventKind::NodeKilled { node, why });
        self.disconnect_node(node, why);
        self.continue_shut_down();
    }

    fn fail_boot(&mut self, node: NodeId, reason: String) {
        if let Some(slot) = self.nodes.get_mut(&node) {
            slot.kill(&mut self.crashes, false);
        }
        self.watch.add(self.now, || EventKind::NodeBootFailed { node, reason: reason.clone() });
        self.outputs.push_back(WorldOutput::BootFailed { node, reason });
        self.disconnect_node(node, "boot failed");
        self.continue_shut_down();
    }

    /// Closes the connections of a node that is down.
    fn disconnect_node(&mut self, node: NodeId, why: &'static str) {
        self.trace.note(self.now, Mark::NodeDown, &[node.0 as u64], &[why.as_bytes()]);
        self.queue.set_wake(Sleeper::Node(node), None);
        for conn in self.links.of_node(node) {
            self.close_for_client(conn, format!("node {node} is down"));
        }
        let conns = self.nodes.get_mut(&node).map(|slot| std::mem::take(&mut slot.conns));
        conns.into_iter().flatten().for_each(|(_, conn)| self.close_for_node(conn));
    }

    /// Passes an input to a node and carries out the node's outputs.
    pub(crate) fn drive_node(&mut self, node: NodeId, input: Input) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        let now = slot.clock.read(self.now);
        let Some(machine) = slot.node_mut() else { return };
        machine.handle(now, input);
        self.handle_node_outputs(node);
    }

    fn handle_node_outputs(&mut self, node: NodeId) {
        while let Some(output) = self.nodes.get_mut(&node).and_then(NodeSlot::node_mut).and_then(Node::poll) {
            match output {
                Output::Respond { conn, frame } => self.send_response(conn, frame),
                Output::Close { conn, reason } => self.close_for_client(conn, reason),
                Output::Dial { conn, host, port } => self.dial(Endpoint::Node(node), conn, &host, port),
                Output::Send { conn, frame } => self.send_request(Endpoint::Node(node), conn, frame),
                Output::HangUp { conn } => self.hang_up(Endpoint::Node(node), conn),
                Output::Store(call) => self.submit_store_call(node, call),
                Output::Event(event) => {
                    self.watch.add(self.now, || EventKind::Node { node, event });
                }
                Output::Log(line) => {
                    self.watch.add(self.now, || EventKind::Log { node, line: line.clone() });
                    self.outputs.push_back(WorldOutput::Log { node, line });
                }
                Output::Ready => {
                    if let Some(Lifecycle::Up { ready, .. }) = self.nodes.get_mut(&node).map(|slot| &mut slot.lifecycle)
                    {
                        *ready = true;
                    }
                    self.watch.add(self.now, || EventKind::NodeReady { node });
                    self.outputs.push_back(WorldOutput::Ready { node });
                }
                Output::BootFailed { reason } => self.fail_boot(node, reason),
                Output::Stopped => {
                    if let Some(slot) = self.nodes.get_mut(&node) {
                        // The node may still wait for loads. Their replies must not reach its next incarnation.
                        slot.kill(&mut self.crashes, false);
                    }
                    self.watch.add(self.now, || EventKind::NodeStopped { node });
                    self.outputs.push_back(WorldOutput::Stopped { node });
                    self.disconnect_node(node, "stopped");
                    self.continue_shut_down();
                }
            }
        }
        let wake = self.nodes.get(&node).and_then(NodeSlot::next_wake);
        self.queue.set_wake(Sleeper::Node(node), wake);
    }

    /// Passes a store call to the node's disk. The node may crash during this call.
    fn submit_store_call(&mut self, node: NodeId, call: StoreCall) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        if self.trace.is_on() || self.watch.is_on() {
            let (ops, bytes) = match &call {
                StoreCall::Store { ops, .. } => (ops.len() as u32, ops.iter().map(StoreOp::written_bytes).sum()),
                StoreCall::Load { reads, .. } => (reads.len() as u32, 0),
                StoreCall::List { .. } => (1, 0),
            };
            let token = call.token();
            self.trace.note(self.now, Mark::Store, &[node.0 as u64, token.0, u64::from(ops), bytes], &[]);
            self.watch.add(self.now, || EventKind::Store { node, token, ops, bytes });
        }
        let (incarnation, power) = (slot.incarnation, slot.crash_is_power_loss);
        match slot.submit(self.now, call) {
            Submission::DoneAt(at) => self.queue.push(at, Pending::Disk { node, incarnation }, self.watch.cause),
            Submission::Crash => self.kill_node(node, power),
            Submission::Outside(call) => self.outputs.push_back(WorldOutput::Store { node, call }),
        }
    }

    /// Delivers the host's reply to a [`WorldOutput::Store`]. Replies must be in the order of the calls.
    pub fn store_reply(&mut self, node: NodeId, reply: StoreReply) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        if slot.accept_reply() {
            self.deliver_store_reply(node, reply);
        }
    }

    /// A disk completes its oldest store call. Ignored if the node was killed since (`incarnation`).
    pub(super) fn complete_store_call(&mut self, node: NodeId, incarnation: u32) {
        let slot = self.nodes.get_mut(&node).filter(|slot| slot.incarnation == incarnation && !slot.is_down());
        match slot.and_then(|slot| slot.complete(&mut self.crashes)) {
            Some(Completion::Reply(reply)) => self.deliver_store_reply(node, reply),
            Some(Completion::Outside(call)) => self.outputs.push_back(WorldOutput::Store { node, call }),
            None => {}
        }
    }

    fn deliver_store_reply(&mut self, node: NodeId, reply: StoreReply) {
        let (token, error) = (reply.token(), reply.error());
        self.trace.note(self.now, Mark::StoreDone, &[node.0 as u64, token.0, u64::from(error.is_some())], &[]);
        if self.watch.is_on() {
            let error = error.map(ToString::to_string);
            let cause = self.watch.add(self.now, || EventKind::StoreDone { node, token, error });
            self.watch.cause = cause;
        }
        self.drive_node(node, Input::Store(reply));
    }
}
