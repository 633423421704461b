import java.io.FileInputStream;
import java.util.*;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.utils.Time;

/**
 * `Controllers CLUSTER FILE...` formats the directories of all nodes with these `server.properties`, and runs those
 * that are controllers. They share one JVM, which takes less time to start than a JVM for each.
 */
public class Controllers {
    public static void main(String[] args) throws Exception {
        var controllers = new ArrayList<KafkaRaftServer>();
        for (var file : List.of(args).subList(1, args.length)) {
            var status = StorageTool.execute(new String[] {"format", "-t", args[0], "-c", file}, System.out);
            if (status != 0) System.exit(status);
            var properties = new Properties();
            try (var in = new FileInputStream(file)) {
                properties.load(in);
            }
            if (!properties.getProperty("process.roles").equals("controller")) continue;
            controllers.add(new KafkaRaftServer(KafkaConfig.fromProps(properties, false), Time.SYSTEM));
        }
        // Each waits until they have elected a leader.
        for (var controller : controllers) new Thread(controller::startup).start();
        System.out.println("formatted");
    }
}
