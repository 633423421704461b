package kafkashore;

import static kafkashore.Fixtures.assertFails;
import static kafkashore.Fixtures.consumer;
import static kafkashore.Fixtures.producer;
import static kafkashore.Fixtures.values;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;

@ExtendWith(ShoreExtension.class)
class ShoreClusterTest {
    private final ShoreCluster shore;

    ShoreClusterTest(ShoreCluster shore) {
        this.shore = shore;
    }

    @BeforeEach
    void createTopic() {
        shore.createTopic("t");
    }

    @ParameterizedTest
    @NullSource
    @ValueSource(strings = {"", "a b", "say \"hi\"\r\n", "C:\\new", "größe=1"})
    void sendKeepsAnyText(String text) {
        shore.send("t", 0, text, text, Map.of("trace id=", "7 8"));
        StoredRecord record = shore.records("t").get(0);
        assertEquals(text, record.key());
        assertEquals(text, record.value());
        assertEquals("7 8", record.header("trace id="));
    }

    @Test
    void recordsAreExactAndComplete() {
        shore.createTopic("large", 2);
        var random = new Random(1);
        var sent = new ArrayList<byte[]>();
        var serializer = new ByteArraySerializer();
        try (var producer = new KafkaProducer<>(shore.clientProperties(), serializer, serializer)) {
            for (int index = 0; index < 200; index++) {
                var value = new byte[50_000];
                random.nextBytes(value);
                sent.add(value);
                var record = new ProducerRecord<byte[], byte[]>("large", index / 100, 1000L + index, null, value);
                record.headers().add("empty", null);
                producer.send(record);
            }
        }
        List<StoredRecord> records = shore.records("large");
        assertArrayEquals(sent.toArray(), records.stream().map(StoredRecord::valueBytes).toArray());
        StoredRecord last = shore.read("large").partition(1).records().get(99);
        assertEquals(99, last.offset());
        assertEquals(1199, last.timestamp());
        assertEquals("empty", last.headers().get(0).name());
        assertNull(last.headers().get(0).valueBytes());
    }

