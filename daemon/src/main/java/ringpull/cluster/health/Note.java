package ringpull.cluster.health;

import java.util.Locale;

/** A reason why a node may be slow or unused. It is no problem, because it may be intended, or may pass by itself. */
public enum Note {
    SLOW("other nodes found the node much slower than other sources"),
    PRESSURE("the host is short of CPU, memory or I/O"),
    UPLOAD_LIMIT("[limits] upload delays transfers"),
    DOWNLOAD_LIMIT("[limits] download delays transfers"),
    ORIGIN_LIMIT("[limits] origin delays transfers"),
    MIRROR_UNUSED("no client has used the mirror since the start, so pulls may bypass it"),
    NOT_ANNOUNCED("the node's problems are unknown here: it announces only to its zone");

    private final String summary;

    Note(String summary) {
        this.summary = summary;
    }

    public String id() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    String summary() {
        return summary;
    }
}
