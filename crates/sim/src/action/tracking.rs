//! The completion condition of each action that a host tracks.

use shore_client::TopicPartition;
use shore_engine::action::{Condition, NodeAction, Ticket};
use shore_engine::{ActorId, Engine};

use super::admin::spread_partitions;
use super::client::name_client;
use super::{Action, AdminAction, ClientAction, ConnectAction, SecurityAction, ZoneAction};
use crate::World;

impl World {
    /// Begins an action whose result [`Engine::take_action_result`] returns.
    pub fn act_and_track(&mut self, action: Action) -> Ticket {
        let conditions = action.conditions(self);
        self.track(conditions, |engine| {
            action.check_partition(engine)?;
            action.act(engine).map(drop)
        })
    }
}

impl Action {
    fn conditions(&self, engine: &Engine) -> Vec<Condition> {
        let reported = Condition::Reported(engine.next_action_id());
        let on_client = |name: &str, condition: fn(ActorId) -> Condition| {
            engine.find_actor(name).into_iter().map(condition).collect()
        };
        match self {
            Self::Admin(AdminAction::Reassign { topic, partition, replicas }) => {
                vec![Condition::Moved(TopicPartition::new(topic, *partition), replicas.clone()), reported]
            }
            Self::Admin(AdminAction::SpreadPartitions) => {
                let moves = spread_partitions(engine).into_iter().map(|(at, replicas)| Condition::Moved(at, replicas));
                moves.chain([reported]).collect()
            }
            Self::Security(SecurityAction::ConfigureNodes { .. }) => Vec::new(),
            Self::Admin(_) | Self::Security(_) | Self::Registry(_) | Self::Send(_) | Self::Records(_) => vec![reported],
            Self::Connect(ConnectAction::Sql { .. } | ConnectAction::AppendLine { .. }) => Vec::new(),
            Self::Connect(_) => vec![reported],
            Self::Node(node, NodeAction::Start) => vec![Condition::NodeReady(*node)],
            Self::Node(node, NodeAction::Stop | NodeAction::Kill | NodeAction::LosePower) => {
                vec![Condition::NodeDown(*node)]
            }
            Self::Zone(ZoneAction::Start { zone }) => {
                engine.nodes_in(zone).into_iter().map(Condition::NodeReady).collect()
            }
            Self::Add(client) => {
                let mut client = client.clone();
                name_client(engine, &mut client);
                vec![Condition::Started(client.name().to_owned())]
            }
            Self::Restart(client) => {
                let predecessor = engine.find_actor(client.name()).map(Condition::ClientGone);
                [Condition::Started(client.name().to_owned())].into_iter().chain(predecessor).collect()
            }
            Self::Client(name, ClientAction::Stop) => on_client(name, Condition::ClientGone),
            Self::Client(name, ClientAction::Commit) => on_client(name, Condition::Committed),
            Self::Node(..)
            | Self::RollingRestart(_)
            | Self::Link(_)
            | Self::Zone(_)
            | Self::Cluster(_)
            | Self::Rule(_)
            | Self::Fault(_)
            | Self::Client(..)
            | Self::Group(_)
            | Self::Clock(_)
            | Self::Terminal(_) => Vec::new(),
        }
    }

    /// Refuses an action on an unknown partition, for which a client would wait until its timeout.
    fn check_partition(&self, engine: &Engine) -> Result<(), String> {
        let knows = |topic: &str, partition| engine.running_nodes().any(|node| node.knows_partition(topic, partition));
        let (topic, partition) = match self {
            Self::Admin(AdminAction::DeleteRecords { topic, partition, .. }) => (topic, *partition),
            // A record can create its topic.
            Self::Send(record) if knows(&record.topic, 0) => (&record.topic, record.partition.unwrap_or(0)),
            _ => return Ok(()),
        };
        if knows(topic, partition) { Ok(()) } else { Err(format!("no running broker knows {topic}-{partition}")) }
    }
}
