//! Counts of what happened in a run. A run in which nothing happens proves nothing.

use std::fmt;

/// Declares each count with its label for reports.
macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident: $label:literal,)*) => {
        /// How often each thing happened. It is displayed as a list of the counts above zero.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Counts {
            $($(#[$doc])* pub $name: u64,)*
        }

        impl Counts {
            /// Sums up the counts of several runs.
            pub fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)*
            }

            fn with_labels(&self) -> Vec<(u64, &'static str)> {
                vec![$((self.$name, $label)),*]
            }
        }
    };
}

counts! {
    produced: "records produced",
    acknowledged: "acknowledged",
    failed: "failed",
    consumed: "consumed",
    commits: "offset commits",
    rebalances: "assignments",
    target_assignments: "target assignments",
    share_deliveries: "deliveries in share groups",
    expired_locks: "expired locks",
    /// Killed processes and power losses.
    crashes: "crashes",
    power_losses: "power losses",
    full_disks: "full disks",
    failing_disks: "failing disks",
    slow_disks: "slow disks",
    replaced_disks: "replaced disks",
    flipped_bits: "flipped bits",
    cut_links: "cut links",
    slow_links: "slow links",
    dropped_connections: "dropped connections",
    /// Limits on the API versions that a client speaks.
    old_versions: "old API versions",
    admin_calls: "successful admin requests",
    topics_deleted: "deleted topics",
    log_starts: "moved log starts",
    /// Followers and voters that removed records which their leader does not have.
    truncations: "truncations",
    /// Runs that lost records with the files of a broker, in a way that no broker can prevent.
    allowed_losses: "allowed losses",
    cleanings: "compactions",
    static_returns: "returned static members",
    /// How often offsets of a group expired.
    expiries: "offset expirations",
    /// Batches that failed with KAFKA_STORAGE_ERROR.
    storage_errors: "storage errors",
    /// Partitions in Fetch responses that failed with OFFSET_OUT_OF_RANGE.
    out_of_range: "fetches out of range",
    transactions_committed: "committed transactions",
    transactions_aborted: "aborted transactions",
    /// Transactional producers that were fenced or had another fatal error.
    producers_lost: "fatal producer errors",
    /// Records that consumers with `read_committed` got.
    read_committed: "records read with read_committed",
}

impl Counts {
    /// The faults that make writes fail, so slow disks do not count.
    pub fn disk_faults(&self) -> u64 {
        self.full_disks + self.failing_disks
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = self.with_labels().into_iter().filter(|(count, _)| *count > 0);
        let counts: Vec<String> = counts.map(|(count, label)| format!("{count} {label}")).collect();
        f.write_str(&counts.join(", "))
    }
}
