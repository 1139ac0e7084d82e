package ringpull.core.delta;

import java.io.IOException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;

/**
 * Finds the tensors of a safetensors file in the files of a base, by name. Those files are offered one at a time, so the memory use does
 * not depend on their number. Of equally good tensors, the first one counts. Used by one thread.
 */
public final class TensorPairs {
    private final Map<String, ByteRange> tensors;
    private final Map<String, Pair> pairs = new HashMap<>();
    private int offered;

    /** The better one first. */
    enum Fit {
        SAME,
        /** One of the names has a prefix such as {@code bert.}, which transformers adds when a model gets a head. */
        PREFIXED,
        /** The length differs, as after tokens were added to an embedding. */
        RESIZED
    }

    /** @param base the position of the old tensor's file among those that were offered */
    record Pair(ByteRange now, int base, ByteRange old, Fit fit) {}

    public TensorPairs(BlobFile file) throws IOException {
        tensors = Safetensors.tensors(file);
    }

    /** Whether no further file can improve the result. That is true at once for a file of another format. */
    public boolean isComplete() {
        return pairs.size() == tensors.size() && pairs.values().stream().allMatch(pair -> pair.fit == Fit.SAME);
    }

    public void offer(BlobFile base) throws IOException {
        Map<String, ByteRange> before = Safetensors.tensors(base);
        before.forEach((name, old) -> {
            consider(name, old, Fit.SAME);
            consider(withoutPrefix(name), old, Fit.PREFIXED);
        });
        for (String name : tensors.keySet()) {
            ByteRange old = before.get(withoutPrefix(name));
            if (old != null) {
                consider(name, old, Fit.PREFIXED);
            }
        }
        offered++;
    }

    private static String withoutPrefix(String name) {
        return name.substring(name.indexOf('.') + 1);
    }

    private void consider(String name, ByteRange old, Fit ofName) {
        ByteRange now = tensors.get(name);
        if (now != null && (ofName == Fit.SAME || now.length() == old.length())) {
            Pair pair = new Pair(now, offered, old, now.length() == old.length() ? ofName : Fit.RESIZED);
            pairs.merge(name, pair, (first, next) -> next.fit.compareTo(first.fit) < 0 ? next : first);
        }
    }

    /** The positions of the offered files that have a paired tensor, in ascending order. */
    public List<Integer> usedBases() {
        return pairs.values().stream().map(Pair::base).distinct().sorted().toList();
    }

    /** In the order of the new file. */
    List<Pair> all() {
        return pairs.values().stream()
                .sorted(Comparator.comparingLong(pair -> pair.now.offset()))
                .toList();
    }
}
