package app;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.*;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.processor.internals.InternalTopologyBuilder;
import org.apache.kafka.streams.test.TestRecord;

/** Prints the cases of a file, each with the results of TopologyTestDriver. Case N has the class CaseN. */
public final class Referee {
    public static void main(String[] args) throws Exception {
        String[] cases = Files.readString(Path.of(args[0])).split("(?m)^(?==== )");
        for (int index = 0; index < cases.length; index++) {
            Class<?> type = Class.forName("app.Case" + index);
            Topology topology = (Topology) type.getMethod("build").invoke(type.getConstructor().newInstance());
            System.out.print(cases[index] + "---\n" + topology.describe());
            run(topology, cases[index], args[1]);
        }
    }

    private static void run(Topology topology, String text, String stateDirectory) throws Exception {
        Properties configs = new Properties();
        configs.put("application.id", "app");
        configs.put("state.dir", stateDirectory);
        configs.put("statestore.cache.max.bytes", "0");
        configs.put("default.key.serde", Serdes.StringSerde.class);
        configs.put("default.value.serde", Serdes.StringSerde.class);
        for (String config : linesAfter("config ", text)) {
            configs.put(config.split("=")[0], config.split("=")[1]);
        }
        TopologyTestDriver driver = new TopologyTestDriver(topology, configs, Instant.EPOCH);
        Map<String, String> topics = internalTopics(topology);
        List<String> inputs = linesAfter("> ", text);
        boolean hasFailed = false;
        for (int index = 0; index < inputs.size() && !hasFailed; index++) {
            String[] fields = inputs.get(index).split("[ :]", 4);
            var headers = new RecordHeaders().add("input", String.valueOf(index).getBytes());
            var record = new TestRecord<>(decode(fields[2]), decode(fields[3]), headers, Long.valueOf(fields[1]));
            var topic = driver.createInputTopic(fields[0], new ByteArraySerializer(), new ByteArraySerializer());
            try {
                topic.pipeInput(record);
            } catch (RuntimeException exception) {
                System.out.println("input " + index + " fails");
                hasFailed = true;
            }
        }
        driver.producedTopicNames().forEach(name -> topics.putIfAbsent(name, ""));
        topics.forEach((name, topicConfigs) -> printTopic(driver, name, topicConfigs));
        try {
            driver.close();
        } catch (RuntimeException exception) {
            // Closing a failed task can repeat its exception.
            if (!hasFailed) {
                throw exception;
            }
        }
    }

    private static void printTopic(TopologyTestDriver driver, String name, String configs) {
        System.out.println("topic " + name + configs);
        // These are the stores of suppress and of unmatched records.
        if (name.matches(".*(SUPPRESS.*|x-store|OUTERSHARED.*|shared-join-store)-changelog")) {
            return;
        }
        var topic = driver.createOutputTopic(name, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        for (var record : topic.readRecordsToList()) {
            var input = record.headers().lastHeader("input");
            System.out.println("  " + record.timestamp() + " " + encode(record.key()) + ":" + encode(record.value())
                + (input == null ? "" : " #" + encode(input.value())));
        }
    }

    /** The names and configs of the internal topics, which only an internal class knows. */
    private static Map<String, String> internalTopics(Topology topology) throws Exception {
        var field = Topology.class.getDeclaredField("internalTopologyBuilder");
        field.setAccessible(true);
        Map<String, String> topics = new TreeMap<>();
        for (var info : ((InternalTopologyBuilder) field.get(topology)).subtopologyToTopicsInfo().values()) {
            for (var group : List.of(info.repartitionSourceTopics, info.stateChangelogTopics)) {
                group.forEach((name, topic) ->
                    topics.put(name, " " + new TreeMap<>(topic.properties(Map.of(), 86_400_000))));
            }
        }
        return topics;
    }

    private static List<String> linesAfter(String prefix, String text) {
        return text.lines().filter(line -> line.startsWith(prefix)).map(line -> line.substring(prefix.length())).toList();
    }

    private static byte[] decode(String text) {
        return text.equals("~") ? null : URLDecoder.decode(text.replace("+", "%2B"), ISO_8859_1).getBytes(ISO_8859_1);
    }

    private static String encode(byte[] bytes) {
        if (bytes == null) {
            return "~";
        }
        StringBuilder text = new StringBuilder();
        for (byte next : bytes) {
            boolean isPlain = next > ' ' && next < '~' && next != '%' && next != '_';
            text.append(next == 0 ? "_" : isPlain ? String.valueOf((char) next) : String.format("%%%02X", next));
        }
        return text.toString();
    }
}
