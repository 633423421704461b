//! The facts that goals can ask for, and the cluster state that they are computed from.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::Instant;
use shore_broker::NodeView;
use shore_broker::group::{GroupView, StateName};
use shore_broker::view::{LogView, PartitionView, TopicView};
use shore_sim::World;
use shore_sim::ledger::{Counts, Ledger};
use shore_sim::snapshot::NodeState;
use shore_wire::error::ErrorCode;

use super::{Query, Value};
use crate::facts::{Facts, HandledRecord};
use crate::records::{self, Record};

/// Something that a goal can ask for, such as the number of records in a topic.
pub struct Fact {
    pub name: &'static str,
    /// The label on the page. `{}` is the argument.
    pub subject: &'static str,
    pub(super) argument: Argument,
    /// The description in docs/goals.md.
    pub doc: &'static str,
    pub(super) evaluate: fn(&ClusterState, &Query) -> Value,
}

/// What the argument of a fact names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Argument {
    /// A topic, or one or all of its partitions.
    Topic,
    Group,
    /// A client, or a group of them.
    Client,
    Other,
}

impl PartialEq for Fact {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl std::fmt::Debug for Fact {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// All facts. `t` is a topic, `p` a partition, `g` a group, `c` a client. `t-*` asks for the worst partition, and
/// `name*` means all clients or nodes with this prefix.
pub const FACTS: &[Fact] = &[
    Fact {
        name: "partitions",
        subject: "Partitions of {}",
        argument: Argument::Topic,
        doc: "`partitions(t)`: how many there are; 0 without the topic",
        evaluate: |cluster, query| {
            Value::count(cluster.topic(&query.argument).map_or(0, |topic| topic.partitions.len()))
        },
    },
    Fact {
        name: "start",
        subject: "First offset of {}",
        argument: Argument::Topic,
        doc: "`start(t-p)`: the first offset that can be read",
        evaluate: |cluster, query| cluster.aggregate(query, |_, log| log.start_offset),
    },
    Fact {
        name: "end",
        subject: "Next offset of {}",
        argument: Argument::Topic,
        doc: "`end(t-p)`: the high watermark",
        evaluate: |cluster, query| cluster.aggregate(query, |_, log| log.high_watermark),
    },
    Fact {
        name: "records",
        subject: "Records in {}",
        argument: Argument::Topic,
        doc: "`records(t)`: what a consumer with `read_committed` finds. `value=v` and `key=k` count only some records, `keyed` those with a key",
        evaluate: |cluster, query| {
            cluster.aggregate(query, |records, _| {
                let text = |bytes: &Option<Bytes>| {
                    bytes.as_ref().map(|bytes| String::from_utf8_lossy(bytes).into_owned()).unwrap_or_default()
                };
                let is_match = |record: &&Record| {
                    query.option("value").is_none_or(|value| text(&record.value) == value)
                        && query.option("key").is_none_or(|key| text(&record.key) == key)
                        && (query.option("keyed").is_none() || record.key.is_some())
                };
                records().iter().filter(is_match).count() as i64
            })
        },
    },
    Fact {
        name: "home",
        subject: "Partition of the newest record in {}",
        argument: Argument::Topic,
        doc: "`home(t, key=k, by=c)`: the partition of the key's newest record, or `none`; `by` looks only at the records of one client",
        evaluate: |cluster, query| {
            let newest = cluster.newest(query);
            newest.map_or(Value::text("none"), |(partition, _)| Value::count(partition))
        },
    },
    Fact {
        name: "latest",
        subject: "Newest value in {}",
        argument: Argument::Topic,
        doc: "`latest(t, key=k)`: the key's newest value, or `none` after a tombstone",
        evaluate: |cluster, query| {
            let value = cluster.newest(query).and_then(|(_, record)| record.value);
            value.map_or(Value::text("none"), |value| Value::text(String::from_utf8_lossy(&value)))
        },
    },
    Fact {
        name: "lost",
        subject: "Lost records of {}",
        argument: Argument::Topic,
        doc: "`lost(t)`: records that the leader does not have, although their producer has reported no error",
        evaluate: |cluster, query| Value::count(cluster.counts(query).lost()),
    },
    Fact {
        name: "doubled",
        subject: "Repeated records in {}",
        argument: Argument::Topic,
        doc: "`doubled(t, by=c)`: records that a retry has duplicated",
        evaluate: |cluster, query| Value::count(cluster.counts(query).duplicated),
    },
    Fact {
        name: "rate",
        subject: "Records per second of {}",
        argument: Argument::Client,
        doc: "`rate(c)` or `rate(g)`: records that a producer has stored or a group has handled per second, in the last 10 s",
        evaluate: |cluster, query| Value::Number(cluster.ledger.rate(&query.argument, cluster.now())),
    },
    Fact {
        name: "batch",
        subject: "Records per batch of {}",
        argument: Argument::Client,
        doc: "`batch(c)`: the average size of a producer's batches, in the last 10 s",
        evaluate: |cluster, query| Value::Number(cluster.ledger.records_per_batch(&query.argument, cluster.now())),
    },
    Fact {
        name: "retried",
        subject: "Records that {} has sent again",
        argument: Argument::Client,
        doc: "`retried(c)`: records that a producer has sent again",
        evaluate: |cluster, query| {
            Value::count(cluster.ledger.records().counts(|stream| *stream.producer == *query.argument).retried)
        },
    },
    Fact {
        name: "refused",
        subject: "Responses with {}",
        argument: Argument::Other,
        doc: "`refused(NOT_ENOUGH_REPLICAS)`: how often producers got this error",
        evaluate: |cluster, query| {
            let has_code = |(code, _): &(&i16, &u64)| {
                ErrorCode::from_code(**code).is_some_and(|error| error.name() == query.argument)
            };
            Value::count(cluster.facts.produce_errors.iter().filter(has_code).map(|(_, count)| *count).sum::<u64>())
        },
    },
    Fact {
        name: "members",
        subject: "Members of {}",
        argument: Argument::Group,
        doc: "`members(g)`: how many a group has",
        evaluate: |cluster, query| Value::count(cluster.group(&query.argument).map_or(0, |group| group.members.len())),
    },
    Fact {
        name: "owned",
        subject: "Partitions of each member of {}",
        argument: Argument::Group,
        doc: "`owned(g)`: the partitions of each member, largest first, such as `2+1`; `none` during a rebalance",
        evaluate: |cluster, query| {
            let Some(group) = cluster.group(&query.argument).filter(|group| group.state == StateName::Stable) else {
                return Value::text("none");
            };
            let mut owned: Vec<usize> = group.members.iter().map(|member| member.assignment.len()).collect();
            owned.sort_unstable_by(|one, other| other.cmp(one));
            let text = owned.iter().map(usize::to_string).collect::<Vec<_>>().join("+");
            // With a single member, the value is a number.
            text.parse().map_or(Value::Text(text), Value::Number)
        },
    },
    Fact {
        name: "moved",
        subject: "Partitions that {} has given back",
        argument: Argument::Group,
        doc: "`moved(g)`: partitions that were revoked since a member last joined or left",
        evaluate: |cluster, query| {
            Value::count(cluster.facts.revoked_partitions.get(&query.argument).copied().unwrap_or_default())
        },
    },
    Fact {
        name: "lag",
        subject: "Lag of {}",
        argument: Argument::Group,
        doc: "`lag(g)`: records that the group has not read yet, as on the cards and in the Metrics tab",
        evaluate: |cluster, query| {
            let lags = cluster.ledger.lags(cluster.world).into_iter();
            Value::count(lags.filter(|lag| *lag.group == *query.argument).map(|lag| lag.lag).sum::<i64>())
        },
    },
    Fact {
        name: "handled",
        subject: "Records that {} has read",
        argument: Argument::Group,
        doc: "`handled(g)`: records that the group has handled, each counted once",
        evaluate: |cluster, query| Value::count(cluster.ledger.group_counts(&query.argument).handled),
    },
    Fact {
        name: "repeated",
        subject: "Records that {} has read again",
        argument: Argument::Group,
        doc: "`repeated(g)`: how often the group has handled a record again",
        evaluate: |cluster, query| Value::count(cluster.ledger.group_counts(&query.argument).repeated),
    },
    Fact {
        name: "missed",
        subject: "Records that {} has skipped",
        argument: Argument::Group,
        doc: "`missed(g)`: records that the group has committed, but whose consumer crashed before it had handled them",
        evaluate: |cluster, query| {
            let offsets = cluster.group(&query.argument).map_or(&[][..], |group| &group.offsets);
            let missed = offsets.iter().filter_map(|committed| {
                let interrupted = cluster.ledger.interrupted(&query.argument, &committed.topic, committed.partition)?;
                Some(interrupted.count_within(0..committed.offset))
            });
            Value::count(missed.sum::<i64>())
        },
    },
    Fact {
        name: "among",
        subject: "Records among the last 50 of {}",
        argument: Argument::Group,
        doc: "`among(g, swapped)` and `among(g, aborted)`: of the last 50 records that the group has handled, those that came after a later step of their order, and those from aborted transactions",
        evaluate: |cluster, query| {
            let is_aborted = |record: &HandledRecord| {
                let found = cluster.ledger.record_at(&record.topic, record.partition, record.offset);
                found.is_some_and(|(_, entry)| entry.is_aborted)
            };
            let is_match = |record: &&HandledRecord| match query.option("aborted") {
                Some(_) => is_aborted(record),
                None => record.is_out_of_order,
            };
            Value::count(cluster.facts.newest_handled(&query.argument).filter(is_match).count())
        },
    },
    Fact {
        name: "crashes",
        subject: "Crashes of {}",
        argument: Argument::Client,
        doc: "`crashes(c)`: how often a client has crashed",
        evaluate: |cluster, query| {
            let is_from_client = |(name, _): &(&String, &u64)| matches(&query.argument, name);
            Value::count(cluster.facts.crashes.iter().filter(is_from_client).map(|(_, count)| *count).sum::<u64>())
        },
    },
    Fact {
        name: "starts",
        subject: "Starts of {}",
        argument: Argument::Other,
        doc: "`starts(n)`: how often a node has started since the lesson began; `starts(*)` is the least of all brokers",
        evaluate: |cluster, query| {
            let snapshot = cluster.world.snapshot();
            let brokers = snapshot.nodes.iter().filter(|node| node.is_broker).map(|node| node.id.0);
            let selected = brokers.filter(|id| matches(&query.argument, &id.to_string()));
            let starts = selected.map(|id| cluster.facts.starts.get(&id).copied().unwrap_or_default());
            Value::count(starts.min().unwrap_or_default())
        },
    },
    Fact {
        name: "brokers",
        subject: "Running brokers",
        argument: Argument::Other,
        doc: "`brokers()`: how many are running",
        evaluate: |cluster, _| {
            let nodes = cluster.world.snapshot().nodes;
            Value::count(nodes.iter().filter(|node| node.is_broker && node.state == NodeState::Ready).count())
        },
    },
    Fact {
        name: "controller",
        subject: "Active controller",
        argument: Argument::Other,
        doc: "`controller()`: the id of the active controller, or `none`",
        evaluate: |cluster, _| {
            let is_leader = |view: &&NodeView| view.controller.leader == Some(view.node_id.0);
            let active = cluster.views.iter().filter(is_leader).max_by_key(|view| view.controller.epoch);
            active.map_or(Value::text("none"), |view| Value::count(view.node_id.0))
        },
    },
    Fact {
        name: "isr",
        subject: "Brokers in sync for {}",
        argument: Argument::Topic,
        doc: "`isr(t-p)`: the brokers with an in-sync replica, such as `1,2,3`",
        evaluate: |cluster, query| {
            let (topic, partition) = query.argument.rsplit_once('-').unwrap_or((&query.argument, "0"));
            let found = partition.parse().ok().and_then(|partition| cluster.partition(topic, partition));
            let mut isr = found.map(|partition| partition.isr.clone()).unwrap_or_default();
            isr.sort_unstable();
            let text = isr.iter().map(i32::to_string).collect::<Vec<_>>().join(",");
            text.parse().map_or(Value::Text(text), Value::Number)
        },
    },
    Fact {
        name: "insync",
        subject: "In-sync replicas of {}",
        argument: Argument::Topic,
        doc: "`insync(t)`: how many replicas are in sync, in the worst partition",
        evaluate: |cluster, query| {
            let partitions = cluster.topic(&query.argument).map_or(&[][..], |topic| &topic.partitions);
            Value::count(partitions.iter().map(|partition| partition.isr.len()).min().unwrap_or_default())
        },
    },
    Fact {
        name: "offline",
        subject: "Partitions of {} without a leader",
        argument: Argument::Topic,
        doc: "`offline(t)`: how many partitions have no running leader",
        evaluate: |cluster, query| {
            let partitions = cluster.topic(&query.argument).map_or(&[][..], |topic| &topic.partitions);
            let is_offline = |partition: &&PartitionView| cluster.log(&query.argument, partition.partition).is_none();
            Value::count(partitions.iter().filter(is_offline).count())
        },
    },
];

/// Matches a name against a pattern, in which a trailing `*` is a wildcard.
fn matches(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
}

/// The state of a cluster at one point in time.
pub(crate) struct ClusterState<'a> {
    world: &'a World,
    ledger: &'a Ledger,
    facts: &'a Facts,
    views: Vec<NodeView>,
}

impl<'a> ClusterState<'a> {
    pub fn new(world: &'a World, facts: &'a Facts) -> Self {
        let nodes = world.snapshot().nodes.into_iter();
        let ledger = world.ledger().expect("a world with goals keeps a ledger");
        Self { world, ledger, facts, views: nodes.filter_map(|node| Some(world.node(node.id)?.view())).collect() }
    }

