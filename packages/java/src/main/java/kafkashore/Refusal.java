package kafkashore;

/** An HTTP response with an error. */
final class Refusal extends ShoreException {
    private static final long serialVersionUID = 1;

    final int status;

    Refusal(int status, String message) {
        super(message);
        this.status = status;
    }
}
