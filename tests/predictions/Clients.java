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
import org.apache.kafka.common.serialization.*;

/**
 * `Clients BOOTSTRAP`: the clients of scenarios.mjs. Runs the commands on standard input, and prints `done RESULT`
 * after each. Prints `ack|poll PARTITION OFFSET SENT_MS AT_MS` when a record is acknowledged or polled.
 */
public class Clients {
    static final String TOPIC = "orders";
    static final String GROUP = "billing";
    static final int WARM_UP_RECORDS = 2000;
    static final Duration WAIT_TIMEOUT = Duration.ofSeconds(120);
    static final Random KEYS = new Random(1);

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
            case "create-topic" -> createTopic(TOPIC, Integer.parseInt(words[1]));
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
        createTopic(topic, 3);
        try (var producer = createProducer(); var consumer = createConsumer(topic, Map.of())) {
            for (int sent = 0; sent < WARM_UP_RECORDS; sent++) {
                producer.send(createRecord(topic));
                Thread.sleep(1);
            }
            consumer.subscribe(List.of(topic));
            waitUntil("the warm-up records", () -> !consumer.poll(Duration.ofSeconds(1)).isEmpty());
        }
    }

    static void createTopic(String name, int partitions) throws Exception {
        var topic = new NewTopic(name, partitions, (short) 3).configs(Map.of("min.insync.replicas", "2"));
        admin.createTopics(List.of(topic)).all().get();
        waitUntil("the replicas of " + name, () -> describePartitions(name).stream().allMatch(Clients::isHealthy));
    }

    static boolean isHealthy(TopicPartitionInfo partition) {
        return partition.isr().size() == 3 && partition.replicas().get(0).equals(partition.leader());
    }

    static List<TopicPartitionInfo> describePartitions(String topic) throws Exception {
        return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
    }

    /** `config` is `NAME=VALUE`. */
    static void startConsumers(int count, int processingMs, String config) {
        var nameAndValue = config.split("=");
        for (int started = 0; started < count; started++) {
            var consumer = createConsumer(GROUP, Map.of(nameAndValue[0], nameAndValue[1]));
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
        return new ProducerRecord<>(topic, "customer-" + KEYS.nextInt(1000), new byte[200]);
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
