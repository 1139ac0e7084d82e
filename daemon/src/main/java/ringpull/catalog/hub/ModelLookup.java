package ringpull.catalog.hub;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.hub.ModelFiles.File;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.RepositoryInfo;

/** Finds the files that a model's name selects, with their digests, and records the commit's list. Used once, by one thread. */
final class ModelLookup {

    /** The hub's list states the SHA-256 only of large files. Each other file needs its own request. */
    private static final int REQUESTS_AT_ONCE = 8;

    /** More lookups than this take longer than a search for another member's list, which has their results. */
    private static final int LOOKUPS_WITHOUT_SEARCH_MAX = 4 * REQUESTS_AT_ONCE;

    /** A home repeats its answer for this long. */
    private static final Duration HASHING_POLL = Duration.ofSeconds(1);

    private static final String PATH_TOO_LONG =
            "the path exceeds the limit of " + Source.Hub.CHARS_MAX + " characters; loaders get this file from the hub";

    private final ModelName name;
    private final HubRepository repository;
    private final Hub hub;
    private final Optional<String> authorization;
    private final List<File> files = new ArrayList<>();
    private final Map<String, Digest> found = new ConcurrentHashMap<>();

    /** After an outage or a rate limit, the remaining files are not looked up. */
    private final AtomicReference<@Nullable HubFailed> stopped = new AtomicReference<>();

    private Optional<Duration> age = Optional.empty();
    private boolean isLimited;
    private volatile boolean needsToken;

    ModelLookup(ModelName name, Hub hub, Optional<String> authorization) {
        this.name = name;
        this.repository = new HubRepository(name.kind(), name.repository());
        this.hub = hub;
        this.authorization = authorization;
    }

