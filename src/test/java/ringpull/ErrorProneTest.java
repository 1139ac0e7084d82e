package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs Error Prone and NullAway, which would make every build several times slower. Only {@code ./ringpull test --lint} puts them on the
 * class path.
 */
@Tag("lint")
@Execution(ExecutionMode.CONCURRENT)
class ErrorProneTest {
    private static final String PLUGIN = String.join(
            " ",
            "-Xplugin:ErrorProne",
            "-Xep:MissingSummary:OFF",
            "-Xep:NullAway:ERROR",
            "-XepOpt:NullAway:AnnotatedPackages=ringpull",
            "-XepOpt:NullAway:UnannotatedSubPackages=ringpull.v1",
            "-XepOpt:NullAway:HandleTestAssertionLibraries=true");

    @TempDir
    private Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"daemon/src/main/java", "src/test/java"})
    void sourcesHaveNoFindings(String folder) throws IOException, InterruptedException {
        String findings = findings(LintedFiles.in(folder));

        assertThat(findings).withFailMessage("%s", findings).isEmpty();
    }

    @Test
    void warningsAndNullsAreFound() throws IOException {
        Path file = Files.writeString(directory.resolve("Faulty.java"), """
            package ringpull;

            class Faulty {
                byte[] bytes(boolean missing) {
                    return missing ? null : "text".getBytes();
                }
            }
            """);

        assertThat(findings(List.of(file))).contains("[NullAway]", "[DefaultCharset]");
    }

    /** Compiles the files against the classes of the build, and returns all errors and warnings. */
    private String findings(List<Path> files) throws IOException {
        if (files.isEmpty()) {
            return "";
        }
        List<String> options = List.of(
                "-d",
                directory.toString(),
                "-classpath",
                System.getProperty("java.class.path"),
                "-processorpath", // where Error Prone looks for NullAway
                System.getProperty("java.class.path"),
                "-proc:none",
                "-XDcompilePolicy=simple",
                "--should-stop=ifError=FLOW",
                "-XDaddTypeAnnotationsToSymbol=true",
                PLUGIN);
        JavaCompiler javac = ToolProvider.getSystemJavaCompiler();
        StringWriter output = new StringWriter();
        try (StandardJavaFileManager manager = javac.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            boolean compiled = javac.getTask(
                            output, manager, null, options, null, manager.getJavaFileObjectsFromPaths(files))
                    .call();
            return compiled ? output.toString() : "javac failed: " + output;
        }
    }
}
