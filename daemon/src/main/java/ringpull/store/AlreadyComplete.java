package ringpull.store;

import ringpull.core.blob.Digest;

/** Thrown on an attempt to receive a blob that is already in the store, possibly since a moment ago. */
public final class AlreadyComplete extends IllegalStateException {
    private static final long serialVersionUID = 1;

    public AlreadyComplete(Digest digest) {
        super(digest + " is complete already");
    }
}
