package kafkashore;

import static kafkashore.Fixtures.assertFails;
import static kafkashore.Fixtures.consumer;
import static kafkashore.Fixtures.freePort;
import static kafkashore.Fixtures.producer;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.kafka.test.utils.KafkaTestUtils;

class ShoreBrokerTest {
    private final ShoreBroker broker = new ShoreBroker(1, 1, "t");

    @AfterEach
    void stop() {
        broker.destroy();
    }

    @ParameterizedTest
    @ValueSource(strings = {
        "log.dir=target/kafka log.dirs=target/a,target/b metadata.log.dir=target/c",
        "transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 offsets.topic.replication.factor=1",
        "auto.create.topics.enable=false delete.topic.enable=true group.initial.rebalance.delay.ms=0",
        "share.coordinator.state.topic.replication.factor=1 unstable.api.versions.enable=true",
        "group.coordinator.rebalance.protocols=classic,consumer,share group.share.enable=true",
        "process.roles=broker,controller node.id=7 controller.quorum.voters=7@localhost:1",
        "broker.id=1 zookeeper.session.timeout.ms=6000 log.cleaner.enable=false",
        "listeners=PLAINTEXT://localhost:0",
        "listeners=EXTERNAL://localhost:0,CONTROLLER://localhost:0"
    })
    void usualConfigsDoNotStopTheBroker(String configs) throws Exception {
        start(configs);
        send(Map.of());
    }

    @ParameterizedTest
    @ValueSource(strings = {
        "listeners=PLAINTEXT://localhost:PORT port=PORT",
        "listeners=PLAINTEXT://:PORT advertised.listeners=PLAINTEXT://localhost:PORT",
        "listeners=CONTROLLER://localhost:0,EXTERNAL://localhost:PORT",
        "port=PORT"
    })
    void configsCanFixThePort(String configs) throws Exception {
        String port = String.valueOf(freePort());
        start(configs.replace("PORT", port));
        assertEquals("localhost:" + port, broker.getBrokersAsString());
        send(Map.of());
    }

    @Test
    void portsFixThePort() throws IOException {
        int port = freePort();
        broker.kafkaPorts(port).afterPropertiesSet();
        assertEquals("localhost:" + port, broker.getBrokersAsString());
    }

    @Test
    void aLoginForTheListenerOfTheEmbeddedKafkaIsRequired() throws Exception {
        String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b";
        broker.brokerProperties(Map.of("listener.name.external.plain.sasl.jaas.config", login + " user_a=b;"));
        start("listener.security.protocol.map=EXTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
                + " sasl.enabled.mechanisms=PLAIN sasl.mechanism.inter.broker.protocol=PLAIN");
        send(Map.of("security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.jaas.config", login + ";"));
    }

    @Test
    void aConfigThatCannotWorkStopsTheBroker() {
        assertFails(ShoreException.class, "shop.Policy", () -> start("create.topic.policy.class.name=shop.Policy"));
    }

    @Test
    void aSettingAfterTheStartIsRefused() {
        broker.afterPropertiesSet();
        assertFails(IllegalStateException.class, "has started", () -> broker.brokerProperties(Map.of("a", "b")));
    }

    @Test
    void addedTopicsBecomeEmbeddedTopics() {
        broker.afterPropertiesSet();
        broker.addTopics("a");
        broker.addTopics(new NewTopic("b", 3, (short) 1));
        Map<String, Exception> results = broker.addTopicsWithResults("a", "c");
        assertInstanceOf(TopicExistsException.class, results.get("a").getCause());
        assertNull(results.get("c"));
        assertEquals(Set.of("t", "a", "b", "c"), broker.getTopics());

        assertFails(KafkaException.class, "exists", () -> broker.addTopics("a"));
        var refusal = IllegalArgumentException.class;
        assertFails(refusal, "exists", () -> broker.addTopics(new NewTopic("a", 1, (short) 1)));
        assertFails(refusal, "needs 2 brokers", () -> broker.addTopics(new NewTopic("d", 1, (short) 2)));
    }

    @Test
    void aConsumerBeginsAtTheStartOrAtTheEnd() {
        broker.afterPropertiesSet();
        ShoreCluster shore = broker.cluster();
        shore.send("t", "old");
        try (var fromStart = consumer(shore, "a"); var fromEnd = consumer(shore, "b")) {
            assertFails(IllegalStateException.class, "addTopics", () -> broker.consumeFromEmbeddedTopics(fromEnd, "x"));
            broker.consumeFromAllEmbeddedTopics(fromStart);
            assertEquals("old", KafkaTestUtils.getSingleRecord(fromStart, "t").value());
            broker.consumeFromAnEmbeddedTopic(fromEnd, true, "t");
            shore.send("t", "new");
            assertEquals("new", KafkaTestUtils.getSingleRecord(fromEnd, "t").value());
        }
    }

    private void start(String line) {
        var configs = new HashMap<String, String>();
        for (String config : line.split(" ")) {
            String[] nameAndValue = config.split("=", 2);
            configs.put(nameAndValue[0], nameAndValue[1]);
        }
        broker.brokerProperties(configs).afterPropertiesSet();
    }

    private void send(Map<String, Object> configs) throws Exception {
        try (var producer = producer(Map.of("bootstrap.servers", broker.getBrokersAsString()), configs)) {
            assertEquals(0, producer.send(new ProducerRecord<>("t", "a")).get().offset());
        }
    }
}
