package kafkashore;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.List;

/** A record in a topic. Its key, value and header values can be null. Their text is their bytes as UTF-8. */
public final class StoredRecord {
    private final String topic;
    private final int partition;
    private final Json fields;

    StoredRecord(String topic, int partition, Json fields) {
        this.topic = topic;
        this.partition = partition;
        this.fields = fields;
    }

    public String key() {
        return toText(keyBytes());
    }

    public String value() {
        return toText(valueBytes());
    }

    public byte[] keyBytes() {
        return decode(fields.get("key"));
    }

    public byte[] valueBytes() {
        return decode(fields.get("value"));
    }

    /** The text of the last header with this name, or null if there is none. */
    public String header(String name) {
        String value = null;
        for (Header header : headers()) {
            if (header.name().equals(name)) {
                value = header.value();
            }
        }
        return value;
    }

    public List<Header> headers() {
        return fields.get("headers").items().stream().map(Header::new).toList();
    }

    public String topic() {
        return topic;
    }

    public int partition() {
        return partition;
    }

    public long offset() {
        return fields.get("offset").number();
    }

    /** In milliseconds since 1970, as in Kafka's clients. */
    public long timestamp() {
        return fields.get("timestamp").number();
    }

    @Override
    public String toString() {
        return topic + "-" + partition + "@" + offset() + " " + key() + "=" + value();
    }

    public static final class Header {
        private final List<Json> nameAndValue;

        private Header(Json pair) {
            nameAndValue = pair.items();
        }

        public String name() {
            return nameAndValue.get(0).text();
        }

        public String value() {
            return toText(valueBytes());
        }

        public byte[] valueBytes() {
            return decode(nameAndValue.get(1));
        }

        @Override
        public String toString() {
            return name() + "=" + value();
        }
    }

    private static byte[] decode(Json base64) {
        return base64.isNull() ? null : Base64.getDecoder().decode(base64.text());
    }

    private static String toText(byte[] bytes) {
        return bytes == null ? null : new String(bytes, UTF_8);
    }
}
