package ringpull.volume.csi;

import io.grpc.Status;
import io.grpc.StatusException;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Reference;

/** The sources that no origin guards, or that make the node connect somewhere, which the operator lets each namespace name. */
public final class AllowList {
    private static final Pattern ENTRY = Pattern.compile("(?:\\*|[a-z0-9-]{1,63})=(?:[^*]+\\*?|\\*)");

    /** With these, a server could resolve a path to one outside the allowed prefix. */
    private static final Pattern LEAVES_PREFIX = Pattern.compile("(?i)(?:/|%2f|%5c)(?:\\.|%2e){2}|%25|\\\\");

    private final List<Entry> entries;

    private record Entry(String namespace, String pattern) {
        boolean allows(String podNamespace, String text) {
            if (!namespace.equals("*") && !namespace.equals(podNamespace)) {
                return false;
            }
            if (!pattern.endsWith("*")) {
                return text.equals(pattern);
            }
            String prefix = pattern.substring(0, pattern.length() - 1);
            // A prefix that ends in a host or a bucket names the whole of it, and not others that begin the same.
            boolean endsInHost = verbatim(prefix).filter(Reference::isServer).isPresent();
            boolean mayHaveQuery =
                    verbatim(text).filter(Reference::isWebAddress).isPresent();
            return text.startsWith(prefix)
                    && (!endsInHost || text.length() == prefix.length() || text.charAt(prefix.length()) == '/')
                    && !LEAVES_PREFIX
                            .matcher(mayHaveQuery ? text.replaceFirst("\\?.*", "") : text)
                            .find();
        }
    }

    /** Entries are compared letter by letter, so a scheme counts only in its usual spelling. */
    private static Optional<Reference> verbatim(String text) {
        return Optional.of(Reference.parse(text)).filter(name -> name.text().equals(text));
    }

    private AllowList(List<Entry> entries) {
        this.entries = entries;
    }

    /** @throws IllegalArgumentException unless each has the form {@code NAMESPACE=PATTERN} */
    public static AllowList parse(List<String> texts) {
        List<Entry> entries = new ArrayList<>();
        for (String text : texts) {
            if (!ENTRY.matcher(text).matches()) {
                throw new IllegalArgumentException(
                        "--allow takes NAMESPACE=PATTERN, with * only at the pattern's end, not " + text);
            }
            String[] parts = text.split("=", 2);
            entries.add(new Entry(parts[0], parts[1]));
            String name = parts[1].replace("*", "");
            if (Reference.parse(name) instanceof Reference.Bucket objects
                    && objects.provider() == Reference.Bucket.Provider.AZURE) {
                // Sources are compared as URLs. This fails for a name that lacks its account.
                entries.add(
                        new Entry(parts[0], objects.withKey(objects.key()).text() + parts[1].substring(name.length())));
            }
        }
        return new AllowList(entries);
    }

    /** The patterns that apply to a namespace. */
    Stream<String> patterns(String namespace) {
        return entries.stream()
                .filter(entry -> entry.namespace.equals("*") || entry.namespace.equals(namespace))
                .map(Entry::pattern);
    }

    boolean allows(String namespace, String text) {
        return entries.stream().anyMatch(entry -> entry.allows(namespace, text));
    }

    /**
     * Whether a model may be mounted if the node serves it from a published name. That needs an entry for the source itself, or the entry
     * that {@code ring://NAME} would need, with the same version.
     */
    boolean allowsAsPublished(String namespace, String source) {
        if (!(Reference.parseName(source) instanceof Reference.Model model)) {
            return false;
        }
        try {
            MatchResult name = model.parts();
            String revision = Objects.requireNonNullElse(name.group("revision"), "main");
            String published = Reference.Published.of(name.group("repository")).text();
            return allows(namespace, source)
                    || allows(namespace, revision.equals("main") ? published : published + "@" + revision);
        } catch (IllegalArgumentException e) {
            return false; // the daemon reports the malformed name
        }
    }

    /** Whether the operator has named this very server, and not all servers. */
    boolean namesServer(String namespace, URI endpoint) {
        return entries.stream()
                .anyMatch(entry -> entry.allows(namespace, endpoint.toString())
                        && entry.pattern.contains("://" + endpoint.getRawAuthority()));
    }

    /** @param text a source or an S3 endpoint */
    public void check(String namespace, String text) throws StatusException {
        if (!allows(namespace, text)) {
            throw Status.PERMISSION_DENIED
                    .withDescription("Pods in the namespace " + namespace + " may not name " + text
                            + " in a volume: an operator must add it to csi.allow in Ringpull's Helm values")
                    .asException();
        }
    }
}
