package ringpull.core.manifest;

import ringpull.core.blob.Digest;

/** A manifest or an index cannot be used; the message names it, and says what is wrong. */
public final class MalformedManifest extends Exception {
    MalformedManifest(Digest digest, String what) {
        super("the manifest " + digest + " cannot be used: " + what);
    }
}
