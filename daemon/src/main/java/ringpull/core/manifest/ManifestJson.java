package ringpull.core.manifest;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;

/**
 * Parses OCI and Docker image manifests and indexes. The bytes match their digest, but their author is not trusted, so
 * all sizes are bounded and unused fields are dropped.
 */
public final class ManifestJson {
    /** The size limit that registries and containerd use. */
    public static final int BYTES_MAX = 4 << 20;

    /** Artifacts may have a layer for each file of a model or data set. */
    public static final int LAYERS_MAX = 8192;

    /** Limit of files in an added folder or a hub's data set. */
    public static final int FILES_MAX = 250_000;

    /**
     * A list of added files that exceeds the limits of a manifest is an index of pages with this type. A page has {@code ringpull.files}
     * in place of a config and layers, so that no other reader takes one page for the whole.
     */
    public static final String PAGE_TYPE = "application/vnd.ringpull.files.page.v1+json";

    /** The pages of a packed list, which also has packs, times and links. A reader that lacks those must refuse it. */
    public static final String PACKED_PAGE_TYPE = "application/vnd.ringpull.files.page.v2+json";

    /**
     * The pages of a list whose links a reader of the other types would get wrong: it would skip those that leave the folder, and give those
     * of an unpacked list to loaders as empty files.
     */
    public static final String LINKED_PAGE_TYPE = "application/vnd.ringpull.files.page.v3+json";

    /** A blob that consists of small files, one after the other. */
    public static final String PACK_TYPE = "application/vnd.ringpull.pack.v1";

    public static final int PAGES_MAX = 32;

    static final int MANIFESTS_MAX = 1024;
    private static final int MEDIA_TYPE_MAX = 255;

    private static final int NESTING_MAX = 1000;

    /**
     * Allows a manifest full of annotations, but not one full of empty objects, which would need more memory than its
     * text.
     */
    private static final int TOKENS_MAX = BYTES_MAX / 4;

