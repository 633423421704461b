import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Prints the verdict for each line of a file, which has the writer's and the reader's schema. */
public class Referee {
    public static void main(String[] args) throws Exception {
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] pair = line.split("\t");
            System.out.println(SchemaCompatibility.checkReaderWriterCompatibility(parse(pair[1]), parse(pair[0])).getType());
        }
    }

    static Schema parse(String text) {
        return new Schema.Parser().setValidateDefaults(false).parse(text);
    }
}
