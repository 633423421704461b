package kafkashore;

/** A fault that hits requests. {@link ShoreCluster#requests(String)} adds one. */
public final class FaultRule implements AutoCloseable {
    private final ShoreProcess process;
    private final String name;

    FaultRule(ShoreProcess process, String name) {
        this.process = process;
        this.name = name;
    }

    /** The number of requests that the rule has hit. */
    public long hits() {
        return requireState().get("hits").number();
    }

    /** Ends the rule. */
    @Override
    public void close() {
        requireState();
        process.post("/actions", "remove-rule name=" + name);
    }

    private Json requireState() {
        for (Json state : process.get("/rules").items()) {
            if (name.equals(state.get("name").text())) {
                return state;
            }
        }
        throw new ShoreException("The cluster was reset after this rule was added. Add the rule again.");
    }
}
