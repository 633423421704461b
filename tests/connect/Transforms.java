import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import io.debezium.transforms.outbox.EventRouter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Map;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.SimpleHeaderConverter;
import org.apache.kafka.connect.transforms.Transformation;

/** Rewrites the output lines of transforms.txt. */
public class Transforms {
    static final String DEFAULTS = """
        {"topic":"t","partition":0,"offset":7,"timestamp":1700000000000,"key":null,"value":null,"headers":[]}""";
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonConverter CONVERTER = new JsonConverter();
    static final SimpleHeaderConverter HEADERS = new SimpleHeaderConverter();

    @SuppressWarnings({"rawtypes", "unchecked"})
    public static void main(String[] args) throws Exception {
        CONVERTER.configure(Map.of("schemas.enable", "true"), false);
        var lines = new ArrayList<String>();
        Transformation transform = null;
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            if (line.startsWith("> ")) continue;
            lines.add(line);
            SinkRecord input = line.startsWith("< ") ? parse(line.substring(2)) : null;
            try {
                if (input != null) lines.add("> " + format(transform.apply(adapt(input, transform))));
                if (line.startsWith("transform ")) {
                    String[] words = line.split(" ", 3);
                    transform = (Transformation) Class.forName(words[1]).getConstructor().newInstance();
                    transform.configure(JSON.readValue(words[2], new TypeReference<Map<String, String>>() {}));
                }
            } catch (RuntimeException error) {
                String message = String.valueOf(error.getMessage()).replace("\n", "\\n").replaceAll("@\\w+$", "@*");
                lines.add("> error " + error.getClass().getSimpleName() + ": " + message);
            }
        }
        Files.write(Path.of(args[0]), lines);
    }

    /** EventRouter clears the partition, which only a source record allows. */
    static ConnectRecord<?> adapt(SinkRecord record, Transformation<?> transform) {
        if (!(transform instanceof EventRouter)) return record;
        return new SourceRecord(null, null, record.topic(), record.kafkaPartition(), record.keySchema(), record.key(),
            record.valueSchema(), record.value(), record.timestamp(), record.headers());
    }

    static SinkRecord parse(String text) throws Exception {
        var json = (ObjectNode) JSON.readTree(DEFAULTS);
        json.setAll((ObjectNode) JSON.readTree(text));
        var key = decode(json.get("key"));
        var value = decode(json.get("value"));
        Long timestamp = json.get("timestamp").isNull() ? null : json.get("timestamp").asLong();
        var record = new SinkRecord(json.get("topic").asText(), json.get("partition").asInt(), key.schema(), key.value(),
            value.schema(), value.value(), json.get("offset").asLong(), timestamp, TimestampType.CREATE_TIME);
        for (JsonNode header : json.get("headers")) {
            String name = header.get(0).asText();
            record.headers().add(name, HEADERS.toConnectHeader("t", name, header.get(1).asText().getBytes(UTF_8)));
        }
        return record;
    }

    static String format(ConnectRecord<?> record) throws Exception {
        if (record == null) return "dropped";
        ObjectNode json = JSON.createObjectNode();
        json.put("topic", record.topic()).put("partition", record.kafkaPartition()).put("timestamp", record.timestamp());
        json.set("key", encode(record.keySchema(), record.key()));
        json.set("value", encode(record.valueSchema(), record.value()));
        var headers = json.putArray("headers");
        for (var header : record.headers()) {
            byte[] bytes = HEADERS.fromConnectHeader("t", header.key(), header.schema(), header.value());
            headers.addArray().add(header.key()).add(bytes == null ? null : new String(bytes, UTF_8));
        }
        for (var field : JSON.readTree(DEFAULTS).properties()) {
            if (field.getValue().equals(json.get(field.getKey()))) json.remove(field.getKey());
        }
        return json.toString();
    }

    static SchemaAndValue decode(JsonNode envelope) {
        return CONVERTER.toConnectData("t", envelope.isNull() ? null : envelope.toString().getBytes(UTF_8));
    }

    static JsonNode encode(Schema schema, Object value) {
        byte[] bytes = CONVERTER.fromConnectData("t", schema, value);
        if (bytes == null) return JSON.nullNode();
        return JSON.getNodeFactory().rawValueNode(new RawValue(new String(bytes, UTF_8)));
    }
}
