package kafkashore;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Selects requests, and then adds a rule with a fault for them. By default, the rule hits only the next request of its
 * API.
 *
 * <pre>{@code shore.requests("Produce").topic("orders").times(2).fail("NOT_ENOUGH_REPLICAS");}</pre>
 */
public final class RuleBuilder {
    private final ShoreProcess process;
    private final Supplier<String> ruleNames;
    private final Map<String, Object> selection = new LinkedHashMap<>();

    RuleBuilder(ShoreProcess process, String api, Supplier<String> ruleNames) {
        this.process = process;
        this.ruleNames = ruleNames;
        selection.put("api", api);
    }

    /** Responds with an error, such as {@code NOT_ENOUGH_REPLICAS}, and does not execute the request. */
    public FaultRule fail(String error) {
        return addRule("fail-request", Map.of("error", error));
    }

    /** Executes the request, but responds with an error. */
    public FaultRule applyAndFail(String error) {
        return addRule("fail-request", Map.of("error", error, "applied", true));
    }

    /** Holds the request back, and with it the later requests of its connection. */
    public FaultRule delay(Duration delay) {
        return addRule("delay-request", Map.of("delay", delay.toMillis() + "ms"));
    }

    /** Loses the request, so that the client times out. */
    public FaultRule dropRequest() {
        return addRule("drop-request", Map.of());
    }

    /** Executes the request, but loses its response. */
    public FaultRule dropResponse() {
        return addRule("drop-response", Map.of());
    }

    /** Breaks the connection, and does not execute the request. */
    public FaultRule closeConnection() {
        return addRule("close-connection", Map.of());
    }

    /** Executes the request, and then breaks its connection. */
    public FaultRule applyAndCloseConnection() {
        return addRule("close-connection", Map.of("applied", true));
    }

    public RuleBuilder topic(String topic) {
        return select("topic", topic);
    }

    public RuleBuilder partition(int partition) {
        return select("partition", partition);
    }

    public RuleBuilder group(String group) {
        return select("group", group);
    }

    public RuleBuilder client(String clientId) {
        return select("client", clientId);
    }

    public RuleBuilder node(int brokerId) {
        return select("node", brokerId);
    }

    /** Lets this many matching requests pass first. */
    public RuleBuilder skip(int count) {
        return select("skip", count);
    }

    /** Hits each matching request with this probability. Without {@link #times(int)}, the rule then has no limit. */
    public RuleBuilder chance(int percent) {
        return select("chance", percent + "%");
    }

    /** Ends the rule after this many hits. */
    public RuleBuilder times(int count) {
        return select("times", count);
    }

    public RuleBuilder forever() {
        return select("times", "forever");
    }

    private RuleBuilder select(String field, Object value) {
        selection.put(field, value);
        return this;
    }

    private FaultRule addRule(String action, Map<String, ?> fault) {
        String name = ruleNames.get();
        var fields = new ActionFields();
        fields.put("name", name);
        fields.putAll("", selection);
        fields.putAll("", fault);
        process.post("/actions", fields.toLine(action));
        return new FaultRule(process, name);
    }
}
