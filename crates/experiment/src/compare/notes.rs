//! What a reader must know to trust the results of a comparison.

use shore_base::{Collect, NodeId};
use shore_broker::{broker_config_default, default_configs};
use shore_sim::{Action, AdminAction, ClientSpec, Codec, NodeAction, SecurityAction};
use shore_view::message::LEFT_OUT;

use super::{Comparison, LETTERS, Measure};
use crate::import::TAB_RETENTION;
use crate::scenario::{PRODUCERS_START, Scenario, SetUp, clock};

const CHANCE: &str = "The runs of a variant differ in the placement of partitions and members, in the order of joins, \
    and in the phase of the steps against Kafka's timers.";
const OVERLAP: &str = "Where the ranges of variants overlap, these runs show no difference between them.";

/// With less stored data, the bursts that a throttle allows distort the recovery time.
const MIN_REPRESENTATIVE_BYTES: u64 = 100_000_000;

/// The note that each row needs.
const ROW_NOTES: [(Measure, &str); 7] = [
    (
        Measure::LostTime,
        "Records that were never copied count as lost, also in topics that MirrorMaker leaves out. The lost time is from \
         the oldest of them to the newest. The producers send nothing while they move, so that time is in no latency.",
    ),
    (
        Measure::RunningWritePause,
        "A producer that is down counts as time without writes, until it is back and has an acknowledgement. It does not \
         send the records of that time later, so they have no latency.",
    ),
    (
        Measure::Latency,
        "End-to-end latency is from the send until the slowest group has first handled the record. \
         A p99 is that of the whole run, so a later end lowers it.",
    ),
    (
        Measure::NotRead,
        "A partition is not read while it has no leader or no member, or while its member takes over partitions.",
    ),
    (
        Measure::Recovery,
        "A replica counts as out of sync as soon as its broker is down or isolated, before the ISR shrinks.",
    ),
    (Measure::FullestDisk, "A disk also has the metadata log and the internal topics."),
    (
        Measure::ProjectedDisk,
        "The projected disk is not measured: it continues the load until the retention time or size of each topic. \
         It leaves out topics without either, and what compaction removes.",
    ),
];

impl Comparison {
    /// The notes for a table with these rows.
    pub(super) fn notes(&self, rows: &[Measure]) -> Vec<String> {
        let set_ups: Vec<SetUp> = self.valid_scenarios().map(|scenario| scenario.set_up).collect();
        let mut notes = Vec::new();
        if self.runs > 1 {
            notes.push(CHANCE.to_owned());
            notes.extend((self.search.is_none() && set_ups.len() > 1).then(|| OVERLAP.to_owned()));
        }
        notes.extend(ROW_NOTES.iter().filter(|(row, _)| rows.contains(row)).map(|(_, note)| (*note).to_owned()));
        if rows.iter().any(|row| row.is_projection()) {
            let [from, to] = [PRODUCERS_START, self.scenario.steady_until()].map(clock);
            let scale = self.pricing.scale;
            let scaled = if scale == 1.0 { String::new() } else { format!(", multiplied by {scale}") };
            notes.push(format!("Projections and costs use the load from {from} to {to}{scaled}."));
        }
        notes.extend(rows.contains(&Measure::ZoneCost).then(|| self.pricing.assumptions()));
        notes.push(timeouts_note(&self.describe_timeouts(&set_ups)));
        notes.extend(self.scenario.set_up.mirror_maker_note());
        if set_ups.iter().flat_map(SetUp::producers).any(|spec| spec.compression != Codec::None) {
            notes.push("The records are generated, so your own will compress differently.".to_owned());
        }
        if self.scenario.steps.iter().any(|step| step.fails_broker()) {
            notes.push("Kafka can need a few seconds longer to replace a leader.".to_owned());
        }
        notes.push(LEFT_OUT.to_owned());
        notes
    }

