package kafkashore;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.core.annotation.AliasFor;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.aot.DisabledInAotMode;

/**
 * Replaces Spring's {@code @EmbeddedKafka}, and has the same attributes. It needs {@code spring-kafka-test}.
 *
 * <p>In a Spring test, the cluster lives as long as the cached application context, which has the beans
 * {@link EmbeddedKafkaBroker} and {@link ShoreCluster}. Otherwise it lives as long as the test class, whose methods and
 * constructor get both as parameters. It is never reset.
 *
 * <p>Placeholders such as <code>${orders.topic}</code> need an application context. They work in {@link #topics()},
 * {@link #brokerProperties()}, {@link #brokerPropertiesLocation()} and the values of that file.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@DisabledInAotMode
@ExtendWith(EmbeddedShoreExtension.class)
public @interface EmbeddedShore {
    @AliasFor("count")
    int value() default 1;

    /** The number of brokers. Their ids begin at 0, as those of the embedded Kafka do. */
    @AliasFor("value")
    int count() default 1;

    /** Topics that exist at the start. */
    String[] topics() default {};

    /** The number of partitions of {@link #topics()}, and the default of {@code num.partitions}. */
    int partitions() default 2;

    /** One port for each broker. 0 picks a free one, and a single 0 does so for all brokers. */
    int[] ports() default {0};

    /** Broker configs as {@code name=value}. Those for directories are ignored, because the data is in memory. */
    String[] brokerProperties() default {};

    /** A properties file with broker configs, such as {@code classpath:broker.properties}. The attribute above wins. */
    String brokerPropertiesLocation() default "";

    /** A property that gets the addresses of the brokers, in addition to {@code spring.embedded.kafka.brokers}. */
    String bootstrapServersProperty() default ShoreBroker.BOOT_PROPERTY;

    /** The default of the broker config {@code controlled.shutdown.enable}. */
    boolean controlledShutdown() default false;

    /** How many seconds {@link EmbeddedKafkaBroker#addTopics(String...)} may take. */
    int adminTimeout() default EmbeddedKafkaBroker.DEFAULT_ADMIN_TIMEOUT;
}
