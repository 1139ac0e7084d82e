package ringpull.core.manifest;

import java.nio.charset.StandardCharsets;
import java.util.List;
import ringpull.core.blob.Digest;

/**
 * Recognizes the blobs in which {@code ringpull add} lists files. Only their bytes tell, because a copy on another node has no mark. Every
 * release has written the same beginnings.
 */
public final class AddedLists {
    private static final String DOCUMENT = "{\"schemaVersion\":2,\"mediaType\":\"application/vnd.";
    private static final String PAGE = "ringpull.files.page.";

    private static final List<String> BEGINNINGS = List.of(
            DOCUMENT + PAGE,
            DOCUMENT + "oci.image.index.v1+json\",\"manifests\":[{\"mediaType\":\"application/vnd." + PAGE,
            DOCUMENT + "oci.image.manifest.v1+json\",\"artifactType\":\"application/vnd.unknown.artifact.v1\","
                    + "\"config\":{\"mediaType\":\"application/vnd.oci.empty.v1+json\",\"digest\":\""
                    + Digest.of("{}".getBytes(StandardCharsets.US_ASCII))
                    + "\",\"size\":2},\"layers\":[{\"mediaType\":\"application/octet-stream\",");

    /** This many bytes of a blob decide. */
    public static final int HEAD_BYTES =
            BEGINNINGS.stream().mapToInt(String::length).max().orElseThrow();

    private AddedLists() {}

    /** Whether a blob that begins with these bytes is a list, the index of its pages, or one of those. */
    public static boolean isList(byte[] head) {
        String text = new String(head, 0, Math.min(head.length, HEAD_BYTES), StandardCharsets.ISO_8859_1);
        return BEGINNINGS.stream().anyMatch(text::startsWith);
    }
}
