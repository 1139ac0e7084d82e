package ringpull.api.control;

import com.google.common.collect.Lists;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.url.ObjectListing;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.limits.Pools;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.Platform;
import ringpull.origin.url.FileLink;
import ringpull.store.StoreFull;
import ringpull.v1.CheckPortsReply;
import ringpull.v1.CheckPortsRequest;
import ringpull.v1.ControlGrpc;
import ringpull.v1.FetchRequest;
import ringpull.v1.HoldersReply;
import ringpull.v1.HoldersRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.LendReply;
import ringpull.v1.LendRequest;
import ringpull.v1.ListObjectsReply;
import ringpull.v1.ListObjectsRequest;
import ringpull.v1.MembersReply;
import ringpull.v1.MembersRequest;
import ringpull.v1.ReadRangeReply;
import ringpull.v1.ReadRangeRequest;
import ringpull.v1.ReadRequest;
import ringpull.v1.RenewUrlReply;
import ringpull.v1.RenewUrlRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.RingOrderReply;
import ringpull.v1.RingOrderRequest;
import ringpull.v1.SpaceReply;
import ringpull.v1.SpaceRequest;
import ringpull.v1.StatusReply;
import ringpull.v1.StatusRequest;
import ringpull.v1.TraceReply;
import ringpull.v1.TraceRequest;
import ringpull.v1.UnpinReply;
import ringpull.v1.UnpinRequest;
import ringpull.v1.VerifyEvent;
import ringpull.v1.VerifyRequest;

/** Parses requests, limits concurrent calls, and maps failures to gRPC statuses. */
final class ControlService extends ControlGrpc.ControlImplBase {
    /** Limit of concurrent queries. Some of them contact a registry. */
    static final int CALLS_MAX = 64;

    /** Limits of running and of queued pulls. */
    static final int PULLS_MAX = Pools.FILES_AT_ONCE;

    static final int PULLS_WAITING_MAX = 248;

    /** Calls of {@code pull --to} that run at one time. Each has one large layer or several small ones. */
    private static final int LAYERS_MAX = 4 * Pools.FILES_AT_ONCE;

    private static final String PULLS_REFUSED = "too many pulls are running or waiting: try again when some have ended";

    private static final int RANGE_READS_MAX = 512;

    /** Each uses every core. */
    static final int VERIFICATIONS_MAX = 1;

    private final ControlServer.Sources sources;

    private final ExecutorService threads;
    private final Semaphore calls = new Semaphore(CALLS_MAX);

    /** Queries that need no network have their own limit, so slow ones cannot block them. */
    private final Semaphore localCalls = new Semaphore(CALLS_MAX);

    private final Semaphore pulls = new Semaphore(PULLS_MAX + PULLS_WAITING_MAX);

    /** A resolve may still hold its permit when its fetch arrives, so they do not share a limit. */
    private final Semaphore resolves = new Semaphore(PULLS_MAX + PULLS_WAITING_MAX);

    /** For the resolves and fetches of small files. As many commands fit as with large ones. */
    private final Semaphore smallCalls =
            new Semaphore(2 * (PULLS_MAX + PULLS_WAITING_MAX) * Pools.SMALL_FILES_AT_ONCE / PULLS_MAX);

    /** A command has two batches of small objects at a time. Their objects take turns with other small files. */
    private final Semaphore batches = new Semaphore(2 * (PULLS_MAX + PULLS_WAITING_MAX));

    private final Semaphore rangeReads = new Semaphore(RANGE_READS_MAX);

    private final UrlRenewals renewals = new UrlRenewals();
    private final Turns resolveTurns = new Turns(PULLS_MAX);
    private final Turns pullTurns = new Turns(PULLS_MAX);
    private final Turns smallTurns = new Turns(2 * Pools.SMALL_FILES_AT_ONCE);
    private final Turns layerTurns = new Turns(LAYERS_MAX);
    private final NamespaceTurns namespaces = new NamespaceTurns();
    private final Semaphore verifications = new Semaphore(VERIFICATIONS_MAX);

    ControlService(ControlServer.Sources sources, ExecutorService threads) {
        this.sources = sources;

        this.threads = threads;
    }

    /** One call's work. */
    interface Answer<T> {
        T make() throws PullFailed, StoreFull, InterruptedException;
    }

