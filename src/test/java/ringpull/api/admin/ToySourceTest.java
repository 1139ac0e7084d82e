package ringpull.api.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.grpc.BindableService;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.MountPinsService;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.ImageFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.Resolved;
import ringpull.cli.Ran;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Background;
import ringpull.core.manifest.ImagePart;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Mounts;
import ringpull.jobs.prefetch.Place;
import ringpull.jobs.prefetch.Prefetch;
import ringpull.jobs.prefetch.Prefetched;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;
import ringpull.v1.AdminGrpc;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;

/** A new kind of source needs a resolver, an origin and a registration. No command knows its scheme. */
class ToySourceTest {
    private static final String NAME = "toy://box";
    private static final Source ORIGIN = new Repository("toy.example", "box");
    private static final Map<String, byte[]> FILES =
            Map.of("a.bin", TestImages.bytes(100, 1), "deep/b.bin", TestImages.bytes(100_000, 2));

    @TempDir
    private Path temp;

    @SuppressWarnings("NullAway.Init")
    private TestDaemon daemon;

    private static Resolved resolve(Reference.Other name, Caller caller) throws ImageFailed {
        if (!name.text().equals(NAME)) {
            throw new ImageFailed(Reason.NOT_FOUND, "there is no " + name.text());
        }
        List<ModelFiles.File> files = new ArrayList<>();
        Map<ImagePart, Source> sources = new HashMap<>();
        FILES.forEach((path, bytes) -> {
            files.add(new ModelFiles.File(path, bytes.length, Optional.of(Digest.of(bytes))));
            sources.put(ImagePart.file(Digest.of(bytes), bytes.length), ORIGIN);
        });
        return new Resolved.FileList(NAME, "v1", files, sources, Map.of(), true, List::of);
    }

    @BeforeEach
    void start() throws IOException {
        daemon = new TestDaemon(
                temp,
                RocksBlobStore.open(
                        Files.createDirectory(temp.resolve("state")),
                        TestConfig.quota(4 << 20),
                        InstantSource.system()),
                Map.of("toy", ToySourceTest::resolve),
                started -> List.of(admin(started), new MountPinsService(started.store, started.names)));
        FILES.values().forEach(bytes -> daemon.origin.put(ORIGIN, ContentKind.BLOB, "", bytes));
    }

    /** The calls of {@link AdminService} that need no ring. */
    private static BindableService admin(TestDaemon daemon) {
        NodeAdmin node = new NodeAdmin(daemon.store, daemon.names, daemon.ring, daemon.ring, Map::of, _ -> "", _ -> {});
        return new AdminGrpc.AdminImplBase() {
            @Override
            public void list(ListRequest request, StreamObserver<ListReply> caller) {
                new Answers().send(caller, () -> node.list(request, true));
            }

            @Override
            public void pin(PinRequest request, StreamObserver<PinReply> caller) {
                new Answers().send(caller, () -> node.pin(request));
            }
        };
    }

    @AfterEach
    void stop() {
        daemon.close();
    }

    private void run(int exitCode, String... arguments) {
        Ran ran = Ran.against(daemon.socket, arguments);
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
    }

    private static void assertHasFiles(Path folder) {
        FILES.forEach((path, bytes) -> assertThat(folder.resolve(path)).hasBinaryContent(bytes));
    }

    private void assertIsPinnedBy(String owner) {
        JsonNode entry = Ran.against(daemon.socket, "ls", NAME, "--json").json().at("/entries/0");
        assertThat(entry.path("complete").asBoolean()).isTrue();
        assertThat(entry.path("size_bytes").asLong()).isEqualTo(100_100);
        assertThat(entry.at("/pinned_by/0").asText()).isEqualTo(owner);
    }

    @Test
    void pullWritesItsFiles() {
        run(0, "pull", NAME, "--to=" + temp + "/to");

        assertHasFiles(temp.resolve("to"));
        run(5, "pull", "toy://other");
        run(2, "pull", "unknown://box");
    }

    @Test
    void pinKeepsIt() {
        run(0, "pin", NAME);

        assertIsPinnedBy("operator");
    }

    @Test
    void aSchemeWithoutAResolverIsRefusedWithAnAlternative() {
        String section = "docs/reference/other-sources.md#google-cloud-and-azure";
        Map.of("gs", section, "az", section, "ftp", "hf://org/model").forEach((scheme, advice) -> {
            Ran ran = Ran.against(daemon.socket, "pull", scheme + "://models/llama/");
            assertThat(ran.exitCode()).isNotZero();
            assertThat(ran.err()).contains(scheme + ":// are not supported", advice);
        });
    }

    @Test
    void prefetchingKeepsIt() throws InterruptedException {
        Place place = new Place() {
            @Override
            public Optional<String> notJoined() {
                return Optional.empty();
            }

            @Override
            public boolean isAmong(int nodes, Digest digest) {
                return true;
            }
        };
        PrefetchConfig settings =
                TestConfig.of("[prefetch]\nimages = ['" + NAME + "']").prefetch();
        try (Prefetch prefetch = Prefetch.start(
                settings,
                daemon.images,
                daemon.catalog,
                daemon.store,
                place,
                Background.ALWAYS,
                () -> false,
                InstantSource.system())) {
            Await.until(
                    () -> prefetch.state().toString(),
                    () -> prefetch.state().getFirst().state() == Prefetched.State.HERE);
        }

        assertIsPinnedBy("prefetch");
    }

    @Test
    @NeedsRoot
    void mountShowsItsFiles() throws IOException {
        Path point = temp.resolve("m");
        run(0, "mount", NAME, point.toString());
        try {
            assertHasFiles(point);
            assertIsPinnedBy("mount");
        } finally {
            Mounts.detach(point);
        }
    }
}
