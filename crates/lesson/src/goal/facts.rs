//! The facts that goals can compare, and that the text of a lesson can contain as figures.

use bytes::Bytes;
use shore_base::{Collect, SmallMap};
use shore_broker::group::StateName;
use shore_broker::share::{RecordState, SharePartitionView, Span};
use shore_broker::view::LogView;
use shore_ledger::{Counts, Handling, Lag, Outcome, Purpose, Traffic};
use shore_log::BatchHeader;
use shore_sim::Action;
use shore_sim::snapshot::{ActorSnapshot, ActorState, BufferSnapshot, NodeState};
use shore_tools::shell::LineKind;
use shore_view::message::MirroredGroup;
use shore_wire::error::ErrorCode;

use super::state::{Record, matches};
use super::{ClusterState, Query, Value, clusters, connect, delivery, schemas, security, streams};

/// Something that can be measured, such as the number of records in a topic.
pub struct Fact {
    /// The function name in a condition, such as `lag`.
    pub name: &'static str,
    pub(super) argument: Argument,
    pub(super) options: &'static [&'static str],
    /// The description in docs/reference/lesson-facts.md.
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

/// Everything that conditions and figures can ask about a cluster.
pub const FACTS: &[Fact] = &[
    Fact {
        name: "partitions",
        argument: Argument::Topic,
        options: &[],
        doc: "`partitions(t)`: how many there are; 0 without the topic",
        evaluate: |cluster, query| Value::count(cluster.partitions(&query.argument).len()),
    },
    Fact {
        name: "start",
        argument: Argument::Topic,
        options: &[],
        doc: "`start(t-p)`: the log start offset",
        evaluate: |cluster, query| of_logs(cluster, query, |log| log.start_offset),
    },
    Fact {
        name: "end",
        argument: Argument::Topic,
        options: &[],
        doc: "`end(t-p)`: the high watermark",
        evaluate: |cluster, query| of_logs(cluster, query, |log| log.high_watermark),
    },
    Fact {
        name: "segments",
        argument: Argument::Topic,
        options: &[],
        doc: "`segments(t-p)`: the number of segments",
        evaluate: |cluster, query| of_logs(cluster, query, |log| log.segments.len() as i64),
    },
    Fact {
        name: "bytes_per_record",
        argument: Argument::Topic,
        options: &[],
        doc: "`bytes_per_record(t)`: the bytes per record in the newest batch",
        evaluate: |cluster, query| {
            let per_record = |batch: &BatchHeader| i64::from(batch.size) / (batch.last_offset - batch.base_offset + 1);
            of_logs(cluster, query, |log| log.batches.last().map_or(0, per_record))
        },
    },
    Fact {
        name: "kilobytes",
        argument: Argument::Topic,
        options: &[],
        doc: "`kilobytes(t)`: the size of the leaders' logs",
        evaluate: |cluster, query| of_logs(cluster, query, |log| log.size_bytes.div_ceil(1_000) as i64),
    },
    Fact {
        name: "config",
        argument: Argument::Topic,
        options: &["name"],
        doc: "`config(t, name=retention.ms)`: the value that overrides the default, or `none`",
        evaluate: |cluster, query| {
            let configs = cluster.topic(&query.argument).into_iter().flat_map(|topic| &topic.configs);
            let mut found = configs.filter(|(name, _)| query.option("name") == Some(&**name));
            Value::parse(found.next().map(|(_, value)| value))
        },
    },
    Fact {
        name: "records",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`records(t, FILTERS)`: how many a consumer with `read_committed` finds",
        evaluate: |cluster, query| Value::count(filtered(cluster, query).len()),
    },
    Fact {
        name: "spread",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`spread(t, FILTERS)`: how many partitions have such records",
        evaluate: |cluster, query| {
            Value::count(filtered(cluster, query).iter().map(|record| record.partition).collect_set().len())
        },
    },
    Fact {
        name: "keys",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`keys(t, FILTERS)`: how many different keys they have",
        evaluate: |cluster, query| {
            Value::count(filtered(cluster, query).into_iter().filter_map(|record| record.key).collect_set().len())
        },
    },
    Fact {
        name: "partition",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`partition(t, FILTERS)`: the partition of the newest such record, or `none`",
        evaluate: |cluster, query| Value::parse(filtered(cluster, query).pop().map(|record| record.partition)),
    },
    Fact {
        name: "offset",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`offset(t, FILTERS)`: its offset",
        evaluate: |cluster, query| Value::parse(filtered(cluster, query).pop().map(|record| record.offset)),
    },
    Fact {
        name: "key",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`key(t, FILTERS)`: its key",
        evaluate: |cluster, query| {
            Value::parse(filtered(cluster, query).pop().and_then(|record| text(record.key.as_ref())))
        },
    },
    Fact {
        name: "value",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`value(t, FILTERS)`: its value; `none` for a tombstone",
        evaluate: |cluster, query| {
            Value::parse(filtered(cluster, query).pop().and_then(|record| text(record.value.as_ref())))
        },
    },
    Fact {
        name: "record",
        argument: Argument::Topic,
        options: RECORD_FILTERS,
        doc: "`record(t, FILTERS)`: the record as the target of a callout",
        evaluate: |cluster, query| {
            let found = filtered(cluster, query).pop().zip(cluster.partitions(&query.argument).pop());
            Value::parse(
                found.map(|(record, (topic, _))| {
                    format!("record:{}-{}/{}", topic.name, record.partition, record.offset)
                }),
            )
        },
    },
    Fact {
        name: "lost",
        argument: Argument::Topic,
        options: &["by"],
        doc: "`lost(t, by=c)`: records that the leader does not have, although their producer has reported no error",
        evaluate: |cluster, query| Value::count(of_topic(cluster, query).lost()),
    },
    Fact {
        name: "duplicated",
        argument: Argument::Topic,
        options: &["by"],
        doc: "`duplicated(t, by=c)`: records that a retry has duplicated",
        evaluate: |cluster, query| Value::count(of_topic(cluster, query).duplicated),
    },
    Fact {
        name: "removed",
        argument: Argument::Topic,
        options: &["by"],
        doc: "`removed(t, by=c)`: records that retention, compaction or a deletion has removed",
        evaluate: |cluster, query| Value::count(of_topic(cluster, query).removed),
    },
    Fact {
        name: "missing",
        argument: Argument::Topic,
        options: &[],
        doc: "`missing(t)`: keys whose latest record is not in the log",
        evaluate: delivery::count_missing_keys,
    },
    Fact {
        name: "unhandled",
        argument: Argument::Topic,
        options: &["group", "older"],
        doc: "`unhandled(t, group=g, older=5)`: records that were sent at least 5 s ago, and that the group has not handled",
        evaluate: delivery::count_unhandled,
    },
    Fact {
        name: "age",
        argument: Argument::Topic,
        options: &["group", "by", "stored", "simulated"],
        doc: "`age(t, group=g, by=c, stored, simulated)`: the seconds since the oldest unhandled record was sent; with `stored`, the oldest in the log; with `simulated`, tools and programs do not count as consumers",
        evaluate: delivery::age,
    },
    Fact {
        name: "skipped",
        argument: Argument::Topic,
        options: &["group", "by", "simulated"],
        doc: "`skipped(t, group=g, by=c, simulated)`: unhandled records in front of a handled one of their partition",
        evaluate: delivery::count_skipped,
    },
    Fact {
        name: "rehandled",
        argument: Argument::Topic,
        options: &["group"],
        doc: "`rehandled(t, group=g)`: records that the group has handled again in the last 15 s",
        evaluate: delivery::count_rehandled,
    },
    Fact {
        name: "discarded",
        argument: Argument::Topic,
        options: &["by"],
        doc: "`discarded(t, by=c)`: removed records, and all others if the topic's configs do not keep them for a week",
        evaluate: |cluster, query| {
            const WEEK_MILLIS: u64 = 7 * 24 * 3_600_000;
            let mut configs = cluster.world.running_nodes().flat_map(|node| node.topic_configs(Some(&query.argument)));
            let removes_early = configs.any(|config| match config.name {
                "retention.ms" => config.value.parse().is_ok_and(|millis: u64| millis < WEEK_MILLIS),
                "retention.bytes" => !config.value.starts_with('-'),
                "cleanup.policy" => config.value.contains("compact"),
                _ => false,
            });
            let counts = of_topic(cluster, query);
            Value::count(counts.removed + if removes_early { counts.in_log } else { 0 })
        },
    },
    Fact {
        name: "expires",
        argument: Argument::Topic,
        options: &[],
        doc: "`expires(t)`: 1 if the topic deletes records by their age or its size, however late, else 0",
        evaluate: |cluster, query| {
            let configs: Vec<_> =
                cluster.world.running_nodes().flat_map(|node| node.topic_configs(Some(&query.argument))).collect();
            let deletes = configs.iter().any(|it| it.name == "cleanup.policy" && it.value.contains("delete"));
            let mut limits = configs.iter().filter(|it| it.name == "retention.ms" || it.name == "retention.bytes");
            Value::count(deletes && limits.any(|it| !it.value.starts_with('-')))
        },
    },
    Fact {
        name: "skew",
        argument: Argument::Topic,
        options: &[],
        doc: "`skew(t)`: the percentage of the last 100 records that went to the busiest partition",
        evaluate: delivery::skew,
    },
    Fact {
        name: "unstable",
        argument: Argument::Topic,
        options: &[],
        doc: "`unstable(t-p)`: the offsets between the last stable offset and the high watermark",
        evaluate: |cluster, query| of_logs(cluster, query, |log| log.high_watermark - log.last_stable_offset),
    },
    Fact {
        name: "slowest",
        argument: Argument::Topic,
        options: &["group"],
        doc: "`slowest(t, group=g)`: the partition of that record, or `none`",
        evaluate: delivery::slowest_partition,
    },
    Fact {
        name: "reordered",
        argument: Argument::Topic,
        options: &["group"],
        doc: "`reordered(t, group=g)`: records that the group has handled after a newer one with the same key",
        evaluate: delivery::count_reordered,
    },
    Fact {
        name: "overtaken",
        argument: Argument::Topic,
        options: &["group"],
        doc: "`overtaken(t, group=g)`: the key, partition and offset of the oldest of those records, or `none`",
        evaluate: delivery::first_reordered,
    },
    Fact {
        name: "latency",
        argument: Argument::Topic,
        options: &[],
        doc: "`latency(t)`: the median milliseconds from a send to its acknowledgement, in the last 10 s",
        evaluate: |cluster, query| {
            let traffic = recent_traffic(cluster, Some(&query.argument));
            Value::count(traffic.produce_latency.percentile(50).unwrap_or_default().as_millis())
        },
    },
    Fact {
        name: "delivery",
        argument: Argument::Group,
        options: &[],
        doc: "`delivery(g)`: the median milliseconds from a send until the group has handled the record, in the last 10 s",
        evaluate: |cluster, query| {
            let latencies = recent_traffic(cluster, None).end_to_end_latencies;
            let own = latencies.iter().find(|(group, _)| **group == *query.argument);
            Value::count(own.and_then(|(_, latency)| latency.percentile(50)).unwrap_or_default().as_millis())
        },
    },
    Fact {
        name: "crossing",
        argument: Argument::Other,
        options: &["seconds"],
        doc: "`crossing(consuming, seconds=10)`: the kB per second between zones lately; also for `producing`, `replication` or `all`",
        evaluate: |cluster, query| {
            let purpose = Purpose::ALL.into_iter().find(|it| it.label().eq_ignore_ascii_case(&query.argument));
            let seconds = query.option("seconds").and_then(|it| it.parse().ok()).unwrap_or(RECENT_SECONDS).max(1);
            let bytes_per_second = last_traffic(cluster, None, seconds).zone_bytes(purpose) / seconds;
            Value::count((bytes_per_second + 500) / 1_000)
        },
    },
    Fact {
        name: "from_followers",
        argument: Argument::Group,
        options: &[],
        doc: "`from_followers(g)`: the partitions that a group reads from followers",
        evaluate: |cluster, query| {
            let actors: Vec<_> = cluster.world.actor_snapshots().collect();
            let members = actors.iter().filter_map(|actor| actor.state.membership());
            let partitions = members.filter(|member| member.group == query.argument).flat_map(|it| it.partitions);
            Value::count(partitions.filter(|partition| partition.read_replica.is_some()).count())
        },
    },
    Fact {
        name: "isolated",
        argument: Argument::Other,
        options: &[],
        doc: "`isolated(z)`: 1 if a zone is isolated, else 0",
        evaluate: |cluster, query| {
            let zones = cluster.world.zone_snapshots();
            Value::count(zones.iter().filter(|zone| zone.is_isolated && *zone.name == *query.argument).count())
        },
    },
    Fact {
        name: "uncopied",
        argument: Argument::Other,
        options: &[],
        doc: "`uncopied(t)`: the records that MirrorMaker has yet to copy to the other cluster, or `none`. With two clusters, each fact takes `cluster=NAME`",
        evaluate: clusters::uncopied,
    },
    Fact {
        name: "repeats",
        argument: Argument::Other,
        options: &[],
        doc: "`repeats(g)`: the records that a failover makes a group handle again: a forecast before it, and the count after it",
        evaluate: |cluster, query| clusters::of_group(cluster, query, MirroredGroup::repeated),
    },
    Fact {
        name: "mirror",
        argument: Argument::Other,
        options: &[],
        doc: "`mirror(offset.lag.max)`: a value of the `mm2.properties` with which MirrorMaker runs, or `none`",
        evaluate: |cluster, query| {
            Value::parse(cluster.world.mirror_properties().and_then(|mut all| all.remove(&query.argument)))
        },
    },
    Fact {
        name: "link",
        argument: Argument::Other,
        options: &[],
        doc: "`link()`: the link between the clusters: `up`, `cut` or `none`",
        evaluate: clusters::link,
    },
    Fact {
        name: "acknowledged",
        argument: Argument::Client,
        options: &[],
        doc: "`acknowledged(c)`: records that were acknowledged to a producer",
        evaluate: |cluster, query| Value::count(of_producer(cluster, query).acknowledged),
    },
    Fact {
        name: "waiting",
        argument: Argument::Client,
        options: &[],
        doc: "`waiting(c)`: records that have no result yet",
        evaluate: |cluster, query| Value::count(of_producer(cluster, query).pending),
    },
    Fact {
        name: "delay",
        argument: Argument::Client,
        options: &[],
        doc: "`delay(c)`: the seconds for which the oldest of them has waited",
        evaluate: delivery::delay,
    },
    Fact {
        name: "blocked",
        argument: Argument::Client,
        options: &[],
        doc: "`blocked(c)`: the seconds for which the current `send` has waited for space in the buffer",
        evaluate: |cluster, query| Value::count(buffer(cluster, query).blocked_seconds(cluster.world.now())),
    },
    Fact {
        name: "buffer_timeouts",
        argument: Argument::Client,
        options: &[],
        doc: "`buffer_timeouts(c)`: records that found no space within `max.block.ms`",
        evaluate: |cluster, query| Value::count(buffer(cluster, query).timed_out),
    },
    Fact {
        name: "failed",
        argument: Argument::Client,
        options: &[],
        doc: "`failed(c)`: records that a producer has given up on",
        evaluate: |cluster, query| Value::count(of_producer(cluster, query).failed),
    },
    Fact {
        name: "retried",
        argument: Argument::Client,
        options: &[],
        doc: "`retried(c)`: records that a producer has sent again",
        evaluate: |cluster, query| Value::count(of_producer(cluster, query).retried),
    },
    Fact {
        name: "rate",
        argument: Argument::Client,
        options: &[],
        doc: "`rate(c)` or `rate(g)`: records that a producer has stored or a group has handled per second, in the last 10 s",
        evaluate: |cluster, query| {
            let now = cluster.world.now();
            let of_group = cluster.ledger.group_rate(&query.argument, now);
            Value::Number(of_group.unwrap_or_else(|| cluster.ledger.rate(&query.argument, now)).round())
        },
    },
    Fact {
        name: "other_producers_rate",
        argument: Argument::Client,
        options: &[],
        doc: "`other_producers_rate(c)`: records per second that all other producers have sent, in the last 10 s",
        evaluate: delivery::rate_of_others,
    },
    Fact {
        name: "batch",
        argument: Argument::Client,
        options: &[],
        doc: "`batch(c)`: the records in an average batch of a producer, in the last 10 s",
        evaluate: |cluster, query| {
            Value::Number(cluster.ledger.records_per_batch(&query.argument, cluster.world.now()).round())
        },
    },
    Fact {
        name: "setting",
        argument: Argument::Client,
        options: &["name"],
        doc: "`setting(c, name=acks)`: a field of the action that would add this client, or `none`",
        evaluate: |cluster, query| {
            let spec =
                cluster.actors.iter().find(|actor| actor.name == query.argument).and_then(|actor| actor.spec.clone());
            let action = spec.map(|spec| Action::Add(spec).to_string()).unwrap_or_default();
            let mut fields = action.split(' ').filter_map(|field| field.split_once('='));
            Value::parse(fields.find(|(name, _)| query.option("name") == Some(name)).map(|(_, value)| value))
        },
    },
    Fact {
        name: "refused",
        argument: Argument::Other,
        options: &[],
        doc: "`refused(NOT_ENOUGH_REPLICAS)`: how often producers got this error",
        evaluate: |cluster, query| {
            let has_name = |code: i16| ErrorCode::from_code(code).is_some_and(|error| error.name() == query.argument);
            let errors = cluster.history.produce_errors.iter().filter(|(code, _)| has_name(**code));
            Value::count(errors.map(|(_, count)| *count).sum::<u64>())
        },
    },
    Fact {
        name: "members",
        argument: Argument::Group,
        options: &[],
        doc: "`members(g)`: how many a group has",
        evaluate: |cluster, query| Value::count(cluster.group(&query.argument).map_or(0, |group| group.members.len())),
    },
    Fact {
        name: "clients",
        argument: Argument::Client,
        options: &[],
        doc: "`clients(c)` or `clients(g)`: how many simulated clients with this name or in this group are running",
        evaluate: |cluster, query| {
            let is_match = |actor: &&ActorSnapshot| match &actor.state {
                state if state.membership().is_some_and(|member| member.group == query.argument) => true,
                _ => matches(&query.argument, &actor.name),
            };
            Value::count(cluster.actors.iter().filter(is_match).count())
        },
    },
    Fact {
        name: "groups",
        argument: Argument::Other,
        options: &[],
        doc: "`groups()`: how many there are",
        evaluate: |cluster, _| Value::count(cluster.groups().map(|group| &group.group).collect_set().len()),
    },
    Fact {
        name: "owned",
        argument: Argument::Group,
        options: &[],
        doc: "`owned(g)`: the partitions of each member, largest first, such as `2+1`; `none` during a rebalance",
        evaluate: |cluster, query| {
            let mut owned: Vec<usize> = stable_members(cluster, query).iter().map(|(_, owned)| owned.len()).collect();
            owned.sort_unstable_by(|one, other| other.cmp(one));
            Value::parse((!owned.is_empty()).then(|| join(&owned, "+")))
        },
    },
    Fact {
        name: "owner",
        argument: Argument::Group,
        options: &["partition"],
        doc: "`owner(g, partition=t-p)`: the consumer of a partition; without the option, one that has no partition",
        evaluate: |cluster, query| {
            let is_match = |owned: &[String]| match query.option("partition") {
                Some(name) => owned.iter().any(|owned| owned == name),
                None => owned.is_empty(),
            };
            Value::parse(
                stable_members(cluster, query).into_iter().find(|(_, owned)| is_match(owned)).map(|(name, _)| name),
            )
        },
    },
    Fact {
        name: "revoked",
        argument: Argument::Group,
        options: &[],
        doc: "`revoked(g)`: partitions that were revoked since a member last joined or left",
        evaluate: |cluster, query| {
            Value::count(cluster.history.revoked_partitions.get(&query.argument).copied().unwrap_or_default())
        },
    },
    Fact {
        name: "revocations",
        argument: Argument::Group,
        options: &[],
        doc: "`revocations(g)`: how often a member has given up a partition in a rebalance or before it stopped",
        evaluate: |cluster, query| {
            Value::count(cluster.history.revocations.get(&query.argument).copied().unwrap_or_default())
        },
    },
    Fact {
        name: "lag",
        argument: Argument::Group,
        options: &["partition"],
        doc: "`lag(g, partition=t-p)`: records that the group has not read yet, as on the cards and in the Metrics tab",
        evaluate: |cluster, query| {
            let is_match = |lag: &Lag| *lag.group == *query.argument && is_selected(query, &lag.topic, lag.partition);
            Value::count(
                cluster.ledger.lags(cluster.world).into_iter().filter(is_match).map(|lag| lag.lag).sum::<i64>(),
            )
        },
    },
    Fact {
        name: "committed",
        argument: Argument::Group,
        options: &["partition"],
        doc: "`committed(g, partition=t-p)`: the committed offset, or the sum of all",
        evaluate: |cluster, query| {
            let offsets = cluster.group(&query.argument).into_iter().flat_map(|group| &group.offsets);
            Value::count(
                offsets.filter(|it| is_selected(query, &it.topic, it.partition)).map(|it| it.offset).sum::<i64>(),
            )
        },
    },
    Fact {
        name: "handled",
        argument: Argument::Group,
        options: &[],
        doc: "`handled(g)`: records that the group has handled, each counted once",
        evaluate: |cluster, query| Value::count(cluster.ledger.group_counts(&query.argument).handled),
    },
    Fact {
        name: "repeated",
        argument: Argument::Group,
        options: &[],
        doc: "`repeated(g)`: how often the group has handled a record again",
        evaluate: |cluster, query| Value::count(cluster.ledger.group_counts(&query.argument).repeated),
    },
    Fact {
        name: "holder",
        argument: Argument::Group,
        options: &["offset"],
        doc: "`holder(g, offset=3)`: the member of a share group that has acquired this record, or `none`",
        evaluate: |cluster, query| {
            let span = share_span(cluster, query).filter(|span| span.lock_end().is_some());
            Value::parse(span.and_then(|span| span.holder).map(|holder| holder.client_id.clone()))
        },
    },
    Fact {
        name: "state",
        argument: Argument::Group,
        options: &["offset"],
        doc: "`state(g, offset=3)`: its state, such as `acknowledged`; `none` before the start offset or its first fetch",
        evaluate: |cluster, query| {
            Value::parse(share_span(cluster, query).map(|span| match span.state {
                RecordState::Available => "available",
                RecordState::Acquired(_) => "acquired",
                RecordState::Acknowledged => "acknowledged",
                RecordState::Archived => "archived",
            }))
        },
    },
    Fact {
        name: "share_start_offset",
        argument: Argument::Group,
        options: &[],
        doc: "`share_start_offset(g)`: the start offset of a share group, or the sum of all",
        evaluate: |cluster, query| {
            Value::count(of_share_group(cluster, query).map(|view| view.start_offset).sum::<i64>())
        },
    },
    Fact {
        name: "expired",
        argument: Argument::Group,
        options: &[],
        doc: "`expired(g)`: how often an acquisition lock has expired",
        evaluate: |cluster, query| Value::count(cluster.ledger.group_counts(&query.argument).expired),
    },
    Fact {
        name: "archived",
        argument: Argument::Group,
        options: &[],
        doc: "`archived(g)`: records that were rejected, or have reached the delivery limit",
        evaluate: |cluster, query| Value::count(cluster.ledger.group_counts(&query.argument).archived),
    },
    Fact {
        name: "status",
        argument: Argument::Group,
        options: &[],
        doc: "`status(a)`: the state of a Kafka Streams application, such as `running`, `failed` or `none`",
        evaluate: streams::status,
    },
    Fact {
        name: "operators",
        argument: Argument::Group,
        options: &["name"],
        doc: "`operators(a, name=filter)`: how often its instances call this method",
        evaluate: |cluster, query| {
            let operators = cluster.instances(&query.argument).flat_map(|instance| &instance.topology.operators);
            Value::count(operators.filter(|operator| query.option("name") == Some(&operator.method)).count())
        },
    },
    Fact {
        name: "outputs",
        argument: Argument::Group,
        options: &["values"],
        doc: "`outputs(a, values=3+4)`: what its code emits for these values of one key, outside of the cluster, such as `3 then 7`",
        evaluate: streams::outputs,
    },
    Fact {
        name: "results",
        argument: Argument::Topic,
        options: &["key", "value", "in"],
        doc: "`results(t, key=k, value=v, in=u)`: the records of topic `u` that were computed from the newest such record",
        evaluate: |cluster, query| {
            let newest = filtered(cluster, query).pop();
            let found = newest.and_then(|it| cluster.ledger.record_at(&query.argument, it.partition, it.offset));
            let records = cluster.ledger.records();
            let results = found.into_iter().flat_map(|(id, _)| cluster.ledger.descendants(id));
            let topics = results.filter_map(|id| Some(&*records.stream_of(records.get(id)?).topic));
            Value::count(topics.filter(|topic| query.option("in") == Some(topic)).count())
        },
    },
    Fact {
        name: "rows",
        argument: Argument::Group,
        options: &["key"],
        doc: "`rows(a, key=k)`: how many rows the stores of its running tasks have",
        evaluate: |cluster, query| Value::count(streams::rows(cluster, query).len()),
    },
    Fact {
        name: "stored",
        argument: Argument::Group,
        options: &["key"],
        doc: "`stored(a, key=k)`: the value of those rows; numbers are added up",
        evaluate: streams::stored,
    },
    Fact {
        name: "dropped",
        argument: Argument::Group,
        options: &[],
        doc: "`dropped(a)`: records that its running tasks have dropped, such as those for closed windows",
        evaluate: streams::dropped,
    },
    Fact {
        name: "restored",
        argument: Argument::Group,
        options: &[],
        doc: "`restored(a)`: changelog records for which the tasks of its current instances had to wait",
        evaluate: |cluster, query| {
            Value::count(cluster.instances(&query.argument).map(|instance| instance.counts.restored).sum::<u64>())
        },
    },
    Fact {
        name: "standbys",
        argument: Argument::Group,
        options: &[],
        doc: "`standbys(a)`: its standby tasks that are up to date",
        evaluate: streams::standbys,
    },
    Fact {
        name: "promoted",
        argument: Argument::Group,
        options: &[],
        doc: "`promoted(a)`: its running tasks that were standbys before",
        evaluate: streams::promoted,
    },
    Fact {
        name: "deviations",
        argument: Argument::Topic,
        options: &["extra"],
        doc: "`deviations(t, extra)`: in a challenge, keys whose last value is not the reference solution's; with `extra`, keys that it does not write",
        evaluate: |cluster, query| Value::count(streams::deviations(cluster, query).len()),
    },
    Fact {
        name: "deviation",
        argument: Argument::Topic,
        options: &["extra"],
        doc: "`deviation(t, extra)`: a sentence about the first of them",
        evaluate: |cluster, query| Value::parse(streams::deviations(cluster, query).first()),
    },
    Fact {
        name: "crashes",
        argument: Argument::Client,
        options: &[],
        doc: "`crashes(c)`: how often a client has crashed",
        evaluate: |cluster, query| {
            Value::count(cluster.history.crashed.iter().filter(|name| matches(&query.argument, name)).count())
        },
    },
    Fact {
        name: "generation",
        argument: Argument::Group,
        options: &[],
        doc: "`generation(g)`: the group's generation, which each rebalance increases",
        evaluate: |cluster, query| Value::count(cluster.group(&query.argument).map_or(0, |group| group.generation)),
    },
    Fact {
        name: "errors",
        argument: Argument::Client,
        options: &[],
        doc: "`errors(c)`: how many errors a client has reported, apart from failed sends and commits",
        evaluate: |cluster, query| sum_of_matches(&cluster.history.errors, query),
    },
    Fact {
        name: "listener",
        argument: Argument::Client,
        options: &[],
        doc: "`listener(c)`: the name of the listener to which a client is connected, or `none`",
        evaluate: security::listener,
    },
    Fact {
        name: "failed_logins",
        argument: Argument::Other,
        options: &[],
        doc: "`failed_logins()`: how many logins have failed",
        evaluate: |cluster, _| Value::count(cluster.history.failed_logins),
    },
    Fact {
        name: "credentials",
        argument: Argument::Other,
        options: &[],
        doc: "`credentials(u)`: how many SCRAM credentials a user has",
        evaluate: security::credentials,
    },
    Fact {
        name: "acls",
        argument: Argument::Other,
        options: &[],
        doc: "`acls(u)`: how many ACLs name a user",
        evaluate: security::acls,
    },
    Fact {
        name: "allowed",
        argument: Argument::Other,
        options: &["operation", "topic", "group"],
        doc: "`allowed(u, operation=READ, topic=t)`: 1 if a user may do that, otherwise 0. Also takes `group`",
        evaluate: security::allowed,
    },
    Fact {
        name: "denials",
        argument: Argument::Other,
        options: &[],
        doc: "`denials(u)`: how often a user was denied something",
        evaluate: |cluster, query| sum_of_matches(&cluster.history.denials, query),
    },
    Fact {
        name: "last_denial",
        argument: Argument::Other,
        options: &[],
        doc: "`last_denial(u)`: the last permission that a user was denied",
        evaluate: |cluster, query| Value::parse(cluster.history.last_denials.get(&query.argument).cloned()),
    },
    Fact {
        name: "surplus",
        argument: Argument::Other,
        options: &[],
        doc: "`surplus(u)`: how many permissions a user has that its requests have not needed",
        evaluate: security::surplus,
    },
    Fact {
        name: "surplus_example",
        argument: Argument::Other,
        options: &[],
        doc: "`surplus_example(u)`: one of the permissions that `surplus(u)` counts",
        evaluate: security::surplus_example,
    },
    Fact {
        name: "quota",
        argument: Argument::Client,
        options: &[],
        doc: "`quota(c)`: the `producer_byte_rate` for a client id, or 0",
        evaluate: security::quota,
    },
    Fact {
        name: "throttles",
        argument: Argument::Client,
        options: &[],
        doc: "`throttles(c)`: how many responses have throttled a client",
        evaluate: |cluster, query| sum_of_matches(&cluster.history.throttles, query),
    },
    Fact {
        name: "bytes",
        argument: Argument::Topic,
        options: &["format"],
        doc: "`bytes(t, format=avro)`: the size of the newest value in this format, or without a schema; else 0",
        evaluate: schemas::bytes,
    },
    Fact {
        name: "versions",
        argument: Argument::Other,
        options: &[],
        doc: "`versions(orders-value)`: how many a subject of the schema registry has",
        evaluate: |cluster, query| Value::count(schemas::versions(cluster, query).count()),
    },
    Fact {
        name: "fields",
        argument: Argument::Other,
        options: &[],
        doc: "`fields(orders-value)`: those of its latest version, such as `item+total`",
        evaluate: schemas::fields,
    },
    Fact {
        name: "compatibility",
        argument: Argument::Other,
        options: &[],
        doc: "`compatibility(orders-value)`: its level",
        evaluate: schemas::compatibility,
    },
    Fact {
        name: "rejections",
        argument: Argument::Other,
        options: &["reason"],
        doc: "`rejections(orders-value, reason=item)`: its recently rejected schemas whose error has this word",
        evaluate: schemas::rejections,
    },
    Fact {
        name: "lookups",
        argument: Argument::Other,
        options: &[],
        doc: "`lookups()`: how many requests the schema registry has received",
        evaluate: |cluster, _| Value::count(cluster.world.registry().activity().requests),
    },
    Fact {
        name: "connector",
        argument: Argument::Other,
        options: &[],
        doc: "`connector(cdc)`: `running`, `unassigned`, `paused`, `stopped`, `failed` or `none`",
        evaluate: connect::state,
    },
    Fact {
        name: "worker",
        argument: Argument::Other,
        options: &[],
        doc: "`worker(cdc)`: the one that runs the first task of a connector, or `none`",
        evaluate: connect::worker,
    },
    Fact {
        name: "table",
        argument: Argument::Other,
        options: &[],
        doc: "`table(orders)`: how many rows it has",
        evaluate: connect::rows,
    },
    Fact {
        name: "deletions",
        argument: Argument::Other,
        options: &[],
        doc: "`deletions(orders)`: how many rows of a table were deleted",
        evaluate: connect::deletions,
    },
    Fact {
        name: "lines",
        argument: Argument::Other,
        options: &[],
        doc: "`lines(input.txt)`: how many a file has",
        evaluate: connect::lines,
    },
    Fact {
        name: "objects",
        argument: Argument::Other,
        options: &[],
        doc: "`objects(lake)`: how many a bucket has",
        evaluate: connect::objects,
    },
    Fact {
        name: "miscounts",
        argument: Argument::Other,
        options: &["table", "key", "sum", "missing"],
        doc: "`miscounts(lake, table=t, key=item, sum=n, missing)`: keys whose last `total` in a bucket is wrong, or missing",
        evaluate: |cluster, query| Value::count(connect::miscounts(cluster, query).len()),
    },
    Fact {
        name: "miscount",
        argument: Argument::Other,
        options: &["table", "key", "sum", "missing"],
        doc: "`miscount(lake, …)`: a sentence about the first of them",
        evaluate: |cluster, query| Value::parse(connect::miscounts(cluster, query).first()),
    },
    Fact {
        name: "test",
        argument: Argument::Other,
        options: &[],
        doc: "`test(retry.test.ts)`: the last result of a test in the editor: `passed`, `failed` or `none`",
        evaluate: |cluster, query| {
            let result = cluster.history.test_results.get(&query.argument);
            Value::parse(result.map(|&has_passed| if has_passed { "passed" } else { "failed" }))
        },
    },
    Fact {
        name: "printed",
        argument: Argument::Other,
        options: &[],
        doc: "`printed(Status)`: how many lines of output in the terminals contain this word",
        evaluate: |cluster, query| {
            let output =
                cluster.world.shell().lines().filter(|line| !matches!(line.kind, LineKind::Command | LineKind::Input));
            Value::count(output.filter(|line| line.text.contains(&query.argument)).count())
        },
    },
    Fact {
        name: "actions",
        argument: Argument::Other,
        options: &[],
        doc: "`actions(create-topic)`: how many actions with this verb were taken",
        evaluate: |cluster, query| {
            Value::count(cluster.history.actions.get(&query.argument).copied().unwrap_or_default())
        },
    },
    Fact {
        name: "time",
        argument: Argument::Other,
        options: &[],
        doc: "`time()`: the seconds since the cluster has started",
        evaluate: |cluster, _| Value::count(cluster.world.now().as_micros() / 1_000_000),
    },
    Fact {
        name: "waited",
        argument: Argument::Other,
        options: &[],
        doc: "`waited()`: the seconds that the last finished task has taken",
        evaluate: |cluster, _| Value::Number(cluster.history.waited.as_secs_f64().round()),
    },
    Fact {
        name: "starts",
        argument: Argument::Other,
        options: &[],
        doc: "`starts(n)`: how often a node has started",
        evaluate: |cluster, query| {
            Value::count(
                query.argument.parse().ok().and_then(|id| cluster.history.starts.get(&id).copied()).unwrap_or_default(),
            )
        },
    },
    Fact {
        name: "running",
        argument: Argument::Other,
        options: &[],
        doc: "`running(n)`: 1 if a node runs, else 0; `running(10*)` counts the controllers",
        evaluate: |cluster, query| {
            let running = cluster.nodes.iter().filter(|node| node.state == NodeState::Ready);
            Value::count(running.filter(|node| matches(&query.argument, &node.id.0.to_string())).count())
        },
    },
    Fact {
        name: "disk",
        argument: Argument::Other,
        options: &[],
        doc: "`disk()`: the milliseconds that a write takes on the slowest disk, rounded up",
        evaluate: |cluster, _| {
            let slowest = cluster.nodes.iter().filter_map(|node| node.write_latency).max();
            Value::count(slowest.unwrap_or_default().as_micros().div_ceil(1_000))
        },
    },
    Fact {
        name: "unwritable",
        argument: Argument::Other,
        options: &[],
        doc: "`unwritable()`: how many nodes cannot write to their disk",
        evaluate: |cluster, _| Value::count(cluster.nodes.iter().filter(|node| node.write_latency.is_none()).count()),
    },
    Fact {
        name: "ping",
        argument: Argument::Other,
        options: &[],
        doc: "`ping()`: the milliseconds of a round trip to the node with the slowest network",
        evaluate: |cluster, _| {
            let slowest = cluster.nodes.iter().map(|node| node.latency).max();
            Value::count(2 * slowest.unwrap_or_default().as_millis())
        },
    },
    Fact {
        name: "unreachable",
        argument: Argument::Other,
        options: &[],
        doc: "`unreachable()`: how many nodes have a cut link to another node",
        evaluate: |cluster, _| Value::count(cluster.nodes.iter().filter(|node| !node.cut_off.is_empty()).count()),
    },
    Fact {
        name: "brokers",
        argument: Argument::Other,
        options: &[],
        doc: "`brokers()`: how many are running",
        evaluate: |cluster, _| {
            Value::count(cluster.nodes.iter().filter(|node| node.is_broker && node.state == NodeState::Ready).count())
        },
    },
    Fact {
        name: "controller",
        argument: Argument::Other,
        options: &[],
        doc: "`controller()`: the id of the active controller, or `none`",
        evaluate: |cluster, _| {
            let leaders = cluster.views().iter().filter(|view| view.controller.leader == Some(view.node_id.0));
            Value::parse(leaders.max_by_key(|view| view.controller.epoch).map(|view| view.node_id.0))
        },
    },
    Fact {
        name: "leader",
        argument: Argument::Topic,
        options: &[],
        doc: "`leader(t-p)`: the id of the leader, or `none`",
        evaluate: |cluster, query| {
            Value::parse(cluster.named_partition(&query.argument).map(|it| it.leader).filter(|id| *id >= 0))
        },
    },
    Fact {
        name: "replicas",
        argument: Argument::Topic,
        options: &[],
        doc: "`replicas(t)`: the most that a partition has, including those that a reassignment adds or removes",
        evaluate: |cluster, query| {
            Value::count(
                cluster.partitions(&query.argument).iter().map(|(_, it)| it.replicas.len()).max().unwrap_or_default(),
            )
        },
    },
    Fact {
        name: "isr",
        argument: Argument::Topic,
        options: &[],
        doc: "`isr(t-p)`: the brokers with an in-sync replica, such as `1,2,3`",
        evaluate: |cluster, query| {
            let isr = cluster.named_partition(&query.argument).into_iter().flat_map(|partition| &partition.isr);
            Value::parse(Some(join(isr.collect_set(), ",")))
        },
    },
    Fact {
        name: "insync",
        argument: Argument::Topic,
        options: &[],
        doc: "`insync(t)`: how many replicas are in sync, in the worst partition",
        evaluate: |cluster, query| {
            Value::count(
                cluster.partitions(&query.argument).iter().map(|(_, it)| it.isr.len()).min().unwrap_or_default(),
            )
        },
    },
    Fact {
        name: "offline",
        argument: Argument::Topic,
        options: &[],
        doc: "`offline(t)`: how many partitions have no running leader",
        evaluate: |cluster, query| {
            Value::count(
                cluster.partitions(&query.argument).into_iter().filter(|it| cluster.log(*it).is_none()).count(),
            )
        },
    },
];

