package ringpull.core.config;

/** Which visitors of the status page see the names and digests of content: {@code [metrics] page_names}. */
public enum PageNames {
    NONE,
    LOOPBACK,
    ALL
}