    /// The caveats that the page always shows below the table. The notes are folded.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let crowded = self.scenario.set_up.topics_in_too_few_zones();
        if !crowded.is_empty() {
            warnings.push(format!(
                "Some partitions of {} have several replicas in one zone, and none in another. \
                 Spread replicas in the Cluster menu changes that.",
                shore_view::text::shorten(&crowded.join(", "), 80)
            ));
        }
        let copying = self.valid_scenarios().filter(Scenario::moves_data);
        let (throttled, unthrottled): (Vec<_>, Vec<_>) =
            copying.partition(|it| it.to_string().contains("throttled.rate"));
        if !unthrottled.is_empty() {
            warnings
                .push("The links have no limit, so without a throttle replicas catch up faster than real ones.".into());
        }
        if throttled.iter().any(|scenario| scenario.stored_bytes < MIN_REPRESENTATIVE_BYTES) {
            warnings
                .push("A throttle lets bursts of some MB pass. Store 100 MB or more before you extrapolate.".into());
        }
        if self.runs == 1 {
            warnings.push("One run has no range, so a difference can be chance.".to_owned());
        }
        warnings
    }

    fn valid_scenarios(&self) -> impl Iterator<Item = Scenario> {
        (0..self.played_variants().len()).filter_map(|variant| self.scenario_of(variant).ok())
    }

    /// A search lists only the timeouts that all its variants have.
    fn describe_timeouts(&self, set_ups: &[SetUp]) -> Vec<String> {
        let by_variant: Vec<Vec<String>> = set_ups.iter().map(SetUp::unusual_timeouts).collect();
        let mut timeouts: Vec<String> = Vec::new();
        for timeout in by_variant.iter().flatten() {
            let letters = LETTERS.iter().zip(&by_variant).filter(|(_, own)| own.contains(timeout));
            let letters: Vec<&str> = letters.map(|(letter, _)| *letter).collect();
            let text = match by_variant.iter().all(|own| own.contains(timeout)) {
                true => timeout.clone(),
                false if self.search.is_some() => continue,
                false => format!("{timeout} in {}", letters.join(" and ")),
            };
            if !timeouts.contains(&text) {
                timeouts.push(text);
            }
        }
        timeouts
    }
}

/// The sentence that lists the results of [`SetUp::unusual_timeouts`].
pub(crate) fn timeouts_note(timeouts: &[String]) -> String {
    if timeouts.is_empty() {
        return "All timeouts are Kafka's defaults.".to_owned();
    }
    format!("Timeouts that are not Kafka's defaults: {}.", timeouts.join(", "))
}

impl SetUp {
    /// The topics with a partition that has several replicas in one zone and none in another. That is usual after
    /// brokers have got racks, because Kafka does not move existing replicas.
    fn topics_in_too_few_zones(&self) -> Vec<&str> {
        let rack_of = |broker: &i32| {
            self.actions.iter().find_map(|action| match action {
                Action::Node(NodeId(id), NodeAction::SetRack { rack }) if id == broker => rack.as_ref(),
                _ => None,
            })
        };
        let zones = self.racks().len();
        let is_crowded = |brokers: &[i32]| brokers.iter().map(rack_of).collect_set().len() < zones.min(brokers.len());
        let crowded = self.actions.iter().filter_map(|action| match action {
            Action::Admin(AdminAction::CreateTopic { name, assignment, .. }) => {
                assignment.iter().any(|replicas| is_crowded(&replicas.0)).then_some(name.as_str())
            }
            _ => None,
        });
        crowded.collect()
    }

    /// Each timeout that differs from Apache Kafka's default, as `name=value`.
    pub(crate) fn unusual_timeouts(&self) -> Vec<String> {
        let mut found = Vec::new();
        for cluster in self.clusters() {
            let producers = cluster.producers().cloned().map(ClientSpec::from);
            for client in producers.chain(cluster.consumers().map(ClientSpec::from)) {
                for config in client.configs().filter(|config| config.is_stated && config.name.ends_with(".ms")) {
                    let text = format!("{}={}", config.name, config.value);
                    if !found.contains(&text) {
                        found.push(text);
                    }
                }
            }
        }
        let mut configs = default_configs(self.brokers as usize);
        if let Some(Action::Security(SecurityAction::ConfigureNodes { config })) = self.actions.first() {
            configs.extend(config.clone());
        }
        configs.extend(self.dynamic_configs().map(|(_, name, value)| (name.clone(), value.clone())));
        for (name, value) in configs {
            let is_timeout = (name.ends_with(".ms") || name.ends_with(".seconds")) && !TAB_RETENTION.contains(&&*name);
            if is_timeout && broker_config_default(&name) != Some(&value) {
                found.push(format!("{name}={value}"));
            }
        }
        found
    }
}