fn buffer(cluster: &ClusterState, query: &Query) -> BufferSnapshot {
    match cluster.actors.iter().find(|actor| actor.name == query.argument).map(|actor| &actor.state) {
        Some(ActorState::Producer { buffer: Some(buffer), .. }) => *buffer,
        _ => BufferSnapshot::default(),
    }
}

/// The descriptions of all facts. Unlike [`FACTS`], this does not link their evaluation into the page's UI.
pub fn fact_docs() -> impl Iterator<Item = &'static str> {
    const DOCS: [&str; FACTS.len()] = {
        let mut docs = [""; FACTS.len()];
        let mut index = 0;
        while index < docs.len() {
            docs[index] = FACTS[index].doc;
            index += 1;
        }
        docs
    };
    DOCS.into_iter()
}

const RECORD_FILTERS: &[&str] =
    &["key", "value", "by", "keyed", "open", "aborted", "duplicate", "retried", "repeated", "missed", "first"];

/// The records that match the filters of a query, oldest first.
fn filtered<'a>(cluster: &ClusterState<'a>, query: &Query) -> Vec<Record<'a>> {
    let has = |flag| query.option(flag).is_some();
    let is_equal = |option, actual: Option<String>| {
        query.option(option).is_none_or(|expected| actual.as_deref() == Some(expected))
    };
    let is_match = |record: &Record| {
        let producer = record.entry.map(|entry| cluster.ledger.records().stream_of(entry).producer.to_string());
        let outcome = record.entry.map(|entry| entry.outcome());
        let handling = record.entry.and_then(|entry| entry.handling());
        is_equal("key", text(record.key.as_ref()))
            && is_equal("value", text(record.value.as_ref()))
            && is_equal("by", producer)
            && has("open") == record.is_open
            && has("aborted") == (outcome == Some(Outcome::Aborted))
            && (!has("keyed") || record.key.is_some())
            && (!has("duplicate") || outcome == Some(Outcome::Duplicated))
            && (!has("retried") || outcome == Some(Outcome::Retried))
            && (!has("repeated") || handling == Some(Handling::Repeated))
            && (!has("missed") || handling == Some(Handling::Interrupted))
    };
    let records = cluster.records(&query.argument).into_iter().filter(is_match);
    records.take(if has("first") { 1 } else { usize::MAX }).collect()
}

