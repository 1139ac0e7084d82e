package ringpull.node;

import io.grpc.BindableService;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.api.admin.PublishService;
import ringpull.catalog.publish.MemberNamesService;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.publish.RingPictures;
import ringpull.catalog.publish.VersionCopier;
import ringpull.catalog.resolve.Abbreviations;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.ProblemList;
import ringpull.core.text.Problem;
import ringpull.store.PinOwner;

/** Wires {@code ring://} names. Their components are created when a command or a member first uses a name. */
@SuppressWarnings("try") // only the daemon's Closer calls close
final class PublishSide implements Abbreviations.PublishedVersions, AutoCloseable {
    private final Supplier<PublishedNames> create;
    private final MemberNamesService service;
    private final Path folder;
    private final boolean hasPins;
    private final Thread restoring = Thread.ofVirtual().name("published-names").unstarted(() -> names().restore());
    private volatile @Nullable PublishedNames names;
    private volatile @Nullable VersionCopier copier;

    /** @param fetching is used only after the daemon has constructed it */
    PublishSide(NodeContext node, MemberSide members, FetchSide fetching) {
        folder = node.state("published");
        hasPins = !node.store().pins().of(PinOwner.Kind.PUBLISHER).isEmpty();
        String cluster = node.config().ring().cluster();
        Predicate<MemberId> isTrusted =
                id -> members.swarm.member(id).isPresent() && !node.reputation().isQuarantined(id);
        RingPictures pictures = new RingPictures(
                members.ring,
                members.roster,
                () -> node.live().of(LiveConfig.Part.SEEDS).ring().seeds(),
                node.config().peer().certified() && node.config().ring().remoteCommands());
        create = () -> {
            PublishedNames created = new PublishedNames(new PublishedNames.Parts(
                    folder,
                    cluster,
                    members.ring,
                    isTrusted,
                    pictures,
                    () -> Objects.requireNonNull(copier),
                    fetching.records,
                    node.store(),
                    fetching.pulls,
                    fetching.names,
                    fetching.blobs::isWithheld,
                    node.clock()));
            fetching.fetcher.rebuildWith(created.recipes());
            return created;
        };
        service = new MemberNamesService(cluster, isTrusted, this::names);
    }

    /** Called when the daemon can download and hand over content. */
    void start(MemberSide members, VersionCopier versions, Meters meters) {
        copier = versions;
        members.serve(service);
        meters.problems().watch(ProblemList.Kind.RING, this::problems);
        Map.of("copies_missing", false, "lost", true)
                .forEach((state, areLost) ->
                        meters.gauge("ringpull.published.versions", this, side -> side.count(areLost), state));
        if (Files.isDirectory(folder) || hasPins) {
            restoring.start();
        }
    }

    synchronized PublishedNames names() {
        if (names == null) {
            names = create.get();
        }
        return names;
    }

    @Override
    public List<String> of(String name) throws InterruptedException {
        return names().versions(name);
    }

    @Override
    public boolean isRemoved(String name, Digest root) throws InterruptedException {
        return names().isRemoved(name, root);
    }

    /** Does not create the components. */
    private List<Problem> problems() {
        PublishedNames created = names;
        return created == null ? List.of() : created.problems();
    }

    private long count(boolean areLost) {
        PublishedNames created = names;
        return created == null ? 0 : created.loop().count(areLost);
    }

    void beforeStop() {
        PublishedNames created = names;
        try {
            if (created != null) {
                created.beforeStop();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** The service for the control socket. */
    BindableService commandService() {
        return new PublishService(this::names);
    }

    @Override
    public void close() throws InterruptedException {
        restoring.join();
        PublishedNames created = names;
        if (created != null) {
            created.close();
        }
    }
}
