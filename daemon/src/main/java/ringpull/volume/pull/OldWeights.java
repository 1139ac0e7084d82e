package ringpull.volume.pull;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.files.PathFilter;
import ringpull.volume.folder.ArtifactCopy;

/**
 * Finds a single file of weights that would hide the source's shards. It stays in a folder when a model is saved again in shards, and
 * transformers then loads it instead of them.
 *
 * @param notes receives a warning if the filter leaves it open whether the source has that file too
 */
record OldWeights(Path folder, PathFilter filter, Consumer<String> notes) {
    private static final Pattern INDEX = Pattern.compile(
            "(?s)(?<folder>.*/|)(?:model\\.safetensors|pytorch_model\\.bin)\\.index(?<variant>\\.[^/]+|)\\.json");

    /** transformers loads the first of these that exists. A variant, such as .fp16, stands in place of the star. */
    private static final List<String> PREFERRED = List.of(
            "model*.safetensors",
            "model.safetensors.index*.json",
            "pytorch_model*.bin",
            "pytorch_model.bin.index*.json");

    /** @param names the files of the source */
    void check(List<String> names) throws IOException {
        Set<String> source = new HashSet<>(names);
        for (String name : names) {
            Matcher index = INDEX.matcher(name);
            if (source.size() > 1 && index.matches()) {
                Optional<String> old = PREFERRED.stream()
                        .map(file -> index.group("folder") + file.replace("*", index.group("variant")))
                        .takeWhile(file -> !source.contains(file))
                        .filter(file -> !file.endsWith(".json") && ArtifactCopy.exists(folder, file))
                        .findFirst();
                if (old.isPresent()) {
                    report(old.get(), name);
                }
            }
        }
    }

    private void report(String old, String index) throws IOException {
        String problem = "transformers would load " + folder.resolve(old) + " instead of the shards in " + index;
        if (filter.selects(old)) {
            throw new IOException(
                    problem + ", and the source has no such file: remove it, or use --atomic with a new path");
        }
        notes.accept(problem + ": remove that file if it is from an earlier version");
    }
}
