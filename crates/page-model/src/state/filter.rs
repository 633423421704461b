//! Which records, events, metrics and requests the drawer's tabs show.

use std::rc::Rc;

use super::RequestKind;
use shore_view::message::{EventEntry, EventType, Evidence, Exchange, MetricsQuery, OutcomeFilter, Subject};
use shore_view::text;

/// The filters of the drawer's tabs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Filter {
    /// The content of the search field. Switching the tab clears it.
    pub text: Rc<str>,
    /// The list does not change, so that it can be read.
    pub is_frozen: bool,
    /// For records and metrics. `None` is all topics.
    pub topic: Option<Rc<str>>,
    /// For records.
    pub outcome: OutcomeFilter,
    /// For metrics. `None` is the whole run.
    pub range_seconds: Option<u64>,
    /// For metrics. Shows the traffic between zones instead of the charts.
    pub shows_zone_traffic: bool,
    /// For events. `None` is all categories.
    pub category: Option<EventCategory>,
    /// For requests.
    pub hidden_kinds: Vec<RequestKind>,
    /// Lists empty fetches and heartbeats.
    pub shows_routine: bool,
    /// Lists the requests between nodes. The worker sends them only while this is set.
    pub shows_node_requests: bool,
    /// Draws the requests of this client as a sequence diagram, instead of listing all.
    pub diagram_client: Option<Rc<str>>,
    /// Lists only the requests behind the finding with this title, whatever the other filters are.
    pub evidence: Option<(Rc<str>, Evidence)>,
}

impl Filter {
    /// The query for the chosen topic and time range.
    pub fn metrics_query(&self) -> MetricsQuery {
        MetricsQuery { topic: self.topic.clone(), range_seconds: self.range_seconds }
    }

    /// Whether the Requests tab lists this kind.
    pub fn shows(&self, kind: RequestKind) -> bool {
        !self.hidden_kinds.contains(&kind)
    }

    /// This filter with one kind of requests switched on or off.
    pub fn toggled(&self, kind: RequestKind) -> Self {
        let hidden_kinds = RequestKind::ALL.into_iter().filter(|&other| self.shows(other) == (other == kind)).collect();
        Self { hidden_kinds, ..self.clone() }
    }

    pub(super) fn matches(&self, exchange: &Exchange) -> bool {
        if let Some((_, Evidence { client, api_keys, .. })) = &self.evidence {
            return exchange.client.starts_with(&**client)
                && (api_keys.is_empty() || api_keys.contains(&exchange.api_key));
        }
        let has_text = || {
            let error = exchange.response.as_ref().and_then(|response| response.error.as_deref()).unwrap_or_default();
            let api = text::api_name(exchange.api_key);
            self.is_in(&[&api, &exchange.client, &exchange.summary, error, &exchange.latency_text()])
        };
        self.shows(RequestKind::of(exchange.api_key))
            && (self.shows_routine || !exchange.is_routine())
            && (self.text.is_empty() || has_text())
    }

    pub(super) fn matches_event(&self, event: &EventEntry) -> bool {
        let cause = event.cause.as_ref().map_or("", |cause| &cause.text);
        self.category.is_none_or(|category| category == EventCategory::of(event))
            && (self.text.is_empty() || self.is_in(&[&event.announcement(), cause]))
    }

    fn is_in(&self, texts: &[&str]) -> bool {
        let needle = self.text.to_lowercase();
        texts.iter().any(|text| text.to_lowercase().contains(&needle))
    }
}

/// The time ranges that a visitor can choose, in seconds.
pub const RANGES: [(Option<u64>, &str); 5] = [
    (None, "Whole run"),
    (Some(60), "1 minute"),
    (Some(300), "5 minutes"),
    (Some(900), "15 minutes"),
    (Some(3_600), "1 hour"),
];

/// The filters of the Events tab.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventCategory {
    Faults,
    DataLoss,
    Brokers,
    Partitions,
    Groups,
}

impl EventCategory {
    /// In the order of their buttons.
    pub const ALL: [Self; 5] = [Self::Faults, Self::DataLoss, Self::Brokers, Self::Partitions, Self::Groups];

    /// Each event is in exactly one category.
    pub fn of(event: &EventEntry) -> Self {
        match (event.kind, &event.subject) {
            (
                EventType::FaultSet { .. }
                | EventType::FaultCleared { .. }
                | EventType::ClientCrashed
                | EventType::Killed,
                _,
            ) => Self::Faults,
            (EventType::RecordsLost { .. } | EventType::Truncated, _) => Self::DataLoss,
            (_, Subject::Node(..) | Subject::Zone(..) | Subject::Cluster(_) | Subject::Page) => Self::Brokers,
            (_, Subject::Topic(_) | Subject::Partition(..)) => Self::Partitions,
            (_, Subject::Client(_) | Subject::Group(_) | Subject::Transaction(_)) => Self::Groups,
        }
    }

    /// The text of its button.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Faults => "Faults",
            Self::DataLoss => "Data loss",
            Self::Brokers => "Brokers",
            Self::Partitions => "Partitions",
            Self::Groups => "Groups and transactions",
        }
    }

    /// The name of its colour. Faults have the colour of their marks on the time bar.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Faults | Self::DataLoss => "error",
            Self::Brokers => "metadata",
            Self::Partitions => "offsets",
            Self::Groups => "group",
        }
    }
}
