package kafkashore;

import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.function.UnaryOperator;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.core.io.support.PropertiesLoaderUtils;

/** Turns the attributes of {@link EmbeddedShore} into a broker. */
final class EmbeddedShoreReader {
    private EmbeddedShoreReader() {}

    /** {@code resolver} replaces the placeholders in a text. */
    static ShoreBroker startBroker(EmbeddedShore annotation, UnaryOperator<String> resolver) {
        String[] topics = Arrays.stream(annotation.topics()).map(resolver).toArray(String[]::new);
        var broker = new ShoreBroker(annotation.count(), annotation.partitions(), topics);
        broker.kafkaPorts(annotation.ports());
        broker.adminTimeout(annotation.adminTimeout());
        // Later configs replace earlier ones.
        broker.brokerProperties(Map.of("controlled.shutdown.enable", String.valueOf(annotation.controlledShutdown())));
        if (!annotation.brokerPropertiesLocation().isBlank()) {
            Properties file = loadFile(resolver.apply(annotation.brokerPropertiesLocation()));
            broker.brokerProperties(toMap(file, resolver));
        }
        for (String line : annotation.brokerProperties()) {
            broker.brokerProperties(toMap(parse(resolver.apply(line)), UnaryOperator.identity()));
        }
        if (!annotation.bootstrapServersProperty().isBlank()) {
            broker.brokerListProperty(annotation.bootstrapServersProperty());
        }
        broker.afterPropertiesSet();
        return broker;
    }

    private static Properties loadFile(String location) {
        try {
            return PropertiesLoaderUtils.loadProperties(new DefaultResourceLoader().getResource(location));
        } catch (IOException error) {
            throw new IllegalStateException(
                    "Cannot read " + location + "; correct the brokerPropertiesLocation of @EmbeddedShore.", error);
        }
    }

    private static Properties parse(String line) {
        try {
            var properties = new Properties();
            properties.load(new StringReader(line));
            return properties;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static Map<String, String> toMap(Properties properties, UnaryOperator<String> resolver) {
        var map = new HashMap<String, String>();
        for (String name : properties.stringPropertyNames()) {
            map.put(name, resolver.apply(properties.getProperty(name)));
        }
        return map;
    }
}
