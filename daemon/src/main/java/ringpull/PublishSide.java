package ringpull;

import io.grpc.BindableService;
import java.time.InstantSource;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.api.admin.PublishService;
import ringpull.catalog.publish.MemberNamesService;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.tag.Tags;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.MemberId;
import ringpull.core.config.Config;
import ringpull.store.FileBlobStore;

/** Wires {@code ring://} names. Their components are created when a command or a member first uses a name. */
final class PublishSide implements AutoCloseable {
    private final Supplier<PublishedNames> create;
    private final MemberNamesService service;
    private @Nullable PublishedNames names;

    /** @param fetching is used only after the daemon has constructed it */
    PublishSide(
            Config config,
            MemberSide members,
            FileBlobStore store,
            FetchSide fetching,
            Reputation reputation,
            InstantSource clock) {
        String cluster = config.ring().cluster();
        Predicate<MemberId> isTrusted = id -> members.swarm().member(id).isPresent() && !reputation.isQuarantined(id);
        create = () -> {
            PublishedNames created = new PublishedNames(new PublishedNames.Parts(
                    config.node().state().resolve("published"),
                    cluster,
                    members.ring(),
                    isTrusted,
                    store,
                    fetching.images(),
                    fetching.names(),
                    fetching.blobs()::isWithheld,
                    clock));
            fetching.fetcher().rebuildWith(created.recipes());
            return created;
        };
        service = new MemberNamesService(cluster, isTrusted, this::names);
    }

    private synchronized PublishedNames names() {
        if (names == null) {
            names = create.get();
        }
        return names;
    }

    /** Resolves published names as well as these tags. */
    Tags and(Tags tags) {
        return name -> name.isPublished() ? names().resolve(name) : tags.resolve(name);
    }

    /** The service for other members. */
    BindableService memberService() {
        return service;
    }

    /** The service for the control socket. */
    BindableService commandService() {
        return new PublishService(this::names);
    }

    @Override
    public synchronized void close() {
        if (names != null) {
            names.close();
        }
    }
}
