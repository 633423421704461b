import java.io.PrintWriter;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/** Describes, resets and deletes groups and offsets with Apache Kafka's kafka-consumer-groups.sh. */
public class Groups {
    static final long FIRST = 1_700_000_000_000L, HOUR = 3_600_000;
    static String topic, other, group;

    public static void main(String[] args) throws Exception {
        var run = Long.toString(System.currentTimeMillis(), 36) + "-" + ProcessHandle.current().pid();
        topic = "groups-" + run;
        other = "other-" + run;
        group = "group-" + run;
        for (var name : List.of(topic, other)) {
            // The records are older than the default retention.
            Tools.output(Tools::topics, "--create", "--topic", name, "--partitions", "2", "--config", "retention.ms=-1");
        }
        produce();

        checkOutput("Group " + group + " not found.", "--describe", "--group", group);
        try (var consumer = new KafkaConsumer<>(settings(), new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            for (int read = 0; read < 20; ) read += consumer.poll(Duration.ofSeconds(1)).count();
            consumer.commitSync(Map.of(partition(0), new OffsetAndMetadata(4), partition(1), new OffsetAndMetadata(10),
                new TopicPartition(other, 0), new OffsetAndMetadata(0, "mine")));
            testActiveGroup();
        }
        // A static member stays in the group after it closes, until its session times out or an administrator removes
        // it.
        checkRow(output("--describe", "--group", group, "--state"), "Stable", "1");
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", Tools.BOOTSTRAP))) {
            var leaves = new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("one")));
            admin.removeMembersFromConsumerGroup(group, leaves).all().get();
        }
        testEmptyGroup();
        testDeletion();
        Tools.OUT.println(Tools.calls + " calls of kafka-consumer-groups.sh");
    }

    /** Ten records in each partition, an hour apart. */
    static void produce() throws Exception {
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", Tools.BOOTSTRAP),
            new StringSerializer(), new StringSerializer())) {
            for (int at = 0; at < 20; at++) {
                producer.send(new ProducerRecord<>(topic, at % 2, FIRST + at / 2 * HOUR, null, "v" + at));
            }
        }
    }

    static Map<String, Object> settings() {
        return Map.of("bootstrap.servers", Tools.BOOTSTRAP, "group.id", group, "client.id", "reader", "group.instance.id", "one",
            "auto.offset.reset", "earliest", "enable.auto.commit", "false");
    }

    static void testActiveGroup() throws Exception {
        checkOffsets("4 10 6", "10 10 0");
        checkOutput("reader", "--describe", "--group", group);
        checkRow(output("--describe", "--group", group, "--state"), "range", "Stable", "1");
        checkRow(output("--describe", "--group", group, "--members", "--verbose"), "one", "reader", "2", topic + ":0,1");
        checkOutput(group, "--list", "--state", "Stable");
        checkRow(output("--list", "--state", "--type"), group, "Classic", "Stable");
        checkOutput("Error: Assignments can only be reset if the group '" + group + "' is inactive, but the current state is Stable.",
            "--reset-offsets", "--group", group, "--topic", topic, "--to-earliest", "--execute");
        checkOutput("GroupNotEmptyException", "--delete", "--group", group);
        checkOutput("actively subscribed", "--delete-offsets", "--group", group, "--topic", topic);
        checkRow(output("--delete-offsets", "--group", group, "--topic", other), other, "0", "Successful");
    }

    static void testEmptyGroup() throws Exception {
        checkOffsets("4 10 6", "10 10 0");
        checkOutput("has no active members", "--describe", "--group", group, "--members");
        checkRow(output("--describe", "--group", group, "--state"), "Empty", "0");
        check(!output("--list", "--state", "Stable").contains(group), group + " is listed as stable");

        reset("0 0", "--to-earliest", "--dry-run");
        checkOffsets("4 10 6", "10 10 0");
        reset("0 0", "--to-earliest", "--execute");
        checkOffsets("0 10 10", "0 10 10");
        reset("10 10", "--to-latest", "--execute");
        reset("7 7", "--to-offset", "7", "--execute");
        reset("5 5", "--shift-by", "-2", "--execute");
        reset("10 10", "--shift-by", "99", "--execute");
        reset("3 3", "--to-datetime", new java.text.SimpleDateFormat("yyyy-MM-dd'T'HH:mm:ss.SSS") {{
            setTimeZone(TimeZone.getTimeZone("UTC"));
        }}.format(new Date(FIRST + 2 * HOUR + 1)), "--execute");
        reset("3 3", "--to-current", "--execute");
        reset("0 0", "--by-duration", "P10000D", "--execute");
        checkOffsets("0 10 10", "0 10 10");

        var file = Files.createTempFile("offsets", ".csv");
        try (var plan = new PrintWriter(file.toFile())) {
            plan.printf("%s,0,2%n%s,1,8%n", topic, topic);
        }
        checkRow(output("--reset-offsets", "--group", group, "--from-file", file.toString(), "--execute"), topic, "1", "8");
        Files.delete(file);
        checkOutput(topic + ",0,2", "--reset-offsets", "--group", group, "--all-topics", "--to-current", "--dry-run", "--export");
        checkOffsets("2 10 8", "8 10 2");

        checkRow(output("--delete-offsets", "--group", group, "--topic", topic + ":0"), topic, "0", "Successful");
        checkOffsets(null, "8 10 2");
        checkOutput("UnknownTopicOrPartition", "--delete-offsets", "--group", group, "--topic", topic + ":9");
    }

    static void testDeletion() throws Exception {
        checkOutput("Deletion of requested consumer groups ('" + group + "') was successful.", "--delete", "--group", group);
        checkOutput("GroupIdNotFoundException", "--delete", "--group", group);
        checkOutput("Group " + group + " not found.", "--describe", "--group", group);
        check(!output("--list").contains(group), group + " is still listed");
        for (var name : List.of(topic, other)) Tools.output(Tools::topics, "--delete", "--topic", name);
    }

    /**
     * Checks the committed offset, the end offset and the lag of each partition. `null` means that nothing is
     * committed.
     */
    static void checkOffsets(String... expected) throws Exception {
        var output = output("--describe", "--group", group);
        for (int partition = 0; partition < expected.length; partition++) {
            var row = topic + " " + partition;
            if (expected[partition] != null) checkRow(output, (row + " " + expected[partition]).split(" "));
            else check(!hasRow(output, row.split(" ")), "a row has " + row + " in:\n" + output);
        }
    }

    static void reset(String expected, String... how) throws Exception {
        var args = new ArrayList<>(List.of("--reset-offsets", "--group", group, "--topic", topic));
        args.addAll(List.of(how));
        var output = output(args.toArray(String[]::new));
        var offsets = expected.split(" ");
        for (int partition = 0; partition < offsets.length; partition++) {
            checkRow(output, group, topic, Integer.toString(partition), offsets[partition]);
        }
    }

    static void checkRow(String output, String... words) {
        check(hasRow(output, words), "no row has " + String.join(" ", words) + " in:\n" + output);
    }

    /** Whether a line of the output contains these words, in this order. */
    static boolean hasRow(String output, String... words) {
        return output.lines().anyMatch(line -> {
            var rest = List.of(words).iterator();
            var next = rest.next();
            for (var column : line.trim().split("\\s+")) {
                if (!column.equals(next)) continue;
                if (!rest.hasNext()) return true;
                next = rest.next();
            }
            return false;
        });
    }

    static TopicPartition partition(int index) {
        return new TopicPartition(topic, index);
    }

    static void checkOutput(String expected, String... args) throws Exception {
        var output = output(args);
        check(output.contains(expected), String.join(" ", args) + " does not print `" + expected + "` but:\n" + output);
    }

    static String output(String... args) throws Exception {
        var all = new ArrayList<>(List.of("--bootstrap-server", Tools.BOOTSTRAP));
        all.addAll(List.of(args));
        return Tools.output(ConsumerGroupCommand::main, all.toArray(String[]::new));
    }

    static void check(boolean condition, String message) {
        Tools.check(condition, message);
    }
}
