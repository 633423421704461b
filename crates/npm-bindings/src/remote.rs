//! Clients of a cluster that runs in another worker. The page's editor runs them in its sandbox.

use std::rc::Rc;

use shore_client::TopicPartition;
use shore_sim::World;
use shore_sim::remote::{Message, SecuredListener, Tick};
use shore_wasm_storage::browser::entropy;
use shore_wasm_storage::store::Store;
use wasm_bindgen::prelude::*;

use crate::cluster::Cluster;
use crate::host::Host;

#[wasm_bindgen]
impl Cluster {
    /// Applies a tick from the remote cluster. The first tick replaces `boot`. Returns that cluster's uptime in
    /// milliseconds.
    pub fn follow(&self, tick: &[u8]) -> Result<f64, String> {
        let tick = Tick::decode(tick).ok_or("the page has a different version; reload it")?;
        let boot =
            || Host::boot(World::without_nodes(entropy()), Vec::new(), Rc::new(Store::in_memory()), Rc::new(|| {}));
        let mut state = self.state.borrow_mut();
        let world = state.host.get_or_insert_with(boot).world();
        world.follow(tick);
        Ok(world.now().as_millis() as f64)
    }

    /// The broker configs that describe the listener of a tick. Empty if it is PLAINTEXT.
    #[wasm_bindgen(js_name = listenerConfigsOf)]
    pub fn listener_configs_of(tick: &[u8]) -> Vec<String> {
        let listener = Tick::decode(tick).and_then(|tick| tick.secured_listener);
        let Some(SecuredListener { name, protocol, mechanisms }) = listener else { return Vec::new() };
        vec![
            format!("listeners={name}://:9092"),
            format!("listener.security.protocol.map={name}:{protocol},CONTROLLER:PLAINTEXT"),
            format!("sasl.enabled.mechanisms={}", mechanisms.join(",")),
        ]
    }

    /// Drains the pending reports, which are the reply to a tick.
    #[wasm_bindgen(js_name = takeReports)]
    pub fn take_reports(&self) -> Vec<u8> {
        self.with_world(|world| world.take_reports()).unwrap_or_default().encode()
    }

    /// Reports that a handler has received a record.
    #[wasm_bindgen(js_name = reportConsumed)]
    pub fn report_consumed(&self, group: &str, topic: &str, partition: i32, offset: i64) {
        let _ = self.with_world(|world| world.report_consumed(group, TopicPartition::new(topic, partition), offset));
    }

    /// Whether a client is open or about to open, or reports are pending.
    #[wasm_bindgen(js_name = hasMoreToReport)]
    pub fn has_more_to_report(&self) -> bool {
        self.with_world(|world| world.has_more_to_report()).unwrap_or_default()
    }
}
