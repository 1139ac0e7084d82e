package ringpull.core.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.MaySkip;
import ringpull.core.tls.SecretFile;

class TextFileTest {
    @TempDir
    Path directory;

    private String read(byte... bytes) throws IOException {
        return TextFile.read(Files.write(directory.resolve("f"), bytes), 1 << 20);
    }

    @Test
    void endsEveryLineAlike() throws IOException {
        assertThat(read()).isEmpty();
        assertThat(read("a\r\nb\rc\n\nd".getBytes(StandardCharsets.UTF_8))).isEqualTo("a\nb\nc\n\nd\n");
        assertThat(read("\uFEFFa\n\uFEFFb\n".getBytes(StandardCharsets.UTF_8)))
                .as("two files joined")
                .isEqualTo("a\nb\n");
        assertThat(read("é".getBytes(StandardCharsets.UTF_16))).isEqualTo("é\n");
    }

    @Test
    void utf16WithoutAMarkIsRefusedButASecretKeepsItsValue() throws IOException {
        String secret = "0123456789abcdef".repeat(4);
        for (Charset charset : List.of(StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
            Path file = Files.writeString(directory.resolve("f"), "# ring\r\n" + secret + "\r\n", charset);

            assertThatThrownBy(() -> TextFile.read(file, 1000)).hasMessageStartingWith(file + " contains zero bytes");
            assertThat(SecretFile.read(file)).containsExactly(secret);
        }
    }

    @Test
    void namesTheLineOfAnOldCodePage() throws IOException {
        Path file = Files.write(directory.resolve("f"), "a = 1\n# caf\u00e9\n".getBytes(StandardCharsets.ISO_8859_1));

        assertThatThrownBy(() -> TextFile.read(file, 100)).hasMessageStartingWith(file + " is not UTF-8 in line 2: ");
        assertThat(TextFile.readAscii(file, 100)).isEqualTo("a = 1\n# caf\uFFFD\n");
    }

    @Test
    void saysWhatIsWrongWithAFile() throws IOException {
        Path none = directory.resolve("none");
        Path link = Files.createSymbolicLink(directory.resolve("link"), none);
        Path large = Files.write(directory.resolve("large"), new byte[(1 << 20) + 1]);

        assertThatThrownBy(() -> TextFile.read(none, 9)).hasMessage(none + " does not exist");
        assertThatThrownBy(() -> TextFile.read(none.resolve("x"), 9))
                .hasMessage(none.resolve("x") + " does not exist, nor does its directory");
        assertThatThrownBy(() -> TextFile.read(link, 9)).hasMessage(link + " is a link to a file that does not exist");
        assertThatThrownBy(() -> TextFile.read(directory, 9)).hasMessage(directory + " is a directory, not a file");
        assertThatThrownBy(() -> TextFile.read(large, 1 << 20)).hasMessageStartingWith(large + " is larger than 1 MiB");
    }

    @Test
    void saysWhichCommandOpensAFile() throws IOException {
        Path file = Files.createFile(directory.resolve("key"));

        IOException problem = FileProblem.reading(file, new AccessDeniedException(file.toString()));

        assertThat(problem)
                .hasMessageStartingWith(file + " cannot be read: permission denied for ")
                .hasMessageContaining("chown ")
                .hasMessageEndingWith(" " + file + " && chmod u+r " + file);
    }

    @Test
    void advisesNothingForAFileThatCouldNotBeMade() {
        Path none = directory.resolve("none");

        assertThat(FileProblem.reading(none, new AccessDeniedException(none.toString())))
                .hasMessageMatching(Pattern.quote(none + " cannot be created: ") + "\\S+ may not write in "
                        + Pattern.quote(directory + "; name another directory, or run the command as root"));
    }

    @Test
    void saysWhyNothingCanBeWritten() throws IOException {
        Path none = directory.resolve("none");
        Path file = Files.createFile(directory.resolve("file"));

        assertThat(FileProblem.writing(directory, new AccessDeniedException("x")))
                .hasMessageStartingWith(directory + " cannot be written: permission denied for ")
                .hasMessageContaining("allow it with: chown ");
        assertThat(FileProblem.writing(none, new AccessDeniedException("x"))).hasMessageContaining("install -d -o ");
        assertThat(FileProblem.writing(file, new FileAlreadyExistsException(file.toString())))
                .hasMessageEndingWith("a file with that name exists");
        assertThat(FileProblem.writing(directory, new FileSystemException("x", null, "Read-only file system")))
                .hasMessage(directory + " cannot be written: Read-only file system");
    }

    @Test
    @MaySkip("an unprivileged user, which .ci/run provides")
    void namesTheDirectoryThatIsClosed() throws IOException {
        Path closed = Files.createDirectory(directory.resolve("closed"));
        Path file = Files.createFile(closed.resolve("key"));
        assertThat(closed.toFile().setExecutable(false, false)).isTrue();
        assumeFalse(Files.isExecutable(closed), "a privileged user may enter every directory");

        assertThatThrownBy(() -> TextFile.read(file, 9)).hasMessageContaining("may not enter " + closed);

        assertThat(closed.toFile().setExecutable(true)).isTrue();
    }
}
