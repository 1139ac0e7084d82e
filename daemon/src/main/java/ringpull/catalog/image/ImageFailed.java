package ringpull.catalog.image;

import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.fetch.Fetch;

/** An image cannot be described or pulled. Carries a reason word, and a message with advice. */
public final class ImageFailed extends Exception {
    static final String STORE_FULL_ADVICE = ". Raise [store] quota in the configuration, or free disk";

    private final String reason;

    ImageFailed(String reason, String message) {
        super(message);
        this.reason = reason;
    }

    /** Builds the message from the subject, the cause, and the advice for this reason, if any. */
    static ImageFailed of(String what, String reason, String detail) {
        return new ImageFailed(reason, what + ": " + (detail.isEmpty() ? reason : detail) + advice(reason));
    }

    /** Describes a blob for a message. An internal repository is left out. */
    static String blob(String role, Digest digest, Repository repository) {
        return "the " + role + " " + digest + (InternalNames.isInternal(repository) ? "" : " of " + repository);
    }

    /** The message for a file of a model, with advice that applies to a hub. */
    String aboutHub() {
        String message = String.valueOf(getMessage());
        String advice = advice(reason);
        String cause = message.endsWith(advice) ? message.substring(0, message.length() - advice.length()) : message;
        return InternalNames.aboutHub(cause)
                + switch (reason) {
                    case "denied" -> ". The hub requires a token: use a loader with this node as HF_ENDPOINT";
                    case "forbidden", "unreachable" -> ". Check [hub] endpoints, and the network to them";
                    default -> advice;
                };
    }

    /** As {@link Fetch#failureReason} and {@link Tags} name them, and {@code malformed}, {@code no_platform}. */
    public String reason() {
        return reason;
    }

    /** Whether the sources answered that the content does not exist. */
    public boolean notFound() {
        return reason.equals("not_found") || reason.equals("not_held") || reason.equals("no_platform");
    }

    private static String advice(String reason) {
        return switch (reason) {
            case "denied" ->
                ". Give its credentials under [[registry]] in the configuration; every client of the ring can then"
                        + " read its images";
            case "forbidden" -> ". If you trust this registry, name it under [[registry]] in the configuration";
            case "unreachable" -> ". Check the registry's endpoints in the configuration, and the network to them";
            case "busy" -> ". Try again later";
            case "store_full" -> STORE_FULL_ADVICE;
            case "stalled" -> ". The daemon continues the download in the background; see ringpull trace";
            default -> "";
        };
    }
}
