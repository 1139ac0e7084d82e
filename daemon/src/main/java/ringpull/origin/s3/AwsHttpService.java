package ringpull.origin.s3;

import software.amazon.awssdk.core.SdkSystemSetting;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpService;
import software.amazon.awssdk.utils.AttributeMap;

/** Provides {@link AwsHttp} to the clients that the SDK creates itself, such as the one that assumes a role. */
public final class AwsHttpService implements SdkHttpService {
    /** Makes the settings that the SDK takes only for the whole process. */
    static void install() {
        // Private endpoints do not serve s3.amazonaws.com, which is the SDK's default for us-east-1.
        SdkSystemSetting regional = SdkSystemSetting.AWS_S3_US_EAST_1_REGIONAL_ENDPOINT;
        if (regional.getStringValue().isEmpty()) {
            System.setProperty(regional.property(), "regional");
        }
        System.setProperty(SdkSystemSetting.SYNC_HTTP_SERVICE_IMPL.property(), AwsHttpService.class.getName());
    }

    @Override
    public Builder createHttpClientBuilder() {
        return new Builder();
    }

    /** Ignores the service's defaults. */
    public static final class Builder implements SdkHttpClient.Builder<Builder> {
        @Override
        public SdkHttpClient buildWithDefaults(AttributeMap defaults) {
            return new AwsHttp(AwsHttp.environment(System.getenv()));
        }
    }
}
