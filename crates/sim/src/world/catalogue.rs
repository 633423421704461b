//! Implements the engine's `Catalogue` trait: for example, it routes an HTTP request to its application.

use std::rc::Rc;
use std::sync::Arc;

use shore_app::{ApplicationSpec, HttpRequest, HttpResponse};
use shore_base::{Duration, NodeId};
use shore_client::GroupProtocol;
use shore_connect::{Config, Settings, Worker};
use shore_engine::action::NodeAction;
use shore_engine::{Actor, ActorId, AnyAction, Catalogue, Engine, Process};

use super::{ADMIN, CONNECT_SERVICE, CONSOLE, REGISTRY, REST_PROXY};
use crate::action::{Action, Failover, Launch};
use crate::saved::SavedApplications;
use crate::{ClientSpec, ConsumerSpec, StreamsSpec};

const NO_WORKER: &str = "No worker of Kafka Connect is running. Choose Connector in the Add menu, or run \
    connect-distributed.sh config/connect-distributed.properties in another terminal. In a script, use the action \
    add-connect-worker.";

#[derive(Clone, Default)]
pub(crate) struct Applications {
    /// The configs of the last distributed worker that was added, which may have crashed since.
    worker_configs: Config,
    /// The applications of the store while they do not run: before they are resumed, and during a shutdown.
    pub suspended: Option<Box<SavedApplications>>,
    /// The actors that the store has restored.
    pub restored: Vec<ActorId>,
    /// The consumers that `restart-group` has stopped, and will start again.
    pub redeployed: Vec<ConsumerSpec>,
    /// The clients of the zones that are down.
    pub awaiting_zone: Vec<ClientSpec>,
    /// The clients of the other cluster that will start in this one.
    pub awaiting_failover: Vec<ClientSpec>,
    /// The last failover to this cluster.
    pub failover: Option<Rc<Failover>>,
}

impl Catalogue for Applications {
    fn node_action(&self, node: NodeId, action: NodeAction) -> Arc<dyn AnyAction> {
        Arc::new(Action::Node(node, action))
    }

    fn launch_action(&self, spec: ApplicationSpec, process: Process) -> Arc<dyn AnyAction> {
        let client: ClientSpec = match spec {
            ApplicationSpec::Streams { application_id, source, configs } => {
                StreamsSpec { application_id, source: source.into(), configs, ..StreamsSpec::default() }.into()
            }
            ApplicationSpec::Connect { configs, standalone } => {
                Settings { name: String::new(), configs, standalone, flow: None }.into()
            }
        };
        Arc::new(Launch { client, process: Some(process) })
    }

    fn find_service(&self, engine: &Engine, request: &HttpRequest) -> Result<ActorId, HttpResponse> {
        find_service(engine, request).ok_or_else(|| HttpResponse::error(503, NO_WORKER))
    }

    fn is_reserved_name(&self, name: &str) -> bool {
        [ADMIN, CONSOLE].contains(&name)
    }

    /// The registry must not use up a rule that is meant for the program under test.
    fn is_exempt_from_general_rules(&self, owner: ActorId) -> bool {
        owner == REGISTRY
    }

    fn time_per_record(&self, actor: &Actor) -> Option<Duration> {
        Some(match ClientSpec::of_actor(actor)? {
            // A share consumer reports a record after its work.
            ClientSpec::Consumer(spec) if spec.protocol != GroupProtocol::Share => spec.processing_time(1),
            _ => Duration::ZERO,
        })
    }
}

impl Applications {
    pub fn of(engine: &mut Engine) -> &mut Self {
        engine.catalogue_mut().expect("the engine belongs to a world")
    }

    /// A worker without configs inherits the previous worker's. Otherwise a failover could change a task's converters.
    pub fn share_worker_configs(&mut self, settings: &mut Settings) {
        if settings.standalone.is_some() || settings.flow.is_some() {
            return;
        }
        if settings.configs.is_empty() {
            settings.configs = self.worker_configs.clone();
        } else {
            self.worker_configs = settings.configs.clone();
            self.worker_configs.remove("listeners");
        }
    }
}

/// The service with the request's host name, or else with its port. For a remote host, the path decides, because code
/// for a hosted Kafka has that provider's URLs. `None` if the request is for a worker that does not run.
pub(super) fn find_service(engine: &Engine, request: &HttpRequest) -> Option<ActorId> {
    let (host, port) = request.address();
    let has_worker_path = guess_port(&request.path) == Some(shore_connect::PORT);
    if host == CONNECT_SERVICE || (host == "rest" && has_worker_path) {
        let is_worker = |actor: &Actor| actor.app::<Worker>().is_some_and(|worker| worker.settings.flow.is_none());
        return engine.services().find(|(_, actor)| is_worker(actor)).map(|(id, _)| id);
    }
    let find_port = |port| engine.services().find(|(_, actor)| actor.http_port() == port);
    let found = engine.services().find(|(_, actor)| actor.name == host).or_else(|| find_port(port));
    // A local name with another port is a mistake, or a worker that is down.
    let is_remote = host.contains('.') && host != "127.0.0.1";
    let guessed = || find_port(guess_port(&request.path)).filter(|_| is_remote);
    let service = found.or_else(guessed).map_or(REST_PROXY, |(id, _)| id);
    let is_for_worker = has_worker_path || port == Some(shore_connect::PORT);
    (service != REST_PROXY || !is_for_worker).then_some(service)
}

/// The usual port of the service that has this path.
fn guess_port(path: &str) -> Option<u16> {
    match path.split(['/', '?']).nth(1)? {
        "subjects" | "schemas" | "compatibility" | "config" | "mode" => Some(shore_registry::PORT),
        "connectors" | "connector-plugins" => Some(shore_connect::PORT),
        _ => None,
    }
}
