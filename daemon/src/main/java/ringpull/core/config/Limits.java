package ringpull.core.config;

/**
 * Rate limits in bytes per second; 0 means no limit.
 *
 * @param upload to other members
 * @param download from other members
 * @param origin from origins
 */
public record Limits(long upload, long download, long origin) {}
