//! The supported classes of Kafka Streams.

use shore_java_interpreter::{Catalog, Class};

pub const CATALOG: Catalog = Catalog {
    classes: &[
        Class::new(
            "StreamsBuilder",
            "new()",
            "stream(topics, Consumed?); table(topic, Consumed?, Materialized?); \
             globalTable(topic, Consumed?, Materialized?); build()",
        ),
        Class::new("Topology", "", "describe()"),
        Class::new(
            "KStream",
            "",
            "filter(predicate, Named?); filterNot(predicate, Named?); map(mapper, Named?); mapValues(mapper, Named?); \
             flatMap(mapper, Named?); flatMapValues(mapper, Named?); selectKey(mapper, Named?); peek(action, Named?); \
             foreach(action, Named?); print(Printed); split(Named?); merge(KStream, Named?); \
             repartition(Repartitioned?); to(topic, Produced?); toTable(Named?, Materialized?); groupByKey(Grouped?); \
             groupBy(selector, Grouped?); join(KStream, joiner, JoinWindows, StreamJoined?); \
             join(KTable, joiner, Joined?); join(GlobalKTable, selector, joiner, Named?); \
             leftJoin(KStream, joiner, JoinWindows, StreamJoined?); leftJoin(KTable, joiner, Joined?); \
             leftJoin(GlobalKTable, selector, joiner, Named?); outerJoin(KStream, joiner, JoinWindows, StreamJoined?)",
        ),
        Class::new("BranchedKStream", "", "branch(predicate, Branched?); defaultBranch(Branched?); noDefaultBranch()"),
        Class::new(
            "KTable",
            "",
            "toStream(mapper?, Named?); filter(predicate, Named?, Materialized?); \
             filterNot(predicate, Named?, Materialized?); mapValues(mapper, Named?, Materialized?); \
             groupBy(selector, Grouped?); suppress(Suppressed); join(KTable, joiner, Named?, Materialized?); \
             leftJoin(KTable, joiner, Named?, Materialized?); outerJoin(KTable, joiner, Named?, Materialized?)",
        ),
        Class::new("GlobalKTable", "", ""),
        Class::new(
            "KGroupedStream",
            "",
            "count(Named?, Materialized?); reduce(reducer, Named?, Materialized?); \
             aggregate(initializer, aggregator, Named?, Materialized?); windowedBy(windows)",
        ),
        Class::new(
            "TimeWindowedKStream",
            "",
            "count(Named?, Materialized?); reduce(reducer, Named?, Materialized?); \
             aggregate(initializer, aggregator, Named?, Materialized?)",
        ),
        Class::new(
            "SessionWindowedKStream",
            "",
            "count(Named?, Materialized?); reduce(reducer, Named?, Materialized?); \
             aggregate(initializer, aggregator, merger, Named?, Materialized?)",
        ),
        Class::new(
            "KGroupedTable",
            "",
            "count(Named?, Materialized?); reduce(adder, subtractor, Named?, Materialized?); \
             aggregate(initializer, adder, subtractor, Named?, Materialized?)",
        ),
        Class::new("TimeWindows", "ofSizeWithNoGrace(size); ofSizeAndGrace(size, grace)", "advanceBy(advance)"),
        Class::new("SessionWindows", "ofInactivityGapWithNoGrace(gap); ofInactivityGapAndGrace(gap, grace)", ""),
        Class::new(
            "JoinWindows",
            "ofTimeDifferenceWithNoGrace(difference); ofTimeDifferenceAndGrace(difference, grace)",
            "before(difference); after(difference)",
        ),
        Class::new(
            "Suppressed",
            "untilWindowCloses(BufferConfig); untilTimeLimit(wait, BufferConfig)",
            "withName(name)",
        ),
        Class::new(
            "BufferConfig",
            "unbounded(); maxRecords(count)",
            "withMaxRecords(count); emitEarlyWhenFull(); shutDownWhenFull(); withLoggingDisabled()",
        ),
        Class::new(
            "Serdes",
            "String(); Long(); Integer(); Double(); Boolean(); ByteArray(); ListSerde(listClass, serde)",
            "",
        ),
        Class::new("JsonSerde", "of(recordClass)", ""),
        Class::new("WindowedSerdes", "timeWindowedSerdeFrom(keyClass, millis); sessionWindowedSerdeFrom(keyClass)", ""),
        Class::new("Named", "as(name)", ""),
        Class::new(
            "Consumed",
            "as(name); with(keySerde, valueSerde); with(extractor)",
            "withName(name); withKeySerde(serde); withValueSerde(serde); withTimestampExtractor(extractor)",
        ),
        Class::new(
            "Produced",
            "as(name); with(keySerde, valueSerde); keySerde(serde); valueSerde(serde)",
            "withName(name); withKeySerde(serde); withValueSerde(serde)",
        ),
        Class::new(
            "Grouped",
            "as(name); with(name?, keySerde, valueSerde); keySerde(serde); valueSerde(serde)",
            "withName(name); withKeySerde(serde); withValueSerde(serde)",
        ),
        Class::new(
            "Repartitioned",
            "as(name); with(keySerde, valueSerde); numberOfPartitions(count)",
            "withName(name); withKeySerde(serde); withValueSerde(serde); withNumberOfPartitions(count)",
        ),
        Class::new(
            "Materialized",
            "as(name); with(keySerde, valueSerde)",
            "withKeySerde(serde); withValueSerde(serde); withRetention(retention); withCachingEnabled(); \
             withCachingDisabled(); withLoggingEnabled(configs); withLoggingDisabled()",
        ),
        Class::new(
            "Joined",
            "as(name); with(keySerde, valueSerde, otherValueSerde, name?); keySerde(serde); valueSerde(serde)",
            "withName(name); withKeySerde(serde); withValueSerde(serde); withOtherValueSerde(serde)",
        ),
        Class::new(
            "StreamJoined",
            "as(storeName); with(keySerde, valueSerde, otherValueSerde)",
            "withName(name); withStoreName(name); withKeySerde(serde); withValueSerde(serde); \
             withOtherValueSerde(serde); withLoggingEnabled(configs); withLoggingDisabled()",
        ),
        Class::new(
            "Branched",
            "as(name); withFunction(function, name?); withConsumer(consumer, name?)",
            "withName(name)",
        ),
        Class::new("Printed", "toSysOut()", "withLabel(label); withName(name)"),
        Class::new("KeyValue", "pair(key, value); new(key, value)", "key; value"),
        Class::new("Windowed", "", "key(); window()"),
        Class::new("Window", "", "start(); end(); startTime(); endTime()"),
        Class::new("ConsumerRecord", "", "key(); value(); timestamp(); topic(); partition(); offset()"),
    ],
    types: "Serde Bytes KeyValueStore WindowStore SessionStore Predicate KeyValueMapper ValueMapper ValueMapperWithKey \
            ValueJoiner ValueJoinerWithKey ForeachAction Initializer Aggregator Reducer Merger TimestampExtractor",
    alternatives: &[
        (
            "Properties StreamsConfig ConsumerConfig ProducerConfig",
            "remove these lines, and write each config as a comment: // config: linger.ms=5",
        ),
        ("KafkaStreams CountDownLatch Runtime", "remove these lines, because the instance starts the topology itself"),
        (
            "class package public private static void",
            "keep only the statements that build the topology, from builder.stream(…) to \
             .to(…), and use records for data",
        ),
        (
            "process processValues transform transformValues addStateStore addSource addProcessor addSink StoreBuilder",
            "there is no Processor API, so keep state with groupByKey().aggregate(…)",
        ),
        ("Serializer Deserializer JsonNode", "there are no custom serdes, so use a record with JsonSerde.of(…)"),
        ("Stores withStoreType", "use Materialized.as(\"name\")"),
        ("cogroup CogroupedKStream", "merge the streams, and aggregate the result"),
        ("SlidingWindows", "use hopping windows: TimeWindows.ofSizeWithNoGrace(size).advanceBy(step)"),
        (
            "emitStrategy EmitStrategy",
            "add suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))",
        ),
        ("through", "Kafka 4 has replaced it with repartition()"),
        ("grace until", "Kafka 4 has replaced it with ofSizeAndGrace and ofTimeDifferenceAndGrace"),
        ("Serialized", "Kafka has replaced it with Grouped"),
        ("withGracePeriod", "there are no versioned stores, but the config max.task.idle.ms lets a task wait"),
        ("withOffsetResetPolicy AutoOffsetReset", "use the config auto.offset.reset"),
        ("withStreamPartitioner StreamPartitioner", "choose the partition through the key, with selectKey"),
        ("maxBytes withMaxBytes BufferConfig.maxBytes", "use BufferConfig.maxRecords(count)"),
        (
            "GenericRecord JsonNode ObjectNode ObjectMapper Serdes.serdeFrom",
            "declare a record, and use JsonSerde.of(Order.class)",
        ),
    ],
};
