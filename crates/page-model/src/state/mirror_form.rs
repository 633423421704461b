//! The text of the dialog for MirrorMaker: an `mm2.properties` that its choices generate, or that the visitor pastes.

use shore_connect::Config;

/// What the checkboxes of the dialog choose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MirrorChoices {
    pub is_two_way: bool,
    pub keeps_names: bool,
    pub skips_aborted: bool,
}

/// Kafka's defaults are up to ten minutes, which would look as if nothing worked.
const SHORT_INTERVALS: [&str; 5] =
    ["refresh.topics", "sync.topic.configs", "refresh.groups", "emit.checkpoints", "sync.group.offsets"];

impl MirrorChoices {
    /// The properties for two clusters with these names.
    pub fn to_text(self, [first, second]: [&str; 2]) -> String {
        let mut lines = vec![
            format!("clusters = {first}, {second}"),
            format!("{first}.bootstrap.servers = {first}:9092"),
            format!("{second}.bootstrap.servers = {second}:9092"),
            format!("{first}->{second}.enabled = true"),
        ];
        if self.is_two_way {
            lines.push(format!("{second}->{first}.enabled = true"));
        }
        if self.keeps_names {
            lines.push("replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy".into());
        }
        if self.skips_aborted {
            let sources = [first, second].into_iter().take(1 + usize::from(self.is_two_way));
            lines.extend(sources.map(|source| format!("{source}.consumer.isolation.level = read_committed")));
        }
        lines.push("sync.group.offsets.enabled = true".into());
        lines.push("# Kafka's defaults for these are 60 or 600.".into());
        lines.extend(SHORT_INTERVALS.map(|name| format!("{name}.interval.seconds = 5")));
        lines.join("\n")
    }
}

/// The key `clusters` comes first, as in Kafka's sample.
pub fn format(config: &Config) -> String {
    let (clusters, others): (Vec<_>, Vec<_>) = config.iter().partition(|(key, _)| *key == "clusters");
    let line = |(key, value): (&String, &String)| format!("{key} = {}\n", value.replace('\\', "\\\\"));
    clusters.into_iter().chain(others).map(line).collect()
}

#[cfg(test)]
mod tests {
    use shore_connect::mirror::MirrorProperties;
    use shore_connect::{Settings, Worker};
    use shore_tools::parse_properties;

    use super::*;

    #[test]
    fn all_choices_are_valid_and_have_no_unused_key() {
        for bits in 0..8 {
            let [is_two_way, keeps_names, skips_aborted] = [1, 2, 4].map(|bit| bits & bit != 0);
            let configs =
                parse_properties(&MirrorChoices { is_two_way, keeps_names, skips_aborted }.to_text(["a", "b"]));
            assert_eq!(parse_properties(&format(&configs)), configs);
            for flow in MirrorProperties::read(&configs).unwrap().flows() {
                let settings = Settings { configs: configs.clone(), flow: Some(flow), ..Settings::default() };
                settings.check().unwrap();
                let worker = Worker::start(settings, Default::default(), Default::default()).unwrap();
                assert_eq!(worker.warning(), None);
            }
        }
    }
}
