package kafkashore;

import static kafkashore.Fixtures.assertContains;
import static kafkashore.Fixtures.assertFails;
import static kafkashore.Fixtures.assertPassed;
import static kafkashore.Fixtures.firstFailure;
import static kafkashore.Fixtures.isListening;
import static kafkashore.Fixtures.runTests;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.env.Environment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Most tests run the test classes below them. The samples of the guide test the annotation with Spring Boot. */
class EmbeddedShoreTest {
    @Configuration
    static class Empty {}

    @Test
    void theAttributesAndDefaultsAreThoseOfEmbeddedKafka() {
        Map<String, String> expected = attributesOf(EmbeddedKafka.class);
        // Only Boot 3 has these.
        expected.keySet().removeAll(Set.of("kraft", "zookeeperPort", "zkConnectionTimeout", "zkSessionTimeout"));
        assertEquals(expected, attributesOf(EmbeddedShore.class));
    }

    @Test
    void aContextGetsTheBeansAndProperties() {
        assertPassed(3, runTests(Map.of(), WithContext.class));
    }

    @SpringJUnitConfig(Empty.class)
    @TestPropertySource(properties = {"orders.topic=orders", "retention.hours=7", "file=broker.properties"})
    @EmbeddedShore(
            value = 2,
            topics = "${orders.topic}",
            partitions = 3,
            controlledShutdown = true,
            bootstrapServersProperty = "shop.servers",
            brokerPropertiesLocation = "classpath:${file}",
            brokerProperties = {"message.max.bytes=${limit:2000}", ""})
    static class WithContext {
        @Autowired
        @Qualifier("embeddedKafka")
        EmbeddedKafkaBroker broker;

        @Autowired
        ShoreCluster shore;

        @Test
        void hasItsAttributes(@Value("${shop.servers}") String servers) throws Exception {
            assertEquals(broker.getBrokersAsString(), servers);
            assertEquals(servers, System.getProperty("spring.embedded.kafka.brokers"));
            assertEquals(Set.of("orders"), broker.getTopics());
            try (var admin = Admin.create(shore.clientProperties())) {
                var topics = admin.describeTopics(List.of("orders")).allTopicNames().get();
                var partitions = topics.get("orders").partitions();
                assertEquals(3, partitions.size());
                assertEquals(2, partitions.get(0).replicas().size());
                var firstBroker = new ConfigResource(ConfigResource.Type.BROKER, "0");
                Config configs = admin.describeConfigs(List.of(firstBroker)).all().get().get(firstBroker);
                assertEquals("7", configs.get("log.retention.hours").value());
                assertEquals("2000", configs.get("message.max.bytes").value());
                assertEquals("3", configs.get("num.partitions").value());
                assertEquals("0", configs.get("group.share.assignment.interval.ms").value());
                assertEquals("true", configs.get("controlled.shutdown.enable").value());
            }
        }

        @Test
        void refusesAReset() {
            assertFails(ShoreException.class, "@DirtiesContext", shore::reset);
        }

        @Nested
        class Inner {
            @Test
            void sharesTheBroker(@Autowired EmbeddedKafkaBroker own) {
                assertSame(broker, own);
            }
        }
    }

    @Test
    void equalAnnotationsShareACachedContextWhichKeepsItsAddresses() {
        for (Class<?> testClass : List.of(Cached.class, Different.class, Equal.class)) {
            assertPassed(1, runTests(Map.of(), testClass));
        }
        assertNotSame(Cached.BROKERS.get(0), Cached.BROKERS.get(1));
        assertSame(Cached.BROKERS.get(0), Cached.BROKERS.get(2));
    }

    @SpringJUnitConfig(Empty.class)
    @EmbeddedShore(topics = "a")
    static class Cached {
        static final List<EmbeddedKafkaBroker> BROKERS = new ArrayList<>();

        @Test
        void hasItsOwnAddresses(@Autowired EmbeddedKafkaBroker broker, @Autowired Environment environment) {
            BROKERS.add(broker);
            assertEquals(broker.getBrokersAsString(), environment.getProperty("spring.kafka.bootstrap-servers"));
            assertEquals(broker.getBrokersAsString(), environment.getProperty("spring.embedded.kafka.brokers"));
        }
    }

