package ringpull.core.blob;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.text.SafeText;

/**
 * A name as users write it in commands, volumes and the configuration. {@link #parse} is the only code that tells the kinds apart.
 *
 * <p>It decides by the form alone, and never fails. The methods that return the parts of a name throw
 * {@link IllegalArgumentException} with the expected form if the name is malformed.
 */
public sealed interface Reference {
    /** The name as it was written, with its scheme in lower case. It may contain credentials. */
    String text();

    static Reference parse(String typed) {
        Matcher scheme = Other.SCHEME.matcher(typed);
        if (!scheme.matches()) {
            if (typed.startsWith("/") || typed.startsWith(".")) {
                return new Added(typed);
            }
            return TypedDigest.isOne(typed) ? new Blob(typed) : new Image(typed);
        }
        String name = scheme.group(1).toLowerCase(Locale.ROOT);
        String text = name + scheme.group(2);
        return switch (name) {
            case "docker", "oci" -> new Image(text);
            case "hf" -> new Model(text);
            case "ring" -> new Published(text.strip());
            case "file" -> new Shared(text);
            case "s3", "gs" -> new Bucket(text);
            case "az", "azure", "abfs", "abfss" -> new Bucket(text).canonical();
            case "http", "https" -> {
                if (AzureName.parse(text).isPresent()) {
                    yield new Bucket(text);
                }
                boolean isPage = Model.page(text).matches()
                        && !SafeText.withoutQuery(text).contains("/resolve/");
                yield isPage ? new Model(text) : new Url(text);
            }
            default -> new Other(name, text);
        };
    }

    /** Parses a name where no URL is downloaded. A URL is then a model or an image, copied from a browser. */
    static Reference parseName(String typed) {
        Reference reference = parse(typed);
        return reference instanceof Url url ? url.asName() : reference;
    }

    /** Whether the text begins with a scheme. */
    default boolean hasScheme() {
        return Other.SCHEME.matcher(text()).matches();
    }

    /** The text after the scheme and its slashes, or the whole text if it has no scheme. */
    default String withoutScheme() {
        return hasScheme() ? text().substring(text().indexOf("://") + "://".length()) : text();
    }

    /** Whether this is an {@code http} or {@code https} URL, whatever it names. */
    default boolean isWebAddress() {
        return this instanceof Url || (this instanceof Model model && model.isPage());
    }

    /** Whether this is a web server or a bucket, and no slash follows it. */
    default boolean isServer() {
        return (this instanceof Url || this instanceof Bucket)
                && withoutScheme().matches("[^/]+");
    }

    /** The text without a web address's user and query, which may be credentials. */
    default String withoutCredentials() {
        return isWebAddress() ? SafeText.withoutQuery(text()).replaceFirst("://[^/]*@", "://") : text();
    }

    /** The parts of {@code NAME@VERSION}. A path, a URL or a branch may have this form by chance. */
    default Optional<Versioned> versioned() {
        return Optional.of(Versioned.FORM.matcher(text()))
                .filter(Matcher::matches)
                .map(parts -> new Versioned(
                        parse(parts.group(1)), parts.group(2), Objects.requireNonNullElse(parts.group(3), "")));
    }

    /**
     * A name with a version, as {@code ringpull ls} prints them.
     *
     * @param version a digest or a commit, or its first digits
     * @param path follows the revision of a model; may be empty
     */
    record Versioned(Reference name, String version, String path) {
        /** With fewer digits, a prefix could select different content on different nodes. */
        public static final int DIGITS_MIN = 12;

        private static final Pattern FORM = Pattern.compile("(.+)@((?:sha256:)?[0-9a-f]{" + DIGITS_MIN + ",64})(/.*)?");

        public boolean isAbbreviated() {
            boolean isCommit = name instanceof Model && version.matches("[0-9a-f]{40}");
            return !isCommit && !version.matches("(?:sha256:)?[0-9a-f]{64}");
        }

        /** Whether this is the given digest or commit. */
        public boolean selects(String whole) {
            return whole.startsWith(version) || whole.startsWith("sha256:" + version);
        }
    }

    /** {@code [registry/]path[:tag][@digest]}: an image or an artifact. Any text without another form is one. */
    record Image(String text) implements Reference {
        /** A name has at most 255 + 255 + 128 characters and a digest. */
        private static final int CHARS_MAX = 1_024;

        /** The schemes that skopeo, helm and browsers put before a name. */
        private static final Pattern SCHEME = Pattern.compile("^(docker|oci|https?)://");

        private static final Pattern SERVER = Pattern.compile("https?://[^/]*/?");

