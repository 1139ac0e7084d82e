package ringpull.fetch.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.grant.PublicBlobs;
import ringpull.catalog.grant.PublicHomeAnswers;
import ringpull.catalog.grant.ScriptedAccess;
import ringpull.catalog.tag.GatedOrigin;
import ringpull.catalog.tag.LocalTags;
import ringpull.catalog.tag.RecordedOrigin;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.cluster.home.HomeContent;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.peer.GuardedSource;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.origin.ClientLogins;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.store.StoredBlob;
import ringpull.transport.Await;

/** Cached blobs of a repository that the registry no longer gives to this node. */
class WithdrawnBlobsTest extends FetchFixture {
    private static final Repository OTHER = new Repository("registry.test", "public/base");

    private final GatedOrigin registry = new GatedOrigin();
    private final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2026-01-01T00:00:00Z"));
    private final RepositoryAccess access = LocalTags.access(now::get);
    private final Origin recorded = new RecordedOrigin(registry, access);
    private final Fetcher own = fetcher(store, recorded);
    private final PublicBlobs blobs = checkedBy(access);

    private PublicBlobs checkedBy(RepositoryAccess records) {
        return new PublicBlobs(own, store, recorded, records, "configured.test"::equals, now::get, Timeouts.STRETCHED);
    }

