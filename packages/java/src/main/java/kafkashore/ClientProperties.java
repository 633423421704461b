package kafkashore;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;

/** Makes the configs with which Kafka's Java clients connect to a cluster. */
record ClientProperties(ShoreProcess process, Map<String, String> passwords, List<String> certificateNames) {
    private static final String JAAS = "sasl.jaas.config";
    private static final String KEYSTORE = "ssl.keystore.location";

    Map<String, Object> ofFirstUser() {
        var configs = new HashMap<String, Object>();
        // A secured cluster writes the configs of its first user to a file.
        String file = process.field("command-config");
        if (file != null) {
            Properties properties = load(Path.of(file));
            for (String name : properties.stringPropertyNames()) {
                configs.put(name, properties.getProperty(name));
            }
        }
        configs.put("bootstrap.servers", process.bootstrapServers());
        return configs;
    }

    Map<String, Object> of(String user) {
        String password = passwords.get(user);
        boolean hasCertificate = certificateNames.contains(user);
        if (password == null && !hasCertificate) {
            throw new IllegalArgumentException(
                    "The cluster has no user " + user + "; call user() or clientCertificate() on its builder.");
        }
        Map<String, Object> configs = ofFirstUser();
        if (password != null) {
            String loginModule = configs.get(JAAS).toString().split(" ")[0];
            String login = "username=" + ActionFields.quote(user) + " password=" + ActionFields.quote(password);
            configs.put(JAAS, loginModule + " required " + login + ";");
        }
        if (hasCertificate) {
            Path firstKeystore = Path.of(configs.get(KEYSTORE).toString());
            configs.put(KEYSTORE, firstKeystore.resolveSibling("client-" + user + ".pem").toString());
        }
        return configs;
    }

    private static Properties load(Path file) {
        try (var input = Files.newInputStream(file)) {
            var properties = new Properties();
            properties.load(input);
            return properties;
        } catch (IOException error) {
            throw new ShoreException("Cannot read " + file + ", which exists only while the cluster runs.", error);
        }
    }
}
