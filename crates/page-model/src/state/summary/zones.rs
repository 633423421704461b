//! What is in each zone, and from where its consumers read.

use std::rc::Rc;

use shore_view::message::{Group, Member, Node, NodeState, Ownership, Producer, Screen, Zone};
use shore_view::text;

/// A zone with its nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct Site {
    /// `None` for the brokers without a rack.
    pub zone: Option<Zone>,
    /// Sorted by id.
    pub brokers: Vec<Rc<Node>>,
    /// The dedicated controllers.
    pub controllers: Vec<Rc<Node>>,
}

/// The sites in the order of their first brokers. Those without brokers come last.
pub fn sites(screen: &Screen) -> Vec<Site> {
    let site = |zone: Option<&Zone>| {
        let nodes = screen.nodes.iter().filter(|node| node.zone.as_ref() == zone.map(|zone| &zone.name));
        let (brokers, controllers) = nodes.cloned().partition(|node| node.is_broker);
        Site { zone: zone.cloned(), brokers, controllers }
    };
    let mut sites: Vec<Site> = screen.zones.iter().map(Some).map(site).collect();
    let rest = site(None);
    if let Some(first) = rest.brokers.first() {
        let index = sites.partition_point(|site| site.brokers.first().is_some_and(|broker| broker.id < first.id));
        sites.insert(index, rest);
    }
    sites
}

impl Site {
    /// Whether any node of the site is down, or whether any is not.
    pub fn has_nodes(&self, are_down: bool) -> bool {
        self.nodes().any(|node| (node.state == NodeState::Down) == are_down)
    }

    /// Says for how long all nodes of the site have been down. `None` if any of them is not down.
    pub fn downtime_text(&self, now_micros: u64) -> Option<String> {
        let last = self.nodes().max_by_key(|node| node.down_since_micros).filter(|_| !self.has_nodes(false))?;
        Some(last.downtime_text(now_micros))
    }

    fn nodes(&self) -> impl Iterator<Item = &Rc<Node>> {
        self.brokers.iter().chain(&self.controllers)
    }
}

/// The producers in a zone.
pub fn producers<'a>(screen: &'a Screen, zone: &'a Rc<str>) -> impl Iterator<Item = &'a Rc<Producer>> {
    screen.producers.iter().filter(move |producer| producer.zone.as_ref() == Some(zone))
}

/// The members of one group in one zone.
#[derive(Clone, Debug, PartialEq)]
pub struct LocalMembers {
    pub group: Rc<Group>,
    /// Each member with its position in the group. Never empty.
    pub members: Vec<(usize, Rc<Member>)>,
    /// The partitions that they read from followers, from leaders, and from other zones.
    from_followers: usize,
    from_leaders: usize,
    from_other_zones: usize,
}

/// The members in a zone, by group.
pub fn members(screen: &Screen, zone: &Rc<str>) -> Vec<LocalMembers> {
    let of_group = |group: &Rc<Group>| {
        let all = group.members.iter().cloned().enumerate();
        let members: Vec<_> = all.filter(|(_, member)| member.zone.as_ref() == Some(zone)).collect();
        let mut local =
            LocalMembers { group: group.clone(), members, from_followers: 0, from_leaders: 0, from_other_zones: 0 };
        let assigned = local.members.iter().flat_map(|(_, member)| &member.assignment);
        for assigned in assigned.filter(|it| matches!(it.ownership, Ownership::Owned | Ownership::Revoking)) {
            let leader = screen.partition(&assigned.topic, assigned.partition).map(|partition| partition.leader);
            let Some(source) = assigned.read_replica.or(leader).and_then(|id| screen.node(id)) else { continue };
            *(if Some(source.id) == leader { &mut local.from_leaders } else { &mut local.from_followers }) += 1;
            local.from_other_zones += usize::from(source.zone.as_ref() != Some(zone));
        }
        (!local.members.is_empty()).then_some(local)
    };
    screen.groups.iter().filter_map(of_group).collect()
}

impl LocalMembers {
    /// The name of the only member, or else of the group.
    pub fn title(&self) -> String {
        match &self.members[..] {
            [(_, only)] => only.client_id.to_string(),
            several => format!("{} of {}", several.len(), self.group.id),
        }
    }

    /// `None` while the members have no positions.
    pub fn lag(&self) -> Option<i64> {
        let assigned = self.members.iter().flat_map(|(_, member)| &member.assignment);
        assigned.filter_map(|assigned| assigned.lag).reduce(i64::saturating_add)
    }

    /// From which replicas they read, and how far away those are. `None` without partitions.
    pub fn sources(&self) -> Option<[String; 2]> {
        let followers = text::count(self.from_followers, "follower");
        let leaders = text::count(self.from_leaders, "leader");
        let replicas = match (self.from_followers, self.from_leaders) {
            (0, 0) => return None,
            (0, _) => leaders,
            (_, 0) => followers,
            _ => format!("{followers} and {leaders}"),
        };
        let distance = match self.from_other_zones {
            0 => "All in this zone".to_owned(),
            count => format!("{count} of them in other zones"),
        };
        Some([format!("Reads from {replicas}"), distance])
    }
}
