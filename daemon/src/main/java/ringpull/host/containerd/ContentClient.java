package ringpull.host.containerd;

import containerd.services.content.v1.AbortRequest;
import containerd.services.content.v1.ContentGrpc;
import containerd.services.content.v1.ListStatusesRequest;
import containerd.services.namespaces.v1.ListNamespacesRequest;
import containerd.services.namespaces.v1.Namespace;
import containerd.services.namespaces.v1.NamespacesGrpc;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;

/**
 * A client for containerd's content store. The socket usually requires root. Calls block for at most 30 s. Thread-safe.
 */
public final class ContentClient implements AutoCloseable {
    private static final long ANSWER_SECONDS_MAX = 30;

    private final ContainerdChannel connection;

    /**
     * An ingest: containerd's term for a partly written blob.
     *
     * @param ref its name. A pull uses {@code layer-sha256:…}, or {@code layer-<name>@sha256:…} if the manifest names
     *     the layer
     * @param offset bytes written so far
     * @param total the blob's size, or 0 if unknown
     */
    public record Ingest(String namespace, String ref, long offset, long total) {
        private static final Pattern PULLED = Pattern.compile("[a-z]+-(?:.*@)?(sha256:[0-9a-f]{64})", Pattern.DOTALL);

        /** Returns the digest in the ref, or empty if it has none. */
        Optional<Digest> digest() {
            Matcher name = PULLED.matcher(ref);
            return name.matches() ? Optional.of(Digest.parse(name.group(1))) : Optional.empty();
        }
    }

    private ContentClient(ContainerdChannel connection) {
        this.connection = connection;
    }

    /**
     * Creates the client. It connects on the first call.
     *
     * @throws IOException if the socket does not exist or is not accessible
     */
    public static ContentClient open(Path socket) throws IOException {
        return new ContentClient(ContainerdChannel.open(socket));
    }

    public List<String> namespaces() throws IOException {
        return call(() -> NamespacesGrpc.newBlockingStub(connection.channel())
                .withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS)
                .list(ListNamespacesRequest.getDefaultInstance())
                .getNamespacesList()
                .stream()
                .map(Namespace::getName)
                .toList());
    }

    /** Lists the active and abandoned ingests of a namespace. */
    public List<Ingest> ingests(String namespace) throws IOException {
        return call(() ->
                content(namespace).listStatuses(ListStatusesRequest.getDefaultInstance()).getStatusesList().stream()
                        .map(status -> new Ingest(namespace, status.getRef(), status.getOffset(), status.getTotal()))
                        .toList());
    }

    /**
     * Discards an ingest, so that the next pull starts over.
     *
     * @return false if it does not exist
     */
    public boolean abort(String namespace, String ref) throws IOException {
        return call(() -> {
            try {
                var _ = content(namespace)
                        .abort(AbortRequest.newBuilder().setRef(ref).build());
                return true;
            } catch (StatusRuntimeException e) {
                if (e.getStatus().getCode() == Status.Code.NOT_FOUND) {
                    return false;
                }
                throw e;
            }
        });
    }

    private ContentGrpc.ContentBlockingStub content(String namespace) {
        Metadata headers = new Metadata();
        headers.put(ContainerdChannel.NAMESPACE, namespace);
        return ContentGrpc.newBlockingStub(connection.with(headers))
                .withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS);
    }

    private <T> T call(Supplier<T> call) throws IOException {
        try {
            return call.get();
        } catch (StatusRuntimeException e) {
            throw connection.failure(e.getStatus(), e);
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
