package ringpull.origin.bucket;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Reference;
import ringpull.origin.url.FileLink;

/** The buckets of a provider whose requests need only a token or a ready signature. Thread-safe. */
public final class RestSession implements BucketSession {
    /** The rest of an error may quote the signature. */
    private static final Pattern CODE = Pattern.compile("<Code>([A-Za-z.]{1,64})</Code>");

    private final Api api;
    private final CloudHttp http;
    private final Renewing<BucketLogin> logins;
    private final String howToLogIn;
    private final boolean allowsPlainUrls;

    /** A provider's addresses and listings. */
    public interface Api {
        /** Has no final slash. */
        String bucketUrl(Reference.Bucket name);

        /** @param token empty for the first page */
        String listingQuery(String prefix, String token);

        /** @throws IllegalArgumentException if it is malformed */
        BucketStore.Page page(byte[] listing);

        /** The rights that listing and reading need, for messages. */
        String rights();
    }

    /**
     * @param http is closed with the session
     * @param allowsPlainUrls see {@link #isPlainUrl}
     */
    public RestSession(
            Api api, CloudHttp http, Renewing.Issuer<BucketLogin> issuer, boolean allowsPlainUrls, String howToLogIn) {
        this.allowsPlainUrls = allowsPlainUrls;
        this.api = api;
        this.http = http;
        this.logins = new Renewing<>(issuer, InstantSource.system());
        this.howToLogIn = howToLogIn;
    }

    /** @throws IllegalArgumentException if the text is no size */
    public static long size(String text) {
        if (!text.matches("\\d{1,18}")) {
            throw new IllegalArgumentException("an object has no size");
        }
        return Long.parseLong(text);
    }

    @Override
    public BucketStore open(Reference.Bucket name) {
        return new Store(name);
    }

    @Override
    public boolean isPlainUrl(Reference.Bucket name) {
        if (!allowsPlainUrls) {
            return false;
        }
        try {
            CloudHttp.Reply head = http.sendOnce("HEAD", name.text(), Map.of(), Optional.empty());
            return head.status() == 200 && !head.header("content-length").equals("0");
        } catch (IOException e) {
            return true; // the daemon may have a proxy that the caller lacks
        }
    }

    @Override
    public void close() {
        http.close();
    }

    private final class Store implements BucketStore {
        private final Reference.Bucket name;
        private final String base;
        private volatile String problem = "";
        private volatile boolean isPublic;

        Store(Reference.Bucket name) {
            this.name = name;
            this.base = api.bucketUrl(name);
        }

        private String url(String key) {
            return CloudHttp.keepingDots(base + "/" + CloudHttp.escape(key).replace("%2F", "/"));
        }

        @Override
        public Page page(String prefix, String token) throws IOException {
            return request(
                    "GET", base + "?" + api.listingQuery(prefix, token), prefix, reply -> api.page(reply.body()));
        }

        @Override
        public Entry head(String key) throws IOException {
            return request("HEAD", url(key), key, reply -> {
                // Google omits the usual header for an object that it would decompress.
                String stored = reply.header("x-goog-stored-content-length");
                return new Entry(
                        key, size(stored.isEmpty() ? reply.header("content-length") : stored), reply.header("etag"));
            });
        }

        @Override
        public Link link(String key) throws IOException {
            BucketLogin used = login();
            return new Link(used.link(url(key)), () -> logins.refused(used));
        }

        @Override
        public String problem() {
            return problem.isEmpty() ? logins.problem() : problem;
        }

        private BucketLogin login() throws IOException {
            BucketLogin login = isPublic ? BucketLogin.ANONYMOUS : logins.get();
            problem = login.problem();
            return login;
        }

        private <T> T request(String method, String url, String key, Function<CloudHttp.Reply, T> parser)
                throws IOException {
            String subject = name.withKey(key).text();
            BucketLogin used = login();
            CloudHttp.Reply reply = send(method, used.link(url), subject);
            if (reply.status() == 401 && !used.bearer().isEmpty()) {
                logins.refused(used);
                reply = send(method, login().link(url), subject);
            }
            // Credentials of another account are refused even for a public bucket.
            if ((reply.status() == 401 || reply.status() == 403) && !used.isAnonymous()) {
                CloudHttp.Reply without = send(method, BucketLogin.ANONYMOUS.link(url), subject);
                isPublic = without.status() == 200;
                reply = isPublic ? without : reply;
            }
            if (reply.header("x-ms-resource-type").equals("directory")
                    || Boolean.parseBoolean(reply.header("x-ms-meta-hdi_isfolder"))) {
                throw new FileNotFoundException(subject + " is a directory, in which no file was found");
            }
            if (reply.status() != 200) {
                throw failure(subject, reply, used);
            }
            try {
                return parser.apply(reply);
            } catch (IllegalArgumentException e) {
                throw new IOException(
                        "the answer for " + subject + " is malformed (" + e.getMessage()
                                + "): check HTTPS_PROXY, and that no key has a control character",
                        e);
            }
        }

        private CloudHttp.Reply send(String method, FileLink link, String subject) throws IOException {
            try {
                return http.send(method, link.url(), link.headers(), Optional.empty());
            } catch (IOException e) {
                throw new IOException(subject + ": " + e.getMessage(), e);
            }
        }

        private IOException failure(String subject, CloudHttp.Reply reply, BucketLogin used) {
            Matcher inBody = CODE.matcher(reply.text());
            String code = inBody.find() ? inBody.group(1) : reply.header("x-ms-error-code");
            String answer = " (" + (reply.status() + " " + code).strip() + ")";
            String usual = used.isAnonymous()
                    ? "no credentials were found. " + howToLogIn
                    : "check that the credentials are valid, and have " + api.rights();
            String remedy = problem().isEmpty() ? usual : problem();
            // Azure hides a private container from anonymous callers.
            if (reply.status() == 404 && !(used.isAnonymous() && code.equals("ResourceNotFound"))) {
                return new FileNotFoundException("there is no " + subject + answer);
            }
            return Set.of(401, 403, 404, 409).contains(reply.status())
                    ? new Refused(subject + " is refused" + answer + ": " + remedy)
                    : new IOException(subject + " cannot be read" + answer + ": check its name");
        }
    }
}
