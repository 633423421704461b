package app;

import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.streams.KafkaStreams;

/** Runs the topology with the configs in streams.properties, until Ctrl+C or an error. */
public final class Main {
    public static void main(String[] args) throws Exception {
        Properties configs = new Properties();
        try (Reader file = Files.newBufferedReader(Path.of("streams.properties"))) {
            configs.load(file);
        }
        KafkaStreams streams = new KafkaStreams(new Pipeline().build(), configs);
        CountDownLatch failed = new CountDownLatch(1);
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.ERROR) {
                failed.countDown();
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
        failed.await();
        System.exit(1);
    }
}
