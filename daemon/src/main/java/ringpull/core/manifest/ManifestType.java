package ringpull.core.manifest;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;

/**
 * Determines a manifest's exact media type, because clients fail on {@code application/octet-stream}. The origin's type
 * is used if it is a manifest type. Otherwise the manifest's {@code mediaType} field is used, and failing that, its
 * structure.
 */
public final class ManifestType {
    private static final String OCI_INDEX = "application/vnd.oci.image.index.v1+json";
    private static final String OCI_MANIFEST = "application/vnd.oci.image.manifest.v1+json";
    private static final String DOCKER_INDEX = "application/vnd.docker.distribution.manifest.list.v2+json";
    private static final String OCI_ARTIFACT = "application/vnd.oci.artifact.manifest.v1+json";
    private static final String DOCKER_SCHEMA_1 = "application/vnd.docker.distribution.manifest.v1+prettyjws";

    private static final Set<String> KNOWN = Set.of(
            OCI_INDEX,
            OCI_MANIFEST,
            OCI_ARTIFACT,
            DOCKER_INDEX,
            DOCKER_SCHEMA_1,
            "application/vnd.docker.distribution.manifest.v1+json",
            "application/vnd.docker.distribution.manifest.v2+json");

    private static final Pattern MEDIA_TYPE =
            Pattern.compile("[A-Za-z0-9][A-Za-z0-9!#$&^_.+-]{0,126}/[A-Za-z0-9][A-Za-z0-9!#$&^_.+-]{0,126}");

    private ManifestType() {}

    /** Returns whether the text is valid in a Content-Type header. */
    public static boolean isMediaType(String text) {
        return MEDIA_TYPE.matcher(text).matches();
    }

    /** Returns whether this is a known manifest type, so that the content need not be inspected. */
    public static boolean isExact(String stated) {
        return KNOWN.contains(stated);
    }

    public static boolean isIndex(@Nullable String stated) {
        return OCI_INDEX.equals(stated) || DOCKER_INDEX.equals(stated);
    }

    static boolean isArtifact(@Nullable String stated) {
        return OCI_ARTIFACT.equals(stated);
    }

    /** Returns the type of a complete, verified blob, or empty if it is not a manifest. */
    public static Optional<String> of(BlobFile file) throws IOException {
        if (file.sizeBytes() > ManifestJson.BYTES_MAX) {
            return Optional.empty();
        }
        return of(file.read());
    }

    public static Optional<String> of(byte[] manifest) {
        boolean manifests = false;
        boolean config = false;
        boolean layers = false;
        boolean fsLayers = false;
        boolean current = false;
        try (JsonParser json = ManifestJson.JSON.createParser(manifest)) {
            if (json.nextToken() != JsonToken.START_OBJECT) {
                return Optional.empty();
            }
            while (json.nextToken() == JsonToken.FIELD_NAME) {
                String field = json.currentName();
                JsonToken value = json.nextToken();
                if (field.equals("mediaType") && value == JsonToken.VALUE_STRING && isMediaType(json.getText())) {
                    return Optional.of(json.getText());
                }
                manifests |= field.equals("manifests") && value == JsonToken.START_ARRAY;
                config |= field.equals("config") && value == JsonToken.START_OBJECT;
                layers |= field.equals("layers") && value == JsonToken.START_ARRAY;
                current |= field.equals("schemaVersion") && json.getValueAsInt() == 2;
                fsLayers |= field.equals("fsLayers") && value == JsonToken.START_ARRAY;
                json.skipChildren();
            }
        } catch (IOException e) {
            return Optional.empty(); // not JSON, or nested too deeply
        }
        if (manifests) {
            return Optional.of(OCI_INDEX);
        }
        if (config && (layers || current)) { // an image config also has a "config" field
            return Optional.of(OCI_MANIFEST);
        }
        return fsLayers ? Optional.of(DOCKER_SCHEMA_1) : Optional.empty();
    }
}
