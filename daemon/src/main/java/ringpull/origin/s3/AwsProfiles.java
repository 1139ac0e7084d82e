package ringpull.origin.s3;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.files.TextFile;
import software.amazon.awssdk.profiles.Profile;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.profiles.ProfileFileLocation;
import software.amazon.awssdk.profiles.ProfileFileSystemSetting;

/** Reads the two files in {@code ~/.aws}, in any encoding that an editor may have saved them in. Thread-safe. */
final class AwsProfiles {
    private static final int BYTES_MAX = 8 << 20;
    private static final Pattern STYLE = Pattern.compile("(?m)^\\s*addressing_style\\s*=\\s*(\\S+)");

    /** AWS's own command ignores the case of keys, and the SDK does not. */
    private static final Pattern KEY = Pattern.compile("(?m)^\\w+(?=[ \\t]*=)");

    private static final Path NOTHING = Path.of("/dev/null");

    /** The files that were hidden from the SDK. A daemon's later sessions must still find them. */
    private static final Map<ProfileFile.Type, Path> hidden = new ConcurrentHashMap<>();

    private final Path credentials = real(ProfileFile.Type.CREDENTIALS, ProfileFileLocation.credentialsFilePath());
    private final Path config = real(ProfileFile.Type.CONFIGURATION, ProfileFileLocation.configurationFilePath());

    private static Path real(ProfileFile.Type type, Path file) {
        return file.equals(NOTHING) ? hidden.getOrDefault(type, file) : file;
    }

    /** The name of the profile that is used. */
    static String name() {
        return ProfileFileSystemSetting.AWS_PROFILE.getStringValueOrThrow();
    }

    /** @throws IOException naming the file, if it is invalid */
    ProfileFile read() throws IOException {
        return ProfileFile.aggregator()
                .addFile(read(
                        credentials,
                        ProfileFile.Type.CREDENTIALS,
                        ProfileFileSystemSetting.AWS_SHARED_CREDENTIALS_FILE))
                .addFile(read(config, ProfileFile.Type.CONFIGURATION, ProfileFileSystemSetting.AWS_CONFIG_FILE))
                .build();
    }

    private static ProfileFile read(Path file, ProfileFile.Type type, ProfileFileSystemSetting location)
            throws IOException {
        String text = isReadable(file) ? TextFile.readAscii(file, BYTES_MAX) : "";
        if (!text.isEmpty() && !isUnderstoodBySdk(file, type)) {
            // Parts of the SDK open the file themselves, for settings that are rarely used.
            hidden.put(type, file);
            System.setProperty(location.property(), NOTHING.toString());
        }
        try {
            String lowered = KEY.matcher(text).replaceAll(key -> key.group().toLowerCase(Locale.ROOT));
            return ProfileFile.builder().content(lowered).type(type).build();
        } catch (IllegalArgumentException | IllegalStateException e) {
            throw new IOException(file + " is not a valid file of AWS profiles: " + e.getMessage(), e);
        }
    }

    private static boolean isReadable(Path file) {
        return Files.isRegularFile(file) && Files.isReadable(file);
    }

    private static boolean isUnderstoodBySdk(Path file, ProfileFile.Type type) {
        try {
            ProfileFile.builder().content(file).type(type).build();
            return true;
        } catch (RuntimeException e) {
            return false;
        }
    }

    /** A file that exists, and is ignored because this user may not read it. */
    Optional<Path> unreadable() {
        return Stream.of(credentials, config)
                .filter(file -> Files.isRegularFile(file) && !isReadable(file))
                .findFirst();
    }

    /** {@code path}, {@code virtual} or {@code auto}. */
    static String addressingStyle(ProfileFile profiles) {
        Optional<Profile> profile = profiles.profile(name());
        return profile.flatMap(own -> own.property("s3.addressing_style"))
                .or(() -> profile.flatMap(own -> own.property("s3"))
                        .map(STYLE::matcher)
                        .filter(Matcher::find)
                        .map(style -> style.group(1)))
                .orElse("auto");
    }

    @Override
    public String toString() {
        return credentials + " or " + config;
    }
}
