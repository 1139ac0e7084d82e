package ringpull.api.control;

import io.grpc.Status;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.Permit;
import ringpull.catalog.resolve.Resolved;
import ringpull.catalog.url.FileDoesNotFit;
import ringpull.catalog.url.UrlFiles;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.OriginException;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlNames;
import ringpull.origin.url.WebFile;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.v1.Contents;
import ringpull.v1.ResolveRequest;

/**
 * Runs one call of the control socket that resolves, fetches or reads content.
 *
 * <p>One call that downloads a whole name would not suit a copy: its folder may have most files already, and the rest may not fit into
 * the store together. But a caller cannot be allowed to read any digest either, because the store has other tenants' private blobs. So
 * the work is split into three calls, whose shared state belongs to the command's connection ({@link Granted}, {@link ConnectionPins}).
 *
 * <p>{@link #resolve} asks the catalog with the caller's identity, and grants the name's content to the connection. {@code fetch}
 * downloads all of a granted name, or some of its blobs. {@link #read} sends a stored file.
 *
 * <p>Being listed in a granted manifest does not make a blob readable, because a manifest can name any digest. Reading also needs a
 * {@link Permit}, which is requested only in {@link #allowRead}.
 *
 * <p>Blobs are pinned before they are downloaded, so that a later file cannot evict an earlier one. The pins end with the connection at
 * the latest. If a single blob does not fit and the caller allows it, its bytes bypass the store and are sent in the response.
 *
 * <p>An instance serves one call. The constructor takes the connection's state from the gRPC context, so it must run on the thread that
 * has received the call. The other methods block. See docs/design/access-and-signatures.md.
 */
final class ContentCall {
    /** Each read counts with one reply against the limit for all users, and a command runs eight reads at once. */
    private static final int READ_BYTES = 128 << 10;

    private final ControlServer.Sources sources;
    private final PinOwner pins = ConnectionPins.current();
    private final Granted granted = ConnectionPins.granted();
    private final Optional<User> user = ConnectionPins.user();
    private final PullCall call;
    private final UrlRenewals renewals;

    /** Whether the caller copies the blobs of this call out of the store. */
    private boolean isCopy;

    /** Must be created on the thread that has received the call. */
    ContentCall(ControlServer.Sources sources, PullCall call, UrlRenewals renewals) {
        this.sources = sources;
        this.call = call;
        this.renewals = renewals;
    }

    /** Grants the content of a name to the connection. */
    Contents resolve(ResolveRequest request) throws PullFailed, StoreFull, InterruptedException {
        admit(request);
        // With a URL, the name only identifies the file.
        boolean isShared = Reference.parse(request.getName()) instanceof Reference.Shared;
        if (isShared && !request.getDigest().isEmpty()) {
            throw new PullFailed(Reason.NAME_INVALID, "a file of a shared file system takes no digest");
        }
        Reference name = request.getUrl().isEmpty() || isShared
                ? Reference.parseName(request.getName())
                : new Reference.Url(request.getName());
        AtomicReference<PullCall> current = new AtomicReference<>(call);
        Caller caller = caller(request, () -> renewals.ask(Objects.requireNonNull(current.get())));
        Resolved resolved = sources.catalog().resolve(name, caller);
        if (request.getLacksChecksumFile() && resolved instanceof Resolved.Web(WebFile file)) {
            file.skipChecksumFile();
        }
        Contents.Builder contents = Contents.newBuilder();
        try {
            contents.setName(resolved.name())
                    .setVersion(resolved.version())
                    .setNote(String.join("; ", resolved.notes().get()));
            resolved.files().forEach(file -> contents.addFiles(PullCall.file(file)));
            if (caller.identity() instanceof CallerIdentity.Pod || request.getReserves()) {
                resolved.blobs()
                        .keySet()
                        .forEach(part -> contents.putBlobBytes(part.digest().toString(), part.sizeBytes()));
            }
            if (resolved instanceof Resolved.Artifact artifact) {
                grant(artifact, request, caller, contents);
            } else if (request.getCopy() && resolved instanceof Resolved.FileList list) {
                recordName(list);
                granted.replaceFiles(list.sources());
            } else {
                pinStored(resolved instanceof Resolved.FileList list ? list.extras() : resolved.blobs());
            }
            if (request.getReserves()) {
                pin(resolved.blobs().keySet());
                recordName(resolved);
                contents.setIsPrivate(resolved.blobs().keySet().stream()
                        .anyMatch(part -> part.digest().isPrivate()));
            }
            if (request.getWantsSmallFiles() && resolved instanceof Resolved.FileList list) {
                downloadSmallFiles(list, contents);
            }
            if (!request.getCopy() || resolved instanceof Resolved.Blob || resolved instanceof Resolved.Web) {
                contents.setId(granted.add(new Granted.Name(resolved, request, current)));
            }
            return contents.setAvailableBytes(pins.availableBytes()).build();
        } finally {
            if (contents.getId().isEmpty()) {
                resolved.close();
            }
        }
    }

