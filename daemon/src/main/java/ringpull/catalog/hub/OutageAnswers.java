package ringpull.catalog.hub;

import com.google.common.collect.Sets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.hub.Hub.Response;
import ringpull.catalog.tag.PinnedNames;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.files.PathFilter;
import ringpull.core.limits.Caches;
import ringpull.origin.hub.CommitAnswers;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.RepositoryInfo;

/**
 * Answers anonymous requests from the ring's records, while the hub is unreachable or limits requests. A commit is answered without
 * a time limit. A branch means the commit of the latest record that is younger than {@code [mirror] tag_stale_max}. A pinned branch
 * means that commit only if the ring has its files, and otherwise the pinned one. Thread-safe.
 */
final class OutageAnswers {
    private static final int LOADS_MAX = 1_024;
    private static final Duration LOAD_LASTS = Duration.ofMinutes(10);

    private final HubOrigin origin;
    private final HubAccess access;
    private final HubRecords records;
    private final AnswerReader reader;

    /** The commits of the branches that loaders are reading file by file. */
    private final Map<ImageName, String> loading;

    private record Branch(String commit, Duration age) {}

    OutageAnswers(HubOrigin origin, HubAccess access, HubRecords records, AnswerReader reader) {

        this.loading = Caches.map(LOADS_MAX, LOAD_LASTS, records.clock);
        this.origin = origin;
        this.access = access;
        this.records = records;
        this.reader = reader;
    }

    Optional<Response> recall(HubPath path) throws HubFailed, InterruptedException {
        if (access.isRefused(path)) {
            return Optional.of(new Response(access.refusal(path), Optional.empty()));
        }
        Optional<Response> own =
                recorded(path).filter(response -> !response.answer().needsRelay());
        Optional<HubQuestion> question = HubQuestion.of(path);
        if (question.isEmpty()) {
            return own;
        }
        if (path.isFixed()) {
            return own.isPresent()
                    ? own
                    : atCommit(path, question.get(), question.get().revision());
        }
        Optional<Branch> pinned = pinned(question.get(), own);
        if (pinned.isPresent()) {
            // An answer about another commit would mix two versions.
            Optional<Response> same = own.filter(
                    response -> RepositoryInfo.commit(response.answer()).equals(Optional.of(pinned.get().commit)));
            return same.isPresent()
                    ? same
                    : atCommit(path, question.get(), pinned.get().commit)
                            .map(response -> new Response(response.answer(), Optional.of(pinned.get().age)));
        }

        Optional<Branch> branch = branch(question.get(), records::isUsable);
        if (branch.isEmpty()
                || own.filter(response -> isUpToDate(response, branch.get())).isPresent()) {
            return own;
        }
        return atCommit(path, question.get(), branch.get().commit)
                .map(response -> new Response(response.answer(), Optional.of(branch.get().age)))
                .or(() -> own);
    }

    /** Notes a current answer of the hub about a branch. */
    void answered(HubPath path, HubAnswer answer) throws InterruptedException {
        Optional<ImageName> name =
                HubQuestion.of(path).flatMap(question -> HubRecords.tag(question.repository(), question.revision()));
        if (name.isPresent()) {
            records.pins.answered(name.get().source());
            answer.header("x-repo-commit")
                    .filter(commit -> path.isFile() && HubPath.isCommit(commit))
                    .ifPresent(commit -> loading.put(name.get(), commit));
            if (isGone(answer)) {
                records.pins.deleted(name.get());
            }
        }
    }

    private static boolean isGone(HubAnswer branch) {
        return branch.header("x-error-code").equals(Optional.of("RevisionNotFound"));
    }

