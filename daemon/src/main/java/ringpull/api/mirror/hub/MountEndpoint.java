package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import ringpull.api.early.EarlyMounts;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Loader;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Reason;
import ringpull.core.files.PathFilter;
import ringpull.core.limits.Wait;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;
import ringpull.v1.EarlyMountState;

/**
 * A request for a mounted repository at the endpoint of an early mount. It is answered like any other, so the endpoint grants nothing.
 * But a branch means the mounted commit, and the response to a HEAD ends only when the file is in the mount. The loader then finds the
 * file in its cache, and downloads nothing.
 *
 * @param caches the endpoint's mounts of this repository
 */
record MountEndpoint(EarlyMounts mounts, HubAddress address, HubQuestion question, List<EarlyMountState> caches) {

    /** Refuses the address of a mount that does not exist. A loader then uses what its cache has, and not a newer commit. */
    static void checkKnown(HubAddress address, HubContext hub) throws Refusal {
        if (address.mountId().isPresent() && caches(address, hub).isEmpty()) {
            throw new Refusal(
                    HttpResponseStatus.FORBIDDEN,
                    "DENIED",
                    Reason.FORBIDDEN,
                    "this node has no early mount in the layout hub-cache with the ID "
                            + address.mountId().get()
                            + ": set HF_ENDPOINT as ringpull mount has printed it. In a Pod, it must name the Pod's"
                            + " own node and UID");
        }
    }

    private static List<EarlyMountState> caches(HubAddress address, HubContext hub) {
        return address.mountId()
                .flatMap(id -> hub.mounts().map(mounts -> mounts.caches(id)))
                .orElse(List.of());
    }

    /** Empty for all other requests. */
    static Optional<MountEndpoint> of(HubAddress address, HubContext hub) {
        List<EarlyMountState> all = caches(address, hub);
        if (all.isEmpty()) {
            return Optional.empty();
        }
        try {
            return HubQuestion.of(address.hubPath())
                    .filter(question -> question.route() != HubQuestion.Route.REFS)
                    .map(question -> new MountEndpoint(
                            hub.mounts().orElseThrow(),
                            address,
                            question,
                            all.stream()
                                    .filter(mount -> repository(mount).equals(question.repository()))
                                    .toList()));
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // the request is refused when it is parsed
        }
    }

    private static HubRepository repository(EarlyMountState mount) {
        return new HubRepository(
                mount.getHubCache().getKind(), mount.getHubCache().getRepository());
    }

    /** Replaces a mounted revision with its commit. As in the mount's own refs, {@code main} stands for any mounted revision. */
    HubAddress atMountedCommit() {
        return caches.stream()
                .filter(mount -> isNamed(mount) || question.revision().equals(HubQuestion.DEFAULT_BRANCH))
                .max(Comparator.comparing(this::isNamed))
                .map(mount -> new HubAddress(
                        address.prefix(),
                        HubPath.withRevision(address.path(), question.repository(), mount.getVersion())))
                .orElse(address);
    }

    private boolean isNamed(EarlyMountState mount) {
        return mount.getHubCache().getRevision().equals(question.revision());
    }

    /** Runs before a successful response is sent. */
    void hold(HubRequest request, Exchange exchange, HttpResponseStatus status, HttpHeaders headers)
            throws Refusal, ClientGone, InterruptedException {
        boolean isFile = question.route() == HubQuestion.Route.FILE;
        for (EarlyMountState mount : caches) {
            // A gated model's lists are public. An engine without access could not read the shards' headers, and would
            // configure itself wrongly, as an offline one does.
            boolean mayRead = !mount.getHubCache().getIsPrivate()
                    || (isFile && request.read().authorization().isPresent());
            if (mayRead && mount.getVersion().equals(question.revision())) {
                mounts.requestSmallFiles(mount);
                if (isFile && request.head() && selects(mount.getHubCache())) {
                    awaitFile(mount, request, exchange, status, headers);
                }
            }
        }
    }

    /** vLLM asks for every small file of a repository, and continues without those that it cannot write. */
    private boolean selects(EarlyMountState.HubCache cache) {
        PathFilter filter = new PathFilter(cache.getIncludeList(), cache.getExcludeList());
        return new ModelName(cache.getKind(), cache.getRepository(), cache.getRevision(), cache.getFile(), filter)
                .has(question.file());
    }

    private void awaitFile(
            EarlyMountState mount,
            HubRequest request,
            Exchange exchange,
            HttpResponseStatus status,
            HttpHeaders headers)
            throws Refusal, ClientGone, InterruptedException {
        // Finding the answer may have used up most of the loader's timeout, so the first byte is sent soon.
        Duration interval = exchange.context().timeouts().of(Wait.LAZY_CLIENT);
        try {
            for (Duration wait = interval.dividedBy(4);
                    !mounts.awaitFile(mount, question.file(), wait);
                    wait = interval) {
                exchange.reply().downloadStalled(mounts.stallNanos(mount)); // a stop does not wait for a dead mount
                if (request.client().keepAlive() == Loader.KeepAlive.HEADERS) {
                    exchange.reply().sendHeadersSlowly(status, headers);
                }
            }
        } catch (EarlyMounts.Stalled e) {
            throw new Refusal(
                    HttpResponseStatus.SERVICE_UNAVAILABLE,
                    "UNAVAILABLE",
                    Reason.STALLED,
                    String.valueOf(e.getMessage()));
        }
    }
}
