//! Nodes: starting, stopping and killing them, and carrying out their outputs.

use shore_base::{NodeId, Uuid};
use shore_broker::{Input, MAX_NEEDED_ACLS, Node, Output};
use shore_log::storage::{StoreCall, StoreOp, StoreReply};

use super::{Engine, WorldOutput};
use crate::action::NodeAction;
use crate::disk::{Completion, Submission};
use crate::event::EventKind;
use crate::links::{Endpoint, Transport};
use crate::node::{Lifecycle, NodeSlot};
use crate::queue::{Pending, WakeTarget};
use crate::trace::EntryKind;

impl Engine {
    pub(crate) fn start_node(&mut self, node: NodeId) {
        let is_observed = self.recorder.is_enabled();
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        slot.restarts_after = None;
        let started = slot.start(self.now, self.wall, is_observed);
        if let Some(started) = slot.node_mut() {
            started.audit_access(self.needed_acls.is_some());
        }
        self.trace.record(self.now, EntryKind::NodeUp, &[node.0 as u64], &[]);
        self.recorder.add(self.now, || EventKind::NodeStarted { node });
        match started {
            Ok(()) => self.handle_node_outputs(node),
            Err(error) => self.fail_boot(node, error.into()),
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

    /// The cluster's id, even if all nodes are down. `None` in a world without nodes.
    pub fn cluster_id(&self) -> Option<Uuid> {
        self.nodes.values().next().map(|slot| slot.config.cluster_id)
    }

    /// The config of the first broker, even if it is down.
    pub fn broker_config(&self) -> Option<&shore_broker::NodeConfig> {
        self.nodes.values().find(|slot| slot.is_broker()).map(|slot| &slot.config)
    }

    /// Whether all nodes are ready.
    pub fn is_ready(&self) -> bool {
        self.nodes.values().all(NodeSlot::is_ready)
    }

    /// The brokers that serve clients.
    pub fn ready_brokers(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.iter().filter(|(_, slot)| slot.is_broker() && slot.is_ready()).map(|(id, _)| *id)
    }

    /// Kills a node. Its connections break, and its disk keeps what a killed process or a power loss leaves.
    pub(crate) fn kill_node(&mut self, node: NodeId, is_power_loss: bool) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        slot.kill(&mut self.crashes, is_power_loss);
        let reason = if is_power_loss { "without power" } else { "killed" };
        self.recorder.add(self.now, || EventKind::NodeKilled { node, is_power_loss });
        self.disconnect_node(node, reason);
        self.continue_shutdown();
    }

    fn fail_boot(&mut self, node: NodeId, reason: String) {
        if let Some(slot) = self.nodes.get_mut(&node) {
            slot.kill(&mut self.crashes, false);
        }
        self.recorder.add(self.now, || EventKind::NodeBootFailed { node, reason: reason.clone() });
        if !self.track_boot_failure(node, &reason) {
            self.outputs.push_back(WorldOutput::BootFailed { node, reason });
        }
        self.disconnect_node(node, "boot failed");
        self.continue_shutdown();
    }

    /// Closes the connections of a node that is down.
    fn disconnect_node(&mut self, node: NodeId, reason: &'static str) {
        self.trace.record(self.now, EntryKind::NodeDown, &[node.0 as u64], &[reason.as_bytes()]);
        self.queue.set_wake(WakeTarget::Node(node), None);
        for conn in self.links.of_node(node) {
            self.close_node_side(conn, format!("node {node} is down"));
        }
        let conns = self.nodes.get_mut(&node).map(|slot| std::mem::take(&mut slot.conns));
        for (_, conn) in conns.into_iter().flatten() {
            self.close_client_side(conn);
        }
    }

    /// Passes an input to a node and carries out the node's outputs.
    pub(crate) fn drive_node(&mut self, node: NodeId, input: Input) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        let now = slot.clock.read(self.now);
        let Some(running) = slot.node_mut() else { return };
        running.handle(now, input);
        self.handle_node_outputs(node);
    }