    private void admit(ResolveRequest request) throws PullFailed {
        if (user.isPresent()) {
            user.get().checkGranted();
        }
        if (!request.getCopy()) {
            pins.exempt(); // a copy can bypass the store, and may need the same disk
        }
        if (request.getWillRead()) {
            pins.willRead();
        }
    }

    /** Resolves one of an {@link ObjectBatch}, whose links are not renewed. The caller closes the result. Thread-safe. */
    WebFile resolveObject(ResolveRequest request) throws PullFailed, InterruptedException {
        admit(request);
        Resolved resolved =
                sources.catalog().resolve(new Reference.Url(request.getName()), caller(request, Optional::empty));
        if (!(resolved instanceof Resolved.Web(WebFile file))) {
            throw new IllegalStateException("a URL has resolved to " + resolved.kind());
        }
        if (request.getLacksChecksumFile()) {
            file.skipChecksumFile();
        }
        return file;
    }

    /** Downloads blobs that members have. They become readable only with {@link #pullObject}. */
    List<PartProgress> pullFromMembers(Map<ContentPart, Source> blobs) throws StoreFull, InterruptedException {
        pin(blobs.keySet());
        List<PartProgress> ended = sources.pulls().pull(blobs, _ -> {});
        var _ = failures(ended);
        return ended;
    }

