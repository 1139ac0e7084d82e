package ringpull.catalog.signature;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.Platform;
import ringpull.core.signature.SignatureInvalid;
import ringpull.core.signature.StrictJson;

/**
 * An index without a signature may come from anyone, who could add a manifest that the runtime prefers to the signed one. So every
 * manifest that the runtime could choose needs a signature.
 */
final class UnsignedIndex {
    private static final int MANIFESTS_MAX = 16;

    /** containerd ignores the case of keys. With any other key, it might read a different index than this class does. */
    private static final Set<String> INDEX_KEYS =
            Set.of("schemaVersion", "mediaType", "artifactType", "manifests", "subject", "annotations");

    private static final Set<String> ENTRY_KEYS =
            Set.of("mediaType", "artifactType", "digest", "size", "platform", "annotations");
    private static final Set<String> PLATFORM_KEYS =
            Set.of("os", "architecture", "variant", "os.version", "os.features", "features");

    private static final Set<String> SYSTEMS = Set.of("linux", "windows", "unknown");

    /** Architectures by the processors that run them. BuildKit files its attestations under {@code unknown}. */
    private static final Map<String, String> FAMILIES = Map.of(
            "amd64",
            "x86",
            "386",
            "x86",
            "arm64",
            "arm",
            "arm",
            "arm",
            "ppc64le",
            "ppc64le",
            "s390x",
            "s390x",
            "riscv64",
            "riscv64",
            "mips64le",
            "mips64le",
            "loong64",
            "loong64",
            "unknown",
            "unknown");

    private UnsignedIndex() {}

    /**
     * Returns the manifests that could run on a platform; none if the document is no index.
     *
     * @param platform empty for all
     */
    static List<Digest> candidates(byte[] json, Optional<Platform> platform) throws SignatureInvalid {
        JsonNode index = StrictJson.object(json, "the manifest");
        if (!index.path("manifests").isArray()) {
            return List.of();
        }
        checkKeys(index, INDEX_KEYS);
        Set<Digest> candidates = new LinkedHashSet<>();
        for (JsonNode entry : index.path("manifests")) {
            checkKeys(entry, ENTRY_KEYS);
            checkKeys(entry.path("platform"), PLATFORM_KEYS);
            if (platform.isEmpty() || !isForeign(entry.path("platform"), platform.get())) {
                candidates.add(Digest.tryParse(entry.path("digest").asText())
                        .orElseThrow(() -> new SignatureInvalid("the index lists a manifest without a SHA-256")));
            }
        }
        if (candidates.size() > MANIFESTS_MAX) {
            throw new SignatureInvalid("the index is not signed, and has more than " + MANIFESTS_MAX
                    + " manifests to check: sign the index");
        }
        return List.copyOf(candidates);
    }

    /** Only an ordinary platform counts: a reader that cannot parse one may take the entry for any platform. */
    private static boolean isForeign(JsonNode stated, Platform wanted) {
        String os = stated.path("os").asText();
        String family = FAMILIES.get(stated.path("architecture").asText());
        JsonNode variant = stated.path("variant");
        if (family == null
                || !stated.path("architecture").isTextual()
                || !SYSTEMS.contains(os)
                || !(variant.isMissingNode() || variant.asText().matches("v\\d(?:\\.\\d)?"))) {
            return false;
        }
        return !family.equals(FAMILIES.get(wanted.architecture()))
                || (os.equals("windows") && wanted.os().equals("linux"));
    }

    private static void checkKeys(JsonNode object, Set<String> known) throws SignatureInvalid {
        if (!object.propertyStream().map(Map.Entry::getKey).allMatch(known::contains)) {
            throw new SignatureInvalid("the index is not signed, and has unusual keys: sign the index");
        }
    }
}