    fn handle_node_outputs(&mut self, node: NodeId) {
        while let Some(output) = self.nodes.get_mut(&node).and_then(NodeSlot::node_mut).and_then(Node::poll) {
            match output {
                Output::Respond { conn, frame } => self.send_response(conn, frame),
                Output::Close { conn, reason } => self.close_node_side(conn, reason),
                Output::Dial { conn, host, port } => {
                    self.dial(Endpoint::Node(node), conn.into(), &host, port, Transport::Matching)
                }
                Output::Send { conn, frame } => self.send_request(Endpoint::Node(node), conn.into(), frame),
                Output::Disconnect { conn } => self.disconnect_client(Endpoint::Node(node), conn.into()),
                Output::Store(call) => self.submit_store_call(node, call),
                Output::Event(event) => {
                    self.recorder.add(self.now, || EventKind::Node { node, event });
                }
                Output::AclNeeded(acl) => {
                    if let Some(needed) = self.needed_acls.as_mut().filter(|needed| needed.len() < MAX_NEEDED_ACLS) {
                        needed.insert(acl);
                    }
                }
                Output::Log(line) => {
                    self.recorder.add(self.now, || EventKind::Log { node, line: line.clone() });
                    self.outputs.push_back(WorldOutput::Log { node, line });
                }
                Output::Ready => {
                    if let Some(Lifecycle::Up { ready, .. }) = self.nodes.get_mut(&node).map(|slot| &mut slot.lifecycle)
                    {
                        *ready = true;
                    }
                    self.recorder.add(self.now, || EventKind::NodeReady { node });
                    self.outputs.push_back(WorldOutput::Ready { node });
                }
                Output::BootFailed { reason } => self.fail_boot(node, reason),
                Output::Stopped => {
                    let has_lost_writes = self.node(node).is_some_and(Node::has_failing_store);
                    if let Some(slot) = self.nodes.get_mut(&node) {
                        // The node may still wait for loads. Their replies must not reach its next incarnation.
                        slot.kill(&mut self.crashes, false);
                    }
                    self.recorder.add(self.now, || EventKind::NodeStopped { node });
                    self.outputs.push_back(WorldOutput::Stopped { node, has_lost_writes });
                    self.disconnect_node(node, "stopped");
                    let downtime = self.nodes.get(&node).and_then(|slot| slot.restarts_after);
                    if let Some(downtime) = downtime.filter(|_| self.shutdown.is_none()) {
                        self.schedule(self.now + downtime, self.catalogue.node_action(node, NodeAction::Start));
                    }
                    self.continue_shutdown();
                }
            }
        }
        let wake = self.nodes.get(&node).and_then(NodeSlot::next_wake);
        self.queue.set_wake(WakeTarget::Node(node), wake);
    }

    /// Passes a store call to the node's disk. The node may crash during this call.
    fn submit_store_call(&mut self, node: NodeId, call: StoreCall) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        if self.trace.is_enabled() || self.recorder.is_enabled() {
            let (ops, bytes) = match &call {
                StoreCall::Store { ops, .. } => (ops.len() as u32, ops.iter().map(StoreOp::written_bytes).sum()),
                StoreCall::Load { reads, .. } => (reads.len() as u32, 0),
                StoreCall::List { .. } => (1, 0),
            };
            let token = call.token();
            self.trace.record(self.now, EntryKind::Store, &[node.0 as u64, token.0, u64::from(ops), bytes], &[]);
            self.recorder.add(self.now, || EventKind::Store { node, token, ops, bytes });
        }
        let incarnation = slot.incarnation;
        let is_power_loss = slot.crash_is_power_loss;
        match slot.submit(self.now, call) {
            Submission::DoneAt(at) => self.queue.push(at, Pending::Disk { node, incarnation }, self.recorder.cause),
            Submission::Crash => self.kill_node(node, is_power_loss),
            Submission::External(call) => self.outputs.push_back(WorldOutput::Store { node, call }),
        }
    }

    /// Delivers the host's reply to a [`WorldOutput::Store`]. Replies must be in the order of the calls.
    pub fn store_reply(&mut self, node: NodeId, reply: StoreReply) {
        let Some(slot) = self.nodes.get_mut(&node) else { return };
        if slot.accept_reply() {
            self.deliver_store_reply(node, reply);
        }
    }

    /// Completes a disk's oldest store call, unless the call belongs to an earlier incarnation of the node.
    pub(super) fn complete_store_call(&mut self, node: NodeId, incarnation: u32) {
        let slot = self.nodes.get_mut(&node).filter(|slot| slot.incarnation == incarnation && !slot.is_down());
        match slot.and_then(|slot| slot.complete(&mut self.crashes)) {
            Some(Completion::Reply(reply)) => self.deliver_store_reply(node, reply),
            Some(Completion::External(call)) => self.outputs.push_back(WorldOutput::Store { node, call }),
            None => {}
        }
    }

    fn deliver_store_reply(&mut self, node: NodeId, reply: StoreReply) {
        let token = reply.token();
        let error = reply.error();
        self.trace.record(self.now, EntryKind::StoreDone, &[node.0 as u64, token.0, u64::from(error.is_some())], &[]);
        if self.recorder.is_enabled() {
            let error = error.map(ToString::to_string);
            let cause = self.recorder.add(self.now, || EventKind::StoreDone { node, token, error });
            self.recorder.cause = cause;
        }
        self.drive_node(node, Input::Store(reply));
    }
}