    /**
     * Pulls one of an {@link ObjectBatch}. Thread-safe.
     *
     * @param arrived the end of its download, if that was part of this call
     */
    PartProgress pullObject(WebFile file, String name, Optional<Digest> digest, Optional<PartProgress> arrived)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        PartProgress pulled = pullAndName(file, name, digest, new FileProgress(UrlFiles.Progress.NONE))
                .parts()
                .getFirst();
        List<PartProgress> end = List.of(hasArrived(pulled) ? arrived.orElse(pulled) : pulled);
        if (failures(end) == 0) {
            allowRead(new Resolved.Web(file), pulled.part());
            countDelivered(end);
        }
        return end.getFirst();
    }

    /** The events tell the caller if one has failed. */
    private void downloadSmallFiles(Resolved.FileList list, Contents.Builder contents)
            throws PullFailed, StoreFull, InterruptedException {
        Map<String, ContentPart> small = SmallFiles.of(list);
        Map<ContentPart, Source> blobs = new HashMap<>(list.sources());
        blobs.keySet().retainAll(Set.copyOf(small.values()));
        var _ = download(Resolved.FileList.of(blobs), this::whileResolving);
        for (Contents.File.Builder file : contents.getFilesBuilderList()) {
            Optional.ofNullable(small.get(file.getPath()))
                    .ifPresent(part -> file.setStoredName(part.digest().fileName()));
        }
    }

    private Caller caller(ResolveRequest request, WebFile.Renewal renewal) throws PullFailed {
        return new Caller(
                identity(request),
                Caller.platform(request.getPlatform()),
                Catalog.parsed(() -> new PathFilter(request.getIncludeList(), request.getExcludeList())),
                request.getHubToken(),
                Optional.of(request.getUrl())
                        .filter(url -> !url.isEmpty())
                        .map(url -> new Caller.Link(
                                new FileLink(url, request.getBearer(), request.getPrivateUrl()),
                                user.isEmpty()
                                        && (!request.hasTenantDockerConfig() || request.getTenantServerAllowed()),
                                request.getRenews() ? Optional.of(renewal) : Optional.empty())),
                this::whileResolving);
    }

    private CallerIdentity identity(ResolveRequest request) {
        if (user.isPresent()) {
            return new CallerIdentity.User(request.getTenantDockerConfig(), request.getHasCredentialHelper());
        }
        return request.hasTenantDockerConfig()
                ? new CallerIdentity.Pod(request.getTenantDockerConfig(), request.getTenantNameAllowed())
                : new CallerIdentity.Node(request.getDockerConfig(), false, request.getHasCredentialHelper());
    }

    /** The caller does not know the files yet, so their downloads are reported when it fetches them. */
    private void whileResolving(PartProgress step) {
        if (step.state() == PartProgress.State.DONE && !isManifest(step.part())) {
            granted.unreported.put(step.part().digest(), step);
        } else {
            call.accept(step);
        }
    }

    private void grant(Resolved.Artifact artifact, ResolveRequest request, Caller caller, Contents.Builder contents)
            throws PullFailed, StoreFull, InterruptedException {
        Image image = artifact.image();
        if (artifact.tenant().isEmpty()
                && caller.platform().isPresent()
                && !request.getPlatform().isEmpty()) {
            sources.pulls().checkPlatform(image, caller.platform().get(), caller.progress());
        }
        if (request.getCopy()) {
            recordName(artifact);
        }
        List<ContentPart> manifests = artifact.blobs().keySet().stream()
                .filter(ContentCall::isManifest)
                .toList();
        try {
            pin(manifests);
        } catch (StoreFull e) {
            // A copy can fetch manifests past the store. Any other caller learns how much space it needs in all.
            if (!request.getCopy()) {
                pin(artifact.blobs().keySet());
            }
        }
        granted.addLayers(artifact, request);
        contents.setListedName(artifact.recordedName());
        manifests.forEach(part -> allowRead(artifact, part));
        contents.setUsedLogin(
                artifact.tenant().isPresent() && !caller.identity().isTenant());
        contents.setRepository(image.name().source().wireName()).setIsContainerImage(image.isRunnable());
        manifests.forEach(part ->
                contents.putManifests(part.digest().toString(), part.digest().fileName()));
    }

    /** Lets the connection read a blob of a name that it has resolved, if it gets a permit. */
    private void allowRead(Resolved resolved, ContentPart stored) {
        granted.allowRead(stored, Permit.forOne(resolved, stored.digest(), user.isEmpty()));
    }

    /** Keeps blobs that no origin has while the fetch waits for its turn. */
    private void pinStored(Map<ContentPart, Source> blobs) {
        try {
            pin(blobs.keySet().stream()
                    .filter(part -> sources.store().summary(part.digest()).isPresent())
                    .toList());
        } catch (StoreFull e) {
            // The fetch reports how much space it needs in all.
        }
    }

    private void recordName(Resolved resolved) {
        if (resolved instanceof Resolved.FileList list) {
            sources.names().model(list.name(), list.version(), list.parts(), list.isWhole());
        } else if (resolved instanceof Resolved.Artifact artifact) {
            sources.names().image(artifact.listedName(), artifact.image().root());
        }
        sources.names().record();
    }

    /** Downloads all blobs of a resolved name, and ends the call. */
    void fetch(String id) throws PullFailed, StoreFull, InterruptedException {
        Granted.Name name = granted.take(id);
        name.call().set(call);
        isCopy = name.request().getCopy();
        try (Resolved resolved = name.resolved()) {
            switch (resolved) {
                case Resolved.Web(RemoteFile file) -> finish(url(file, name.request()));
                case Resolved.Blob(ContentPart part) -> {
                    allowRead(resolved, part);
                    finish(file(Source.RING_ONLY, part));
                }
                default -> {
                    pin(resolved.blobs().keySet());
                    recordName(resolved); // not earlier, so that content that is refused gets no name
                    fetchAll(resolved);
                }
            }
        }
    }

    /** A file that cannot be downloaded counts as failed. */
    private void fetchAll(Resolved resolved) throws PullFailed, StoreFull, InterruptedException {
        List<PartProgress> ended = download(resolved, call);
        if (resolved instanceof Resolved.Artifact) {
            recordName(resolved); // a manifest may have been missing before
        }
        List<String> notes = new ArrayList<>(resolved.notes().get());
        long foreign = ended.stream()
                .filter(end -> end.state() == PartProgress.State.SKIPPED)
                .count();
        if (foreign > 0) {
            notes.add("foreign layers were not downloaded (" + foreign
                    + "): the container runtime reads them from their own URLs");
        }
        int unavailable = (int)
                resolved.files().stream().filter(file -> !file.isAvailable()).count();
        call.finish(resolved.name(), resolved.version(), unavailable + failures(ended), String.join("; ", notes));
    }

    /** Pins and downloads blobs, and returns how each ended. The blobs of a copy, and an administrator's private ones, become readable as they arrive. */
    private List<PartProgress> download(Resolved resolved, Consumer<PartProgress> progress)
            throws PullFailed, StoreFull, InterruptedException {
        boolean isOfTenant = resolved instanceof Resolved.Artifact artifact
                && artifact.tenant().isPresent();
        Set<ContentPart> pinned = resolved.blobs().keySet();
        pin(pinned);
        if (isCopy) {
            pinned.forEach(call::privateFile);
        }
        List<PartProgress> ended = stillStored(resolved.pull(sources.pulls(), step -> {
            if ((isCopy || (isOfTenant && user.isEmpty())) && hasArrived(step)) {
                allowRead(resolved, step.part());
            }
            progress.accept(step);
        }));
        // Failed layers may now have private names, under which the user's login can download them.
        boolean needsLogin = failures(ended) > 0 && !resolved.blobs().keySet().equals(pinned);
        if (!needsLogin || !isCopy) { // a copy counts stored blobs too, and so only in its last round
            countDelivered(ended);
        }
        return needsLogin ? download(resolved, progress) : ended;
    }

    private static boolean hasArrived(PartProgress step) {
        return step.state() == PartProgress.State.HERE || step.state() == PartProgress.State.DONE;
    }

    /** Downloads one blob of a resolved name, and ends the call. */
    void fetch(Source repository, Digest digest) throws PullFailed, StoreFull, InterruptedException {
        Granted.Blob blob = granted.blob(repository, digest);
        isCopy = true;
        if (isManifest(blob.part()) && call.mayBypassStore()) {
            sendManifest(blob);
        } else if (blob.ofTenant().isPresent()) {
            fetchGranted(blob.ofTenant().get().only(List.of(blob.part())));
        } else {
            call.privateFile(blob.part());
            allowRead(new Resolved.Blob(blob.part()), blob.part());
            finish(file(
                    blob.source(),
                    ContentPart.file(blob.part().digest(), blob.part().sizeBytes())));
        }
    }

    private static boolean isManifest(ContentPart part) {
        return part.role() == ContentPart.Role.INDEX || part.role() == ContentPart.Role.MANIFEST;
    }

    /** Sends a manifest for which the store had no space. */
    private void sendManifest(Granted.Blob blob) throws PullFailed, InterruptedException {
        Digest digest = blob.part().digest();
        Optional<TenantPull> tenant = blob.ofTenant().flatMap(Resolved.Artifact::tenant);
        byte[] bytes = tenant.isPresent()
                ? tenant.get().manifest(digest)
                : sources.pulls().manifest(digest, blob.source());
        call.unstored(blob.part());
        call.data(ByteBuffer.wrap(bytes));
        call.finish("", digest.toString(), 0, "");
    }

    /** Downloads several blobs of one resolved name into the store, and ends the call. Each is readable when its event is sent. */
    void fetch(Source repository, List<Digest> digests) throws PullFailed, StoreFull, InterruptedException {
        isCopy = true;
        Optional<Resolved.Artifact> ofTenant =
                granted.blob(repository, digests.getFirst()).ofTenant();
        Map<ContentPart, Source> parts = new LinkedHashMap<>();
        for (Digest digest : digests) {
            Granted.Blob blob = granted.blob(repository, digest);
            if (!blob.ofTenant().equals(ofTenant)) {
                throw Granted.forbidden(digest.toString());
            }
            parts.put(blob.part(), blob.source());
        }
        Resolved some =
                ofTenant.isPresent() ? ofTenant.get().only(List.copyOf(parts.keySet())) : Resolved.FileList.of(parts);
        List<PartProgress> ended = download(some, step -> {
            if (hasArrived(step)
                    || step.state() == PartProgress.State.FAILED
                    || step.part().sizeBytes() > Chunk.SIZE_BYTES) {
                call.accept(step);
            }
        });
        call.finish("", "", failures(ended), "");
    }

    /** Downloads one blob of a tenant's artifact. It becomes readable only when the registry has granted it. */
    private void fetchGranted(Resolved.Artifact one) throws PullFailed, StoreFull, InterruptedException {
        try {
            List<PartProgress> ended = download(one, call);
            if (!call.mayBypassStore() || ended.stream().noneMatch(PartProgress::isStoreFull)) {
                call.finish(one.name(), one.version(), failures(ended), "");
                return;
            }
        } catch (StoreFull e) {
            if (!call.mayBypassStore()) {
                throw e;
            }
        }
        sendGranted(one);
    }

    private void sendGranted(Resolved.Artifact one) throws PullFailed, InterruptedException {
        AtomicBoolean isAnnounced = new AtomicBoolean();
        Consumer<ContentPart> announce = part -> {
            call.privateFile(part);
            if (!isAnnounced.getAndSet(true)) {
                call.unstored(part);
            }
        };
        ContentPulls.Pulled pulled =
                one.tenant().orElseThrow().stream(one.image().parts().getFirst(), announce, call::data);
        pulled.parts().forEach(call);
        finish(pulled);
    }

    /** Sends a stored file, and ends the call. */
    void read(Digest digest) throws PullFailed, InterruptedException {
        ContentPart part = granted.readable(digest).orElseThrow(() -> Granted.forbidden(digest.toString()));
        try (BlobFile file = sources.store()
                .open(part.digest())
                .orElseThrow(
                        () -> new IOException(part.digest() + " is no longer in the store: run the command again"))) {
            for (long offset = 0; offset < file.sizeBytes(); offset += READ_BYTES) {
                call.data(ByteBuffer.wrap(
                        file.read(new ByteRange(offset, Math.min(READ_BYTES, file.sizeBytes() - offset)))));
            }
        } catch (IOException e) {
            throw Status.FAILED_PRECONDITION.withDescription(e.getMessage()).asRuntimeException();
        }
        call.finish("", digest.toString(), 0, "");
    }

    private ContentPulls.Pulled file(Source source, ContentPart file) throws StoreFull, InterruptedException {
        try {
            pin(List.of(file));
        } catch (StoreFull e) {
            if (!call.mayBypassStore()) {
                throw e;
            }
            return unstored(source, file);
        }
        ContentPulls.Pulled pulled = sources.pulls().pullFile(source, file.digest(), file.sizeBytes(), call);
        if (call.mayBypassStore() && pulled.parts().getFirst().isStoreFull()) {
            pins.unpin(file.digest());
            return unstored(source, file);
        }
        return pulled;
    }

    private ContentPulls.Pulled unstored(Source source, ContentPart file) throws InterruptedException {
        call.unstored(file);
        return sources.pulls().stream(source, file, call::data, call);
    }

    private ContentPulls.Pulled url(RemoteFile file, ResolveRequest request) throws PullFailed, InterruptedException {
        Optional<Digest> digest = request.getDigest().isEmpty()
                ? Optional.empty()
                : Optional.of(Catalog.parsed(() -> Digest.parse(request.getDigest())));
        var _ = Catalog.parsed(() -> UrlNames.latest(request.getName()));
        try {
            ContentPulls.Pulled pulled = pullAndName(file, request.getName(), digest, new FileProgress(call));
            ContentPart part = pulled.parts().getFirst().part();
            if (pulled.parts().getFirst().state() != PartProgress.State.FAILED) {
                allowRead(new Resolved.Web(file), part);
                call.privateFile(part);
            }
            call.downloaded(part);
            return pulled;
        } catch (FileDoesNotFit e) {
            if (!call.mayBypassStore()) {
                throw new PullFailed(Reason.STORE_FULL, String.valueOf(e.getMessage()));
            }
            FileInParts parts = new FileInParts(sources, pins, call, file, request.getName(), e.file());
            return parts.isPossible() ? parts.send() : unstored(e.source(), e.file());
        } catch (IOException e) {
            throw new PullFailed(
                    e.getCause() instanceof StoreFull ? Reason.STORE_FULL : Reason.STORE_FAILED,
                    String.valueOf(e.getMessage()));
        } catch (OriginException e) {
            throw failed(e);
        }
    }

    static PullFailed failed(OriginException e) {
        return new PullFailed(e.reason(), String.valueOf(e.getMessage()));
    }

    private ContentPulls.Pulled pullAndName(
            RemoteFile file, String name, Optional<Digest> digest, FileProgress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        ContentPulls.Pulled pulled;
        try {
            pulled = user.isPresent()
                    ? sources.urls().pullUnlisted(file, name, digest, pins, progress)
                    : sources.urls().pull(file, name, digest, pins, progress);
        } catch (OriginException | IOException | InterruptedException e) {
            // The store may keep the file although its checksum was wrong, or its caller has left.
            progress.lastPart().ifPresent(part -> sources.names().hidden(name, part.digest(), part.sizeBytes()));
            throw e;
        }
        ContentPart part = pulled.parts().getFirst().part();
        if (user.isPresent()) {
            sources.names().hidden(name, part.digest(), part.sizeBytes());
        } else {
            sources.names().url(name, part.digest(), part.sizeBytes());
        }
        return pulled;
    }

    private void pin(Collection<ContentPart> parts) throws StoreFull {
        Map<Digest, Long> sizes = new HashMap<>();
        parts.forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        pins.pin(sizes);
    }

    /** A pin does not keep a blob that turns out to be damaged, or a file that containerd or a library removes. */
    private List<PartProgress> stillStored(List<PartProgress> parts) {
        List<PartProgress> checked = new ArrayList<>();
        for (PartProgress end : parts) {
            if (hasArrived(end) && sources.store().summary(end.part().digest()).isEmpty()) {
                PartProgress lost = PartProgress.failed(
                        end.part(),
                        Reason.NOT_HELD,
                        end.part().digest() + " is no longer in the store: run the command again");
                call.accept(lost);
                checked.add(lost);
            } else {
                checked.add(end);
            }
        }
        return checked;
    }

    /** Counts the blobs that failed, and releases the space that was reserved for them. */
    private int failures(List<PartProgress> parts) {
        List<Digest> failed = parts.stream()
                .filter(end -> end.state() == PartProgress.State.FAILED)
                .map(end -> end.part().digest())
                .toList();
        failed.stream()
                .filter(digest -> sources.store().summary(digest).isEmpty())
                .forEach(pins::unpin);
        return failed.size();
    }

    /** A blob that is stored already counts only if it is copied. Mounts are counted when they are pinned. */
    private void countDelivered(List<PartProgress> parts) {
        for (PartProgress end : parts) {
            if (isCopy && hasArrived(end)) {
                sources.deliveries().used(end.part().digest(), end.part().sizeBytes());
            } else if (end.state() == PartProgress.State.DONE) {
                sources.deliveries().pulled(end.part().digest(), end.part().sizeBytes());
            }
        }
    }

    /** Ends the pull of a single blob. */
    private void finish(ContentPulls.Pulled pulled) {
        countDelivered(pulled.parts());
        call.finish("", PullCall.text(pulled.image().root()), failures(pulled.parts()), "");
    }
}
