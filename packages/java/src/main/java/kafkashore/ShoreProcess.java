package kafkashore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;

/** Runs {@code shore serve}, and calls its HTTP port. */
final class ShoreProcess {
    private static final int START_SECONDS = 60;
    private static final int STOP_SECONDS = 20;
    /** The broker gives an action 60 seconds. */
    private static final int CALL_MILLIS = 70_000;
    private static final int MAX_LOG_LINES = 1000;
    private static final String READY = "shore ready: ";
    private static final String HTTP_AUTH = "--http-auth";
    /** An exit code of the program. Its own message suggests a command-line option, which a test does not have. */
    private static final int CANNOT_LISTEN = 3;
    private static final String PORT_PROBLEM = "The cluster cannot listen. Remove its fixed ports to get free ones. If"
            + " a cached Spring context has the port, add @DirtiesContext to that context's tests";

    private final Process child;
    private final Deque<String> logLines = new ArrayDeque<>();
    private final Thread logReader;
    private final Map<String, String> fields;
    private final String httpCredentials;

    ShoreProcess(String program, List<String> options) {
        // The operating system closes the child's standard input when this JVM ends, even if it is killed.
        var command = new ArrayList<>(List.of(program, "serve", "--http", "0", "--stop-at-eof"));
        command.addAll(options);
        try {
            child = new ProcessBuilder(command).start();
        } catch (IOException error) {
            throw new ShoreException(error.getMessage() + ". Set SHORE to the path of a program `shore` that runs on"
                    + " this machine. On Linux, the one in the jar needs glibc.", error);
        }
        logReader = startDaemon("kafka-shore-log", this::readLog);
        fields = parseReadyLine(waitForReadyLine());
        httpCredentials = fields.getOrDefault("http-auth", findCredentials(options));
    }

    String bootstrapServers() {
        return fields.get("bootstrap");
    }

    /** A value of the ready line, or null. */
    String field(String name) {
        return fields.get(name);
    }

    String httpCredentials() {
        return httpCredentials;
    }

    Json get(String path) {
        return call(path, null);
    }

    void post(String path, String body) {
        call(path, body.getBytes(UTF_8));
    }

    String log() {
        synchronized (logLines) {
            return String.join("\n", logLines);
        }
    }

    void clearLog() {
        synchronized (logLines) {
            logLines.clear();
        }
    }

    /** Returns when the ports are free. */
    void stop() {
        try {
            child.getOutputStream().close();
            child.waitFor(STOP_SECONDS, SECONDS);
        } catch (IOException error) {
            throw new ShoreException("Cannot stop the cluster cleanly, so it is killed.", error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        } finally {
            kill();
        }
    }

    void waitUntilStopped() {
        try {
            child.waitFor();
            logReader.join();
        } catch (InterruptedException error) {
            throw ShoreException.interrupted("the end of the cluster", error);
        }
    }

    static String encodeSegment(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    /** Returns the words {@code NAME=VALUE}, and the addresses as {@code bootstrap}. */
    static Map<String, String> parseReadyLine(String line) {
        var fields = new HashMap<String, String>();
        // A value can be a path with spaces, so only a space before the next name ends it.
        String[] words = line.substring(READY.length()).split(" (?=[\\w.-]+=)");
        fields.put("bootstrap", words[0]);
        for (int index = 1; index < words.length; index++) {
            String[] nameAndValue = words[index].split("=", 2);
            fields.put(nameAndValue[0], nameAndValue[1]);
        }
        return fields;
    }

    /** Sends a POST request with the body, or a GET request if it is null. */
    private Json call(String path, byte[] body) {
        if (!child.isAlive()) {
            throw describeEnd("The cluster has stopped");
        }
        try {
            // java.net.http would add its own start-up time, which is longer than that of the cluster.
            var url = URI.create(fields.get("http") + path).toURL();
            var connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
            connection.setReadTimeout(CALL_MILLIS);
            String credentials = Base64.getEncoder().encodeToString(httpCredentials.getBytes(UTF_8));
            connection.setRequestProperty("Authorization", "Basic " + credentials);
            if (body != null) {
                connection.setDoOutput(true);
                // Without streaming, the JDK repeats a failed POST, and the action would run twice.
                connection.setFixedLengthStreamingMode(body.length);
                try (var output = connection.getOutputStream()) {
                    output.write(body);
                }
            }
            return readResponse(connection);
        } catch (IOException error) {
            throw new ShoreException("The cluster did not respond to " + path + ": " + error, error);
        }
    }

    private static Json readResponse(HttpURLConnection connection) throws IOException {
        int status = connection.getResponseCode();
        boolean isSuccess = status == HttpURLConnection.HTTP_OK;
        try (InputStream input = isSuccess ? connection.getInputStream() : connection.getErrorStream()) {
            if (input == null) {
                throw new Refusal(status, "The cluster has responded with the HTTP status " + status + ".");
            }
            Json response = Json.parse(new String(input.readAllBytes(), UTF_8));
            if (!isSuccess) {
                throw new Refusal(status, response.get("error").text());
            }
            return response;
        }
    }

    private String waitForReadyLine() {
        var firstLine = new FutureTask<>(child.inputReader(UTF_8)::readLine);
        startDaemon("kafka-shore-start", firstLine);
        String line;
        try {
            line = firstLine.get(START_SECONDS, SECONDS);
        } catch (InterruptedException error) {
            kill();
            throw ShoreException.interrupted("the start of the cluster", error);
        } catch (ExecutionException | TimeoutException error) {
            kill();
            throw describeEnd("The cluster has not started within " + START_SECONDS + " s");
        }
        if (line == null || !line.startsWith(READY)) {
            stop();
            throw describeEnd(child.exitValue() == CANNOT_LISTEN ? PORT_PROBLEM : "The cluster has not started");
        }
        return line;
    }

    /** The broker would block on a full pipe, so a thread reads its log all the time. */
    private void readLog() {
        try (var reader = child.errorReader(UTF_8)) {
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                addLogLine(line);
            }
        } catch (IOException error) {
            addLogLine("The rest of the log is lost: " + error);
        }
    }

    private void addLogLine(String line) {
        synchronized (logLines) {
            if (logLines.size() == MAX_LOG_LINES) {
                logLines.removeFirst();
            }
            logLines.addLast(line);
        }
    }

    /** Does nothing if the process has ended. */
    private void kill() {
        // Process.destroyForcibly would also close the pipe with the last lines of the log.
        child.toHandle().destroyForcibly();
        child.onExit().join();
    }

    private ShoreException describeEnd(String summary) {
        waitUntilStopped();
        return new ShoreException((summary + " (exit code " + child.exitValue() + "):\n" + log()).strip());
    }

    /** The ready line has the credentials only if they are random. Returns those of the options, or null. */
    private static String findCredentials(List<String> options) {
        String credentials = null;
        for (int index = 0; index < options.size(); index++) {
            String option = options.get(index);
            if (option.equals(HTTP_AUTH)) {
                credentials = options.get(index + 1);
            } else if (option.startsWith(HTTP_AUTH + "=")) {
                credentials = option.substring(HTTP_AUTH.length() + 1);
            }
        }
        return credentials;
    }

    private static Thread startDaemon(String name, Runnable task) {
        var thread = new Thread(task, name);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }
}
