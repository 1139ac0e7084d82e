package ringpull.e2e.comparison;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.demo.NodeProcess;
import ringpull.e2e.Cluster;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.Python;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** The real huggingface_hub has a wrong byte in its partial file, and must still end with the right weights. */
@NeedsPrograms(Python.PROGRAM)
class ReadAlongTest {
    /** Its resume waits for the test, which may name another port as a Service would. */
    private static final String LOAD = """
        import hashlib, os, time
        def route(request):
            global port
            if 'range' in request.headers:
                while not os.path.islink(os.environ['HOME'] + '/port'):
                    time.sleep(0.05)
                port = int(os.readlink(os.environ['HOME'] + '/port'))
            if port:
                request.url = request.url.copy_with(port=port)
        port = None
        get_session().event_hooks['request'].append(route)
        print(hashlib.sha256(open(hf_hub_download('%s', 'weights'), 'rb').read()).hexdigest())
        """.formatted(ModelHub.MODEL);

    enum Resume {
        SAME_DAEMON,
        NEXT_DAEMON,
        OTHER_NODE
    }

    @ParameterizedTest
    @EnumSource
    void theLoaderStartsOver(Resume resume, @TempDir Path temp) throws Exception {
        byte[] weights = OriginContract.random(32 << 20);
        Path home = Files.createDirectory(temp.resolve("home"));
        try (Trial trial = new Trial(temp)) {
            OriginFaults origin = new OriginFaults();
            trial.hub.with("weights", weights).filter(origin);
            trial.hub.corrupt(1000, 1);
            origin.slowFromOffset(20 << 20);
            trial.startRing();
            var load =
                    Tasks.start("loader", () -> Python.run(home, trial.own().mirror(), LOAD, "HF_HUB_DISABLE_XET=1"));
            trial.atEnd(() -> load.cancel(true));
            Await.until("the loader has the wrong byte", Cluster.CEILING, () -> hasOtherByte(home, weights));

            if (resume == Resume.NEXT_DAEMON) {
                Cluster.signal(trial.own(), "KILL");
                Await.until("the daemon exits", () -> !trial.own().isAlive());
                trial.launch(trial.own().config(), List.of());
            }
            origin.fullSpeed();
            NodeProcess next = resume == Resume.OTHER_NODE ? trial.other() : trial.own();
            Files.createSymbolicLink(
                    home.resolve("port"), Path.of("" + next.mirror().getPort()));

            assertThat(Python.result(load.get())).isEqualTo(Digest.of(weights).hex());
        }
    }

    private static boolean hasOtherByte(Path home, byte[] weights) throws IOException {
        File blobs = home.resolve(".cache/huggingface/hub/models--" + ModelHub.MODEL.replace("/", "--") + "/blobs")
                .toFile();
        for (File file : Objects.requireNonNullElse(blobs.listFiles(), new File[0])) {
            if (file.length() > 1000 && Files.readAllBytes(file.toPath())[1000] != weights[1000]) {
                return true;
            }
        }
        return false;
    }
}
