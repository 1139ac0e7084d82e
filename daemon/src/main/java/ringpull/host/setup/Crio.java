package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.tomlj.Toml;
import ringpull.core.files.FileStamp;

/**
 * CRI-O on this host. It reads {@code registries.conf.d} only when it starts or is reloaded, and does not tell what it has read.
 *
 * @param root the root of the file system
 */
public record Crio(Path root) {
    public static final Crio STANDARD = new Crio(Path.of("/"));

    private static final String AUTO_RELOAD = "crio.image.auto_reload_registries";

    /** Its {@code registries.conf.d}. */
    public Path registries() {
        return root.resolve("etc/containers/registries.conf.d");
    }

    private Path socket() {
        return root.resolve("run/crio/crio.sock");
    }

    /** Its time is that of the last reload by {@code ringpull setup}. */
    private Path reloaded() {
        return root.resolve("run/crio/ringpull-reloaded");
    }

    /** A Pod does not see the socket. */
    public boolean isRunning() {
        return Files.exists(socket());
    }

    /** Whether it is configured to watch {@code registries.conf.d}. */
    public boolean reloadsItself() throws IOException {
        boolean watches = false;
        for (Path file : configuration()) {
            if (Files.isRegularFile(file)
                    && Toml.parse(HostsDirectory.read(file).orElse("")).get(AUTO_RELOAD) instanceof Boolean value) {
                watches = value;
            }
        }
        return watches;
    }

    /** Whether it is known to have read this file since the last change. */
    public boolean hasLoaded(Path file) throws IOException {
        FileTime written = FileStamp.of(file).modified();
        return written == null
                || reloadsItself()
                || Stream.of(socket(), reloaded())
                        .flatMap(sign -> Stream.ofNullable(FileStamp.of(sign).modified()))
                        .anyMatch(time -> time.compareTo(written) >= 0);
    }

    public void noteReload() throws IOException {
        new HostsChanges(false).write(reloaded(), "");
    }

    /** Names the files that the answers of this class depend on. */
    void inputs(Consumer<Path> input) throws IOException {
        List.of(socket(), reloaded(), dropIns()).forEach(input);
        configuration().forEach(input);
    }

    private Path dropIns() {
        return root.resolve("etc/crio/crio.conf.d");
    }

    /** Later files take precedence. */
    private List<Path> configuration() throws IOException {
        List<Path> files = new ArrayList<>(List.of(root.resolve("etc/crio/crio.conf")));
        HostsDirectory.names(dropIns()).forEach(name -> files.add(dropIns().resolve(name)));
        return files;
    }
}
