package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Selects the Java files for the lint tier: all of them, or with {@code -Dlint.since=COMMIT} those that differ from that commit. */
final class LintedFiles {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));

    private LintedFiles() {}

    /** Returns the selected files in these folders, which are relative to the root of the clone. */
    static List<Path> in(String... folders) throws IOException, InterruptedException {
        return changedSince(System.getProperty("lint.since"), folders);
    }

    /** Returns the files that differ from a commit, or all files if it is null. */
    static List<Path> changedSince(@Nullable String since, String... folders) throws IOException, InterruptedException {
        List<Path> files = new ArrayList<>();
        for (String folder : folders) {
            try (Stream<Path> tree = Files.walk(ROOT.resolve(folder))) {
                tree.filter(path -> path.toString().endsWith(".java")).forEach(files::add);
            }
        }
        if (since != null) {
            List<Path> changed = new ArrayList<>(git("diff", "-z", "--name-only", "--relative", since, "--"));
            changed.addAll(git("ls-files", "-z", "--others", "--exclude-standard"));
            files.retainAll(changed);
        }
        return files;
    }

    private static List<Path> git(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("git", "-C", ROOT.toString()));
        command.addAll(List.of(arguments));
        Process git = new ProcessBuilder(command).start();
        String names = new String(git.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        String errors = new String(git.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(git.waitFor()).as("%s: %s", command, errors).isZero();
        return Stream.of(names.split("\0", -1)).map(ROOT::resolve).toList();
    }
}
