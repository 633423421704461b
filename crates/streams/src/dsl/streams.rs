//! `StreamsBuilder`, `KStream` and `BranchedKStream`.

use shore_java_interpreter::{CollectionKind, Exception, Interpreter, Machine, Result, Value};

use super::options::Options;
use super::{Arguments, BUILDER, Builder, Handle, StatedSerdes, invalid_topology};
use crate::topology::{NodeId, Operation, TopicId, TopicKind};

pub(super) const KEY_AND_VALUE: &[&str] = &["key, value"];
pub(super) const VALUE: &[&str] = &["value", "key, value"];

/// A repartition topic that is to be added.
pub(super) struct Repartition {
    pub topic: String,
    pub kind: TopicKind,
    pub serdes: StatedSerdes,
    /// The names of its nodes.
    pub filter: Option<String>,
    pub sink: String,
    pub source: String,
    /// Other operators with the same parent use it too.
    pub is_shared: bool,
}

impl Builder<'_> {
    pub(super) fn call_builder(&mut self, arguments: &mut Arguments<'_>) -> Result<Value> {
        match arguments.method {
            "new" if self.topology.nodes.is_empty() => Ok(BUILDER),
            "new" => Err(Exception::invalid("an application has one StreamsBuilder; use the first one")),
            "build" => Ok(Value::Singleton("Topology")),
            "stream" => self.stream(arguments).map(Value::native),
            _ => self.table(arguments).map(Value::native),
        }
    }

    fn stream(&mut self, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let names = arguments.required(|value| match value {
            Value::String(name) => Some(vec![&**name]),
            _ => value.items().ok().filter(|names| !names.is_empty())?.iter().map(|name| name.text().ok()).collect(),
        })?;
        let consumed = arguments.options("Consumed");
        let name = self.name(&consumed.name, "", "KSTREAM-SOURCE");
        let topics = self.add_inputs(&names, &consumed)?;
        // Kafka merges streams of the same topics, and reads them with the serdes of the first.
        let is_same = |id: &NodeId| {
            let known = self.topology.nodes[*id].input_topics();
            known.len() == topics.len() && topics.iter().all(|topic| known.contains(topic))
        };
        let node = match self.stream_sources.iter().copied().find(is_same) {
            Some(same) => same,
            None => {
                let node = self.add_source(name, topics, &consumed)?;
                self.stream_sources.push(node);
                node
            }
        };
        Ok(Handle::new("KStream", node, consumed.serdes))
    }

    pub(super) fn add_inputs(&mut self, names: &[&str], consumed: &Options) -> Result<Vec<TopicId>> {
        let mut topics = Vec::new();
        for name in names {
            let topic = self.add_topic(name, TopicKind::External, &self.resolve(&consumed.serdes))?;
            if !topics.contains(&topic) {
                topics.push(topic);
            }
        }
        Ok(topics)
    }

    pub(super) fn add_source(&mut self, name: String, topics: Vec<TopicId>, consumed: &Options) -> Result<NodeId> {
        let mut known = self.topology.nodes.iter().flat_map(|node| node.input_topics());
        if let Some(topic) = known.find(|topic| topics.contains(topic)) {
            return Err(invalid_topology(format!(
                "Topic {} has already been registered by another source. Read it once, and \
                 use toTable() or toStream().",
                self.topology.topics[*topic].name
            )));
        }
        let serdes = self.resolve(&consumed.serdes);
        self.add_plain_node(
            name,
            Operation::Source { topics, serdes, timestamp_extractor: consumed.function.clone() },
            &[],
        )
    }

    pub(super) fn call_stream(&mut self, stream: &Handle, arguments: &mut Arguments<'_>) -> Result<Value> {
        let handle = match arguments.method {
            "to" => return self.sink(stream, arguments).map(|()| Value::Singleton("void")),
            "print" => {
                let printed: Options = arguments.object("Printed").ok_or_else(|| arguments.mismatch())?;
                let label = printed.label.unwrap_or_else(|| self.node(stream.node).name.as_str().into());
                let name = self.name(&printed.name, "", "KSTREAM-PRINTER");
                return self
                    .add_node(name, Operation::Print { label }, &[stream.node])
                    .map(|_| Value::Singleton("void"));
            }
            "foreach" => return self.transform(stream, arguments).map(|_| Value::Singleton("void")),
            "split" => {
                let name = self.name(&arguments.named(), "", "KSTREAM-BRANCH");
                let node = self.add_node(name, Operation::Split(Vec::new()), &[stream.node])?;
                self.branches.insert(node, Vec::new());
                Handle { class: "BranchedKStream", node, ..stream.clone() }
            }
            "merge" => {
                let other = arguments.handle("KStream")?;
                let name = self.name(&arguments.named(), "", "KSTREAM-MERGE");
                let node = self.add_node(name, Operation::PassThrough, &[stream.node, other.node])?;
                let needs_repartition = stream.needs_repartition || other.needs_repartition;
                Handle { needs_repartition, ..Handle::new("KStream", node, StatedSerdes::default()) }
            }
            "repartition" => {
                let options = arguments.options("Repartitioned");
                let name = options.name.unwrap_or_else(|| self.generate_name("KSTREAM-REPARTITION"));
                // Kafka does not inherit the key serde for the topic.
                let mut repartition = self.plan_repartition(&name, options.serdes.or(&stream.serdes.value_only()));
                repartition.kind = TopicKind::Repartition { partitions: options.partitions, has_changes: false };
                Handle::new(
                    "KStream",
                    self.add_repartition(stream.node, repartition)?,
                    options.serdes.or(&stream.serdes),
                )
            }
            "toTable" => self.stream_to_table(stream, arguments)?,
            "groupBy" | "groupByKey" => self.group_stream(stream, arguments)?,
            "join" | "leftJoin" | "outerJoin" => self.join_stream(stream, arguments)?,
            _ => self.transform(stream, arguments)?,
        };
        Ok(Value::native(handle))
    }

    /// The operators without state.
    fn transform(&mut self, stream: &Handle, arguments: &mut Arguments<'_>) -> Result<Handle> {
        let method = arguments.method;
        let function = arguments.lambda(if method.ends_with("Values") { VALUE } else { KEY_AND_VALUE })?;
        let serdes = &stream.serdes;
        let (prefix, operation, serdes) = match method {
            "filter" | "filterNot" => {
                ("FILTER", Operation::Filter { predicate: function, keeps: method == "filter" }, serdes.clone())
            }
            "map" => ("MAP", Operation::Map(function), StatedSerdes::default()),
            "flatMap" => ("FLATMAP", Operation::FlatMap(function), StatedSerdes::default()),
            "selectKey" => ("KEY-SELECT", Operation::SelectKey(function), serdes.value_only()),
            "mapValues" => ("MAPVALUES", Operation::MapValues(function), serdes.key_only()),
            "flatMapValues" => ("FLATMAPVALUES", Operation::FlatMapValues(function), serdes.key_only()),
            "peek" => ("PEEK", Operation::Peek(function), serdes.clone()),
            _ => ("FOREACH", Operation::Peek(function), serdes.clone()),
        };
        let name = self.name(&arguments.named(), "", &format!("KSTREAM-{prefix}"));
        let needs_repartition = stream.needs_repartition || ["map", "flatMap", "selectKey"].contains(&method);
        Ok(Handle {
            needs_repartition,
            ..Handle::new("KStream", self.add_node(name, operation, &[stream.node])?, serdes)
        })
    }

    fn sink(&mut self, stream: &Handle, arguments: &mut Arguments<'_>) -> Result<()> {
        if let [Value::Function(_), ..] = arguments.rest() {
            return Err(Exception::invalid("choosing the topic for each record is not supported; use split()"));
        }
        let topic = arguments.name()?;
        let produced = arguments.options("Produced");
        let serdes = self.resolve(&produced.serdes.or(&stream.serdes));
        let topic = self.add_topic(&topic, TopicKind::External, &serdes)?;
        let name = self.name(&produced.name, "", "KSTREAM-SINK");
        self.add_plain_node(name, Operation::Sink { topic, serdes }, &[stream.node]).map(drop)
    }

    pub(super) fn branch(
        &mut self,
        machine: &mut Machine,
        split: &Handle,
        arguments: &mut Arguments<'_>,
    ) -> Result<Value> {
        let ended = || Exception::invalid("this split has ended; add all branches before the default branch");
        let mut results = self.branches.remove(&split.node).ok_or_else(ended)?;
        let mut number = 0;
        if arguments.method == "branch"
            && let Operation::Split(predicates) = &mut self.node(split.node).operation
        {
            predicates.push(arguments.lambda(KEY_AND_VALUE)?);
            number = predicates.len();
        }
        if arguments.method != "noDefaultBranch" {
            let branched = arguments.options("Branched");
            let name = self.node(split.node).name.clone() + &branched.name.unwrap_or_else(|| number.to_string());
            self.skip_number();
            let node = self.add_node(name.clone(), Operation::PassThrough, &[split.node])?;
            let mut stream = Value::native(Handle { class: "KStream", node, ..split.clone() });
            if let Some(function) = &branched.function {
                stream = Interpreter { machine, host: self }.call(function, &mut [stream])?;
            }
            if !branched.is_consumer && !stream.is_null() {
                results.extend([name.into(), stream]);
            }
        }
        if arguments.method != "branch" {
            return Value::collection(CollectionKind::Map, results);
        }
        self.branches.insert(split.node, results);
        Ok(Value::native(split.clone()))
    }

    /// Names the topic and the nodes that repartition a stream.
    pub(super) fn plan_repartition(&mut self, name: &str, serdes: StatedSerdes) -> Repartition {
        let topic = format!("{}-repartition", name.strip_suffix("-repartition").unwrap_or(name));
        let is_number = |last: &str| last.len() == 10 && last.bytes().all(|digit| digit.is_ascii_digit());
        let is_generated = name.starts_with("KSTREAM") && name.rsplit('-').next().is_some_and(is_number);
        let given = (!is_generated).then(|| topic.clone());
        Repartition {
            sink: self.name(&given, "-sink", "KSTREAM-SINK"),
            filter: Some(self.name(&given, "-filter", "KSTREAM-FILTER")),
            source: self.name(&given, "-source", "KSTREAM-SOURCE"),
            kind: TopicKind::Repartition { partitions: None, has_changes: false },
            is_shared: false,
            topic,
            serdes,
        }
    }

    /// Returns the source node.
    pub(super) fn add_repartition(&mut self, mut parent: NodeId, repartition: Repartition) -> Result<NodeId> {
        let identity = (parent, repartition.topic.clone());
        if let Some(source) = self.shared_repartitions.get(&identity).filter(|_| repartition.is_shared) {
            return Ok(*source);
        }
        let serdes = self.resolve(&repartition.serdes);
        let topic = self.add_topic(&repartition.topic, repartition.kind, &serdes)?;
        if let Some(filter) = repartition.filter {
            parent = self.add_plain_node(filter, Operation::DropNullKeys, &[parent])?;
        }
        self.add_plain_node(repartition.sink, Operation::Sink { topic, serdes: serdes.clone() }, &[parent])?;
        let operation = Operation::Source { topics: vec![topic], serdes, timestamp_extractor: None };
        let source = self.add_plain_node(repartition.source, operation, &[])?;
        self.shared_repartitions.insert(identity, source);
        Ok(source)
    }
}
