package ringpull.core.blob;

import java.nio.charset.StandardCharsets;

/**
 * A small marker blob that is derived from an image name alone. A member that holds the marker can resolve the name
 * without a registry: either the image was imported into its containerd from a file, or the name stands for a URL that
 * it has downloaded.
 */
public final class NameMark {
    private NameMark() {}

    public static byte[] bytes(ImageName name) {
        return ("ringpull: an image of this name is here\n" + name.wireName() + "\n").getBytes(StandardCharsets.UTF_8);
    }

    public static Digest digest(ImageName name) {
        return Digest.of(bytes(name));
    }
}
