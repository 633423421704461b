// Counts words. Create the topic "lines" first, and then send sentences to it.
KStream<String, String> lines = builder.stream("lines");
lines
    .flatMapValues(line -> Arrays.asList(line.toLowerCase().split("\\W+")))
    .groupBy((key, word) -> word)
    .count(Materialized.as("counts"))
    .toStream()
    .to("word-counts", Produced.with(Serdes.String(), Serdes.Long()));