const RECENT_SECONDS: u64 = 10;

fn recent_traffic(cluster: &ClusterState, topic: Option<&str>) -> Traffic {
    last_traffic(cluster, topic, RECENT_SECONDS)
}

fn last_traffic(cluster: &ClusterState, topic: Option<&str>, seconds: u64) -> Traffic {
    let second = cluster.world.now().as_micros() / 1_000_000;
    cluster.ledger.metrics().traffic(second.saturating_sub(seconds)..second, topic)
}

/// The sum over a topic (`orders`), the value of one partition (`orders-0`), or the minimum of all (`orders-*`).
fn of_logs(cluster: &ClusterState, query: &Query, number: impl Fn(&LogView) -> i64) -> Value {
    let numbers = cluster.partitions(&query.argument).into_iter().map(|it| cluster.log(it).map_or(0, &number));
    Value::count(if query.argument.ends_with("-*") { numbers.min().unwrap_or_default() } else { numbers.sum() })
}

fn of_topic(cluster: &ClusterState, query: &Query) -> Counts {
    let is_selected = |producer: &str| query.option("by").is_none_or(|by| by == producer);
    cluster.ledger.records().counts(|stream| *stream.topic == *query.argument && is_selected(&stream.producer))
}

fn of_share_group(cluster: &ClusterState, query: &Query) -> impl Iterator<Item = SharePartitionView> {
    shore_ledger::share_partitions(cluster.world).into_iter().filter(|view| *view.group == *query.argument)
}