    @Override
    public void status(StatusRequest request, StreamObserver<StatusReply> observer) {
        unary(
                observer,
                localCalls,
                () -> ConnectionPins.user()
                        .map(user -> StatusAnswer.of(sources, user.problems.get()))
                        .orElseGet(() -> StatusAnswer.of(sources)));
    }

    @Override
    public void members(MembersRequest request, StreamObserver<MembersReply> observer) {
        unary(
                observer,
                localCalls,
                () -> MembersAnswer.of(
                        sources.membership(),
                        sources.holders(),
                        sources.reputation(),
                        sources.store().total().blobs()));
    }

    @Override
    public void checkPorts(CheckPortsRequest request, StreamObserver<CheckPortsReply> observer) {
        unary(observer, calls, () -> MembersAnswer.ports(sources.membership()));
    }

    @Override
    public void holders(HoldersRequest request, StreamObserver<HoldersReply> observer) {
        unary(observer, calls, () -> {
            HoldersAnswer answer = new HoldersAnswer(sources.membership(), sources.holders(), sources.store());
            if (ConnectionPins.user().isPresent()) {
                return publicHolders(answer, request);
            }
            Optional<ObjectListing> listing = ConnectionPins.granted().listing.of(request.getReference());
            if (listing.isPresent()) {
                List<ObjectListing.File> files = sources.urls().identify(listing.get());
                return answer.withPrivateCopies(files.stream().flatMap(file -> file.names().stream()))
                        .of(FileSet.of(listing.get(), files));
            }
            Reference reference = complete(request.getReference());
            if (reference instanceof Reference.Model model) {
                ModelFiles files = sources.catalog().describe(model, request.getHubToken());
                return answer.withPrivateCopies(sources.pulls().withStoredNames(files.parts()).keySet().stream()
                                .map(ContentPart::digest))
                        .of(FileSet.of(files));
            }
            Optional<Digest> digest = blob(reference);
            if (digest.isPresent()) {
                return answer.withPrivateCopies(digest.stream()).of(digest.get().content());
            }
            var identity = new CallerIdentity.Node(request.getDockerConfig(), false, request.getHasCredentialHelper());
            Image image = describe(reference, Caller.platform(request.getPlatform()), identity);
            return answer.withPrivateCopies(image.parts().stream()
                            .flatMap(part ->
                                    sources.pulls().privateName(image.name().source(), part.digest()).stream()))
                    .of(image);
        });
    }

    /** Answers from what an origin tells anonymous clients. The digest of a URL or of added files would be the right to read them. */
    private HoldersReply publicHolders(HoldersAnswer answer, HoldersRequest request)
            throws PullFailed, InterruptedException {
        return switch (Catalog.ofUser(Reference.parseName(request.getReference()))) {
            case Reference.Model model -> answer.of(FileSet.of(sources.catalog().describe(model, "")));
            case Reference.Blob blob -> answer.of(Catalog.wholeDigest(blob));
            case Reference.Image image ->
                answer.of(sources.catalog().describePublic(image, Caller.platform(request.getPlatform())));
            default ->
                throw new PullFailed(
                        Reason.FORBIDDEN, "only administrators can list the holders of a URL: name the file's digest");
        };
    }

    @Override
    public void listObjects(ListObjectsRequest request, StreamObserver<ListObjectsReply> observer) {
        unary(
                observer,
                calls,
                () -> Catalog.parsed(() -> {
                    PassedListing passed = ConnectionPins.granted().listing;
                    passed.add(request);
                    Optional<ObjectListing> whole =
                            request.getRecord() ? passed.of(request.getName()) : Optional.empty();
                    if (whole.isPresent()) {
                        sources.names().folder(sources.urls().named(whole.get(), ConnectionPins.current()));
                    }
                    return ListObjectsReply.getDefaultInstance();
                }));
    }

    @Override
    public void ringOrder(RingOrderRequest request, StreamObserver<RingOrderReply> observer) {
        unary(observer, localCalls, () -> {
            return RingOrderAnswer.of(sources, digest(request.getDigest()), request.getLimit());
        });
    }

