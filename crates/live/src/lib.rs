//! What `shore serve` and the npm package tell a developer about their own applications: advice, and the page.
//!
//! The world keeps a [live ledger](shore_ledger::live). `advice` searches it for common mistakes, and `pages` captures
//! the world for each open page, as the worker of the simulator does. `inspect` gives tests the records and the lags.
//! A host does three things:
//!
//! 1. It calls [`Live::start`] before the first node boots.
//! 2. It calls [`Live::observe`] in each iteration of its event loop.
//! 3. It offers each HTTP request to [`Live::hold`] and then to [`Live::serve`], before the world gets it. In each
//!    iteration, it sends the responses of [`Live::release`].

mod advice;
pub mod files;
mod inspect;
mod pages;

use shore_app::{HttpRequest, HttpResponse};
use shore_ledger::WithLedger;
use shore_sim::World;
pub use shore_view::message::Address;

pub use self::advice::Advice;
use self::advice::Advisor;
use self::inspect::HeldRequest;
use self::pages::Pages;

/// The host name of the requests that have arrived at the page's port, with its token.
pub const PAGE_SERVICE: &str = "page";

/// Returns the response if `/reset` must not delete the cluster. `has_other_data` is true if it has files, or nodes in
/// other processes.
pub fn check_reset(method: &str, has_authorizer: bool, has_other_data: bool) -> Result<(), HttpResponse> {
    let (status, message) = match method {
        "POST" if has_authorizer => (403, "This path would bypass the cluster's ACLs. Start a new cluster instead."),
        "POST" if has_other_data => {
            (409, "Only a cluster in the memory of one process can be reset. Leave out --data.")
        }
        "POST" => return Ok(()),
        _ => (405, "Use POST /reset."),
    };
    Err(HttpResponse::error(status, message))
}

/// The observers of a world with real clients.
pub struct Live {
    advisor: Advisor,
    /// `None` until [`Live::enable_page`].
    pages: Option<Pages>,
    held: Vec<HeldRequest>,
}

impl Live {
    /// Starts the live ledger of a world that has no nodes yet.
    pub fn start(world: &mut World) -> Self {
        world.keep_live_ledger();
        Self { advisor: Advisor::default(), pages: None, held: Vec::new() }
    }

    /// Begins to record the requests, events and metrics that only a page shows.
    pub fn enable_page(&mut self, world: &mut World, address: Address) {
        self.pages.get_or_insert_with(|| Pages::new(world)).set_address(address);
    }

    /// Takes the world's events. They pile up until then, and keep the host's receive buffers in use.
    pub fn observe(&mut self, world: &mut World) {
        let events = world.events();
        if let Some(pages) = &mut self.pages {
            pages.observe(world, &events);
        }
        self.advisor.check_if_due(world);
    }

    /// All findings since the start, including those that no longer hold.
    pub fn advice(&mut self, world: &mut World) -> Vec<Advice> {
        self.observe(world);
        self.advisor.check(world);
        self.advisor.advice()
    }

    /// Keeps a request for records or lags, if it has to wait for a commit. Returns whether it does.
    pub fn hold(&mut self, world: &World, number: u32, request: &HttpRequest) -> bool {
        let is_allowed = request.address().0 == "rest" && request.method == "GET" && !world.has_authorizer();
        if is_allowed
            && is_inspection(request)
            && let Some(held) = HeldRequest::new(world, number, &request.path)
        {
            self.held.push(held);
            return true;
        }
        false
    }

    /// Returns the number and the response of each held request whose commits have completed or timed out.
    /// Call it after [`Self::observe`], because a lag counts the markers that the ledger has seen.
    pub fn release(&mut self, world: &mut World) -> Vec<(u32, HttpResponse)> {
        let mut responses = Vec::new();
        for request in std::mem::take(&mut self.held) {
            match request.response(world) {
                Some(response) => responses.push((request.number, response)),
                None => self.held.push(request),
            }
        }
        responses
    }

    /// Responds to a request for the page, for advice, or for records or lags. Returns `None` if the request is
    /// for the world.
    pub fn serve(&mut self, world: &mut World, request: &HttpRequest) -> Option<HttpResponse> {
        let is_inspection = is_inspection(request);
        Some(match (request.address().0, request.method.as_str(), request.path.as_str()) {
            ("rest", _, path) if world.has_authorizer() && (is_inspection || path == "/advice") => {
                HttpResponse::error(403, "This path would bypass the cluster's ACLs. Use the port of --ui instead.")
            }
            ("rest", "GET", path) if is_inspection => inspect::serve(world, path),
            ("rest", "GET", "/advice") | (PAGE_SERVICE, "GET", "/api/advice") => {
                HttpResponse::json(&self.advice(world))
            }
            ("rest", _, path) if is_inspection || path == "/advice" => {
                HttpResponse::error(405, "The method must be GET.")
            }
            (PAGE_SERVICE, "POST", "/api/messages") => {
                self.observe(world);
                self.pages.as_mut()?.serve(world, &mut self.advisor, &request.body)
            }
            (PAGE_SERVICE, ..) => HttpResponse::error(404, "Use GET /api/advice."),
            _ => return None,
        })
    }
}

fn is_inspection(request: &HttpRequest) -> bool {
    matches!(request.path.split(['/', '?']).nth(1), Some("records" | "lag"))
}
