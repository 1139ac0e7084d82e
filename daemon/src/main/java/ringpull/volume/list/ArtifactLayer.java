package ringpull.volume.list;

import com.fasterxml.jackson.core.JsonProcessingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.text.Mapper;

/**
 * How a layer of an artifact becomes files.
 *
 * @param name of the file, of the folder that the archive fills, or of the folder that is taken from the image; may be empty
 * @param mode the permissions of the file, before the umask
 * @param reason why it is skipped; otherwise empty
 * @param blobs the part itself, its pack, or the layers of the image from the lowest up
 * @param packOffset present for a file in a pack
 * @param link the target of a symbolic link; otherwise empty
 */
public record ArtifactLayer(
        ContentPart part,
        Form form,
        String name,
        int mode,
        String reason,
        List<ContentPart> blobs,
        Original original,
        OptionalInt packOffset,
        String link) {
    /** Used by ORAS and most other tools. */
    static final String TITLE = "org.opencontainers.image.title";

    /** ORAS sets this on a packed folder. */
    static final String UNPACK = "io.deis.oras.content.unpack";

    /** Set by {@code ringpull add}. */
    static final String EXECUTABLE = "ringpull.executable";

    /** The mtime of an added file that is in no pack, in seconds since 1970. */
    static final String MODIFIED = "ringpull.modified";

    /** The target of a symbolic link, whose blob is empty. */
    public static final String LINK = "ringpull.link";

    /** ModelPack's annotation, under its current and its earlier name. Docker Model Runner and KitOps use it too. */
    private static final List<String> FILE_PATHS = List.of("org.cncf.model.filepath", "org.cnai.model.filepath");

    private static final List<String> METADATA =
            List.of("org.cncf.model.file.metadata+json", "org.cnai.model.file.metadata+json");

    private static final String MODEL_TYPES =
            "application/vnd\\.(?:cncf\\.model|cnai\\.model|kitops\\.modelkit|docker\\.ai)\\..*";

    /** The entries of these archives have their full paths. A name in an annotation is that of a temporary file, or redundant. */
    private static final Pattern ARCHIVE = Pattern.compile(MODEL_TYPES + "\\.tar(?:\\+.*)?");

    private static final Pattern COMPRESSED = Pattern.compile(MODEL_TYPES + "\\.raw\\+.*");

    /** The names of Docker Model Runner's layers that have no annotation. The runner itself does not unpack licenses. */
    private static final Map<String, String> DEFAULT_NAMES = Map.of(
            "application/vnd.docker.ai.gguf.v3", "model%s.gguf",
            "application/vnd.docker.ai.gguf", "model%s.gguf",
            "application/vnd.cncf.model.weight.v1.gguf", "model%s.gguf",
            "application/vnd.docker.ai.safetensors", "model%s.safetensors",
            "application/vnd.cncf.model.weight.v1.safetensors", "model%s.safetensors",
            "application/vnd.docker.ai.dduf", "model%s.dduf",
            "application/vnd.docker.ai.mmproj", "model%s.mmproj",
            "application/vnd.docker.ai.chat.template.jinja", "template%s.jinja",
            "application/vnd.docker.ai.license", "LICENSE%s");

    private static final Pattern IMAGE_CONFIG =
            Pattern.compile("application/vnd\\.(?:oci\\.image\\.config|docker\\.container\\.image)\\.v1\\+json");

    private static final Pattern IMAGE_LAYER = Pattern.compile(
            "application/vnd\\.(?:oci\\.image\\.layer\\.v1|docker\\.image\\.rootfs\\.diff)\\.tar(?:[+.](?:gzip|zstd))?");

    private static final int FILE_MODE = 0666;
    private static final int PERMISSIONS = 0777;
    private static final int EXECUTE_BITS = 0111;
    private static final int FOR_OWNER = 0600;

    public enum Form {
        FILE,
        /** One file, compressed with gzip or zstd. */
        COMPRESSED_FILE,
        /** An archive whose entries must begin with the layer's name. */
        ARCHIVE,
        /** An archive whose entries are relative to the folder that contains the layer's name. */
        RELATIVE_ARCHIVE,
        /** All layers of an image for containers. Its part has the manifest's digest, and the size of the layers. */
        IMAGE,

        /** A symbolic link. Only one from a list of added files may lead out of the folder. */
        LINK,
        SKIPPED
    }

    ArtifactLayer(ContentPart part, Form form, String name) {
        this(part, form, name, FILE_MODE, "");
    }

    ArtifactLayer(ContentPart part, Form form, String name, int mode, String reason) {
        this(part, form, name, mode, reason, List.of(part), Original.UNLISTED, OptionalInt.empty(), "");
    }

    /** @param offset of the file in the pack */
    static ArtifactLayer packed(
            ContentPart file, String name, boolean isExecutable, Instant modified, ContentPart pack, int offset) {
        return new ArtifactLayer(
                file,
                Form.FILE,
                name,
                isExecutable ? PERMISSIONS : FILE_MODE,
                "",
                List.of(pack),
                Original.modifiedAt(modified),
                OptionalInt.of(offset),
                "");
    }

    /** The target comes from the list, so it is checked here. */
    private static ArtifactLayer link(ContentPart part, String name, String target, boolean mayLeave) {
        boolean isAllowed = RelativePath.ofEntry(name)
                .filter(path -> mayLeave ? RelativePath.isLinkTarget(target) : path.canLinkTo(target))
                .isPresent();
        return isAllowed && part.sizeBytes() == 0
                ? new ArtifactLayer(
                        part,
                        Form.LINK,
                        name,
                        FILE_MODE,
                        "",
                        List.of(part),
                        Original.UNLISTED,
                        OptionalInt.empty(),
                        target)
                : skipped(part, name, "it is a link that may lead out of the folder");
    }

    /** The same file, as a copy of a listed one. */
    public ArtifactLayer copyOf(Original listed) {
        return new ArtifactLayer(part, form, name, mode, reason, blobs, listed, packOffset, link);
    }

    /** Whether it is one file or link at its name, which can be compared without a download. */
    public boolean isSingle() {
        return form == Form.FILE || form == Form.LINK;
    }

    /** {@code ringpull add} lists an empty folder as an empty archive. */
    public boolean isEmptyFolder() {
        return form == Form.ARCHIVE && part.sizeBytes() == 0;
    }

    /** Tells it from others at the same path. */
    public Digest identity() {
        return form == Form.LINK ? identityOfLink(Path.of(link)) : part.digest();
    }

    public static Digest identityOfLink(Path target) {
        return Digest.of(("symbolic link to " + target).getBytes(StandardCharsets.UTF_8));
    }

    /** Whether these are the config and the layers of an image for containers. */
    static boolean isImage(ContentPart config, List<ContentPart> layers) {
        return IMAGE_CONFIG.matcher(config.mediaType()).matches()
                && !layers.isEmpty()
                && layers.stream()
                        .allMatch(layer -> !layer.foreign()
                                && IMAGE_LAYER.matcher(layer.mediaType()).matches());
    }

    static ArtifactLayer image(Digest manifest, List<ContentPart> layers, RelativePath folder) {
        long sizeBytes = layers.stream().mapToLong(ContentPart::sizeBytes).sum();
        return new ArtifactLayer(
                ContentPart.file(manifest, sizeBytes),
                Form.IMAGE,
                folder.text(),
                FILE_MODE,
                "",
                layers,
                Original.UNLISTED,
                OptionalInt.empty(),
                "");
    }

    /** Whether it is skipped because nothing names its files. */
    public boolean isNameless() {
        return form == Form.SKIPPED
                && name.isEmpty()
                && part.role() == ContentPart.Role.LAYER
                && !part.foreign()
                && !ARCHIVE.matcher(part.mediaType()).matches();
    }

    /** The same file, once its digest is known. */
    public ArtifactLayer withDigest(Digest digest) {
        ContentPart known = ContentPart.file(digest, part.sizeBytes());
        return new ArtifactLayer(known, form, name, mode, reason, List.of(known), original, packOffset, link);
    }

    public boolean isExecutable() {
        return (mode & EXECUTE_BITS) != 0;
    }

    /** Whether a file with these permissions is executable exactly if this layer is. */
    public boolean hasExecutableBitOf(int fileMode) {
        return isExecutable() == ((fileMode & EXECUTE_BITS) != 0);
    }

    public static ArtifactLayer skipped(ContentPart part, String name, String reason) {
        return new ArtifactLayer(part, Form.SKIPPED, name, FILE_MODE, reason);
    }

    public static List<ArtifactLayer> of(List<ContentPart> parts, List<Map<String, String>> annotations) {
        return of(parts, annotations, false);
    }

    /** @param allowsOuterLinks whether links may lead out of the folder */
    static List<ArtifactLayer> of(
            List<ContentPart> parts, List<Map<String, String>> annotations, boolean allowsOuterLinks) {
        Map<String, Integer> totals = new HashMap<>();
        for (int i = 0; i < parts.size(); i++) {
            if (name(annotations.get(i)).isEmpty()) {
                totals.merge(parts.get(i).mediaType(), 1, Integer::sum);
            }
        }
        Map<String, Integer> seen = new HashMap<>();
        List<ArtifactLayer> layers = new ArrayList<>();
        for (int i = 0; i < parts.size(); i++) {
            String type = parts.get(i).mediaType();
            String name = name(annotations.get(i))
                    .orElseGet(
                            () -> defaultName(type, seen.merge(type, 1, Integer::sum), totals.getOrDefault(type, 1)));
            if (type.equals(ManifestJson.PACK_TYPE)) {
                layers.addAll(Pack.files(parts.get(i), annotations.get(i).getOrDefault(Pack.FILES, "")));
            } else {
                layers.add(of(parts.get(i), name, annotations.get(i), allowsOuterLinks));
            }
        }
        return layers;
    }

    private static Optional<String> name(Map<String, String> annotations) {
        return Stream.concat(Stream.of(TITLE), FILE_PATHS.stream())
                .map(key -> annotations.getOrDefault(key, ""))
                .filter(text -> !text.isEmpty())
                .findFirst();
    }

    private static String defaultName(String mediaType, int number, int total) {
        String shard = total == 1 ? "" : String.format(Locale.ROOT, "-%05d-of-%05d", number, total);
        return DEFAULT_NAMES.getOrDefault(mediaType, "").replace("%s", shard);
    }

    private static ArtifactLayer of(
            ContentPart part, String name, Map<String, String> annotations, boolean allowsOuterLinks) {
        if (part.foreign()) {
            return skipped(part, name, "it is a foreign layer, which only its own URLs have");
        }
        if (ARCHIVE.matcher(part.mediaType()).matches()) {
            return new ArtifactLayer(part, Form.ARCHIVE, "");
        }
        if (name.isEmpty()) {
            return skipped(part, "", "it has no file name (media type " + part.mediaType() + ")");
        }
        if ("true".equals(annotations.get(UNPACK))) {
            return new ArtifactLayer(part, Form.ARCHIVE, name);
        }
        String target = annotations.get(LINK);
        if (target != null) {
            return link(part, name, target, allowsOuterLinks);
        }
        Form form = COMPRESSED.matcher(part.mediaType()).matches() ? Form.COMPRESSED_FILE : Form.FILE;
        ArtifactLayer file = new ArtifactLayer(part, form, name, mode(annotations), "");
        return Pack.time(annotations.getOrDefault(MODIFIED, ""))
                .map(time -> file.copyOf(Original.modifiedAt(time)))
                .orElse(file);
    }

    /** As for an entry of an archive: no setuid bit, and the owner can always read and write. */
    private static int mode(Map<String, String> annotations) {
        int mode = "true".equals(annotations.get(EXECUTABLE)) ? PERMISSIONS : 0;
        for (String key : METADATA) {
            try {
                if (annotations.containsKey(key)) {
                    mode |= Mapper.JSON
                            .readTree(annotations.get(key))
                            .path("mode")
                            .asInt();
                }
            } catch (JsonProcessingException e) {
                // The annotation is optional.
            }
        }
        return (mode & PERMISSIONS) == 0 ? FILE_MODE : (mode & PERMISSIONS) | FOR_OWNER;
    }
}