    @Override
    public void trace(TraceRequest request, StreamObserver<TraceReply> observer) {
        unary(observer, calls, () -> {
            Optional<ObjectListing> listing = ConnectionPins.granted().listing.of(request.getReference());
            if (listing.isPresent()) {
                return TraceAnswer.of(
                        sources.journal(),
                        FileSet.of(listing.get(), sources.urls().identify(listing.get())));
            }
            Reference reference = complete(request.getReference());
            if (reference instanceof Reference.Model model) {
                return TraceAnswer.of(
                        sources.journal(), FileSet.of(sources.catalog().describe(model, request.getHubToken())));
            }
            Optional<Digest> digest = blob(reference);
            if (digest.isPresent()) {
                return TraceAnswer.of(sources.journal(), digest.get().content());
            }
            Optional<Platform> platform = Caller.platform(request.getPlatform());
            var identity = new CallerIdentity.Node(request.getDockerConfig(), false, request.getHasCredentialHelper());
            try {
                return TraceAnswer.of(sources.journal(), describe(reference, platform, identity));
            } catch (PullFailed e) {
                if (identity.hasHelper() && e.reason() == Reason.BUSY) {
                    throw e; // the command asks again, with the helper's login if it gets one
                }
                return TraceAnswer.ofUnlisted(sources.journal(), Catalog.imageName(reference.text()), e);
            }
        });
    }

    /** Parses the name of a query, which gives out no content. A URL stays one, unless it is the hub's. */
    private Reference complete(String text) throws PullFailed, InterruptedException {
        Reference name = Reference.parseName(text);
        return sources.catalog().complete(name instanceof Reference.Model ? name : Reference.parse(text));
    }

    private Digest digest(String text) throws PullFailed {
        if (Reference.parse(text) instanceof Reference.Blob blob) {
            return sources.catalog().digest(blob);
        }
        throw invalid("not a digest of the form sha256:<64 hex digits>");
    }

    /** Resolves a digest, or a URL that a member has pulled. */
    private Optional<Digest> blob(Reference reference) throws PullFailed, InterruptedException {
        if (reference instanceof Reference.Blob blob) {
            return blob.digest().whole();
        }
        return isFile(reference) ? Catalog.parsed(() -> sources.urls().latest(reference.text())) : Optional.empty();
    }

    private static boolean isFile(Reference reference) {
        return reference instanceof Reference.Bucket || (reference instanceof Reference.Url url && url.hasPath());
    }

    /** A URL that no node has downloaded may be an image name, copied from a browser's address bar. */
    private Image describe(Reference reference, Optional<Platform> wantedPlatform, CallerIdentity.Node identity)
            throws PullFailed, InterruptedException {
        if (!isFile(reference)) {
            return sources.catalog().describe(Catalog.imageName(reference.text()), wantedPlatform, identity);
        }
        String unknown =
                "no node has a file from this URL, or it is private and this node lacks it (download it with ringpull"
                        + " pull --to; for a folder, name one of its files)";
        if (reference instanceof Reference.Bucket) {
            throw Status.NOT_FOUND.withDescription(unknown).asRuntimeException();
        }
        try {
            return sources.catalog().describe(Catalog.imageName(reference.text()), wantedPlatform, identity);
        } catch (PullFailed e) {
            if (e.reason() == Reason.NAME_INVALID) {
                throw Status.NOT_FOUND.withDescription(unknown).asRuntimeException();
            }
            throw (e.notFound() ? Status.NOT_FOUND : Status.FAILED_PRECONDITION)
                    .withDescription(unknown + "; as an image: " + e.getMessage())
                    .asRuntimeException();
        }
    }

    @Override
    public void resolve(ResolveRequest request, StreamObserver<ImagePullEvent> observer) {
        String namespace = request.getTenantNamespace();
        Granted granted = ConnectionPins.granted();
        granted.namespace = namespace;
        Turns turns =
                namespace.isEmpty() ? resolveTurns : namespaces.of(namespace).resolves();
        inTurn(
                observer,
                isSmall(request) ? smallQueue() : new Queue(resolves, List.of(turns), ""),
                false,
                (content, events) -> events.finish(UrlVersions.addTo(content.resolve(request), granted)));
    }

