package ringpull.origin.oci;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestType;
import ringpull.core.text.Problem;
import ringpull.origin.Grantors;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.RegistryLists;
import ringpull.origin.RequestKind;
import ringpull.origin.SignatureTags;
import ringpull.origin.http.ContentEncoding;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.InMemoryStream;

/**
 * Reads tags, manifests and blobs from a registry's endpoints. Small content is verified here, so that the next endpoint is
 * tried at once if one sends wrong bytes. Thread-safe.
 */
final class RegistryClient {
    /** Largest manifest that is read; what registries allow too. */
    private static final int MANIFEST_BYTES_MAX = 4 << 20;

    /** The largest blob that is verified before any byte is returned, unless it arrives slowly: one chunk, which must wait for verification anyway. */
    private static final int SMALL_BYTES = 1 << 20;

    static final Map<String, String> MANIFEST_HEADERS = Map.of(
            "Accept",
            String.join(
                    ", ",
                    "application/vnd.oci.image.index.v1+json",
                    "application/vnd.docker.distribution.manifest.list.v2+json",
                    "application/vnd.oci.image.manifest.v1+json",
                    "application/vnd.docker.distribution.manifest.v2+json",
                    "*/*"));

    private final Failover<RegistryEndpoint> endpoints;
    private final Failover<RegistryEndpoint> resolvers;
    private final List<RegistryEndpoint> all;
    private final RegistryEndpoint registry;
    private final RegistryEndpoint lastPulling;
    private final RegistryForClients forClients;
    private final BlobRecord record;
    private final EndpointWatch watch;
    private final Function<Digest, OptionalLong> sizes;
    private final HttpEnvironment httpEnvironment;

    /**
     * @param endpoints the last one is the registry itself
     * @param sizes the sizes of blobs according to manifests
     * @param basic whether clients may send this node their passwords for the registry
     */
    RegistryClient(
            List<RegistryEndpoint> endpoints,
            Function<Digest, OptionalLong> sizes,
            boolean basic,
            Grantors grantors,
            HttpEnvironment httpEnvironment) {
        this.all = List.copyOf(endpoints);
        this.registry = endpoints.getLast();
        this.watch = new EndpointWatch(registry, grantors, httpEnvironment.clock());
        this.forClients = new RegistryForClients(registry, basic, sizes, httpEnvironment);
        List<RegistryEndpoint> pulling = able(RegistryEndpoint.Settings::pulls);
        this.lastPulling = pulling.getLast();
        this.endpoints = new Failover<>(pulling, httpEnvironment);
        this.resolvers = new Failover<>(able(RegistryEndpoint.Settings::resolves), httpEnvironment);
        this.record = new BlobRecord(pulling.size(), httpEnvironment.clock());
        this.sizes = sizes;
        this.httpEnvironment = httpEnvironment;
    }

    private List<RegistryEndpoint> able(Predicate<RegistryEndpoint.Settings> capability) {
        List<RegistryEndpoint> able = all.stream()
                .filter(endpoint -> capability.test(endpoint.settings()))
                .toList();
        return able.isEmpty() ? List.of(registry) : able;
    }

    /** The registry, for requests with a client's credentials. */
    RegistryForClients forClients() {
        return forClients;
    }

    TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException {
        Matcher bundle = SignatureTags.BUNDLE.matcher(tag);
        if (bundle.matches()) {
            return resolvers.ask(
                    RequestKind.lookup(repository, tag),
                    endpoint -> Referrers.resolve(
                            bundle,
                            path -> (method, headers, purpose) ->
                                    endpoint.ask(method, repository, path, headers, purpose)));
        }
        if (!SignatureTags.isAttachment(tag) && !ResponseWatch.currentRequest().continuesPull()) {
            // A client would get a new token too, and an old one can outlive the access that it was issued for.
            all.forEach(endpoint -> endpoint.renewToken(repository));
        }
        Failover<RegistryEndpoint> able = Digest.tryParse(tag).isPresent() ? endpoints : resolvers;
        return watched(
                repository,
                tag,
                call -> able.ask(RequestKind.lookup(repository, tag), call),
                endpoint -> endpoint.checks()
                        .check(
                                repository,
                                tag,
                                Optional.empty(),
                                manifest(endpoint, repository, tag),
                                manifest -> named(manifest, tag, endpoint),
                                manifest -> downloaded(manifest, tag, endpoint)));
    }

