package ringpull.store;

import ringpull.core.blob.Digest;

/** Somebody wanted to receive a blob that is in the store: it may have come there a moment before. */
public final class AlreadyComplete extends IllegalStateException {
    private static final long serialVersionUID = 1;

    public AlreadyComplete(Digest digest) {
        super(digest + " is complete already");
    }
}
