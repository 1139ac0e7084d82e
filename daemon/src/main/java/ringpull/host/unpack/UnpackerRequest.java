package ringpull.host.unpack;

import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.host.helper.HelperRequest;
import ringpull.host.os.Descriptor;

/** A request to the unpacker, as {@link UnpackerClient} describes it. Requests contain no paths: files are passed as open descriptors. */
sealed interface UnpackerRequest {
    Pattern NAMESPACE_FORM = Pattern.compile("[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*");

    /** The requests that consist of their name, in lower case. */
    enum Word implements UnpackerRequest {
        PROBE,
        AMPLE,
        CLAIM,
        START,
        STATE,
        SYNC,
        DEVICE,
        RESERVED,
        NAMESPACE,
        WRITTEN,
        MISSING,
        UNUSED,
        FREE
    }

    record Diff(Digest diffId) implements UnpackerRequest {}

    record Renewer(Digest daemon) implements UnpackerRequest {}

    record Since(Instant time) implements UnpackerRequest {}

    record Pull(Digest config) implements UnpackerRequest {}

    record Import(String namespace, Digest config) implements UnpackerRequest {}

    record Keep(String namespace, Digest key, Duration lifetime) implements UnpackerRequest {}

    record Release(String namespace, Digest key) implements UnpackerRequest {}

    record Reserve(long bytes) implements UnpackerRequest {}

    record Evict(long bytes) implements UnpackerRequest {}

    record Layer(int index, Descriptor blob) implements UnpackerRequest {}

    record Skipped(int index, Digest layer) implements UnpackerRequest {}

    record ListedMissing(int index) implements UnpackerRequest {}

    record Extraction(int layer) implements UnpackerRequest {}

    record Content(String namespace, Digest manifest, Digest layer, Descriptor blob) implements UnpackerRequest {}

    record Exists(String namespace, Digest snapshot) implements UnpackerRequest {}

    record ListLeases(String namespace) implements UnpackerRequest {}

    record ListedLease(int index) implements UnpackerRequest {}

    /** @throws IllegalArgumentException unless the line is exactly a request, and has a file only if that takes one */
    static UnpackerRequest parse(String line, Optional<Descriptor> file) {
        String[] words = HelperRequest.LINE.matcher(line).matches() ? line.split(" ", -1) : new String[] {""};
        String form = words[0] + " " + (words.length - 1) + (file.isPresent() ? " file" : "");
        return switch (form) {
            case "diff 1" -> new Diff(digest(words[1]));
            case "renewer 1" -> new Renewer(digest(words[1]));
            case "since 1" -> new Since(Instant.ofEpochMilli(Long.parseLong(words[1])));
            case "pull 1" -> new Pull(digest(words[1]));
            case "import 2" -> new Import(namespace(words[1]), digest(words[2]));
            case "keep 3" -> new Keep(namespace(words[1]), digest(words[2]), seconds(words[3]));
            case "release 2" -> new Release(namespace(words[1]), digest(words[2]));
            case "reserve 1" -> new Reserve(Long.parseLong(words[1]));
            case "evict 1" -> new Evict(Long.parseLong(words[1]));
            case "layer 1 file" -> new Layer(Integer.parseInt(words[1]), file.orElseThrow());
            case "skipped 2" -> new Skipped(Integer.parseInt(words[1]), digest(words[2]));
            case "missing 1" -> new ListedMissing(Integer.parseInt(words[1]));
            case "extraction 1" -> new Extraction(Integer.parseInt(words[1]));
            case "content 3 file" ->
                new Content(namespace(words[1]), digest(words[2]), digest(words[3]), file.orElseThrow());
            case "exists 2" -> new Exists(namespace(words[1]), digest(words[2]));
            case "leases 1" -> new ListLeases(namespace(words[1]));
            case "lease 1" -> new ListedLease(Integer.parseInt(words[1]));
            default ->
                Stream.of(Word.values())
                        .filter(word -> form.equals(word.name().toLowerCase(Locale.ROOT) + " 0"))
                        .findAny()
                        .orElseThrow(() -> new IllegalArgumentException("no such request"));
        };
    }

    private static Digest digest(String hex) {
        return Digest.parse("sha256:" + hex);
    }

    private static Duration seconds(String number) {
        return Duration.ofSeconds(Integer.toUnsignedLong(Integer.parseInt(number)));
    }

    private static String namespace(String name) {
        UnpackerConnection.require(NAMESPACE_FORM.matcher(name).matches(), "not a namespace");
        return name;
    }
}
