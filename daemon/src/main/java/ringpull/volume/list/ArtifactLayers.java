package ringpull.volume.list;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Source;
import ringpull.core.blob.Verification;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.LayerAnnotations;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.volume.list.ArtifactSource.Artifact;
import ringpull.volume.list.ArtifactSource.Layer;

/** Lists the layers of an artifact, including those of the ModelKits that it builds on. */
public final class ArtifactLayers {
    /** KitOps has the same limit. */
    private static final int BASES_MAX = 10;

    private static final int ENTRIES_MAX = ManifestJson.PAGES_MAX * ManifestJson.LAYERS_MAX;

    private final ArtifactSource source;
    private final String folder;
    private final List<Entry> entries = new ArrayList<>();

    /** The pages that may have links out of the folder. No registry's artifact has any. */
    private final Set<Digest> linkedPages = new HashSet<>();

    private int bases;

    /** A layer, and the repository that has it. */
    public record Entry(Source repository, ArtifactLayer layer) {
        /** Of its file or its folder; may be empty. */
        public String name() {
            return layer.name();
        }

        public Layer content() {
            return content(layer.part());
        }

        public Layer content(ContentPart blob) {
            return new Layer(repository, blob);
        }

        /** The same file, as a copy of a listed one. */
        public Entry copyOf(Original original) {
            return new Entry(repository, layer.copyOf(original));
        }

        /** In the order in which they are read. */
        public List<Layer> contents() {
            return layer.blobs().reversed().stream().map(this::content).toList();
        }
    }

    private ArtifactLayers(ArtifactSource source, String folder) {
        this.folder = folder;
        this.source = source;
    }

    /** @param path relative to the folder; not trusted */
    public static Entry file(String path, ContentPart content) {
        return new Entry(Source.RING_ONLY, new ArtifactLayer(content, ArtifactLayer.Form.FILE, path));
    }

    /** @param mode the permissions, before the umask */
    public static Entry file(String path, ContentPart content, int mode) {
        return new Entry(Source.RING_ONLY, new ArtifactLayer(content, ArtifactLayer.Form.FILE, path, mode, ""));
    }

    public static List<Entry> of(Artifact artifact, ArtifactSource source) throws IOException, InterruptedException {
        return of(artifact, "", source);
    }

    /** @param folder the folder to take from an image, see {@link #imageFolder}; empty if the user has chosen none */
    public static List<Entry> of(Artifact artifact, String folder, ArtifactSource source)
            throws IOException, InterruptedException {
        ArtifactLayers layers = new ArtifactLayers(source, folder);
        layers.collect(artifact, artifact.root(), new HashSet<>(), false);
        long images = layers.entries.stream()
                .filter(entry -> entry.layer().form() == ArtifactLayer.Form.IMAGE)
                .count();
        if (images > 0 && layers.entries.size() > 1) {
            throw new IOException(
                    "several manifests of the index match, and a folder can show only one image: name one platform, or"
                            + " the digest of one manifest");
        }
        if (images == 0 && !folder.isEmpty()) {
            throw new IOException(
                    "a path selects a folder of an image for containers, and this is an artifact: leave the path out");
        }
        return layers.entries;
    }

    /**
     * Normalizes the path of a folder in an image. The result is not empty.
     *
     * @throws IllegalArgumentException if it has {@code ..}, or is too long
     */
    public static String imageFolder(String typed) {
        return RelativePath.parse("./" + typed).toString();
    }

