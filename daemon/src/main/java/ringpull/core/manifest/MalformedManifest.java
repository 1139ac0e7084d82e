package ringpull.core.manifest;

import ringpull.core.blob.Digest;

/** A manifest or index is invalid. The message has its digest and the reason. */
public final class MalformedManifest extends Exception {
    MalformedManifest(Digest digest, String what) {
        super("the manifest " + digest + " cannot be used: " + what);
    }
}