    /** The commit of a pinned branch. Empty if the pin changes nothing. */
    private Optional<Branch> pinned(HubQuestion question, Optional<Response> own)
            throws HubFailed, InterruptedException {
        HubRepository repository = question.repository();
        PinnedNames pins = records.pins;
        ImageName name = HubRecords.tag(repository, question.revision()).orElse(null);
        if (name == null) {
            return Optional.empty();
        }
        List<Commits.Known> pinned = records.lists(name, pins.find(name));
        if (pinned.isEmpty()) {
            return Optional.empty();
        }
        Optional<Branch> last = branch(question, pins::isUsable);
        Duration servedAgo = last.map(Branch::age).orElse(pinned.getFirst().age());
        Optional<HubPath> info = last.isEmpty() ? path(() -> repository.info(question.revision())) : Optional.empty();
        Optional<Response> about = info.isEmpty() ? Optional.empty() : recorded(info.get(), false, _ -> true);
        Stream<Duration> goneAgo = Stream.concat(own.stream(), about.stream())
                .filter(response -> isGone(response.answer()))
                .flatMap(response -> response.age().stream());
        if (Stream.concat(pins.deletedAgo(name).stream(), goneAgo).anyMatch(age -> age.compareTo(servedAgo) <= 0)) {
            return Optional.empty();
        }
        // The pin of a running prefetch lacks files, like one with patterns.
        Commits.Known best = pinned.stream()
                .min(Comparator.comparingInt(known -> lacking(known.files()).size()))
                .orElseThrow();
        String commit = best.files().commit();
        boolean usesLast = last.isPresent()
                && (last.get().commit.equals(commit) || isInRing(repository, last.get().commit, lacking(best.files())));
        Branch chosen = usesLast ? last.get() : new Branch(commit, best.age());
        String begun = loading.getOrDefault(name, chosen.commit);
        if (question.route() == HubQuestion.Route.FILE && !begun.equals(chosen.commit)) {
            // A running load must not continue with the files of another commit.
            return Optional.of(new Branch(begun, LOAD_LASTS)).filter(branch -> pins.isUsable(branch.age));
        }
        boolean isLeftToRecords = switch (question.route()) {
            case FILE, INFO -> false;
            // The hub's own answers have more details, and state no commit.
            case TREE, PATHS, REFS -> usesLast && records.isUsable(chosen.age);
        };
        if (isLeftToRecords || !pins.isUsable(chosen.age)) {
            return Optional.empty();
        }
        boolean hidesLater = own.filter(response -> response.age().orElseThrow().compareTo(chosen.age) < 0)
                .flatMap(response -> RepositoryInfo.commit(response.answer()))
                .filter(later -> !later.equals(chosen.commit))
                .isPresent();
        if (!usesLast || hidesLater) {
            pins.reportUse(
                    name,
                    new ModelName(repository.kind(), repository.name(), question.revision(), "", PathFilter.ALL)
                            .toString(),
                    chosen.commit);
        }
        return Optional.of(chosen);
    }

    /** The paths of the files that this node cannot get, or whose digests the list does not state. */
    private Set<String> lacking(CommitFiles list) {
        return list.entries().stream()
                .filter(file -> !file.isFolder()
                        && file.sizeBytes() > 0
                        && file.digest()
                                .filter(digest -> records.pins.isAvailable(digest, file.sizeBytes()))
                                .isEmpty())
                .map(CommitFiles.Entry::path)
                .collect(Collectors.toSet());
    }

    /** @param unwanted the files that the pin leaves out too */
    private boolean isInRing(HubRepository repository, String commit, Set<String> unwanted)
            throws HubFailed, InterruptedException {
        Optional<Set<String>> unlisted = lists(repository, commit).stream()
                .map(known -> lacking(known.files()))
                .reduce(Sets::intersection);
        for (String file : Sets.difference(unlisted.orElse(Set.of()), unwanted)) {
            // A loader's list has no digests of small files.
            Optional<HubPath> path = path(() -> repository.file(commit, file));
            if (path.isEmpty()
                    || recorded(path.get())
                            .flatMap(response -> response.answer().file())
                            .filter(found -> records.pins.isAvailable(found.digest(), found.sizeBytes()))
                            .isEmpty()) {
                return false;
            }
        }
        return unlisted.isPresent();
    }

    private static boolean isUpToDate(Response own, Branch branch) {
        return own.age().orElseThrow().compareTo(branch.age) <= 0
                || RepositoryInfo.commit(own.answer()).equals(Optional.of(branch.commit));
    }

    /** The latest recorded answer for exactly this path. */
    private Optional<Response> recorded(HubPath path) throws HubFailed, InterruptedException {
        return recorded(path, path.isFixed());
    }

    private Optional<Response> recorded(HubPath path, boolean ofAnyAge) throws HubFailed, InterruptedException {
        return recorded(path, ofAnyAge, records::isUsable);
    }

