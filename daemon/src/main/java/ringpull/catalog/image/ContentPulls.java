package ringpull.catalog.image;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.Platform;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.BlobSupplier;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFailed;
import ringpull.origin.NextStep.Login;

/** Reads manifests, and downloads the blobs of images, models and files. Thread-safe. Calls block, so use virtual threads. */
public final class ContentPulls {
    private static final int CHECKS_AT_ONCE = 8;

    private final PullWindow window = new PullWindow();
    private final Tags tags;
    private final Published published;
    private final Blobs blobs;
    private final Journal journal;
    private final FetchWait wait;
    private final Timeouts timeouts;
    private final Function<Grant, Digest> privateName;

    /** Resolves the names that the ring itself keeps. */
    public interface Published {
        Tags.TagOutcome resolve(ImageName name) throws InterruptedException;
    }

    /** @param privateName returns the internal name of a private blob */
    public ContentPulls(
            Tags tags,
            Published published,
            Blobs blobs,
            Journal journal,
            Function<Grant, Digest> privateName,
            Timeouts timeouts) {
        this.privateName = privateName;
        this.tags = tags;
        this.published = published;
        this.blobs = blobs;
        this.journal = journal;
        this.wait = new FetchWait(timeouts);
        this.timeouts = timeouts;
    }

    /** @param parts how each blob of the image ended, in the image's order */
    public record Pulled(Image image, List<PartProgress> parts) {
        public Pulled {
            parts = List.copyOf(parts);
        }
    }

    /** Gives each file whose source is a {@link Grant} its internal name. It is pinned and downloaded under that name. */
    public Map<ContentPart, Source> withStoredNames(Map<ContentPart, Source> files) {
        Map<ContentPart, Source> stored = new LinkedHashMap<>();
        files.forEach((file, source) -> stored.put(
                source instanceof Grant grant ? ContentPart.file(privateName.apply(grant), file.sizeBytes()) : file,
                source));
        return stored;
    }

    /** Starts the schedule for a caller that resolves a name by itself. */
    public Retry retry() {
        return new Retry(timeouts);
    }

    public boolean isStored(Digest digest) {
        return blobs.isStored(digest);
    }

    /** Downloads one blob and returns its final state. */
    public PartProgress pull(ContentPart part, Source source) throws InterruptedException {
        return new PartPull(part, source, blobs, journal, wait, _ -> {}).run();
    }

    /**
     * Lists the blobs of an image. Downloads only its missing manifests.
     *
     * @param platform selects one image of an index; empty selects all
     */
    public Image describe(ImageName name, Optional<Platform> platform) throws PullFailed, InterruptedException {
        return describe(name, platform, Login.NONE);
    }

    /** @param login as in {@link Tags.Asker} */
    public Image describe(ImageName name, Optional<Platform> platform, Login login)
            throws PullFailed, InterruptedException {
        return walk(name, platform, blobs, login);
    }

    /** The same, with manifests from elsewhere. */
    public Image describe(ImageName name, Optional<Platform> platform, BlobSupplier manifests)
            throws PullFailed, InterruptedException {
        return walk(name, platform, manifests, Login.NONE);
    }

    /** Like {@link #describe}, for an administrator's question: it stores nothing, and also reads the ring's private copies. */
    public Image inspect(ImageName name, Optional<Platform> platform, Login login)
            throws PullFailed, InterruptedException {
        return walk(name, platform, request -> peek(name.source(), request), login);
    }

    /** Whether this node can get all blobs of an image for its platform from the ring. The origin is not asked. */
    public boolean isInRing(ImageName name, Digest root, BiPredicate<Digest, Long> isAvailable)
            throws InterruptedException {
        BlobSupplier held = request -> isAvailable.test(request.digest(), 0L)
                ? blobs.peek(request)
                : new Delivery.Nowhere(Reason.NOT_HELD, "no node has it");
        try {
            return describe(new ImageName(name.source(), root.toString()), Optional.of(Platform.host()), held)
                    .parts()
                    .stream()
                    .allMatch(part -> part.foreign()
                            || part.sizeBytes() == 0
                            || isAvailable.test(part.digest(), part.sizeBytes()));
        } catch (PullFailed e) {
            return false;
        }
    }

