import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.utils.Exit;

/**
 * `Shell SESSION BROKER LOGS LAG [CONTROL]` runs the commands of a session (see README.md) in one JVM, and prints the
 * session with their output. It waits `LAG` milliseconds after each command. With several brokers, the socket `CONTROL`
 * kills and starts them, and waits until they all know what a command has changed.
 */
public class Shell {
    /**
     * The class of a tool, and the option for the broker's address, which comes before or after the other arguments.
     */
    record Tool(String main, Position position, String option) {}

    enum Position { BEFORE, AFTER, NOWHERE }

    static final Map<String, Tool> TOOLS = new HashMap<>();
    /** Tools that call `System.exit` or print in a shutdown hook. They need their own JVM. */
    static final Set<String> OWN_PROCESS = Set.of("kafka-verifiable-producer", "kafka-verifiable-consumer", "kafka-replica-verification");
    /** Tools that never end, and the output after which they are killed. */
    static final Map<String, String> STOPPED_AT = Map.of("kafka-replica-verification", "max lag is");

    static void tool(String name, String main, Position position, String option) {
        TOOLS.put(name, new Tool(main, position, option));
    }

    static {
        var tools = "org.apache.kafka.tools.";
        var server = "--bootstrap-server";
        tool("kafka-acls", tools + "AclCommand", Position.AFTER, server);
        tool("kafka-broker-api-versions", tools + "BrokerApiVersionsCommand", Position.AFTER, server);
        tool("kafka-client-compatibility", tools + "ClientCompatibilityTest", Position.AFTER, server);
        tool("kafka-client-metrics", tools + "ClientMetricsCommand", Position.AFTER, server);
        tool("kafka-cluster", tools + "ClusterTool", Position.AFTER, server);
        tool("kafka-configs", "kafka.admin.ConfigCommand", Position.AFTER, server);
        tool("kafka-console-consumer", tools + "consumer.ConsoleConsumer", Position.AFTER, server);
        tool("kafka-console-producer", tools + "ConsoleProducer", Position.AFTER, server);
        tool("kafka-console-share-consumer", tools + "consumer.ConsoleShareConsumer", Position.AFTER, server);
        tool("kafka-streams-application-reset", tools + "StreamsResetter", Position.AFTER, server);
        tool("kafka-share-groups", tools + "consumer.group.ShareGroupCommand", Position.AFTER, server);
        tool("kafka-consumer-groups", tools + "consumer.group.ConsumerGroupCommand", Position.AFTER, server);
        tool("kafka-consumer-perf-test", tools + "ConsumerPerformance", Position.AFTER, server);
        tool("kafka-delegation-tokens", tools + "DelegationTokenCommand", Position.AFTER, server);
        tool("kafka-delete-records", tools + "DeleteRecordsCommand", Position.AFTER, server);
        tool("kafka-dump-log", tools + "DumpLogSegments", Position.NOWHERE, "");
        tool("kafka-e2e-latency", tools + "EndToEndLatency", Position.AFTER, server);
        tool("kafka-features", tools + "FeatureCommand", Position.BEFORE, server);
        tool("kafka-get-offsets", tools + "GetOffsetShell", Position.AFTER, server);
        tool("kafka-groups", tools + "GroupsCommand", Position.AFTER, server);
        tool("kafka-leader-election", tools + "LeaderElectionCommand", Position.AFTER, server);
        tool("kafka-log-dirs", tools + "LogDirsCommand", Position.AFTER, server);
        tool("kafka-metadata-quorum", tools + "MetadataQuorumCommand", Position.BEFORE, server);
        tool("kafka-producer-perf-test", tools + "ProducerPerformance", Position.AFTER, server);
        tool("kafka-reassign-partitions", tools + "reassign.ReassignPartitionsCommand", Position.AFTER, server);
        tool("kafka-replica-verification", tools + "ReplicaVerificationTool", Position.AFTER, "--broker-list");
        tool("kafka-streams-application-reset", tools + "StreamsResetter", Position.AFTER, server);
        tool("kafka-topics", tools + "TopicCommand", Position.AFTER, server);
        tool("kafka-transactional-copier", tools + "TransactionalMessageCopier", Position.AFTER, "--broker-list");
        tool("kafka-transactions", tools + "TransactionsCommand", Position.BEFORE, server);
        tool("kafka-verifiable-consumer", tools + "VerifiableConsumer", Position.AFTER, server);
        tool("kafka-verifiable-producer", tools + "VerifiableProducer", Position.AFTER, server);
    }

    static final long LIMIT_MS = 60_000;
    static final PrintStream OUT = System.out;
    static String broker, logs, control;
    static long lag;

    public static void main(String[] args) throws Exception {
        broker = args[1];
        logs = args[2];
        lag = Long.parseLong(args[3]);
        control = args.length > 4 ? args[4] : null;
        play(Files.readAllLines(Path.of(args[0]))).forEach(OUT::println);
        OUT.flush();
        // Threads of a tool may still be running.
        Runtime.getRuntime().halt(0);
    }

