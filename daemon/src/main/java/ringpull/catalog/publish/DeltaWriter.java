package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.delta.BaseFiles;
import ringpull.core.delta.TensorPairs;
import ringpull.core.delta.XorDelta;
import ringpull.core.hash.HashThreads;
import ringpull.core.manifest.ContentPart;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishedVersion;

/**
 * Computes and stores the deltas of one version. A safetensors file is compared with the files of the base that have its tensors, and any
 * other file with the one at its path. Two single files are compared whatever their names. Used once.
 */
final class DeltaWriter {
    private static final Logger log = LoggerFactory.getLogger(DeltaWriter.class);

    /** A smaller file arrives in one message anyway. */
    private static final long FILE_BYTES_MIN = 64 << 10;

    private static final String SAFETENSORS = ".safetensors";

    /** The number of files in which the tensors of one file are searched. */
    private static final int SEARCHED_MAX = 512;

    private static final String BASE_MISSING = "its base is not on this node";

    private final PublishedNames.Parts parts;
    private final Map<String, ContentPart> base;
    private final Map<String, ContentPart> files;
    private final PinOwner pins;
    private final AtomicInteger baseFiles = new AtomicInteger();

    private sealed interface Outcome {
        record Written(PublishedVersion.Delta delta) implements Outcome {}

        /** @param isFault false if the files just have too little in common */
        record None(String path, String why, boolean isFault) implements Outcome {}
    }

    /** @param pins keeps the deltas */
    DeltaWriter(
            PublishedNames.Parts parts, Map<String, ContentPart> base, Map<String, ContentPart> files, PinOwner pins) {
        this.parts = parts;
        this.base = base;
        this.files = files;
        this.pins = pins;
    }

    /**
     * Adds the sizes of the deltas to the reply, and a note about the largest file that has none.
     *
     * @param isBaseChosen whether the user has named the base, and so expects deltas. Otherwise only faults are noted
     */
    List<PublishedVersion.Delta> write(HashThreads threads, boolean isBaseChosen, PublishReply.Builder reply)
            throws InterruptedException {
        List<PublishedVersion.Delta> deltas = new ArrayList<>();
        List<Outcome.None> noted = new ArrayList<>();
        try {
            for (Outcome outcome : threads.callAll(work(isBaseChosen))) {
                if (outcome instanceof Outcome.Written(PublishedVersion.Delta delta)) {
                    deltas.add(delta);
                    reply.putDeltaBytes(delta.getFileDigest(), delta.getDeltaBytes());
                } else if (outcome instanceof Outcome.None none && (isBaseChosen || none.isFault)) {
                    noted.add(none);
                }
            }
        } catch (IOException e) {
            log.error("internal error while computing a delta", e);
            reply.addNotes("this version has no deltas because of an internal error, see the daemon's log");
        }
        if (!noted.isEmpty()) {
            reply.addNotes(noted.getFirst().path + " has no delta: " + noted.getFirst().why
                    + (noted.size() > 1 ? " (and " + (noted.size() - 1) + " more files have none)" : ""));
        }
        return deltas;
    }

    /** One task for each changed file, the largest first. */
    private List<Callable<Outcome>> work(boolean isBaseChosen) {
        Set<Digest> covered = new HashSet<>();
        base.values().forEach(file -> covered.add(file.digest()));
        return files.entrySet().stream()
                .filter(file -> file.getValue().sizeBytes() > FILE_BYTES_MIN)
                .filter(file -> isBaseChosen
                        || file.getKey().endsWith(SAFETENSORS)
                        || counterpart(file.getKey()).isPresent())
                .sorted(Comparator.comparingLong(file -> -file.getValue().sizeBytes()))
                .filter(file -> covered.add(file.getValue().digest()))
                .limit(RecordCodec.DELTAS_MAX)
                .<Callable<Outcome>>map(
                        file -> () -> attempt(file.getKey(), file.getValue().digest()))
                .toList();
    }

