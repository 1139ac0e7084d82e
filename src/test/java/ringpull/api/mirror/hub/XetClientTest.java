package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.Python;
import ringpull.fetch.Delivery;
import ringpull.transport.Await;

/** The real hf_xet against downloads that fail, stall or deliver wrong bytes. */
@NeedsPrograms(Python.PROGRAM)
@BesideOthers
class XetClientTest extends XetFixture {
    /** The lowered limit makes the client refuse plain HTTP, as it does above 50 GB. */
    private static final String LOAD = """
        import huggingface_hub
        huggingface_hub.constants.MAX_HTTP_DOWNLOAD_SIZE = 1000
        print(hf_hub_download('team/model', 'weights.bin'))
        """;

    private Programs.Outcome python(String program, String... variables) throws IOException, InterruptedException {
        URI endpoint = URI.create("http://127.0.0.1:" + mirror.address().getPort() + "/hf");
        return Python.run(directory, endpoint, program, variables);
    }

    /** Loads the weights, while the test does something else. */
    private Programs.Outcome load(Callable<?> meanwhile) throws Exception {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<Programs.Outcome> load = threads.submit(() -> python(LOAD, "HF_XET_CLIENT_RETRY_BASE_DELAY=200ms"));
            meanwhile.call();
            return load.get();
        }
    }

    private static void assertWeights(Programs.Outcome load) throws IOException {
        assertThat(Digest.of(Files.readAllBytes(Path.of(Python.result(load))))).isEqualTo(WEIGHTS.digest());
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void bothVersionsOfTheApiWorkWithUnalignedRanges(int version) throws Exception {
        store();

        assertWeights(python(
                LOAD,
                "HF_XET_CLIENT_RECONSTRUCTION_API_VERSION=" + version,
                "HF_XET_RECONSTRUCTION_MIN_RECONSTRUCTION_FETCH_SIZE=5000001",
                "HF_XET_RECONSTRUCTION_MAX_RECONSTRUCTION_FETCH_SIZE=5000001"));
        assertThat(mirror.answers(206, "ok")).isGreaterThan(6);
    }

    @ParameterizedTest
    @EnumSource(names = {"UNREACHABLE", "ORIGIN_INCONSISTENT"})
    void aLoadOutlastsAFailedDownloadWithWrongBytes(Reason reason) throws Exception {
        restart(Duration.ofMillis(1));
        ScriptedFetch first = twoWrongXorbs();
        assertWeights(load(() -> {
            Await.until("the client waits", () -> first.listeners() > 0);
            store();
            return first.fail(reason, "a fault");
        }));
    }

    @ParameterizedTest
    @EnumSource(names = {"DENIED", "NOT_FOUND", "FORBIDDEN"})
    void aRefusalOfTheStorageEndsTheLoadWithItsCause(Reason reason) throws Exception {
        mirror.blobs.put(WEIGHTS.digest(), _ -> new Delivery.Nowhere(reason, "the storage has refused"));

        for (Programs.Outcome load :
                List.of(python(LOAD), python("hf_hub_download('team/model', 'weights.bin')", "HF_HUB_DISABLE_XET=1"))) {
            assertThat(load.exit()).isNotZero();
            assertThat(load.output()).contains("Ringpull: the storage has refused");
        }
        assertThat(mirror.answers(429, reason.toString())).isZero();
    }

    @Test
    void theEndOfAFileOf60GbIsRead() throws Exception {
        long sizeBytes = 60_000_000_000L;
        Path sparse = directory.resolve("sparse");
        try (RandomAccessFile file = new RandomAccessFile(sparse.toFile(), "rw")) {
            file.seek(sizeBytes - 3);
            file.writeBytes("end");
        }
        hubHas(WEIGHTS.digest(), sizeBytes);
        mirror.blobs.stored.add(WEIGHTS.digest());
        mirror.blobs.put(WEIGHTS.digest(), _ -> {
            try {
                return new Delivery.Complete(new BlobFile(WEIGHTS.digest(), sizeBytes, FileChannel.open(sparse)), "");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });

        assertThat(Python.result(python("""
            import hf_xet, huggingface_hub
            about = huggingface_hub.get_hf_file_metadata(hf_hub_url('team/model', 'weights.bin'))
            group = hf_xet.XetSession().new_download_stream_group(token_refresh_url=about.xet_file_data.refresh_route)
            tail = b''.join(group.download_stream(hf_xet.XetFileInfo(about.xet_file_data.file_hash, about.size), start=about.size - 20_000_000))
            print(len(tail), tail.lstrip(bytes(1)).decode())
            """))).isEqualTo("20000000 end");
    }
}
