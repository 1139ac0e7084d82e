package ringpull.catalog.resolve;

import java.io.IOException;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.publish.ManifestContents;
import ringpull.catalog.signature.SignatureVerdict;
import ringpull.catalog.signature.SignedModel;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.config.PublishedPatterns;
import ringpull.core.files.PathFilter;
import ringpull.core.files.ToolFolders;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ListedLinks;
import ringpull.core.manifest.ManifestJson;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;

/**
 * Presents the names in {@code [hub] published} as models and as data sets. The branch {@code main} is the current version, and a commit is the start of a
 * version in the name's own history. Neither the hub nor the ring's records of its answers are used. Blocks. Thread-safe.
 */
public final class PublishedModels {
    /** Older loaders accept no other length. */
    private static final int COMMIT_DIGITS = 40;

    private static final Pattern DIGITS =
            Pattern.compile("(?:sha256:)?[0-9a-f]{" + Reference.Versioned.DIGITS_MIN + ",64}");
    private static final Pattern NAME = Pattern.compile("\\w[\\w.-]{0,95}(?:/\\w[\\w.-]{0,95})?");

    /** The length of an LFS pointer without the digits of its size. */
    private static final int POINTER_BYTES = 125;

    private static final Set<String> KINDS = Set.of("models", "datasets");

    private static final int CACHE_BYTES = 16 << 20;
    private static final int ENTRY_BYTES = 2 << 10;

    /** The list opens a name to every caller, so it is resolved with this node's rights. */
    private static final Caller NODE =
            new Caller(new CallerIdentity.Node(""), Optional.empty(), PathFilter.ALL, "", Optional.empty(), _ -> {});

    private final Catalog.Services services;
    private final PublishedPatterns listed;
    private final ImageResolver images;
    private final Abbreviations abbreviations;

    /** By {@code NAME@COMMIT}. A version never changes. */
    private final Map<String, Version> versions =
            Caches.mapOfBytes(CACHE_BYTES, version -> ENTRY_BYTES + version.files.memoryBytes());

    /** The lists that have the metadata of their card. */
    private final Map<CardKey, CommitFiles> described =
            Caches.mapOfBytes(CACHE_BYTES, files -> ENTRY_BYTES + files.memoryBytes());

    /** An enforced policy admits fewer files. */
    private record CardKey(HubRepository repository, Digest root, boolean isEnforced) {}

    /**
     * One version of a published name, with all of its files.
     *
     * @param manifests the blobs that list the files
     */
    public record Version(ImageName name, Digest root, CommitFiles files, List<ContentPart> manifests) {}

    /**
     * The files that callers may get.
     *
     * @param verdict present if a signature policy covers the model
     */
    public record Admitted(CommitFiles files, Optional<SignatureVerdict> verdict, boolean isEnforced) {}

    private record Found(Version version, List<String> notes) {}

    PublishedModels(Catalog.Services services, ImageResolver images, Abbreviations abbreviations) {
        this.services = services;
        this.listed = services.published();
        this.images = images;
        this.abbreviations = abbreviations;
    }

    public boolean isEmpty() {
        return listed.patterns().isEmpty();
    }

    /** Whether this class answers for a repository, in place of the hub. The ring need not have it. */
    public boolean covers(HubRepository repository) {
        return KINDS.contains(repository.kind()) && listed.covers(repository.name());
    }

    public boolean covers(ModelName name) {
        return covers(repository(name));
    }

    private static HubRepository repository(ModelName name) {
        return new HubRepository(name.kind(), name.repository());
    }

    /** Finds a version of a covered model. A loader names the commit in most requests, and those need no call to other members. */
    public Version find(HubRepository repository, String revision) throws PullFailed, InterruptedException {
        List<String> names = listed.names(repository.name());
        for (String name : names) {
            Version known = versions.get(name + "@" + revision);
            if (known != null && !abbreviations.isRemoved(known.name, known.root)) {
                return known;
            }
        }
        return find(repository, names, revision).version;
    }

    /** @param names the published names that the model may stand for */
    private Found find(HubRepository repository, List<String> names, String revision)
            throws PullFailed, InterruptedException {
        PullFailed missing = new PullFailed(
                Reason.NOT_FOUND,
                "[hub] published reserves " + repository.name()
                        + " for published names, and none is listed in this spelling:" + " check its letter case");
        for (Iterator<String> next =
                        names.stream().filter(NAME.asMatchPredicate()).iterator();
                next.hasNext(); ) {
            try {
                return find(next.next(), revision);
            } catch (PullFailed e) {
                if (e.reason() != Reason.NOT_FOUND) {
                    throw e;
                }
                missing = e;
            }
        }
        throw repository.kind().equals("datasets")
                ? new PullFailed(
                        Reason.NOT_FOUND,
                        "[hub] published lists " + repository.name() + ", so the hub is not asked for this data set. If"
                                + " the hub has it, publish it with ringpull add, or take it off that list. "
                                + missing.getMessage())
                : missing;
    }