    pub fn now(&self) -> Instant {
        self.world.now()
    }

    /// Fails if the argument of a query names nothing in this cluster.
    pub(super) fn check_argument(&self, query: &Query) -> Result<(), String> {
        let topics = || self.views.iter().flat_map(|view| &view.topics).map(|topic| topic.name.to_string());
        let groups = || self.views.iter().flat_map(|view| &view.groups).map(|group| group.group.to_string());
        let clients = || self.world.snapshot().actors.into_iter().map(|actor| actor.name);
        let (kind, names): (_, BTreeSet<String>) = match query.fact.argument {
            Argument::Topic => ("topic", topics().filter(|name| !name.starts_with("__")).collect()),
            Argument::Group => ("group", groups().collect()),
            Argument::Client => ("client", clients().chain(groups()).collect()),
            Argument::Other => return Ok(()),
        };
        let argument = &*query.argument;
        let is_partition = |(_, index): &(&str, &str)| *index == "*" || index.parse::<u32>().is_ok();
        let topic = argument.rsplit_once('-').filter(is_partition).filter(|_| query.fact.argument == Argument::Topic);
        if names.iter().any(|name| matches(argument, name) || topic.is_some_and(|(topic, _)| topic == name)) {
            return Ok(());
        }
        let known = if names.is_empty() { "none".to_owned() } else { Vec::from_iter(names).join(", ") };
        Err(format!("there is no {kind} \"{argument}\"; the cluster has {known}"))
    }