    private Delivery peek(Source source, BlobRequest request) throws InterruptedException {
        Delivery open = blobs.peek(request);
        Optional<Digest> hidden = privateName(source, request.digest());
        if (!(open instanceof Delivery.Nowhere) || hidden.isEmpty()) {
            return open;
        }
        Delivery copy = blobs.peek(new BlobRequest(hidden.get(), ContentKind.BLOB, Optional.empty()));
        return copy instanceof Delivery.Nowhere ? open : copy;
    }

    /** The name under which a blob is stored if it was pulled with a client's credentials. Only registries have such images. */
    public Optional<Digest> privateName(Source source, Digest digest) {
        return source instanceof Repository
                ? Optional.of(privateName.apply(new Grant(source, ContentKind.BLOB, digest, "", 0, "")))
                : Optional.empty();
    }

    /**
     * Downloads these blobs, several at once. A failure does not stop the others.
     *
     * @param parts with the repository that has each
     * @return how each ended, in their order
     */
    public List<PartProgress> pull(Map<ContentPart, Source> parts, Consumer<PartProgress> progress)
            throws InterruptedException {
        parts.keySet().forEach(part -> progress.accept(PartProgress.of(part, 0, PartProgress.State.WAITING, "")));
        Map<ContentPart, PartProgress> ends = new BatchPull(parts, blobs, progress).run();
        // Once a pause has outlasted one blob's wait, the others do not wait for it again.
        AtomicBoolean hasFailed = new AtomicBoolean();
        FetchWait untilFailure = wait.outlasting(_ -> !hasFailed.get());
        window.run(
                        parts.keySet().stream()
                                .filter(part -> !ends.containsKey(part))
                                .toList(),
                        part -> {
                            PartProgress end = new PartPull(
                                            part,
                                            Objects.requireNonNull(parts.get(part)),
                                            blobs,
                                            journal,
                                            untilFailure,
                                            progress)
                                    .run();
                            if (end.reason() == Reason.BUSY || end.reason() == Reason.UNREACHABLE) {
                                hasFailed.set(true);
                            }
                            return end;
                        })
                .forEach(end -> ends.put(end.part(), end));
        return parts.keySet().stream()
                .map(part -> Objects.requireNonNull(ends.get(part)))
                .toList();
    }

    /**
     * Asks the registry about an image's name, and downloads its manifests. {@link #pullLayers} downloads the rest. No signature policy applies here.
     *
     * @throws PullFailed if the manifests cannot be read
     */
    public Pulled pullManifests(ImageName name, Optional<Platform> platform, Consumer<PartProgress> progress)
            throws PullFailed, InterruptedException {
        return pullManifests(name, platform, Login.NONE, false, progress);
    }

    /**
     * @param login as in {@link Tags.Asker}
     * @param isChecked whether another member has just checked this digest
     */
    public Pulled pullManifests(
            ImageName name,
            Optional<Platform> platform,
            Login login,
            boolean isChecked,
            Consumer<PartProgress> progress)
            throws PullFailed, InterruptedException {
        boolean checks = !isChecked && name.source() instanceof Repository;
        Tags.TagOutcome.Resolved root =
                resolve(name, new Tags.Asker(Wait.ORIGIN_FAULT, NameRequest.GET, login), checks);
        Pulled pulled = pullManifestsFrom(blobs, name, root.digest(), root.earlier(), platform, progress);
        if (checks) {
            check(pulled, root, false);
        }
        return pulled;
    }

    /**
     * A registry may serve an index and block its manifests. One that it has just sent to this node needs no check.
     *
     * @param includesRoot whether the name was resolved without a download
     */
    public void check(Pulled manifests, Tags.TagOutcome.Resolved root, boolean includesRoot)
            throws PullFailed, InterruptedException {
        ImageName name = manifests.image().name();
        List<ImageName> listed = manifests.parts().stream()
                .filter(end -> end.originBytes() == 0
                        && (includesRoot || !end.part().digest().equals(root.digest())))
                .map(end -> new ImageName(name.source(), end.part().digest().toString()))
                .toList();
        for (Optional<Tags.TagOutcome.Unresolved> refusal : Tasks.results(
                Tasks.inParallel(
                        "manifest-check", CHECKS_AT_ONCE, listed, manifest -> () -> tags.refusal(manifest, root)),
                e -> new IllegalStateException("checking " + name, e))) {
            if (refusal.isPresent()) {
                throw failure(name, refusal.get());
            }
        }
    }

