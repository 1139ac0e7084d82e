package ringpull.api.rollout;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import ringpull.api.handover.Intake;
import ringpull.api.members.MissReason;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.Permit;
import ringpull.catalog.resolve.Resolved;
import ringpull.catalog.signature.Signatures;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.files.FileProblem;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.Platform;
import ringpull.core.metrics.Deliveries;
import ringpull.jobs.unpack.KeptImages;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.v1.RolloutTask;
import ringpull.v1.TaskOptions;

/**
 * Downloads the content of a rollout to this node. It reserves space for all of it first, so that one name cannot evict another.
 *
 * @param signatures empty if the configuration has no policy
 */
public record TaskRunner(
        FileBlobStore store,
        Catalog catalog,
        ContentPulls pulls,
        Optional<Signatures> signatures,
        Intake intake,
        RingNode ring,
        Deliveries deliveries,
        KeptImages unpacked,
        InstantSource clock) {

    private record Pinned(FileBlobStore store, PinOwner pins, Set<Digest> needed) implements TaskHold.Content {
        @Override
        public boolean isStored() {
            return needed.stream().allMatch(blob -> store.summary(blob).isPresent());
        }

        @Override
        public void release() {
            pins.close();
        }
    }

    /** @param sender describes who has asked for it, for the log */
    void run(RolloutTask task, String sender, TaskProgress progress, Consumer<TaskHold.Content> hold)
            throws TaskFailed, InterruptedException {
        List<Resolved> names = new ArrayList<>();
        try (PinOwner pins = store.pinOwner()) {
            pins.exempt();
            TaskOptions options = task.getOptions();
            if (options.getDryRun()) {
                List<NamedContent> contents =
                        task.getChecksList().stream().map(store.names()::decode).toList();
                pins.checkSpace(sum(expect(contents, progress)));
                unpack(options, contents, progress);
                return;
            }
            List<NamedContent> contents = new ArrayList<>();
            List<TaskFailed> failures = new ArrayList<>();
            for (RolloutTask.Name name : task.getNamesList()) {
                attempt(failures, () -> {
                    Resolved resolved = resolve(
                            Reference.parseName(name.getReference()),
                            options,
                            "",
                            new CallerIdentity.Node("", true, false));
                    contents.add(resolved.named(name.getName(), Permit.forAll(resolved, Permit.NONE), clock.instant()));
                    names.add(resolved);
                });
            }
            List<RolloutTask.Copy> copies = new ArrayList<>();
            for (RolloutTask.Copy copy : task.getCopiesList()) {
                attempt(failures, () -> {
                    contents.add(admit(copy));
                    copies.add(copy);
                });
            }
            if (contents.isEmpty() && task.getFirstId().isEmpty()) {
                report(failures, false); // the sender need not download anything
            }

            // A name that has failed may look complete, if it lists the private blobs of another.
            List<NamedContent> complete = new ArrayList<>();
            Map<Digest, Long> missing = reserve(contents, pins, progress);
            for (int i = 0; i < names.size(); i++) {
                Resolved name = names.get(i);
                NamedContent content = contents.get(i);
                attempt(failures, () -> {
                    download(name, progress);
                    intake.keep(content, options.getPin());
                    complete.add(content);
                });
            }
            for (RolloutTask.Copy copy : copies) {
                intake.copy(copy.getRequest(), sender, progress);
            }
            complete.addAll(contents.subList(names.size(), contents.size()));
            missing.keySet().removeIf(blob -> store.summary(blob).isEmpty());
            missing.forEach(deliveries::pulled);
            attempt(failures, () -> unpack(options, complete, progress));
            if (!task.getIsStep()) { // the copies must arrive first
                report(failures, !complete.isEmpty());
            }

            PinOwner held = store.pinOwner();
            held.exempt();
            held.pin(sizes(contents.stream().map(store.names()::asStored).toList()));
            hold.accept(new Pinned(
                    store, held, task.getIsStep() ? Set.of() : held.pinned().keySet()));
        } catch (StoreFull e) {
            throw new TaskFailed(MissReason.FULL, String.valueOf(e.getMessage()));
        } catch (StatusRuntimeException e) {
            throw new TaskFailed(MissReason.FAILED, String.valueOf(e.getStatus().getDescription()));
        } catch (IllegalArgumentException e) {
            throw new TaskFailed(MissReason.FAILED, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new TaskFailed(
                    MissReason.FAILED,
                    "its store cannot be read or written (" + FileProblem.describe(e) + "): check the disk there");
        } finally {
            names.forEach(Resolved::close);
        }
    }

    private interface NameWork {
        void run() throws TaskFailed, PullFailed, StoreFull, IOException, InterruptedException;
    }

    /** The failure of one name does not stop the others. */
    private static void attempt(List<TaskFailed> failures, NameWork work)
            throws TaskFailed, StoreFull, IOException, InterruptedException {
        try {
            work.run();
        } catch (PullFailed e) {
            failures.add(TaskFailed.of(e.reason(), String.valueOf(e.getMessage())));
        } catch (TaskFailed e) {
            failures.add(e);
        }
        // A copy will follow. Trying each name could take one timeout for each.
        if (!failures.isEmpty() && failures.getLast().reason == MissReason.ORIGIN) {
            throw failures.getLast();
        }
    }

    /** Throws if a name has failed. */
    private static void report(List<TaskFailed> failures, boolean isPartial) throws TaskFailed {
        if (!failures.isEmpty()) {
            TaskFailed first = failures.getFirst();
            throw new TaskFailed(
                    first.reason,
                    (failures.size() == 1 ? "" : failures.size() + " failures, such as: ") + first.getMessage(),
                    isPartial);
        }
    }

    Resolved resolve(Reference name, TaskOptions options, String hubToken, CallerIdentity identity)
            throws PullFailed, InterruptedException {
        return catalog.resolve(
                name,
                new Caller(
                        identity,
                        Caller.platform(options.getPlatform()),
                        Catalog.parsed(() -> new PathFilter(options.getIncludeList(), options.getExcludeList())),
                        hubToken,
                        Optional.empty(),
                        _ -> {}));
    }

    /** This node has no credentials for a private signature. Its clients are checked with theirs when they read the content. */
    private NamedContent admit(RolloutTask.Copy copy) throws TaskFailed {
        NamedContent content = intake.contentOf(copy.getRequest());
        checkPlatform(content.name(), copy.getPlatformsList(), Platform.host());
        if (!copy.getIsVerified()
                && signatures.filter(policies -> policies.enforces(content)).isPresent()) {
            throw new TaskFailed(
                    MissReason.POLICY,
                    "its signature policy covers " + content.name()
                            + ", which it cannot verify itself: run the command on a node with that policy");
        }
        return content;
    }

    /** @param offered empty if the copy does not depend on the sender's platform */
    static void checkPlatform(String name, List<String> offered, Platform own) throws TaskFailed {
        if (!offered.isEmpty()
                && offered.stream()
                        .allMatch(text -> own.rank(Platform.parse(text)).isEmpty())) {
            throw new TaskFailed(
                    MissReason.FAILED,
                    "it runs " + own + ", and the copy of " + name + " is for " + offered.getFirst()
                            + ": add --platform");
        }
    }

    /** Pins the blobs and records their names. Returns the sizes of those that are missing. */
    private Map<Digest, Long> reserve(List<NamedContent> contents, PinOwner pins, TaskProgress progress)
            throws TaskFailed, StoreFull, IOException {
        contents.forEach(content -> progress.contents.add(content.id()));
        Map<Digest, Long> missing = expect(contents, progress);
        pins.pin(sizes(contents.stream().map(store.names()::asStored).toList()));
        for (NamedContent content : contents) {
            store.names().record(content);
        }
        return missing;
    }

    Map<Digest, Long> expect(List<NamedContent> contents, TaskProgress progress) throws TaskFailed {
        Map<Digest, Long> missing = new HashMap<>();
        contents.stream()
                .flatMap(content -> content.parts().stream())
                .filter(store.names()::isMissing)
                .forEach(part -> missing.put(part.digest(), part.sizeBytes()));
        progress.expect(sum(sizes(contents)), missing);
        if (!missing.isEmpty() && ring.has(Restriction.PAUSED)) {
            throw new TaskFailed(MissReason.PAUSED, "run ringpull resume there");
        }
        if (!missing.isEmpty() && ring.isDrained()) {
            throw new TaskFailed(MissReason.DRAINED, "run ringpull resume there");
        }
        return missing;
    }

    void download(Resolved resolved, TaskProgress progress) throws TaskFailed, PullFailed, InterruptedException {
        for (PartProgress end : resolved.pull(pulls, progress)) {
            if (end.state() == PartProgress.State.FAILED) {
                throw TaskFailed.of(end.reason(), end.note());
            }
        }
        Optional<String> lack = resolved.lack();
        if (lack.isPresent()) {
            throw new TaskFailed(MissReason.ORIGIN, lack.get());
        }
    }

    /** Unpacks the images if the options say so. One that fails does not stop the others. */
    private void unpack(TaskOptions options, List<NamedContent> contents, TaskProgress progress)
            throws TaskFailed, InterruptedException {
        if (!options.getUnpack()) {
            return;
        }
        progress.beginUnpacking();
        Instant since = Instant.now(); // containerd's clock
        Set<String> failures = new LinkedHashSet<>();
        for (NamedContent image : contents.stream()
                .filter(content -> content.kind() == NamedContent.Kind.IMAGE)
                .toList()) {
            try {
                if (options.getDryRun()) {
                    unpacked.check();
                } else {
                    var _ = unpacked.keep(
                            image.name(), image.version(), Permit.ofMember(image), options.getPin(), since);
                }
            } catch (KeptImages.NotUnpacked e) {
                failures.add(String.valueOf(e.getMessage()));
            }
        }
        if (!failures.isEmpty()) {
            String more = failures.size() == 1 ? "" : " (the first of " + failures.size() + " failures)";
            throw new TaskFailed(MissReason.UNPACK, failures.iterator().next() + more);
        }
    }

    /** The sizes of the distinct blobs. */
    static Map<Digest, Long> sizes(List<NamedContent> contents) {
        Map<Digest, Long> sizes = new HashMap<>();
        contents.stream()
                .flatMap(content -> content.parts().stream())
                .filter(part -> part.sizeBytes() > 0)
                .forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        return sizes;
    }

    static long sum(Map<Digest, Long> sizes) {
        return sizes.values().stream().mapToLong(Long::longValue).sum();
    }
}
