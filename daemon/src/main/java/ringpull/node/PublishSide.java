package ringpull.node;

import io.grpc.BindableService;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.api.admin.PublishService;
import ringpull.catalog.publish.MemberNamesService;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.publish.Solitude;
import ringpull.catalog.tag.Tags;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ImageName;
import ringpull.core.metrics.ProblemList;
import ringpull.core.text.Problem;

/** Wires {@code ring://} names. Their components are created when a command or a member first uses a name. */
@SuppressWarnings("try") // only the daemon's Closer calls close
final class PublishSide implements AutoCloseable {
    private final Supplier<PublishedNames> create;
    private final MemberNamesService service;
    private final Path folder;
    private final Thread restoring = Thread.ofVirtual().name("published-names").unstarted(() -> names().restore());
    private volatile @Nullable PublishedNames names;

    /** @param fetching is used only after the daemon has constructed it */
    PublishSide(NodeContext node, MemberSide members, FetchSide fetching) {
        folder = node.state("published");
        String cluster = node.config().ring().cluster();
        Predicate<MemberId> isTrusted =
                id -> members.swarm.member(id).isPresent() && !node.reputation().isQuarantined(id);
        Solitude solitude = new Solitude(members.ring, members.roster, node.state("names-in-ring"));
        create = () -> {
            PublishedNames created = new PublishedNames(new PublishedNames.Parts(
                    folder,
                    cluster,
                    members.ring,
                    isTrusted,
                    solitude,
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

    /** Called when the download side is complete. */
    void start(MemberSide members, ProblemList problems) {
        members.serve(service);
        problems.watch(ProblemList.Kind.RING, this::problems);
        if (Files.isDirectory(folder)) {
            restoring.start();
        }
    }

    synchronized PublishedNames names() {
        if (names == null) {
            names = create.get();
        }
        return names;
    }

    /** Resolves published names as well as these tags. */
    Tags and(Tags tags) {
        return new Tags() {
            @Override
            public TagOutcome resolve(ImageName name) throws InterruptedException {
                return name.isPublished() ? names().resolve(name) : tags.resolve(name);
            }

            @Override
            public TagOutcome resolve(ImageName name, Asker asker) throws InterruptedException {
                return name.isPublished() ? names().resolve(name) : tags.resolve(name, asker);
            }

            @Override
            public Optional<TagOutcome.Unresolved> refusal(ImageName manifest, TagOutcome.Resolved root)
                    throws InterruptedException {
                return tags.refusal(manifest, root);
            }
        };
    }

    /** Does not create the components. */
    private List<Problem> problems() {
        PublishedNames created = names;
        return created == null ? List.of() : created.problems();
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
