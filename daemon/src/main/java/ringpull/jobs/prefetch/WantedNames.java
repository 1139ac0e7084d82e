package ringpull.jobs.prefetch;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.config.PrefetchLists;
import ringpull.core.files.FileCheck;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Works out what this node prefetches, from the configuration, {@code [prefetch] file} and the node's labels. Thread-safe. */
public final class WantedNames {
    private final Config.Node node;
    private final Supplier<Optional<Map<String, String>>> labels;
    private final Optional<FileCheck> file;

    /** The file's last valid content. Empty if it has had none since the start. */
    private volatile Optional<PrefetchLists> ofFile = Optional.empty();

    /** @param labels empty while they are unknown */
    public WantedNames(Config.Node node, Optional<Path> file, Supplier<Optional<Map<String, String>>> labels) {
        this.node = node;
        this.labels = labels;
        this.file = file.map(path -> new FileCheck(inputs -> read(path, inputs)));
    }

    private List<Problem> read(Path path, Consumer<Path> inputs) {
        inputs.accept(path);
        try {
            ofFile = Optional.of(ConfigFile.prefetchLists(path));
            return List.of();
        } catch (ConfigException e) {
            return List.of(new Problem(
                    ProblemType.PREFETCH_FILE_INVALID,
                    "[prefetch] file cannot be used (" + e.problems().getFirst()
                            + "): correct it. Until then its changes are ignored, and nothing is unpinned"));
        }
    }

    /** The settings with the file's names, and with only this node's groups. Reads the file if it has changed. */
    public PrefetchConfig of(PrefetchConfig configured) {
        var _ = problems();
        Optional<PrefetchLists> read = ofFile;
        Optional<Map<String, String>> own = labels.get();
        PrefetchLists near = configured
                .lists()
                .and(read.orElse(PrefetchLists.NONE))
                .onlyGroups(selector -> selector.matches(node.name(), node.rack(), node.zone()));
        PrefetchLists wanted =
                near.onlyGroups(selector -> own.map(selector::matches).orElse(!selector.needsLabels()));
        boolean isPartial = (file.isPresent() && read.isEmpty()) || (own.isEmpty() && !wanted.equals(near));
        return configured.with(wanted, isPartial);
    }

    public List<Problem> problems() {
        return file.map(FileCheck::problems).orElse(List.of());
    }
}
