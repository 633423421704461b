package kafkashore;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/**
 * Spring's {@link EmbeddedKafkaBroker} for a {@link ShoreCluster}. {@link EmbeddedShore} creates one. It also replaces
 * {@code new EmbeddedKafkaKraftBroker(...)}: configure it, and then call {@link #afterPropertiesSet()}, or let Spring
 * do that for a bean.
 */
public final class ShoreBroker implements EmbeddedKafkaBroker {
    static final String BOOT_PROPERTY = "spring.kafka.bootstrap-servers";
    private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofSeconds(60);

    private final int count;
    private final int partitions;
    private final Set<String> topics;
    private final Map<String, String> configs = new LinkedHashMap<>();
    private int[] ports = {};
    private String addressProperty = BOOT_PROPERTY;
    private volatile Duration adminTimeout = Duration.ofSeconds(DEFAULT_ADMIN_TIMEOUT);
    /** Null before the start. */
    private volatile ShoreCluster cluster;

    public ShoreBroker(int count, int partitions, String... topics) {
        this.count = count;
        this.partitions = partitions;
        this.topics = new CopyOnWriteArraySet<>(List.of(topics));
    }

    /** The cluster, with its records, waits, fault rules and advice. */
    public ShoreCluster cluster() {
        if (cluster == null) {
            throw new IllegalStateException("The broker has not started; call afterPropertiesSet() first.");
        }
        return cluster;
    }

    /** Starts the cluster unless it has started, and sets the system properties with its addresses. */
    @Override
    public synchronized void afterPropertiesSet() {
        if (cluster != null) {
            return;
        }
        ClusterBuilder builder = EmbeddedConfigs.toBuilder(count, partitions, ports, configs).refuseReset();
        for (String topic : topics) {
            builder.topic(topic, partitions);
        }
        cluster = builder.start();
        System.getProperties().putAll(addressProperties());
    }

    @Override
    public synchronized void destroy() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Override
    public String getBrokersAsString() {
        return cluster().bootstrapServers();
    }

    @Override
    public Set<String> getTopics() {
        return new HashSet<>(topics);
    }

    @Override
    public int getPartitionsPerTopic() {
        return partitions;
    }

    @Override
    public synchronized ShoreBroker kafkaPorts(int... ports) {
        requireNotStarted("kafkaPorts");
        this.ports = ports.clone();
        return this;
    }

    @Override
    public synchronized ShoreBroker brokerProperties(Map<String, String> properties) {
        requireNotStarted("brokerProperties");
        configs.putAll(properties);
        return this;
    }

    @Override
    public synchronized ShoreBroker brokerListProperty(String name) {
        requireNotStarted("brokerListProperty");
        addressProperty = name;
        return this;
    }

    @Override
    public ShoreBroker adminTimeout(int seconds) {
        adminTimeout = Duration.ofSeconds(seconds);
        return this;
    }

    @Override
    public void addTopics(String... names) {
        throwFirstError(addTopicsWithResults(names));
    }

    @Override
    public void addTopics(NewTopic... newTopics) {
        throwFirstError(addTopicsWithResults(newTopics));
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(String... names) {
        var newTopics = Arrays.stream(names).distinct().map(name -> new NewTopic(name, partitions, (short) count));
        return createTopics(newTopics.toList());
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(NewTopic... newTopics) {
        // Tests can expect the exception type that the embedded Kafka has for these mistakes.
        Set<String> names = getTopics();
        for (NewTopic topic : newTopics) {
            if (!names.add(topic.name())) {
                throw new IllegalArgumentException("The topic " + topic.name() + " already exists; add it only once.");
            }
            if (topic.replicationFactor() > count) {
                throw new IllegalArgumentException("The topic " + topic.name() + " needs " + topic.replicationFactor()
                        + " brokers, but there are " + count + ". Lower its replication factor, or raise the count.");
            }
        }
        return createTopics(List.of(newTopics));
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
        consumeFromAllEmbeddedTopics(consumer, false);
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topics.toArray(String[]::new));
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String topic) {
        consumeFromEmbeddedTopics(consumer, false, topic);
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String topic) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topic);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
        consumeFromEmbeddedTopics(consumer, false, names);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
        for (String name : names) {
            if (!topics.contains(name)) {
                throw new IllegalStateException(
                        name + " is not an embedded topic; list it in `topics`, or call addTopics() first.");
            }
        }
        Collection<TopicPartition> assignment = subscribeAndWait(consumer, List.of(names));
        if (seekToEnd) {
            consumer.seekToEnd(assignment);
        } else {
            consumer.seekToBeginning(assignment);
        }
        // A seek is lazy. Without these calls, "the end" would come after the records that the test sends next.
        for (TopicPartition partition : assignment) {
            consumer.position(partition);
        }
    }

    /** The properties that have the addresses of the brokers. */
    synchronized Map<String, Object> addressProperties() {
        var properties = new HashMap<String, Object>();
        properties.put(SPRING_EMBEDDED_KAFKA_BROKERS, getBrokersAsString());
        properties.put(addressProperty, getBrokersAsString());
        return properties;
    }

    private void requireNotStarted(String method) {
        if (cluster != null) {
            throw new IllegalStateException(method + "() has no effect on a broker that has started. Call it before"
                    + " afterPropertiesSet(), or use the attributes of @EmbeddedShore.");
        }
    }

    /** Returns the error of each topic, or null if it was created. */
    private Map<String, Exception> createTopics(List<NewTopic> newTopics) {
        var errors = new HashMap<String, Exception>();
        var options = new CreateTopicsOptions().timeoutMs(Math.toIntExact(adminTimeout.toMillis()));
        try (Admin admin = Admin.create(cluster().clientProperties())) {
            for (var result : admin.createTopics(newTopics, options).values().entrySet()) {
                try {
                    result.getValue().get();
                    topics.add(result.getKey());
                    errors.put(result.getKey(), null);
                } catch (ExecutionException error) {
                    errors.put(result.getKey(), error);
                } catch (InterruptedException error) {
                    throw ShoreException.interrupted("the topic " + result.getKey(), error);
                }
            }
        }
        return errors;
    }

    private static void throwFirstError(Map<String, Exception> errors) {
        for (Exception error : errors.values()) {
            if (error != null) {
                throw new KafkaException(error);
            }
        }
    }

    private static Collection<TopicPartition> subscribeAndWait(Consumer<?, ?> consumer, List<String> names) {
        var listener = new AssignmentListener();
        consumer.subscribe(names, listener);
        return Wait.until("an assignment of " + names, ASSIGNMENT_TIMEOUT, () -> {
            consumer.poll(Duration.ofMillis(20));
            if (!listener.hasAssignment) {
                throw new Wait.NotYet("Check that the other members of the consumer's group are polling.");
            }
            return consumer.assignment();
        });
    }

    /** A member's assignment can be empty, so only this callback shows that the member has joined. */
    private static final class AssignmentListener implements ConsumerRebalanceListener {
        private boolean hasAssignment;

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            hasAssignment = true;
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            hasAssignment = false;
        }
    }
}
