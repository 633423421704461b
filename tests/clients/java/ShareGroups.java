import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's share consumer, with the record limit and each type of acknowledgement. */
public class ShareGroups {
    public static void main(String[] args) throws Exception {
        var address = System.getenv("BOOTSTRAP");
        var name = "jobs-" + UUID.randomUUID();
        create(address, name, 4);
        try (var renewing = new Worker(address, name); var other = new Worker(address, name)) {
            renewing.expect(0, 1, AcknowledgeType.RENEW);
            other.expect(1, 1, AcknowledgeType.RELEASE);
            other.expect(1, 2, AcknowledgeType.REJECT);
            // Twice this time is longer than the lock.
            Thread.sleep(8_000);
            renewing.expect(0, 1, AcknowledgeType.RENEW);
            Thread.sleep(8_000);
            other.expect(2, 1, AcknowledgeType.ACCEPT);
            renewing.expect(0, 1, AcknowledgeType.ACCEPT);
            other.expect(3, 1, AcknowledgeType.ACCEPT);
        }
        System.out.println("records were accepted, released, rejected and renewed");
    }

    /** Creates a topic with one batch of records, and configures the group with the same name. */
    static void create(String address, String name, int records) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", address))) {
            admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
            var configs = List.of(set("share.auto.offset.reset", "earliest"), set("share.record.lock.duration.ms", "15000"));
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), configs)).all().get();
        }
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "linger.ms", 10_000);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; number < records; number++) producer.send(new ProducerRecord<>(name, "job " + number));
        }
    }

    static AlterConfigOp set(String name, String value) {
        return new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
    }

    /** Takes one record at a time. */
    static class Worker implements AutoCloseable {
        private final KafkaShareConsumer<String, String> consumer;

        Worker(String address, String name) {
            Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", name, "max.poll.records", 1,
                "share.acquire.mode", "record_limit", "share.acknowledgement.mode", "explicit");
            consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of(name));
        }

        /** Checks the next record, and acknowledges it. */
        void expect(long offset, int deliveryCount, AcknowledgeType type) {
            var records = new ArrayList<ConsumerRecord<String, String>>();
            consumer.poll(Duration.ofSeconds(60)).forEach(records::add);
            var found = records.stream().map(record -> record.offset() + "/" + record.deliveryCount().orElseThrow()).toList();
            var expected = List.of(offset + "/" + deliveryCount);
            if (!found.equals(expected)) throw new AssertionError("offset/delivery is " + found + ", not " + expected);
            consumer.acknowledge(records.get(0), type);
            for (var error : consumer.commitSync().values()) {
                if (error.isPresent()) throw error.get();
            }
        }

        @Override
        public void close() {
            consumer.close();
        }
    }
}
