package ringpull.host.unpack;

import java.util.Locale;

/** What became of a layer. Except for the first two, containerd unpacks it. Users see the labels in a metric and in the trace. */
public enum Outcome {
    UNPACKED,
    /** containerd had its snapshot. */
    PRESENT,
    /** It has an entry or a format that only containerd handles. */
    UNSUPPORTED,
    /** Its archive is damaged, so containerd refuses it too. */
    MALFORMED,
    /** Its content does not have the diffID in the config. */
    MISMATCH,
    /** It exceeds a limit on entries, paths or size. */
    LIMIT,
    /** containerd's disk lacks the space or the inodes for it. */
    NO_SPACE,
    /** The unpacker or containerd has failed, and their logs have the cause. */
    FAILED,
    /** A layer below it was declined. */
    ABOVE_DECLINED,
    /** The missing layers are too small to make up for the start of an extractor. */
    SMALL,
    /** The unpacker is working on other images, or containerd on the same layer. */
    BUSY,
    /** The unpacker gets much less CPU time than containerd would. */
    STARVED,
    /** containerd was not seen to pull the image. */
    NOT_PULLING,
    /** The snapshotter, containerd's version or the client is not supported. */
    OTHER_SETUP,
    /** The unpacker or containerd does not answer. */
    UNAVAILABLE,
    /** The signature policy refuses the image. */
    UNSIGNED,
    /** It is not in the store, for example because the registry refuses it to this client. */
    NOT_DOWNLOADED,
    /** It does not fit into Ringpull's store. */
    STORE_FULL,
    /** The unpacker or the download has stopped making progress, or containerd would not wait longer. */
    STALLED,
    /** The client has disconnected. */
    CANCELLED;

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
