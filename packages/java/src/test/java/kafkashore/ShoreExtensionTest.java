package kafkashore;

import static kafkashore.Fixtures.assertContains;
import static kafkashore.Fixtures.assertPassed;
import static kafkashore.Fixtures.firstFailure;
import static kafkashore.Fixtures.producer;
import static kafkashore.Fixtures.runTests;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Each test runs the test classes below it. */
class ShoreExtensionTest {
    private static final Map<String, String> PARALLEL_TESTS = parallel("mode.default");
    private static final Map<String, String> PARALLEL_CLASSES = parallel("mode.classes.default");

    @Test
    void aClassAndItsNestedClassesShareAClusterThatIsResetForEachTest() {
        assertPassed(4, runTests(Map.of(), Outer.class));
        assertFalse(Fixtures.isListening(Outer.cluster.bootstrapServers()));
    }

    @ExtendWith(ShoreExtension.class)
    static class Outer {
        static ShoreCluster cluster;

        @BeforeAll
        static void remember(ShoreCluster shore) {
            cluster = shore;
        }

        @RepeatedTest(2)
        void createsATopic(ShoreCluster shore) {
            assertSame(cluster, shore);
            shore.createTopic("t");
        }

        @Nested
        class Inner {
            @RepeatedTest(2)
            void createsItAgain(ShoreCluster shore) {
                createsATopic(shore);
            }
        }
    }

    @Test
    void parallelTestsThatWouldResetEachOtherAreRefused() {
        assertContains("@Execution(SAME_THREAD)", firstFailure(PARALLEL_TESTS, Outer.class).getMessage());
        assertPassed(4, runTests(PARALLEL_TESTS, OneAtATime.class));
    }

    @Execution(ExecutionMode.SAME_THREAD)
    static class OneAtATime extends Outer {}

    @Test
    void parallelClassesHaveTheirOwnClustersAlsoWithAnInheritedField() {
        assertPassed(2, runTests(PARALLEL_CLASSES, First.class, Second.class));
    }

    abstract static class Base {
        @RegisterExtension
        static final ShoreExtension SHORE = ShoreExtension.of(ShoreCluster.builder().topic("t", 1));
        static final CyclicBarrier BOTH_HAVE_SENT = new CyclicBarrier(2);

        @Test
        void seesOnlyItsRecord(ShoreCluster shore) throws Exception {
            shore.send("t", "a");
            BOTH_HAVE_SENT.await(30, TimeUnit.SECONDS);
            assertEquals(1, shore.records("t").size());
        }
    }

    static class First extends Base {}

    static class Second extends Base {}

    @Test
    void withoutAResetParallelTestsShareTheirRecords() {
        assertPassed(2, runTests(PARALLEL_TESTS, Sharing.class));
    }

    static class Sharing {
        @RegisterExtension
        static final ShoreExtension SHORE = ShoreExtension.of(ShoreCluster.builder().topic("t", 1)).withoutReset();

        @RepeatedTest(2)
        void seesBothRecords(ShoreCluster shore) {
            shore.send("t", "a");
            shore.waitForRecords("t", 2);
        }
    }

    @Test
    void aResetUnderASpringContextIsRefused() {
        assertContains("Use @EmbeddedShore", firstFailure(Map.of(), WithSpring.class).getMessage());
    }

    @SpringJUnitConfig
    static class WithSpring extends Outer {
        @Configuration
        static class Empty {}
    }

    @Test
    void aRefusedResetNamesTheWayOut() {
        assertContains("withoutReset()", firstFailure(Map.of(), WithAcls.class).getMessage());
    }

    static class WithAcls {
        @RegisterExtension
        static final ShoreExtension SHORE = ShoreExtension.of(ShoreCluster.builder().user("a", "b").acls());

        @Test
        void neverRuns() {}
    }

    @Test
    void theReportOfAFailureHasTheAdvice() {
        String report = firstFailure(Map.of(), Duplicates.class).getSuppressed()[0].getMessage();
        assertContains("kafka-shore advice: duplicates-from-retries: ", report);
        assertContains("enable.idempotence", report);
    }

    @ExtendWith(ShoreExtension.class)
    static class Duplicates {
        @Test
        void fails(ShoreCluster shore) {
            shore.requests("Produce").applyAndFail("REQUEST_TIMED_OUT");
            try (var producer = producer(shore.clientProperties(), Map.of("enable.idempotence", false))) {
                producer.send(new ProducerRecord<>("t", "a"));
            }
            assertEquals(1, shore.records("t").size());
        }
    }

    @Test
    void withThePageAFailedTestPausesUntilItsClusterEnds() throws Exception {
        System.setProperty("shore.ui", "true");
        try {
            var failure = CompletableFuture.supplyAsync(() -> firstFailure(Map.of(), Paused.class));
            ShoreCluster shore = Paused.CLUSTER.get(60, TimeUnit.SECONDS);
            assertThrows(TimeoutException.class, () -> failure.get(1, TimeUnit.SECONDS));
            assertContains("token=", shore.uiUrl());
            shore.close();
            assertEquals("on purpose", failure.get(60, TimeUnit.SECONDS).getMessage());
        } finally {
            System.clearProperty("shore.ui");
        }
    }

    @ExtendWith(ShoreExtension.class)
    static class Paused {
        static final CompletableFuture<ShoreCluster> CLUSTER = new CompletableFuture<>();

        @Test
        void fails(ShoreCluster shore) {
            CLUSTER.complete(shore);
            fail("on purpose");
        }
    }

    private static Map<String, String> parallel(String modeParameter) {
        String prefix = "junit.jupiter.execution.parallel.";
        return Map.of(
                prefix + "enabled", "true",
                prefix + modeParameter, "concurrent",
                prefix + "config.strategy", "fixed",
                prefix + "config.fixed.parallelism", "4");
    }
}
