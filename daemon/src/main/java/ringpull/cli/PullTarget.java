package ringpull.cli;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;
import ringpull.cli.s3.S3Objects;
import ringpull.v1.ImagePullRequest;

/**
 * One image, model or file that {@code ringpull pull} downloads.
 *
 * @param name as the user would write it
 * @param url where the daemon reads it, if it is a file on a server. An S3 URL is signed on each call
 * @param file the file's name in the target folder; may be empty
 */
record PullTarget(String name, Optional<Url> url, String file) {
    interface Url {
        String get() throws IOException;
    }

    /** An image, a model or a digest. */
    static PullTarget named(String name) {
        return new PullTarget(name, Optional.empty(), "");
    }

    static PullTarget at(String url) {
        String path = url.replaceFirst("[?#].*", "");

        return new PullTarget(url, Optional.of(() -> url), decoded(path.substring(path.lastIndexOf('/') + 1)));
    }

    private static String decoded(String name) {
        try {
            return URLDecoder.decode(name.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return name; // a percent sign that begins no escape
        }
    }

    /**
     * An object, or all below a prefix.
     *
     * @param folderBytes receives the total size of a prefix's objects
     */
    static List<PullTarget> inS3(String url, LongConsumer folderBytes) throws CommandFailed {
        try {
            S3Objects objects = S3Objects.open(url);
            List<String> keys = objects.keys();
            folderBytes.accept(objects.totalBytes());
            return keys.stream()
                    .map(key -> new PullTarget(
                            objects.name(key), Optional.of(() -> objects.url(key)), objects.fileName(key)))
                    .toList();
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new CommandFailed(
                    e instanceof FileNotFoundException ? ExitCode.NOT_FOUND : ExitCode.FAILED,
                    String.valueOf(e.getMessage()));
        }
    }

    /** Advice to append to the message of a failed pull; may be empty. */
    String advice(CommandFailed failure) {
        String message = String.valueOf(failure.getMessage());
        if (name.startsWith("hf://") && message.contains("token")) {
            return ". ringpull pull does not use HF_TOKEN: load gated and private models with HF_ENDPOINT set to this"
                    + " node";
        }
        if (!name.matches("https?://.*")) {
            return "";
        }
        if (url.isEmpty()) {
            return ". To download a file from a URL, add --to or --sha256";
        }
        return name.contains("@") && message.contains("URL") && failure.exitCode() == ExitCode.WRONG_USAGE
                ? ". Percent-encode special characters in a user name or password"
                : "";
    }

    /** @param digest of a file; may be empty */
    ImagePullRequest request(String platform, String digest, boolean copies) throws CommandFailed {
        try {
            return ImagePullRequest.newBuilder()
                    .setImage(name)
                    .setPlatform(platform)
                    .setDigest(digest)
                    .setCopy(copies)
                    .setUrl(url.isPresent() ? url.get().get() : "")
                    .build();
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }
}
