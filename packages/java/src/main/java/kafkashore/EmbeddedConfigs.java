package kafkashore;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Translates broker configs that were written for Spring's embedded Kafka into the options of a cluster. */
final class EmbeddedConfigs {
    /** The cluster is in memory, and starts its own controllers. Boot 4's embedded Kafka also overrides these. */
    private static final List<String> IGNORED = List.of(
            "log.dir",
            "log.dirs",
            "metadata.log.dir",
            "process.roles",
            "controller.quorum.voters",
            "controller.quorum.bootstrap.servers");

    /** These topics have one partition in Boot 4's embedded Kafka, because 50 take longer to create. */
    private static final List<String> INTERNAL_TOPIC_PARTITIONS = List.of(
            "offsets.topic.num.partitions",
            "transaction.state.log.num.partitions",
            "share.coordinator.state.topic.num.partitions");

    /**
     * Since Kafka 4.3, a group computes at most one assignment per second. The first assignment of a share group is
     * empty, so its member would wait for the next heartbeat, 5 seconds later. Older versions have no such limit.
     */
    private static final List<String> ASSIGNMENT_INTERVALS =
            List.of("group.share.assignment.interval.ms", "group.consumer.assignment.interval.ms");

    private EmbeddedConfigs() {}

    static ClusterBuilder toBuilder(int brokerCount, int partitions, int[] ports, Map<String, String> given) {
        var configs = new LinkedHashMap<>(given);
        configs.keySet().removeAll(IGNORED);
        configs.putIfAbsent("num.partitions", String.valueOf(partitions));
        configs.putIfAbsent("default.replication.factor", String.valueOf(brokerCount));
        for (String name : INTERNAL_TOPIC_PARTITIONS) {
            configs.putIfAbsent(name, "1");
        }
        for (String name : ASSIGNMENT_INTERVALS) {
            configs.putIfAbsent(name, "0");
        }
        completeExternalListener(configs);

        ClusterBuilder builder = ShoreCluster.builder().brokers(brokerCount);
        int oldStyleId = removeNumber(configs, "broker.id", 0);
        builder.firstBrokerId(removeNumber(configs, "node.id", oldStyleId));
        // Kafka 3 has removed the config `port`. Before that, it counted only without `listeners`.
        int oldStylePort = removeNumber(configs, "port", 0);
        if (Arrays.stream(ports).anyMatch(port -> port != 0)) {
            builder.ports(ports);
        } else if (oldStylePort != 0 && !configs.containsKey("listeners")) {
            builder.ports(oldStylePort);
        }
        for (var config : configs.entrySet()) {
            builder.config(config.getKey(), config.getValue());
        }
        return builder;
    }

    /**
     * The listener of Boot 4's embedded Kafka is called EXTERNAL, and ours PLAINTEXT. Configs that name it rely on its
     * defaults, and a login that they configure for it must not get lost.
     */
    private static void completeExternalListener(Map<String, String> configs) {
        if (configs.entrySet().stream().noneMatch(EmbeddedConfigs::namesExternalListener)) {
            return;
        }
        configs.putIfAbsent("listeners", "EXTERNAL://localhost:0");
        configs.putIfAbsent("listener.security.protocol.map", "EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT");
        boolean hasExternalListener = configs.get("listeners").contains("EXTERNAL://");
        if (hasExternalListener && !configs.containsKey("security.inter.broker.protocol")) {
            configs.putIfAbsent("inter.broker.listener.name", "EXTERNAL");
        }
    }

    private static boolean namesExternalListener(Map.Entry<String, String> config) {
        String line = (config.getKey() + "=" + config.getValue()).toLowerCase(Locale.ROOT);
        return config.getKey().contains("listener") && line.contains("external");
    }

    private static int removeNumber(Map<String, String> configs, String name, int fallback) {
        String value = configs.remove(name);
        try {
            return value == null ? fallback : Integer.parseInt(value.trim());
        } catch (NumberFormatException error) {
            throw new IllegalArgumentException("The broker config " + name + " must be a number, not " + value + ".");
        }
    }
}