    @Test
    void abortedRecordsAndMarkersAreNotCounted() {
        try (var producer = producer(shore.clientProperties(), Map.of("transactional.id", "shop"))) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("t", "kept"));
            producer.commitTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("t", "aborted"));
            producer.flush();
            producer.abortTransaction();
        }
        assertEquals(List.of("kept"), values(shore.records("t")));
        assertEquals(List.of("kept", "aborted"), values(shore.read("t").uncommitted().records()));

        try (var consumer = consumer(shore, "a/b c")) {
            consumer.subscribe(List.of("t"));
            consumer.poll(Duration.ofSeconds(30));
            assertEquals(1, shore.lag("a/b c"));
            String state = "Its lag is 1 in t-0. Members: 1. It has never committed.";
            assertFails(WaitTimeoutException.class, state, () -> shore.waitUntilConsumed("a/b c", Duration.ZERO));
            consumer.commitSync();
            shore.waitUntilConsumed("a/b c");
        }
    }

    static Stream<Arguments> faults() {
        return Stream.of(
                fault(1, requests -> requests.fail("REQUEST_TIMED_OUT")),
                fault(2, requests -> requests.applyAndFail("REQUEST_TIMED_OUT")),
                fault(1, requests -> requests.delay(Duration.ofMillis(10))),
                fault(1, RuleBuilder::dropRequest),
                fault(2, RuleBuilder::dropResponse),
                fault(1, RuleBuilder::closeConnection),
                fault(2, RuleBuilder::applyAndCloseConnection));
    }

    private static Arguments fault(int storedRecords, Function<RuleBuilder, FaultRule> addRule) {
        return Arguments.of(storedRecords, addRule);
    }

    @ParameterizedTest
    @MethodSource("faults")
    void aRetryDuplicatesOnlyAnExecutedRequest(int storedRecords, Function<RuleBuilder, FaultRule> addRule) {
        FaultRule rule = addRule.apply(shore.requests("Produce").topic("t").partition(0).client("shop").node(1));
        Map<String, Object> configs =
                Map.of("client.id", "shop", "enable.idempotence", false, "request.timeout.ms", 2000);
        try (var producer = producer(shore.clientProperties(), configs)) {
            producer.send(new ProducerRecord<>("t", "a"));
        }
        assertEquals(1, rule.hits());
        assertEquals(storedRecords, shore.records("t").size());
    }

    @Test
    void aRuleHitsOnlyWhatItSelectsUntilItIsClosed() {
        FaultRule twice = shore.requests("Produce").skip(1).times(2).delay(Duration.ofMillis(1));
        FaultRule ofGroup = shore.requests("OffsetCommit").group("g").chance(50).dropRequest();
        FaultRule endless = shore.requests("Produce").topic("u").forever().delay(Duration.ofMillis(1));
        try (var producer = producer(shore.clientProperties(), Map.of())) {
            for (String topic : List.of("t", "t", "t", "t", "u", "u")) {
                producer.send(new ProducerRecord<>(topic, "a"));
                producer.flush();
            }
            endless.close();
            producer.send(new ProducerRecord<>("u", "a"));
        }
        assertEquals(List.of(2L, 0L, 2L), List.of(twice.hits(), ofGroup.hits(), endless.hits()));
    }

    @Test
    void aResetForgetsEverything() {
        FaultRule rule = shore.requests("Produce").dropRequest();
        shore.reset();
        assertFails(ShoreException.class, "There is no topic t.", () -> shore.records("t"));
        assertFails(ShoreException.class, "was reset", rule::hits);
    }

    @Test
    void errorsNameTheProblem() {
        Duration brief = Duration.ofMillis(100);
        var timeout = WaitTimeoutException.class;
        assertFails(timeout, "Waited 0.1 s for 2 records in t. It has 0.", () -> shore.waitForRecords("t", 2, brief));
        assertFails(timeout, "There is no topic x.", () -> shore.waitForRecords("x", 1, brief));
        assertFails(Refusal.class, "t has no partition 1", () -> shore.read("t").partition(1).waitForRecords(1));
        assertFails(Refusal.class, "There is no group g.", () -> shore.lag("g"));
        assertFails(Refusal.class, "exists", () -> shore.createTopic("t"));
        assertFails(Refusal.class, "retention.ms", () -> shore.createTopic("u", 1, 1, Map.of("retention.ms", "x")));
        assertFails(Refusal.class, "NO_SUCH_ERROR", () -> shore.requests("Produce").fail("NO_SUCH_ERROR"));
        assertFails(ShoreException.class, "call ui()", shore::uiUrl);
        assertFails(IllegalArgumentException.class, "no user eve", () -> shore.clientProperties("eve"));
    }

    @Test
    void aFindingIgnoresUnknownFields() {
        String text = """
                {"check": "c", "title": "\\"a\\"\\n\\u00e4\\\\", "client": null, "setting": "", "resolved": true,
                 "later": {"rates": [1.5e3, -2, false, [], {}]}}""";
        Finding finding = Finding.of(Json.parse(text));
        assertEquals("c: \"a\"\nä\\", finding.toString());
        assertEquals(true, finding.resolved());
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "{", "[1 2]", "{\"a\" 1}", "\"a", "<html>", "1 1", "\"\\u12\""})
    void malformedJsonIsAnError(String text) {
        assertFails(ShoreException.class, "not JSON", () -> Json.parse(text));
    }

    @Test
    void aPathInTheReadyLineCanHaveSpaces() {
        var fields = ShoreProcess.parseReadyLine("shore ready: a:1,a:2 ca=C:\\Jo Doe\\ca.pem ui=http://a/?token=1");
        assertEquals(Map.of("bootstrap", "a:1,a:2", "ca", "C:\\Jo Doe\\ca.pem", "ui", "http://a/?token=1"), fields);
    }
}