        public ImageName name() {
            if (text.length() > CHARS_MAX) {
                throw new IllegalArgumentException(
                        "an image reference has at most " + CHARS_MAX + " characters, not " + text.length());
            }
            if (SERVER.matcher(text.strip()).matches()) {
                throw new IllegalArgumentException(
                        "the URL names a server but no image: write registry/repository:tag");
            }
            return ImageName.ofImage(SCHEME.matcher(text.strip()).replaceFirst(""));
        }

        /** The name under which the image is listed. In {@code NAME:TAG@DIGEST}, the digest is a version of the tag. */
        public ImageName listedName() {
            ImageName resolved = name();
            String name = text.replaceFirst("(?s)@.*", "");
            String tag = name.substring(name.lastIndexOf(':') + 1);
            return name.contains(":") && ImageName.isTag(tag) && resolved.source() instanceof Repository
                    ? new ImageName(resolved.source(), tag)
                    : resolved;
        }

        /** Whether the name is valid, and not an internal one for content that only members have. */
        public boolean isInRegistry() {
            try {
                return name().source() instanceof Repository;
            } catch (IllegalArgumentException e) {
                return false;
            }
        }
    }

    /** {@code ring://NAME[@DIGEST]}: files that a node has published. */
    record Published(String text) implements Reference {
        static final String SCHEME = "ring://";

        /** Adds the scheme if it is missing. */
        public static Published of(String name) {
            return parse(name) instanceof Published published ? published : new Published(SCHEME + name);
        }

        public ImageName name() {
            return ImageName.ofPublished(withoutScheme());
        }
    }

    /** {@code hf://org/model[@revision][/file]}, or the address of a page on Hugging Face. */
    record Model(String text) implements Reference {
        public static final String SCHEME = "hf://";

        /** The hub's own references contain slashes. Those of a branch must be written as {@code %2F}. */
        public static final String REVISION = "(?<revision>refs/(?:pr|convert|heads|tags)/[^/]+|[^/]+)";

        private static final int CHARS_MAX = 4_096;
        private static final String REPOSITORY =
                "(?:(?<kind>models|datasets|spaces|kernels)/)?+" + "(?<repository>\\w[\\w.-]*+(?:/\\w[\\w.-]*+)%s)";
        private static final Pattern FORM =
                Pattern.compile(SCHEME + REPOSITORY.formatted("?+") + "(?:@" + REVISION + ")?(?:/(?<file>.*))?");
        private static final String SITE = "(?i:https?://(?:www\\.)?(?:huggingface\\.co|hf\\.co))/";
        private static final Pattern PAGE = Pattern.compile(SITE + REPOSITORY.formatted("??")
                + "(?:/(?:tree|blob|resolve|raw|commit)/" + REVISION + "(?:/(?<file>.*))?|/?)");

        private static Matcher page(String url) {
            return PAGE.matcher(SafeText.withoutQuery(url));
        }

        /** Whether this is an address, in which the file is percent-encoded. */
        public boolean isPage() {
            return !text.startsWith(SCHEME);
        }

        /** Whether this names one of the hub's storage buckets, and no repository. */
        public boolean isStorageBucket() {
            return text.startsWith(SCHEME + "buckets/");
        }

        /** Has the group {@code repository}, and optionally {@code kind}, {@code revision} and {@code file}. */
        public MatchResult parts() {
            Matcher name = isPage() ? page(text) : FORM.matcher(text);
            if (text.length() > CHARS_MAX || !name.matches()) {
                throw new IllegalArgumentException(
                        "a model name has the form hf://org/model[@revision][/file], as in hf://Qwen/Qwen3-8B"
                                + (text.lastIndexOf(':') > SCHEME.length()
                                        ? ". Select a quantization with a pattern such as '*Q4_K_M*', in"
                                                + " --include or [prefetch] include"
                                        : ""));
            }
            return name;
        }
    }

    /** A file on a web server. That may be the hub's download link of a file. */
    record Url(String text) implements Reference {
        /** Wider than {@link Model#SITE}, because a policy must recognize every spelling that reaches the hub. */
        private static final String HUGGING_FACE = "(?:www\\.)?(?:huggingface|hf)\\.co\\.?(?::\\d*)?";

        /** What follows the address of Hugging Face or of one of these other hubs, for each of them that this URL is below. */
        public List<String> hubPaths(List<URI> endpoints) {
            return Stream.concat(Stream.of(HUGGING_FACE), endpoints.stream().map(Url::pattern))
                    .map(hub -> Pattern.compile("(?i)https?://(?:[^/]*@)?" + hub + "/(.*)")
                            .matcher(text))
                    .filter(Matcher::matches)
                    .map(url -> url.group(1))
                    .toList();
        }

