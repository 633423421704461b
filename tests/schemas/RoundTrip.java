import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Decoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Converts the value in each line of a file from JSON to bytes and back, and prints both results. */
public class RoundTrip {
    public static void main(String[] args) throws IOException {
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        var decoders = DecoderFactory.get();
        var encoders = EncoderFactory.get();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] row = line.split("\t");
            Schema schema = new Schema.Parser().parse(row[0]);
            var binary = new ByteArrayOutputStream();
            copy(schema, decoders.jsonDecoder(schema, row[1]), encoders.binaryEncoder(binary, null));
            var json = new ByteArrayOutputStream();
            copy(schema, decoders.binaryDecoder(binary.toByteArray(), null), encoders.jsonEncoder(schema, json));
            String hex = HexFormat.of().formatHex(binary.toByteArray());
            out.println(String.join("\t", row[0], json.toString(StandardCharsets.UTF_8), hex));
        }
    }

    static void copy(Schema schema, Decoder from, Encoder to) throws IOException {
        new GenericDatumWriter<>(schema).write(new GenericDatumReader<>(schema).read(null, from), to);
        to.flush();
    }
}