    /// A topic as the broker with the newest metadata knows it.
    fn topic(&self, name: &str) -> Option<&TopicView> {
        let newest = self.views.iter().filter(|view| view.is_ready).max_by_key(|view| view.metadata_end)?;
        newest.topics.iter().find(|topic| &*topic.name == name)
    }

    fn partition(&self, topic: &str, partition: i32) -> Option<&PartitionView> {
        self.topic(topic)?.partitions.iter().find(|candidate| candidate.partition == partition)
    }

    /// The log of a partition's leader, if it is running.
    fn log(&self, topic: &str, partition: i32) -> Option<(&NodeView, &LogView)> {
        let leader = self.partition(topic, partition)?.leader;
        let view = self.views.iter().find(|view| view.node_id.0 == leader && view.is_ready)?;
        let topic = view.topics.iter().find(|candidate| &*candidate.name == topic)?;
        let partition = topic.partitions.iter().find(|candidate| candidate.partition == partition)?;
        Some((view, partition.log.as_ref()?))
    }

    fn records(&self, topic: &str, partition: i32) -> Vec<Record> {
        let Some((view, log)) = self.log(topic, partition) else { return Vec::new() };
        let Some(id) = self.topic(topic).map(|topic| topic.id) else { return Vec::new() };
        let node = self.world.node(view.node_id);
        let Some(found) = node.and_then(|node| node.log(id, partition)) else { return Vec::new() };
        records::read(self.world, view.node_id, found, log.start_offset..log.last_stable_offset)
    }

