import com.sun.tools.attach.VirtualMachine;
import java.io.*;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.LockSupport;
import javax.management.*;
import javax.management.remote.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * `Clients BOOTSTRAP`: the clients of scenarios.mjs. Runs the commands on standard input, and prints `done RESULT`
 * after each. Prints `ack|poll PARTITION OFFSET SENT_MS AT_MS` when a record is acknowledged or polled, and
 * `member ID EVENT AT_MS PARTITION...` when a `Member` gets or loses partitions.
 */
public class Clients {
    static final String TOPIC = "orders";
    static final String GROUP = "billing";
    static final int WARM_UP_RECORDS = 2000;
    static final Duration WAIT_TIMEOUT = Duration.ofSeconds(240);
    static final Random KEYS = new Random(1);
    static final Map<String, String> THROTTLED_REPLICAS =
        Map.of("leader.replication.throttled.replicas", "*", "follower.replication.throttled.replicas", "*");
    static final Map<String, Member> MEMBERS = new HashMap<>();

    static String bootstrap;
    static Admin admin;
    static volatile int recordsPerSecond;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        bootstrap = args[0];
        admin = Admin.create(clientConfigs());
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (var line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println("done " + runCommand(line.split(" ")));
        }
        // The threads of the clients would keep the JVM alive.
        System.exit(0);
    }

    static long runCommand(String[] words) throws Exception {
        switch (words[0]) {
            case "warm-up" -> warmUp();
            case "create-topic" -> createTopic(TOPIC, Integer.parseInt(words[1]), Map.of());
            case "create-throttled-topic" -> createTopic(words[1], Integer.parseInt(words[2]), THROTTLED_REPLICAS);
            case "fill-topic" -> fillTopic(words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]));
            case "set-throttle" -> setThrottle(words[1]);
            case "wait-for-isr" -> waitUntil("full ISRs", () -> hasFullIsrs(List.of(words).subList(1, words.length)));
            case "start-member" -> startMember(words[1], Integer.parseInt(words[2]), words[3]);
            case "close-member" -> MEMBERS.remove(words[1]).close();
            case "start-consumers" -> startConsumers(Integer.parseInt(words[1]), Integer.parseInt(words[2]), words[3]);
            case "wait-for-group" -> waitUntil("a stable group", () -> isGroupStable(Integer.parseInt(words[1])));
            case "set-rate" -> recordsPerSecond = Integer.parseInt(words[1]);
            case "start-producer" -> {
                return startProducer(Integer.parseInt(words[1]));
            }
            case "find-leader" -> {
                return describePartitions(TOPIC).get(Integer.parseInt(words[1])).leader().id();
            }
            case "count-bytes" -> {
                return countBytes(words[1]);
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return 0;
    }

    /** Writes and reads a separate topic, so that this JVM and the brokers load and compile their code. */
    static void warmUp() throws Exception {
        var topic = "warm-up-" + ProcessHandle.current().pid();
        waitUntil("three brokers", () -> admin.describeCluster().nodes().get().size() == 3);
        createTopic(topic, 3, Map.of());
        try (var producer = createProducer(); var consumer = createConsumer(topic, Map.of())) {
            for (int sent = 0; sent < WARM_UP_RECORDS; sent++) {
                producer.send(createRecord(topic));
                Thread.sleep(1);
            }
            consumer.subscribe(List.of(topic));
            waitUntil("the warm-up records", () -> !consumer.poll(Duration.ofSeconds(1)).isEmpty());
        }
    }

    static void createTopic(String name, int partitions, Map<String, String> overrides) throws Exception {
        var configs = new HashMap<>(Map.of("min.insync.replicas", "2"));
        configs.putAll(overrides);
        var topic = new NewTopic(name, partitions, (short) 3).configs(configs);
        admin.createTopics(List.of(topic)).all().get();
        waitUntil("the replicas of " + name, () -> describePartitions(name).stream().allMatch(Clients::isHealthy));
    }

    static boolean isHealthy(TopicPartitionInfo partition) {
        return partition.isr().size() == 3 && partition.replicas().get(0).equals(partition.leader());
    }

    static boolean hasFullIsrs(List<String> topics) throws Exception {
        var descriptions = admin.describeTopics(topics).allTopicNames().get().values();
        var partitions = descriptions.stream().flatMap(topic -> topic.partitions().stream());
        return partitions.allMatch(partition -> partition.isr().size() == 3);
    }

    static List<TopicPartitionInfo> describePartitions(String topic) throws Exception {
        return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
    }

    /** Writes records with random values, and waits for their acknowledgements. */
    static void fillTopic(String topic, int records, int valueBytes) {
        try (var producer = createProducer()) {
            for (int sent = 0; sent < records; sent++) {
                var value = new byte[valueBytes];
                ThreadLocalRandom.current().nextBytes(value);
                producer.send(new ProducerRecord<>(topic, createKey(), value), (record, error) -> {
                    if (error != null) fail(error);
                });
            }
        }
    }

    /** Sets the replication throttle of each broker, as a leader and as a follower. */
    static void setThrottle(String bytesPerSecond) throws Exception {
        var changes = new ArrayList<AlterConfigOp>();
        for (var name : List.of("leader.replication.throttled.rate", "follower.replication.throttled.rate")) {
            changes.add(new AlterConfigOp(new ConfigEntry(name, bytesPerSecond), AlterConfigOp.OpType.SET));
        }
        for (var node : admin.describeCluster().nodes().get()) {
            var broker = new ConfigResource(ConfigResource.Type.BROKER, node.idString());
            admin.incrementalAlterConfigs(Map.of(broker, changes)).all().get();
        }
    }

    /** `config` is `NAME=VALUE`. */
    static Map<String, String> parseConfig(String config) {
        var nameAndValue = config.split("=");
        return Map.of(nameAndValue[0], nameAndValue[1]);
    }

    static void startConsumers(int count, int processingMs, String config) {
        for (int started = 0; started < count; started++) {
            var consumer = createConsumer(GROUP, parseConfig(config));
            new Thread(() -> consume(consumer, TimeUnit.MILLISECONDS.toNanos(processingMs))).start();
        }
    }

    static void consume(KafkaConsumer<String, byte[]> consumer, long processingNanos) {
        consumer.subscribe(List.of(TOPIC));
        // A sleep ends late, so the next one is shorter by that much.
        long overshootNanos = 0;
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1));
            long deadline = System.nanoTime() + records.count() * processingNanos - overshootNanos;
            for (var record : records) printEvent("poll", record.partition(), record.offset(), record.timestamp());
            sleepUntil(deadline);
            overshootNanos = records.isEmpty() ? 0 : System.nanoTime() - deadline;
        }
    }

    static void startMember(String id, int loadingMs, String config) {
        var member = new Member(id, loadingMs, createConsumer(GROUP, parseConfig(config)));
        MEMBERS.put(id, member);
        member.start();
    }

    /** A consumer that blocks in its rebalance listener, as if it loaded a cache for each assigned partition. */
    static class Member extends Thread implements ConsumerRebalanceListener {
        final String id;
        final int loadingMs;
        final KafkaConsumer<String, byte[]> consumer;
        volatile boolean isClosing;

        Member(String id, int loadingMs, KafkaConsumer<String, byte[]> consumer) {
            this.id = id;
            this.loadingMs = loadingMs;
            this.consumer = consumer;
        }

        @Override
        public void run() {
            print("started", List.of());
            consumer.subscribe(List.of(TOPIC), this);
            while (!isClosing) consumer.poll(Duration.ofMillis(100));
            print("closing", consumer.assignment());
            consumer.close();
            print("closed", List.of());
        }

        /** Returns when the consumer has left the group. */
        void close() throws InterruptedException {
            isClosing = true;
            join();
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            print("assigning", partitions);
            var offsets = consumer.committed(Set.copyOf(partitions)).values();
            long caches = offsets.stream().filter(committed -> committed != null && committed.offset() > 0).count();
            sleepUntil(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(caches * loadingMs));
            print("assigned", partitions);
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            print("revoked", partitions);
        }

        @Override
        public void onPartitionsLost(Collection<TopicPartition> partitions) {
            print("lost", partitions);
        }

        void print(String event, Collection<TopicPartition> partitions) {
            var line = new StringBuilder("member " + id + " " + event + " " + System.currentTimeMillis());
            for (var partition : partitions) line.append(" ").append(partition.partition());
            System.out.println(line);
        }
    }

    static boolean isGroupStable(int members) throws Exception {
        var group = admin.describeConsumerGroups(List.of(GROUP)).all().get().get(GROUP);
        int assigned = group.members().stream().mapToInt(member -> member.assignment().topicPartitions().size()).sum();
        boolean isComplete = group.members().size() == members && assigned == describePartitions(TOPIC).size();
        return isComplete && group.groupState() == GroupState.STABLE;
    }

    /** Returns the start time, in milliseconds since the epoch. */
    static long startProducer(int rate) {
        var producer = createProducer();
        // Otherwise the first send would wait for metadata.
        producer.partitionsFor(TOPIC);
        recordsPerSecond = rate;
        new Thread(() -> produce(producer)).start();
        return System.currentTimeMillis();
    }

    static void produce(KafkaProducer<String, byte[]> producer) {
        long deadline = System.nanoTime();
        while (true) {
            // The timestamp of a record is its send time.
            producer.send(createRecord(TOPIC), (record, error) -> {
                if (error != null) fail(error);
                printEvent("ack", record.partition(), record.offset(), record.timestamp());
            });
            deadline += TimeUnit.SECONDS.toNanos(1) / recordsPerSecond;
            sleepUntil(deadline);
        }
    }

    static ProducerRecord<String, byte[]> createRecord(String topic) {
        return new ProducerRecord<>(topic, createKey(), new byte[200]);
    }

    static String createKey() {
        return "customer-" + KEYS.nextInt(1000);
    }

    static KafkaProducer<String, byte[]> createProducer() {
        return new KafkaProducer<>(clientConfigs(), new StringSerializer(), new ByteArraySerializer());
    }

    static KafkaConsumer<String, byte[]> createConsumer(String group, Map<String, String> overrides) {
        var configs = clientConfigs();
        configs.put("group.id", group);
        configs.put("auto.offset.reset", "earliest");
        configs.putAll(overrides);
        return new KafkaConsumer<>(configs, new StringDeserializer(), new ByteArrayDeserializer());
    }

    static Map<String, Object> clientConfigs() {
        return new HashMap<>(Map.of("bootstrap.servers", bootstrap));
    }

    /** The bytes of all requests and responses so far, from the metrics of the clients or of the followers. */
    static long countBytes(String purpose) throws Exception {
        var own = ManagementFactory.getPlatformMBeanServer();
        if (purpose.equals("Producing")) return sumBytes(own, "kafka.producer:type=producer-metrics,*");
        if (purpose.equals("Consuming")) return sumBytes(own, "kafka.consumer:type=consumer-metrics,*");
        long bytes = 0;
        for (var process : VirtualMachine.list()) {
            // The nodes have their properties in the temporary directory of this run.
            if (!process.displayName().contains(System.getenv("TMPDIR"))) continue;
            var node = VirtualMachine.attach(process);
            try (var connector = JMXConnectorFactory.connect(new JMXServiceURL(node.startLocalManagementAgent()))) {
                bytes += sumBytes(connector.getMBeanServerConnection(), "kafka.server:type=replica-fetcher-metrics,*");
            }
            node.detach();
        }
        return bytes;
    }

    static long sumBytes(MBeanServerConnection server, String pattern) throws Exception {
        long bytes = 0;
        for (var name : server.queryNames(new ObjectName(pattern), null)) {
            for (var metric : server.getAttributes(name, new String[] {"incoming-byte-total", "outgoing-byte-total"})) {
                bytes += ((Number) ((Attribute) metric).getValue()).longValue();
            }
        }
        return bytes;
    }

    static void printEvent(String kind, int partition, long offset, long sentMs) {
        System.out.println(kind + " " + partition + " " + offset + " " + sentMs + " " + System.currentTimeMillis());
    }

    /** Retries failed requests too, because a broker may not know a new topic or group yet. */
    static void waitUntil(String goal, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + WAIT_TIMEOUT.toNanos();
        ExecutionException lastError = null;
        while (System.nanoTime() < deadline) {
            try {
                if (condition.call()) return;
            } catch (ExecutionException error) {
                lastError = error;
            }
            Thread.sleep(100);
        }
        throw new IllegalStateException("timed out while waiting for " + goal, lastError);
    }

    static void sleepUntil(long deadlineNanos) {
        while (System.nanoTime() < deadlineNanos) LockSupport.parkNanos(deadlineNanos - System.nanoTime());
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