    /** Runs the commands. Returns the session with the new output instead of the recorded one. */
    static List<String> play(List<String> session) throws Exception {
        var played = new ArrayList<String>();
        for (int at = 0; at < session.size(); ) {
            var line = session.get(at++);
            if (!line.startsWith("|") && !line.startsWith("? ")) played.add(line);
            if (!line.startsWith("$ ")) continue;
            var input = new ArrayList<String>();
            for (; at < session.size() && session.get(at).matches("[<~!] .*"); at++) {
                played.add(session.get(at));
                if (session.get(at).startsWith("< ")) input.add(session.get(at).substring(2));
            }
            var command = line.substring(2);
            if (command.matches("(kill|start) \\d")) control(command);
            else played.addAll(run(command, input));
            Thread.sleep(lag);
            if (control != null) control("settle");
        }
        return played;
    }

    /** Sends a request to the socket `control`, and waits for the response. */
    static void control(String request) throws IOException {
        try (var socket = SocketChannel.open(UnixDomainSocketAddress.of(control))) {
            socket.write(ByteBuffer.wrap(request.getBytes(StandardCharsets.UTF_8)));
            if (socket.read(ByteBuffer.allocate(2)) != 2) throw new IOException(request + " has failed");
        }
    }

    static List<String> run(String command, List<String> input) throws Exception {
        var file = Files.createTempFile("input-", ".txt");
        Files.write(file, input);
        var words = new ArrayList<>(words(command.replace("@input", file.toString()).replace("@logs", logs).replace("@broker", broker)
            .replace("@controller", System.getProperty("controller"))));
        var name = words.remove(0);
        var tool = TOOLS.get(name);
        if (tool == null) throw new IllegalArgumentException("unknown tool " + name);
        if (!command.contains("@broker") && !command.contains("@controller")) {
            switch (tool.position) {
                case BEFORE -> words.addAll(0, List.of(tool.option, broker));
                case AFTER -> words.addAll(List.of(tool.option, broker));
                case NOWHERE -> { }
            }
        }
        var output = OWN_PROCESS.contains(name) ? runInProcess(tool.main, words, STOPPED_AT.get(name)) : runHere(tool.main, words, input);
        Files.delete(file);
        return output;
    }

    /** Splits a command as a shell does. Only single quotes are supported. */
    static List<String> words(String command) {
        var words = new ArrayList<String>();
        var matcher = java.util.regex.Pattern.compile("(?:'[^']*'|[^\\s'])+").matcher(command);
        while (matcher.find()) words.add(matcher.group().replace("'", ""));
        return words;
    }

    /** Thrown instead of ending the process. */
    static class Ended extends Error {}

    static List<String> runHere(String main, List<String> words, List<String> input) throws Exception {
        var bytes = new ByteArrayOutputStream();
        var status = new Integer[1];
        // Drops output after the exit.
        var print = new PrintStream(new FilterOutputStream(bytes) {
            @Override
            public void write(int one) throws IOException {
                if (status[0] == null) super.write(one);
            }
        }, true, StandardCharsets.UTF_8);
        Exit.Procedure end = (code, message) -> {
            if (status[0] == null) {
                status[0] = code;
            }
            throw new Ended();
        };
        var hooks = new ArrayList<Runnable>();
        Exit.setExitProcedure(end);
        Exit.setHaltProcedure(end);
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        var failure = new Throwable[1];
        var thread = new Thread(() -> {
            try {
                Class.forName(main).getMethod("main", String[].class).invoke(null, (Object) words.toArray(String[]::new));
            } catch (InvocationTargetException thrown) {
                if (!(thrown.getCause() instanceof Ended)) failure[0] = thrown.getCause();
            } catch (ReflectiveOperationException impossible) {
                failure[0] = impossible;
            }
        });
        var out = System.out;
        var err = System.err;
        System.setIn(new ByteArrayInputStream((String.join("\n", input) + "\n").getBytes(StandardCharsets.UTF_8)));
        System.setOut(print);
        System.setErr(print);
        try {
            thread.start();
            thread.join(LIMIT_MS);
            hooks.forEach(Runnable::run);
        } finally {
            System.setOut(out);
            System.setErr(err);
        }
        // As the JVM prints uncaught exceptions.
        if (failure[0] != null) print.println("Exception in thread \"main\" " + failure[0]);
        var output = sessionLines(bytes.toString(StandardCharsets.UTF_8));
        if (thread.isAlive()) output.add("? no exit");
        else if (failure[0] != null) output.add("? 1");
        else if (status[0] != null && status[0] != 0) output.add("? " + status[0]);
        return output;
    }

    static List<String> runInProcess(String main, List<String> words, String stoppedAt) throws Exception {
        var command = new ArrayList<>(List.of("java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), main));
        command.addAll(words);
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        var limit = new Timer(true);
        limit.schedule(new TimerTask() {
            @Override
            public void run() {
                process.destroyForcibly();
            }
        }, LIMIT_MS);
        var text = new StringBuilder();
        var stopped = false;
        for (var line : (Iterable<String>) process.inputReader().lines()::iterator) {
            text.append(line).append('\n');
            if (stoppedAt == null || !line.contains(stoppedAt)) continue;
            process.destroyForcibly();
            stopped = true;
            break;
        }
        var status = process.waitFor();
        limit.cancel();
        var output = sessionLines(text.toString());
        if (status != 0 && !stopped) output.add("? " + status);
        return output;
    }

    static List<String> sessionLines(String text) {
        var output = new ArrayList<String>();
        text.lines().forEach(line -> output.add(line.isBlank() ? "|" : "| " + line.stripTrailing()));
        return output;
    }
}
