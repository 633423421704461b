//! Applies the dialog "Cluster settings" to a set-up, for the settings that only a new cluster can get.

use serde::{Deserialize, Serialize};
use shore_base::{Duration, NodeId};
use shore_broker::{RACK_AWARE_SELECTOR, SELECTOR_CONFIG, broker_config_default};
use shore_sim::{
    Action, ClientSpec, ConsumerSpec, GroupAction, LinkAction, NodeAction, SecurityAction, divide_among_racks,
};
use shore_view::demo;

use super::SetUp;

/// What the visitor has changed. `None` keeps a setting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSettings {
    pub latency_micros: Option<u64>,
    /// The names as `assign-racks` takes them, and whether consumers may fetch from followers.
    pub zones: Option<(Vec<String>, bool)>,
    pub has_one_controller: Option<bool>,
    pub has_kafka_timeouts: Option<bool>,
}

impl SetUp {
    /// The set-up with these settings. Only the timeouts also apply to a second cluster.
    pub fn with_settings(mut self, settings: &ClusterSettings) -> Result<Self, crate::ExperimentError> {
        let mut of_nodes = Vec::new();
        if let Some(micros) = settings.latency_micros {
            self.actions.retain(|action| !matches!(action, Action::Link(LinkAction::SetLatency { of: None, .. })));
            of_nodes.push(Action::Link(LinkAction::set_all_latencies(Duration::from_micros(micros))));
        }
        if let Some((names, has_selector)) = &settings.zones {
            // The places of clients and the latencies between zones name the old zones.
            self.actions
                .retain(|action| !matches!(action, Action::Node(_, NodeAction::SetRack { .. }) | Action::Zone(_)));
            let racks = divide_among_racks(&Vec::from_iter(1..=self.brokers), names).map_err(String::from)?;
            let racks = racks.into_iter().filter(|(_, rack)| rack.is_some());
            of_nodes.extend(racks.map(|(id, rack)| Action::Node(NodeId(id), NodeAction::SetRack { rack })));
            self.set_static_config(SELECTOR_CONFIG, has_selector.then_some(RACK_AWARE_SELECTOR));
        }
        if let Some(has_kafka_timeouts) = settings.has_kafka_timeouts {
            for name in demo::SHORTENED_CONFIGS {
                self.set_static_config(name, broker_config_default(name).filter(|_| has_kafka_timeouts));
            }
            let of_second = self.second.iter_mut().flat_map(|second| &mut second.actions);
            for action in self.actions.iter_mut().chain(of_second) {
                switch_timeouts(action, has_kafka_timeouts);
            }
        }
        self.has_one_controller = settings.has_one_controller.unwrap_or(self.has_one_controller);
        let start = usize::from(self.actions.first().is_some_and(configures_nodes));
        self.actions.splice(start..start, of_nodes);
        Ok(self)
    }

    /// Sets a static config of all nodes, or with `None` removes it.
    pub(crate) fn set_static_config(&mut self, name: &str, value: Option<&str>) {
        let mut config = match self.actions.first() {
            Some(Action::Security(SecurityAction::ConfigureNodes { config })) => config.clone(),
            _ => Default::default(),
        };
        config.remove(name);
        config.extend(value.map(|value| (name.to_owned(), value.to_owned())));
        self.actions.retain(|action| !configures_nodes(action));
        if !config.is_empty() {
            self.actions.insert(0, Action::Security(SecurityAction::ConfigureNodes { config }));
        }
    }
}

fn configures_nodes(action: &Action) -> bool {
    matches!(action, Action::Security(SecurityAction::ConfigureNodes { .. }))
}

/// Exchanges the page's values and Kafka's defaults. Other values are the visitor's own, and stay.
fn switch_timeouts(action: &mut Action, has_kafka_timeouts: bool) {
    let short = demo::consumer("", "", "");
    let usual = ConsumerSpec::new("", "", "");
    let (old, new) = if has_kafka_timeouts { (short, usual) } else { (usual, short) };
    let (session_timeout, auto_commit) = match action {
        Action::Add(ClientSpec::Consumer(spec)) => (&mut spec.session_timeout, Some(&mut spec.auto_commit)),
        Action::Group(GroupAction::Set { settings, .. }) => {
            (&mut settings.session_timeout, Some(&mut settings.auto_commit))
        }
        Action::Add(ClientSpec::Processor(spec)) => (&mut spec.session_timeout, None),
        _ => return,
    };
    if *session_timeout == old.session_timeout {
        *session_timeout = new.session_timeout;
    }
    if let Some(auto_commit) = auto_commit.filter(|interval| **interval == old.auto_commit) {
        *auto_commit = new.auto_commit;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Scenario;

    #[test]
    fn settings_survive_the_text_of_a_scenario_and_can_be_undone() {
        let actions = demo::script().into_iter().map(|line| line.addressed.action).collect();
        let original = SetUp { actions, ..SetUp::default() };
        let settings = |is_on: bool| ClusterSettings {
            latency_micros: None,
            zones: Some((["b", "a", "b"].into_iter().filter(|_| is_on).map(str::to_owned).collect(), is_on)),
            has_one_controller: Some(is_on),
            has_kafka_timeouts: Some(is_on),
        };
        let changed = original.clone().with_settings(&settings(true)).unwrap();
        assert_eq!(changed.unusual_timeouts(), [""; 0]);
        assert_eq!(changed.describe()[0].1, "3 brokers in 2 zones, 1 controller");
        let text = Scenario { set_up: changed.clone(), ..Scenario::default() }.to_string();
        assert_eq!(Scenario::parse(&text).unwrap().set_up, changed);
        assert_eq!(changed.with_settings(&settings(false)).unwrap(), original);
    }
}
