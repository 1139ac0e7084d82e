package ringpull.catalog.resolve;

import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.name.NameRecorder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.OriginException;
import ringpull.origin.url.RemoteFile;
import ringpull.store.NamedContent;

/** One version of a name, which the caller may download. Closing it ends the caller's grants. */
public sealed interface Resolved extends AutoCloseable {
    /** As the user can write it; empty for a digest or a URL. */
    default String name() {
        return "";
    }

    /** A digest, a commit, or any other text that identifies this content; empty if only the download can tell. */
    String version();

    /** The blobs under their names in the store, each with its source. */
    Map<ContentPart, Source> blobs();

    /** Empty if manifests name the files. A single file has an empty path. */
    List<ModelFiles.File> files();

    /** Returns remarks for the user. A signature check that only warns may end during the download. */
    default Supplier<List<String>> notes() {
        return List::of;
    }

    /** The name that {@code ringpull ls} shows. */
    default String recordedName() {
        return version();
    }

    default NamedContent.Kind kind() {
        return NamedContent.Kind.FILES;
    }

    /** Whether this is a list with all files of its name. */
    default boolean isWhole() {
        return false;
    }

    /** Describes a file that cannot be downloaded, if there is one. */
    default Optional<String> lack() {
        return files().stream()
                .filter(file -> !file.isAvailable())
                .findFirst()
                .map(file -> "its file " + file.path() + " cannot be fetched: " + file.note());
    }

    /** The blobs as a record lists them. */
    default List<NamedContent.Part> parts() {
        return blobs().entrySet().stream()
                .map(blob -> NameRecorder.filePart(
                        blob.getValue(), blob.getKey().digest(), blob.getKey().sizeBytes()))
                .toList();
    }

    /** The record to store or pin under this name. */
    default NamedContent named(String name, Permit permit, Instant now) {
        if (!blobs().keySet().stream().allMatch(part -> permit.has(part.digest()))) {
            throw new IllegalStateException("the permit is not that of " + name);
        }
        return new NamedContent(
                name,
                kind(),
                version(),
                Stream.concat(parts().stream(), isWhole() ? Stream.of(WholeModels.MARK) : Stream.empty())
                        .distinct()
                        .toList(),
                now);
    }

    /** Downloads the missing blobs, and returns how each ended. */
    default List<PartProgress> pull(ContentPulls pulls, Consumer<PartProgress> progress)
            throws PullFailed, InterruptedException {
        return pulls.pull(blobs(), progress);
    }

    @Override
    default void close() {}

    /**
     * An image, an artifact or added files. Their manifests are downloaded, and name the other blobs.
     *
     * @param tenant present if the registry must grant each layer to a Pod or a user
     * @param listedName the name of its record
     */
    record Artifact(
            ContentPulls.Pulled manifests,
            Optional<TenantPull> tenant,
            Supplier<List<String>> notes,
            ImageName listedName)
            implements Resolved {
        Artifact listedAs(ImageName name) {
            return new Artifact(manifests, tenant, notes, name);
        }

        public Image image() {
            return manifests.image();
        }

        @Override
        public String name() {
            ImageName name = image().name();
            return name.source().known().isEmpty() && !name.isPublished() ? "" : name.toString();
        }

        @Override
        public String version() {
            return image().root().toString();
        }

        @Override
        public Map<ContentPart, Source> blobs() {
            Map<ContentPart, Source> blobs = new LinkedHashMap<>();
            tenant.map(pull -> pull.stored(image())).orElse(image().parts()).stream()
                    .filter(part -> !part.foreign())
                    .forEach(part -> blobs.put(part, image().name().source()));
            return blobs;
        }

        @Override
        public List<ModelFiles.File> files() {
            return List.of();
        }

        @Override
        public String recordedName() {
            return listedName.recordedName();
        }

        @Override
        public NamedContent.Kind kind() {
            return image().name().source().known().isEmpty() ? NamedContent.Kind.FILES : NamedContent.Kind.IMAGE;
        }

        /** The same grant for some of its blobs. */
        public Artifact only(List<ContentPart> parts) {
            Image some = new Image(image().name(), image().root(), image().earlier(), parts);
            return new Artifact(new ContentPulls.Pulled(some, List.of()), tenant, List::of, listedName);
        }

        @Override
        public List<PartProgress> pull(ContentPulls pulls, Consumer<PartProgress> progress)
                throws PullFailed, InterruptedException {
            restoreManifests(pulls);
            try {
                return (tenant.isPresent()
                                ? tenant.get().layers(manifests, progress)
                                : pulls.pullLayers(manifests, progress))
                        .parts();
            } catch (OriginException e) {
                throw tenant.orElseThrow().explain(e);
            }
        }

        /** The manifests were read before the caller could pin them, so a full store may have evicted or refused one. */
        private void restoreManifests(ContentPulls pulls) throws PullFailed, InterruptedException {
            Set<Digest> read = manifests.parts().stream()
                    .map(end -> end.part().digest().content())
                    .collect(Collectors.toSet());
            for (ContentPart part : blobs().keySet()) {
                Digest digest = part.digest().content();
                if (read.contains(digest) && !pulls.isStored(part.digest())) {
                    var _ = tenant.isPresent()
                            ? tenant.get().manifest(digest)
                            : pulls.manifest(digest, image().name().source());
                }
            }
        }

        @Override
        public void close() {
            tenant.ifPresent(TenantPull::close);
        }
    }

