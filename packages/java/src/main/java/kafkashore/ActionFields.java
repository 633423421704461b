package kafkashore;

import java.util.LinkedHashMap;
import java.util.Map;

/** The fields of an action, which docs/reference/actions.md describes. */
final class ActionFields {
    private final Map<String, Object> values = new LinkedHashMap<>();

    /** Fields with the value null are left out. */
    String toLine(String action) {
        var line = new StringBuilder(action);
        for (var field : values.entrySet()) {
            if (field.getValue() != null) {
                line.append(' ').append(quote(field.getKey()));
                line.append('=').append(quote(field.getValue().toString()));
            }
        }
        return line.toString();
    }

    void put(String name, Object value) {
        values.put(name, value);
    }

    void putAll(String prefix, Map<String, ?> fields) {
        for (var field : fields.entrySet()) {
            put(prefix + field.getKey(), field.getValue());
        }
    }

    /** Actions and JAAS configs have the same escapes. */
    static String quote(String text) {
        String escaped = text.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n").replace("\r", "\\r");
        return '"' + escaped + '"';
    }
}
