package ringpull.volume.pull;

import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Reference;

/** Replaces a branch or a tag by the version that it once resolved to. */
public final class ExactName {
    private ExactName() {}

    /** A name that cannot have a version, such as a URL, stays as it is. */
    public static String of(String name, String version) {
        return switch (Reference.parse(name)) {
            case Reference.Model reference -> {
                ModelName model = ModelName.of(reference);
                yield new ModelName(model.kind(), model.repository(), version, model.file(), model.filter()).toString();
            }
            case Reference.Image _, Reference.Published _ -> name.replaceFirst("@[^@]*$", "") + "@" + version;
            default -> name;
        };
    }
}
