package ringpull.volume.folder;

import ringpull.core.manifest.ContentPart;
import ringpull.volume.list.ArtifactLayer;

/**
 * The result of writing one layer.
 *
 * @param path the layer's file or unpacked folder, relative to the target folder; empty if the layer has no name
 * @param note details for the user; may be empty
 * @param isNameless whether it was skipped because it has no file name
 */
public record PlacedLayer(String path, String digest, long sizeBytes, State state, String note, boolean isNameless) {

    /** The outcome of writing a layer. */
    public enum State {
        /** Its file shares its blocks with the store, until one of the two changes. */
        SHARED("shares its blocks with the store"),
        COPIED("is copied"),
        UNPACKED("is unpacked"),
        SAME("already exists"),
        DIFFERS("exists with different content: remove it, or choose another folder"),
        SKIPPED("was skipped"),
        FAILED("was not written in full");

        private final String label;

        State(String label) {
            this.label = label;
        }

        /** Whether any content of the layer is missing from the folder. */
        public boolean isFailure() {
            return this == DIFFERS || this == SKIPPED || this == FAILED;
        }

        @Override
        public String toString() {
            return label;
        }
    }

    static PlacedLayer of(ContentPart part, String path, State state, String note) {
        return new PlacedLayer(path, digest(part), part.sizeBytes(), state, note, false);
    }

    static PlacedLayer skipped(ArtifactLayer layer) {
        return new PlacedLayer(
                layer.name(),
                digest(layer.part()),
                layer.part().sizeBytes(),
                State.SKIPPED,
                layer.reason(),
                layer.isNameless());
    }

    PlacedLayer withAdvice(String advice) {
        return new PlacedLayer(path, digest, sizeBytes, state, note + advice, isNameless);
    }

    /** The digest as text; empty while it is unknown. */
    public static String digest(ContentPart part) {
        return part.digest().equals(ContentPart.UNKNOWN_DIGEST)
                ? ""
                : part.digest().toString();
    }
}
