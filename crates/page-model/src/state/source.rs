//! Where the page's cluster runs, and what the page can therefore do.

/// It is the same for as long as the page is open. Components ask for a capability, and match on the source itself only
/// to name it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Source {
    /// A worker of this tab, with simulated clients.
    #[default]
    Simulator,
    /// The process that serves the page, with real clients.
    Broker,
}

impl Source {
    /// The clock can be paused, stepped and rewound.
    pub fn controls_time(self) -> bool {
        self == Self::Simulator
    }

    /// Lessons open in this tab.
    pub fn runs_lessons(self) -> bool {
        self == Self::Simulator
    }

    /// The page knows when a client has sent a record, and where a consumer is. Otherwise it knows only the requests.
    pub fn sees_inside_clients(self) -> bool {
        self == Self::Simulator
    }

    /// The stage and the drawer have forms that send a record.
    pub fn sends_records(self) -> bool {
        self == Self::Simulator
    }

    /// Programs outside the page connect to the cluster, so the page has its address and an overview of services.
    pub fn has_outside_clients(self) -> bool {
        self == Self::Broker
    }

    /// The drawer lists the mistakes of clients.
    pub fn gives_advice(self) -> bool {
        self == Self::Broker
    }

    /// A fault hits real applications, so the page asks first.
    pub fn confirms_faults(self) -> bool {
        self == Self::Broker
    }

    /// There are too many requests, events and partitions to show all of them in full.
    pub fn has_real_load(self) -> bool {
        self == Self::Broker
    }
}
