package ringpull.origin.s3;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.url.StoreError;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.exception.SdkException;

/** Turns the failures of the SDK into messages that name the cause. */
final class S3Errors {
    /** How CoreWeave, Alibaba, Tencent, Huawei and Volcengine refuse a bucket's name in the path. */
    private static final Set<String> VIRTUAL_HOSTS_ONLY = Set.of(
            "PathStyleRequestNotAllowed",
            "SecondLevelDomainForbidden",
            "PathStyleDomainForbidden",
            "VirtualHostDomainRequired",
            "InvalidPathAccess");

    private static final Set<String> WRONG_REGION =
            Set.of("AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegionName");

    private S3Errors() {}

    /** 0 if the store did not answer. */
    static int status(SdkException e) {
        return e instanceof AwsServiceException refusal ? refusal.statusCode() : 0;
    }

    /** The store's name for the error; may be empty. */
    static String code(RuntimeException e) {
        return e instanceof AwsServiceException refusal && refusal.awsErrorDetails() != null
                ? Objects.requireNonNullElse(refusal.awsErrorDetails().errorCode(), "")
                : "";
    }

    static boolean needsVirtualHost(SdkException e) {
        return VIRTUAL_HOSTS_ONLY.contains(code(e));
    }

    private static StoreError error(AwsServiceException e) {
        String message =
                e.awsErrorDetails() == null ? null : e.awsErrorDetails().errorMessage();
        return new StoreError(e.statusCode(), code(e), Objects.requireNonNullElse(message, ""));
    }

    /** What the service answered, or else the SDK's message. */
    static String describe(RuntimeException e) {
        if (e instanceof AwsServiceException refusal) {
            return error(refusal).describe();
        }
        String text = String.valueOf(e instanceof SdkException sdk ? sdk.rawMessage() : e.getMessage());
        return StoreError.quote(
                text.replaceFirst("^Unable to execute HTTP request: ", "").replaceFirst("\\.$", ""));
    }

    static boolean isRefusal(SdkException e) {
        return status(e) >= 400 && status(e) <= 403;
    }

    /** @param name of the object or folder */
    static IOException failed(String name, SdkException e, S3Session session) {
        boolean isOfPod = session.pod().isPresent();
        String endpoint = isOfPod ? "the attribute endpoint" : "AWS_ENDPOINT_URL";
        if (code(e).equals("NoSuchBucket")) {
            return new FileNotFoundException(
                    "the bucket of " + name + " does not exist: check its name, and " + endpoint);
        }
        if (status(e) == 404) {
            return new FileNotFoundException("there is no " + name);
        }
        if (!(e instanceof AwsServiceException answer) || status(e) == 0) {
            return new IOException(
                    name + ": " + describe(e) + ". Check " + endpoint
                            + (isOfPod
                                    ? ", and env and ca in Ringpull's Helm values"
                                    : ", HTTPS_PROXY, and the network"),
                    e);
        }
        StoreError error = error(answer);
        String message = name + " is refused" + error.with(remedy(error, session.login(), isOfPod));
        return error.status() >= 400 && !isTemporary(error)
                ? new BucketSession.Refused(message, error.describe())
                : new IOException(message, e);
    }

    /** The SDK corrects its clock after a complaint about it. */
    static boolean mayPass(AwsServiceException e) {
        return isTemporary(error(e)) || e.isClockSkewException();
    }

    private static boolean isTemporary(StoreError error) {
        return error.status() == 408
                || error.status() == 429
                || error.status() >= 500
                || error.code().equals("RequestTimeout");
    }

    private static String remedy(StoreError error, AwsLogin login, boolean isOfPod) {
        if (VIRTUAL_HOSTS_ONLY.contains(error.code())) {
            return "the store needs the bucket in the host name. Set addressing_style = virtual under s3 in the"
                    + " profile";
        }
        if (isTemporary(error)) {
            return "try again later";
        }
        if (error.status() < 400
                || WRONG_REGION.contains(error.code())
                || (error.status() > 403 && error.code().isEmpty())) {
            return isOfPod ? "check the attributes region and endpoint" : "check AWS_REGION and AWS_ENDPOINT_URL";
        }
        if (error.status() > 403) {
            return "";
        }
        if (!login.problem().isEmpty()) {
            return login.problem();
        }
        if (login.isAnonymous() && !error.code().equals("InvalidObjectState")) {
            return isOfPod
                    ? "the volume has no credentials. Set its attribute identity, or name a Secret with"
                            + " AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in its nodePublishSecretRef"
                    : "no credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; sudo"
                            + " drops them without -E";
        }
        return error.remedy(
                isOfPod
                        ? "check that the credentials allow s3:ListBucket and s3:GetObject"
                        : "check the credentials and their permissions. If the requester pays for this bucket, use a"
                                + " command with --request-payer requester");
    }
}
