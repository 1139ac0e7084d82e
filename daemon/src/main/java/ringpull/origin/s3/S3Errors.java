package ringpull.origin.s3;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import ringpull.origin.bucket.BucketSession;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.exception.SdkException;

/** Turns the failures of the SDK into messages that name the cause. */
final class S3Errors {
    private static final int MESSAGE_CHARS_MAX = 400;

    /** How CoreWeave, Alibaba, Tencent, Huawei and Volcengine refuse a bucket's name in the path. */
    private static final Set<String> VIRTUAL_HOSTS_ONLY = Set.of(
            "PathStyleRequestNotAllowed",
            "SecondLevelDomainForbidden",
            "PathStyleDomainForbidden",
            "VirtualHostDomainRequired",
            "InvalidPathAccess");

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

    /** What the service answered, or else the SDK's message. */
    static String describe(RuntimeException e) {
        String text = String.valueOf(e instanceof SdkException sdk ? sdk.rawMessage() : e.getMessage());
        if (e instanceof AwsServiceException refusal) {
            String message = refusal.awsErrorDetails() == null
                    ? null
                    : refusal.awsErrorDetails().errorMessage();
            text = (refusal.statusCode() + " " + code(e)).strip()
                    + (message == null || message.equals(code(e)) ? "" : ": " + message);
        }
        text = text.replaceFirst("^Unable to execute HTTP request: ", "").replaceFirst("\\.$", "");
        return text.length() > MESSAGE_CHARS_MAX ? text.substring(0, MESSAGE_CHARS_MAX) + "…" : text;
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
        if (status(e) == 0) {
            return new IOException(
                    name + ": " + describe(e) + ". Check " + endpoint
                            + (isOfPod
                                    ? ", and env and ca in Ringpull's Helm values"
                                    : ", HTTPS_PROXY, and the network"),
                    e);
        }
        String message = name + " is refused (" + describe(e) + "): " + remedy(e, session.login(), isOfPod);
        return isRefusal(e) ? new BucketSession.Refused(message) : new IOException(message, e);
    }

    private static String remedy(SdkException e, AwsLogin login, boolean isOfPod) {
        if (needsVirtualHost(e)) {
            return "the store needs the bucket in the host name. Set addressing_style = virtual under s3 in the"
                    + " profile";
        }
        if (status(e) == 429 || status(e) >= 500) {
            return "try again later";
        }
        if (!isRefusal(e)) {
            return isOfPod ? "check the attributes region and endpoint" : "check AWS_REGION and AWS_ENDPOINT_URL";
        }
        if (!login.problem().isEmpty()) {
            return login.problem();
        }
        if (login.isAnonymous()) {
            return isOfPod
                    ? "the volume has no credentials. Set its attribute identity, or name a Secret with"
                            + " AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in its nodePublishSecretRef"
                    : "no credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; sudo"
                            + " drops them without -E";
        }
        return switch (code(e)) {
            case "RequestTimeTooSkewed" -> "set this node's clock";
            case "ExpiredToken" -> "renew the credentials";
            case "InvalidObjectState" -> "restore the object from its archive first";
            case String _ when isOfPod -> "check that the credentials allow s3:ListBucket and s3:GetObject";
            case "AccessDenied" ->
                "check the credentials and their permissions. If the requester pays for this bucket, use a"
                        + " command with --request-payer requester";
            default -> "check the credentials, their permissions, and AWS_REGION";
        };
    }
}
