package ringpull.origin.hub;

import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.Filter;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/** Runs a {@link ModelHub} for {@code packaging/loads.sh}, which controls it with requests below {@code /test/}. */
final class ModelHubServer {
    private ModelHubServer() {}

    /** Takes the address to listen on and the file with the model's weights, and prints the hub's URL. */
    public static void main(String[] args) throws IOException {
        ModelHub hub = new ModelHub(args[0])
                .with("config.json", "{}".getBytes(StandardCharsets.UTF_8))
                .with("model.safetensors", Files.readAllBytes(Path.of(args[1])));
        SlowModel slow = new SlowModel(hub);
        hub.route("/test/", exchange -> {
            try (exchange) {
                if (exchange.getRequestURI().getPath().equals("/test/gate")) {
                    hub.commit(
                            "f".repeat(40),
                            "gated.safetensors",
                            exchange.getRequestBody().readAllBytes());
                    hub.gateFiles();
                } else if (exchange.getRequestURI().getPath().equals("/test/commit")) {
                    hub.commit(
                            "e".repeat(40),
                            "added.safetensors",
                            exchange.getRequestBody().readAllBytes());
                } else if (exchange.getRequestURI().getPath().equals("/test/replace")) {
                    slow.replace(Path.of(exchange.getRequestURI().getQuery()));
                } else if (exchange.getRequestURI().getPath().equals("/test/await")) {
                    slow.await(Integer.parseInt(exchange.getRequestURI().getQuery()));
                } else if (exchange.getRequestURI().getPath().equals("/test/hurry")) {
                    slow.hurry.countDown();
                }
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody()
                        .write(Long.toString(hub.storageBytes()).getBytes(StandardCharsets.UTF_8));
            }
        });
        System.out.println(hub.url());
    }

    /** A second model, whose files are named by their hashes. They arrive at 160 KiB/s until the test ends that. */
    private static final class SlowModel {
        private static final int STEP_BYTES = 32 << 10;

        final CountDownLatch hurry = new CountDownLatch(1);
        private final ModelHub model;
        private final ReentrantLock link = new ReentrantLock(true);
        private final Semaphore sentBytes = new Semaphore(0);

        SlowModel(ModelHub hub) throws IOException {
            model = new ModelHub(hub, "team/Slow").with("config.json", "{}".getBytes(StandardCharsets.UTF_8));
            for (int number = 1; number <= 2; number++) {
                byte[] file = new byte[number == 1 ? 48 << 20 : 2 << 20];
                new Random(number).nextBytes(file);
                model.with(number + "-" + ModelHub.sha256(file) + ".bin", file);
            }
            model.filter(Filter.beforeHandler(
                    "slow", exchange -> exchange.setStreams(null, slow(exchange.getResponseBody()))));
        }

        /** Serves the files of this folder instead. */
        void replace(Path folder) throws IOException {
            model.files().clear();
            try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
                for (Path file : files) {
                    model.with(folder.relativize(file).toString(), Files.readAllBytes(file));
                }
            }
        }

        /** Waits until so much more was sent. */
        void await(int mebibytes) throws IOException {
            var _ = sentBytes.drainPermits();
            if (!Uninterruptibles.tryAcquireUninterruptibly(sentBytes, mebibytes << 20, 2, TimeUnit.MINUTES)) {
                throw new IOException("nobody is downloading");
            }
        }

        private OutputStream slow(OutputStream body) {
            return new FilterOutputStream(body) {
                @Override
                public void write(byte[] bytes, int offset, int length) throws IOException {
                    for (int done = 0; done < length; done += STEP_BYTES) {
                        int step = Math.min(STEP_BYTES, length - done);
                        link.lock();
                        try {
                            var _ = Uninterruptibles.awaitUninterruptibly(
                                    hurry, 200L * step / STEP_BYTES, TimeUnit.MILLISECONDS);
                        } finally {
                            link.unlock();
                        }
                        out.write(bytes, offset + done, step);
                        sentBytes.release(step);
                    }
                }
            };
        }
    }
}
