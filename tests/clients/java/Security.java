import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.serialization.StringSerializer;

/** The security test (see tests/clients/README.md) with Apache Kafka's own client. */
public class Security {
    static final String TLS = System.getenv("TLS");
    static long records = 0;

    public static void main(String[] args) throws Exception {
        for (var mechanism : List.of("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")) {
            var module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
            produce(mechanism, module + " required username=alice password=secret;");
            try {
                produce(mechanism, module + " required username=alice password=wrong;");
                throw new AssertionError(mechanism + " accepts a wrong password");
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof SaslAuthenticationException)) throw error;
            }
        }
        produce("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=alice;");
        System.out.println(records + " mechanisms");
    }

    static void produce(String mechanism, String login) throws Exception {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", System.getenv("BOOTSTRAP"),
            "security.protocol", "SASL_SSL",
            "ssl.truststore.type", "PEM",
            "ssl.truststore.location", TLS + "/ca.pem",
            "ssl.keystore.type", "PEM",
            "ssl.keystore.location", TLS + "/client-alice.pem",
            "sasl.mechanism", mechanism,
            "sasl.jaas.config", "org.apache.kafka.common.security." + login);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            long offset = producer.send(new ProducerRecord<>("secured", "x".repeat(600_000))).get().offset();
            if (offset != records++) throw new AssertionError(mechanism + ": offset " + offset);
        }
    }
}