    @BeforeEach
    void pull() throws InterruptedException {
        toClose.add(own);
        registry.content.put(REPOSITORY, ContentKind.BLOB, "application/x-layer", content);
        assertThat(finished(blobs.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        Await.until(
                "its source to be noted",
                () -> !store.find(digest).orElseThrow().sources().isEmpty());
    }

    private boolean serves(BlobRequest request) throws IOException, InterruptedException {
        if (blobs.deliver(request) instanceof Delivery.Complete complete) {
            complete.file().close();
            return true;
        }
        return false;
    }

    private BlobRequest under(Source repository) {
        return new BlobRequest(digest, ContentKind.BLOB, Optional.of(repository));
    }

    private void pass(Duration time) {
        now.updateAndGet(then -> then.plus(time));
    }

    private void withdraw() {
        registry.denied.add(REPOSITORY);
        pass(Duration.ofMinutes(15));
    }

    @Test
    void accessIsRecheckedAfterFifteenMinutes() throws Exception {
        assertThat(serves(request())).isTrue();
        int requests = registry.requests.get();
        registry.denied.add(REPOSITORY);
        pass(Duration.ofMinutes(14));
        assertThat(serves(request())).isTrue();
        assertThat(registry.requests).hasValue(requests);

        pass(Duration.ofMinutes(1));

        assertThat(blobs.deliver(request()))
                .isInstanceOfSatisfying(
                        Delivery.Nowhere.class,
                        refusal -> assertThat(refusal.reason())
                                .as("which leads to the client's own token")
                                .isEqualTo(Reason.DENIED));
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void anOutageNeitherWithdrawsNorGrants(int status) throws Exception {
        registry.outage = status;
        pass(Duration.ofDays(30));
        assertThat(serves(request())).isTrue();

        registry.outage = 0;
        withdraw();
        Await.until("the refusal", () -> !serves(request()));
        registry.outage = status;
        pass(Duration.ofDays(30));
        assertThat(serves(request())).isFalse();
        assertThat(serves(under(OTHER))).isFalse();

        registry.outage = 0;
        registry.denied.clear();
        pass(Duration.ofSeconds(5));
        // The recheck that found the refusal may still be running, and no other starts until it has ended.
        Await.until("the access", () -> serves(request()));
    }

    @Test
    void anotherNameOrNoneIsNoWayAround() throws Exception {
        access.record(OTHER, true);
        assertThat(serves(under(OTHER))).isTrue();

        withdraw();

        assertThat(serves(under(OTHER))).isFalse();
        assertThat(serves(bare())).isFalse();
        assertThat(serves(under(Source.RING_ONLY))).isFalse();
        registry.outage = 503;
        pass(Duration.ofHours(1));
        assertThat(serves(under(OTHER))).as("during an outage").isFalse();
    }

    @Test
    void aBlobThatAPublicRepositoryHasTooIsServedThere() throws Exception {
        registry.content.put(OTHER, ContentKind.BLOB, "application/x-layer", content);

        withdraw();

        assertThat(serves(request())).isFalse();
        assertThat(serves(under(OTHER))).isTrue();
        assertThat(serves(bare())).isTrue();
        registry.outage = 503;
        pass(Duration.ofHours(1));
        assertThat(serves(under(OTHER))).as("during an outage").isTrue();
    }

    @ParameterizedTest
    @CsvSource({"clients-own.test, false", "configured.test, true", "docker.io, true"})
    void onlyATrustedRegistryConfirmsABlob(String host, boolean trusted) throws Exception {
        Repository other = new Repository(host, "some/copy");
        registry.content.put(other, ContentKind.BLOB, "application/x-layer", content);
        access.record(other, true);
        assertThat(serves(under(other))).isTrue();

        withdraw();

        assertThat(serves(under(other))).isEqualTo(trusted);
        assertThat(blobs.isWithheld(digest)).isEqualTo(!trusted);
    }

    @Test
    void aDownloadWithAClientsCredentialsIsNotRecorded() throws Exception {
        Grant grant = new Grant(OTHER, ContentKind.BLOB, digest, "", content.length, "Bearer ours");
        registry.content.put(grant, ContentKind.BLOB, "application/x-layer", content);

        recorded.open(grant, ContentKind.BLOB, digest, 0).close();

        assertThat(access.status(OTHER)).isEqualTo(RepositoryAccess.Status.UNKNOWN);
        assertThat(access.status(grant)).isEqualTo(RepositoryAccess.Status.UNKNOWN);
    }

    @Test
    void aUrlOpensTheBlobOnlyIfItHasTheBytes() throws Exception {
        Source url = new Source.Url("file");
        withdraw();
        assertThat(serves(under(url))).isFalse();

        registry.content.put(url, ContentKind.BLOB, "application/x-layer", content);

        assertThat(serves(under(url))).isTrue();
    }

    @Test
    void membersDoNotGetAWithdrawnBlob() throws Exception {
        GuardedSource holder = new GuardedSource(store::open, Timeouts.STRETCHED);
        holder.withhold(blobs::isWithheld);
        Digest inMemory = Digest.of(new byte[1]);
        HomeContent home = new PublicHomeAnswers(
                new SilentHome() {
                    @Override
                    public Optional<Inline> manifest(Digest asked, Source repository) {
                        return small(asked, ContentKind.MANIFEST, repository);
                    }

                    @Override
                    public Optional<Inline> small(Digest asked, ContentKind kind, Source repository) {
                        return Optional.of(new Inline(new byte[1], ""));
                    }
                },
                blobs);
        holder.open(digest).orElseThrow().close();
        assertThat(home.manifest(digest, OTHER)).isPresent();
        assertThat(home.small(inMemory, ContentKind.BLOB, REPOSITORY)).isPresent();

        withdraw();

        Await.until("a member's read to start the recheck", () -> blobs.isWithheld(digest));
        assertThat(holder.open(digest)).isEmpty();
        assertThat(holder.serve(digest, new ByteRange(0, 1), new InetSocketAddress(0))
                        .get())
                .isEmpty();
        assertThat(home.manifest(digest, OTHER)).isEmpty();
        assertThat(home.small(inMemory, ContentKind.BLOB, OTHER)).isEmpty();
    }

    @Test
    void aSourceWithoutARecordIsProbedSoThatItCanBeWithdrawn() throws Exception {
        RepositoryAccess empty = LocalTags.access(now::get);
        PublicBlobs updated = checkedBy(empty);
        ((Delivery.Complete) updated.deliver(bare())).file().close();
        Await.until("the probe", () -> empty.status(REPOSITORY) == RepositoryAccess.Status.ALLOWED);

        withdraw();

        assertThat(updated.deliver(bare())).isInstanceOf(Delivery.Nowhere.class);
    }

    @Test
    void onlyALargeBlobWithOneSourceShowsThatItsRepositoryWasReadable() {
        String octets = "application/octet-stream";
        Set<Source> downloaded = PublicBlobs.downloadedFrom(List.of(
                new StoredBlob(digest, 1 << 20, octets, Set.of(REPOSITORY.toString()), Instant.EPOCH),
                new StoredBlob(digest, 1 << 20, "", Set.of("registry.test/from/peer"), Instant.EPOCH),
                new StoredBlob(digest, 100, octets, Set.of("registry.test/from/home"), Instant.EPOCH),
                new StoredBlob(digest, 1 << 20, octets, Set.of("a.test/b", StoredBlob.ADDED), Instant.EPOCH)));
        assertThat(downloaded).containsExactly(REPOSITORY);
    }

    @Test
    void tagsOfAWithdrawnRepositoryAreRetriedAsSoonAsItsBlobs() throws Exception {
        ScriptedAccess clients = new ScriptedAccess();
        clients.challenge = Optional.of("Bearer realm=x");
        AccessGrants grants =
                new AccessGrants(clients, new ClientLogins(now::get), access, now::get, Timeouts.STRETCHED);
        access.record(REPOSITORY, false);
        grants.ask(REPOSITORY, ContentKind.MANIFEST, "v1", Optional.empty());
        assertThat(grants.isPrivate(REPOSITORY, Optional.empty())).isTrue();

        pass(Duration.ofSeconds(5));

        assertThat(grants.isPrivate(REPOSITORY, Optional.empty())).isFalse();
    }

    @Test
    void whatTheOperatorAddedStays() throws Exception {
        store.noteSource(digest, StoredBlob.ADDED);

        withdraw();

        assertThat(serves(bare())).isTrue();
    }

    @Test
    void aRepositoryThatWasAlwaysPrivateWithdrawsNothing() throws Exception {
        access.record(OTHER, false);

        assertThat(serves(under(OTHER))).isTrue();
        assertThat(serves(request())).isTrue();
    }

    @Test
    void aRefusedDownloadWithdrawsAtOnce() throws Exception {
        registry.denied.add(REPOSITORY);

        assertThatThrownBy(() -> recorded.open(REPOSITORY, ContentKind.BLOB, Digest.of(new byte[1]), 0))
                .isInstanceOf(OriginException.Denied.class);

        assertThat(serves(request())).isFalse();
    }
}
