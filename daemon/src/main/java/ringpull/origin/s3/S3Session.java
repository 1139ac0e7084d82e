package ringpull.origin.s3;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.core.blob.Reference;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.bucket.BucketStore;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.TokenServers;
import ringpull.origin.http.HttpEnvironment;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;

/** The settings, credentials and connections that the {@code s3://} names of one command share. Thread-safe. */
public final class S3Session implements BucketSession {
    private static final int REREADS_MAX = 50;
    private static final long REREAD_MILLIS = 100;

    private final AwsProfiles files = new AwsProfiles();
    private final ProfileFile profiles;
    private final Optional<String> payer;
    private final HttpEnvironment httpEnvironment;
    private final AwsHttp http;

    private final Optional<Account> account;
    private final Optional<AwsPodLogin> pod;
    private volatile AwsLogin login;

    /** Other threads may still use these. Guarded by the monitor. */
    private final List<AwsLogin> replaced = new ArrayList<>();

    /** The attributes of a volume. */
    public record Account(Optional<String> region, Optional<URI> endpoint) {}

    /** A session that never looks for this host's keys, profiles or role. */
    public S3Session(
            Map<String, String> variables, Account tenant, TokenServers servers, Supplier<PodCredentials> credentials) {
        AwsHttpService.install();
        profiles = ProfileFile.aggregator().build();
        payer = Optional.empty();
        httpEnvironment = AwsHttp.environment(variables);
        account = Optional.of(new Account(
                tenant.region.or(() -> Optional.of(servers.awsRegion())
                        .filter(region -> !region.isEmpty() && tenant.endpoint.isEmpty())),
                tenant.endpoint));
        http = new AwsHttp(httpEnvironment);
        pod = Optional.of(new AwsPodLogin(servers, credentials, http));
        login = new AwsLogin(pod.get().provider(), "");
    }

    /**
     * @param variables the environment, for proxies and CAs
     * @param requesterPays whether the user agrees to pay for the requests
     * @throws IllegalArgumentException if the proxy cannot be used
     */
    public S3Session(Map<String, String> variables, boolean requesterPays) throws IOException {
        AwsHttpService.install();
        profiles = files.read();
        payer = requesterPays ? Optional.of("requester") : Optional.empty();
        httpEnvironment = AwsHttp.environment(variables);
        account = Optional.empty();
        pod = Optional.empty();
        login = AwsLogin.find(files, profiles);
        http = new AwsHttp(httpEnvironment);
    }

    @Override
    public BucketStore open(Reference.Bucket name) throws IOException {
        try {
            return new S3Objects(this, name);
        } catch (SdkException e) {
            throw S3Errors.failed(name.text(), e, this);
        }
    }

    Optional<AwsPodLogin> pod() {
        return pod;
    }

    /** Replaces the credentials that are in use now. */
    BucketStore.Renewal renewal() throws IOException {
        AwsLogin used = login;
        return pod.isPresent() ? pod.get().renewal() : () -> renew(used);
    }

    ProfileFile profiles() {
        return profiles;
    }

    Optional<Account> account() {
        return account;
    }

    Optional<String> payer() {
        return payer;
    }

    SdkHttpClient http() {
        return http;
    }

    HttpEnvironment httpEnvironment() {
        return httpEnvironment;
    }

    AwsLogin login() {
        return login;
    }

    /** Follows {@link #renew}. */
    AwsCredentialsProvider credentials() {
        return () -> login.provider().resolveCredentials();
    }

    /**
     * Refreshes the credentials, unless that was done since these were used. A role's credentials are renewed, and the profile is read
     * again, because another program may keep its keys fresh.
     */
    private synchronized void renew(AwsLogin refused) throws IOException {
        boolean hadCredentials = !refused.isAnonymous() || !replaced.isEmpty();
        if (login.equals(refused) && (hadCredentials || !refused.problem().isEmpty())) {
            login = AwsLogin.find(files, readAgain());
            replaced.add(refused);
        }
    }

    /** Waits briefly if the profile has lost its key, because a program that rewrites the file in place first empties it. */
    private ProfileFile readAgain() throws IOException {
        ProfileFile next = files.read();
        for (int i = 0; i < REREADS_MAX && hasKey(profiles) && !hasKey(next); i++) {
            try {
                Thread.sleep(REREAD_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while waiting for a key in " + files);
            }
            next = files.read();
        }
        return next;
    }

    private static boolean hasKey(ProfileFile file) {
        return file.profile(AwsProfiles.name())
                .flatMap(profile -> profile.property("aws_secret_access_key"))
                .isPresent();
    }

    @Override
    public synchronized void close() {
        replaced.forEach(AwsLogin::close);
        login.close();
        http.close();
    }
}
