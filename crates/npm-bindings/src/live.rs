//! Advice, and the page of a running cluster. `packages/npm/src/page-server.ts` serves the files of that page.

use serde::{Deserialize, Serialize};
use shore_live::files::{FILE_HEADERS, PageFile, adapt_html};
use shore_live::{Address, Live};
use shore_sim::World;
use shore_tools::rest::HttpResponse;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::Cluster;
use crate::values::{from_js, to_js};

#[wasm_bindgen]
impl Cluster {
    /// The findings as JSON.
    pub fn advice(&self) -> Result<String, String> {
        self.with_live(|live, world| HttpResponse::json(&live.advice(world)).body)
    }

    /// Lets `requestHttp` serve the messages of the page, until the nodes are dropped.
    #[wasm_bindgen(js_name = enablePage)]
    pub fn enable_page(&self, address: Ts<PageAddress>) -> Result<(), String> {
        let PageAddress { bootstrap, protocol, mechanism } = from_js(address)?;
        self.with_live(|live, world| live.enable_page(world, Address { bootstrap, protocol, mechanism, ca_file: None }))
    }
}

impl Cluster {
    pub(crate) fn with_live<T>(&self, call: impl FnOnce(&mut Live, &mut World) -> T) -> Result<T, String> {
        let state = &mut *self.state.borrow_mut();
        let (live, host) = state.live.as_mut().zip(state.host.as_mut()).ok_or("the cluster is not running")?;
        host.catch_up();
        Ok(call(live, host.world()))
    }
}

#[derive(Deserialize, Tsify)]
pub struct PageAddress {
    bootstrap: String,
    protocol: String,
    #[tsify(optional)]
    mechanism: Option<String>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct FoundFile {
    path: String,
    is_html: bool,
    headers: Vec<(String, String)>,
}

/// `undefined` if the page can have no file at this URL.
#[wasm_bindgen(js_name = findPageFile)]
pub fn find_page_file(url_path: &str) -> Option<Ts<FoundFile>> {
    let file = PageFile::at(url_path)?;
    let own = [("Content-Type", file.content_type), ("Cache-Control", file.cache_control)];
    let headers =
        own.iter().chain(&FILE_HEADERS).map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    Some(to_js(&FoundFile { is_html: file.is_html(), path: file.path, headers }))
}

#[wasm_bindgen(js_name = adaptPageHtml)]
pub fn adapt_page_html(html: &str, start_id: &str) -> String {
    adapt_html(html, start_id)
}

/// Returns the JSON of the refusal if `/reset` must not delete the cluster.
#[wasm_bindgen(js_name = checkReset)]
pub fn check_reset(method: &str, has_authorizer: bool, has_files: bool) -> Option<String> {
    shore_live::check_reset(method, has_authorizer, has_files).err().map(|response| response.body)
}
