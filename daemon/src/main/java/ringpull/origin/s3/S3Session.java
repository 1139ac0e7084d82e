package ringpull.origin.s3;

import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Reference;
import ringpull.origin.bucket.BucketObject;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.http.HttpEnvironment;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;

/** The settings, credentials and connections that the {@code s3://} names of one command share. Thread-safe. */
public final class S3Session implements BucketSession {
    private final AwsProfiles files = new AwsProfiles();
    private final ProfileFile profiles;
    private final Optional<String> payer;
    private final HttpEnvironment httpEnvironment;
    private final AwsHttp http;

    private final Optional<Account> account;
    private volatile AwsLogin login;

    /** Other threads may still use these. Guarded by the monitor. */
    private final List<AwsLogin> replaced = new ArrayList<>();

    /** A tenant's settings. Without a key, access is anonymous. */
    public record Account(
            String keyId, String secretKey, String token, Optional<String> region, Optional<URI> endpoint) {
        private AwsCredentialsProvider credentials() {
            if (keyId.isEmpty() != secretKey.isEmpty()) {
                throw new IllegalArgumentException("the Secret needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
            }
            return keyId.isEmpty()
                    ? AnonymousCredentialsProvider.create()
                    : StaticCredentialsProvider.create(
                            token.isEmpty()
                                    ? AwsBasicCredentials.create(keyId, secretKey)
                                    : AwsSessionCredentials.create(keyId, secretKey, token));
        }

        @Override
        public String toString() {
            return "Account[…]";
        }
    }

    /** A session that never looks for this host's keys, profiles or role. */
    public S3Session(Map<String, String> variables, Account tenant) {
        AwsHttpService.install();
        profiles = ProfileFile.aggregator().build();
        payer = Optional.empty();
        httpEnvironment = AwsHttp.environment(variables);
        account = Optional.of(tenant);
        login = new AwsLogin(tenant.credentials(), "");
        http = new AwsHttp(httpEnvironment);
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
        login = AwsLogin.find(files, profiles);
        http = new AwsHttp(httpEnvironment);
    }

    @Override
    public List<BucketObject> list(Reference.Bucket name) throws IOException, InterruptedException {
        return S3Objects.list(name, this);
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
    synchronized void renew(AwsLogin refused) throws IOException {
        if (account.isEmpty() && login.equals(refused)) {
            login = AwsLogin.find(files, files.read());
            replaced.add(refused);
        }
    }

    @Override
    public synchronized void close() {
        replaced.forEach(AwsLogin::close);
        login.close();
        http.close();
    }
}
