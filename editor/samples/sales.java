// Adds up the quantity of each item. The name of this file is the application id.
record Order(String item, int quantity) {}

builder.stream("orders", Consumed.with(Serdes.String(), JsonSerde.of(Order.class)))
    .map((customer, order) -> KeyValue.pair(order.item(), order.quantity()))
    .groupByKey(Grouped.with(Serdes.String(), Serdes.Integer()))
    .reduce(Integer::sum, Materialized.as("sold"))
    .toStream()
    .to("items-sold", Produced.with(Serdes.String(), Serdes.Integer()));
