package ringpull.api.rollout;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import ringpull.api.admin.NodeAdmin;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.Permit;
import ringpull.catalog.resolve.Resolved;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.manifest.Platform;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;
import ringpull.v1.RolloutEvent;
import ringpull.v1.RolloutRequest;
import ringpull.v1.RolloutTask;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TakeRequest;
import ringpull.v1.TaskOptions;
import ringpull.v1.TaskState;

/** The names of one rollout, each resolved once on this node with the caller's credentials. It makes the tasks for the nodes. */
final class RolloutContent implements Rollout.Content, AutoCloseable {

    private final TaskRunner runner;
    private final FileBlobStore store;
    private final TaskOptions options;
    private final Relay relay;
    private final List<Entry> entries = new ArrayList<>();
    private final Map<ImageName, TagRecords.TagRecord> records = new HashMap<>();

    /** Guards the plans, and the platforms of the entries. */
    private final ReentrantLock planning = new ReentrantLock();

    private final Map<PlanKey, TaskPlan> plans = new HashMap<>();

    private record PlanKey(String platform, boolean copiesAll, Set<String> failed) {}

    /** A name as it was first resolved, and for each platform that a node has needed since. */
    private final class Entry {
        final RolloutItem item;
        final Optional<String> login;
        final long sizeBytes;
        final boolean isPrivate;
        final boolean hasPlatforms;
        final Map<String, RolloutItem> byPlatform = new HashMap<>();
        final Map<String, TaskFailed> failedPlatforms = new HashMap<>();

        Entry(RolloutItem item, String platform, Optional<String> login) {
            this.item = item;
            this.login = login;
            isPrivate = item.isPrivate();
            hasPlatforms = options.getPlatform().isEmpty() && !item.platforms().isEmpty();
            sizeBytes = hasPlatforms ? item.sizeOfOnePlatform() : TaskRunner.sum(item.sizes());
            byPlatform.put(platform, item);
        }

        /** Whether other nodes get a list of blobs, and do not resolve the name. */
        boolean isListed(boolean copiesAll) {
            return copiesAll
                    || options.getDryRun()
                    || isPrivate
                    || item.isPublishedModel()
                    || item.reference().isEmpty();
        }

        RolloutItem on(String platform) throws TaskFailed, InterruptedException {
            RolloutItem known = hasPlatforms && !platform.isEmpty() ? byPlatform.get(platform) : item;
            if (known != null) {
                return known;
            }
            TaskFailed failure = failedPlatforms.get(platform);
            if (failure == null) {
                try {
                    Resolved resolved = runner.resolve(
                            Reference.parseName(item.reference().orElseThrow()),
                            with(platform),
                            "",
                            new CallerIdentity.Node(login.orElse(""), true, false));
                    RolloutItem other = item(resolved, item.content().name());
                    byPlatform.put(platform, other);
                    return other;
                } catch (PullFailed e) {
                    failure = TaskFailed.of(e.reason(), String.valueOf(e.getMessage()));
                    failedPlatforms.put(platform, failure);
                }
            }
            throw failure;
        }
    }

    RolloutContent(TaskRunner runner, TaskOptions options, Relay relay) {
        this.runner = runner;
        this.store = runner.store();
        this.options = options;
        this.relay = relay;
    }

    private TaskOptions with(String platform) {
        return options.toBuilder().setPlatform(platform).build();
    }

    /** Nodes may copy a layer from each other, without a download by this node. So its grant is checked here. */
    private RolloutItem item(Resolved resolved, String name) throws PullFailed, InterruptedException {
        try {
            return new RolloutItem(
                    resolved.named(
                            name,
                            Permit.forAll(resolved, Permit.NONE),
                            runner.clock().instant()),
                    Optional.of(resolved));
        } catch (PullFailed | InterruptedException e) {
            resolved.close();
            throw e;
        }
    }

