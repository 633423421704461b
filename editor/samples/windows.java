// Counts the orders of each customer in windows of 10 seconds, and sends only the final counts.
KStream<String, String> orders = builder.stream("orders");
orders
    .groupByKey(Grouped.with(Serdes.String(), Serdes.String()))
    .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(10), Duration.ofSeconds(2)))
    .count(Materialized.as("counts"))
    .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
    .toStream()
    .map((window, count) -> KeyValue.pair(window.key(), count + " orders"))
    .to("order-counts");
