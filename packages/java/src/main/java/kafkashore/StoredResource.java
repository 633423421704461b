package kafkashore;

import org.junit.jupiter.api.extension.ExtensionContext;

/** A value that JUnit closes with its store. JUnit 5.12 needs the first interface, and later versions the second. */
@SuppressWarnings("deprecation")
interface StoredResource extends ExtensionContext.Store.CloseableResource, AutoCloseable {
    @Override
    void close();
}