    /** A single string or field name may fill nearly the whole document, as an annotation or inline data can. */
    static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxDocumentLength(BYTES_MAX)
                    .maxNestingDepth(NESTING_MAX)
                    .maxTokenCount(TOKENS_MAX)
                    .maxStringLength(BYTES_MAX)
                    .maxNameLength(BYTES_MAX)
                    .build())
            .build();

    static final ObjectMapper MAPPER = new ObjectMapper(JSON)
            .configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false)
            .configure(DeserializationFeature.FAIL_ON_TRAILING_TOKENS, true)
            .configure(DeserializationFeature.ACCEPT_FLOAT_AS_INT, false);

    private ManifestJson() {}

    /** The kinds of document. */
    public sealed interface Parsed {
        record Index(List<Child> manifests) implements Parsed {
            /** Whether the children are the pages of one list, and not alternatives. */
            public boolean isPaged() {
                return manifests.stream().anyMatch(child -> isPage(child.mediaType));
            }
        }

        record Manifest(ContentPart config, List<ContentPart> layers) implements Parsed {}

        /** An OCI artifact manifest or a page of files. Neither has a config. */
        record Artifact(List<ContentPart> blobs) implements Parsed {}
    }

    /** @param platform null if the index specifies none */
    public record Child(
            Digest digest,
            long sizeBytes,
            String mediaType,
            @Nullable Platform platform) {}

    private record Document(
            @JsonProperty("schemaVersion") int schemaVersion,
            @JsonProperty("mediaType") @Nullable String mediaType,
            @JsonProperty("manifests") @Nullable List<@Nullable Descriptor> manifests,
            @JsonProperty("config") @Nullable Descriptor config,
            @JsonProperty("layers") @Nullable List<@Nullable Descriptor> layers,
            @JsonProperty("blobs") @Nullable List<@Nullable Descriptor> blobs,
            @JsonProperty("ringpull.files") @Nullable List<@Nullable Descriptor> files,
            @JsonProperty("annotations") @Nullable SociDigest annotations) {}

    private record Descriptor(
            @JsonProperty("mediaType") @Nullable String mediaType,
            @JsonProperty("digest") @Nullable String digest,
            @JsonProperty("size") @Nullable Long size,
            @JsonProperty("urls") @Nullable List<@Nullable String> urls,
            @JsonProperty("platform") @Nullable PlatformJson platform,
            @JsonProperty("annotations") @Nullable TocDigests annotations) {}

    /** The annotations with which lazy readers verify a layer's table of contents. */
    private record TocDigests(
            @JsonProperty("containerd.io/snapshot/stargz/toc.digest") @Nullable
            String estargz,

            @JsonProperty("io.github.containers.zstd-chunked.manifest-checksum")
            @JsonAlias("io.containers.zstd-chunked.manifest-checksum") // from skopeo 1.9
            @Nullable
            String zstdChunked) {
        boolean any() {
            return estargz != null || zstdChunked != null;
        }
    }

    /** The annotation that points to the SOCI index, which has the digests of every layer's spans. */
    private record SociDigest(
            @JsonProperty("com.amazon.soci.index-digest") @Nullable
            String index) {}

    private record PlatformJson(
            @JsonProperty("os") @Nullable String os,
            @JsonProperty("architecture") @Nullable String architecture,
            @JsonProperty("variant") @Nullable String variant) {}

    /**
     * Parses a manifest or an index.
     *
     * @param platform copied to the parts of a manifest; may be empty
     * @throws MalformedManifest with the digest and the reason
     */
    public static Parsed parse(Digest digest, ByteBuffer json, String platform) throws MalformedManifest {
        Document document;
        try {
            document = MAPPER.readValue(json.array(), json.arrayOffset(), json.limit(), Document.class);
        } catch (JsonProcessingException e) {
            throw new MalformedManifest(digest, "it is not JSON of the expected form: " + e.getOriginalMessage());
        } catch (IOException e) {
            throw new MalformedManifest(digest, e.toString());
        }
        if (document == null) {
            throw new MalformedManifest(digest, "it is empty");
        }
        if (document.schemaVersion == 1) {
            throw new MalformedManifest(
                    digest, "schema version 1 of Docker is too old; push the image again with a current tool");
        }
        boolean isIndex = document.manifests != null || ManifestType.isIndex(document.mediaType);
        if (isIndex && (document.layers != null || document.config != null)) {
            // Two clients could interpret it as two different images.
            throw new MalformedManifest(digest, "it claims to be an index and a manifest at once");
        }
        // Go programs write an empty list as null, or omit it.
        if (isIndex) {
            return index(digest, orEmpty(document.manifests));
        }
        if (document.config != null) {
            List<ContentPart> layers = layers(digest, orEmpty(document.layers), platform);
            if (document.annotations != null && document.annotations.index != null) {
                layers = layers.stream().map(ContentPart::withTocDigest).toList();
            }
            return new Parsed.Manifest(part(digest, document.config, ContentPart.Role.CONFIG, platform), layers);
        }
        if (isPage(document.mediaType) && document.layers == null && document.blobs == null) {
            return new Parsed.Artifact(layers(digest, orEmpty(document.files), platform));
        }
        if (document.blobs != null || ManifestType.isArtifact(document.mediaType)) {
            return new Parsed.Artifact(layers(digest, orEmpty(document.blobs), platform));
        }
        throw new MalformedManifest(digest, "it has neither manifests nor a config nor blobs");
    }

    private static boolean isPage(@Nullable String mediaType) {
        return PAGE_TYPE.equals(mediaType) || PACKED_PAGE_TYPE.equals(mediaType) || LINKED_PAGE_TYPE.equals(mediaType);
    }

    private static List<@Nullable Descriptor> orEmpty(@Nullable List<@Nullable Descriptor> list) {
        return list == null ? List.of() : list;
    }

    private static Parsed index(Digest digest, List<@Nullable Descriptor> manifests) throws MalformedManifest {
        if (manifests.size() > MANIFESTS_MAX) {
            throw new MalformedManifest(digest, manifests.size() + " manifests exceed the limit of " + MANIFESTS_MAX);
        }
        List<Child> children = new ArrayList<>();
        for (Descriptor descriptor : manifests) {
            ContentPart part = part(digest, descriptor, ContentPart.Role.MANIFEST, "");
            PlatformJson platform = descriptor == null ? null : descriptor.platform;
            if (part.sizeBytes() > BYTES_MAX) {
                throw new MalformedManifest(
                        digest,
                        part.digest() + " has " + part.sizeBytes()
                                + " bytes, which exceeds the size limit for manifests");
            }
            children.add(new Child(part.digest(), part.sizeBytes(), part.mediaType(), platformOf(platform)));
        }
        Parsed.Index index = new Parsed.Index(children);
        if (index.isPaged() && children.size() > PAGES_MAX) {
            throw new MalformedManifest(digest, children.size() + " pages of files exceed the limit of " + PAGES_MAX);
        }
        return index;
    }

    /** The platform in an image's config blob; empty if it names none, as that of an artifact. */
    public static Optional<Platform> platform(byte[] config) {
        try {
            return Optional.ofNullable(platformOf(MAPPER.readValue(config, PlatformJson.class)));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static @Nullable Platform platformOf(@Nullable PlatformJson json) {
        if (json == null || json.os == null || json.architecture == null) {
            return null;
        }
        String variant = json.variant == null ? "" : json.variant;
        try {
            return Platform.parse(json.os + "/" + json.architecture + (variant.isEmpty() ? "" : "/" + variant));
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    private static List<ContentPart> layers(Digest digest, List<@Nullable Descriptor> layers, String platform)
            throws MalformedManifest {
        if (layers.size() > LAYERS_MAX) {
            throw new MalformedManifest(digest, layers.size() + " layers exceed the limit of " + LAYERS_MAX);
        }
        List<ContentPart> parts = new ArrayList<>();
        for (Descriptor layer : layers) {
            parts.add(part(digest, layer, ContentPart.Role.LAYER, platform));
        }
        return parts;
    }

    private static ContentPart part(
            Digest parent, @Nullable Descriptor descriptor, ContentPart.Role role, String platform)
            throws MalformedManifest {
        if (descriptor == null || descriptor.digest == null || descriptor.size == null) {
            throw new MalformedManifest(parent, "a " + role + " lacks its digest or size");
        }
        Digest digest = Digest.tryParse(descriptor.digest)
                .orElseThrow(() -> new MalformedManifest(
                        parent,
                        "a " + role + " has a digest that is not sha256: " + Repository.brief(descriptor.digest)));
        long size = descriptor.size;
        if (size < 0 || size > Chunk.BLOB_BYTES_MAX) {
            throw new MalformedManifest(parent, digest + " has an impossible size: " + size + " bytes");
        }
        String mediaType = descriptor.mediaType == null ? "" : descriptor.mediaType;
        if (mediaType.length() > MEDIA_TYPE_MAX) {
            throw new MalformedManifest(parent, digest + " has a media type of " + mediaType.length() + " characters");
        }
        boolean foreign = descriptor.urls != null && !descriptor.urls.isEmpty();
        boolean hasTocDigest = descriptor.annotations != null && descriptor.annotations.any();
        return new ContentPart(digest, size, mediaType.intern(), role, platform, foreign, hasTocDigest);
    }
}
