package ringpull.host.containerd;

import containerd.services.content.v1.ContentGrpc;
import containerd.services.content.v1.Info;
import containerd.services.content.v1.ListContentRequest;
import containerd.services.content.v1.ListContentResponse;
import containerd.services.images.v1.Image;
import containerd.services.images.v1.ImagesGrpc;
import containerd.services.images.v1.ListImagesRequest;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;

/** The complete blobs in containerd's content store: their metadata from the API, and their files. Requires root. */
public final class ContainerdContent {
    private static final long ANSWER_SECONDS_MAX = 60;

    /** A safety limit, far above any real node. */
    private static final int BLOBS_MAX = 200_000;

    /** The label that protects an unreferenced blob from garbage collection. */
    private static final String ROOT = "containerd.io/gc.root";

    private final Path socket;
    private final Path blobs;

    /**
     * @param socket containerd's socket
     * @param root containerd's root directory
     */
    public ContainerdContent(Path socket, Path root) {
        this.socket = socket;
        this.blobs = root.resolve(IngestFiles.CONTENT).resolve("blobs/sha256");
    }

    /**
     * Lists the blobs that a namespace retains. Blobs that no image or other blob references are omitted, because they
     * will soon be garbage-collected. With {@code discard_unpacked_layers}, that applies to all layers.
     *
     * @throws IOException if containerd cannot be queried
     */
    public List<ContainerdBlob> list(String namespace) throws IOException {
        Metadata headers = new Metadata();
        headers.put(ContainerdChannel.NAMESPACE, namespace);
        List<Info> all = new ArrayList<>();
        try (ContainerdChannel connection = ContainerdChannel.open(socket)) {
            Channel channel = connection.with(headers);
            Map<String, List<String>> names = ImagesGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS)
                    .list(ListImagesRequest.getDefaultInstance())
                    .getImagesList()
                    .stream()
                    .collect(Collectors.groupingBy(
                            image -> image.getTarget().getDigest(),
                            Collectors.mapping(Image::getName, Collectors.toList())));
            Iterator<ListContentResponse> pages = ContentGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS)
                    .list(ListContentRequest.getDefaultInstance());
            while (pages.hasNext() && all.size() < BLOBS_MAX) {
                all.addAll(pages.next().getInfoList());
            }
            return kept(all, names);
        } catch (StatusRuntimeException e) {
            throw new IOException("cannot list the content of containerd at " + socket + ": " + e.getStatus(), e);
        }
    }

    /** @param names image names, by the digest that they point to */
    static List<ContainerdBlob> kept(List<Info> blobs, Map<String, List<String>> names) {
        Set<String> referred = new HashSet<>(names.keySet());
        for (Info blob : blobs) {
            blob.getLabelsMap().forEach((label, value) -> {
                if (label.startsWith(ContainerdBlob.CHILD)) {
                    referred.add(value);
                    referred.add(blob.getDigest()); // no image references it until its pull ends
                } else if (label.equals(ROOT)) {
                    referred.add(blob.getDigest());
                }
            });
        }
        List<ContainerdBlob> kept = new ArrayList<>();
        for (Info blob : blobs) {
            if (referred.contains(blob.getDigest())) {
                List<String> its = names.getOrDefault(blob.getDigest(), List.of());
                // Digests of other algorithms are ignored.
                Digest.tryParse(blob.getDigest())
                        .map(digest -> ContainerdBlob.of(digest, blob.getSize(), blob.getLabelsMap(), its))
                        .ifPresent(kept::add);
            }
        }
        return kept;
    }

    /**
     * Returns the directory of the blob files, which are named by their hex digests. containerd creates it with the
     * first blob.
     */
    public Path blobs() {
        return blobs;
    }
}
