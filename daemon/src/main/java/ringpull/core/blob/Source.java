package ringpull.core.blob;

import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Where content comes from when no member has it.
 *
 * <p>{@code toString} is for people. Messages between members and the index use the wire name, {@code host/path}, in which a
 * source that is not a registry has a reserved host under {@code .invalid}. Neither contains a credential.
 */
public sealed interface Source permits Repository, Source.Hub, Source.Url, Source.RingOnly, PrivateSource, Grant {
    @SuppressWarnings("ClassInitializationDeadlock") // nothing else creates a RingOnly
    Source RING_ONLY = new RingOnly();

    /** The length of the longest wire name. */
    int WIRE_CHARS_MAX = 3 * Hub.CHARS_MAX + 64;

    String wireHost();

    /** Identifies the server. Members divide the streams to it among themselves under this name. */
    default String server() {
        return wireHost();
    }

    String wirePath();

    default String wireName() {
        return wireHost() + "/" + wirePath();
    }

    /** This source, or empty if no origin serves it. */
    default Optional<Source> known() {
        return this instanceof RingOnly ? Optional.empty() : Optional.of(this);
    }

    /** How messages refer to the server. */
    default String noun() {
        return switch (Grant.origin(this)) {
            case Hub _ -> "the hub";
            case Url _ -> "the server";
            default -> "the registry";
        };
    }

    /** Lets a download from this source also use the credentials of an equal source, whose client has joined the download. */
    default void merge(Source joining) {}

    /** @throws IllegalArgumentException if these are not the parts of a wire name */
    static Source ofWire(String host, String path) {
        String name = Repository.registryName(host);
        return switch (name) {
            case Hub.HOST -> Hub.unescape(path);
            case Url.HOST -> new Url(path);
            case String _ when RING_ONLY.wireName().equals(name + "/" + path) -> RING_ONLY;
            default -> PrivateSource.isWireName(name) ? new PrivateSource(name) : new Repository(host, path);
        };
    }

    /** The inverse of {@link #wireName}; empty if the text is none. */
    static Optional<Source> ofWire(String name) {
        String[] parts = name.split("/", 2);
        try {
            return parts.length < 2 ? Optional.empty() : Optional.of(ofWire(parts[0], parts[1]));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /**
     * A path of the model hub, with its query. In the wire name, {@code x} and all characters that a repository's name does not
     * allow are written as {@code x} and two hex digits.
     */
    record Hub(String path) implements Source {
        public static final int CHARS_MAX = 1_024;
        public static final String HOST = "hub.invalid";
        private static final Pattern PRINTABLE = Pattern.compile("[!-~]{1," + CHARS_MAX + "}");

        /** A separator stays as it is only between other characters, and not after another separator. */
        private static final Pattern TO_ESCAPE = Pattern.compile("[^a-wyz0-9/._-]|(?<![^/._-])[/._-]|[/._-]$");

        private static final Pattern ESCAPED = Pattern.compile("x(.{0,2})");

        public Hub {
            if (!PRINTABLE.matcher(path).matches()) {
                throw new IllegalArgumentException("not a valid model hub path");
            }
        }

        private static Hub unescape(String text) {
            return new Hub(ESCAPED.matcher(text).replaceAll(escape -> {
                byte[] character = HexFormat.of().parseHex(escape.group(1));
                if (character.length != 1) {
                    throw new IllegalArgumentException("not a valid model hub path");
                }
                return Matcher.quoteReplacement(Character.toString(character[0] & 0xff));
            }));
        }

        @Override
        public String wireHost() {
            return HOST;
        }

        @Override
        public String wirePath() {
            return TO_ESCAPE
                    .matcher(path)
                    .replaceAll(c ->
                            "x" + HexFormat.of().toHexDigits((byte) c.group().charAt(0)));
        }

        /** A file as {@code ringpull pull} takes it, and the record of access to a repository's files, card or API by its name. */
        @Override
        public String toString() {
            return Reference.Model.SCHEME
                    + path.replaceFirst("^access/(api|card|files)/(?:models/)?(.*)", "$2 ($1)")
                            .replaceFirst("/resolve/", "@");
        }
    }

    /** A file on a web server. Only a node on which a user has named the URL can map this hash of it back. */
    record Url(String hash) implements Source {
        /** The length of the prefix that identifies the server, in the name of a file that is being read. */
        public static final int SERVER_CHARS = 12;

        static final String HOST = "url.invalid";

        public Url {
            if (!hash.matches("[a-z0-9]{1,64}")) {
                throw new IllegalArgumentException("not the hash of a URL: " + Repository.brief(hash));
            }
        }

        @Override
        public String wireHost() {
            return HOST;
        }

        @Override
        public String server() {
            return hash.substring(0, Math.min(hash.length(), SERVER_CHARS)) + "." + HOST;
        }

        @Override
        public String wirePath() {
            return hash;
        }

        @Override
        public String toString() {
            return "the URL with the hash " + hash;
        }
    }

    /** Content that is requested by its digest alone, so that only members can serve it. */
    record RingOnly() implements Source {
        static final String HOST = "ring.invalid";

        @Override
        public String wireHost() {
            return HOST;
        }

        @Override
        public String wirePath() {
            return "blobs";
        }

        @Override
        public String toString() {
            return "the ring";
        }
    }
}
