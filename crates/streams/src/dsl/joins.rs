//! The joins of streams and tables.

use shore_java_interpreter::{Exception, Result, Value};

use super::options::Options;
use super::streams::{KEY_AND_VALUE, Repartition};
use super::{Arguments, Builder, Handle};
use crate::topology::{JoinKind, JoinWindows, NodeId, Operation, Side, StoreKind, StreamJoin, TableJoin};

const JOINER: &[&str] = &["left, right", "key, left, right"];

impl Builder<'_> {
    pub(super) fn join_stream(&mut self, stream: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let kind = join_kind(arguments.method);
        let joined = match arguments.rest().first().map(Value::class) {
            Some("KTable") if kind != JoinKind::Outer => self.join_with_table(stream, kind, arguments)?,
            Some("GlobalKTable") if kind != JoinKind::Outer => {
                let table = arguments.handle("GlobalKTable")?.node;
                let key_selector = Some(arguments.lambda(KEY_AND_VALUE)?);
                let operation = Operation::Lookup { table, key_selector, joiner: arguments.lambda(JOINER)?, kind };
                let name = self.name(&arguments.named(), "", "KSTREAM-LEFTJOIN");
                Handle {
                    node: self.add_node(name, operation, &[stream.node])?,
                    serdes: stream.serdes.key_only(),
                    ..stream.clone()
                }
            }
            _ => self.join_with_stream(stream, kind, arguments)?,
        };
        self.keep_null_keys(joined.node, kind);
        Ok(joined)
    }

    fn join_with_table(&mut self, stream: &Handle, kind: JoinKind, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let table = arguments.handle("KTable")?.node;
        let operation = Operation::Lookup { table, key_selector: None, joiner: arguments.lambda(JOINER)?, kind };
        let options = arguments.options("Joined");
        let parent = self.repartition_for_join(stream, &options, "")?;
        self.copartition([parent, table]);
        let name =
            self.name(&options.name, "", if kind == JoinKind::Left { "KSTREAM-LEFTJOIN" } else { "KSTREAM-JOIN" });
        let node = self.add_node(name, operation, &[parent])?;
        self.node(node).other_stores = self.stores_for_lookup(table)?;
        Ok(Handle::new("KStream", node, options.serdes.or(&stream.serdes).key_only()))
    }

    fn join_with_stream(&mut self, left: &Handle, kind: JoinKind, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let right = arguments.handle("KStream")?;
        let joiner = arguments.lambda(JOINER)?;
        let windows = *arguments.required(|value| value.downcast::<JoinWindows>())?;
        let options = arguments.options("StreamJoined");
        let mut right_options = options.clone();
        right_options.serdes.value.clone_from(&options.other_value_serde);
        let parents = [
            self.repartition_for_join(left, &options, "-left")?,
            self.repartition_for_join(&right, &right_options, "-right")?,
        ];
        self.copartition(parents);

        let mut buffer_nodes = [0; 2];
        for (side, suffix) in ["-this-windowed", "-other-windowed"].into_iter().enumerate() {
            let name = self.name(&options.name, suffix, "KSTREAM-WINDOWED");
            buffer_nodes[side] = self.add_node(name, Operation::JoinBuffer, &[parents[side]])?;
        }
        let this = if kind == JoinKind::Outer {
            ("-outer-this-join", "KSTREAM-OUTERTHIS")
        } else {
            ("-this-join", "KSTREAM-JOINTHIS")
        };
        let other = if kind == JoinKind::Inner {
            ("-other-join", "KSTREAM-JOINOTHER")
        } else {
            ("-outer-other-join", "KSTREAM-OUTEROTHER")
        };
        let names = [this, other].map(|(suffix, prefix)| (suffix, self.generate_name(prefix)));
        let name_of = |given: &Option<String>, (suffix, generated): &(&str, String)| {
            given.as_ref().map_or_else(|| generated.clone(), |given| format!("{given}{suffix}"))
        };

        let mut buffers = [0; 2];
        for (side, options) in [&options, &right_options].into_iter().enumerate() {
            let name = name_of(&options.store_name, &names[side]) + "-store";
            let kind = StoreKind::JoinBuffer { retention: windows.retention() };
            buffers[side] = self.attach_store(buffer_nodes[side], name, kind, options)?;
        }
        let suffix = if kind == JoinKind::Outer { "-outer-shared-join" } else { "-left-shared-join" };
        let shared =
            name_of(&options.store_name, &(suffix, names[0].1.replace(this.1, "KSTREAM-OUTERSHARED"))) + "-store";
        let unmatched =
            (kind != JoinKind::Inner).then(|| self.add_store(shared, StoreKind::Unmatched, &options)).transpose()?;

        let mut sides = Vec::new();
        for side in [Side::Left, Side::Right] {
            let join = StreamJoin { side, kind, windows, joiner: joiner.clone(), buffers, unmatched };
            let name = name_of(&options.name, &names[side as usize]);
            let node = self.add_node(name, Operation::StreamJoin(join), &[buffer_nodes[side as usize]])?;
            self.node(node).other_stores = [buffers[side.other() as usize]].into_iter().chain(unmatched).collect();
            sides.push(node);
        }
        let name = self.name(&options.name, "-merge", "KSTREAM-MERGE");
        Ok(Handle::new("KStream", self.add_node(name, Operation::PassThrough, &sides)?, options.serdes.key_only()))
    }

    /// Returns the node that has the stream with the right partitioning.
    fn repartition_for_join(&mut self, stream: &Handle, options: &Options, suffix: &str) -> Result<NodeId> {
        if !stream.needs_repartition {
            return Ok(stream.node);
        }
        let own_name = self.node(stream.node).name.clone();
        let name = options.name.as_ref().map_or_else(|| own_name.clone(), |name| format!("{name}{suffix}"));
        let repartition = self.plan_repartition(&name, options.serdes.or(&stream.serdes));
        let source = self.add_repartition(stream.node, Repartition { is_shared: name == own_name, ..repartition })?;
        // A join without a name uses the topic of the stream's last join.
        self.shared_repartitions.insert((stream.node, format!("{own_name}-repartition")), source);
        Ok(source)
    }

    pub(super) fn join_tables(&mut self, left: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let kind = join_kind(arguments.method);
        let tables = [left.node, arguments.handle("KTable")?.node];
        if let [Value::Function(_), Value::Function(_), ..] = arguments.rest() {
            return Err(Exception::invalid(
                "foreign-key joins are not supported; join toStream() with a globalTable, which takes a key selector",
            ));
        }
        let joiner = arguments.lambda(&JOINER[..1])?;
        let named = arguments.named();
        let materialized: Option<Options> = arguments.object("Materialized");
        let store = materialized.as_ref().map(|options| self.store_name(options, "KTABLE-MERGE"));
        let merge_name = self.name(&named, "", "KTABLE-MERGE");
        self.copartition(tables);
        let mut sides = Vec::new();
        for (side, suffix, prefix) in
            [(Side::Left, "-join-this", "KTABLE-JOINTHIS"), (Side::Right, "-join-other", "KTABLE-JOINOTHER")]
        {
            let parent = tables[side as usize];
            if kind.keeps(side) {
                self.request_old_values(parent, true)?;
            }
            let name = self.name(&named, suffix, prefix);
            let node = self.add_node(
                name,
                Operation::TableJoin(TableJoin { side, kind, joiner: joiner.clone(), tables }),
                &[parent],
            )?;
            self.node(node).other_stores = self.stores_for_lookup(tables[side.other() as usize])?;
            sides.push(node);
        }
        let node = self.add_node(merge_name, Operation::TableMerge, &sides)?;
        let mut materialized = materialized.unwrap_or_default();
        materialized.serdes = materialized.serdes.or(&left.serdes.key_only());
        if let Some(store) = store {
            self.attach_store(node, store, StoreKind::KeyValue, &materialized)?;
        }
        Ok(Handle::new("KTable", node, materialized.serdes))
    }
}

fn join_kind(method: &str) -> JoinKind {
    match method {
        "leftJoin" => JoinKind::Left,
        "outerJoin" => JoinKind::Outer,
        _ => JoinKind::Inner,
    }
}
