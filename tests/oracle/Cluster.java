import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/**
 * Writes to partitions with one replica on each of two brokers while one of them is killed and restarted, and checks
 * that no acknowledged record is lost or duplicated. Arguments: ADDRESSES TOPIC BROKER OTHER SECONDS
 */
public class Cluster {
    public static void main(String[] args) throws Exception {
        String topic = args[1];
        List<Integer> brokers = List.of(Integer.parseInt(args[2]), Integer.parseInt(args[3]));
        long end = System.currentTimeMillis() + 1000 * Long.parseLong(args[4]);
        Map<String, Object> common = Map.of("bootstrap.servers", args[0]);
        try (Admin admin = Admin.create(common)) {
            Map<Integer, List<Integer>> replicas = Map.of(0, brokers, 1, List.of(brokers.get(1), brokers.get(0)));
            admin.createTopics(List.of(new NewTopic(topic, replicas))).all().get();
            Set<String> acknowledged = ConcurrentHashMap.newKeySet();
            AtomicInteger failed = new AtomicInteger();
            Map<String, Object> settings = new HashMap<>(common);
            settings.putAll(Map.of("acks", "all", "linger.ms", 5, "delivery.timeout.ms", 60_000));
            int sent = 0;
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                for (; System.currentTimeMillis() < end; sent++) {
                    String value = "record " + sent;
                    producer.send(new ProducerRecord<>(topic, sent % 2, null, value), (metadata, error) -> {
                        if (error == null) acknowledged.add(value); else failed.incrementAndGet();
                    });
                    Thread.sleep(2);
                }
            }
            waitForReplicas(admin, topic);
            // Both brokers lead again.
            admin.electLeaders(ElectionType.PREFERRED, null).partitions().get();
            Map<String, Integer> found = read(common, topic);
            acknowledged.removeAll(found.keySet());
            long duplicated = found.values().stream().filter(count -> count > 1).count();
            System.out.printf("%d sent, %d failed, %d lost, %d duplicated%n", sent, failed.get(), acknowledged.size(), duplicated);
            System.exit(failed.get() + acknowledged.size() + duplicated == 0 ? 0 : 1);
        }
    }

    static void waitForReplicas(Admin admin, String topic) throws Exception {
        for (int tries = 0; tries < 300; tries++) {
            var partitions = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
            if (partitions.stream().allMatch(partition -> partition.isr().size() == 2)) return;
            Thread.sleep(100);
        }
        throw new IllegalStateException("a replica does not catch up");
    }

    /** Returns how often each value is in the topic. */
    static Map<String, Integer> read(Map<String, Object> common, String topic) {
        Map<String, Integer> found = new HashMap<>();
        try (var consumer = new KafkaConsumer<>(common, new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> partitions = List.of(new TopicPartition(topic, 0), new TopicPartition(topic, 1));
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> found.merge(record.value(), 1, Integer::sum));
            }
        }
        return found;
    }
}
