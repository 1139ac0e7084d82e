package ringpull.origin.s3;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.apache.hc.client5.http.utils.DateUtils;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.BucketObject;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.StatedDigest;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.ChecksumType;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/** The objects that an {@code s3://} URL names: one object or, with a trailing slash, a whole folder. */
final class S3Objects {

    private static final int OBJECTS_MAX = 250_000;
    private static final int PAGES_MAX = 10_000;

    /** Not all stores list which objects have a SHA-256. From this size on, a request to find out costs little in comparison. */
    private static final long LARGE_BYTES = 8 << 20;

    private final S3Session session;
    private final S3Bucket store;
    private final Reference.Bucket name;
    private final String bucket;
    private final String path;

    private S3Objects(S3Session session, Reference.Bucket name) {
        this.session = session;
        this.name = name;
        this.bucket = name.bucket();
        this.path = name.key();
        this.store = new S3Bucket(session, bucket);
    }

    static List<BucketObject> list(Reference.Bucket name, S3Session session) throws IOException, InterruptedException {
        try {
            S3Objects objects = new S3Objects(session, name);
            return name.isFolder() ? List.copyOf(objects.folder()) : List.of(objects.single());
        } catch (SdkException e) {
            throw failed(name.withKey(name.key()).text(), e, session);
        }
    }

    private static IOException failed(String name, SdkException cause, S3Session session) {
        IOException failure = S3Errors.failed(name, cause, session.login());
        return S3Errors.status(cause) >= 400 && S3Errors.status(cause) <= 403
                ? new BucketSession.Refused(failure)
                : failure;
    }

    private static String validator(@Nullable String etag, @Nullable Instant modified) {
        String tag = Objects.toString(etag, "").replaceFirst("^W/", "").replace("\"", "");
        if (!tag.isEmpty()) {
            return '"' + tag + '"';
        }
        return modified == null ? "" : DateUtils.formatStandardDate(modified);
    }

    private File single() throws InterruptedException {
        HeadObjectResponse head = store.first(client -> {
            try {
                return head(client, path);
            } catch (S3Exception e) {
                // The response to HEAD has no body that names the error.
                client.getObject(request -> request.bucket(bucket)
                                .key(path)
                                .range("bytes=0-0")
                                .requestPayer(payer()))
                        .abort();
                throw e;
            }
        });
        RemoteFile.Version version = versionOf(head);
        return new File(path, version.sizeBytes(), version.validator(), false, digest(head));
    }

    private HeadObjectResponse head(S3Client client, String key) {
        return client.headObject(request -> request.bucket(bucket)
                .key(key)
                .checksumMode(ChecksumMode.ENABLED)
                .requestPayer(payer()));
    }

    private @Nullable String payer() {
        return session.payer().orElse(null);
    }

    private static Optional<Digest> digest(HeadObjectResponse head) {
        return Optional.ofNullable(head.checksumSHA256())
                .filter(_ -> head.checksumType() != ChecksumType.COMPOSITE)
                .flatMap(StatedDigest::ofS3);
    }

    /** Returns the complete listing or fails. The SDK's paginator stops silently at a truncated page without a token. */
    private List<File> folder() throws IOException, InterruptedException {
        Map<String, File> files = new LinkedHashMap<>();
        Set<String> tokens = new HashSet<>();
        ListObjectsV2Request.Builder request = listing(path);
        Function<S3Client, ListObjectsV2Response> next = client -> client.listObjectsV2(request.build());
        while (tokens.size() < PAGES_MAX) {
            ListObjectsV2Response page = tokens.isEmpty() ? store.first(next) : store.call(next);
            page.contents().stream()
                    .filter(object ->
                            object.key().startsWith(path) && !object.key().endsWith("/"))
                    .forEach(object -> files.put(object.key(), listed(object)));
            if (files.size() > OBJECTS_MAX) {
                throw new IOException(
                        name(path) + " has more than " + OBJECTS_MAX + " files: pull its subfolders separately");
            }
            String token = Objects.requireNonNullElse(page.nextContinuationToken(), "");
            if (token.isEmpty() && !Objects.requireNonNullElse(page.isTruncated(), false)) {
                if (files.isEmpty()) {
                    throw new FileNotFoundException("there is no file below " + name(path));
                }
                return withoutFolderMarkers(files);
            }
            if (token.isEmpty() || !tokens.add(token)) {
                throw new IOException("the listing of " + name(path) + " is incomplete: the store sent no new"
                        + " continuation token. Name smaller folders or single files");
            }
            request.continuationToken(token);
        }
        throw new IOException("the listing of " + name(path) + " has more than " + PAGES_MAX
                + " pages: pull its subfolders separately");
    }

