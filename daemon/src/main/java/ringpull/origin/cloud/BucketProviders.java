package ringpull.origin.cloud;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import ringpull.core.blob.Reference;
import ringpull.origin.azure.AzureStorage;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.TokenServers;
import ringpull.origin.google.GoogleStorage;
import ringpull.origin.s3.S3Session;

/** Opens sessions. This is the only class that knows all providers. */
public final class BucketProviders {
    private BucketProviders() {}

    /** Uses the credentials of this process. */
    public static BucketSession ofHost(
            Reference.Bucket.Provider provider, Map<String, String> variables, boolean requesterPays)
            throws IOException {
        return switch (provider) {
            case S3 -> new S3Session(variables, requesterPays);
            case GOOGLE -> GoogleStorage.ofHost(variables);
            case AZURE -> AzureStorage.ofHost(variables);
        };
    }

    /**
     * Uses nothing but the Pod's credentials.
     *
     * @param variables only their proxies and CAs are used
     */
    public static BucketSession ofPod(
            Reference.Bucket.Provider provider,
            Map<String, String> variables,
            S3Session.Account attributes,
            TokenServers servers,
            Supplier<PodCredentials> pod)
            throws IOException {
        pod.get()
                .requireUsableSecret(
                        switch (provider) {
                            case S3 -> List.of("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY");
                            case GOOGLE -> List.of();
                            case AZURE -> List.of("AZURE_STORAGE_SAS_TOKEN");
                        });
        return switch (provider) {
            case S3 -> new S3Session(variables, attributes, servers, pod);
            case GOOGLE -> GoogleStorage.ofPod(variables, servers, pod);
            case AZURE -> AzureStorage.ofPod(variables, servers, pod);
        };
    }
}
