package kafkashore;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.function.Executable;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

final class Fixtures {
    private Fixtures() {}

    static KafkaProducer<String, String> producer(Map<String, Object> connection, Map<String, Object> configs) {
        var all = new HashMap<>(connection);
        all.putAll(configs);
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(ShoreCluster shore, String group) {
        Map<String, Object> configs = shore.clientProperties();
        configs.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", false));
        return new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
    }

    static List<String> values(List<StoredRecord> records) {
        return records.stream().map(StoredRecord::value).toList();
    }

    static void assertFails(Class<? extends Throwable> type, String messagePart, Executable call) {
        assertContains(messagePart, assertThrows(type, call).getMessage());
    }

    static void assertContains(String part, String text) {
        assertTrue(text.contains(part), () -> "`" + part + "` is missing in: " + text);
    }

    static int freePort() throws IOException {
        try (var socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }

    static boolean isListening(String address) {
        String[] hostAndPort = address.split(":");
        try (var socket = new Socket(hostAndPort[0], Integer.parseInt(hostAndPort[1]))) {
            return socket.isConnected();
        } catch (IOException error) {
            return false;
        }
    }

    /** Runs test classes that Maven does not find by itself, because they are static nested classes. */
    static TestExecutionSummary runTests(Map<String, String> parameters, Class<?>... classes) {
        var request = LauncherDiscoveryRequestBuilder.request().configurationParameters(parameters);
        for (Class<?> testClass : classes) {
            request.selectors(DiscoverySelectors.selectClass(testClass));
        }
        var listener = new SummaryGeneratingListener();
        LauncherFactory.create().execute(request.build(), listener);
        return listener.getSummary();
    }

    static void assertPassed(long count, TestExecutionSummary summary) {
        if (!summary.getFailures().isEmpty()) {
            throw new AssertionError(summary.getFailures().get(0).getException());
        }
        assertEquals(count, summary.getTestsSucceededCount());
    }

    static Throwable firstFailure(Map<String, String> parameters, Class<?> testClass) {
        return runTests(parameters, testClass).getFailures().get(0).getException();
    }
}