    /**
     * Downloads the configs and layers of an image, except foreign layers. A failure does not stop the others. An interrupt ends the
     * wait, but not the downloads that have begun.
     *
     * @param progress called from several threads, about one blob from one thread at a time
     */
    public Pulled pullLayers(Pulled manifests, Consumer<PartProgress> progress) throws InterruptedException {
        List<PartProgress> ended = new ArrayList<>(manifests.parts());
        Map<ContentPart, Source> rest = new LinkedHashMap<>();
        for (ContentPart part : manifests.image().parts()) {
            if (part.role() == ContentPart.Role.CONFIG || part.role() == ContentPart.Role.LAYER) {
                rest.put(part, manifests.image().name().source());
            }
        }
        ended.addAll(pull(rest, progress));
        return new Pulled(manifests.image(), ended);
    }

    /** Like {@link #pullManifests}, for a caller that has resolved the name, and decides itself who may read each manifest. */
    public Pulled pullManifestsFrom(
            BlobSupplier granted,
            ImageName name,
            Digest root,
            Optional<Tags.Earlier> earlier,
            Optional<Platform> platform,
            Consumer<PartProgress> progress)
            throws PullFailed, InterruptedException {
        ImageWalk walk = new ImageWalk(name, platform, new ManifestReader(granted, wait), journal, progress);
        walk.begin(root, earlier);
        return new Pulled(walk.image(), walk.manifests());
    }

    /** Reads a manifest, also if the store has no space for it. */
    public byte[] manifest(Digest digest, Source source) throws PullFailed, InterruptedException {
        return manifestFrom(blobs, digest, source);
    }

    /** The same for a caller that decides itself who may read it. */
    public byte[] manifestFrom(BlobSupplier granted, Digest digest, Source source)
            throws PullFailed, InterruptedException {
        return new ManifestReader(granted, wait).bytes(digest, source);
    }

    /** Reads a small file from the members that have it. */
    public byte[] document(Digest digest, int limitBytes) throws PullFailed, InterruptedException {
        return new ManifestReader(blobs, wait).document(digest, limitBytes);
    }

    /** Fails if an image without an index was built for another platform. Only its config names the platform. */
    public void checkPlatform(Image image, Platform wanted, Consumer<PartProgress> progress)
            throws PullFailed, InterruptedException {
        List<ContentPart> parts = image.parts();
        if (parts.size() < 2
                || parts.get(1).role() != ContentPart.Role.CONFIG
                || parts.get(1).sizeBytes() > ManifestJson.BYTES_MAX) {
            return;
        }
        ContentPart config = parts.get(1);
        Runnable report = reporter(config, progress);
        Optional<Platform> built = ManifestJson.platform(new ManifestReader(blobs, wait)
                .config(config.digest(), image.name().source()));
        report.run();
        if (built.isPresent() && wanted.rank(built.get()).isEmpty()) {
            throw PullFailed.of(
                    image.name().toString(),
                    Reason.NO_PLATFORM,
                    "it is not made for " + wanted + "; it has: " + built.get());
        }
    }

    /** Passes a file to the sink without storing or verifying it. */
    public Pulled stream(Source source, ContentPart file, Data sink, Consumer<PartProgress> progress)
            throws InterruptedException {
        Set<String> sources = new LinkedHashSet<>();
        AtomicLong peerBytes = new AtomicLong();
        long sizeBytes = file.sizeBytes();
        PartProgress end;
        try (SourceInUse used = new SourceInUse(source)) {
            ByteRange all = new ByteRange(0, sizeBytes);
            if (!blobs.read(
                    used.request(file.digest()), sizeBytes, all, Blobs.Need.UNVERIFIED, (bytes, from, isPeer) -> {
                        sources.add(from);
                        peerBytes.addAndGet(isPeer ? bytes.remaining() : 0);
                        sink.accept(bytes);
                    })) {
                throw new FetchFailed(Reason.DENIED, "this node no longer has access to the repository of this blob");
            }
            end = new PartProgress(
                    file,
                    sizeBytes,
                    PartProgress.State.DONE,
                    String.join(", ", sources),
                    peerBytes.get(),
                    sizeBytes - peerBytes.get(),
                    "not cached: the store cannot take it");
        } catch (FetchFailed e) {
            end = PartProgress.failed(file, e.reason(), e.detail());
        } catch (IOException e) {
            end = PartProgress.failed(file, Reason.UNREACHABLE, String.valueOf(e.getMessage()));
        }
        progress.accept(end);
        return pulledFile(end);
    }