    private Found find(String name, String revision) throws PullFailed, InterruptedException {
        Reference.Published published = Reference.Published.of(name);
        Resolved.Artifact resolved = images.resolve(
                revision.equals(HubQuestion.DEFAULT_BRANCH) ? published.name() : exact(published, revision), NODE);
        Image image = resolved.image();
        String key = name + "@" + commit(image.root());
        Version version = versions.get(key);
        if (version == null) {
            version = read(published.name(), image);
            versions.put(key, version);
        }
        return new Found(version, resolved.notes().get());
    }

    private ImageName exact(Reference.Published name, String revision) throws PullFailed, InterruptedException {
        if (DIGITS.matcher(revision).matches()) {
            Reference.Versioned wanted = new Reference.Versioned(name, revision, "");
            for (String root : abbreviations.history(name)) {
                if (wanted.selects(root)) {
                    return ImageName.parse(name.text() + "@" + root);
                }
            }
            var _ = images.resolve(name.name(), NODE); // fails if the history may be incomplete
        }
        throw new PullFailed(
                Reason.NOT_FOUND,
                name.text() + " has no revision " + revision + ": use main, or a version from ringpull ls "
                        + name.text());
    }

    private static String commit(Digest root) {
        return root.hex().substring(0, COMMIT_DIGITS);
    }

    private Version read(ImageName name, Image image) throws PullFailed, InterruptedException {
        List<ContentPart> manifests = image.parts().stream()
                .filter(part -> part.role() == ContentPart.Role.INDEX || part.role() == ContentPart.Role.MANIFEST)
                .toList();
        Map<Digest, byte[]> bytes = new HashMap<>();
        for (ContentPart manifest : manifests) {
            bytes.put(manifest.digest(), services.pulls().manifest(manifest.digest(), Source.RING_ONLY));
        }
        for (ContentPart config : image.parts().stream()
                .filter(part -> part.role() == ContentPart.Role.CONFIG)
                .distinct()
                .toList()) {
            // No loader asks for it, but without it this node's copy would count as incomplete.
            var _ = services.pulls().document(config.digest(), ManifestJson.BYTES_MAX);
        }
        ManifestContents contents;
        try {
            contents = ManifestContents.of(digest -> Optional.ofNullable(bytes.get(digest)), image.root())
                    .orElseThrow(() -> notAModel(name, "it is not a list of files"));
        } catch (IOException e) {
            throw new IllegalStateException("reading from memory failed", e);
        }
        if (!contents.packs().isEmpty()) {
            throw notAModel(name, "it has more than 5,000 small files, which are packed");
        }
        CommitFiles.Builder files = new CommitFiles.Builder();
        files(name, contents).forEach((path, file) -> files.add(entry(path, file)));
        return new Version(
                name,
                image.root(),
                files.build(commit(image.root())).orElseThrow(() -> notAModel(name, "its list of files is too long")),
                manifests);
    }

    /** Loaders know no links, so they get a file for each path that leads to one. */
    private static Map<String, ContentPart> files(ImageName name, ManifestContents contents) throws PullFailed {
        Map<String, ContentPart> files = new HashMap<>(contents.files());
        for (String folder : contents.archives()) {
            if (Objects.requireNonNull(files.remove(folder)).sizeBytes() > 0) {
                throw notAModel(name, "its folder " + folder + " is packed into an archive");
            }
        }
        ListedLinks links =
                new ListedLinks(files.keySet(), contents.archives(), contents.links(), ToolFolders::hidesTarget);
        if (links.problem().isPresent()) {
            throw notAModel(name, links.problem().get());
        }
        links.reached().forEach((path, file) -> files.putIfAbsent(path, files.get(file)));
        files.keySet().removeIf(ToolFolders::contains);
        return files;
    }

    /** Returns the admitted files with the metadata of their card, which is downloaded for that. */
    public CommitFiles withCard(HubRepository repository, Version version, Admitted admitted)
            throws PullFailed, InterruptedException {
        Optional<Digest> card = admitted.files
                .find(ModelCard.FILE)
                .filter(file -> file.sizeBytes() <= ModelCard.BYTES_MAX)
                .flatMap(CommitFiles.Entry::digest);
        if (card.isEmpty()) {
            return admitted.files;
        }
        CardKey key = new CardKey(repository.inLowerCase(), version.root, admitted.isEnforced);
        CommitFiles files = described.get(key);
        if (files == null) {
            byte[] readme = services.pulls().document(card.get(), ModelCard.BYTES_MAX);
            files = admitted.files.with(ModelCard.metadata(readme), Map.of());
            described.put(key, files);
        }
        return files;
    }