    @Override
    public void fetch(FetchRequest request, StreamObserver<ImagePullEvent> observer) {
        if (request.getObjectsCount() > 0) {
            inTurn(
                    observer,
                    new Queue(batches, List.of(), ""),
                    false,
                    (content, events) ->
                            new ObjectBatch(sources, content, events, smallTurns).run(request.getObjectsList()));
            return;
        }
        boolean isSmall = ConnectionPins.granted()
                .find(request.getId())
                .filter(name -> isSmall(name.request()))
                .isPresent();
        inTurn(
                observer,
                isSmall ? smallQueue() : new Queue(pulls, turnsOf(request), request.getId()),
                request.getMayBypassStore(),
                (content, _) -> {
                    if (request.hasBlob()) {
                        Source repository =
                                Source.ofWire(request.getBlob().getRepository()).orElse(Source.RING_ONLY);
                        List<Digest> digests = Catalog.parsed(
                                () -> digests(request.getBlob().getDigest(), request.getMoreDigestsList()).stream()
                                        .map(Digest::parse)
                                        .toList());
                        if (digests.size() == 1) {
                            content.fetch(repository, digests.getFirst());
                        } else {
                            content.fetch(repository, digests);
                        }
                    } else {
                        content.fetch(request.getId());
                    }
                });
    }

    /** The files of a volume share its turn, whatever their sizes are. */
    private static boolean isSmall(ResolveRequest request) {
        return request.getIsSmall()
                && !request.getUrl().isEmpty()
                && request.getTenantNamespace().isEmpty();
    }

    private Queue smallQueue() {
        return new Queue(smallCalls, List.of(smallTurns), "");
    }

    private static List<String> digests(String first, List<String> more) {
        return Lists.asList(first, more.toArray(String[]::new));
    }

    /** The only single blob that a Pod fetches is a config, which it needs to list the files. */
    private List<Turns> turnsOf(FetchRequest request) {
        String namespace = ConnectionPins.granted().namespace;
        if (namespace.isEmpty()) {
            return List.of(request.hasBlob() ? layerTurns : pullTurns);
        }
        NamespaceTurns.Share share = namespaces.of(namespace);
        return request.hasBlob() ? List.of(share.resolves()) : List.of(share.downloads(), pullTurns);
    }

    @Override
    public void read(ReadRequest request, StreamObserver<ImagePullEvent> observer) {
        inTurn(
                observer,
                layerTurns,
                false,
                (content, _) -> content.read(Catalog.parsed(() -> Digest.parse(request.getDigest()))));
    }

    @Override
    public void lend(LendRequest request, StreamObserver<LendReply> observer) {
        Granted granted = ConnectionPins.granted();
        streaming(
                (ServerCallStreamObserver<LendReply>) observer,
                rangeReads,
                "too many reads are running: try again later",
                () -> {
                    observer.onNext(sources.loans()
                            .lend(granted.checkReadable(request.getDigest()).digest(), request.getWantsLadder()));
                    observer.onCompleted();
                });
    }

    @Override
    public void readRange(ReadRangeRequest request, StreamObserver<ReadRangeReply> observer) {
        unary(observer, rangeReads, () -> ReadRangeCall.of(sources.store(), ConnectionPins.granted(), request));
    }

    @Override
    public void space(SpaceRequest request, StreamObserver<SpaceReply> observer) {
        unary(observer, localCalls, () -> {
            if (request.getNeededBytes() > 0) {
                ConnectionPins.current().exempt(); // a folder that is to stay in the store
            }
            ConnectionPins.current().checkSpace(request.getNeededBytes());
            UnpackingSpace.provide(request, sources.store(), ConnectionPins.current());
            return SpaceReply.newBuilder()
                    .setAvailableBytes(ConnectionPins.current().availableBytes())
                    .build();
        });
    }

    private interface ContentWork {
        void run(ContentCall content, PullCall events) throws PullFailed, StoreFull, InterruptedException;
    }

    /**
     * @param turns the call takes one of each, in this order
     * @param id of the resolved name that the call fetches, or empty. The call waits for no turn if all of that is stored
     */
    private record Queue(Semaphore permits, List<Turns> turns, String id) {}

    private void inTurn(
            StreamObserver<ImagePullEvent> observer, Turns turns, boolean mayBypassStore, ContentWork work) {
        inTurn(observer, new Queue(pulls, List.of(turns), ""), mayBypassStore, work);
    }

