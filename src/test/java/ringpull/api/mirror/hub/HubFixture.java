package ringpull.api.mirror.hub;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.hub.HubAccess;
import ringpull.catalog.hub.HubRecords;
import ringpull.catalog.hub.SharedHub;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.tag.LocalTags;
import ringpull.catalog.tag.PinnedNames;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.records.RecordPeers;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.BlobSupplier;
import ringpull.fetch.Delivery;
import ringpull.origin.OriginException;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubOrigin;
import ringpull.store.rocksdb.RocksBlobStore;

/** A mirror with the daemon's hub client, in front of a hub whose responses the test writes. */
abstract class HubFixture {
    static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    static final String TOKEN = "Bearer good";

    @TempDir
    private Path directory;

    volatile HostileServer.Handler handler = (_, out) -> HostileServer.send(out, 503);
    HostileServer server;
    TestMirror mirror;
    HubOrigin origin;
    private LocalTags tags;
    private RocksBlobStore store;

    @BeforeEach
    void open() throws IOException {
        open(Timeouts.STRETCHED);
    }

    /** Starts again, with the standard length of a wait whose expiry is tested. */
    void reopenWithStandard(Wait wait) throws IOException {
        close();
        open(Timeouts.STRETCHED.withStandard(wait));
    }

    private void open(Timeouts timeouts) throws IOException {
        server = HostileServer.plain((request, out) -> handler.answer(request, out));
        mirror = new TestMirror(directory);
        InstantSource clock = mirror.now::get;
        HttpEnvironment real = HttpEnvironment.real().with(timeouts);
        HttpEnvironment http = new HttpEnvironment(
                clock,
                real.pause(),
                real.names(),
                real.publicAddress(),
                real.authorities(),
                real.proxies(),
                real.timeouts());
        store = RocksBlobStore.open(directory.resolve("state"), Config.Store.UNLIMITED, clock);
        RepositoryAccess records = LocalTags.access(store.tags(), clock);
        HubAccess access = new HubAccess(records);
        origin = new HubOrigin(List.of(server.url()), http, access, HubOrigin.Keeper.NONE);
        tags = LocalTags.of(origin, records, Duration.ofDays(1), timeouts);
        BlobSupplier documents = request -> {
            try {
                return new Delivery.PassThrough(
                        origin.open(request.source().orElseThrow(), request.kind(), request.digest(), 0));
            } catch (OriginException e) {
                return new Delivery.Nowhere(e.reason(), "");
            }
        };
        ManifestReader reader = new ManifestReader(documents, timeouts);
        SharedRecords shared = new SharedRecords(
                store, store.tags(), RecordPeers.NONE, new PrivateNames(new byte[PrivateNames.KEY_BYTES]), clock);
        HubRecords lists = new HubRecords(
                store,
                shared,
                reader,
                Duration.ofDays(1),
                new PinnedNames(shared, records, store, _ -> false, Optional.empty(), clock),
                clock);
        mirror.hub.delegateTo(
                new SharedHub(origin, access, tags.shared, new SilentHome(), reader, lists, _ -> false, timeouts));
    }

    @AfterEach
    void close() throws IOException {
        mirror.close();
        tags.close();
        origin.close();
        store.close();
        server.close();
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    static String header(HttpResponse<?> response, String name) {
        return response.headers().firstValue(name).orElse("");
    }

    /** Requests without the token are refused, as for a private repository. */
    void privately(HostileServer.Handler withToken) {
        handler = (request, out) -> {
            if (request.header("authorization").filter(TOKEN::equals).isPresent()) {
                withToken.answer(request, out);
            } else {
                HostileServer.send(out, 401);
            }
        };
    }
}
