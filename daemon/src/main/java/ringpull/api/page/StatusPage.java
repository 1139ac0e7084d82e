package ringpull.api.page;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import ringpull.api.admin.NodeAdmin;
import ringpull.api.admin.Savings;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Membership;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.PageNames;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.MetricsPage;
import ringpull.core.text.Quantities;
import ringpull.core.text.SafeText;
import ringpull.fetch.RunningDownload;
import ringpull.store.BlobStore;
import ringpull.v1.VolumeReport;

/** Renders the status page as one document, which loads nothing else. It does no work while nobody looks at it. */
public final class StatusPage implements MetricsPage.StatusView {
    private static final int SEARCH_CHARS_MAX = 500;

    private final Sources sources;
    private final PageNames names;
    private final SavedSection saved;
    private final NodesSection nodes;
    private final TransfersSection transfers;
    private final ContentSection content;
    private final MountsSection mounts;

    /**
     * The components that the page reads.
     *
     * @param hasCredentials whether this node logs in to a repository with credentials of its own
     */
    public record Sources(
            Membership membership,
            Holders holders,
            Reputation reputation,
            BlobStore store,
            NameRecorder names,
            NodeAdmin node,
            Savings savings,
            RepositoryAccess access,
            Predicate<Repository> hasCredentials,
            Supplier<List<RunningDownload>> downloads,
            Supplier<VolumeReport> volumes,
            Meters meters,
            InstantSource clock) {}

    public StatusPage(Sources sources, PageNames names) {
        this.sources = sources;
        this.names = names;
        Privacy privacy = new Privacy(sources);
        saved = new SavedSection(sources.meters.traffic(), sources.savings);
        nodes = new NodesSection(
                sources.membership,
                sources.holders,
                sources.reputation,
                () -> sources.store.total().blobs());
        transfers = new TransfersSection(sources.downloads, privacy);
        Cached<List<ListedName>> entries =
                new Cached<>(Duration.ZERO, () -> ListedName.all(sources.names.holdings(), sources.node, privacy));
        content = new ContentSection(sources, entries);
        mounts = new MountsSection(sources, entries);
    }

    @Override
    public String html(String search, String progress, boolean isLocal) throws IOException, InterruptedException {
        boolean showsNames = names.areVisible(isLocal);
        String wanted = SafeText.shorten(search, SEARCH_CHARS_MAX, "");
        String style = resource("page.css");
        String script = resource("page.js");
        String node = sources.membership.self().name();
        BlobStore.Usage usage = sources.store.usage();
        return Html.of(
                        resource("page.html"),
                        hash(style),
                        hash(script),
                        node,
                        Html.trusted(style),
                        node,
                        Quantities.bytes(usage.usedBytes()),
                        Quantities.bytes(usage.quotaBytes()),
                        ProblemsSection.render(sources.meters.problems().forAnybody()),
                        nodes.render(showsNames ? content.progress(progress) : Optional.empty()),
                        saved.render(),
                        transfers.render(showsNames),
                        mounts.render(showsNames),
                        showsNames ? searchForm(wanted) : Html.NONE,
                        showsNames
                                ? content.render(wanted)
                                : Html.note(
                                        names == PageNames.NONE
                                                ? "Names and digests are hidden by [metrics] page_names."
                                                : "Names and digests are shown only on loopback. Use an SSH tunnel or"
                                                        + " kubectl port-forward, or set [metrics] page_names."),
                        Html.trusted(script))
                .toString();
    }

    private static Html searchForm(String search) {
        return Html.of("""
            <form action="#content" role="search"><input type="search" name="q" value="%s" maxlength="%s"
            placeholder="Name or digest" aria-label="Name or digest"><button>Search</button></form>\
            """, search, SEARCH_CHARS_MAX);
    }

    private static String resource(String name) throws IOException {
        try (InputStream in = Objects.requireNonNull(StatusPage.class.getResourceAsStream(name), name)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** For the content security policy, which lets the browser use only this style sheet and this script. */
    private static Html hash(String text) {
        return Html.trusted(Base64.getEncoder()
                .encodeToString(Digest.of(text.getBytes(StandardCharsets.UTF_8)).bytes()));
    }
}
