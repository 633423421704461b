//! Rules for HTTP requests. They act when a request arrives at its service.

use shore_app::HttpRequest;

use super::Rules;
use crate::action::{HttpEffect, HttpFilter, RuleEffect};
use crate::actor::ActorId;
use crate::world::Engine;

const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];

impl Engine {
    /// Finds the rule that hits a request, and counts the hit.
    pub(crate) fn find_http_hit(&mut self, service: ActorId, request: &HttpRequest) -> Option<HttpEffect> {
        let service = &self.actors.get(service)?.name;
        let Rules { all, random, .. } = &mut self.rules;
        for state in all.iter_mut().filter(|state| state.is_active) {
            let (RuleEffect::Http(effect), Some(filter)) = (state.rule.effect, &state.rule.http) else { continue };
            let is_match = filter.service == *service
                && filter.method.as_ref().is_none_or(|method| *method == request.method)
                && filter.path.as_ref().is_none_or(|prefix| request.path.starts_with(prefix));
            if is_match && state.count_match(random) {
                return Some(effect);
            }
        }
        None
    }

    /// Refuses a filter that could never match.
    pub(super) fn check_http_filter(&self, HttpFilter { service, method, path }: &HttpFilter) -> Result<(), String> {
        let services: Vec<&str> = self.services().map(|(_, actor)| &*actor.name).collect();
        if !services.contains(&service.as_str()) {
            return Err(format!("there is no HTTP service called {service}; use one of {}", services.join(", ")));
        }
        if let Some(method) = method.as_deref().filter(|method| !METHODS.contains(method)) {
            return Err(format!("there is no method {method}; use one of {}", METHODS.join(", ")));
        }
        if let Some(path) = path.as_ref().filter(|path| !path.starts_with('/')) {
            return Err(format!("the path {path} must begin with a slash"));
        }
        Ok(())
    }
}
