//! `KTable` and `GlobalKTable`. A table has a store only if it is named or another operator needs it.

use shore_java_interpreter::Result;

use super::builder::reachable;
use super::options::Options;
use super::streams::{KEY_AND_VALUE, VALUE};
use super::{Arguments, Builder, Handle, invalid_topology};
use crate::topology::{NodeId, Operation, StoreId, StoreKind, Suppression};

impl Builder<'_> {
    /// `table` and `globalTable`.
    pub(super) fn table(&mut self, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let topic = arguments.name()?;
        let consumed: Option<Options> = arguments.object("Consumed");
        let mut materialized = arguments.options("Materialized");
        // The serdes of Consumed win, even if they are null.
        let consumed = consumed.unwrap_or_else(|| materialized.clone());
        materialized.serdes = consumed.serdes.clone();
        let store = self.store_name(&materialized, &topic);
        let source = self.name(&consumed.name, "-source", "KSTREAM-SOURCE");
        let name = self.name(&consumed.name, "", "KTABLE-SOURCE");
        let topics = self.add_inputs(&[&topic], &consumed)?;
        let source = self.add_source(source, topics.clone(), &consumed)?;
        if arguments.method == "table" {
            let node = self.add_table_source(name, source, store, materialized)?;
            return Ok(Handle::new("KTable", node, consumed.serdes));
        }
        let node = self.add_node(name, Operation::TableSource, &[source])?;
        let store = self.attach_store(node, store, StoreKind::Global, &materialized)?;
        self.topology.stores[store].changelog = Some(topics[0]);
        Ok(Handle::new("GlobalKTable", node, consumed.serdes))
    }

    pub(super) fn stream_to_table(&mut self, stream: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let name = self.name(&arguments.named(), "", "KSTREAM-TOTABLE");
        let materialized = arguments.object("Materialized").unwrap_or_else(|| Options::of(stream.serdes.clone()));
        let store = self.store_name(&materialized, "KSTREAM-TOTABLE");
        let serdes = materialized.serdes.or(&stream.serdes);
        let mut parent = stream.node;
        if stream.needs_repartition {
            let repartition = self.plan_repartition(&name, serdes.clone());
            parent = self.add_repartition(parent, repartition)?;
        }
        Ok(Handle::new("KTable", self.add_table_source(name, parent, store, materialized)?, serdes))
    }

    fn add_table_source(
        &mut self,
        name: String,
        parent: NodeId,
        store: String,
        materialized: Options,
    ) -> Result<NodeId> {
        let node = self.add_node(name, Operation::TableSource, &[parent])?;
        if materialized.store_name.is_some() {
            self.attach_store(node, store, StoreKind::KeyValue, &materialized)?;
        } else {
            self.latent_stores.insert(node, (store, materialized));
        }
        Ok(node)
    }

    pub(super) fn call_table(&mut self, table: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        match arguments.method {
            "toStream" => self.table_to_stream(table, arguments),
            "suppress" => self.suppress(table, arguments),
            "groupBy" => self.group_table(table, arguments),
            "join" | "leftJoin" | "outerJoin" => self.join_tables(table, arguments),
            _ => self.transform_table(table, arguments),
        }
    }

    fn table_to_stream(&mut self, table: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let has_mapper = matches!(arguments.rest(), [shore_java_interpreter::Value::Function(_), ..]);
        let mapper = has_mapper.then(|| arguments.lambda(KEY_AND_VALUE)).transpose()?;
        let name = self.name(&arguments.named(), "", "KTABLE-TOSTREAM");
        let node = self.add_plain_node(name, Operation::PassThrough, &[table.node])?;
        let Some(mapper) = mapper else { return Ok(Handle::new("KStream", node, table.serdes.clone())) };
        let name = self.generate_name("KSTREAM-KEY-SELECT");
        let node = self.add_node(name, Operation::SelectKey(mapper), &[node])?;
        Ok(Handle { needs_repartition: true, ..Handle::new("KStream", node, table.serdes.value_only()) })
    }

    /// `filter`, `filterNot` and `mapValues`.
    fn transform_table(&mut self, table: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let is_filter = arguments.method != "mapValues";
        let (prefix, operation, inherited) = if is_filter {
            let predicate = arguments.lambda(KEY_AND_VALUE)?;
            (
                "KTABLE-FILTER",
                Operation::TableFilter { predicate, keeps: arguments.method == "filter" },
                table.serdes.clone(),
            )
        } else {
            ("KTABLE-MAPVALUES", Operation::TableMapValues(arguments.lambda(VALUE)?), table.serdes.key_only())
        };
        let named = arguments.named();
        let materialized: Option<Options> = arguments.object("Materialized");
        if materialized.as_ref().is_some_and(|options| options.store_name.is_none()) {
            self.skip_number();
        }
        let materialized = materialized.unwrap_or_default();
        let name = self.name(&named, "", prefix);
        let node = self.add_node(name, operation, &[table.node])?;
        if let Some(store) = &materialized.store_name {
            self.attach_store(node, store.clone(), StoreKind::KeyValue, &materialized)?;
        }
        // With old values, a filter can leave out tombstones for rows that it has never passed.
        self.node(node).sends_old_values = is_filter && self.request_old_values(table.node, false)?;
        Ok(Handle::new("KTable", node, materialized.serdes.or(&inherited)))
    }

    fn suppress(&mut self, table: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let mut options: Options = arguments.object("Suppressed").ok_or_else(|| arguments.mismatch())?;
        options.serdes = table.serdes.clone();
        options.store_name = options.name.as_ref().map(|name| format!("{name}-store"));
        let name = options.name.clone().unwrap_or_else(|| self.generate_name("KTABLE-SUPPRESS"));
        let store = self.store_name(&options, "KTABLE-SUPPRESS");
        let suppression = Suppression {
            until_window_closes: options.time_limit.is_none(),
            wait: options.time_limit.map_or_else(|| self.closing_delay(table.node), Ok)?,
            limit: options.buffer_limit,
        };
        self.request_old_values(table.node, true)?;
        let node = self.add_node(name, Operation::Suppress(suppression), &[table.node])?;
        self.attach_store(node, store, StoreKind::Suppression, &options)?;
        Ok(Handle::new("KTable", node, options.serdes))
    }

    /// The longest grace period of the windows from which a table comes.
    fn closing_delay(&self, table: NodeId) -> Result<i64> {
        let windows = |id: NodeId| self.topology.nodes[id].windows();
        let ancestors = reachable(&[table], |id| if windows(id).is_some() { Vec::new() } else { self.upstream(id) });
        if ancestors.iter().any(|id| self.upstream(*id).is_empty()) {
            return Err(invalid_topology(
                "Window close time is only defined for windowed computations. Add \
                 windowedBy(…), or use untilTimeLimit.",
            ));
        }
        Ok(ancestors.into_iter().filter_map(windows).map(|windows| windows.closing_delay()).max().unwrap_or(0))
    }

    pub(super) fn attach_store(
        &mut self,
        node: NodeId,
        name: String,
        kind: StoreKind,
        options: &Options,
    ) -> Result<StoreId> {
        let store = self.add_store(name, kind, options)?;
        self.node(node).store = Some(store);
        Ok(store)
    }

    fn materialize(&mut self, node: NodeId) -> Result<()> {
        let Some((name, options)) = self.latent_stores.remove(&node) else { return Ok(()) };
        self.attach_store(node, name, StoreKind::KeyValue, &options).map(drop)
    }

    /// Makes a table send old values. Returns false if that would need a new store, and `may_materialize` is false.
    pub(super) fn request_old_values(&mut self, table: NodeId, may_materialize: bool) -> Result<bool> {
        let node = &self.topology.nodes[table];
        let parents = node.parents.clone();
        let is_possible = match node.operation {
            _ if node.sends_old_values => true,
            Operation::TableSource if may_materialize => self.materialize(table).map(|()| true)?,
            Operation::TableMerge | Operation::TableJoin(_) => {
                parents.into_iter().try_fold(true, |_, parent| self.request_old_values(parent, true))?
            }
            _ if node.store.is_some() => true,
            Operation::TableSource => false,
            _ => self.request_old_values(parents[0], may_materialize)?,
        };
        self.node(table).sends_old_values = is_possible;
        Ok(is_possible)
    }

    /// Prepares a table for lookups, and returns the stores that they read.
    pub(super) fn stores_for_lookup(&mut self, table: NodeId) -> Result<Vec<StoreId>> {
        let sources = reachable(&[table], |id| {
            let node = &self.topology.nodes[id];
            let has_all_rows = match node.operation {
                Operation::TableSource => true,
                Operation::Suppress(_) => false,
                _ => node.store.is_some(),
            };
            if has_all_rows { Vec::new() } else { node.parents.clone() }
        });
        let mut stores = Vec::new();
        for id in sources {
            self.materialize(id)?;
            stores.extend(self.node(id).store);
        }

        Ok(stores)
    }
}