    /** Empty if the path is too long, or invalid. */
    static Optional<HubPath> path(ModelName name, String commit, File file) {
        try {
            return Optional.of(new HubRepository(name.kind(), name.repository()).file(commit, file.path()))
                    .filter(path -> path.source().isPresent());
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Whether the hub has refused or limited a request for a file. */
    boolean needsToken() {
        return needsToken;
    }

    /** Whether the last answer stands in for a branch or tag, because the hub limits requests without a token. */
    boolean isLimited() {
        return isLimited;
    }

    private void noteStale(Hub.Response response) {
        age = age.or(response::age);
        isLimited |= response.isLimited();
    }

    ModelFiles run() throws HubFailed, InterruptedException {
        ModelListing listing =
                new ModelListing(repository, name.toString(), ModelListing.pages(hub, authorization, this::noteStale));
        RepositoryInfo info = listing.info(name.revision());
        boolean isCurrent = age.isEmpty();
        String commit = info.commit();
        Optional<CommitFiles> list = hub.commits().find(repository, commit, authorization);
        if (list.isPresent()) {
            selectAll(list.get());
        } else {
            list = listing.files(repository.tree(commit), commit, this::select);
            files.sort(Comparator.comparing(File::path));
        }
        if (files.isEmpty()) {
            throw new HubFailed.NoFile(
                    commit,
                    name.filter().selectsAll() ? "there is no file " + name : "the patterns select no file of " + name);
        }
        Optional<ContentPart> record = Optional.empty();
        Optional<HubFailed> refusal = refusal(commit, list);
        if (refusal.isPresent()) {
            files.replaceAll(file -> file.unknown(refusal.get()));
        } else {
            if (authorization.isEmpty()) {
                adoptDigests(commit);
            }
            Collections.copy(
                    files,
                    Tasks.results(
                            Tasks.inParallel("lookup", REQUESTS_AT_ONCE, files, file -> () -> lookUp(commit, file)),
                            e -> new IllegalStateException("looking up the files of " + name, e)));
            if (list.isPresent() && !(needsToken && authorization.isPresent())) {
                CommitFiles complete = list.get().with(info.metadata(), found);
                record = hub.commits().keep(repository, isCurrent ? name.revision() : commit, complete, authorization);
            }
        }
        return new ModelFiles(name, commit, age, files, record, authorization);
    }

    /** The files that the hub last granted to this token. */
    Optional<ModelFiles> recalled() throws HubFailed {
        Optional<Commits.Known> known = hub.commits().granted(repository, name.revision(), authorization.orElseThrow());
        files.clear();
        if (known.isEmpty()) {
            return Optional.empty();
        }
        selectAll(known.get().files());
        files.replaceAll(
                file -> file.digest().isEmpty() ? file.unknown(Reason.UNREACHABLE, "the hub is unavailable") : file);
        String commit = known.get().files().commit();
        files.replaceAll(file -> path(name, commit, file).isEmpty() ? tooLong(file) : file);
        Optional<Duration> age = known.map(Commits.Known::age);
        return files.isEmpty()
                ? Optional.empty()
                : Optional.of(new ModelFiles(name, commit, age, files, Optional.empty(), authorization));
    }

    private void selectAll(CommitFiles list) throws HubFailed {
        for (CommitFiles.Entry entry : list.entries()) {
            select(entry);
        }
    }

    private void select(CommitFiles.Entry entry) throws HubFailed {
        if (!entry.isFolder() && name.has(entry.path())) {
            if (files.size() == ManifestJson.FILES_MAX) {
                throw ModelListing.tooLarge(name.toString(), ManifestJson.FILES_MAX + " files");
            }
            files.add(new File(entry.path(), entry.sizeBytes(), entry.digest()));
        }
    }

    /**
     * The list of a gated model is public, and may state the digests of files that the hub refuses. So one file is requested,
     * preferably none of the model card. With a token, the answer opens the whole list, so the file need not be a selected one.
     */
    private Optional<HubFailed> refusal(String commit, Optional<CommitFiles> list)
            throws HubFailed, InterruptedException {
        Stream<File> candidates = authorization.isPresent() && list.isPresent()
                ? list.get().entries().stream()
                        .filter(entry -> !entry.isFolder())
                        .map(entry -> new File(entry.path(), entry.sizeBytes(), entry.digest()))
                : files.stream();
        Optional<HubPath> sample = candidates
                .filter(file -> path(name, commit, file).isPresent())
                .max(Comparator.comparing((File file) -> !HubScope.isCard(file.path()))
                        .thenComparingLong(File::sizeBytes))
                .flatMap(file -> path(name, commit, file));
        if (sample.isEmpty()
                || (authorization.isEmpty()
                        && hub.isAllowed(sample.get())
                        && !hub.pause(sample.get()).isPositive())) {
            return Optional.empty();
        }
        if (authorization.isPresent()) {
            try (HubReply reply = hub.askFor(new HubRead(sample.get(), true, authorization))) {
                needsToken = reply.status() >= 400;
                HubFailed refusal = ModelListing.unavailable(name.toString(), reply.status(), reply.headers());
                return needsToken ? Optional.of(refusal) : Optional.empty();
            }
        }
        Hub.Response response = hub.ask(sample.get());
        HubAnswer answer = response.answer();
        boolean isRefused = answer.isRefusal() || answer.isOverQuota();
        needsToken = isRefused
                || (response.age().isPresent() && hub.pause(sample.get()).isPositive());
        HubFailed refusal = ModelListing.unavailable(name.toString(), answer.status(), answer.headers());
        if (!isRefused && HubScope.isCard(sample.get().text()) && !hub.isAllowed(sample.get())) {
            // The card's files are guessed by name, so a public one does not open the others.
            files.replaceAll(file -> new File(file.path(), file.sizeBytes(), Optional.empty()));
        }
        return isRefused ? Optional.of(refusal) : Optional.empty();
    }

    /**
     * Takes the digests of files that a member has looked up and still has. Files that may belong to the model card are left out,
     * because the hub decides about them separately.
     */
    private void adoptDigests(String commit) throws InterruptedException {
        if (files.stream().filter(ModelLookup::mayAdopt).count() > LOOKUPS_WITHOUT_SEARCH_MAX) {
            hub.membersList(repository, commit)
                    .ifPresent(list -> files.replaceAll(file -> mayAdopt(file) ? withDigestFrom(list, file) : file));
        }
    }

    private static boolean mayAdopt(File file) {
        return file.digest().isEmpty() && !HubScope.isCard(file.path());
    }

    private File withDigestFrom(CommitFiles list, File file) {
        Optional<Digest> digest = list.find(file.path())
                .filter(entry -> entry.sizeBytes() == file.sizeBytes())
                .flatMap(CommitFiles.Entry::digest)
                .filter(hub::isHeld);
        digest.ifPresent(known -> found.put(file.path(), known));
        return new File(file.path(), file.sizeBytes(), digest);
    }

    private File lookUp(String commit, File file) throws InterruptedException {
        Optional<HubPath> path = path(name, commit, file);
        if (path.isEmpty()) {
            return tooLong(file);
        }
        if (file.digest().isPresent()) {
            return file;
        }
        try {
            HubAnswer answer = ask(path.get());
            if (answer.file().isEmpty()) {
                if (answer.isRefusal() || answer.isOverQuota()) {
                    needsToken = true;
                }
                return answer.needsRelay()
                        ? file.unknown(
                                Reason.UNSUPPORTED,
                                answer.header("x-error-message").orElse("").replaceFirst("^Ringpull: ", ""))
                        : file.unknown(ModelListing.unavailable(name.toString(), answer.status(), answer.headers()));
            }
            HubAnswer.HubFile about = answer.file().get();
            if (about.sizeBytes() == file.sizeBytes()) {
                found.put(file.path(), about.digest());
            }
            return new File(file.path(), file.sizeBytes(), Optional.of(about.digest()));
        } catch (HubFailed e) {
            if (!e.isPermanent() && !e.isNotFound()) {
                stopped.set(e);
            }
            if (e.isBusy() && authorization.isEmpty()) {
                needsToken = true;
            }
            return file.unknown(
                    e.reasonForCaller(),
                    e.getMessage() + (e.isBusy() ? ": run the command again later to continue" : ""));
        }
    }

    private static File tooLong(File file) {
        return new File(file.path(), file.sizeBytes(), file.digest(), PATH_TOO_LONG, Reason.TOO_LARGE);
    }

    private HubAnswer ask(HubPath path) throws HubFailed, InterruptedException {
        HubFailed earlier = stopped.get();
        if (earlier != null) {
            Optional<Hub.Response> response = authorization.isEmpty() ? hub.recall(path) : Optional.empty();
            return response.orElseThrow(() -> earlier).answer();
        }
        try {
            return askOnce(path);
        } catch (HubFailed e) {
            if (e.isBusy() || !e.retryAfter().isPositive()) {
                throw e; // a token may avoid a rate limit
            }
            return hub.withRetries(() -> askOnce(path));
        }
    }

    private HubAnswer askOnce(HubPath path) throws HubFailed, InterruptedException {
        if (authorization.isPresent()) {
            return hub.describe(path, authorization.get());
        }
        HubAnswer answer = hub.ask(path).answer();
        while (answer.isHashing()) {
            Thread.sleep(HASHING_POLL);
            answer = hub.ask(path).answer();
        }
        return answer;
    }
}
