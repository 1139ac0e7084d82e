package ringpull.host.setup;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.config.Policy;
import ringpull.core.files.FileProblem;
import ringpull.core.files.WholeFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * A file with one line for each pull whose signature was not checked: the time in seconds, the name and the digest. In a long file,
 * further lines are empty, so that pulls are still counted. The verifier's script and the daemon each write a file of their own, because
 * root must not write into a directory of the daemon's user.
 */
public record UncheckedPulls(Path file) {
    private static final int NAMED_BYTES_MAX = 256 << 10;
    private static final int BYTES_MAX = 1 << 20;
    private static final Pattern LINE = Pattern.compile("(\\d{1,12}) (\\p{Graph}+) (\\p{Graph}+)");

    public record Pull(Instant at, String name, String digest) {}

    /**
     * The content of a file.
     *
     * @param unnamed the number of pulls that were only counted
     * @param full whether the file has no space to count more
     */
    public record Found(List<Pull> pulls, long unnamed, boolean full) {}

    /** The pulls that the mirror has seen, and for which containerd ran no verifier. */
    public static UncheckedPulls ofMirror(Path state) {
        return new UncheckedPulls(state.resolve("unchecked-pulls"));
    }

    public void add(Instant at, ImageName name, Digest digest) throws IOException {
        long size = Files.exists(file) ? Files.size(file) : 0;
        if (size < BYTES_MAX) {
            String line = size < NAMED_BYTES_MAX ? at.getEpochSecond() + " " + name + " " + digest : "";
            Files.writeString(file, line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
    }

    /** Reads the pulls that an enforcing table covers. */
    public Found read(List<Policy> policies) throws IOException {
        String text = text();
        List<Pull> pulls = new ArrayList<>();
        long unnamed = 0;
        for (String line : text.lines().toList()) {
            Matcher parts = LINE.matcher(line);
            if (!parts.matches()) {
                unnamed++;
            } else if (isEnforced(parts.group(2), policies)) {
                pulls.add(new Pull(
                        Instant.ofEpochSecond(Long.parseLong(parts.group(1))), parts.group(2), parts.group(3)));
            }
        }
        return new Found(pulls, unnamed, text.length() >= BYTES_MAX);
    }

    private String text() throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return new String(in.readNBytes(BYTES_MAX), StandardCharsets.ISO_8859_1);
        } catch (NoSuchFileException e) {
            return "";
        }
    }

    private static boolean isEnforced(String name, List<Policy> policies) {
        try {
            // Unlike a user, containerd always names the registry.
            String[] parts =
                    name.replaceFirst("@.*", "").replaceFirst(":[^/]*$", "").split("/", 2);
            Repository repository = new Repository(parts[0], parts.length < 2 ? "" : parts[1]);
            return policies.stream()
                    .anyMatch(policy ->
                            policy.enforces() && policy.coversImage(repository.registry(), repository.path()));
        } catch (IllegalArgumentException e) {
            return true;
        }
    }

    /** Reads and deletes the file. A pull that is recorded meanwhile goes into a new one. */
    public Found clear(List<Policy> policies) throws IOException {
        if (Files.notExists(file)) {
            return read(policies);
        }
        Path taken = file.resolveSibling(file.getFileName() + ".cleared");
        Files.move(file, taken, StandardCopyOption.ATOMIC_MOVE);
        Found found = new UncheckedPulls(taken).read(policies);
        WholeFile.delete(taken);
        return found;
    }

    /** Removes the pulls of one image. */
    void forget(ImageName image) throws IOException {
        String text = text();
        Predicate<String> isOther = line -> !line.contains(" " + image + " ");
        if (!text.lines().allMatch(isOther)) {
            WholeFile.write(
                    file, text.lines().filter(isOther).map(line -> line + "\n").collect(Collectors.joining()), _ -> {});
        }
    }

    /** @param why completes "images were pulled without a signature check" */
    public List<Problem> problems(List<Policy> policies, String why) {
        try {
            Found found = read(policies);
            long count = found.pulls.size() + found.unnamed;
            if (count == 0) {
                return List.of();
            }
            String example = found.pulls.isEmpty()
                    ? ""
                    : ", such as " + found.pulls.getLast().name + " at " + found.pulls.getLast().at;
            return List.of(new Problem(
                    ProblemType.UNCHECKED_PULLS,
                    file.toString(),
                    "images were pulled without a signature check " + why + " (" + (found.full ? "at least " : "")
                            + count + (count == 1 ? " pull" : " pulls") + example
                            + "): list and clear them with ringpull setup containerd --clear-unchecked, check each"
                            + " with ringpull verify --signature, and remove the unsigned ones from the node"));
        } catch (IOException e) {
            return List.of(new Problem(
                    ProblemType.UNCHECKED_PULLS_UNREADABLE,
                    file.toString(),
                    "the list of unchecked pulls cannot be read (" + FileProblem.describe(e) + "): make " + file
                            + " readable for the daemon"));
        }
    }
}
