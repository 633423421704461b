// Finds the customers who order tea and a kettle within 30 seconds.
KStream<String, String> orders = builder.stream("orders");
KStream<String, String> tea = orders.filter((customer, order) -> order.contains("tea"));
KStream<String, String> kettles = orders.filter((customer, order) -> order.contains("kettle"));
tea
    .join(kettles, (left, right) -> "both", JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofSeconds(30)))
    .to("tea-drinkers");
