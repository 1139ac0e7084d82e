package ringpull.core.blob;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Derives the internal names of private blobs. A name is an HMAC of the blob's digest and of its <em>scope</em>, an opaque id of
 * its origin. Each origin has its own scope, because anybody can run a registry that grants any digest. No name, scope or file
 * reveals the key, so none of them helps to derive another name.
 */
public final class PrivateNames {
    public static final int KEY_BYTES = 32;

    private static final String MAC = "HmacSHA256";
    private static final String PRIVATE_VERSION = "private";
    private static final String RECENT_VERSION = "private-recent";
    private static final int SCOPE_BYTES = 16;
    private static final Pattern FILE_NAME = Pattern.compile("([0-9a-f]{64})\\.([0-9a-f]{" + 2 * SCOPE_BYTES + "})");
    private static final HexFormat HEX = HexFormat.of();

    private final SecretKeySpec key;

    /** @param key known only to the members that share private blobs */
    public PrivateNames(byte[] key) {
        if (key.length != KEY_BYTES) {
            throw new IllegalArgumentException("a key of names has " + KEY_BYTES + " bytes, not " + key.length);
        }
        this.key = new SecretKeySpec(key, MAC);
    }

    /** The internal name of a blob that this registry serves only to clients with credentials. */
    public Digest name(String registry, Digest content) {
        return nameForTailKey(mac(registry), content);
    }

    /**
     * Like {@link #name}, but from the key in a {@link PrivateTail}. The scope is derived from that key because nothing
     * else identifies the registry of a file in format 1.
     */
    public Digest nameForTailKey(byte[] tailKey, Digest content) {
        // A host name has no space, so these inputs differ from those of the tail keys, which tenants may have seen.
        String scope = HEX.formatHex(mac("scope " + HEX.formatHex(tailKey)), 0, SCOPE_BYTES);
        return inScope(scope, content);
    }

    /** The inverse of {@link Digest#fileName} for private blobs; empty for any other file name. */
    public Optional<Digest> ofFile(String fileName) {
        Matcher parts = FILE_NAME.matcher(fileName);
        return parts.matches()
                ? Digest.tryParse("sha256:" + parts.group(1)).map(content -> inScope(parts.group(2), content))
                : Optional.empty();
    }

    /**
     * The key for the record of a file's version, if that file is private. The key is also the scope of its blob, so knowing the digest
     * opens nothing to a caller that may read only another file or version.
     */
    public static ImageName privateVersion(ImageName version) {
        byte[] name = version.wireName().getBytes(StandardCharsets.UTF_8);
        return new ImageName(new Source.Url(Digest.of(name).hex()), PRIVATE_VERSION);
    }

    /**
     * Another key for a {@link #privateVersion}, for a record that may still become wrong. It has the same scope, so members keep their
     * blob if a later read confirms it.
     */
    public static ImageName recent(ImageName privateVersion) {
        return new ImageName(privateVersion.source(), RECENT_VERSION);
    }

    /** The name in the store of the blob that a record names. It is the digest itself, except for a {@link #privateVersion}. */
    public Digest ofRecord(ImageName key, Digest content) {
        boolean isPrivate =
                key.reference().equals(PRIVATE_VERSION) || key.reference().equals(RECENT_VERSION);
        return key.source() instanceof Source.Url && isPrivate
                ? name(new ImageName(key.source(), PRIVATE_VERSION).wireName(), content)
                : content;
    }

    /** The marker that announces the first download of a version of a file. Only members with the same key can derive it. */
    public Digest attemptMarker(ImageName version) {
        return Digest.ofBytes(mac("attempt " + version.wireName()));
    }

    /** The internal name under which one attempt downloads a version of a file whose digest is not known yet. */
    public Digest provisional(ImageName version, long attempt) {
        return Digest.ofProvisional(mac("provisional " + attempt + " " + version.wireName()));
    }

    private Digest inScope(String scope, Digest content) {
        return Digest.ofPrivate(mac("name " + scope + " " + content), content, scope);
    }

    private byte[] mac(String text) {
        try {
            Mac mac = Mac.getInstance(MAC);
            mac.init(key);
            return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has " + MAC, e);
        }
    }
}
