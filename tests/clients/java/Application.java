import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;

/** Runs a main class of Apache Kafka with a properties file, in a process that can be killed. */
class Application implements AutoCloseable {
    private final Process process;
    private final Path log;

    /** Writes its files to `workDir`, which the caller deletes. */
    Application(Path workDir, String name, Class<?> main, Map<String, ?> settings) throws IOException {
        var properties = new Properties();
        settings.forEach((key, value) -> properties.setProperty(key, value.toString()));
        var file = workDir.resolve(name + ".properties");
        try (var out = Files.newOutputStream(file)) {
            properties.store(out, null);
        }
        log = workDir.resolve(name + ".log");
        var client = System.getenv("CLIENT_HOME");
        process = new ProcessBuilder("java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp", client + "/log/*:" + client + "/lib/*", main.getName(), file.toString())
            .redirectErrorStream(true).redirectOutput(log.toFile()).start();
        // The process must not outlive the test.
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
    }

    /** Like `kill -9`. */
    void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /** Like `kill`. */
    @Override
    public void close() throws InterruptedException {
        process.destroy();
        process.waitFor();
    }

    /** Returns the state and the log of the process, for error messages. */
    String describe() {
        try {
            return (process.isAlive() ? "is running, with this log:\n" : "has ended, with this log:\n") + Files.readString(log);
        } catch (IOException error) {
            return error.toString();
        }
    }
}
