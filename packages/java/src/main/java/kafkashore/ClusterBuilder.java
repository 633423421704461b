package kafkashore;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** The options of a {@link ShoreCluster}. The default is one broker on a free port, with its data in memory. */
public final class ClusterBuilder {
    /** With {@code -Dshore.ui=true}, each cluster serves the page, and a failed test pauses. */
    static final String UI_PROPERTY = "shore.ui";

    private static final Pattern LISTENER = Pattern.compile("(\\w+)://[^,]*:(\\d+)");

    private final List<String> options = new ArrayList<>();
    private final Map<String, String> configs = new LinkedHashMap<>();
    private final Map<String, String> passwords = new LinkedHashMap<>();
    private final List<String> certificateNames = new ArrayList<>();
    /** Null means one broker for each port. */
    private Integer brokerCount;
    /** Empty if the user has chosen none. */
    private int[] ports = {};
    private int firstBrokerId = 1;
    private boolean isResettable = true;

    ClusterBuilder() {}

    /** Starts a cluster, and waits until clients can connect. A builder can start several. */
    public ShoreCluster start() {
        var process = new ShoreProcess(ShoreBinary.find(), arguments());
        if (Boolean.getBoolean(UI_PROPERTY)) {
            System.err.println("kafka-shore: the page is at " + process.field("ui"));
        }
        var clientProperties = new ClientProperties(process, Map.copyOf(passwords), List.copyOf(certificateNames));
        return new ShoreCluster(process, clientProperties, isResettable);
    }

    /** The brokers have the ids 1 to {@code count}. */
    public ClusterBuilder brokers(int count) {
        if (count < 1) {
            throw new IllegalArgumentException("A cluster needs at least 1 broker, not " + count + ".");
        }
        brokerCount = count;
        return this;
    }

    /** One port for each broker. 0 picks a free one. */
    public ClusterBuilder ports(int... ports) {
        this.ports = ports.clone();
        return this;
    }

    /** A topic that exists at the start, and after each reset. */
    public ClusterBuilder topic(String name, int partitions) {
        return args("--topic", name + ":" + partitions);
    }

    /** A broker config, as in server.properties. */
    public ClusterBuilder config(String name, Object value) {
        configs.put(name, value.toString());
        return this;
    }

    /** Serves a schema registry with Confluent's API on a free port. */
    public ClusterBuilder schemaRegistry() {
        return schemaRegistry(0);
    }

    public ClusterBuilder schemaRegistry(int port) {
        return args("--schema-registry", String.valueOf(port));
    }

    /** Serves the page, which shows the clients, records and requests, on a free port. */
    public ClusterBuilder ui() {
        return args("--ui", "0");
    }

    /** Encrypts connections with a generated certificate. */
    public ClusterBuilder tls() {
        return args("--tls");
    }

    /** Requires a login with SASL, and creates this user. */
    public ClusterBuilder user(String name, String password) {
        passwords.put(name, password);
        return args("--user", name + ":" + password);
    }

    /** Requires TLS with client certificates, and issues one with the subject {@code CN=name}. */
    public ClusterBuilder clientCertificate(String name) {
        certificateNames.add(name);
        return args("--client-certificate", name);
    }

    /**
     * Denies everything that no ACL allows, except to the first user. The cluster then refuses the methods of
     * {@link ShoreCluster} that would bypass the ACLs, so use Kafka's clients with that user's properties.
     */
    public ClusterBuilder acls() {
        return args("--acls");
    }

    /** Any other options of {@code shore serve}. */
    public ClusterBuilder args(String... args) {
        options.addAll(List.of(args));
        return this;
    }

    ClusterBuilder firstBrokerId(int id) {
        firstBrokerId = id;
        return this;
    }

    ClusterBuilder refuseReset() {
        isResettable = false;
        return this;
    }

    private List<String> arguments() {
        var arguments = new ArrayList<String>();
        // `--port 0` would replace the ports in the config `listeners`.
        if (!configs.containsKey("listeners")) {
            arguments.addAll(List.of("--port", "0"));
        }
        int id = firstBrokerId;
        for (int port : brokerPorts()) {
            arguments.addAll(List.of("--broker", id + ":" + port));
            id++;
        }
        for (var config : configs.entrySet()) {
            arguments.addAll(List.of("--config", config.getKey() + "=" + config.getValue()));
        }
        if (Boolean.getBoolean(UI_PROPERTY)) {
            arguments.addAll(List.of("--ui", "0"));
        }
        arguments.addAll(options);
        return arguments;
    }

    private int[] brokerPorts() {
        int listenerPort = firstListenerPort();
        if (ports.length == 0) {
            var consecutive = new int[brokerCount == null ? 1 : brokerCount];
            Arrays.setAll(consecutive, index -> listenerPort == 0 ? 0 : listenerPort + index);
            return consecutive;
        }
        if (brokerCount != null && brokerCount != ports.length) {
            throw new IllegalArgumentException("The cluster has " + brokerCount + " brokers, but the ports "
                    + Arrays.toString(ports) + ". Give each broker one port; 0 picks a free one.");
        }
        if (listenerPort != 0 && listenerPort != ports[0]) {
            throw new IllegalArgumentException("The first port is " + ports[0] + ", but the config `listeners` has "
                    + listenerPort + ". Remove one of them.");
        }
        return ports;
    }

    /** The port of the first listener for clients in the config {@code listeners}, or else 0. */
    private int firstListenerPort() {
        String controllerNames = configs.getOrDefault("controller.listener.names", "CONTROLLER");
        var controllers = List.of(controllerNames.trim().split("\\s*,\\s*"));
        var listener = LISTENER.matcher(configs.getOrDefault("listeners", ""));
        while (listener.find()) {
            if (!controllers.contains(listener.group(1))) {
                return Integer.parseInt(listener.group(2));
            }
        }
        return 0;
    }
}
