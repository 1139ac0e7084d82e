package ringpull.core.config;

/**
 * The table {@code [log]}.
 *
 * @param level {@code error}, {@code warn}, {@code info} or {@code debug}
 * @param access whether the mirror's responses are written to {@code access.log} in the state directory
 * @param accessSizeBytes the size at which that file is rotated
 * @param accessBackups how many full files are kept
 */
public record LogSettings(String level, Format format, boolean access, long accessSizeBytes, int accessBackups) {
    public enum Format {
        TEXT,
        JSON
    }
}