    /// All records of a topic with their partitions.
    fn records_of(&self, topic: &str) -> Vec<(i32, Record)> {
        let partitions = self.topic(topic).map_or(&[][..], |topic| &topic.partitions);
        let read_partition = |partition: &PartitionView| {
            let partition = partition.partition;
            self.records(topic, partition).into_iter().map(move |record| (partition, record))
        };
        partitions.iter().flat_map(read_partition).collect()
    }

    /// The counts of a query's topic, for all producers or for the one in the option `by`.
    fn counts(&self, query: &Query) -> Counts {
        let is_selected = |producer: &str| query.option("by").is_none_or(|by| by == producer);
        self.ledger.records().counts(|stream| *stream.topic == *query.argument && is_selected(&stream.producer))
    }

    /// The newest record with the key of a query.
    fn newest(&self, query: &Query) -> Option<(i32, Record)> {
        let key = query.option("key")?;
        let by = query.option("by");
        let producer = |partition: i32, record: &Record| {
            let (_, entry) = self.ledger.record_at(&query.argument, partition, record.offset)?;
            Some(&*self.ledger.records().stream_of(entry).producer)
        };
        let mut records = self.records_of(&query.argument);
        records.retain(|(partition, record)| {
            record.key.as_deref() == Some(key.as_bytes()) && (by.is_none() || by == producer(*partition, record))
        });
        records.into_iter().max_by_key(|(_, record)| record.timestamp)
    }

