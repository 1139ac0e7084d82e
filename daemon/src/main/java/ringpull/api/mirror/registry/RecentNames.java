package ringpull.api.mirror.registry;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import ringpull.catalog.tag.Tags.TagOutcome.Resolved;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;

/**
 * What the registry has just said about the names that clients pull, so that later requests are known to continue a pull. A pull of containerd or Docker begins
 * with a HEAD, and then gets that manifest. One of podman begins with the GET. Each then gets a manifest that its index lists. Thread-safe.
 */
public final class RecentNames {
    private static final Duration NAMED_FOR = Duration.ofSeconds(10);

    /** podman may wait for a signature's tag before it requests the manifest for its platform. */
    private static final Duration LISTED_FOR = Duration.ofSeconds(30);

    /** Covers a client's own request to the registry, which it makes after a refusal. */
    private static final Duration REFUSED_FOR = Duration.ofMinutes(2);

    private static final int REPOSITORIES_MAX = 1_024;
    private static final int ROOTS_MAX = 64;

    private final Map<Repository, List<Root>> roots;
    private final Set<ImageName> refused;
    private final BiPredicate<Digest, Digest> lists;
    private final InstantSource clock;

    /** @param client a hash of its User-Agent and its credentials */
    private record Root(Digest client, Resolved manifest, boolean wasHead, Instant at) {}

    /** @param lists whether an index lists a manifest */
    public RecentNames(BiPredicate<Digest, Digest> lists, InstantSource clock) {
        this.lists = lists;
        this.clock = clock;
        this.roots = Caches.map(REPOSITORIES_MAX, LISTED_FOR, clock);
        this.refused = Caches.set(REPOSITORIES_MAX, REFUSED_FOR, clock);
    }

    private static Digest client(HttpRequest request) {
        String text = request.headers().get(HttpHeaderNames.USER_AGENT, "") + "\n"
                + request.headers().get(HttpHeaderNames.AUTHORIZATION, "");
        return Digest.of(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Records that a check for this request has named a manifest. */
    synchronized void named(HttpRequest request, Repository repository, Resolved manifest) {
        Root root = new Root(client(request), manifest, request.method().equals(HttpMethod.HEAD), clock.instant());
        refused.remove(new ImageName(repository, manifest.digest().toString()));
        roots.put(
                repository,
                Stream.concat(Stream.of(root), roots.getOrDefault(repository, List.of()).stream())
                        .limit(ROOTS_MAX)
                        .toList());
    }

    /** Returns what a check for the same client has just named, if that is this manifest or its index. */
    Optional<Resolved> root(HttpRequest request, Repository repository, Digest manifest) {
        Digest client = client(request);
        Instant oldest = clock.instant().minus(NAMED_FOR);
        return roots.getOrDefault(repository, List.of()).stream()
                .filter(root -> root.client.equals(client) && root.at.isAfter(oldest))
                .filter(root -> root.manifest.digest().equals(manifest)
                        ? root.wasHead
                        : lists.test(root.manifest.digest(), manifest))
                .map(Root::manifest)
                .findFirst()
                .filter(_ -> !wasRefused(repository, manifest));
    }

    /** Whether an index that a client has recently pulled lists this manifest. */
    boolean isListed(Repository repository, Digest manifest) {
        return roots.getOrDefault(repository, List.of()).stream()
                .anyMatch(root -> lists.test(root.manifest.digest(), manifest));
    }

    /** Records that a request for a manifest by its digest has got an error. */
    void refused(ImageName manifest) {
        refused.add(manifest);
    }

    /** containerd repeats such a request under {@code /blobs/}. */
    boolean wasRefused(Repository repository, Digest digest) {
        return refused.contains(new ImageName(repository, digest.toString()));
    }
}
