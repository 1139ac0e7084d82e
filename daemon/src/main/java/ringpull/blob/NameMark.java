package ringpull.blob;

import java.nio.charset.StandardCharsets;

/**
 * A small blob that follows from an image's name alone. A member that holds it knows what the name means, although no registry
 * has said so: the image came to its containerd as a file, or the name is that of a URL that it has read.
 */
public final class NameMark {
    private NameMark() {}

    public static byte[] bytes(ImageName name) {
        return ("ringpull: an image of this name is here\n" + name + "\n").getBytes(StandardCharsets.UTF_8);
    }

    public static Digest digest(ImageName name) {
        return Digest.of(bytes(name));
    }
}