    /** Some tools mark a folder with an empty object whose key lacks the final slash. */
    private static List<File> withoutFolderMarkers(Map<String, File> files) {
        NavigableSet<String> keys = new TreeSet<>(files.keySet());
        return files.values().stream()
                .filter(file -> file.sizeBytes > 0
                        || !Objects.toString(keys.ceiling(file.key + "/"), "").startsWith(file.key + "/"))
                .toList();
    }

    private ListObjectsV2Request.Builder listing(String prefix) {
        // XML cannot carry every character of a key.
        return ListObjectsV2Request.builder()
                .bucket(bucket)
                .prefix(prefix)
                .encodingType(EncodingType.URL)
                .requestPayer(payer());
    }

    private static RemoteFile.Version versionOf(HeadObjectResponse head) {
        return new RemoteFile.Version(
                Objects.requireNonNullElse(head.contentLength(), 0L), validator(head.eTag(), head.lastModified()));
    }

    private File listed(S3Object object) {
        long sizeBytes = Objects.requireNonNullElse(object.size(), 0L);
        boolean mayHaveDigest = object.checksumAlgorithm().isEmpty()
                ? sizeBytes >= LARGE_BYTES
                : object.checksumAlgorithm().contains(ChecksumAlgorithm.SHA256)
                        && object.checksumType() != ChecksumType.COMPOSITE;
        return new File(
                object.key(),
                sizeBytes,
                validator(object.eTag(), object.lastModified()),
                mayHaveDigest,
                Optional.empty());
    }

    private String name(String key) {
        return name.withKey(key).text();
    }

    private final class File implements BucketObject {
        private final String key;
        private final long sizeBytes;
        private final String validator;
        private final boolean mayHaveDigest;
        private final Optional<Digest> known;

        /** The credentials of the last URL. */
        private AwsLogin used = session.login();

        private File(String key, long sizeBytes, String validator, boolean mayHaveDigest, Optional<Digest> known) {
            this.validator = validator;
            this.key = key;
            this.sizeBytes = sizeBytes;
            this.mayHaveDigest = mayHaveDigest;
            this.known = known;
        }

        @Override
        public String name() {
            return S3Objects.this.name(key);
        }

        @Override
        public String fileName() {
            return key.substring(path.lastIndexOf('/') + 1).replaceFirst("^/+", "");
        }

        @Override
        public long sizeBytes() {
            return sizeBytes;
        }

        @Override
        public String validator() {
            return validator;
        }

        private RemoteFile.Version version() {
            return new RemoteFile.Version(sizeBytes, validator);
        }

        /** Some stores list other ETags than they send, so after a difference this file is listed again. */
        @Override
        public void checkListed(RemoteFile.Version sent) throws IOException, InterruptedException {
            RemoteFile.Version quoted =
                    new RemoteFile.Version(sent.sizeBytes(), S3Objects.validator(sent.validator(), null));
            try {
                if (!sent.equals(version()) && !quoted.equals(version()) && !isStillListed()) {
                    throw new IOException(BucketFiles.changed(name()));
                }
            } catch (SdkException e) {
                throw failed(name(), e, session);
            }
        }

        private boolean isStillListed() throws InterruptedException {
            if (!name.isFolder()) {
                return versionOf(store.call(client -> head(client, key))).equals(version());
            }
            return store.call(client -> client.listObjectsV2(listing(key).build())).contents().stream()
                    .anyMatch(object ->
                            object.key().equals(key) && listed(object).version().equals(version()));
        }

        @Override
        public Optional<Digest> digest() throws IOException, InterruptedException {
            if (!mayHaveDigest) {
                return known;
            }
            try {
                HeadObjectResponse head = store.call(client -> head(client, key));
                checkListed(versionOf(head));
                return S3Objects.digest(head);
            } catch (SdkException e) {
                return Optional.empty(); // the download reports a problem that lasts
            }
        }

        /** It is valid for 12 hours, or until the credentials expire. */
        @Override
        public String url() throws IOException {
            try {
                used = session.login();
                return store.url(key);
            } catch (SdkException e) {
                throw new IOException("the credentials cannot be renewed: " + S3Errors.describe(e), e);
            }
        }

        @Override
        public Optional<String> renewedUrl() {
            try {
                if (!used.isAnonymous() || !used.problem().isEmpty()) {
                    session.renew(used);
                }
                return Optional.of(url());
            } catch (IOException e) {
                return Optional.empty();
            }
        }

        @Override
        public String problem() {
            return session.login().problem();
        }
    }
}