fn share_span(cluster: &ClusterState, query: &Query) -> Option<Span> {
    let offset = query.option("offset")?.parse().ok()?;
    of_share_group(cluster, query).flat_map(|view| view.spans).find(|span| span.offsets.contains(&offset))
}

fn of_producer(cluster: &ClusterState, query: &Query) -> Counts {
    cluster.ledger.records().counts(|stream| matches(&query.argument, &stream.producer))
}

/// The clients of a group with their partitions. Empty until all of them have received their assignment.
fn stable_members<'a>(cluster: &'a ClusterState, query: &Query) -> Vec<(&'a str, Vec<String>)> {
    let Some(group) = cluster.group(&query.argument).filter(|group| group.state == StateName::Stable) else {
        return Vec::new();
    };
    let members = group.members.iter().map(|member| {
        cluster.actors.iter().find_map(|actor| {
            let own = actor.state.membership()?;
            let is_assigned = *own.member_id == *member.member && own.partitions.len() == member.assignment.len();
            is_assigned.then(|| {
                (&*actor.name, own.partitions.iter().map(|it| format!("{}-{}", it.topic, it.partition)).collect())
            })
        })
    });
    members.collect::<Option<_>>().unwrap_or_default()
}

fn is_selected(query: &Query, topic: &str, partition: i32) -> bool {
    query.option("partition").is_none_or(|name| name == format!("{topic}-{partition}"))
}

fn text(bytes: Option<&Bytes>) -> Option<String> {
    bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned())
}

fn join(numbers: impl IntoIterator<Item = impl ToString>, separator: &str) -> String {
    numbers.into_iter().map(|number| number.to_string()).collect::<Vec<_>>().join(separator)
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

/// The sum of the counts whose names match the argument.
fn sum_of_matches(counts: &SmallMap<String, u64>, query: &Query) -> Value {
    let selected = counts.iter().filter(|(name, _)| matches(&query.argument, name));
    Value::count(selected.map(|(_, count)| count).sum::<u64>())
}