    private Optional<Response> recorded(HubPath path, boolean ofAnyAge, Predicate<Duration> isUsable)
            throws HubFailed, InterruptedException {
        if (path.source().isEmpty()) {
            return Optional.empty();
        }
        ImageName tag = new ImageName(path.source().get(), HubOrigin.TAG);
        for (SharedRecords.Found record : records.all(tag)) {
            boolean isRecent = isUsable.test(record.age());
            Optional<HubAnswer> answer =
                    isRecent || ofAnyAge ? reader.read(tag, record.digest(), record.sizeBytes()) : Optional.empty();
            if (answer.filter(found -> isRecent || found.isCacheable()).isPresent()) {
                origin.learn(path, answer.get());
                return Optional.of(new Response(answer.get(), Optional.of(record.age())));
            }
        }
        return Optional.empty();
    }

    /** The commit of the latest pull, or of the latest answer about the branch. */
    private Optional<Branch> branch(HubQuestion question, Predicate<Duration> isUsable)
            throws HubFailed, InterruptedException {
        Optional<Branch> pulled = records.recall(question.repository(), question.revision(), isUsable).stream()
                .findFirst()
                .map(known -> new Branch(known.files().commit(), known.age()));
        Optional<HubPath> info = path(() -> question.repository().info(question.revision()));
        Optional<Response> response = info.isEmpty() ? Optional.empty() : recorded(info.get(), false, isUsable);
        if (response.isEmpty()
                || pulled.filter(branch ->
                                branch.age.compareTo(response.get().age().orElseThrow()) <= 0)
                        .isPresent()) {
            return pulled;
        }
        // Empty if the latest answer says that the branch is gone.
        return RepositoryInfo.commit(response.get().answer())
                .filter(HubPath::isCommit)
                .map(commit -> new Branch(commit, response.get().age().orElseThrow()));
    }

    /** Empty if the result would be too long. */
    private static Optional<HubPath> path(Supplier<HubPath> build) {
        try {
            return Optional.of(build.get());
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private Optional<Response> atCommit(HubPath path, HubQuestion question, String commit)
            throws HubFailed, InterruptedException {
        for (Commits.Known known : lists(question.repository(), commit)) {
            // The list of a gated repository is public, and may name files that are not.
            Optional<HubAnswer> answer = CommitAnswers.answer(known.files(), question)
                    .filter(found -> found.file().isEmpty() || access.isAllowed(path));
            if (answer.isPresent()) {
                return Optional.of(new Response(answer.get(), Optional.of(known.age())));
            }
        }
        if (question.route() != HubQuestion.Route.FILE) {
            return Optional.empty();
        }
        // The list has no digest for the file, which a loader may have requested under another revision.
        String other = path.isFixed() ? HubQuestion.DEFAULT_BRANCH : commit;
        Optional<HubPath> otherPath = path(() -> question.repository().file(other, question.file()));
        return otherPath.isEmpty()
                ? Optional.empty()
                : recorded(otherPath.get(), true)
                        .filter(response ->
                                response.answer().header("x-repo-commit").equals(Optional.of(commit)));
    }

    /** Without a recorded list, one is put together from the recorded pages, which is all that earlier releases kept. */
    private List<Commits.Known> lists(HubRepository repository, String commit) throws HubFailed, InterruptedException {
        List<Commits.Known> known = records.recall(repository, commit);
        if (!known.isEmpty()) {
            return known;
        }
        List<Duration> ages = new ArrayList<>();
        ModelListing listing = new ModelListing(repository, repository.name(), page -> {
            Response response =
                    recorded(page).orElseThrow(() -> new HubFailed(Reason.NOT_FOUND, "no record of " + page));
            response.age().ifPresent(ages::add);
            return ModelListing.reply(response.answer());
        });
        try {
            Optional<HubPath> first = path(() -> repository.tree(commit));
            Optional<CommitFiles> files =
                    first.isEmpty() ? Optional.empty() : listing.files(first.get(), commit, _ -> {});
            files.ifPresent(list -> records.keep(repository, commit, list, Optional.empty()));
            return files.stream()
                    .map(list -> new Commits.Known(list, ages.getFirst()))
                    .toList();
        } catch (HubFailed e) {
            return List.of();
        }
    }
}