    private void inTurn(
            StreamObserver<ImagePullEvent> observer, Queue queue, boolean mayBypassStore, ContentWork work) {
        ServerCallStreamObserver<ImagePullEvent> call = (ServerCallStreamObserver<ImagePullEvent>) observer;
        PullCall events = new PullCall(call, mayBypassStore);
        ContentCall content = new ContentCall(sources, events, renewals);
        BooleanSupplier downloads =
                new MissingBlobs(sources, ConnectionPins.granted().find(queue.id));
        // The files of a volume share its turn.
        Granted granted = ConnectionPins.granted();
        Object owner = granted.namespace.isEmpty() ? new Object() : granted;
        streaming(call, queue.permits, PULLS_REFUSED, () -> {
            List<Turns> taken = new ArrayList<>();
            try {
                for (Turns turns : queue.turns) {
                    if (turns.await(owner, events::reportQueuePosition, downloads)) {
                        taken.add(turns);
                    }
                }
                if (owner.equals(granted) && taken.contains(pullTurns)) {
                    events.reportTurn();
                }
                work.run(content, events);
            } finally {
                taken.forEach(turns -> turns.end(owner));
            }
        });
    }

    @Override
    public void unpin(UnpinRequest request, StreamObserver<UnpinReply> observer) {
        unary(observer, localCalls, () -> {
            if (request.getClosing()) {
                ConnectionPins.current().close();
            }
            digests(request.getDigest(), request.getMoreDigestsList()).stream()
                    .flatMap(text -> Digest.tryParse(text).stream())
                    .forEach(digest -> {
                        ConnectionPins.current().unpin(digest);
                        ConnectionPins.granted()
                                .readable(digest)
                                .ifPresent(stored -> ConnectionPins.current().unpin(stored.digest()));
                    });
            return UnpinReply.getDefaultInstance();
        });
    }

    @Override
    public void renewUrl(RenewUrlRequest request, StreamObserver<RenewUrlReply> observer) {
        unary(observer, localCalls, () -> {
            renewals.answer(
                    request.getId(), new FileLink(request.getUrl(), request.getBearer(), request.getPrivateUrl()));
            return RenewUrlReply.getDefaultInstance();
        });
    }

    @Override
    public void verify(VerifyRequest request, StreamObserver<VerifyEvent> observer) {
        ServerCallStreamObserver<VerifyEvent> call = (ServerCallStreamObserver<VerifyEvent>) observer;
        streaming(call, verifications, "a verification is already running: try again when it has ended", () -> {
            String text = request.getDigest();
            Optional<Digest> digest = text.isEmpty() ? Optional.empty() : Optional.of(digest(text));
            new VerifyCall(call).run(sources.verifier(), sources.store(), digest);
        });
    }

    /** The work of a streaming call. */
    private interface Stream {
        void run() throws PullFailed, StoreFull, InterruptedException;
    }

    private void streaming(ServerCallStreamObserver<?> call, Semaphore permits, String refusal, Stream stream) {
        if (!permits.tryAcquire()) {
            call.onError(Status.RESOURCE_EXHAUSTED.withDescription(refusal).asRuntimeException());
            return;
        }
        // Runs on its own thread, because gRPC reports a cancellation only after this method has returned.
        CompletableFuture<Thread> runner = new CompletableFuture<>();
        Executor executor = ConnectionPins.user()
                .<Executor>map(user -> task -> threads.execute(() -> user.share.serve(task)))
                .orElse(threads);
        executor.execute(() -> {
            runner.complete(Thread.currentThread());
            try {
                stream.run();
            } catch (PullFailed | StoreFull | InterruptedException | RuntimeException e) {
                fail(call, e);
            } finally {
                permits.release();
            }
        });
        call.setOnCancelHandler(() -> {
            var _ = runner.thenAccept(Thread::interrupt);
        });
    }

    static <T> void unary(StreamObserver<T> observer, Semaphore permits, Answer<T> answer) {
        if (!permits.tryAcquire()) {
            observer.onError(Status.RESOURCE_EXHAUSTED
                    .withDescription(CALLS_MAX + " calls are already running: try again later")
                    .asRuntimeException());
            return;
        }
        try {
            CallFailures.CONTROL.answer(observer, answer::make);
        } finally {
            permits.release();
        }
    }

    static StatusRuntimeException invalid(String why) {
        return Status.INVALID_ARGUMENT.withDescription(why).asRuntimeException();
    }

    static void fail(StreamObserver<?> observer, Exception failure) {
        observer.onError(CallFailures.CONTROL.of(failure));
    }
}
