import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** A correct service with the defaults of the Java client, for advice.mjs. It sends and reads RATE records per second. */
public class Defaults {
    public static void main(String[] args) throws Exception {
        var settings = Map.<String, Object>of("bootstrap.servers", System.getenv("BOOTSTRAP"));
        new Thread(() -> consume(settings)).start();
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        long rate = Long.parseLong(System.getenv("RATE"));
        long start = System.currentTimeMillis();
        System.out.println("ready");
        for (long number = 0; ; number++) {
            producer.send(new ProducerRecord<>("orders", "customer-" + number % 40, "two apples"));
            Thread.sleep(Math.max(0, start + number * 1_000 / rate - System.currentTimeMillis()));
        }
    }

    static void consume(Map<String, Object> common) {
        var settings = new HashMap<>(common);
        settings.put("group.id", "billing");
        settings.put("client.rack", System.getenv().getOrDefault("RACK", ""));
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"));
        while (true) consumer.poll(Duration.ofMillis(100));
    }
}
