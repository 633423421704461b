package shop;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.*;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.ContainerProperties.AckMode;
import org.springframework.kafka.support.Acknowledgment;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.stereotype.Component;

/**
 * A service as teams write it: 20 topics, retry and dead-letter topics, transactions and a Streams topology, all with
 * the names that Spring and Streams choose. It places RATE orders per second, and every 25th becomes a dead letter.
 * FAULTS lists the mistakes that it makes: stuck, uncommitted, slow and mistyped.
 */
@SpringBootApplication
@EnableKafkaStreams
public class Shop {
    static final String ORDERS = "shop.orders.created";
    static final String PAYMENTS = "shop.payments.completed";
    static final String RESERVATIONS = "shop.inventory.reserved";
    static final String SHIPMENTS = "shop.shipments.requested";
    static final String EMAILS = "shop.notifications.email";
    static final String CUSTOMERS = "shop.customers";
    static final String REVENUE = "shop.analytics.orders-by-item";
    static final String AUDIT = "audit";

    static final List<String> FAULTS = List.of(System.getenv().getOrDefault("FAULTS", "").split(","));
    static final int RATE = Integer.parseInt(System.getenv().getOrDefault("RATE", "2"));

    public static void main(String[] args) {
        var application = new SpringApplication(Shop.class);
        application.setDefaultProperties(Map.of(
            "spring.application.name", "shop-service",
            "spring.kafka.bootstrap-servers", System.getenv("BOOTSTRAP"),
            "spring.kafka.consumer.auto-offset-reset", "earliest",
            "spring.kafka.consumer.isolation-level", "read_committed",
            "spring.kafka.producer.transaction-id-prefix", "shop-service-tx-",
            "spring.kafka.streams.application-id", "order-analytics",
            "spring.kafka.streams.properties.num.stream.threads", 2,
            "spring.kafka.streams.state-dir", System.getenv("STATE"),
            "logging.level.root", "off"));
        application.run(args);
    }

    @Bean
    KafkaAdmin.NewTopics topics() {
        var names = Stream.of(ORDERS, PAYMENTS, RESERVATIONS, SHIPMENTS, EMAILS, CUSTOMERS, REVENUE, AUDIT);
        var topics = names.map(name -> TopicBuilder.name(name).partitions(3).build());
        return new KafkaAdmin.NewTopics(topics.toArray(NewTopic[]::new));
    }

    @Bean
    KStream<String, String> analytics(StreamsBuilder builder) {
        var orders = builder.stream(ORDERS, Consumed.with(Serdes.String(), Serdes.String()));
        var strings = Grouped.with(Serdes.String(), Serdes.String());
        var byItem = orders.groupBy((customer, order) -> order.split("\"")[5], strings);
        byItem.count().toStream().to(REVENUE, Produced.with(Serdes.String(), Serdes.Long()));
        orders.groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1))).count();
        orders.groupByKey().count(Materialized.as("orders-per-customer"));
        return orders;
    }

    /** Stands for the requests of a web shop. They need no transaction, so they have their own producer. */
    @Bean
    ApplicationRunner checkout() {
        var settings = Map.<String, Object>of("bootstrap.servers", System.getenv("BOOTSTRAP"));
        var factory = new DefaultKafkaProducerFactory<>(settings, new StringSerializer(), new StringSerializer());
        var kafka = new KafkaTemplate<>(factory);
        var items = List.of("tea", "mug", "lamp", "desk", "chair");
        return arguments -> new Thread(() -> {
            System.out.println("ready");
            long start = System.nanoTime();
            for (long id = 1; ; id++) {
                var customer = "customer-" + id % 40;
                var order = "{\"id\":%d,\"item\":\"%s\",\"quantity\":%d}";
                kafka.send(ORDERS, customer, order.formatted(id, items.get((int) id % 5), id % 25 == 3 ? -1 : 2));
                // The listener of this topic reads four bytes as an integer.
                kafka.send(RESERVATIONS, customer, FAULTS.contains("stuck") && id == 52 ? "two" : "\0\0\0\2");
                kafka.send(FAULTS.contains("mistyped") && id % 2 == 0 ? "audti" : AUDIT, customer, "placed " + id);
                if (id <= 40) kafka.send(CUSTOMERS, customer, "{\"country\":\"DE\"}");
                sleep((start + id * 1_000_000_000L / RATE - System.nanoTime()) / 1_000_000);
            }
        }).start();
    }

    static void sleep(long millis) {
        try {
            Thread.sleep(Math.max(millis, 0));
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    @Component
    static class Listeners {
        final KafkaTemplate<String, String> kafka;

        Listeners(KafkaTemplate<String, String> kafka) {
            this.kafka = kafka;
        }

        @RetryableTopic(attempts = "4", backOff = @BackOff(delay = 1000, multiplier = 2))
        @KafkaListener(topics = ORDERS, groupId = "billing", concurrency = "3")
        void bill(ConsumerRecord<String, String> order) {
            if (order.value().contains("-1")) throw new IllegalArgumentException("The quantity must be positive");
            kafka.send(PAYMENTS, order.key(), order.value());
        }

        @RetryableTopic
        @KafkaListener(topics = PAYMENTS, groupId = "shipping", concurrency = "2")
        void ship(ConsumerRecord<String, String> payment) {
            kafka.send(SHIPMENTS, payment.key(), payment.value());
            kafka.send(EMAILS, payment.key(), "Your order is on its way");
        }

        @RetryableTopic
        @KafkaListener(topics = EMAILS, groupId = "notifications")
        void email(String text) {}

        @KafkaListener(topics = RESERVATIONS, groupId = "inventory", containerFactory = "plain",
            properties = "value.deserializer=org.apache.kafka.common.serialization.IntegerDeserializer")
        void reserve(Integer quantity) {}

        @KafkaListener(topics = SHIPMENTS, groupId = "warehouse", containerFactory = "plain",
            properties = "max.poll.records=5")
        void pack(String shipment) {
            if (FAULTS.contains("slow")) sleep(2_000 / RATE);
        }

        @KafkaListener(topics = AUDIT, groupId = "audit-archive", containerFactory = "manual")
        void archive(String entry, Acknowledgment acknowledgment) {
            if (!FAULTS.contains("uncommitted")) acknowledgment.acknowledge();
        }
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<Object, Object> plain(ConsumerFactory<Object, Object> consumers) {
        return withoutTransactions(consumers, AckMode.BATCH);
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<Object, Object> manual(ConsumerFactory<Object, Object> consumers) {
        return withoutTransactions(consumers, AckMode.MANUAL);
    }

    static ConcurrentKafkaListenerContainerFactory<Object, Object> withoutTransactions(
            ConsumerFactory<Object, Object> consumers, AckMode ackMode) {
        var factory = new ConcurrentKafkaListenerContainerFactory<Object, Object>();
        factory.setConsumerFactory(consumers);
        factory.getContainerProperties().setAckMode(ackMode);
        return factory;
    }

    /** Retry topics need it for their back-off. */
    @Bean
    TaskScheduler scheduler() {
        return new ThreadPoolTaskScheduler();
    }
}
