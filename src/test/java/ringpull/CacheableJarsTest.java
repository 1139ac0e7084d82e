package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import org.junit.jupiter.api.Test;

/** A library that the AOT cache leaves out slows every start, and nothing else tells of it. */
class CacheableJarsTest {
    /** Annotations are never loaded. Some JDKs take a provider of ciphers only with its signature. */
    private static final String EXCEPTIONS = "(annotations|jsr305|AmazonCorrettoCryptoProvider)-.*";

    @Test
    void noLibraryIsSignedOrLacksStackMaps() throws IOException {
        Path lib = Path.of(System.getProperty("ringpull.daemon.jar")).resolveSibling("lib");
        List<String> leftOut = new ArrayList<>();
        try (DirectoryStream<Path> jars = Files.newDirectoryStream(lib, "*.jar")) {
            for (Path jar : jars) {
                if (!isCacheable(jar)) {
                    leftOut.add(jar.getFileName().toString());
                }
            }
        }

        assertThat(leftOut)
                .as("name others in packaging/CacheableJars.java")
                .isNotEmpty()
                .allMatch(name -> name.matches(EXCEPTIONS));
    }

    private static boolean isCacheable(Path path) throws IOException {
        try (JarFile jar = new JarFile(path.toFile(), false)) {
            for (JarEntry entry : jar.stream()
                    .filter(e -> e.getName().endsWith(".class"))
                    .limit(10)
                    .toList()) {
                if (ClassFile.of()
                                .parse(jar.getInputStream(entry).readAllBytes())
                                .majorVersion()
                        < ClassFile.JAVA_6_VERSION) {
                    return false;
                }
            }
            return jar.stream().noneMatch(entry -> entry.getName().endsWith(".SF"));
        }
    }
}
