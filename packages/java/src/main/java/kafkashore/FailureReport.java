package kafkashore;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/** The brokers' advice and log. As a suppressed exception, they appear with the failure in every IDE and build tool. */
final class FailureReport extends RuntimeException {
    private static final long serialVersionUID = 1;

    private FailureReport(String text) {
        super(text, null, false, false);
    }

    static boolean hasFailed(ExtensionContext test) {
        return test.getExecutionException().filter(error -> !(error instanceof TestAbortedException)).isPresent();
    }

    /** Adds the report to the test's failure. With {@code -Dshore.ui=true}, it then pauses. */
    static void attach(ExtensionContext test, ShoreCluster cluster) {
        Throwable failure = test.getExecutionException().orElseThrow();
        var sections = new ArrayList<String>();
        for (Finding finding : findAdvice(cluster)) {
            sections.add("kafka-shore advice: " + finding);
        }
        String log = cluster.log();
        if (!log.isEmpty()) {
            sections.add("kafka-shore log:\n" + log);
        }
        if (!sections.isEmpty()) {
            failure.addSuppressed(new FailureReport(String.join("\n\n", sections)));
        }
        if (Boolean.getBoolean(ClusterBuilder.UI_PROPERTY)) {
            // Build tools give a test no standard input, so the pause cannot end with a key.
            System.err.println(failure + "\n\n" + test.getDisplayName() + " has failed. Its cluster is at "
                    + cluster.uiUrl() + "\nStop the tests when you have seen enough.");
            cluster.waitUntilStopped();
        }
    }

    private static List<Finding> findAdvice(ShoreCluster cluster) {
        try {
            return cluster.advice();
        } catch (ShoreException error) {
            // A cluster that has stopped or has ACLs gives no advice. Its log is still useful.
            return List.of();
        }
    }
}
