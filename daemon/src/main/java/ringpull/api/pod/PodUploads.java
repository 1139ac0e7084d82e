package ringpull.api.pod;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.jobs.local.AddPort;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;

/** The files that the running commands of one volume have added. Only these prove that the Pod has a blob's content. Thread-safe. */
final class PodUploads {
    /** The store's own message has exact figures, which would show whether it had a blob before. */
    static final String STORE_FULL = "not enough space in this node's store: remove a version with ringpull rm"
            + " --everywhere ring://NAME@VERSION and use a lower --keep, or ask an operator to run ringpull status";

    private static final String NEEDS_NAME = "a Pod can add files only to publish them: give --name";

    private final Namespace namespace;
    private final String pod;
    private final Set<Upload> open = ConcurrentHashMap.newKeySet();

    /** The running commands that have passed the check of a name. */
    final Set<Object> prepared = ConcurrentHashMap.newKeySet();

    /** @param pod with its namespace */
    PodUploads(Namespace namespace, String pod) {
        this.namespace = namespace;
        this.pod = pod;
    }

    AddPort.Account connect() {
        Upload upload = new Upload();
        open.add(upload);
        return upload;
    }

    /** The size of a blob that a command of this volume has added, and still has pinned. */
    Optional<Long> sizeOf(Digest blob) {
        return open.stream()
                .flatMap(upload -> Optional.ofNullable(upload.sizes.get(blob)).stream())
                .findAny();
    }

    private final class Upload implements AddPort.Account {
        final Map<Digest, Long> sizes = new ConcurrentHashMap<>();

        @Override
        public void checkQuestion() throws IOException {
            throw new IOException(NEEDS_NAME);
        }

        @Override
        public void reserve(long sizeBytes) throws IOException {
            if (prepared.isEmpty()) {
                throw new IOException(NEEDS_NAME);
            }
            try {
                namespace.charge(this, sizeBytes);
            } catch (StatusRuntimeException e) {
                throw new IOException(e.getStatus().getDescription(), e);
            }
        }

        @Override
        public void added(StoredBlob blob, boolean isNew) {
            sizes.put(blob.digest(), blob.sizeBytes());
            if (isNew) {
                namespace.addedNew(blob.digest());
            }
        }

        @Override
        public String describe(StoreFull failure) {
            return STORE_FULL;
        }

        /** A Pod could otherwise lift the withdrawal of a layer, or its refusal by a signature policy. */
        @Override
        public boolean vouches() {
            return false;
        }

        @Override
        public String origin() {
            return "the Pod " + pod;
        }

        @Override
        public void close() {
            open.remove(this);
            namespace.discardUnpublished();
            namespace.release(this);
        }
    }
}
