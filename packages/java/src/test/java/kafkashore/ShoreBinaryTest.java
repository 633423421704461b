package kafkashore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kafkashore.Fixtures.assertContains;
import static kafkashore.Fixtures.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URI;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShoreBinaryTest {
    @TempDir
    Path home;

    @Test
    void eachBuildIsExtractedOnce() throws IOException {
        Path first = ShoreBinary.extract(jarWith("one"), home);
        Files.setLastModifiedTime(first, FileTime.fromMillis(0));
        assertEquals(first, ShoreBinary.extract(jarWith("one"), home));
        assertEquals(FileTime.fromMillis(0), Files.getLastModifiedTime(first));
        assertEquals("two", Files.readString(ShoreBinary.extract(jarWith("two"), home)));
    }

    @Test
    void aTruncatedCopyIsReplaced() throws IOException {
        URL resource = jarWith("program");
        Files.writeString(ShoreBinary.extract(resource, home), "pro");
        assertEquals("program", Files.readString(ShoreBinary.extract(resource, home)));
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void aCopyThatCannotBeExecutedIsReplaced() throws IOException {
        URL resource = jarWith("program");
        Path copy = ShoreBinary.extract(resource, home);
        Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString("rw-------"));
        assertTrue(Files.isExecutable(ShoreBinary.extract(resource, home)));
    }

    @Test
    void concurrentExtractionsSeeOnlyTheWholeProgram() throws Exception {
        URL resource = jarWith("x".repeat(20_000_000));
        Callable<Long> extract = () -> Files.size(ShoreBinary.extract(resource, home));
        var threads = Executors.newCachedThreadPool();
        for (var size : threads.invokeAll(Collections.nCopies(8, extract))) {
            assertEquals(20_000_000, size.get());
        }
        threads.shutdown();
        assertEquals(1, home.resolve(".kafka-shore").toFile().list().length);
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void aCacheThatOthersCanWriteIsNotUsed() throws IOException {
        URL resource = jarWith("good");
        Path cached = ShoreBinary.extract(resource, home);
        Files.writeString(cached, "evil");
        Files.setPosixFilePermissions(cached.getParent(), PosixFilePermissions.fromString("rwxrwxrwx"));
        assertEquals("good", Files.readString(ShoreBinary.extract(resource, home)));
    }

    @Test
    void aUserWithoutAHomeGetsATemporaryCopy() throws IOException {
        assertTrue(Files.isExecutable(ShoreBinary.extract(jarWith("program"), Path.of("?"))));
        assertFalse(Files.exists(Path.of("?")));
    }

    @ParameterizedTest
    @CsvSource({
        "Linux, amd64, linux-amd64",
        "Linux, aarch64, linux-arm64",
        "Mac OS X, x86_64, macos-amd64",
        "Mac OS X, aarch64, macos-arm64",
        "Windows Server 2025, amd64, windows-amd64"
    })
    void platformsHaveTheNamesOfTheRelease(String osName, String osArch, String platform) throws IOException {
        assertEquals(platform, ShoreBinary.platform(osName, osArch));
        assertContains("name: " + platform, Files.readString(Path.of("../../.github/workflows/publish.yml")));
    }

    @Test
    void anUnsupportedPlatformIsNamed() {
        assertFails(ShoreException.class, "no program for aix-ppc64", () -> ShoreBinary.findResource("AIX", "ppc64"));
    }

    @Test
    void theVariableShoreOverridesTheJar() throws IOException {
        ProcessBuilder jvm = clusterInOtherJvm().redirectErrorStream(true);
        jvm.environment().put("SHORE", "missing-shore");
        assertContains("missing-shore", new String(jvm.start().getInputStream().readAllBytes(), UTF_8));
    }

    @Test
    void theClusterEndsWithAKilledJvm() throws Exception {
        Process jvm = clusterInOtherJvm().start();
        String address = jvm.inputReader().readLine();
        assertTrue(Fixtures.isListening(address));
        jvm.toHandle().destroyForcibly();
        Wait.until("the end of the cluster", Wait.DEFAULT_TIMEOUT, () -> {
            if (Fixtures.isListening(address)) {
                throw new Wait.NotYet("It still listens.");
            }
            return address;
        });
    }

    static final class OtherJvm {
        public static void main(String[] arguments) throws InterruptedException {
            System.out.println(ShoreCluster.start().bootstrapServers());
            TimeUnit.MINUTES.sleep(1);
        }
    }

    /** Its class path has no library, so it also shows that the cluster needs none. */
    private ProcessBuilder clusterInOtherJvm() {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        var folders = List.of(locationOf(ShoreCluster.class), locationOf(OtherJvm.class));
        String classPath = String.join(System.getProperty("path.separator"), folders);
        return new ProcessBuilder(java, "-Duser.home=" + home, "-cp", classPath, OtherJvm.class.getName());
    }

    private static String locationOf(Class<?> type) {
        return Path.of(URI.create(type.getProtectionDomain().getCodeSource().getLocation().toString())).toString();
    }

    private URL jarWith(String program) throws IOException {
        Path jar = Files.createTempFile(home, null, ".jar");
        try (var output = new ZipOutputStream(Files.newOutputStream(jar))) {
            output.putNextEntry(new ZipEntry("shore"));
            output.write(program.getBytes(UTF_8));
        }
        return URI.create("jar:" + jar.toUri() + "!/shore").toURL();
    }
}
