//! The figures that a run measures, with their names and their units.

use serde::{Deserialize, Serialize};
use shore_view::message::ChartUnit;
use shore_view::text;

use self::Quantity::{Bytes, Count, Dollars, Time};

/// What a run has measured for one [`Measure`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figure {
    /// Times are in microseconds.
    pub value: u64,
    /// The run has ended before the value was final.
    pub is_lower_bound: bool,
    /// The table needs this row to describe the run.
    pub is_notable: bool,
}

/// The kind of a figure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantity {
    Count,
    Time,
    Bytes,
    /// In cents.
    Dollars,
}

macro_rules! measures {
    ($($(#[$doc:meta])* $name:ident: $id:literal, $quantity:ident, $label:literal;)*) => {
        /// A row of the results. With several groups, a latency, a lag or a rebalance figure is that of the worst one.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Measure {
            $($(#[$doc])* $name,)*
        }

        impl Measure {
            /// In the order of the table, and of their declaration.
            pub const ALL: &[Self] = &[$(Self::$name),*];
            const FACTS: &[(&str, Quantity, &str)] = &[$(($id, $quantity, $label)),*];
        }
    };
}

measures! {
    /// The sum of all kinds of loss, for goals.
    AnyLoss: "lost", Count, "Records lost, failed or skipped";
    Lost: "lost.acknowledged", Count, "Acknowledged, then lost";
    /// From the oldest to the newest record that a failover has left behind.
    LostTime: "lost.time", Time, "Lost in the failover, in time";
    LostUnacknowledged: "lost.unacknowledged", Count, "Sent with acks=0, then lost";
    Failed: "failed", Count, "Failed to send";
    DeletedUnread: "deleted.unread", Count, "Deleted before it was read";
    Skipped: "skipped", Count, "Skipped after the failover";
    Aborted: "aborted", Count, "In aborted transactions";
    Duplicated: "written.twice", Count, "Written twice";
    HandledTwice: "handled.twice", Count, "Handled twice";
    WritePause: "without.writes", Time, "Longest time without writes";
    /// Leaves out the time in which a producer was down.
    RunningWritePause: "without.writes.running", Time, "Longest wait of a running producer";
    ProduceLatency: "produce.latency.p99", Time, "Produce latency, p99";
    HighestProduceLatency: "produce.latency.max", Time, "Produce latency, highest";
    Latency: "latency.p99", Time, "End-to-end latency, p99";
    HighestLatency: "latency.max", Time, "End-to-end latency, highest";
    HighestLag: "lag.max", Count, "Highest lag";
    FinalLag: "lag.end", Count, "Lag at the end";
    FinalWait: "lag.end.age", Time, "Oldest unread record at the end";
    Unsent: "unsent.end", Count, "Still in the producers at the end";
    Rebalances: "rebalances", Count, "Rebalances";
    /// The mean of a group's partitions.
    NotRead: "not.read", Time, "Time not read, per partition";
    Recovery: "recovery", Time, "Time until all replicas are in sync";
    SmallestIsr: "isr.min", Count, "Smallest ISR";
    Sent: "sent", Count, "Records sent by the producers";
    FullestDisk: "disk.max", Bytes, "Fullest disk at the end";
    EmptiestDisk: "disk.min", Bytes, "Emptiest disk at the end";
    ProjectedDisk: "disk.projected", Bytes, "Fullest disk, projected to retention";
    NetworkBytes: "network", Bytes, "Bytes on the network";
    /// In bytes per second.
    ZoneRate: "zones.rate", Bytes, "Traffic between zones";
    /// A run stores the bytes per second, and [`super::RunResult::priced_figure`] turns them into cents.
    ZoneCost: "zones.cost", Dollars, "Monthly cost between zones";
}

impl Measure {
    /// Its name in goals and in JSON.
    pub fn id(self) -> &'static str {
        Self::FACTS[self as usize].0
    }

    pub fn find(id: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|measure| measure.id() == id)
    }

    pub fn quantity(self) -> Quantity {
        Self::FACTS[self as usize].1
    }

    /// The title of its row.
    pub fn label(self) -> &'static str {
        Self::FACTS[self as usize].2
    }

    /// Whether a goal is a minimum.
    pub fn is_better_if_higher(self) -> bool {
        matches!(self, Self::SmallestIsr | Self::Sent)
    }

    /// Whether a value above 0 means that records are gone.
    pub fn is_loss(self) -> bool {
        use Measure::{AnyLoss, DeletedUnread, Lost, LostTime, LostUnacknowledged, Skipped};
        matches!(self, AnyLoss | Lost | LostTime | LostUnacknowledged | DeletedUnread | Skipped)
    }

    /// Whether the figure is the longest time without writes, which is too short to matter in a healthy cluster.
    pub(super) fn is_write_pause(self) -> bool {
        matches!(self, Self::WritePause | Self::RunningWritePause)
    }

    /// Whether the value is multiplied by the scale of the load.
    pub fn is_projection(self) -> bool {
        matches!(self, Self::ProjectedDisk | Self::ZoneRate | Self::ZoneCost)
    }

    /// Whether the value 0 means that the run had nothing to measure.
    pub(super) fn is_missing_if_zero(self) -> bool {
        use Measure::{HighestLatency, HighestProduceLatency, Latency, ProduceLatency, ProjectedDisk};
        matches!(self, Latency | HighestLatency | ProduceLatency | HighestProduceLatency | ProjectedDisk)
    }

    /// The text of a cell.
    pub(super) fn format(self, figure: Figure) -> String {
        let text = match (self, self.quantity()) {
            _ if figure.value == 0 && self.is_missing_if_zero() => "not measured".to_owned(),
            (Self::ZoneRate, _) => format!("{}/s", text::size(figure.value)),
            (_, Dollars) => text::dollars(figure.value as f64 / 100.0),
            (_, Time) if figure.value == 0 => "none".to_owned(),
            (_, Time) => text::duration(figure.value),
            (_, Bytes) => text::size(figure.value),
            (_, Count) => text::format_number(figure.value as i64),
        };
        if figure.is_lower_bound { format!("≥ {text}") } else { text }
    }
}

impl Quantity {
    pub(super) fn chart_unit(self) -> ChartUnit {
        match self {
            Count | Dollars => ChartUnit::Count,
            Time => ChartUnit::Millis,
            Bytes => ChartUnit::Bytes,
        }
    }

    /// A value in its [`Self::chart_unit`].
    pub(super) fn to_point(self, value: u64) -> f32 {
        match self {
            Time => value as f32 / 1_000.0,
            Dollars => value as f32 / 100.0,
            Count | Bytes => value as f32,
        }
    }
}