    void resolve(RolloutRequest.Name name, String hubToken) throws PullFailed, InterruptedException {
        Reference reference = Catalog.parsed(() -> Reference.parseName(name.getName()));
        Optional<String> login = Optional.of(name.getDockerConfig());
        String platform = Platform.host().toString();
        Resolved resolved;
        try {
            resolved = runner.resolve(reference, options, hubToken, new CallerIdentity.Node(name.getDockerConfig()));
        } catch (PullFailed e) {
            if (e.reason() != Reason.NO_PLATFORM || !options.getPlatform().isEmpty()) {
                throw e;
            }
            platform = "all";
            resolved = runner.resolve(
                    reference, with(platform), hubToken, new CallerIdentity.Node(name.getDockerConfig()));
        }
        Optional<String> lack = resolved.lack();
        if (lack.isPresent()) {
            resolved.close();
            throw new PullFailed(Reason.UNREACHABLE, resolved.name() + ": " + lack.get());
        }
        entries.add(new Entry(item(resolved, resolved.recordedName()), platform, login));
        addRecords(entries.getLast().item.content(), resolved.name());
    }

    private void addRecords(NamedContent content, String name) {
        if (!isDryRun()) {
            records.putAll(runner.intake().records().of(content, name));
        }
    }

    /** Whether an image is not made for this node's platform. */
    boolean lacksOwnPlatform() {
        return entries.stream().anyMatch(entry -> entry.byPlatform.containsKey("all"));
    }

    void lookUp(RolloutRequest.Name name, NodeAdmin node) throws IOException, PullFailed {
        List<NamedContent> found;
        try {
            found = node.stored(name.getName(), name.getVersion());
        } catch (StatusRuntimeException e) {
            throw new PullFailed(Reason.NOT_HELD, String.valueOf(e.getStatus().getDescription()));
        }
        for (NamedContent content : found) {
            if (content.parts().stream().anyMatch(store.names()::isMissing)) {
                throw new PullFailed(
                        Reason.STORE_FAILED,
                        "a blob of " + content.name() + " was lost before it could be copied: pull it again");
            }
            if (options.getUnpack() && content.kind() == NamedContent.Kind.IMAGE) {
                throw new PullFailed(Reason.NAME_INVALID, "--unpack needs the image's name: use " + content.name());
            }
            NamedContent stored = store.names().asStored(content);
            entries.add(new Entry(new RolloutItem(stored, Optional.empty()), "", Optional.empty()));
            addRecords(stored, stored.name());
        }
    }

    @Override
    public List<RolloutEvent.Content> describe() {
        return entries.stream()
                .map(entry -> RolloutEvent.Content.newBuilder()
                        .setName(entry.item.content().name())
                        .setVersion(entry.item.content().version())
                        .setSizeBytes(entry.sizeBytes)
                        .setPrivate(entry.isPrivate)
                        .setContainerImage(entry.item.isContainerImage())
                        .setNote(entry.item
                                .resolved()
                                .map(resolved ->
                                        String.join("; ", resolved.notes().get()))
                                .orElse(""))
                        .build())
                .toList();
    }

    @Override
    public boolean isDryRun() {
        return options.getDryRun();
    }

    @Override
    public boolean needsPlatform(boolean copiesAll) {
        return entries.stream().anyMatch(entry -> entry.hasPlatforms && entry.isListed(copiesAll));
    }

    @Override
    public List<Supplier<TakeRecordsRequest>> records() {
        return isDryRun() ? List.of() : runner.intake().records().requests(records);
    }

    @Override
    public TaskState relayed() {
        return relay.progress();
    }

    @Override
    public TaskPlan plan(String platform, boolean copiesAll) throws TaskFailed, InterruptedException {
        planning.lockInterruptibly();
        try {
            Map<String, TaskFailed> failures = relay.failures();
            PlanKey key = new PlanKey(platform, copiesAll, failures.keySet());
            TaskPlan plan = plans.get(key);
            if (plan == null) {
                plan = newPlan(key, failures);
                plans.put(key, plan);
            }
            return plan;
        } finally {
            planning.unlock();
        }
    }

