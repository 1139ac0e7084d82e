package ringpull.store;

import ringpull.core.blob.Digest;

/** Thrown on an attempt to receive or replace a blob while a download has its partial file open. */
final class BeingReceived extends IllegalStateException {
    private static final long serialVersionUID = 1;

    BeingReceived(Digest digest) {
        super(digest + " is being received already");
    }
}
