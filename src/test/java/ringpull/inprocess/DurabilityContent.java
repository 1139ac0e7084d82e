package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.inprocess.DurabilityPlan.Subject;
import ringpull.origin.hub.ModelHub;

/** The files behind each {@link Subject}. All except the model share one file. */
final class DurabilityContent {
    static final String PUBLISHED_NAME = "policy";

    /** The path of the file that no other version has. */
    static final String WEIGHTS = "weights/data.bin";

    private static final KnownBlob SHARED = KnownBlob.random(-1, 70_000);
    private static final KnownBlob MODEL_WEIGHTS = KnownBlob.random(-2, LocalRing.MIB + 5_000);

    private final Path sources;
    private final List<Version> versions = new ArrayList<>();
    private final Map<Version, String> ids = new HashMap<>();

    /** @param number distinguishes published versions */
    record Version(Subject subject, int number, Map<String, KnownBlob> files) {
        KnownBlob weights() {
            return Objects.requireNonNull(files.get(WEIGHTS));
        }

        Map<String, Digest> digests() {
            Map<String, Digest> digests = new TreeMap<>();
            files.forEach((path, blob) -> digests.put(path, blob.digest()));
            return digests;
        }

        @Override
        public String toString() {
            return subject == Subject.PUBLISHED ? subject + " " + number : subject.toString();
        }
    }

    /** @param sources where the folders for {@code add} are written */
    DurabilityContent(Path sources, BlobRegistry registry, ModelHub hub) {
        this.sources = sources;
        Version model = add(Subject.MODEL, 0, Map.of(WEIGHTS, MODEL_WEIGHTS, "config.json", text("{\"model\": 1}")));
        model.files().forEach((path, blob) -> hub.with(path, blob.bytes()));
        identify(model, ModelHub.COMMIT);

        KnownBlob weights = KnownBlob.random(-3, 120_000);
        Version artifact = add(Subject.ARTIFACT, 0, Map.of(WEIGHTS, weights, "shared", SHARED));
        Stream.of(weights, SHARED, text("{}")).forEach(registry::add);
        byte[] manifest = MountFixture.manifest(
                MountFixture.layer(weights.bytes(), WEIGHTS, false),
                MountFixture.layer(SHARED.bytes(), "shared", false));
        registry.tag("v1", manifest);
        identify(artifact, Digest.of(manifest).toString());

        add(Subject.FOLDER, 0, Map.of(WEIGHTS, KnownBlob.random(-4, 120_000), "shared", SHARED, "note", text("note")));
    }

    private static KnownBlob text(String text) {
        return KnownBlob.blob(text.getBytes(UTF_8));
    }

    private Version add(Subject subject, int number, Map<String, KnownBlob> files) {
        versions.add(new Version(subject, number, files));
        return versions.getLast();
    }

    /** A version to publish. Its weights differ from the others' in a few bytes, so it gets a delta. */
    Version published(int number) {
        for (Version version : of(Subject.PUBLISHED)) {
            if (version.number() == number) {
                return version;
            }
        }
        byte[] weights = KnownBlob.random(-5, 100_000).bytes();
        weights[number]++;
        return add(
                Subject.PUBLISHED,
                number,
                Map.of(WEIGHTS, KnownBlob.blob(weights), "shared", SHARED, "step-" + number, text("step " + number)));
    }

    /** Returns a folder with the version's files, on a disk that has no faults. */
    Path source(Version version) throws IOException {
        Path folder = sources.resolve(version.subject() + "-" + version.number());
        for (Map.Entry<String, KnownBlob> file : version.files().entrySet()) {
            Path path = folder.resolve(file.getKey());
            Files.createDirectories(path.getParent());
            Files.setLastModifiedTime(Files.write(path, file.getValue().bytes()), SmallFileTree.TIME);
        }
        return folder;
    }

    List<Version> of(Subject subject) {
        return versions.stream().filter(version -> version.subject() == subject).toList();
    }

    /** Records the digest or commit under which the commands report a version. */
    void identify(Version version, String id) {
        ids.put(version, id);
    }

    /** False until an {@code add} of the subject has succeeded. */
    boolean exists(Subject subject) {
        return of(subject).stream().anyMatch(ids::containsKey);
    }

    /** The versions that a reported digest or commit can mean. That of an interrupted {@code add} is unknown. */
    List<Version> identified(Subject subject, String id) {
        List<Version> known =
                of(subject).stream().filter(one -> id.equals(ids.get(one))).toList();
        return known.isEmpty()
                ? of(subject).stream().filter(one -> !ids.containsKey(one)).toList()
                : known;
    }

    /** The argument for commands. */
    String name(Subject subject) {
        return switch (subject) {
            case MODEL -> HubRingFixture.NAME;
            case ARTIFACT -> LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1";
            case FOLDER -> ids.getOrDefault(of(subject).getFirst(), "unknown");
            case PUBLISHED -> "ring://" + PUBLISHED_NAME;
        };
    }

    /** The entries of {@code ringpull ls} that belong to a subject. */
    List<JsonNode> entries(List<JsonNode> listing, Subject subject) {
        String key = subject == Subject.FOLDER ? "version" : "name";
        return listing.stream()
                .filter(entry -> entry.path(key).asText().equals(name(subject)))
                .toList();
    }

    /** The digests of the files in a folder, by path, without the temporary files of {@code pull --to}. */
    static Map<String, Digest> read(Path folder) throws IOException {
        Map<String, Digest> found = new TreeMap<>();
        if (Files.exists(folder)) {
            for (String file : MountFixture.files(folder.toRealPath())) {
                if (!file.contains(".ringpull")) {
                    found.put(
                            file,
                            KnownBlob.blob(Files.readAllBytes(folder.resolve(file)))
                                    .digest());
                }
            }
        }
        return found;
    }
}
