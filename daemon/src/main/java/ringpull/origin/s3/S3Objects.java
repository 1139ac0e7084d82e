package ringpull.origin.s3;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.apache.hc.client5.http.utils.DateUtils;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.origin.bucket.BucketStore;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.StatedDigest;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.ChecksumType;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/** Lists and describes the objects of one bucket. */
final class S3Objects implements BucketStore {
    /** Not all stores list which objects have a SHA-256. From this size on, a request to find out costs little in comparison. */
    private static final long LARGE_BYTES = 8 << 20;

    private final S3Session session;
    private final S3Bucket store;
    private final Reference.Bucket name;
    private final @Nullable String payer;

    S3Objects(S3Session session, Reference.Bucket name) {
        this.session = session;
        this.name = name;
        this.payer = session.payer().orElse(null);
        this.store = new S3Bucket(session, name.bucket());
    }

    private <T> T send(String key, Function<S3Client, T> request) throws IOException, InterruptedException {
        try {
            return store.send(request);
        } catch (SdkException e) {
            throw S3Errors.failed(name.withKey(key).text(), e, session);
        } catch (UncheckedIOException e) {
            throw Objects.requireNonNull(e.getCause()); // of a Pod's credentials
        }
    }

    private static RemoteFile.Version version(
            @Nullable Long sizeBytes, @Nullable String etag, @Nullable Instant modified) {
        String tag = Entry.quoted(Objects.toString(etag, ""));
        return new RemoteFile.Version(
                Objects.requireNonNullElse(sizeBytes, 0L),
                tag.isEmpty() && modified != null ? DateUtils.formatStandardDate(modified) : tag);
    }

    @Override
    public Entry head(String key) throws IOException, InterruptedException {
        HeadObjectResponse head = send(key, client -> {
            try {
                return client.headObject(request -> request.bucket(name.bucket())
                        .key(key)
                        .checksumMode(ChecksumMode.ENABLED)
                        .requestPayer(payer));
            } catch (S3Exception e) {
                // The response to HEAD has no body that names the error.
                client.getObject(request -> request.bucket(name.bucket())
                                .key(key)
                                .range("bytes=0-0")
                                .requestPayer(payer))
                        .abort();
                throw e;
            }
        });
        Optional<Digest> digest = head.checksumType() == ChecksumType.COMPOSITE
                ? Optional.empty()
                : Optional.ofNullable(head.checksumSHA256()).flatMap(StatedDigest::ofS3);
        return new Entry(key, version(head.contentLength(), head.eTag(), head.lastModified()), digest, false, false);
    }

    @Override
    public Page page(String prefix, String token) throws IOException, InterruptedException {
        // XML cannot carry every character of a key.
        ListObjectsV2Response page = send(
                prefix,
                client -> client.listObjectsV2(request -> request.bucket(name.bucket())
                        .prefix(prefix)
                        .encodingType(EncodingType.URL)
                        .continuationToken(token.isEmpty() ? null : token)
                        .requestPayer(payer)));
        return new Page(
                page.contents().stream().map(S3Objects::listed).toList(),
                Objects.requireNonNullElse(page.nextContinuationToken(), ""),
                Objects.requireNonNullElse(page.isTruncated(), false));
    }

    private static Entry listed(S3Object object) {
        RemoteFile.Version version = version(object.size(), object.eTag(), object.lastModified());
        boolean mayHaveDigest = object.checksumAlgorithm().isEmpty()
                ? version.sizeBytes() >= LARGE_BYTES
                : object.checksumAlgorithm().contains(ChecksumAlgorithm.SHA256)
                        && object.checksumType() != ChecksumType.COMPOSITE;
        return new Entry(object.key(), version, Optional.empty(), mayHaveDigest, false);
    }

    /** It is valid for 12 hours, or until the credentials expire. */
    @Override
    public Link link(String key) throws IOException {
        try {
            Renewal renewal = session.renewal();
            return new Link(
                    new FileLink(
                            store.url(key),
                            "",
                            session.pod().filter(AwsPodLogin::hasIdentity).isPresent()),
                    renewal);
        } catch (SdkException | UncheckedIOException e) {
            throw new IOException("the credentials cannot be renewed: " + S3Errors.describe(e), e);
        }
    }

    @Override
    public String problem() {
        return session.pod()
                .map(AwsPodLogin::problem)
                .orElseGet(() -> session.login().problem());
    }
}
