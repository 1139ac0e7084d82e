package ringpull.host.helper;

import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.host.containerd.IngestPurge;
import ringpull.host.os.Descriptor;

/**
 * Handles the requests of one connection to the helper. A connection can create either one NVMe target or one
 * controller. Not thread-safe.
 */
final class HelperConnection implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(HelperConnection.class);
    private static final int REASON_CHARS_MAX = 500;

    private final Nvmet nvmet;
    private final Controllers controllers;
    private final IngestPurge purge;
    private final ContentAnswers content;
    private @Nullable Target target;
    private Controllers.@Nullable Controller controller;

    HelperConnection(Nvmet nvmet, Controllers controllers, IngestPurge purge, ContentAnswers content) {
        this.nvmet = nvmet;
        this.controllers = controllers;
        this.purge = purge;
        this.content = content;
    }

    /** The response to a request: a line of text and, for some requests, a file descriptor. */
    record Answer(String line, Optional<Descriptor> file) implements AutoCloseable {
        private static Answer ok(String more) {
            return new Answer(more.isEmpty() ? HelperClient.OK : HelperClient.OK + " " + more, Optional.empty());
        }

        static Answer refused(@Nullable String why) {
            log.info("refused: {}", why);
            String line = String.valueOf(why).replace('\n', ' ');
            return new Answer(
                    HelperClient.NO + " " + line.substring(0, Math.min(line.length(), REASON_CHARS_MAX)),
                    Optional.empty());
        }

        @Override
        public void close() {
            file.ifPresent(Descriptor::close);
        }
    }

    /** Handles one request. Failures are returned as error responses instead of being thrown. */
    Answer answer(String line, Optional<Descriptor> file) {
        try {
            HelperRequest request = HelperRequest.parse(line);
            boolean wantsFile = request instanceof HelperRequest.Export || request instanceof HelperRequest.Abort;
            if (file.isPresent() != wantsFile) {
                throw new IllegalArgumentException(
                        "export and abort requests need a file descriptor, and other requests must have none");
            }
            return answer(request, file);
        } catch (IOException | IllegalArgumentException e) {
            return Answer.refused(e.getMessage());
        } catch (RuntimeException e) {
            log.error("internal error while handling a request", e);
            return Answer.refused("internal error in the helper: see its log");
        }
    }

    private Answer answer(HelperRequest request, Optional<Descriptor> file) throws IOException {
        switch (request) {
            case HelperRequest.Probe r -> {
                return Answer.ok(probe());
            }
            case HelperRequest.Listen r -> {
                mustBeNew();
                target = new Target(nvmet, r.endpoint());
            }
            case HelperRequest.Export r -> target().export(r, file.orElseThrow());
            case HelperRequest.Withdraw r -> target().withdraw(r);
            case HelperRequest.Dismiss r -> target().dismiss(r);
            case HelperRequest.Abort r -> {
                return Answer.ok(Integer.toString(abort(r, file.orElseThrow())));
            }
            case HelperRequest.Contents r -> {
                return new Answer(HelperClient.OK, Optional.of(content.list(r.namespace())));
            }
            case HelperRequest.Blobs r -> {
                return new Answer(HelperClient.OK, content.folder());
            }
            case HelperRequest.Connect r -> {
                mustBeNew();
                controller = controllers.connect(r);
            }
            case HelperRequest.Open r -> {
                Controllers.Controller connected = controller;
                if (connected == null) {
                    throw new IllegalArgumentException("this connection is not a controller");
                }
                return new Answer(HelperClient.OK, Optional.of(connected.open(r.namespace())));
            }
        }
        return Answer.ok("");
    }

    private int abort(HelperRequest.Abort request, Descriptor file) throws IOException {
        if (!file.isFile()) {
            throw new IllegalArgumentException("an abort request needs a regular file");
        }
        int gone = purge.run(request.digest(), file::fill);
        log.info("discarded {} of containerd's ingests of {}: their content was wrong", gone, request.digest());
        return gone;
    }

    private interface Check {
        void run() throws IOException;
    }

    /**
     * Returns why the kernel cannot be an NVMe target, a tab, and why it cannot be an NVMe host. A reason is empty if
     * the role is supported.
     */
    private String probe() {
        String target = problem(() -> {
            synchronized (nvmet) {
                nvmet.check();
            }
        });
        return target + "\t" + problem(controllers::check);
    }

    private static String problem(Check check) {
        try {
            check.run();
            return "";
        } catch (IOException e) {
            log.info("{}", e.getMessage());
            return String.valueOf(e.getMessage()).replaceAll("\\s+", " ");
        }
    }

    private void mustBeNew() {
        if (target != null || controller != null) {
            throw new IllegalArgumentException("this connection is a target or a controller already");
        }
    }

    private Target target() {
        Target mine = target;
        if (mine == null) {
            throw new IllegalArgumentException("this connection is not a target");
        }
        return mine;
    }

    /** Removes the kernel objects that this connection created. */
    @Override
    public void close() {
        if (target != null) {
            target.close();
        }
        if (controller != null) {
            controller.close();
        }
    }
}
