package ringpull.jobs.unpack;

import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Permit;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Background;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.v1.ListEntry;

/** The images that are unpacked in advance, as commands see them. {@link UnpackLoop} does the work. Thread-safe. */
public final class KeptImages implements AutoCloseable {
    private final Unpacking unpacking;
    private final UnpackLoop loop;

    /** An image is not completely unpacked. The message has the cause and the fix. */
    public static final class NotUnpacked extends Exception {
        NotUnpacked(String message) {
            super(message);
        }
    }

    public KeptImages(Unpacking unpacking, String namespace, Supplier<PrefetchConfig> prefetch, Background background) {
        this.unpacking = unpacking;
        loop = new UnpackLoop(unpacking, namespace, prefetch, background);
        loop.start();
    }

    /** Throws if this node can unpack no image. */
    public void check() throws NotUnpacked, InterruptedException {
        Optional<Decline> trouble = unpacking.trouble();
        loop.wake(); // a probe may release leases
        if (trouble.isPresent()) {
            throw new NotUnpacked(unpacking.explain(trouble.get()));
        }
    }

    /**
     * Unpacks an image whose download has just succeeded. A pin keeps the wish even if that fails.
     *
     * @param since when the command began to unpack its first image, by the host's clock
     * @return the number of its layers; 0 for an artifact
     */
    public int keep(String name, String version, Permit permit, boolean isPinned, Instant since)
            throws NotUnpacked, InterruptedException {
        String failed = name + " is stored, but not unpacked: ";
        try {
            WantedImage image = new WantedImage(
                    LeaseKeys.ofCommand(listed(name, version, isPinned), version, isPinned),
                    name,
                    new Pins.Unpack(version, permit.privateDigests()),
                    isPinned ? PinOwner.Kind.OPERATOR : PinOwner.Kind.COMMAND);
            image.stored = StoredImage.read(unpacking.services, name, image.wish);
            if (image.stored.isEmpty()) {
                return 0;
            }
            Optional<Decline> failure = loop.await(new WaitingCommand(image, since, unpacking.isOn()));
            if (failure.isPresent()) {
                throw new NotUnpacked(failed + failure.get().detail());
            }
            return image.stored.get().diffIds().size();
        } catch (PullFailed e) {
            throw new NotUnpacked(failed + e.getMessage());
        } catch (IOException e) {
            throw new NotUnpacked(failed + "its pin cannot be saved (" + FileProblem.describe(e) + "): check the disk");
        }
    }

    /** An image that is pulled by its digest is listed and pinned under its tag, if the node knows that. */
    private String listed(String name, String version, boolean isPinned) throws IOException {
        if (!name.contains("@")) {
            return name;
        }
        FileBlobStore store = unpacking.services.store();
        String tagged = name.substring(0, name.indexOf('@')) + ":";
        Stream<NamedContent> known = isPinned
                ? LeaseKeys.ofOperator(store.pins()).values().stream().map(Pins.Pin::content)
                : store.names().headers().stream();
        return known.filter(content -> content.version().equals(version))
                .map(NamedContent::name)
                .filter(other -> other.equals(name) || other.startsWith(tagged))
                .max(Comparator.comparing(name::equals))
                .orElse(name);
    }

    /** Lets containerd delete the snapshots, unless an image uses them. Does not block. */
    public void release(NamedContent content) {
        if (content.kind() == NamedContent.Kind.IMAGE) {
            loop.release(LeaseKeys.ofCommand(content.name(), content.version(), true));
            loop.release(LeaseKeys.ofCommand(content.name(), content.version(), false));
        }
    }

    /** Adds the state of the last pass to a row of {@code ls}. */
    public ListEntry.Builder describe(ListEntry.Builder row) {
        if (!row.getKind().equals(NamedContent.Kind.IMAGE.toString())) {
            return row;
        }
        List<WantedImage> wanted = loop.pinned().stream()
                .filter(image ->
                        image.name.equals(row.getName()) && image.wish.version().equals(row.getVersion()))
                .toList();
        if (wanted.stream().anyMatch(image -> image.isUnpacked)
                || loop.isComplete(LeaseKeys.ofCommand(row.getName(), row.getVersion(), false))) {
            return row.setUnpackedNodes(1);
        }
        return row.setNotUnpackedNodes(
                wanted.stream().anyMatch(image -> image.whyCold().isPresent()) ? 1 : 0);
    }

    /** The pinned images that should be unpacked, and cannot be. */
    public List<Problem> problems() {
        return loop.pinned().stream()
                .flatMap(image -> image.whyCold().map(why -> problem(image, why)).stream())
                .toList();
    }

    private static Problem problem(WantedImage image, Decline why) {
        boolean isPrefetched = image.owner == PinOwner.Kind.PREFETCH;
        String next = why.outcome() == Outcome.NO_SPACE
                ? "It is unpacked when 5 % of the disk would stay free beyond --min-free"
                : "The daemon retries until " + (isPrefetched ? "it leaves the list" : "you unpin it");
        return new Problem(
                ProblemType.PIN_NOT_UNPACKED,
                image.name,
                (isPrefetched ? "[prefetch] " : "the pinned ") + image.name + " is not unpacked: " + why.detail() + ". "
                        + next);
    }

    @Override
    public void close() {
        loop.close();
    }
}