    /**
     * Files with paths, such as those of a model.
     *
     * @param sources where each file that can be downloaded comes from, under its name in the store
     * @param extras stored blobs that are kept with the files
     */
    record FileList(
            String name,
            String version,
            List<ModelFiles.File> files,
            Map<ContentPart, Source> sources,
            Map<ContentPart, Source> extras,
            boolean isWhole,
            Supplier<List<String>> notes)
            implements Resolved {
        /** Some blobs of a name, to be downloaded. */
        public static FileList of(Map<ContentPart, Source> sources) {
            return new FileList("", "", List.of(), sources, Map.of(), false, List::of);
        }

        @Override
        public Map<ContentPart, Source> blobs() {
            Map<ContentPart, Source> all = new LinkedHashMap<>(sources);
            all.putAll(extras);
            return all;
        }

        /**
         * The sources of a published model name no paths. In a model's record, a part without a path is the hub's file list, so the
         * manifests get their digests as paths.
         */
        @Override
        public List<NamedContent.Part> parts() {
            if (!sources.containsValue(Source.RING_ONLY)) {
                return Resolved.super.parts();
            }
            Map<Digest, String> paths = new HashMap<>();
            files.forEach(file -> file.digest().ifPresent(digest -> paths.putIfAbsent(digest, file.path())));
            return blobs().keySet().stream()
                    .map(part -> new NamedContent.Part(
                            part.digest(),
                            part.sizeBytes(),
                            paths.getOrDefault(part.digest(), part.digest().toString()),
                            Source.RING_ONLY))
                    .toList();
        }

        @Override
        public String recordedName() {
            return NamePattern.recorded(name);
        }

        @Override
        public NamedContent.Kind kind() {
            return NamedContent.Kind.MODEL;
        }

        @Override
        public List<PartProgress> pull(ContentPulls pulls, Consumer<PartProgress> progress)
                throws InterruptedException {
            return pulls.pull(sources, progress);
        }
    }

    /** A single blob that members have. */
    record Blob(ContentPart part) implements Resolved {
        @Override
        public String version() {
            return part.digest().toString();
        }

        @Override
        public Map<ContentPart, Source> blobs() {
            return Map.of(part, Source.RING_ONLY);
        }

        @Override
        public List<ModelFiles.File> files() {
            return List.of(new ModelFiles.File("", part.sizeBytes(), Optional.of(part.digest())));
        }
    }

    /** A file on a server. It has no blob yet, because its digest may be known only after its download. */
    record Web(RemoteFile file) implements Resolved {
        @Override
        public String version() {
            return "";
        }

        @Override
        public Map<ContentPart, Source> blobs() {
            return Map.of();
        }

        @Override
        public List<ModelFiles.File> files() {
            return List.of(new ModelFiles.File("", 0, Optional.of(ContentPart.UNKNOWN_DIGEST)));
        }

        @Override
        public void close() {
            file.close();
        }
    }
}
