//! Kinds of requests. Each has a colour and a filter on the page.

/// A family of Kafka's APIs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestKind {
    /// Only the Produce API.
    Produce,
    /// Fetch, ShareFetch and ListOffsets.
    Fetch,
    /// Group membership.
    Group,
    /// Committed offsets, and the states of records in share groups.
    Offsets,
    /// Topics, configs, producer ids and everything else.
    Admin,
    /// Brokers, topics and API versions.
    Metadata,
}

impl RequestKind {
    /// In the order of their buttons.
    pub const ALL: [Self; 6] = [Self::Produce, Self::Fetch, Self::Group, Self::Offsets, Self::Metadata, Self::Admin];

    /// Unknown APIs count as [`Self::Admin`].
    pub const fn of(api_key: i16) -> Self {
        match api_key {
            0 => Self::Produce,
            1 | 2 | 78 => Self::Fetch,
            8 | 9 | 79 | 83..=87 | 90..=92 => Self::Offsets,
            10..=16 | 42 | 68 | 69 | 76 | 77 => Self::Group,
            3 | 18 | 60 | 75 => Self::Metadata,
            _ => Self::Admin,
        }
    }

    /// The name that CSS classes and element ids use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::Fetch => "fetch",
            Self::Group => "group",
            Self::Offsets => "offsets",
            Self::Admin => "admin",
            Self::Metadata => "metadata",
        }
    }

    /// The text of its button, and its entry in the legend.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Produce => "Produce",
            Self::Fetch => "Fetch",
            Self::Group => "Groups",
            Self::Offsets => "Offsets",
            Self::Admin => "Admin",
            Self::Metadata => "Metadata",
        }
    }
}
