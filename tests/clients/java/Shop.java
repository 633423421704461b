import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** The service of tests/web/live.spec.mjs, with the defaults of the Java client. */
public class Shop {
    static final String SERVERS = System.getenv("BOOTSTRAP");

    public static void main(String[] args) throws Exception {
        var isRunning = new AtomicBoolean(true);
        new Thread(() -> consume(isRunning)).start();
        var settings = Map.<String, Object>of("bootstrap.servers", SERVERS, "client.id", "shop");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            int sent = 0;
            for (var input = new Scanner(System.in); input.hasNextInt(); ) {
                for (int end = sent + input.nextInt(); sent < end; sent++) {
                    producer.send(new ProducerRecord<>("orders", "key-" + sent, "<b>order " + sent + "</b>"));
                }
                producer.flush();
                System.out.println(sent);
            }
        } finally {
            isRunning.set(false);
        }
    }

    static void consume(AtomicBoolean isRunning) {
        var settings = Map.<String, Object>of("bootstrap.servers", SERVERS, "client.id", "biller",
            "group.id", "billing", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (isRunning.get()) consumer.poll(Duration.ofMillis(100));
        }
    }
}