    /** Receives a file's bytes in order. They are valid only during the call. */
    public interface Data {
        void accept(ByteBuffer bytes) throws InterruptedException;
    }

    /**
     * Downloads a single file.
     *
     * @param source where an origin has it
     * @param sizeBytes the size that a holder or the origin reports
     */
    public Pulled pullFile(Source source, Digest digest, long sizeBytes, Consumer<PartProgress> progress)
            throws InterruptedException {
        return pulledFile(
                new PartPull(ContentPart.file(digest, sizeBytes), source, blobs, journal, wait, progress).run());
    }

    /** Wraps the final state of a single file as the result of a pull. */
    public static Pulled pulledFile(PartProgress end) {
        Digest digest = end.part().digest();
        ImageName name = new ImageName(Source.RING_ONLY, digest.toString());
        return new Pulled(new Image(name, digest, Optional.empty(), List.of(end.part())), List.of(end));
    }

    /** Whether a blob that members have is a manifest or an index. A blob that is small enough is downloaded to find out. */
    public boolean isManifest(Digest digest, long sizeBytes, Consumer<PartProgress> progress)
            throws PullFailed, InterruptedException {
        if (sizeBytes > ManifestJson.BYTES_MAX) {
            return false;
        }
        try {
            Runnable report = reporter(ContentPart.file(digest, sizeBytes), progress);
            ByteBuffer bytes = new ManifestReader(blobs, wait)
                    .read(digest, Source.RING_ONLY)
                    .bytes();
            report.run();
            var _ = ManifestJson.parse(digest, bytes, "");
            return true;
        } catch (MalformedManifest e) {
            return false;
        }
    }

    /** Called before a blob is read. The result runs afterwards, and reports the download if there was one. */
    private Runnable reporter(ContentPart part, Consumer<PartProgress> progress) {
        if (blobs.isStored(part.digest())) {
            return () -> {};
        }
        List<Journal.Entry> before = journal.of(part.digest());
        return () -> progress.accept(PartProgress.done(part, before, journal.of(part.digest()), ""));
    }

    private Image walk(ImageName name, Optional<Platform> platform, BlobSupplier from, Login login)
            throws PullFailed, InterruptedException {
        Tags.TagOutcome.Resolved root =
                resolve(name, new Tags.Asker(Wait.ORIGIN_FAULT_RUNTIME, NameRequest.HEAD, login), false);
        return pullManifestsFrom(from, name, root.digest(), root.earlier(), platform, _ -> {})
                .image();
    }

    private Tags.TagOutcome.Resolved resolve(ImageName name, Tags.Asker asker, boolean checksDigest)
            throws PullFailed, InterruptedException {
        Optional<Digest> digest = Digest.tryParse(name.reference());
        if (digest.isPresent() && !checksDigest) {
            return new Tags.TagOutcome.Resolved(digest.get(), "", -1, Optional.empty());
        }
        return switch (name.isPublished() ? published.resolve(name) : tags.resolve(name, asker)) {
            case Tags.TagOutcome.Resolved root -> root;
            case Tags.TagOutcome.Unresolved failure -> throw failure(name, failure);
        };
    }

    private static PullFailed failure(ImageName name, Tags.TagOutcome.Unresolved why) {
        return name.isPublished()
                ? PullFailed.withoutAdvice(name.toString(), why.reason(), why.detail())
                : PullFailed.of(name.toString(), why.reason(), why.detail()).after(why.reply());
    }
}