    private void collect(Artifact artifact, Digest digest, Set<Digest> visited, boolean isBase)
            throws IOException, InterruptedException {
        byte[] json = source.manifest(artifact.repository(), digest);
        try {
            var _ = Verification.of(digest, ByteBuffer.wrap(json));
            switch (ManifestJson.parse(digest, ByteBuffer.wrap(json), "")) {
                case ManifestJson.Parsed.Index index -> {
                    for (ManifestJson.Child child : index.manifests()) {
                        if (child.mediaType().equals(ManifestJson.LINKED_PAGE_TYPE)
                                && !isBase
                                && artifact.repository().known().isEmpty()) {
                            linkedPages.add(child.digest());
                        }
                        if ((index.isPaged()
                                        || artifact.manifests()
                                                .contains(child.digest().toString()))
                                && visited.add(child.digest())) {
                            collect(artifact, child.digest(), visited, isBase);
                        }
                    }
                }
                case ManifestJson.Parsed.Manifest(ContentPart config, List<ContentPart> parts) -> {
                    List<ArtifactLayer> layers = ArtifactLayer.of(parts, LayerAnnotations.of(digest, json));
                    // Some tools give the layers of an image titles. If all have one, it is an artifact unless a folder
                    // is chosen.
                    if (!isBase
                            && ArtifactLayer.isImage(config, parts)
                            && (!folder.isEmpty() || layers.stream().anyMatch(ArtifactLayer::isNameless))) {
                        layers = List.of(ArtifactLayer.image(digest, parts, RelativePath.parse(folder)));
                    }
                    add(artifact, withKitfile(new Layer(artifact.repository(), config), json, layers, isBase), isBase);
                }
                case ManifestJson.Parsed.Artifact(List<ContentPart> parts) ->
                    add(
                            artifact,
                            ArtifactLayer.of(parts, LayerAnnotations.of(digest, json), linkedPages.contains(digest)),
                            isBase);
            }
        } catch (MalformedManifest | DigestMismatch e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void add(Artifact artifact, List<ArtifactLayer> layers, boolean isBase) throws IOException {
        if (entries.size() + layers.size() > ENTRIES_MAX) {
            throw new IOException("the list exceeds the limit of " + ENTRIES_MAX + " files");
        }
        layers.stream()
                .filter(layer -> !isBase || Kitfile.isModel(layer.part()))
                .filter(layer -> !Bookkeeping.contains(layer.name())) // a stored list may have them
                .forEach(layer -> entries.add(new Entry(artifact.repository(), layer)));
    }

    private Optional<Kitfile> kitfile(Layer config, byte[] manifest) throws IOException, InterruptedException {
        if (config.part().mediaType().equals(Kitfile.MEDIA_TYPE)) {
            return Optional.of(new Kitfile(config.part(), read(config)));
        }
        // No file needs the config, but with it this node can serve the whole artifact.
        if (config.part().sizeBytes() <= ManifestJson.BYTES_MAX
                && !config.part().foreign()) {
            source.get(config).close();
        }
        return Kitfile.inManifest(config.part(), manifest);
    }

    private List<ArtifactLayer> withKitfile(Layer config, byte[] manifest, List<ArtifactLayer> layers, boolean isBase)
            throws IOException, InterruptedException {
        Kitfile kitfile = kitfile(config, manifest).orElse(null);
        if (kitfile == null) {
            return layers;
        }
        Optional<String> base = kitfile.base(layers);
        if (base.isPresent()) {
            collectBase(config, base.get());
        }
        List<ArtifactLayer> all = new ArrayList<>(kitfile.place(layers));
        if (!isBase) {
            all.addAll(kitfile.remoteDatasets());
        }
        return all;
    }

    private byte[] read(Layer config) throws IOException, InterruptedException {
        if (config.part().sizeBytes() > ManifestJson.BYTES_MAX) {
            throw new IOException("the ModelKit's config exceeds the limit of " + ManifestJson.BYTES_MAX + " bytes");
        }
        try (ArtifactSource.Content content = source.get(config);
                InputStream in = content.open()) {
            byte[] bytes = in.readNBytes(ManifestJson.BYTES_MAX + 1);
            var _ = Verification.of(config.part().digest(), ByteBuffer.wrap(bytes));
            return bytes;
        } catch (DigestMismatch e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void collectBase(Layer config, String reference) throws InterruptedException {
        bases++;
        int before = entries.size();
        String problem = "it has no model";
        try {
            if (bases > BASES_MAX) {
                problem = "the kits refer to each other, or to more than " + BASES_MAX + " others";
            } else if (!Kitfile.namesRegistry(reference)) {
                problem = "its name has no registry";
            } else {
                Artifact base = source.resolve(reference);
                collect(base, base.root(), new HashSet<>(), true);
            }
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
            entries.subList(before, entries.size()).clear();
        }
        if (entries.size() == before) {
            String reason = "the model is in the kit " + reference + ", which cannot be used: " + problem;
            entries.add(new Entry(config.repository(), ArtifactLayer.skipped(config.part(), "", reason)));
        }
    }
}
