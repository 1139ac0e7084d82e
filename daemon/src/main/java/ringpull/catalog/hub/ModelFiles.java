package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;

/**
 * The files of a model.
 *
 * @param commit the commit that the revision resolves to
 * @param age of the cached answer, if the hub is unreachable
 */
public record ModelFiles(ModelName name, String commit, Optional<Duration> age, List<File> files) {
    /** The hub's list states the SHA-256 only of large files. Each other file needs its own request. */
    private static final int QUESTIONS_MAX = 100;

    private static final String TOO_MANY = "not looked up: the limit is " + QUESTIONS_MAX
            + " files without a SHA-256 in the hub's list; name the file or its folder";

    private static final String PATH_TOO_LONG =
            "the path exceeds the limit of " + Source.Hub.CHARS_MAX + " characters; loaders get this file from the hub";

    public ModelFiles {
        files = List.copyOf(files);
    }

    /**
     * @param digest empty if the note says why it is not known
     * @param note may be empty
     */
    public record File(String path, long sizeBytes, Optional<Digest> digest, String note) {
        private File unknown(String why) {
            return new File(path, sizeBytes, Optional.empty(), why);
        }
    }

    /** Empty if the file's digest is unknown, or its path is too long. */
    public Optional<Source> source(File file) {
        return file.digest().flatMap(_ -> name.source(commit, file.path()));
    }

    /** The files that can be fetched, each with its source. */
    public Map<ImagePart, Source> parts() {
        Map<ImagePart, Source> parts = new LinkedHashMap<>();
        for (File file : files) {
            source(file).ifPresent(source -> {
                Digest digest = file.digest().orElseThrow();
                parts.put(ImagePart.file(digest, file.sizeBytes()), source);
            });
        }
        return parts;
    }

    /** Lists a model's files. Queries the hub only for answers that the ring has not cached. */
    public static ModelFiles of(ModelName name, Hub hub) throws HubFailed, InterruptedException {
        ModelListing listing = new ModelListing(name, hub);
        String commit = listing.commit();
        List<File> files = listing.files(commit);
        if (files.isEmpty()) {
            throw new HubFailed(Reason.NOT_FOUND, "there is no file " + name);
        }
        Optional<String> refusal = refusal(name, hub, commit, files);
        if (refusal.isPresent()) {
            files.replaceAll(file -> file.unknown(refusal.get()));
        } else {
            askForOthers(name, hub, commit, files);
        }
        return new ModelFiles(name, commit, listing.age(), files);
    }

    static String unavailable(ModelName name, int status, Map<String, String> headers) {
        return "the hub requires a token for " + name + ", or does not have it: "
                + headers.getOrDefault("x-error-message", "status " + status);
    }

    /** The list of a gated model is public, and may state the digests of files that the hub refuses. */
    private static Optional<String> refusal(ModelName name, Hub hub, String commit, List<File> files)
            throws HubFailed, InterruptedException {
        Optional<HubPath> sample = files.stream()
                .filter(file -> file.digest().isPresent()
                        && name.source(commit, file.path()).isPresent())
                .max(Comparator.comparingLong(File::sizeBytes))
                .map(file -> name.file(commit, file.path()));
        if (sample.isEmpty() || !hub.isRefused(sample.get())) {
            return Optional.empty();
        }
        HubAnswer answer = hub.ask(sample.get()).answer();
        return answer.isRefusal()
                ? Optional.of(unavailable(name, answer.status(), answer.headers()))
                : Optional.empty();
    }

    private static void askForOthers(ModelName name, Hub hub, String commit, List<File> files)
            throws InterruptedException {
        int questions = 0;
        for (int i = 0; i < files.size(); i++) {
            File file = files.get(i);
            if (name.source(commit, file.path()).isEmpty()) {
                files.set(i, new File(file.path(), file.sizeBytes(), file.digest(), PATH_TOO_LONG));
            } else if (file.digest().isEmpty()) {
                questions++;
                files.set(i, questions > QUESTIONS_MAX ? file.unknown(TOO_MANY) : asked(name, hub, commit, file));
            }
        }
    }

    private static File asked(ModelName name, Hub hub, String commit, File file) throws InterruptedException {
        try {
            HubAnswer answer = hub.ask(name.file(commit, file.path())).answer();
            return answer.file()
                    .map(about -> new File(file.path(), file.sizeBytes(), Optional.of(about.digest()), ""))
                    .orElseGet(() -> file.unknown(unavailable(name, answer.status(), answer.headers())));
        } catch (HubFailed e) {
            return file.unknown(String.valueOf(e.getMessage()));
        }
    }
}