    /** A proxy's page with the status 200, or another manifest than the digest's, is no answer. */
    private static TagAnswer named(HttpContent.Get manifest, String reference, RegistryEndpoint endpoint)
            throws OriginException, InterruptedException {
        Optional<Digest> wanted = Digest.tryParse(reference);
        Optional<TagAnswer> head = head(manifest, wanted)
                .filter(found -> wanted.orElse(found.digest()).equals(found.digest()));
        return head.isPresent() ? head.get() : downloaded(manifest, reference, endpoint);
    }

    private static TagAnswer downloaded(HttpContent.Get manifest, String reference, RegistryEndpoint endpoint)
            throws OriginException, InterruptedException {
        Optional<Digest> wanted = Digest.tryParse(reference);
        if (wanted.isPresent()) {
            ManifestAnswer read = read(manifest);
            return new TagAnswer(
                    wanted.get(), read.mediaType.orElse(""), verified(wanted.get(), read.bytes, endpoint).length);
        }
        TagAnswer answer = downloaded(manifest);
        if (RegistryErrors.isPage(answer.mediaType())) {
            throw new OriginException.Malformed(endpoint.site() + " sent a web page instead of a manifest");
        }
        return answer;
    }

    private <T> T watched(
            Repository repository,
            String reference,
            EndpointWatch.Round<T> round,
            Failover.EndpointCall<RegistryEndpoint, T> call)
            throws OriginException, InterruptedException {
        return hasOneEndpoint() ? round.of(call) : watch.run(repository, reference, round, call);
    }

    void recheck() throws InterruptedException {
        watch.recheck();
    }

    /** The endpoints that stay down, or refuse this node. */
    List<Problem> problems(String name) {
        return watch.problems(name);
    }

    private static HttpContent.Get manifest(RegistryEndpoint endpoint, Repository repository, String reference) {
        return (method, headers, purpose) ->
                endpoint.ask(method, repository, "manifests/" + reference, headers, purpose);
    }

    /** Resolves a reference with HEAD, or else by downloading and hashing the manifest. */
    static TagAnswer tagAnswer(HttpContent.Get manifest) throws OriginException, InterruptedException {
        Optional<TagAnswer> head = head(manifest, Optional.empty());
        return head.isPresent() ? head.get() : downloaded(manifest);
    }

    private static TagAnswer downloaded(HttpContent.Get manifest) throws OriginException, InterruptedException {
        return hashed(read(manifest));
    }

    OriginStream openManifest(Repository repository, Digest digest, long offset)
            throws OriginException, InterruptedException {
        RequestKind kind = RequestKind.content(repository, ContentKind.MANIFEST, digest);
        return watched(repository, digest.toString(), call -> endpoints.ask(kind, call), endpoint -> {
            ManifestAnswer manifest = read(manifest(endpoint, repository, digest.toString()));
            byte[] bytes = verified(digest, manifest.bytes, endpoint);
            if (offset > bytes.length) {
                throw new OriginException.Malformed(
                        endpoint.site() + " has fewer than " + offset + " bytes of " + digest);
            }
            return new InMemoryStream(
                    endpoint.site(), manifest.reached.authentic(), manifest.mediaType, bytes, (int) offset);
        });
    }

    OriginStream openBlob(Repository repository, Digest digest, long offset)
            throws OriginException, InterruptedException {
        return endpoints.ask(
                RequestKind.content(repository, ContentKind.BLOB, digest),
                Wait.ORIGIN_FAULT_BRIEF,
                suspect(digest),
                endpoint -> given(
                        endpoint,
                        digest,
                        offset == 0,
                        HttpContent.open(blob(endpoint, repository, digest), offset, sizes.apply(digest))));
    }

    /** Opens a range of a blob at the first endpoint that serves it. */
    OriginStream openRun(Repository repository, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return endpoints.once(RequestKind.content(repository, ContentKind.BLOB, digest), suspect(digest), endpoint -> {
            OriginStream stream = HttpContent.openRun(endpoint.ranges(repository, digest), run, sizes.apply(digest));
            return given(endpoint, digest, run.offset() == 0 && stream.sizeBytes() <= run.end(), stream);
        });
    }

    /** Asks each endpoint once. Manifests are probed with HEAD, because some registries count each download. */
    void probe(Repository repository, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        forgetTokens(repository); // a token can outlive the access that it was issued for
        RequestKind request = kind == ContentKind.MANIFEST
                ? RequestKind.lookup(repository, digest.toString())
                : RequestKind.content(repository, kind, digest);
        Digest _ = watched(
                repository,
                digest.toString(),
                call -> endpoints.once(request, _ -> false, call),
                endpoint -> kind == ContentKind.MANIFEST
                        ? tagAnswer(manifest(endpoint, repository, digest.toString()))
                                .digest()
                        : probeBlob(endpoint, repository, digest));
    }

