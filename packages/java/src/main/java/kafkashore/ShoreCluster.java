package kafkashore;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A Kafka cluster for tests: a running {@code shore serve}. It ends with {@link #close()}, or else with the JVM.
 * Any thread may call its methods. They throw {@link ShoreException} if the cluster refuses a call.
 *
 * @see ShoreExtension
 * @see EmbeddedShore
 */
public final class ShoreCluster implements AutoCloseable {
    private final ShoreProcess process;
    private final ClientProperties clientProperties;
    private final boolean isResettable;
    private final AtomicInteger ruleCount = new AtomicInteger();

    ShoreCluster(ShoreProcess process, ClientProperties clientProperties, boolean isResettable) {
        this.process = process;
        this.clientProperties = clientProperties;
        this.isResettable = isResettable;
    }

    /** Starts one broker on a free port. */
    public static ShoreCluster start() {
        return builder().start();
    }

    public static ClusterBuilder builder() {
        return new ClusterBuilder();
    }

    /** The addresses of the brokers, separated by commas. */
    public String bootstrapServers() {
        return process.bootstrapServers();
    }

    /** A new map with the configs that a client needs to connect. With security, they are those of the first user. */
    public Map<String, Object> clientProperties() {
        return clientProperties.ofFirstUser();
    }

    /** Like {@link #clientProperties()}, for one of the builder's users or client certificates. */
    public Map<String, Object> clientProperties(String user) {
        return clientProperties.of(user);
    }

    public String schemaRegistryUrl() {
        return url("schema-registry", "schemaRegistry()");
    }

    /** The {@code USER:PASSWORD} that the schema registry requires if the cluster has logins or ACLs. */
    public String httpCredentials() {
        return process.httpCredentials();
    }

    /** The address of the page that shows this cluster. */
    public String uiUrl() {
        return url("ui", "ui()");
    }

    /** Creates a topic with the broker's defaults. */
    public void createTopic(String name) {
        createTopic(name, -1);
    }

    public void createTopic(String name, int partitions) {
        createTopic(name, partitions, -1, Map.of());
    }

    /** For {@code partitions} and {@code replicationFactor}, -1 selects the broker's default. */
    public void createTopic(String name, int partitions, int replicationFactor, Map<String, ?> configs) {
        var fields = new ActionFields();
        fields.put("name", name);
        fields.put("partitions", partitions);
        fields.put("replication", replicationFactor);
        fields.putAll("config.", configs);
        act(fields.toLine("create-topic"));
    }

    /** Sends one record with text, and waits until it is acknowledged. The value null is a tombstone. */
    public void send(String topic, String value) {
        send(topic, null, value);
    }

    public void send(String topic, String key, String value) {
        send(topic, null, key, value, Map.of());
    }

    /** If {@code partition} is null, the key selects it, as in Kafka's producer. */
    public void send(String topic, Integer partition, String key, String value, Map<String, String> headers) {
        if (headers.values().stream().anyMatch(Objects::isNull)) {
            throw new IllegalArgumentException("A header has no value. Use a KafkaProducer for such a record.");
        }
        var fields = new ActionFields();
        fields.put("topic", topic);
        fields.put("partition", partition);
        fields.put("key", key);
        fields.put("value", value);
        fields.putAll("header.", headers);
        act(fields.toLine("send"));
    }

    /** The records of a topic, by partition and offset, without those of open and aborted transactions. */
    public List<StoredRecord> records(String topic) {
        return read(topic).records();
    }

    /** Waits up to 30 seconds until a topic has at least {@code count} records, and returns them all. */
    public List<StoredRecord> waitForRecords(String topic, int count) {
        return waitForRecords(topic, count, Wait.DEFAULT_TIMEOUT);
    }

    public List<StoredRecord> waitForRecords(String topic, int count, Duration timeout) {
        return read(topic).waitForRecords(count, timeout);
    }

    /** Selects records with more options than {@link #records(String)} has. */
    public RecordQuery read(String topic) {
        return new RecordQuery(process, topic, null, false);
    }

    /** The number of records that a group has not committed, without those of aborted transactions. */
    public long lag(String group) {
        Json lags = Wait.whileUnavailable("the lag of " + group, () -> readLags(group));
        return lags.get("partitions").items().stream().mapToLong(partition -> partition.get("lag").number()).sum();
    }

    /** Waits up to 30 seconds until a group has committed all records of its topics. */
    public void waitUntilConsumed(String group) {
        waitUntilConsumed(group, Wait.DEFAULT_TIMEOUT);
    }

    public void waitUntilConsumed(String group, Duration timeout) {
        Wait.until("the group " + group + " to commit all records", timeout, () -> requireNoLag(readLags(group)));
    }

    /** Begins a fault rule for the requests of an API, such as {@code Produce}. */
    public RuleBuilder requests(String api) {
        return new RuleBuilder(process, api, () -> "java-" + ruleCount.incrementAndGet());
    }

    /** Carries out an action, such as {@code kill-node node=2}, and waits until it is done. */
    public void act(String action) {
        process.post("/actions", action);
    }

    /** The mistakes of clients that the brokers have noticed since the last reset. */
    public List<Finding> advice() {
        return process.get("/advice").items().stream().map(Finding::of).toList();
    }

    /** The last lines that the brokers have logged since the last reset. */
    public String log() {
        return process.log();
    }

    /** Deletes all topics, groups, schemas and rules, and creates the builder's topics again. The addresses stay. */
    public void reset() {
        if (!isResettable) {
            throw new ShoreException("The cluster of @EmbeddedShore cannot be reset, because listeners may be running."
                    + " Use other topics in each test, or get a new cluster with @DirtiesContext.");
        }
        process.post("/reset", "");
        process.clearLog();
    }

    @Override
    public void close() {
        process.stop();
    }

    @Override
    public String toString() {
        return "ShoreCluster " + bootstrapServers();
    }

    void waitUntilStopped() {
        process.waitUntilStopped();
    }

    private String url(String field, String option) {
        String url = process.field(field);
        if (url == null) {
            throw new ShoreException("The cluster has no " + field + "; call " + option + " on its builder.");
        }
        return url;
    }

    private Json readLags(String group) {
        return process.get("/lag/" + ShoreProcess.encodeSegment(group));
    }

    private static Json requireNoLag(Json lags) {
        var behind = new ArrayList<String>();
        boolean hasCommits = false;
        for (Json partition : lags.get("partitions").items()) {
            hasCommits |= !partition.get("committed").isNull();
            long lag = partition.get("lag").number();
            if (lag > 0) {
                behind.add(lag + " in " + partition.get("topic").text() + "-" + partition.get("partition").number());
            }
        }
        if (behind.isEmpty()) {
            return lags;
        }
        String state = "Its lag is " + String.join(", ", behind) + ". Members: " + lags.get("members").number() + ".";
        if (!hasCommits) {
            state += " It has never committed. Without auto.offset.reset=earliest, a new group skips earlier records.";
        }
        throw new Wait.NotYet(state);
    }
}
