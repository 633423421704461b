//! `kafka-broker-api-versions`

use shore_client::{Call, Route};
use shore_wire::api::ApiKey;
use shore_wire::message;
use shore_wire::messages::ApiVersionsRequest;

use super::brokers;
use crate::failure::Stop;
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "broker-api-versions",
    about: "Lists the APIs that each broker supports, with their versions.",
    run: Run::Script(run),
    ..Tool::DEFAULT
};

/// The APIs of a broker that the clients of Kafka 4.3.1 know, each with the newest version that they can use.
#[rustfmt::skip]
const CLIENT_APIS: [(i16, i16); 77] = [
    (0, 13), (1, 18), (2, 11), (3, 13), (8, 10), (9, 10), (10, 6), (11, 9), (12, 4), (13, 5), (14, 5), (15, 6),
    (16, 5), (17, 1), (18, 4), (19, 7), (20, 6), (21, 2), (22, 5), (23, 4), (24, 5), (25, 4), (26, 5), (27, 2),
    (28, 5), (29, 3), (30, 3), (31, 3), (32, 4), (33, 2), (34, 2), (35, 5), (36, 2), (37, 3), (38, 3), (39, 2),
    (40, 2), (41, 3), (42, 2), (43, 2), (44, 1), (45, 1), (46, 0), (47, 0), (48, 1), (49, 1), (50, 0), (51, 0),
    (55, 2), (57, 2), (60, 2), (61, 0), (64, 0), (65, 0), (66, 2), (68, 1), (69, 1), (71, 0), (72, 0), (74, 1),
    (75, 0), (76, 1), (77, 1), (78, 2), (79, 2), (80, 1), (81, 0), (83, 0), (84, 0), (85, 1), (86, 0), (87, 1),
    (88, 0), (89, 0), (90, 1), (91, 0), (92, 0),
];

fn run(_: &Args, script: &mut Script) -> Result<(), Stop> {
    let brokers = brokers(script)?;
    let responses = script.call_all(brokers.iter().map(|broker| api_versions().via(Route::Broker(broker.node_id))))?;
    for (broker, response) in brokers.iter().zip(responses) {
        let lines = CLIENT_APIS.iter().map(|&(key, newest)| {
            let versions = match response.api_keys.iter().find(|api| api.api_key == key) {
                None => "UNSUPPORTED".to_owned(),
                Some(api) if api.min_version == api.max_version => {
                    format!("{} [usable: {}]", api.max_version, api.max_version.min(newest))
                }
                Some(api) => {
                    format!("{} to {} [usable: {}]", api.min_version, api.max_version, api.max_version.min(newest))
                }
            };
            format!("\t{}({key}): {versions}", ApiKey::from_key(key).map_or("UNKNOWN", ApiKey::name))
        });
        let host = &broker.host;
        let port = broker.port;
        let id = broker.node_id;
        let rack = broker.rack.as_deref().unwrap_or("null");
        script.print(format!("{host}:{port} (id: {id} rack: {rack} isFenced: false) -> (\n{}\n)", join(lines, ",\n")));
    }
    Ok(())
}

pub(super) fn api_versions() -> Call<ApiVersionsRequest> {
    let client_software_name = "kafka-shore".into();
    let client_software_version = env!("CARGO_PKG_VERSION").into();
    Call::new(Route::AnyBroker, message!(ApiVersionsRequest { client_software_name, client_software_version }))
}
