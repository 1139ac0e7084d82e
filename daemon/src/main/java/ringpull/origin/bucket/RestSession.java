package ringpull.origin.bucket;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import ringpull.core.blob.Reference;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.StoreError;
import ringpull.origin.url.StoredForm;

/** The buckets of a provider whose requests need only a token or a ready signature. Thread-safe. */
public final class RestSession implements BucketSession {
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
            FileLink link = used.link(url);
            CloudHttp.Reply reply = send(method, link, Map.of(), subject);
            if (reply.status() == 401 && !used.bearer().isEmpty()) {
                logins.refused(used);
                link = login().link(url);
                reply = send(method, link, Map.of(), subject);
            }
            // Credentials of another account are refused even for a public bucket.
            if ((reply.status() == 401 || reply.status() == 403) && !used.isAnonymous()) {
                CloudHttp.Reply without = send(method, BucketLogin.ANONYMOUS.link(url), Map.of(), subject);
                isPublic = without.status() == 200;
                reply = isPublic ? without : reply;
            }
            if (StoredForm.isDirectory(reply::header)) {
                throw new FileNotFoundException(subject + " is a directory, in which no file was found");
            }
            if (reply.status() != 200) {
                throw failure(subject, error(method, link, reply, subject), used);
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

        private CloudHttp.Reply send(String method, FileLink link, Map<String, String> more, String subject)
                throws IOException {
            Map<String, String> headers = new HashMap<>(link.headers());
            headers.putAll(more);
            try {
                return http.send(method, link.url(), headers, Optional.empty());
            } catch (IOException e) {
                throw new IOException(subject + ": " + e.getMessage(), e);
            }
        }

        /** The response to HEAD has no body, so the reason for its refusal takes another request. */
        private StoreError error(String method, FileLink link, CloudHttp.Reply reply, String subject)
                throws IOException {
            CloudHttp.Reply explained = reply;
            try {
                if (method.equals("HEAD") && reply.status() != 404) {
                    explained = send("GET", link, Map.of("Range", "bytes=0-0"), subject);
                }
            } catch (IOException e) {
                if (Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                // The refusal stands without its reason.
            }
            String body = explained.status() == reply.status() ? explained.text() : "";
            return StoreError.parse(
                    reply.status(),
                    reply.header("x-ms-error-code"),
                    StoreError.withoutSecrets(body, HttpUrl.parse(link.url()).query(), link.headers()));
        }

        private IOException failure(String subject, StoreError error, BucketLogin used) {
            // Azure hides a private container from anonymous callers.
            if (error.status() == 404 && !(used.isAnonymous() && error.code().equals("ResourceNotFound"))) {
                return new FileNotFoundException("there is no " + subject + error.with(""));
            }
            if (error.status() < 400 || error.status() == 408) {
                return new IOException(subject + " cannot be read" + error.with(""));
            }
            return new Refused(subject + " is refused" + error.with(remedy(error, used)), error.describe());
        }

        private String remedy(StoreError error, BucketLogin used) {
            boolean mayNeedLogin = Set.of(401, 403, 404).contains(error.status())
                    || error.code().equals("PublicAccessNotPermitted");
            if (mayNeedLogin && !problem().isEmpty()) {
                return problem();
            }
            return mayNeedLogin && used.isAnonymous()
                    ? "no credentials were found. " + howToLogIn
                    : error.remedy("check that the credentials have " + api.rights());
        }
    }
}