    @EmbeddedShore(topics = "b")
    static class Different extends Cached {}

    @EmbeddedShore(topics = "a")
    static class Equal extends Cached {}

    @Test
    void theClusterEndsWithItsContextButAfterTheOtherBeans() {
        assertPassed(1, runTests(Map.of(), Dirty.class));
        assertTrue(Dirty.wasListeningAtShutdown);
        assertFalse(isListening(Dirty.address));
    }

    @SpringJUnitConfig
    @DirtiesContext
    @EmbeddedShore
    static class Dirty {
        static String address;
        static boolean wasListeningAtShutdown;

        @Configuration
        static class Client {
            @Bean
            DisposableBean client() {
                return () -> wasListeningAtShutdown = isListening(address);
            }
        }

        @Test
        void remembersTheAddress(@Value("${spring.embedded.kafka.brokers}") String brokers) {
            address = brokers;
        }
    }

    @Test
    void theClusterEndsIfItsContextFailsToStart() {
        assertEquals("on purpose", rootMessage(firstFailure(Map.of(), Broken.class)));
        assertFalse(isListening(System.getProperty("broken.servers")));
    }

    @SpringJUnitConfig
    @EmbeddedShore(bootstrapServersProperty = "broken.servers")
    static class Broken {
        @Configuration
        static class Failing {
            @Bean
            String failing() {
                throw new IllegalStateException("on purpose");
            }
        }

        @Test
        void neverRuns() {}
    }

    @Test
    void theReportOfAFailureInAContextHasTheAdvice() {
        Throwable failure = firstFailure(Map.of(), Duplicates.class);
        assertContains("duplicates-from-retries", failure.getSuppressed()[0].getMessage());
    }

    @SpringJUnitConfig(Empty.class)
    @EmbeddedShore
    static class Duplicates {
        @Test
        void fails(@Autowired ShoreCluster shore) {
            new ShoreExtensionTest.Duplicates().fails(shore);
        }
    }

    @Test
    void anInheritedEmbeddedKafkaIsRefused() {
        assertContains("Remove one of them", rootMessage(firstFailure(Map.of(), Both.class)));
    }

    @EmbeddedKafka
    abstract static class Unchanged extends Cached {}

    static class Both extends Unchanged {}

    @Test
    void withoutAContextTheBrokerIsAParameterAndEndsWithItsClass() {
        assertPassed(3, runTests(Map.of(), WithoutContext.class));
        assertFalse(isListening(System.getProperty("plain.servers")));
    }

    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    @EmbeddedShore(topics = "a", bootstrapServersProperty = "plain.servers")
    static class WithoutContext {
        final EmbeddedKafkaBroker broker;

        WithoutContext(EmbeddedKafkaBroker broker) {
            this.broker = broker;
        }

        @Test
        void getsTheCluster(ShoreCluster shore) {
            assertEquals(broker.getBrokersAsString(), shore.bootstrapServers());
            assertEquals(shore.bootstrapServers(), System.getProperty("plain.servers"));
        }

        @Nested
        class Inner {
            @Test
            void sharesTheBroker(EmbeddedKafkaBroker own) {
                assertSame(broker, own);
            }
        }

        @Nested
        @EmbeddedShore(topics = "b")
        class Annotated {
            @Test
            void hasItsOwnBroker(EmbeddedKafkaBroker own) {
                assertEquals(Set.of("b"), own.getTopics());
            }
        }
    }

    private static Map<String, String> attributesOf(Class<?> annotation) {
        var attributes = new TreeMap<String, String>();
        for (Method method : annotation.getDeclaredMethods()) {
            String value = Arrays.deepToString(new Object[] {method.getDefaultValue()});
            attributes.put(method.getName(), method.getReturnType() + " " + value);
        }
        return attributes;
    }

    private static String rootMessage(Throwable failure) {
        return NestedExceptionUtils.getMostSpecificCause(failure).getMessage();
    }
}