    /// Computes a number per partition, and returns the sum (`orders`), one partition's value (`orders-0`) or the
    /// minimum (`orders-*`).
    fn aggregate(&self, query: &Query, number: impl Fn(&dyn Fn() -> Vec<Record>, &LogView) -> i64) -> Value {
        let argument = &*query.argument;
        let (name, selected_partition) = match argument.strip_suffix("-*") {
            Some(name) => (name, None),
            None if self.topic(argument).is_some() => (argument, None),
            None => match argument.rsplit_once('-').map(|(name, partition)| (name, partition.parse::<i32>())) {
                Some((name, Ok(partition))) => (name, Some(partition)),
                _ => (argument, None),
            },
        };
        let partitions = self.topic(name).map_or(&[][..], |topic| &topic.partitions);
        let selected = partitions
            .iter()
            .map(|candidate| candidate.partition)
            .filter(|index| selected_partition.is_none_or(|selected| selected == *index));
        let numbers = selected.map(|partition| {
            self.log(name, partition).map_or(0, |(_, log)| number(&|| self.records(name, partition), log))
        });
        Value::count(if argument.ends_with("-*") { numbers.min().unwrap_or_default() } else { numbers.sum() })
    }

    fn group(&self, name: &str) -> Option<&GroupView> {
        let groups = self.views.iter().filter(|view| view.is_ready).flat_map(|view| &view.groups);
        groups.filter(|group| &*group.group == name).max_by_key(|group| group.generation)
    }
}
