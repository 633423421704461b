import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/** `Exported fill|describe|continue BOOTSTRAP`: the client of export.mjs. */
public class Exported {
    static String servers;

    public static void main(String[] args) throws Exception {
        servers = args[1];
        try (var admin = Admin.create(login("alice"))) {
            switch (args[0]) {
                case "fill" -> fill(admin);
                case "describe" -> describe(admin);
                default -> goOn();
            }
        }
    }

    static void fill(Admin admin) throws Exception {
        var configs = Map.of("min.insync.replicas", "1", "retention.ms", "-1");
        admin.createTopics(List.of(new NewTopic("orders", Optional.of(6), Optional.empty()).configs(configs))).all().get();
        var resource = new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL);
        var entry = new AccessControlEntry("User:bob", "*", AclOperation.WRITE, AclPermissionType.ALLOW);
        admin.createAcls(List.of(new AclBinding(resource, entry))).all().get();
        writeTransactions();
        admin.deleteRecords(Map.of(new TopicPartition("orders", 1), RecordsToDelete.beforeOffset(5))).all().get();
        admin.alterConsumerGroupOffsets("billing", Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(7, "mine")))
            .all().get();
    }

    /** Aborts every third transaction. */
    static void writeTransactions() {
        var settings = login("alice");
        settings.putAll(Map.of("transactional.id", "shop", "compression.type", "zstd"));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (int round = 0; round < 10; round++) {
                producer.beginTransaction();
                for (int key = 0; key < 100; key++) producer.send(new ProducerRecord<>("orders", "k" + key, "v" + round));
                producer.flush();
                if (round % 3 == 1) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
    }

    /** Prints everything that must survive an export. */
    static void describe(Admin admin) throws Exception {
        var lines = new TreeSet<String>();
        lines.add("cluster " + admin.describeCluster().clusterId().get());
        var topic = admin.describeTopics(List.of("orders")).allTopicNames().get().get("orders");
        lines.add("topic " + topic.topicId());
        for (var partition : topic.partitions()) {
            lines.add("replicas " + partition.partition() + partition.replicas().stream().map(it -> it.id()).toList());
        }
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, "orders");
        lines.add("retention " + admin.describeConfigs(List.of(resource)).all().get().get(resource).get("retention.ms").value());
        admin.listConsumerGroupOffsets("billing").partitionsToOffsetAndMetadata().get()
            .forEach((partition, it) -> lines.add("offset " + partition + " " + it.offset() + " " + it.metadata()));
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> lines.add("acl " + acl));
        admin.describeUserScramCredentials().users().get().forEach(user -> lines.add("user " + user));

        var settings = login("alice");
        settings.put("isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var partitions = topic.partitions().stream().map(it -> new TopicPartition("orders", it.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            var specs = new HashMap<TopicPartition, OffsetSpec>();
            for (var partition : partitions) specs.put(partition, OffsetSpec.latest());
            // The last transaction may lack its markers, so the last stable offset would be too low.
            var ends = admin.listOffsets(specs).all().get();
            while (partitions.stream().anyMatch(it -> consumer.position(it) < ends.get(it).offset())) {
                for (var it : consumer.poll(Duration.ofMillis(200))) {
                    lines.add("record %d %d %d %s %s".formatted(it.partition(), it.offset(), it.timestamp(), it.key(), it.value()));
                }
            }
        }
        lines.forEach(System.out::println);
    }

    /** The cluster accepts new writes, and enforces the ACLs. */
    static void goOn() throws Exception {
        writeTransactions();
        try (var producer = new KafkaProducer<>(login("bob"), new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "allowed")).get();
            producer.send(new ProducerRecord<>("payments", "denied")).get();
            throw new AssertionError("bob may write to payments");
        } catch (ExecutionException error) {
            var isDenied = error.getCause() instanceof TopicAuthorizationException denial
                && denial.unauthorizedTopics().equals(Set.of("payments"));
            if (!isDenied) throw error;
        }
    }

    static Map<String, Object> login(String user) {
        var module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        return new HashMap<>(Map.of("bootstrap.servers", servers, "security.protocol", "SASL_PLAINTEXT",
            "sasl.mechanism", "SCRAM-SHA-512", "default.api.timeout.ms", 300_000,
            "sasl.jaas.config", "%s required username=\"%s\" password=\"%s-secret\";".formatted(module, user, user)));
    }
}
