package kafkashore;

/** A wait has ended without its condition. The message describes the last state. */
public final class WaitTimeoutException extends ShoreException {
    private static final long serialVersionUID = 1;

    WaitTimeoutException(String message) {
        super(message);
    }
}
