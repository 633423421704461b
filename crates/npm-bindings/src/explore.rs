//! The parts of `explore` that are in the core. `packages/npm/src/explore` has the rest.

use serde::Serialize;
use shore_fault_search::search;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::cluster::Cluster;
use crate::values::to_js;

const NOT_SEALED: &str = "the cluster is not sealed";

/// Duplicated, lost and failed records, each with the cluster's uptime in milliseconds, a description, and whether
/// the program got an error.
#[derive(Serialize, Tsify)]
pub struct Incidents(Vec<(f64, String, bool)>);

#[wasm_bindgen]
impl Cluster {
    /// The file that opens the run on the page.
    pub fn recording(&self) -> Result<Vec<u8>, String> {
        self.with_host(|host| Ok(host.sealed().ok_or(NOT_SEALED)?.recording()?))?
    }

    /// What has gone wrong with records so far. Fails unless the cluster is sealed.
    pub fn incidents(&self) -> Result<Ts<Incidents>, String> {
        let all = self.with_host(|host| host.sealed().map(|sealed| sealed.incidents()))?.ok_or(NOT_SEALED)?;
        let rows =
            all.into_iter().map(|incident| (incident.at.as_millis() as f64, incident.text, incident.is_failed_send));
        Ok(to_js(&Incidents(rows.collect())))
    }

    /// The name by which actions find a client. `undefined` if the client is closed or the cluster is not sealed.
    #[wasm_bindgen(js_name = nameOfClient)]
    pub fn name_of_client(&self, client: u32) -> Option<String> {
        self.with_host(|host| host.name_of_client(client).map(str::to_owned)).ok()?
    }

    /// A group's committed offset, or -1 if it has none. `undefined` while the group has no coordinator.
    #[wasm_bindgen(js_name = committedOffset)]
    pub fn committed_offset(&self, group: &str, topic: &str, partition: i32) -> Option<f64> {
        Some(self.with_host(|host| host.sealed()?.committed_offset(group, topic, partition)).ok()?? as f64)
    }

    /// Why a sealed cluster has refused its program, if it has.
    #[wasm_bindgen(js_name = programError)]
    pub fn program_error(&self) -> Option<String> {
        self.with_host(|host| host.sealed()?.error.clone()).ok()?
    }
}

/// Draws how many faults of this kind the run with this seed gets, and returns a random number for each fault.
#[wasm_bindgen(js_name = drawFaults)]
pub fn draw_faults(seed: f64, kind: &str, percent: u32, max_faults: u32) -> Vec<f64> {
    let (count, mut random) = search::draw_faults(seed as u64, kind, percent.into(), max_faults.into());
    (0..count).map(|_| random.below(1 << 53) as f64).collect()
}

/// Shrinks a list of faults, which it knows by their indexes.
#[wasm_bindgen]
pub struct Shrinker(search::Shrinker<u32>);

#[wasm_bindgen]
impl Shrinker {
    #[wasm_bindgen(constructor)]
    pub fn new(count: u32) -> Self {
        Self(search::Shrinker::new((0..count).collect()))
    }

    pub fn candidate(&self) -> Option<Vec<u32>> {
        self.0.candidate()
    }

    pub fn report(&mut self, fails: bool) {
        self.0.report(fails);
    }
}