    void logInAhead(Repository repository, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        var _ = endpoints.once(RequestKind.lookup(repository, digest.toString()), _ -> false, endpoint -> {
            endpoint.logInAhead(repository, (kind == ContentKind.MANIFEST ? "manifests/" : "blobs/") + digest);
            return true;
        });
    }

    /** The sites of the endpoints, in their order. */
    List<String> sites() {
        return all.stream().map(RegistryEndpoint::site).toList();
    }

    /** Whether the registry redirects to another one, whose responses do not show that this one's content is public. */
    boolean hasDelegated() {
        return registry.hasDelegated();
    }

    boolean hasOneEndpoint() {
        return all.size() == 1;
    }

    boolean isReachable() throws InterruptedException {
        return endpoints.isReachable();
    }

    void forgetTokens(Repository repository) {
        all.forEach(endpoint -> endpoint.forgetToken(repository));
    }

    /** A 403 behind a redirect comes from the storage or a firewall, after the registry has granted access. */
    private static Digest probeBlob(RegistryEndpoint endpoint, Repository repository, Digest digest)
            throws OriginException, InterruptedException {
        try (EndpointAnswer reached =
                blob(endpoint, repository, digest).send("GET", Map.of("Range", "bytes=0-0"), Purpose.ANSWER)) {
            int status = reached.answer().status();
            if (status < 300 || status == 416) {
                return digest;
            }
            OriginException failure = RegistryErrors.failure(reached);
            throw failure instanceof OriginException.Denied && !reached.home()
                    ? new OriginException.Unreachable(String.valueOf(failure.getMessage()))
                    : failure;
        }
    }

    /** This node's credentials for a repository at the registry itself. */
    Optional<RegistrySecret> secret(Repository repository) throws OriginException.Denied {
        return registry.secret(repository);
    }

    /** Whether another endpoint may succeed where the last one failed. */
    boolean markSuspect(Digest digest) {
        all.forEach(endpoint -> endpoint.forgetLinks(digest));
        return record.markSuspect(digest);
    }

    private Predicate<RegistryEndpoint> suspect(Digest digest) {
        return endpoint -> record.isSuspect(endpoint, digest);
    }

    /** A page of one of the repository's lists. */
    RegistryLists.Page page(Repository repository, String list) throws OriginException, InterruptedException {
        return resolvers.ask(
                RequestKind.lookup(repository, list), endpoint -> RegistryPage.read(endpoint, repository, list));
    }

    private static HttpContent.Get blob(RegistryEndpoint endpoint, Repository repository, Digest digest) {
        return (method, headers, purpose) -> endpoint.ask(method, repository, "blobs/" + digest, headers, purpose);
    }

    /** @param whole whether the stream has all of the blob */
    private OriginStream given(RegistryEndpoint endpoint, Digest digest, boolean whole, OriginStream stream)
            throws OriginException {
        if (!whole || stream.sizeBytes() > SMALL_BYTES) {
            record.gives(endpoint, digest);
            return stream;
        }
        ByteBuffer bytes = ByteBuffer.allocate((int) stream.sizeBytes());
        boolean isPassedOn = false;
        try {
            if (!mayPassOnUnverified(endpoint, digest, stream)) {
                stream.fill(bytes);
            } else if (!fillsInTime(stream, bytes)) {
                record.gives(endpoint, digest);
                isPassedOn = true;
                return new BegunStream(bytes.flip(), stream);
            }
            byte[] verified = verified(digest, bytes.array(), endpoint);
            return new InMemoryStream(
                    stream.endpoint(), stream.authentic(), Optional.of(stream.mediaType()), verified, 0);
        } catch (IOException e) {
            throw new OriginException.Unreachable(endpoint.site() + " broke off: " + e.getMessage(), e);
        } finally {
            if (!isPassedOn) {
                stream.close();
            }
        }
    }

    /** Returns whether waiting for the whole blob gains nothing: no endpoint follows, and its size shows that no proxy has compressed it. */
    private boolean mayPassOnUnverified(RegistryEndpoint endpoint, Digest digest, OriginStream stream) {
        return endpoint == lastPulling && sizes.apply(digest).equals(OptionalLong.of(stream.sizeBytes()));
    }