    private TaskPlan newPlan(PlanKey key, Map<String, TaskFailed> failures) throws TaskFailed, InterruptedException {
        boolean unpacks = options.getUnpack() && entries.stream().anyMatch(entry -> entry.item.isContainerImage());
        RolloutTask.Builder task =
                RolloutTask.newBuilder().setOptions(options.toBuilder().setUnpack(unpacks));
        List<RolloutItem> listed = new ArrayList<>();
        List<TaskFailed> problems = new ArrayList<>();
        for (Entry entry : entries) {
            TaskFailed failure = failures.get(entry.item.content().id());
            if (!entry.isListed(key.copiesAll)) {
                task.addNamesBuilder()
                        .setName(entry.item.content().name())
                        .setReference(entry.item.reference().orElseThrow());
            } else if (failure != null) {
                problems.add(failure);
            } else {
                try {
                    listed.add(entry.on(key.platform));
                } catch (TaskFailed e) {
                    problems.add(e);
                }
            }
        }
        if (problems.size() == entries.size()) {
            throw problems.getFirst();
        }
        Optional<TaskFailed> problem = problems.stream().findFirst();
        if (isDryRun() || listed.isEmpty()) {
            listed.forEach(item -> task.addChecks(store.names().encode(item.content())));
            return new TaskPlan(Optional.empty(), List.of(), SentTask.of(task.build()), problem);
        }
        return withCopies(task, listed, problem);
    }

    private TaskPlan withCopies(RolloutTask.Builder last, List<RolloutItem> items, Optional<TaskFailed> problem)
            throws TaskFailed {
        RolloutTask.Builder reserving = RolloutTask.newBuilder()
                .setIsStep(true)
                .addAllNames(last.getNamesList())
                .setOptions(TaskOptions.newBuilder()
                        .setPlatform(options.getPlatform())
                        .addAllInclude(options.getIncludeList())
                        .addAllExclude(options.getExcludeList()));
        for (RolloutItem item : items) {
            RolloutTask.Copy copy = copy(item)
                    .addAllPlatforms(options.getPlatform().isEmpty() ? item.platforms() : List.of())
                    .build();
            reserving.addCopies(
                    copy.toBuilder().setRequest(copy.getRequest().toBuilder().clearBlobs()));
            TakeRequest.Builder whole = copy.getRequest().toBuilder().setPin(options.getPin());
            last.addCopies(copy.toBuilder().setRequest(whole));
        }
        SentTask first = SentTask.of(reserving.build());
        List<TaskPlan.Step> steps = new ArrayList<>();
        for (Relay.Batch batch : relay.divide(items)) {
            RolloutTask.Builder step = RolloutTask.newBuilder().setIsStep(true).setFirstId(first.id());
            batch.items.forEach(item -> step.addCopies(copy(item)));
            steps.add(new TaskPlan.Step(batch, SentTask.of(step.build())));
        }
        return new TaskPlan(
                Optional.of(first),
                steps,
                SentTask.of(last.setFirstId(first.id()).build()),
                problem);
    }

    /** Lists all blobs, also those that this node has yet to download. */
    private RolloutTask.Copy.Builder copy(RolloutItem item) {
        NamedContent content = item.content();
        TakeRequest.Builder request = TakeRequest.newBuilder()
                .setContent(store.names().encode(content))
                .setMayEvict(true);
        runner.intake().publishedVersion(content).ifPresent(request::setPublished);
        Map<Digest, String> origins = item.sources();
        Set<Digest> seen = new HashSet<>();
        for (int i = 0; i < content.parts().size(); i++) {
            NamedContent.Part part = content.parts().get(i);
            if (part.sizeBytes() > 0 && seen.add(part.digest())) {
                Set<String> sources = new TreeSet<>(
                        store.find(part.digest()).map(StoredBlob::sources).orElse(Set.of()));
                Optional.ofNullable(origins.get(part.digest())).ifPresent(sources::add);
                request.addBlobsBuilder().setPart(i).addAllSources(sources);
            }
        }
        return RolloutTask.Copy.newBuilder()
                .setRequest(request)
                .setIsVerified(runner.signatures()
                        .filter(policies -> policies.hasVerified(content))
                        .isPresent());
    }

    @Override
    public void close() {
        entries.stream()
                .flatMap(entry -> entry.byPlatform.values().stream())
                .forEach(item -> item.resolved().ifPresent(Resolved::close));
    }
}
