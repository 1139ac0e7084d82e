package ringpull.api.pod;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.regex.Pattern;
import ringpull.core.blob.Reference;
import ringpull.core.text.SafeText;
import ringpull.v1.PublishRights;

/** The names that a namespace may use. They are compared as text, so only their plain spelling is accepted. */
record Rights(String namespace, PublishRights granted) {
    private static final String VERSION = "(?:@(?:sha256:)?[0-9a-f]{1,64})?";
    private static final Pattern PUBLISHED = Pattern.compile("(?!.*\\.\\.)[\\w.:/-]{1,200}" + VERSION);
    private static final Pattern MODEL = Pattern.compile("(?!.*\\.\\.)[\\w.-]{1,96}/[\\w.-]{1,96}" + VERSION);
    private static final int SHOWN_CHARS_MAX = 300;

    /** @param form of what follows the scheme */
    private static boolean isPlain(String text, Class<? extends Reference> kind, Pattern form) {
        Reference name = Reference.parse(text);
        return kind.isInstance(name)
                && !name.isWebAddress()
                && name.text().equals(text)
                && form.matcher(name.withoutScheme()).matches();
    }

    private static boolean matches(List<String> patterns, String text) {
        return patterns.stream()
                .anyMatch(pattern -> pattern.endsWith("*") ? text.startsWith(prefix(pattern)) : text.equals(pattern));
    }

    private static String prefix(String pattern) {
        return pattern.replace("*", "");
    }

    /** Every name of the namespace begins with one of these. */
    List<String> prefixes() {
        return granted.getNamesList().stream().map(Rights::prefix).toList();
    }

    /** Whether the text is one of the namespace's names, or a version of one. */
    boolean owns(String text) {
        return isPlain(text, Reference.Published.class, PUBLISHED)
                && matches(granted.getNamesList(), text.replaceFirst("@.*", ""));
    }

    boolean ownsAllBelow(String prefix) {
        return granted.getNamesList().stream()
                .anyMatch(pattern -> pattern.endsWith("*") && prefix.startsWith(prefix(pattern)));
    }

    void checkOwn(String text) {
        if (!owns(text)) {
            throw denied("Pods in the namespace " + namespace + " may not publish, list or remove " + shown(text)
                    + ": use a name that csi.publish in Ringpull's Helm values allows ("
                    + shown(granted.getNamesCount() == 0 ? "none" : String.join(", ", granted.getNamesList())) + ")");
        }
    }

    /** Checks the source of {@code ringpull tag}. */
    void checkSource(String text) {
        if (!isPlain(text, Reference.Published.class, PUBLISHED)) {
            throw denied("in a Pod, the source must be ring://NAME[@VERSION], and not " + shown(text));
        }
        checkReadable(text);
    }

    /** The node may serve a model from a published name, so a model needs an entry too. */
    void checkBase(String text) {
        if (!isPlain(text, Reference.Published.class, PUBLISHED) && !isPlain(text, Reference.Model.class, MODEL)) {
            throw denied("in a Pod, --base must be ring://NAME[@VERSION] or hf://org/model, and not " + shown(text));
        }
        checkReadable(text);
    }

    private void checkReadable(String text) {
        if (!owns(text) && !matches(granted.getReadableList(), text)) {
            throw denied("Pods in the namespace " + namespace + " may not read " + shown(text)
                    + ": an operator must add it to csi.allow in Ringpull's Helm values");
        }
    }

    void checkCopies(int copies) {
        if (copies > granted.getCopiesMax()) {
            throw denied("the namespace " + namespace + " may ask for " + granted.getCopiesMax()
                    + " copies at most: lower --copies, or " + raise("copies"));
        }
    }

    /** A version without a pin would count toward no limit. */
    void checkKeep(int keep) {
        if (keep < 1 || keep > granted.getKeepMax()) {
            throw denied("the namespace " + namespace + " may keep from 1 to " + granted.getKeepMax()
                    + " versions of a name: change --keep, or " + raise("keep"));
        }
    }

    /** The advice for a limit that is reached. */
    static String raise(String key) {
        return "have an operator raise " + key + " in csi.publishLimits in Ringpull's Helm values";
    }

    private static String shown(String text) {
        return SafeText.line(SafeText.shorten(text, SHOWN_CHARS_MAX, "…"));
    }

    static StatusRuntimeException denied(String why) {
        return Status.PERMISSION_DENIED.withDescription(why).asRuntimeException();
    }
}
