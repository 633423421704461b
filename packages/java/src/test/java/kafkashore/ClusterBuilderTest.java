package kafkashore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kafkashore.Fixtures.assertContains;
import static kafkashore.Fixtures.assertFails;
import static kafkashore.Fixtures.freePort;
import static kafkashore.Fixtures.producer;
import static kafkashore.Fixtures.values;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.junit.jupiter.api.Test;

class ClusterBuilderTest {
    @Test
    void aRecordSurvivesTheLossOfABroker() {
        try (var shore = ShoreCluster.builder().brokers(3).config("min.insync.replicas", 2).topic("t", 3).start()) {
            assertEquals(3, shore.bootstrapServers().split(",").length);
            shore.send("t", "a");
            shore.act("stop-node node=3");
            assertEquals(List.of("a"), values(shore.waitForRecords("t", 1)));
            shore.reset();
            assertEquals(List.of(), shore.records("t"));
        }
    }

    @Test
    void aFixedPortIsTakenUntilTheClusterIsClosed() throws IOException {
        int port = freePort();
        ClusterBuilder builder = ShoreCluster.builder().ports(0, port);
        ShoreCluster first = builder.start();
        assertEquals("localhost:" + port, first.bootstrapServers().split(",")[1]);
        assertFails(ShoreException.class, "Remove its fixed ports", builder::start);
        first.close();
        assertFails(ShoreException.class, "The cluster has stopped (exit code 0)", first::advice);
        builder.start().close();
    }

    @Test
    void invalidOptionsNameTheProblem() {
        ClusterBuilder invalid = ShoreCluster.builder().config("num.partitions", "many");
        assertFails(ShoreException.class, "num.partitions", invalid::start);
        assertFails(IllegalArgumentException.class, "one port", ShoreCluster.builder().brokers(2).ports(1)::start);
        ClusterBuilder conflicting = ShoreCluster.builder().ports(1).config("listeners", "PLAINTEXT://:2");
        assertFails(IllegalArgumentException.class, "Remove one of them", conflicting::start);
    }

    @Test
    void theRegistryAndThePageAreServed() throws IOException {
        var builder = ShoreCluster.builder().schemaRegistry().ui().user("alice", "a").args("--http-auth", "me:pw");
        try (var shore = builder.start()) {
            assertEquals("[]", download(shore.schemaRegistryUrl() + "/subjects", shore.httpCredentials()));
            assertContains("<title>kafka-shore", download(shore.uiUrl(), ""));
            assertEquals(List.of(), shore.advice());
        }
    }

    @Test
    void usersAndTlsSurviveAReset() throws Exception {
        try (var shore = ShoreCluster.builder().tls().user("alice", "a").user("bob", "b \"\\").start()) {
            shore.reset();
            assertEquals("SASL_SSL", shore.clientProperties().get("security.protocol"));
            send(shore.clientProperties("bob"));
            assertEquals(List.of("a"), values(shore.records("t")));
        }
    }

    @Test
    void aclsApplyToUsers() throws Exception {
        assertNeedsAcl(ShoreCluster.builder().user("alice", "a").user("bob", "b"), "User:bob");
    }

    @Test
    void aclsApplyToClientCertificates() throws Exception {
        assertNeedsAcl(ShoreCluster.builder().clientCertificate("alice").clientCertificate("bob"), "User:CN=bob");
    }

    private static void assertNeedsAcl(ClusterBuilder builder, String principal) throws Exception {
        try (var shore = builder.acls().topic("t", 1).start(); var admin = Admin.create(shore.clientProperties())) {
            var denial = assertThrows(ExecutionException.class, () -> send(shore.clientProperties("bob")));
            assertInstanceOf(AuthorizationException.class, denial.getCause());
            Wait.until("the denial in the log", Duration.ofSeconds(30), () -> requireInLog(shore, principal));

            var topic = new ResourcePattern(ResourceType.TOPIC, "t", PatternType.LITERAL);
            var entry = new AccessControlEntry(principal, "*", AclOperation.WRITE, AclPermissionType.ALLOW);
            admin.createAcls(List.of(new AclBinding(topic, entry))).all().get();
            send(shore.clientProperties("bob"));
        }
    }

    private static String requireInLog(ShoreCluster shore, String text) {
        if (!shore.log().contains(text)) {
            throw new Wait.NotYet(shore.log());
        }
        return text;
    }

    private static void send(Map<String, Object> connection) throws Exception {
        try (var producer = producer(connection, Map.of("enable.idempotence", false))) {
            producer.send(new ProducerRecord<>("t", "a")).get();
        }
    }

    private static String download(String url, String credentials) throws IOException {
        var connection = URI.create(url).toURL().openConnection();
        String encoded = Base64.getEncoder().encodeToString(credentials.getBytes(UTF_8));
        connection.setRequestProperty("Authorization", "Basic " + encoded);
        try (var input = connection.getInputStream()) {
            return new String(input.readAllBytes(), UTF_8);
        }
    }
}
