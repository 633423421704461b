//! Sends well-formed requests with extreme sizes and values to both listeners of a node. The node must restart from its
//! store and serve afterwards.
//!
//! The first byte chooses between a clean stop and a kill. Each request begins with a byte that chooses its listener
//! and the time that passes after it.

use std::cell::LazyCell;
use std::time::Duration;

use shore_broker::ListenerId;
use shore_broker::served_apis;
use shore_wire::api::ApiKey;
use shore_wire::messages::describe_configs_request::DescribeConfigsResource;
use shore_wire::messages::{DescribeConfigsRequest, DescribeConfigsResponse};

use crate::request_generator::generate;
use crate::server::Server;

const MAX_REQUESTS: usize = 12;

thread_local! {
    static BOOTED: LazyCell<(Server, Vec<String>)> = LazyCell::new(|| {
        let server = Server::boot();
        let configs = config_names(server.clone());
        (server, configs)
    });
}

pub fn run(mut bytes: &[u8]) {
    let Some(&ending) = bytes.split_off_first() else { return };
    BOOTED.with(|booted| {
        let mut server = booted.0.clone();
        let configs = &booted.1;
        for _ in 0..MAX_REQUESTS {
            let Some(&choice) = bytes.split_off_first() else { break };
            let (api, frame) = generate(&mut bytes, server.view(), configs);
            let is_served = served_apis().any(|(served, _)| served == api);
            let is_for_controller = !is_served || choice >= 224 || (api == ApiKey::Fetch && choice >= 128);
            let conn = server.connect_to(if is_for_controller { ListenerId::Controller } else { ListenerId::FIRST });
            server.send(conn, frame);
            server.advance(Duration::from_millis([0, 10, 1_000, 0, 0, 10, 0, 20_000][usize::from(choice % 8)]));
        }
        server.advance(Duration::from_secs(20));
        server.restart_and_check(ending % 2 == 0);
    });
}

/// The configs that can be changed. Those of topics, groups and subscriptions are few, so they are repeated.
fn config_names(mut server: Server) -> Vec<String> {
    let mut request = DescribeConfigsRequest::default();
    for (kind, name) in [(2, "orders"), (2, "life"), (2, "name"), (16, "s"), (16, "t"), (32, "g"), (4, "1")] {
        let mut resource = DescribeConfigsResource::default();
        resource.resource_type = kind;
        resource.resource_name = name.into();
        request.resources.push(resource);
    }
    let response: DescribeConfigsResponse = server.request(4, &request);
    let configs = response.results.iter().flat_map(|result| &result.configs);
    configs.filter(|config| !config.read_only).map(|config| config.name.to_string()).collect()
}
