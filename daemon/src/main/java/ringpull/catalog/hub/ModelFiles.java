package ringpull.catalog.hub;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Login;
import ringpull.origin.hub.HubPath;

/**
 * The files of a model that its name selects.
 *
 * @param commit the commit that the revision resolves to
 * @param age of the cached answer, if the hub is unreachable
 * @param record the stored blob that holds the commit's file list. Loaders need it in an outage, so it is pinned with the files
 * @param authorization present if the files can be read only with this token
 */
public record ModelFiles(
        ModelName name,
        String commit,
        Optional<Duration> age,
        List<File> files,
        Optional<ContentPart> record,
        Optional<String> authorization) {
    public ModelFiles {
        files = List.copyOf(files);
    }

    /**
     * @param digest empty if the note says why it is not known
     * @param note may be empty
     * @param reason why the file cannot be downloaded; otherwise {@code OK}
     */
    public record File(String path, long sizeBytes, Optional<Digest> digest, String note, Reason reason) {
        public File(String path, long sizeBytes, Optional<Digest> digest) {
            this(path, sizeBytes, digest, "", Reason.OK);
        }

        /** Whether the file can be downloaded. */
        public boolean isAvailable() {
            return digest.isPresent() && reason == Reason.OK;
        }

        File unknown(Reason reason, String why) {
            return new File(path, sizeBytes, Optional.empty(), why, reason);
        }

        File unknown(HubFailed why) {
            return unknown(why.reasonForCaller(), String.valueOf(why.getMessage()));
        }
    }

    /** Where a model's signature verdicts are in the journal. No blob has this digest. */
    public static Digest mark(String commit) {
        return Digest.of(("signature of " + commit).getBytes(StandardCharsets.UTF_8));
    }

    /** Whether these are all files of the name, and each can be downloaded. */
    public boolean isWhole() {
        return name.filter().selectsAll() && files.stream().allMatch(File::isAvailable);
    }

    /** Empty if the file's digest is unknown, or its path is too long. */
    public Optional<Source> source(File file) {
        return file.digest()
                .flatMap(digest -> ModelLookup.path(name, commit, file)
                        .flatMap(HubPath::source)
                        .map(source -> authorization
                                .<Source>map(token ->
                                        new Grant(source, ContentKind.BLOB, digest, "", file.sizeBytes(), token))
                                .orElse(source)));
    }

    /** The files that can be fetched, each with its source. */
    public Map<ContentPart, Source> parts() {
        Map<ContentPart, Source> parts = new LinkedHashMap<>();
        for (File file : files) {
            source(file).ifPresent(source -> {
                Digest digest = file.digest().orElseThrow();
                parts.put(ContentPart.file(digest, file.sizeBytes()), source);
            });
        }
        return parts;
    }

    /** Lists a public model's files. Queries the hub only for answers that the ring has not cached. No policy applies. */
    public static ModelFiles of(ModelName name, Hub hub) throws HubFailed, InterruptedException {
        return of(name, hub, Optional.empty());
    }

    /** @param authorization the caller's Authorization header. It is used if the hub refuses or limits requests without one */
    public static ModelFiles of(ModelName name, Hub hub, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        ModelLookup anonymous = new ModelLookup(name, hub, Optional.empty());
        if (authorization.isEmpty()) {
            return anonymous.run();
        }
        ModelLookup withToken = new ModelLookup(name, hub, authorization);
        Optional<ModelFiles> open = Optional.empty();
        try {
            open = Optional.of(anonymous.run()).filter(_ -> !anonymous.needsToken());
            if (open.isPresent() && !anonymous.isLimited()) {
                return open.get();
            }
        } catch (HubFailed e) {
            switch (e.next(Login.HERE)) {
                case TRY_LOGIN -> {}
                case USE_RECORD -> {
                    return withToken.recalled().orElseThrow(() -> e);
                }
                default -> throw e;
            }
        }
        try {
            return withToken.run();
        } catch (HubFailed e) {
            return Stream.concat(open.stream(), withToken.recalled().stream())
                    .filter(_ -> e.next(Login.NONE) == NextStep.USE_RECORD)
                    .min(Comparator.comparing(last -> last.age().orElseThrow()))
                    .orElseThrow(() -> e);
        }
    }

    @Override
    public String toString() {
        return name + " at " + commit; // without the token
    }
}