        private static String pattern(URI endpoint) {
            String path = endpoint.getRawPath().replaceFirst("/+$", "");
            return Pattern.quote(endpoint.getRawAuthority()) + "(?::443|:80)?" + Pattern.quote(path);
        }

        /** Whether a slash follows the server. */
        public boolean hasPath() {
            return text.matches("\\w+://[^/]+/.*");
        }

        /** The last segment of the path, percent-encoded; may be empty. */
        public String fileName() {
            return SafeText.withoutQuery(text)
                    .substring(SafeText.withoutQuery(text).lastIndexOf('/') + 1);
        }

        /** The model or the image that has this address. */
        public Reference asName() {
            return Model.page(text).matches() ? new Model(text) : new Image(text);
        }

        @Override
        public String toString() {
            return withoutCredentials();
        }
    }

    /**
     * {@code s3://bucket/key}, or all objects below {@code s3://bucket/folder/}, and the same with {@code gs://}. A name in Azure is
     * converted to its URL, if it has its account.
     */
    record Bucket(String text) implements Reference {
        private static final Pattern FORM = Pattern.compile("(?s)\\w+://([A-Za-z0-9._-]{1,255})(?:/|\\z)(.*)");

        /** The kinds of object stores. */
        public enum Provider {
            S3,
            GOOGLE,
            AZURE;

            public static final String GOOGLE_HOST = "storage.googleapis.com";

            /** The provider whose bearer tokens this host may receive. */
            public static Optional<Provider> ofHost(String host) {
                return host.equals(GOOGLE_HOST)
                        ? Optional.of(GOOGLE)
                        : AzureName.isHost(host) ? Optional.of(AZURE) : Optional.empty();
            }
        }

        private String scheme() {
            return text.substring(0, text.indexOf(':'));
        }

        /** Whether the name is also an ordinary URL, as one in Azure can be. */
        public boolean isUrl() {
            return scheme().equals("https");
        }

        public Provider provider() {
            return switch (scheme()) {
                case "s3" -> Provider.S3;
                case "gs" -> Provider.GOOGLE;
                default -> Provider.AZURE;
            };
        }

        /** The one spelling of a name in Azure. Other names stay as they are. */
        public Bucket canonical() {
            return AzureName.parse(text).map(AzureName::bucket).orElse(this);
        }

        /** Completes {@code az://CONTAINER/PATH} from the environment or a Secret. Other names stay as they are. */
        public Bucket withAccount(Map<String, String> variables) {
            return AzureName.withAccount(text, variables).map(AzureName::bucket).orElse(this);
        }

        /** An object or a folder of the same bucket. */
        public Bucket withKey(String key) {
            return provider() == Provider.AZURE
                    ? AzureName.of(text).withKey(key).bucket()
                    : new Bucket(scheme() + "://" + bucket() + "/" + key);
        }

        /** The name with a final slash. */
        public Bucket asFolder() {
            return withKey(isFolder() ? key() : key() + "/");
        }

        /** Whether the name can only be a folder. */
        public boolean isFolder() {
            return key().isEmpty() || key().endsWith("/");
        }

        public String bucket() {
            return provider() == Provider.AZURE ? AzureName.of(text).container() : part(1);
        }

        /** Empty for the whole bucket. */
        public String key() {
            return provider() == Provider.AZURE ? AzureName.of(text).key() : part(2);
        }

        private String part(int group) {
            Matcher parts = FORM.matcher(text);
            if (!parts.matches()) {
                throw new IllegalArgumentException("write " + scheme() + "://bucket/key for a file, or " + scheme()
                        + "://bucket/folder/ for a whole folder");
            }
            return parts.group(group);
        }
    }

    /** {@code file:///PATH}: a file or a folder on a shared file system. The path is not percent-encoded. */
    record Shared(String text) implements Reference {
        public static Shared of(Path path) {
            return new Shared("file://" + path);
        }

        public Path path() {
            if (!withoutScheme().startsWith("/")) {
                throw new IllegalArgumentException("write an absolute path after file://, as in file:///lustre/models");
            }
            return Path.of(withoutScheme());
        }
    }

    /** The path from which {@code ringpull add} has read files. Only that node knows it. */
    record Added(String text) implements Reference {}

    /** A digest, which may be abbreviated. */
    record Blob(String text) implements Reference {
        public TypedDigest digest() {
            return TypedDigest.parse(text).orElseThrow();
        }
    }

    /** A name with any other scheme. */
    record Other(String scheme, String text) implements Reference {
        private static final Pattern SCHEME = Pattern.compile("(?s)\\s*+([A-Za-z][A-Za-z0-9+.-]{0,31})(://.*)");
    }
}
