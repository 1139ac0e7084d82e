package ringpull.api.pod;

import io.grpc.ServerServiceDefinition;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import ringpull.api.control.ControlServer;
import ringpull.cluster.rpc.Answers;
import ringpull.core.files.FileProblem;
import ringpull.store.FileBlobStore;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.PodSocketsGrpc;
import ringpull.v1.PodSocketsReply;
import ringpull.v1.PodSocketsRequest;
import ringpull.v1.PublishRights;
import ringpull.v1.PublishingVolume;

/** Keeps the sockets open that the CSI driver has last asked for. A Pod's identity and rights come only from there. Thread-safe. */
public final class PodSockets extends PodSocketsGrpc.PodSocketsImplBase implements AutoCloseable {
    private final Services services;
    private final Answers answers = new Answers();

    /** These are guarded by the monitor. */
    private final Map<PublishingVolume, PodSocket> open = new HashMap<>();

    private final Map<String, Namespace> namespaces = new HashMap<>();
    private boolean isClosed;

    /** Lists the content of all nodes. */
    public interface Listing {
        ListReply of(ListRequest request) throws IOException, InterruptedException;
    }

    /**
     * What answers the calls that pass the checks.
     *
     * @param others the services Admin and Publishing
     */
    public record Services(
            ControlServer.Sources sources, FileBlobStore store, List<ServerServiceDefinition> others, Listing ring) {}

    public PodSockets(Services services) {
        this.services = services;
    }

    @Override
    public void serve(PodSocketsRequest request, StreamObserver<PodSocketsReply> caller) {
        answers.send(caller, () -> serve(request));
    }

    private synchronized PodSocketsReply serve(PodSocketsRequest request) {
        if (isClosed) {
            throw Answers.refusal("the daemon is stopping");
        }
        for (PublishingVolume volume : request.getVolumesList()) {
            namespaces.computeIfAbsent(
                    volume.getNamespace(), name -> new Namespace(name, services.store, services.ring));
        }
        namespaces.forEach((name, namespace) ->
                namespace.grant(request.getRightsOrDefault(name, PublishRights.getDefaultInstance())));
        open.entrySet().removeIf(socket -> {
            boolean isStale = !request.getVolumesList().contains(socket.getKey())
                    || !socket.getValue().isVisible();
            if (isStale) {
                socket.getValue().close();
            }
            return isStale;
        });
        PodSocketsReply.Builder reply = PodSocketsReply.newBuilder();
        for (PublishingVolume volume : request.getVolumesList()) {
            try {
                if (!open.containsKey(volume)) {
                    open.put(
                            volume,
                            new PodSocket(
                                    volume, Objects.requireNonNull(namespaces.get(volume.getNamespace())), services));
                }
            } catch (IOException e) {
                reply.putFailures(volume.getFolder(), FileProblem.describe(e));
            }
        }
        namespaces.values().forEach(Namespace::discardUnpublished);
        return reply.build();
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        open.values().forEach(PodSocket::close);
        open.clear();
    }
}