    /** Every file counts as one in LFS, because clients then name and verify it by its SHA-256. */
    private static CommitFiles.Entry entry(String path, ContentPart file) {
        return new CommitFiles.Entry(
                path,
                false,
                file.sizeBytes(),
                file.digest().hex(),
                Optional.of(file.digest()),
                POINTER_BYTES + Long.toString(file.sizeBytes()).length());
    }

    private static PullFailed notAModel(ImageName name, String why) {
        return new PullFailed(
                Reason.FORBIDDEN,
                name + " cannot be served as a model or a data set, because " + why + ": get it with ringpull pull "
                        + name + " --to DIR");
    }

    /** Applies the signature policies of {@code hf://} names. */
    public Admitted admit(HubRepository repository, Version version) throws PullFailed, InterruptedException {
        boolean isEnforced = services.signatures()
                .filter(policies -> policies.models().enforces(repository))
                .isPresent();
        try {
            Optional<SignedModel> signed = verify(repository, version);
            return new Admitted(
                    isEnforced ? signed.orElseThrow().admitted() : version.files,
                    signed.map(SignedModel::verdict),
                    isEnforced);
        } catch (HubFailed e) {
            if (isEnforced) {
                throw new PullFailed(e.reason(), String.valueOf(e.getMessage()));
            }
            return new Admitted(version.files, Optional.empty(), false);
        }
    }

    private Optional<SignedModel> verify(HubRepository repository, Version version)
            throws HubFailed, InterruptedException {
        return services.signatures().isEmpty()
                ? Optional.empty()
                : services.signatures().get().models().verifyPublished(repository, version.files);
    }

    /** Checks the signature of a covered model. Empty if no policy covers it. */
    public Optional<SignedModel> verify(ModelName name) throws PullFailed, HubFailed, InterruptedException {
        return verify(repository(name), find(repository(name), name.revision()));
    }

    Resolved resolve(ModelName name, CallerIdentity identity) throws PullFailed, InterruptedException {
        List<String> names = listed.names(name.repository());
        if (identity instanceof CallerIdentity.Pod pod) {
            if (!pod.isNameAllowed()) {
                throw new PullFailed(
                        Reason.FORBIDDEN,
                        name.repository() + " is a published name, so a volume needs an entry for ring://"
                                + name.repository() + " in csi.allow (the driver's --allow)");
            }
            names = names.stream().filter(name.repository()::equals).toList(); // the entry is for this spelling
        }
        Found found = find(repository(name), names, name.revision());
        ModelFiles model = select(name, admit(repository(name), found.version).files);
        List<String> notes = Stream.concat(
                        found.notes.stream(),
                        services.signatures().flatMap(policies -> policies.note(name, model.commit())).stream())
                .toList();
        return new Resolved.FileList(
                name.toString(),
                model.commit(),
                model.files(),
                inRing(model.files().stream()
                        .map(file -> ContentPart.file(file.digest().orElseThrow(), file.sizeBytes()))),
                inRing(found.version.manifests.stream()
                        .map(manifest -> ContentPart.file(manifest.digest(), manifest.sizeBytes()))),
                model.isWhole(),
                () -> notes);
    }

    private static Map<ContentPart, Source> inRing(Stream<ContentPart> parts) {
        Map<ContentPart, Source> sources = new LinkedHashMap<>();
        parts.forEach(part -> sources.put(part, Source.RING_ONLY));
        return sources;
    }

    /** No policy applies. */
    ModelFiles describe(ModelName name) throws PullFailed, InterruptedException {
        return select(name, find(repository(name), name.revision()).files);
    }

    private static ModelFiles select(ModelName name, CommitFiles all) throws PullFailed {
        List<ModelFiles.File> files = all.entries().stream()
                .filter(entry -> !entry.isFolder() && name.has(entry.path()))
                .map(entry -> new ModelFiles.File(entry.path(), entry.sizeBytes(), entry.digest()))
                .toList();
        if (files.isEmpty()) {
            throw new PullFailed(
                    Reason.NOT_FOUND,
                    name.filter().selectsAll() ? "there is no file " + name : "the patterns select no file of " + name);
        }
        return new ModelFiles(name, all.commit(), Optional.empty(), files, Optional.empty(), Optional.empty());
    }
}
