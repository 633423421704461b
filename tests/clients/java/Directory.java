import java.io.*;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.tools.DumpLogSegments;

/**
 * Apache Kafka and kafka-shore alternate on one log directory: Apache Kafka, kafka-shore until it is killed,
 * kafka-shore again, and Apache Kafka again. Each finds everything that was written before, including ACLs and users.
 * DumpLogSegments reads the files of kafka-shore. Two groups keep their members throughout, and our tools print the same
 * about them as Kafka's.
 */
public class Directory {
    static final int PARTITIONS = 3;
    static final String GROUP = "readers";
    static final String AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    static final ConfigResource CONFIGS = new ConfigResource(ConfigResource.Type.TOPIC, "plain");

    /** The values that the topics must contain. `atomic` has committed transactions only. */
    static final Set<String> plain = new TreeSet<>(), atomic = new TreeSet<>();
    static Path workDir, data;
    static String address, shore;
    /** The epochs, members and assignments of the groups that keep running. */
    static String liveGroups;

    public static void main(String[] args) throws Exception {
        shore = args[0];
        workDir = Files.createTempDirectory("shore-directory");
        data = workDir.resolve("data");
        try {
            var kafka = kafkaSettings();
            format(kafka);
            try (var broker = new Application(workDir, "kafka", kafka.Kafka.class, kafka)) {
                firstTurn();
            }
            try (var broker = new Shore(args[0])) {
                phase("ours", 1);
                broker.kill();
            }
            try (var broker = new Shore(args[0])) {
                phase("ours again", 2);
                compareTools();
            }
            int files = dump();
            try (var broker = new Application(workDir, "kafka", kafka.Kafka.class, kafka)) {
                phase("theirs again", 3);
            }
            System.out.println(plain.size() + atomic.size() + " records of four phases, " + files + " files dumped");
        } finally {
            try (Stream<Path> all = Files.walk(workDir)) {
                all.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
            }
        }
    }

    /** Creates the topics. */
    static void firstTurn() throws Exception {
        try (var admin = admin()) {
            var topics = List.of(new NewTopic("plain", PARTITIONS - 1, (short) 1).configs(Map.of("segment.bytes", "1048576")),
                new NewTopic("atomic", 1, (short) 1), new NewTopic("gone", 1, (short) 1));
            admin.createTopics(topics).all().get();
            admin.createPartitions(Map.of("plain", NewPartitions.increaseTo(PARTITIONS))).all().get();
            admin.deleteTopics(List.of("gone")).all().get();
        }
        startLiveMembers();
        write("theirs");
        find("theirs");
        commit(1);
        continueUsers(0);
        ShareGroups.create(address, "jobs", 10);
        continueGroups(0);
        liveGroups = describeLiveGroups();
    }

    /** Checks the data of all earlier phases, adds more, and checks again. */
    static void phase(String name, int number) throws Exception {
        find("before " + name);
        try (var admin = admin(); var consumer = consumer()) {
            var committed = consumer.committed(Set.of(new TopicPartition("plain", 0))).values().iterator().next();
            check(committed != null && committed.offset() == number && committed.metadata().equals("phase " + number), "committed: " + committed);
            var kept = admin.describeConfigs(List.of(CONFIGS)).all().get().get(CONFIGS).get("segment.bytes").value();
            check(kept.equals("1048576"), "segment.bytes is " + kept);
            check(admin.listTopics().names().get().equals(topicsBy(number)), admin.listTopics().names().get().toString());
            admin.createTopics(List.of(new NewTopic("of-phase-" + number, 1, (short) 1))).all().get();
        }
        write(name);
        find("after " + name);
        commit(number + 1);
        continueUsers(number);
        continueGroups(number);
        // A coordinator with another metadata hash would begin a new epoch.
        var described = describeLiveGroups();
        check(described.equals(liveGroups), name + ": the groups were\n" + liveGroups + "\nand are\n" + described);
    }

