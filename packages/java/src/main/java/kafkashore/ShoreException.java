package kafkashore;

/** The cluster has not started, has ended, or has refused a call. */
public class ShoreException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ShoreException(String message) {
        super(message);
    }

    ShoreException(String message, Throwable cause) {
        super(message, cause);
    }

    /** Also restores the thread's interrupt flag, which the JDK has cleared. */
    static ShoreException interrupted(String goal, InterruptedException cause) {
        Thread.currentThread().interrupt();
        return new ShoreException("The thread was interrupted while it waited for " + goal + ".", cause);
    }
}
