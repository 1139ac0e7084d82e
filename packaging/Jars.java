import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.regex.Pattern;
import java.util.zip.CRC32;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Writes the jars of a package: {@code java Jars.java PROCESSOR VERSION TO JAR...}. It removes native code for other
 * platforms. The jars are uncompressed, which makes the compressed package smaller and class loading faster. Signatures
 * are removed too: the JVM does not put classes of signed jars into its AOT cache, and verifies them at every start.
 */
final class Jars {
    private static final Pattern NATIVE = Pattern.compile(".*\\.(so|a|dll|jnilib|dylib)");

    /** The libraries that the package already has in its {@code native} directory. */
    private static final Pattern UNPACKED = Pattern.compile(".*/libamazonCorrettoCryptoProvider\\.so");

    private static final Pattern SIGNATURE = Pattern.compile("META-INF/[^/]*\\.(SF|RSA|DSA|EC)");

    /** How libraries name native code for Linux with glibc: jffi, RocksDB, Netty, zstd. */
    private static final Map<String, Pattern> OURS = Map.of(
            "amd64", Pattern.compile(".*(/x86_64-Linux/.*|-linux64|_x86_64|linux/amd64/.*)\\.so"),
            "aarch64", Pattern.compile(".*(/aarch64-Linux/.*|-linux-aarch64|_aarch_64|linux/aarch64/.*)\\.so"),
            "riscv64", Pattern.compile(".*(/riscv64-Linux/.*|-linux-riscv64|_riscv64|linux/riscv64/.*)\\.so"));

    private static final LocalDateTime TIME = LocalDateTime.of(2026, 1, 1, 0, 0);

    private Jars() {}

    public static void main(String[] arguments) throws IOException {
        Pattern ours = OURS.get(arguments[0]);
        String version = arguments[1];
        Path to = Path.of(arguments[2]);
        for (String jar : List.of(arguments).subList(3, arguments.length)) {
            write(Path.of(jar), ours, version, to);
        }
    }

    private static void write(Path jar, Pattern ours, String version, Path to) throws IOException {
        try (ZipFile from = new ZipFile(jar.toFile())) {
            List<ZipEntry> natives = from.stream()
                    .filter(entry -> NATIVE.matcher(entry.getName()).matches()
                            && !UNPACKED.matcher(entry.getName()).matches())
                    .map(ZipEntry.class::cast)
                    .toList();
            boolean foreign = !natives.isEmpty()
                    && natives.stream().noneMatch(entry -> ours.matcher(entry.getName()).matches());
            if (foreign) {
                return;
            }
            try (ZipOutputStream out = new ZipOutputStream(
                    new BufferedOutputStream(Files.newOutputStream(to.resolve(jar.getFileName()))))) {
                out.setMethod(ZipOutputStream.STORED);
                for (ZipEntry entry : from.stream().toList()) {
                    String name = entry.getName();
                    boolean wanted = NATIVE.matcher(name).matches()
                            ? ours.matcher(name).matches()
                            : !SIGNATURE.matcher(name).matches();
                    if (wanted) {
                        byte[] bytes = from.getInputStream(entry).readAllBytes();
                        boolean program = jar.endsWith("ringpull.jar") && name.equals(JarFile.MANIFEST_NAME);
                        put(out, name, program ? named(bytes, version) : bytes);
                    }
                }
            }
        }
    }

    /** Sets the version that "ringpull --version" prints. */
    private static byte[] named(byte[] manifest, String version) throws IOException {
        Manifest changed = new Manifest(new ByteArrayInputStream(manifest));
        changed.getMainAttributes().put(Attributes.Name.IMPLEMENTATION_VERSION, version);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        changed.write(bytes);
        return bytes.toByteArray();
    }

    private static void put(ZipOutputStream out, String name, byte[] bytes) throws IOException {
        CRC32 sum = new CRC32();
        sum.update(bytes);
        ZipEntry entry = new ZipEntry(name);
        entry.setSize(bytes.length);
        entry.setCrc(sum.getValue());
        entry.setTimeLocal(TIME);
        out.putNextEntry(entry);
        out.write(bytes);
        out.closeEntry();
    }
}
