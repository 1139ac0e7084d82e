package ringpull.core.blob;

import java.nio.charset.StandardCharsets;

/** The marker of a name: a digest that a member announces in its inventory if it can resolve the name without an origin. */
public final class NameMark {
    private NameMark() {}

    /**
     * Any client can store a blob with the text that a marker is the hash of. The marker of an image's digest exempts it from the registry's
     * check, so that one is reversed, which no blob can match.
     */
    public static Digest digest(ImageName name) {
        Digest hash = Digest.of(("ringpull: an image of this name is here\n" + name.wireName() + "\n")
                .getBytes(StandardCharsets.UTF_8));
        return name.source() instanceof Repository && !ImageName.isTag(name.reference())
                ? Digest.parse("sha256:" + new StringBuilder(hash.hex()).reverse())
                : hash;
    }
}
