import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.StringJoiner;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.connect.cli.ConnectDistributed;

/** Runs a distributed worker until stdin closes. Responds to each command of record.mjs with a line of JSON. */
public class Worker {
    static KafkaConsumer<String, String> consumer;
    static KafkaProducer<String, String> producer;

    public static void main(String[] args) throws Exception {
        Map<String, Object> client = Map.of(
            "bootstrap.servers", args[0], "allow.auto.create.topics", false, "fetch.max.wait.ms", 10);
        consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer());
        producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer());
        var admin = Admin.create(client);
        if (!admin.listTopics().names().get().isEmpty()) {
            throw new IllegalStateException(args[0] + " has topics; start an empty broker");
        }
        var connect = new ConnectDistributed().startConnect(workerConfig(args[0]));
        try (var input = new Scanner(System.in)) {
            while (!connect.herder().isReady()) Thread.sleep(100);
            while (input.hasNextLine()) {
                System.out.println(new ObjectMapper().writeValueAsString(execute(input.nextLine().split(" ", 3))));
            }
        } finally {
            connect.stop();
        }
        System.exit(0);
    }

    static Map<String, String> workerConfig(String bootstrap) {
        var config = new HashMap<String, String>();
        config.put("bootstrap.servers", bootstrap);
        config.put("group.id", "connect-cluster");
        config.put("listeners", "http://localhost:8083");
        config.put("key.converter", "org.apache.kafka.connect.json.JsonConverter");
        config.put("value.converter", "org.apache.kafka.connect.json.JsonConverter");
        config.put("config.storage.topic", "connect-configs");
        config.put("offset.storage.topic", "connect-offsets");
        config.put("status.storage.topic", "connect-status");
        for (String store : List.of("config", "offset", "status")) config.put(store + ".storage.replication.factor", "1");
        config.put("offset.flush.interval.ms", "1000");
        config.put("connect.protocol", "eager");
        config.put("plugin.discovery", "service_load");
        return config;
    }

    static Object execute(String[] words) throws Exception {
        return switch (words[0]) {
            case "produce" -> {
                String value = words[2].equals("null") ? null : words[2];
                yield producer.send(new ProducerRecord<>(words[1], value)).get().offset();
            }
            case "read" -> read(words[1]);
            case "count" -> countRecords();
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        };
    }

    static long countRecords() {
        var partitions = consumer.listTopics().values().stream().flatMap(List::stream)
            .filter(info -> !info.topic().startsWith("__"))
            .map(info -> new TopicPartition(info.topic(), info.partition())).toList();
        return consumer.endOffsets(partitions).values().stream().mapToLong(Long::longValue).sum();
    }

    public record Row(String id, String key, String value, String headers) {}

    static List<Row> read(String topic) {
        var rows = new ArrayList<Row>();
        int partitions = consumer.partitionsFor(topic).size();
        for (int index = 0; index < partitions; index++) {
            var partition = new TopicPartition(topic, index);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    rows.add(new Row(partition + "@" + record.offset(), record.key(), record.value(), format(record.headers())));
                }
            }
        }
        return rows;
    }

    static String format(Headers headers) {
        var text = new StringJoiner(",");
        for (var header : headers) {
            String value = header.value() == null ? "null" : new String(header.value(), StandardCharsets.UTF_8);
            text.add(header.key() + "=" + value.replaceAll("(?s)\n.*", "*"));
        }
        return text.toString();
    }
}
