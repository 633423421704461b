package kafkashore;

import java.io.IOException;
import java.io.OutputStream;
import java.net.JarURLConnection;
import java.net.URL;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;
import java.util.Set;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;

/** Finds the program {@code shore}. The jar has it as the resource {@code kafkashore/bin/PLATFORM/shore}. */
final class ShoreBinary {
    private static final boolean IS_POSIX = FileSystems.getDefault().supportedFileAttributeViews().contains("posix");
    private static final Set<PosixFilePermission> OWNER_ONLY = PosixFilePermissions.fromString("rwx------");

    private static Path extracted;

    private ShoreBinary() {}

    /** The path in the environment variable SHORE, or else that of a copy of the jar's program. */
    static synchronized String find() {
        String override = System.getenv("SHORE");
        if (override != null && !override.isEmpty()) {
            return override;
        }
        if (extracted == null) {
            URL resource = findResource(System.getProperty("os.name"), System.getProperty("os.arch"));
            extracted = extract(resource, Path.of(System.getProperty("user.home")));
        }
        return extracted.toString();
    }

    static URL findResource(String osName, String osArch) {
        String platform = platform(osName, osArch);
        String file = platform.startsWith("windows") ? "shore.exe" : "shore";
        URL resource = ShoreBinary.class.getResource("bin/" + platform + "/" + file);
        if (resource == null) {
            throw new ShoreException("This jar of kafka-shore has no program for " + platform + ". A released jar has"
                    + " those for Linux and macOS on amd64 and arm64, and for Windows on amd64. Otherwise run"
                    + " `cargo xtask jar` on this platform, or set SHORE to the path of a program `shore`.");
        }
        return resource;
    }

    /** The name that the release workflow and {@code cargo xtask jar} give a platform. */
    static String platform(String osName, String osArch) {
        String firstWord = osName.toLowerCase(Locale.ROOT).split(" ")[0];
        String os = firstWord.equals("mac") ? "macos" : firstWord;
        String architecture = switch (osArch) {
            case "x86_64" -> "amd64";
            case "aarch64" -> "arm64";
            default -> osArch;
        };
        return os + "-" + architecture;
    }

    /** Copies the program into a cache below {@code home}, unless an earlier JVM has done that. */
    static Path extract(URL resource, Path home) {
        try {
            Fingerprint fingerprint = Fingerprint.of(resource);
            String suffix = resource.getPath().endsWith(".exe") ? ".exe" : "";
            String name = "shore-" + fingerprint.size() + "-" + Long.toHexString(fingerprint.crc()) + suffix;
            Path cache = home.resolve(".kafka-shore");
            Path program = preparePrivateDirectory(cache) ? cache.resolve(name) : temporaryPath(name);
            if (!fingerprint.isRunnableCopy(program)) {
                copyAtomically(resource, program, fingerprint);
            }
            return program;
        } catch (IOException error) {
            throw new ShoreException("Cannot extract the program `shore` from the jar: " + error
                    + ". Make " + home + " writable, or set SHORE to the path of the program.", error);
        }
    }

    /** Returns false if the directory cannot be created, or if another user could put a program into it. */
    private static boolean preparePrivateDirectory(Path directory) {
        // For a user without an account, as in many containers, the JVM reports the home directory "?".
        if (!directory.isAbsolute()) {
            return false;
        }
        try {
            if (!IS_POSIX) {
                return Files.isWritable(Files.createDirectories(directory));
            }
            Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(OWNER_ONLY));
            boolean isOwn = Files.getOwner(directory).getName().equals(System.getProperty("user.name"));
            return isOwn && Files.getPosixFilePermissions(directory).equals(OWNER_ONLY) && Files.isWritable(directory);
        } catch (IOException error) {
            return false;
        }
    }

    /** A path in a new private directory. Both are deleted when the JVM ends. */
    private static Path temporaryPath(String name) throws IOException {
        Path directory = Files.createTempDirectory("kafka-shore-");
        Path file = directory.resolve(name);
        directory.toFile().deleteOnExit();
        file.toFile().deleteOnExit();
        return file;
    }

    /** Several JVMs can extract at the same time, and none may run a partial file. */
    private static void copyAtomically(URL resource, Path program, Fingerprint fingerprint) throws IOException {
        Path partial = Files.createTempFile(program.getParent(), "partial-", null);
        try {
            try (var input = resource.openStream(); var output = Files.newOutputStream(partial)) {
                input.transferTo(output);
            }
            if (IS_POSIX) {
                Files.setPosixFilePermissions(partial, OWNER_ONLY);
            }
            Files.move(partial, program, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException error) {
            // Windows refuses to replace the program if another JVM was faster and already runs it.
            if (!fingerprint.isRunnableCopy(program)) {
                throw error;
            }
        } finally {
            Files.deleteIfExists(partial);
        }
    }

    /** Distinguishes builds, also those with the same version. A jar stores both numbers, so they cost no time. */
    private record Fingerprint(long size, long crc) {
        static Fingerprint of(URL resource) throws IOException {
            var connection = resource.openConnection();
            if (connection instanceof JarURLConnection jar) {
                return new Fingerprint(jar.getJarEntry().getSize(), jar.getJarEntry().getCrc());
            }
            try (var input = new CheckedInputStream(connection.getInputStream(), new CRC32())) {
                long size = input.transferTo(OutputStream.nullOutputStream());
                return new Fingerprint(size, input.getChecksum().getValue());
            }
        }

        /** A cache that a CI system has restored can have lost its permissions. */
        boolean isRunnableCopy(Path file) throws IOException {
            return Files.isRegularFile(file) && Files.size(file) == size && Files.isExecutable(file);
        }
    }
}