    private Outcome attempt(String path, Digest digest) {
        try (BlobFile file = readable(digest).orElseThrow(() -> new IOException("it is no longer on this node"))) {
            List<Digest> bases = bases(path, file);
            if (bases.isEmpty()) {
                return new Outcome.None(
                        path, "no file of the base has its path, or a tensor with the same name", false);
            }
            try (BaseFiles old =
                    BaseFiles.open(bases, this::readable).orElseThrow(() -> new IOException(BASE_MISSING))) {
                return delta(path, old, file);
            }
        } catch (IOException | StoreFull | LinkageError e) {
            return new Outcome.None(path, String.valueOf(e.getMessage()), true);
        }
    }

    private Optional<Digest> counterpart(String path) {
        return (files.size() == 1 && base.size() == 1
                        ? base.values().stream().findFirst()
                        : Optional.ofNullable(base.get(path)))
                .map(ContentPart::digest);
    }

    private List<Digest> bases(String path, BlobFile file) throws IOException {
        TensorPairs tensors = new TensorPairs(file);
        List<Digest> offered = new ArrayList<>();
        boolean isBaseWhole = true;
        for (Digest candidate : candidates(path)) {
            if (tensors.isComplete()) {
                break;
            }
            try (BlobFile old = readable(candidate).orElse(null)) {
                isBaseWhole &= old != null;
                if (old != null) {
                    tensors.offer(old);
                    offered.add(candidate);
                }
            }
        }
        List<Digest> used = tensors.usedBases().stream()
                .limit(RecordCodec.BASES_PER_DELTA_MAX)
                .map(offered::get)
                .toList();
        if (used.isEmpty() && !isBaseWhole) {
            throw new IOException(BASE_MISSING);
        }
        return used.isEmpty() ? counterpart(path).stream().toList() : used;
    }

    /** The likeliest first, because the parts of a pipeline have their own folders, and tensors with equal names. */
    private List<Digest> candidates(String path) {
        Stream<Digest> shards = base.entrySet().stream()
                .filter(old -> path.endsWith(SAFETENSORS) && old.getKey().endsWith(SAFETENSORS))
                .sorted(Comparator.comparing((Map.Entry<String, ContentPart> old) ->
                                !folder(old.getKey()).equals(folder(path)))
                        .thenComparing(Map.Entry::getKey))
                .map(old -> old.getValue().digest());
        return Stream.concat(counterpart(path).stream(), shards)
                .distinct()
                .limit(SEARCHED_MAX)
                .toList();
    }

    private static String folder(String path) {
        return path.substring(0, path.lastIndexOf('/') + 1);
    }

    /** The delta goes to a temporary file first, because the store needs to know its size. */
    private Outcome delta(String path, BaseFiles old, BlobFile file) throws IOException, StoreFull {
        try (FileChannel temporary = FileChannel.open(
                parts.folder().resolveSibling("delta-" + UUID.randomUUID()),
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE)) {
            OptionalLong sizeBytes = XorDelta.write(old, file, bytes -> {
                while (bytes.hasRemaining()) {
                    temporary.write(bytes);
                }
            });
            if (sizeBytes.isEmpty()) {
                return new Outcome.None(
                        path, "it differs so much from the base that a delta would not save half", false);
            }
            if (baseFiles.addAndGet(old.files().size()) > RecordCodec.BASES_MAX) {
                throw new IOException(
                        "the deltas of a version may use " + RecordCodec.BASES_MAX + " base files at most");
            }
            temporary.position(0);
            Digest delta = parts.store()
                    .add(sizeBytes.getAsLong(), pins, temporary::read)
                    .digest();
            parts.store().noteSource(delta, StoredBlob.ADDED);
            List<String> bases =
                    old.files().stream().map(one -> one.digest().toString()).toList();
            return new Outcome.Written(PublishedVersion.Delta.newBuilder()
                    .setFileDigest(file.digest().toString())
                    .setFileBytes(file.sizeBytes())
                    .setBaseDigest(bases.getFirst())
                    .addAllMoreBaseDigests(bases.subList(1, bases.size()))
                    .setDeltaDigest(delta.toString())
                    .setDeltaBytes(sizeBytes.getAsLong())
                    .build());
        }
    }

    /** Every client can read a delta, and so learn about all of its files. A member chooses what the previous version lists. */
    private Optional<BlobFile> readable(Digest digest) throws IOException {
        return digest.isPrivate() || parts.isWithheld().test(digest)
                ? Optional.empty()
                : parts.store().inspect(digest);
    }
}
