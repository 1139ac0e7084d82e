package ringpull.host.helper;

import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.host.os.Descriptor;

/**
 * The NVMe exports of one helper connection, which are removed when the connection ends. All targets share one configfs
 * tree, and synchronize their changes on {@link Nvmet}.
 */
final class Target implements AutoCloseable {
    /** Block size of a namespace. The kernel would silently truncate a file whose size is not a multiple of it. */
    static final int BLOCK_BYTES = 4096;

    static final int SESSIONS_MAX = 1024;
    static final int NAMESPACES_PER_SESSION_MAX = 256;

    private static final Logger log = LoggerFactory.getLogger(Target.class);

    private final Nvmet nvmet;
    private final NvmeofEndpoint endpoint;
    private final Path port;
    private final Map<HelperRequest.Session, Reader> readers = new HashMap<>();

    /** A reader's namespace ids by UUID, and the set of ids in use. */
    private record Reader(Map<UUID, Integer> numbers, BitSet taken) {
        Reader() {
            this(new HashMap<>(), new BitSet());
        }
    }

    Target(Nvmet nvmet, NvmeofEndpoint endpoint) throws IOException {
        this.nvmet = nvmet;
        this.endpoint = endpoint;
        synchronized (nvmet) {
            nvmet.check();
            port = nvmet.port(endpoint);
        }
    }

    /** @throws IllegalArgumentException if the file may not be exported, or a limit is exceeded */
    void export(HelperRequest.Export request, Descriptor file) throws IOException {
        // The kernel opens the file for writing, as root. To prevent privilege escalation, accept only files that the
        // caller can already write, or sealed files, which nobody can write.
        boolean sealed = file.isSealed();
        if (!sealed && !file.isWritableFile()) {
            throw new IllegalArgumentException("an export must be a sealed file in memory, or a file open for writing");
        }
        if (file.sizeBytes() == 0 || file.sizeBytes() % BLOCK_BYTES != 0) {
            throw new IllegalArgumentException(
                    "an export of " + file.sizeBytes() + " bytes: not a multiple of " + BLOCK_BYTES);
        }
        synchronized (nvmet) {
            Reader known = readers.get(request.session());
            Reader reader = known == null ? admit(request) : known;
            try {
                show(request, reader, file.path(), sealed);
            } catch (IOException | IllegalArgumentException e) {
                if (known == null) {
                    // The caller does not know that the session was created, and would never dismiss it.
                    dismiss(new HelperRequest.Dismiss(request.session()));
                }
                throw e;
            }
        }
    }

    private Reader admit(HelperRequest.Export request) throws IOException {
        if (readers.size() >= SESSIONS_MAX) {
            throw new IllegalArgumentException("more than " + SESSIONS_MAX + " readers");
        }
        try {
            nvmet.admit(port, request.session(), request.key());
        } catch (IOException e) {
            throw new IOException("cannot listen at " + endpoint + ": " + e.getMessage(), e);
        }
        Reader reader = new Reader();
        readers.put(request.session(), reader);
        return reader;
    }

    private void show(HelperRequest.Export request, Reader reader, Path file, boolean sealed) throws IOException {
        int number = reader.taken.nextClearBit(1);
        if (number > NAMESPACES_PER_SESSION_MAX || reader.numbers.containsKey(request.namespace())) {
            throw new IllegalArgumentException(
                    "already exported, or more than " + NAMESPACES_PER_SESSION_MAX + " exports at once");
        }
        nvmet.show(request.session(), number, request.namespace(), file, sealed);
        reader.taken.set(number);
        reader.numbers.put(request.namespace(), number);
    }

    /** Stops exporting a namespace. Does nothing if it is not exported. */
    void withdraw(HelperRequest.Withdraw request) throws IOException {
        synchronized (nvmet) {
            Reader reader = readers.get(request.session());
            Integer number = reader == null ? null : reader.numbers.get(request.namespace());
            if (reader != null && number != null) {
                nvmet.hide(request.session(), number);
                reader.numbers.remove(request.namespace());
                reader.taken.clear(number);
            }
        }
    }

    void dismiss(HelperRequest.Dismiss request) throws IOException {
        synchronized (nvmet) {
            if (readers.containsKey(request.session())) {
                nvmet.dismiss(request.session());
                readers.remove(request.session());
            }
        }
    }

    @Override
    public void close() {
        synchronized (nvmet) {
            for (HelperRequest.Session session : readers.keySet()) {
                try {
                    nvmet.dismiss(session);
                } catch (IOException e) {
                    log.error("{} cannot be removed: {}", session.subsystem(), e.toString());
                }
            }
            readers.clear();
            try {
                nvmet.removePort(port);
            } catch (IOException e) {
                log.error("{} cannot be removed: {}", port, e.toString());
            }
        }
    }
}
