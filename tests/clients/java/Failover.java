import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.*;

/**
 * The failover test (see tests/clients/README.md) with Apache Kafka's own client. With an argument, it uses
 * transactions.
 */
public class Failover {
    static final String TOPIC = "failover";
    static final Map<String, Object> COMMON = Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"));
    static final Duration TIME = Duration.ofSeconds(25);
    static final int BATCH = 10;

    static final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
    /** The value at each `PARTITION-OFFSET`. */
    static final Map<String, String> found = new ConcurrentHashMap<>();
    static volatile boolean isOver;

    public static void main(String[] args) throws Exception {
        try (var admin = Admin.create(COMMON)) {
            admin.createTopics(List.of(new NewTopic(TOPIC, Optional.of(3), Optional.empty()))).all().get();
        }
        var reader = new Thread(Failover::read);
        reader.start();
        var config = new HashMap<>(COMMON);
        if (args.length > 0) config.put("transactional.id", TOPIC);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            if (args.length > 0) producer.initTransactions();
            System.out.println("ready");
            var end = System.nanoTime() + TIME.toNanos();
            for (int next = 0; System.nanoTime() < end; next += BATCH) {
                if (args.length > 0) sendTransaction(producer, next);
                else send(producer, next);
                Thread.sleep(50);
            }
        }
        var deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        while (Set.copyOf(found.values()).size() < acknowledged.size() && System.nanoTime() < deadline) Thread.sleep(100);
        isOver = true;
        reader.join();
        System.out.println("{\"acknowledged\":" + acknowledged.stream().map(Failover::quote).collect(Collectors.joining(",", "[", "]"))
            + ",\"found\":" + found.entrySet().stream().map(at -> quote(at.getKey()) + ":" + quote(at.getValue())).collect(Collectors.joining(",", "{", "}")) + "}");
    }

    static void send(Producer<String, String> producer, int first) {
        for (int at = first; at < first + BATCH; at++) {
            var value = Integer.toString(at);
            producer.send(new ProducerRecord<>(TOPIC, value), (sent, error) -> { if (error == null) acknowledged.add(value); });
        }
    }

    /** An aborted transaction is not repeated: its records must not be there. */
    static void sendTransaction(Producer<String, String> producer, int first) {
        var values = new ArrayList<String>();
        producer.beginTransaction();
        try {
            for (int at = first; at < first + BATCH; at++) {
                values.add(Integer.toString(at));
                producer.send(new ProducerRecord<>(TOPIC, Integer.toString(at)));
            }
            producer.commitTransaction();
            acknowledged.addAll(values);
        } catch (ProducerFencedException fenced) {
            throw fenced;
        } catch (KafkaException failed) {
            producer.abortTransaction();
        }
    }

    static void read() {
        var config = new HashMap<>(COMMON);
        config.putAll(Map.of("group.id", TOPIC, "auto.offset.reset", "earliest", "isolation.level", "read_committed", "session.timeout.ms", 10_000));
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            while (!isOver) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> found.put(record.partition() + "-" + record.offset(), record.value()));
            }
        }
    }

    static String quote(String text) {
        return '"' + text + '"';
    }
}