    /** Finds a user and an ACL of each earlier phase, and adds those of this one. */
    static void continueUsers(int phase) throws Exception {
        var credential = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 5000);
        try (var admin = admin()) {
            var acls = admin.describeAcls(AclBindingFilter.ANY).values().get();
            var users = admin.describeUserScramCredentials().all().get();
            check(acls.size() == phase && users.size() == phase, "phase " + phase + " has " + acls + " and " + users);
            for (int earlier = 0; earlier < phase; earlier++) {
                check(acls.contains(aclOf(earlier)), "the ACLs are " + acls);
                check(users.get("user" + earlier).credentialInfos().equals(List.of(credential)), "the users are " + users);
            }
            admin.createAcls(List.of(aclOf(phase))).all().get();
            admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("user" + phase, credential, "secret"))).all().get();
        }
    }

    static AclBinding aclOf(int phase) {
        return new AclBinding(new ResourcePattern(ResourceType.TOPIC, "pla", PatternType.PREFIXED),
            new AccessControlEntry("User:user" + phase, "*", AclOperation.READ, AclPermissionType.ALLOW));
    }

    static void startLiveMembers() {
        var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", address, "group.id", "live", "group.protocol", "consumer",
            "enable.auto.commit", false), new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(new SubscriptionPattern("pla.*"));
        repeat(() -> consumer.poll(Duration.ofSeconds(1)));
        var worker = new KafkaShareConsumer<>(Map.<String, Object>of("bootstrap.servers", address, "group.id", "live-share"),
            new StringDeserializer(), new StringDeserializer());
        worker.subscribe(List.of("plain"));
        repeat(() -> worker.poll(Duration.ofSeconds(1)));
    }

    static void repeat(Runnable poll) {
        var thread = new Thread(() -> {
            while (true) poll.run();
        });
        thread.setDaemon(true);
        thread.setUncaughtExceptionHandler((failed, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        thread.start();
    }

    static String describeLiveGroups() throws Exception {
        // Longer than the heartbeat interval.
        Thread.sleep(7_000);
        try (var admin = admin()) {
            var group = admin.describeConsumerGroups(List.of("live")).all().get().get("live");
            var member = group.members().iterator().next();
            var shareGroup = admin.describeShareGroups(List.of("live-share")).all().get().get("live-share");
            var worker = shareGroup.members().iterator().next();
            return List.of(group.groupEpoch(), member.consumerId(), member.memberEpoch(), member.assignment().topicPartitions().size(),
                shareGroup.groupEpoch(), worker.consumerId(), worker.memberEpoch(), worker.assignment().topicPartitions().size()).toString();
        }
    }

    /** Recorded sessions cannot cover this output, which has random member ids and hashes. */
    static void compareTools() throws Exception {
        var server = "--bootstrap-server " + address;
        for (var view : List.of("--members", "--members --verbose", "--state --verbose")) {
            compare("consumer-groups", "consumer.group.ConsumerGroupCommand", server + " --describe --group live " + view);
            compare("share-groups", "consumer.group.ShareGroupCommand", server + " --describe --group live-share " + view);
        }
        for (var decoder : Map.of("__consumer_offsets", "--offsets-decoder", "__share_group_state", "--share-group-state-decoder").entrySet()) {
            var logs = list(data).stream().filter(log -> log.getFileName().toString().startsWith(decoder.getKey()));
            var files = logs.map(log -> log + "/00000000000000000000.log").toList();
            compare("dump-log", "DumpLogSegments", decoder.getValue() + " --files " + String.join(",", files));
        }
        compareFormatter("__consumer_offsets", "ShareGroupMessageFormatter");
        compareFormatter("__share_group_state", "group.share.ShareGroupStateMessageFormatter");
    }

    static void compareFormatter(String topic, String formatter) throws Exception {
        var options = "--bootstrap-server " + address + " --topic " + topic + " --from-beginning --timeout-ms 10000"
            + " --command-property enable.auto.commit=false --formatter org.apache.kafka.tools.consumer." + formatter;
        // The records are on one line, and their partitions come in any order.
        UnaryOperator<List<String>> records = lines -> lines.stream()
            .flatMap(line -> Stream.of(line.split("(?=\\{\"key\":)"))).filter(text -> text.startsWith("{")).sorted().toList();
        compare("console-consumer", "consumer.ConsoleConsumer", options, records);
    }

    static void compare(String ourTool, String theirClass, String options) throws Exception {
        compare(ourTool, theirClass, options, lines -> lines);
    }

    static void compare(String ourTool, String theirClass, String options, UnaryOperator<List<String>> normalize) throws Exception {
        var classPath = System.getProperty("java.class.path");
        var theirs = normalize.apply(outputOf(options, "java", "-XX:TieredStopAtLevel=1", "-cp", classPath, "org.apache.kafka.tools." + theirClass));
        var ours = normalize.apply(outputOf(options, shore, ourTool));
        check(theirs.size() > 1 && theirs.size() == ours.size(), options + " prints\n" + ours + "\ninstead of\n" + theirs);
        var differences = new StringBuilder();
        for (int at = 0; at < theirs.size(); at++) {
            if (!theirs.get(at).equals(ours.get(at))) differences.append("\n- " + theirs.get(at) + "\n+ " + ours.get(at));
        }
        check(differences.isEmpty(), ourTool + " " + options + differences);
    }

    static List<String> outputOf(String options, String... program) throws IOException {
        var command = Stream.concat(Stream.of(program), Stream.of(options.split(" "))).toList();
        var process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
        return process.inputReader().lines().map(String::stripTrailing).toList();
    }

    /** A share group and a group of the consumer protocol each finish one more record. */
    static void continueGroups(int offset) {
        try (var worker = new ShareGroups.Worker(address, "jobs")) {
            worker.expect(offset, offset == 0 ? 1 : 2, AcknowledgeType.ACCEPT);
            worker.expect(offset + 1, 1, AcknowledgeType.RELEASE);
        }
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", "modern",
            "group.protocol", "consumer", "auto.offset.reset", "earliest", "max.poll.records", 1);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            var record = consumer.poll(Duration.ofSeconds(60)).iterator().next();
            check(record.offset() == offset, "the consumer group continues at " + record.offset());
            consumer.commitSync();
            // Each earlier phase has added an epoch for the join, and one for the leave.
            int epoch = consumer.groupMetadata().generationId();
            check(epoch >= 2 + 2 * offset, "the member epoch is " + epoch);
        }
    }

    static Set<String> topicsBy(int number) {
        var topics = new TreeSet<>(Set.of("plain", "atomic", "jobs"));
        for (int before = 1; before < number; before++) topics.add("of-phase-" + before);
        return topics;
    }

    /** Writes records with each codec, an aborted transaction and a committed one. Large records fill the segments. */
    static void write(String phase) throws Exception {
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            try (var producer = producer(Map.of("compression.type", codec))) {
                for (int at = 0; at < 40; at++) {
                    var value = phase + " " + codec + " " + at + " " + "x".repeat(at % 10 == 0 ? 50_000 : 10);
                    producer.send(new ProducerRecord<>("plain", at % PARTITIONS, "key " + at, value));
                    plain.add(value);
                }
            }
        }
        try (var producer = producer(Map.of("transactional.id", "teller"))) {
            producer.initTransactions();
            for (String end : List.of("aborted", "committed")) {
                producer.beginTransaction();
                for (int at = 0; at < 5; at++) producer.send(new ProducerRecord<>("atomic", end + " in " + phase + " " + at));
                producer.flush();
                if (end.equals("aborted")) producer.abortTransaction();
                else producer.commitTransaction();
            }
            for (int at = 0; at < 5; at++) atomic.add("committed in " + phase + " " + at);
        }
    }

    static void find(String when) throws Exception {
        var values = new HashMap<String, List<String>>(Map.of("plain", new ArrayList<>(), "atomic", new ArrayList<>()));
        try (var consumer = consumer()) {
            var partitions = new ArrayList<>(List.of(new TopicPartition("atomic", 0)));
            for (int at = 0; at < PARTITIONS; at++) partitions.add(new TopicPartition("plain", at));
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            var ends = consumer.endOffsets(partitions);
            var deadline = System.nanoTime() + 30_000_000_000L;
            while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
                check(System.nanoTime() < deadline, when + ": not read to the end " + ends);
                for (var record : consumer.poll(Duration.ofMillis(200))) values.get(record.topic()).add(record.value());
            }
        }
        for (var topic : Map.of("plain", plain, "atomic", atomic).entrySet()) {
            var found = values.get(topic.getKey());
            check(found.size() == topic.getValue().size() && topic.getValue().equals(new TreeSet<>(found)),
                when + ": " + topic.getKey() + " has " + found.size() + " records, not the " + topic.getValue().size() + " that were written");
        }
    }

    static void commit(int number) {
        try (var consumer = consumer()) {
            consumer.commitSync(Map.of(new TopicPartition("plain", 0), new OffsetAndMetadata(number, "phase " + number)));
        }
    }

    /** Checks the files of all logs with DumpLogSegments, and decodes the records of internal logs. */
    static int dump() throws Exception {
        int count = 0;
        for (Path log : list(data)) {
            if (!Files.isDirectory(log)) continue;
            var name = log.getFileName().toString();
            var decoder = name.startsWith("__cluster_metadata-") ? "--cluster-metadata-decoder"
                : name.startsWith("__consumer_offsets-") ? "--offsets-decoder"
                : name.startsWith("__share_group_state-") ? "--share-group-state-decoder"
                : name.startsWith("__transaction_state-") ? "--transaction-log-decoder" : "--print-data-log";
            var files = list(log).stream().map(Path::toString).filter(file -> file.matches(".*\\.(log|index|timeindex|txnindex|snapshot)")).toList();
            var output = dump(decoder, "--deep-iteration", "--files", String.join(",", files));
            var indexes = files.stream().filter(file -> file.endsWith("index")).toList();
            output += dump("--index-sanity-check", "--files", String.join(",", indexes));
            check(!output.toLowerCase().contains("mismatch") && !output.contains("isvalid: false") && !output.contains("Could not decode"), output);
            check(!decoder.contains("decoder") || !output.contains("payload: ") || output.contains("{\"type\":"), output);
            count += files.size();
        }
        return count;
    }

    static String dump(String... args) throws Exception {
        var out = System.out;
        var output = new ByteArrayOutputStream();
        System.setOut(new PrintStream(output, true));
        try {
            DumpLogSegments.main(args);
        } finally {
            System.setOut(out);
        }
        return output.toString(StandardCharsets.UTF_8);
    }

    static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.sorted().toList();
        }
    }

    static Map<String, Object> kafkaSettings() throws IOException {
        try (var broker = new ServerSocket(0); var controller = new ServerSocket(0)) {
            address = "127.0.0.1:" + broker.getLocalPort();
            var quorum = "127.0.0.1:" + controller.getLocalPort();
            var settings = new HashMap<String, Object>(Map.of("node.id", 5, "process.roles", "broker,controller",
                "controller.listener.names", "CONTROLLER", "controller.quorum.voters", "5@" + quorum,
                "listeners", "PLAINTEXT://" + address + ",CONTROLLER://" + quorum, "log.dirs", data,
                "offsets.topic.replication.factor", 1, "offsets.topic.num.partitions", 4));
            settings.putAll(Map.of("transaction.state.log.replication.factor", 1, "transaction.state.log.min.isr", 1,
                "transaction.state.log.num.partitions", 4, "group.initial.rebalance.delay.ms", 0,
                "listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"));
            settings.putAll(Map.of("share.coordinator.state.topic.replication.factor", 1,
                "share.coordinator.state.topic.min.isr", 1, "share.coordinator.state.topic.num.partitions", 4));
            settings.putAll(Map.of("authorizer.class.name", AUTHORIZER, "super.users", "User:ANONYMOUS"));
            return settings;
        }
    }

    static void format(Map<String, ?> settings) throws Exception {
        var properties = new Properties();
        settings.forEach((key, value) -> properties.setProperty(key, value.toString()));
        var file = workDir.resolve("format.properties");
        try (var out = Files.newOutputStream(file)) {
            properties.store(out, null);
        }
        var output = new ByteArrayOutputStream();
        int code = StorageTool.execute(new String[] {"format", "-t", "kafkashoreAAAAAAAAAAAw", "-c", file.toString()}, new PrintStream(output));
        check(code == 0, output.toString());
    }

    /** Runs `shore serve` with the same directory and address as Apache Kafka. */
    static class Shore implements AutoCloseable {
        private final Process process;

        Shore(String binary) throws Exception {
            process = new ProcessBuilder(binary, "serve", "--data", data.toString(), "--port", address.split(":")[1],
                    "--config", "authorizer.class.name=" + AUTHORIZER, "--config", "super.users=User:ANONYMOUS")
                .redirectError(ProcessBuilder.Redirect.INHERIT).start();
            Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
            var line = process.inputReader().readLine();
            check(line != null && line.startsWith("shore ready: "), "shore printed " + line);
        }

        void kill() throws InterruptedException {
            process.destroyForcibly().waitFor();
        }

        @Override
        public void close() throws InterruptedException {
            process.destroy();
            process.waitFor();
        }
    }

    static Admin admin() {
        return Admin.create(Map.of("bootstrap.servers", address));
    }

    static KafkaProducer<String, String> producer(Map<String, Object> more) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", address, "linger.ms", 5, "batch.size", 65_536));
        settings.putAll(more);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer() {
        return new KafkaConsumer<>(Map.of("bootstrap.servers", address, "group.id", GROUP, "isolation.level", "read_committed",
            "enable.auto.commit", false), new StringDeserializer(), new StringDeserializer());
    }

    static void check(boolean holds, String what) {
        if (!holds) throw new AssertionError(what);
    }
}
