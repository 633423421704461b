package kafkashore;

import static java.net.HttpURLConnection.HTTP_NOT_FOUND;
import static java.net.HttpURLConnection.HTTP_UNAVAILABLE;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Set;
import java.util.function.Supplier;

/** Repeats a check until it returns. */
final class Wait {
    static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);
    private static final long POLL_MILLIS = 20;

    private Wait() {}

    /** Waits while the check throws {@link NotYet}, or its topic or group is missing or unavailable. */
    static <T> T until(String goal, Duration timeout, Supplier<T> check) {
        return repeat(goal, timeout, check, Set.of(HTTP_NOT_FOUND, HTTP_UNAVAILABLE));
    }

    /** Waits only for transient states, such as a leader election. */
    static <T> T whileUnavailable(String goal, Supplier<T> read) {
        return repeat(goal, DEFAULT_TIMEOUT, read, Set.of(HTTP_UNAVAILABLE));
    }

    /** Describes the state in which a condition does not hold. */
    static final class NotYet extends RuntimeException {
        private static final long serialVersionUID = 1;

        NotYet(String state) {
            super(state);
        }
    }

    private static <T> T repeat(String goal, Duration timeout, Supplier<T> check, Set<Integer> retriedStatuses) {
        long start = System.nanoTime();
        while (true) {
            try {
                return check.get();
            } catch (NotYet | Refusal state) {
                if (state instanceof Refusal refusal && !retriedStatuses.contains(refusal.status)) {
                    throw refusal;
                }
                if (Duration.ofNanos(System.nanoTime() - start).compareTo(timeout) >= 0) {
                    String seconds = BigDecimal.valueOf(timeout.toMillis(), 3).stripTrailingZeros().toPlainString();
                    throw new WaitTimeoutException("Waited " + seconds + " s for " + goal + ". " + state.getMessage());
                }
            }
            try {
                Thread.sleep(POLL_MILLIS);
            } catch (InterruptedException error) {
                throw ShoreException.interrupted(goal, error);
            }
        }
    }
}
