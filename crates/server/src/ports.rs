//! Opens one port for each listener of each node. The configs describe the first broker, and the ports of the others
//! count up from there.

use std::collections::BTreeMap;
use std::net::{IpAddr, ToSocketAddrs};

use shore_base::NodeId;
use shore_broker::{Listener, ListenerId, NodeAddress, Role};
use shore_cli::ServeOptions;

use crate::host::Listeners;
use crate::listener;
use crate::serve::Failure;

/// An open listener of a node.
pub struct Port {
    pub node: NodeId,
    pub id: ListenerId,
    /// With the real port, and a complete advertised address.
    pub listener: Listener,
    /// Empty for loopback.
    pub addresses: Vec<IpAddr>,
}

impl Port {
    pub fn advertised(&self) -> NodeAddress {
        NodeAddress { id: self.node, host: self.listener.advertised_host.clone(), port: self.listener.advertised_port }
    }
}

/// `brokers` has the port of each broker's first listener. Controllers get ports only if the options ask for them.
pub fn open(
    options: &ServeOptions,
    brokers: &[(NodeId, u16)],
    controllers: &[NodeId],
) -> Result<(Vec<Port>, Listeners), Failure> {
    let mut ports = plan(options, brokers, controllers).map_err(Failure::Usage)?;
    // A free port that the system picks could be one that a later listener names.
    let mut order: Vec<&mut Port> = ports.iter_mut().collect();
    order.sort_by_key(|port| port.listener.port == 0);
    let mut sockets = Vec::new();
    for port in order {
        let listener = &mut port.listener;
        let option = match listener.role {
            _ if options.has_own_listeners => "--config listeners",
            Role::Broker => "--port",
            Role::Controller => "--controller-port",
        };
        let opened = listener::listen(&port.addresses, listener.port, option).map_err(Failure::Listen)?;
        listener.port = opened[0].local_addr().map_err(|error| Failure::Listen(error.to_string()))?.port();
        if listener.advertised_port == 0 {
            listener.advertised_port = listener.port;
        }
        sockets.extend(opened.into_iter().map(|socket| ((port.node, port.id), socket)));
    }
    Ok((ports, sockets))
}

/// In the result, port 0 means any free port, and the advertised port 0 means the real one.
fn plan(options: &ServeOptions, brokers: &[(NodeId, u16)], controllers: &[NodeId]) -> Result<Vec<Port>, String> {
    let mut ports = Vec::new();
    let of_role = |role| options.listeners.iter().filter(move |listener| listener.role == role);
    for (index, &(node, first_port)) in brokers.iter().enumerate() {
        // `--broker ID:PORT` moves all listeners of a broker by the same distance.
        let is_moved = first_port != 0 && options.port != 0;
        let distance = if is_moved { i32::from(first_port) - i32::from(options.port) } else { index as i32 };
        for (position, template) in of_role(Role::Broker).enumerate() {
            let port = if position == 0 { first_port } else { move_port(template, template.port, distance)? };
            ports.push(plan_port(options, (node, ListenerId::Broker(position as u8)), template, port, index)?);
        }
    }
    if let Some(template) = of_role(Role::Controller).next() {
        for (index, &node) in controllers.iter().enumerate() {
            let port = move_port(template, template.port, index as i32)?;
            ports.push(plan_port(options, (node, ListenerId::Controller), template, port, index)?);
        }
    }
    check_collisions(&ports)?;
    Ok(ports)
}

fn plan_port(
    options: &ServeOptions,
    (node, id): (NodeId, ListenerId),
    template: &Listener,
    port: u16,
    index: usize,
) -> Result<Port, String> {
    let addresses = resolve(&template.host, &options.listen)?;
    let mut listener = template.clone();
    listener.port = port;
    listener.advertised_port = move_port(template, template.advertised_port, index as i32)?;
    if listener.advertised_host.is_empty() {
        listener.advertised_host = listener::advertised_host(&addresses);
    }
    Ok(Port { node, id, listener, addresses })
}

fn move_port(listener: &Listener, port: u16, distance: i32) -> Result<u16, String> {
    if port == 0 {
        return Ok(0);
    }
    let moved = u16::try_from(i32::from(port) + distance).ok().filter(|&moved| moved != 0);
    moved.ok_or_else(|| format!("the port {port} of listener {} leaves no room for all nodes", listener.name))
}

fn resolve(host: &str, default: &[IpAddr]) -> Result<Vec<IpAddr>, String> {
    match host {
        "" => Ok(default.to_vec()),
        "localhost" => Ok(Vec::new()),
        _ => {
            let found = (host, 0).to_socket_addrs().ok().and_then(|found| found.min_by_key(|found| found.is_ipv6()));
            let found = found.ok_or_else(|| format!("--config listeners: cannot resolve {host}; use an IP address"))?;
            Ok(vec![found.ip()])
        }
    }
}

fn check_collisions(ports: &[Port]) -> Result<(), String> {
    let mut owners = BTreeMap::new();
    for port in ports.iter().filter(|port| port.listener.port != 0) {
        if let Some(other) = owners.insert(port.listener.port, port) {
            return Err(format!(
                "listener {} of node {} and listener {} of node {} would both have port {}; ports count up for each \
                 node, so choose ports that are further apart",
                other.listener.name, other.node, port.listener.name, port.node, port.listener.port
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_count_up_for_each_node() {
        let two = "--config listeners=PLAINTEXT://:9092,SSL://127.0.0.2:9192";
        let cases = [
            ("--brokers 2", "9092>localhost:0 9093>localhost:0"),
            ("--brokers 2 --advertise a:1 --controller-port 7", "9092>a:1 9093>a:2 7>a:0"),
            ("--brokers 1 --config advertised.listeners=PLAINTEXT://a:1", "9092>a:1"),
            (&format!("--brokers 2 {two}"), "9092>localhost:0 9192>127.0.0.2:0 9093>localhost:0 9193>127.0.0.2:0"),
            (&format!("--broker 5:9095 {two}"), "9095>localhost:0 9195>127.0.0.2:0"),
            (&format!("--brokers 1 --port 0 {two}"), "0>localhost:0 0>127.0.0.2:0"),
            (&format!("--brokers 1 {two} --config advertised.listeners=SSL://a:1"), "9092>localhost:0 9192>a:1"),
            ("--brokers 1 --config listeners=CONTROLLER://:7,PLAINTEXT://0.0.0.0:8", "8>localhost:0 7>localhost:0"),
            (&format!("--broker 1:65500 {two}"), "the port 9192 of listener SSL leaves no room"),
            (
                "--brokers 2 --config listeners=PLAINTEXT://:9092,SSL://:9093",
                "listener SSL of node 1 and listener PLAINTEXT of node 2 would both have port 9093",
            ),
        ];
        for (line, expected) in cases {
            let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let options = shore_cli::Host::Native.parse(&arguments).unwrap();
            let describe = |Port { listener, .. }: &Port| {
                format!("{}>{}:{}", listener.port, listener.advertised_host, listener.advertised_port)
            };
            match plan(&options, &options.brokers, &[NodeId(101)]) {
                Ok(ports) => assert_eq!(ports.iter().map(describe).collect::<Vec<_>>().join(" "), expected, "{line}"),
                Err(error) => assert!(error.starts_with(expected), "{line}: {error}"),
            }
        }
    }
}