    /** Returns false if a small blob arrives so slowly that the caller, which sees no progress meanwhile, would start again. */
    private boolean fillsInTime(OriginStream stream, ByteBuffer into) throws IOException {
        Instant deadline = httpEnvironment
                .clock()
                .instant()
                .plus(httpEnvironment.timeouts().of(Wait.ORIGIN_SMALL_BLOB));
        while (into.hasRemaining() && stream.read(into) >= 0) {
            if (into.hasRemaining() && httpEnvironment.clock().instant().isAfter(deadline)) {
                return false;
            }
        }
        return true;
    }

    /** Returns the bytes that match the digest: as received, or decompressed if a proxy has compressed them. */
    private static byte[] verified(Digest digest, byte[] bytes, RegistryEndpoint endpoint)
            throws OriginException.Malformed {
        if (Digest.of(bytes).equals(digest)) {
            return bytes;
        }
        return ContentEncoding.undo(bytes, MANIFEST_BYTES_MAX)
                .filter(before -> Digest.of(before).equals(digest))
                .orElseThrow(() -> new OriginException.Malformed(
                        endpoint.site() + " sent " + bytes.length + " bytes that are not " + digest));
    }

    /**
     * Empty if the response lacks headers or is a refusal: many gateways support only GET, and reject HEAD with various
     * statuses. Only a challenge to log in is final, as it is for containerd.
     */
    private static Optional<TagAnswer> head(HttpContent.Get manifest, Optional<Digest> wanted)
            throws OriginException, InterruptedException {
        EndpointAnswer reached;
        try {
            reached = manifest.send("HEAD", MANIFEST_HEADERS, Purpose.ANSWER);
        } catch (OriginException.Denied e) {
            if (e.isOfLogin()) {
                throw e;
            }
            return Optional.empty(); // a refusal of HEAD may look like one of us
        }
        try (reached) {
            HttpAnswer answer = reached.answer();
            boolean isChallenge = answer.status() == 401
                    && reached.home()
                    && answer.header("WWW-Authenticate").isPresent();
            if (isChallenge || answer.status() == 429 || (answer.status() >= 500 && answer.status() != 501)) {
                throw reached.failure();
            }
            Optional<String> mediaType = answer.mediaType();
            // The header is optional. The type of a manifest shows that this is no proxy's page.
            Optional<Digest> digest = answer.header("Docker-Content-Digest")
                    .flatMap(Digest::tryParse)
                    .or(() -> mediaType.filter(ManifestType::isExact).flatMap(_ -> wanted));
            Optional<Long> length = answer.length();
            boolean complete = answer.status() == 200
                    && digest.isPresent()
                    && length.isPresent()
                    && mediaType.isPresent()
                    && !ContentEncoding.isClaimed(answer);
            if (complete && length.get() > MANIFEST_BYTES_MAX) {
                throw tooLarge(answer);
            }
            return complete
                    ? Optional.of(new TagAnswer(digest.get(), mediaType.get(), length.get()))
                    : Optional.empty();
        }
    }

    static ManifestAnswer read(HttpContent.Get manifest) throws OriginException, InterruptedException {
        try (EndpointAnswer reached = manifest.send("GET", MANIFEST_HEADERS, Purpose.ANSWER)) {
            HttpAnswer answer = reached.answer();
            if (answer.status() != 200) {
                throw RegistryErrors.failure(reached);
            }
            byte[] bytes =
                    answer.body(MANIFEST_BYTES_MAX, MemoryBudget.current()).orElseThrow(() -> tooLarge(answer));
            return new ManifestAnswer(reached, bytes, answer.mediaType());
        }
    }

    private static OriginException tooLarge(HttpAnswer manifest) {
        return manifest.malformed("a manifest larger than the limit of " + MANIFEST_BYTES_MAX + " bytes")
                .tooLarge();
    }

    /** Computes a manifest's digest. A SHA-256 digest in the header must match; other algorithms are ignored. */
    static TagAnswer hashed(ManifestAnswer manifest) throws OriginException {
        HttpAnswer answer = manifest.reached.answer();
        byte[] bytes = ContentEncoding.undo(manifest.bytes, MANIFEST_BYTES_MAX).orElse(manifest.bytes);
        Digest digest = Digest.of(bytes);
        Optional<Digest> claimed = answer.header("Docker-Content-Digest").flatMap(Digest::tryParse);
        if (claimed.isPresent() && !claimed.get().equals(digest)) {
            throw answer.malformed("a manifest that does not match its Docker-Content-Digest");
        }
        return new TagAnswer(digest, manifest.mediaType.orElse("application/octet-stream"), bytes.length);
    }

    @SuppressWarnings("ArrayRecordComponent") // never compared
    record ManifestAnswer(EndpointAnswer reached, byte[] bytes, Optional<String> mediaType) {}
}
