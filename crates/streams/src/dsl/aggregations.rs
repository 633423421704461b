//! Grouping, windows, and `count`, `reduce` and `aggregate`.

use std::rc::Rc;

use shore_java_interpreter::Result;

use super::options::{Options, require};
use super::streams::{KEY_AND_VALUE, Repartition};
use super::{Arguments, Builder, Handle, StatedSerdes};
use crate::Serde;
use crate::topology::{Aggregation, NodeId, Operation, StoreKind, TopicKind, Windows};

impl Builder<'_> {
    pub(super) fn group_stream(&mut self, stream: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let selector = (arguments.method == "groupBy").then(|| arguments.lambda(KEY_AND_VALUE)).transpose()?;
        let inherited = if selector.is_some() { stream.serdes.value_only() } else { stream.serdes.clone() };
        let options = arguments.object("Grouped").unwrap_or_else(|| Options::of(inherited));
        let mut grouped =
            Handle { class: "KGroupedStream", serdes: options.serdes, grouping_name: options.name, ..stream.clone() };
        if let Some(selector) = selector {
            let name = self.name(&grouped.grouping_name, "", "KSTREAM-KEY-SELECT");
            grouped.node = self.add_node(name, Operation::SelectKey(selector), &[stream.node])?;
            grouped.needs_repartition = true;
        }
        Ok(grouped)
    }

    pub(super) fn group_table(&mut self, table: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let selector = arguments.lambda(KEY_AND_VALUE)?;
        let options = arguments.options("Grouped");
        let name = self.name(&options.name, "", "KTABLE-SELECT");
        let node = self.add_node(name, Operation::TableGroupBy(selector), &[table.node])?;
        self.request_old_values(table.node, true)?;
        Ok(Handle { grouping_name: options.name, ..Handle::new("KGroupedTable", node, options.serdes) })
    }

    pub(super) fn call_grouped(&mut self, grouped: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        if arguments.method == "windowedBy" {
            let windows = *arguments.required(|value| value.downcast::<Windows>())?;
            let class =
                if matches!(windows, Windows::Time { .. }) { "TimeWindowedKStream" } else { "SessionWindowedKStream" };
            return Ok(Handle { class, windows: Some(windows), ..grouped.clone() });
        }
        let is_table = grouped.class == "KGroupedTable";
        let aggregation = read_aggregation(arguments)?;
        let named = arguments.named();
        let materialized: Option<Options> = arguments.object("Materialized");
        let has_unnamed_store = materialized.as_ref().is_some_and(|options| options.store_name.is_none());
        if has_unnamed_store && !is_table && arguments.method == "count" {
            self.skip_number();
        }
        let value = match aggregation {
            Aggregation::Count => Some(Serde::Long),
            Aggregation::Reduce { .. } => grouped.serdes.value.clone(),
            Aggregation::Custom { .. } => None,
        };
        let mut materialized = materialized.unwrap_or_default();
        materialized.serdes = materialized.serdes.or(&StatedSerdes { value, ..grouped.serdes.clone() });
        let (node, store) = if is_table {
            self.aggregate_table(grouped, aggregation, &named, &materialized)?
        } else {
            self.aggregate_stream(grouped, aggregation, &named, &materialized)?
        };
        self.attach_store(node, store, store_kind(grouped.windows, materialized.retention)?, &materialized)?;
        let key = materialized.serdes.key.map(|key| match grouped.windows {
            Some(Windows::Time { size, .. }) => Serde::TimeWindowed { key: Rc::new(key), size },
            Some(Windows::Session { .. }) => Serde::SessionWindowed(Rc::new(key)),
            None => key,
        });
        Ok(Handle::new("KTable", node, StatedSerdes { key, value: materialized.serdes.value }))
    }

    /// Returns the node and the name of its store.
    fn aggregate_stream(
        &mut self,
        grouped: &Handle,
        aggregation: Aggregation,
        named: &Option<String>,
        materialized: &Options,
    ) -> Result<(NodeId, String)> {
        let prefix =
            if matches!(aggregation, Aggregation::Reduce { .. }) { "KSTREAM-REDUCE" } else { "KSTREAM-AGGREGATE" };
        let store = self.store_name(materialized, prefix);
        let name = self.name(named, "", prefix);
        let mut parent = grouped.node;
        if grouped.needs_repartition {
            let repartition =
                self.plan_repartition(grouped.grouping_name.as_ref().unwrap_or(&store), grouped.serdes.clone());
            parent = self
                .add_repartition(parent, Repartition { is_shared: grouped.grouping_name.is_some(), ..repartition })?;
            // The filter and the sink precede the source.
            self.postpone(parent - 2);
        }
        Ok((self.add_node(name, Operation::Aggregate(aggregation, grouped.windows), &[parent])?, store))
    }

    fn aggregate_table(
        &mut self,
        grouped: &Handle,
        aggregation: Aggregation,
        named: &Option<String>,
        materialized: &Options,
    ) -> Result<(NodeId, String)> {
        let store = self.store_name(materialized, "KTABLE-AGGREGATE");
        let repartition = Repartition {
            topic: format!("{}-repartition", grouped.grouping_name.as_ref().unwrap_or(&store)),
            kind: TopicKind::Repartition { partitions: None, has_changes: true },
            serdes: grouped.serdes.clone(),
            filter: None,
            sink: self.name(named, "-sink", "KSTREAM-SINK"),
            source: self.name(named, "-source", "KSTREAM-SOURCE"),
            is_shared: grouped.grouping_name.is_some(),
        };
        let prefix =
            if matches!(aggregation, Aggregation::Reduce { .. }) { "KTABLE-REDUCE" } else { "KTABLE-AGGREGATE" };
        let name = self.name(named, "", prefix);
        let source = self.add_repartition(grouped.node, repartition)?;
        self.postpone(source - 1);
        Ok((self.add_node(name, Operation::TableAggregate(aggregation), &[source])?, store))
    }
}

fn read_aggregation(arguments: &mut Arguments<'_>) -> Result<Aggregation> {
    const REDUCER: &[&str] = &["aggregate, value"];
    const AGGREGATOR: &[&str] = &["key, value, aggregate"];
    let class = arguments.class();
    Ok(match arguments.method {
        "count" => Aggregation::Count,
        "reduce" => Aggregation::Reduce {
            adder: arguments.lambda(REDUCER)?,
            subtractor: (class == "KGroupedTable").then(|| arguments.lambda(REDUCER)).transpose()?,
        },
        _ => Aggregation::Custom {
            initializer: arguments.lambda(&[""])?,
            adder: arguments.lambda(AGGREGATOR)?,
            combiner: match class {
                "KGroupedTable" => Some(arguments.lambda(AGGREGATOR)?),
                "SessionWindowedKStream" => Some(arguments.lambda(&["key, one, other"])?),
                _ => None,
            },
        },
    })
}

fn store_kind(windows: Option<Windows>, retention: Option<i64>) -> Result<StoreKind> {
    let at_least = |minimum: i64| {
        let retention = retention.unwrap_or(minimum);
        let rule = "The retention period of the store must be no smaller than its window size plus the grace period.";
        require(retention >= minimum, rule).map(|()| retention)
    };
    Ok(match windows {
        Some(Windows::Time { size, grace, .. }) => StoreKind::Window { size, retention: at_least(size + grace)? },
        Some(Windows::Session { gap, grace }) => StoreKind::Session { retention: at_least(gap + grace)? },
        None => StoreKind::KeyValue,
    })
}
