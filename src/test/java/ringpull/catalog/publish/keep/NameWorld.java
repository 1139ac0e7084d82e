package ringpull.catalog.publish.keep;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.catalog.publish.keep.NameNode.NAME;

import com.google.common.collect.Sets;
import com.google.common.primitives.Ints;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.store.StoreFull;
import ringpull.v1.PublishRequest;

/** A ring with one published name, in simulated time. It records every publication, and checks each pin that a node releases. */
final class NameWorld {
    static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
    static final Duration PATIENCE = Duration.ofMinutes(10);

    private static final Duration LONG_TICK = Duration.ofSeconds(61);

    final Random random;
    final int keep;
    final List<NameNode> nodes = new ArrayList<>();
    final List<Published> history = new ArrayList<>();
    final List<String> events = new ArrayList<>();
    final Set<NameNode> destroyed = new HashSet<>();
    Duration time = Duration.ZERO;
    int transfers;
    double callsLost;

    /** Whether nodes have replaced the witnesses without a majority. */
    boolean wasTakenOver;

    /** Runs once, in the middle of another node's work. */
    Optional<Step> meanwhile = Optional.empty();

    private final Map<MemberId, NameNode> byId = new HashMap<>();
    private int roots;

    interface Step {
        void run() throws InterruptedException;
    }

    /** One command, from the moment at which it could have moved the name. */
    static final class Published {
        final Digest root;

        long stamp;

        /** Whether it has ended with exit code 0, and ran alone. Any other may win later, or never. */
        boolean isOrdered;

        Published(Digest root) {
            this.root = root;
        }
    }

    NameWorld(long seed, int size) throws InterruptedException {
        random = new Random(seed);
        keep = 1 + random.nextInt(3);
        grow(size);
    }

    void log(String event) {
        events.add(time.toSeconds() + " s: " + event);
    }

    NameNode node(MemberId id) {
        return Objects.requireNonNull(byId.get(id));
    }

    List<NameNode> running() {
        return nodes.stream().filter(node -> node.isUp).toList();
    }

    <T> T any(List<T> items) {
        return items.get(random.nextInt(items.size()));
    }

    boolean losesCall() {
        return callsLost > 0 && random.nextDouble() < callsLost;
    }

    void interleave() {
        Optional<Step> step = meanwhile.filter(_ -> random.nextBoolean());
        try {
            if (step.isPresent()) {
                meanwhile = Optional.empty();
                step.get().run();
            }
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    void grow(int count) throws InterruptedException {
        log("grows by " + count);
        for (int i = 0; i < count; i++) {
            var _ = join();
        }
        settle();
    }

    /** Starts a new node. No node has noticed it yet. */
    NameNode join() {
        NameNode node = new NameNode(
                this,
                new Member(
                        MemberId.random(random),
                        1,
                        "n" + nodes.size(),
                        List.of("10.0.0.1"),
                        1,
                        2,
                        "r" + random.nextInt(3),
                        "",
                        List.of("tcp")));
        node.side = nodes.isEmpty() ? 0 : any(nodes).side;
        nodes.add(node);
        byId.put(node.member.id(), node);
        node.start();
        return node;
    }

    /** The nodes notice what has changed, and react. */
    void settle() throws InterruptedException {
        running().forEach(NameNode::look);
        for (int i = 0; i < 3; i++) {
            tick(Duration.ofSeconds(1));
        }
    }

    void pass(Duration length) throws InterruptedException {
        log("waits for " + length);
        settle();
        for (Duration end = time.plus(length); time.compareTo(end) < 0; ) {
            tick(LONG_TICK);
        }
    }

    private void tick(Duration length) throws InterruptedException {
        time = time.plus(length);
        for (NameNode node : running()) {
            if (node.isUp) {
                node.tick();
            }
        }
    }

    void crash(NameNode node) {
        log(node + " crashes");
        node.isUp = false;
    }

    void stop(NameNode node) throws InterruptedException {
        log(node + " stops");
        node.look();
        node.tick();
        node.isUp = false;
        node.hasStopped = true;
    }

    void start(NameNode node) {
        log(node + " starts");
        node.start();
    }

    Digest newRoot() {
        return Digest.of(Ints.toByteArray(++roots));
    }

    /** Returns whether the command has ended with exit code 0. */
    boolean publish(NameNode node, Digest root, Optional<Integer> copies) throws InterruptedException {
        log(node + " publishes " + root.hex().substring(0, 4)
                + copies.map(number -> " with copies " + number).orElse(""));
        PublishRequest.Builder request =
                PublishRequest.newBuilder().setName(NAME).setRoot(root.toString());
        if (!Inquiry.census(node, NAME).record().keep().isGiven() && keep != NameRecord.DEFAULT_KEEP) {
            request.setKeep(keep);
        }
        copies.ifPresent(request::setCopies);
        Inquiry census = Inquiry.census(node, NAME);
        Published published = new Published(root);
        history.add(published);
        node.files.add(root);
        try {
            NameMove.Moved moved = new NameMove(node, request.build())
                    .run(census, List.of(), _ -> node.pin(root), random.nextInt(1_000_000));
            published.stamp = moved.record().find(root).orElseThrow().stamp();
            published.isOrdered = moved.unconfirmed().isEmpty()
                    && history.getLast().equals(published)
                    && moved.record().versions().getFirst().root().equals(root);
            log("  " + moved.holders() + " " + moved.unconfirmed().orElse("confirmed"));
            if (copies.isPresent()
                    && moved.shortage().isEmpty()
                    && moved.record().kept().stream().anyMatch(one -> one.root().equals(root))) {
                assertThat(holders(root)).as("the demanded copies").hasSizeGreaterThanOrEqualTo(copies.get());
            }
            return moved.unconfirmed().isEmpty();
        } catch (StatusRuntimeException e) {
            log("  " + e.getMessage());
            history.remove(published);
            return false;
        } catch (IOException | StoreFull e) {
            throw new AssertionError(e);
        }
    }

    /** What a node says about {@code main}. */
    record Answer(Optional<Digest> root, Optional<Quorum.Doubt> doubt) {
        boolean isRefused() {
            return doubt.filter(Quorum.Doubt::isRefused).isPresent();
        }
    }

    Answer lookUp(NameNode node) throws InterruptedException {
        Inquiry inquiry = Inquiry.lookUp(node, NAME);
        Answer answer = new Answer(
                inquiry.record().current().map(NameVersion::root),
                inquiry.quorum().doubt());
        var _ = node.send(inquiry.behind(), inquiry.record());
        if (answer.doubt.isPresent()) {
            node.loop.wake(NAME);
        }
        return answer;
    }

    /** Whether a later command has ended with exit code 0 since this version was last published. */
    boolean isOld(Digest root) {
        return newer(root).stream().anyMatch(one -> one.isOrdered)
                && history.stream().noneMatch(one -> one.root.equals(root) && !one.isOrdered);
    }

    private List<Published> newer(Digest root) {
        return history.reversed().stream()
                .takeWhile(one -> !one.root.equals(root))
                .toList();
    }

    /** Including those that are down. */
    List<NameNode> holders(Digest root) {
        return nodes.stream().filter(node -> node.pins.containsKey(root)).toList();
    }

    void changed(Witnesses before, Witnesses after) {
        if (!before.equals(after)) {
            log("  witnesses " + after.serial() + ": "
                    + after.members().stream().map(Witnesses.Witness::name).toList()
                    + (after.lost().isEmpty() ? "" : ", some lost"));
            int changes = Sets.symmetricDifference(Set.copyOf(before.members()), Set.copyOf(after.members()))
                    .size();
            wasTakenOver |= !before.members().isEmpty()
                    && (changes > 1 || after.lost().size() > before.lost().size());
        }
    }

    /** A version may lose a pin only if enough newer ones exist, or enough other copies. */
    void released(NameNode node, Digest root) {
        log("  " + node + " releases " + root.hex().substring(0, 4));
        Optional<Published> last =
                history.stream().filter(one -> one.root.equals(root)).max(Comparator.comparingLong(one -> one.stamp));
        // The node cannot keep a version for a publication that it has not heard of.
        if (last.isEmpty()
                || node.stored
                        .find(root)
                        .filter(known -> known.stamp() == last.get().stamp)
                        .isEmpty()) {
            return;
        }
        long newer = history.stream()
                .filter(one -> !one.root.equals(root) && (one.stamp == 0 || one.stamp >= last.get().stamp))
                .map(one -> one.root)
                .distinct()
                .count();
        if (newer < keep) {
            assertThat(holders(root).stream().filter(holder -> !destroyed.contains(holder)))
                    .as("the copies of a kept version")
                    .hasSizeGreaterThanOrEqualTo(
                            node.stored.find(root).orElseThrow().copies());
        }
    }

    /** The publications so far no longer have a known order, because both sides of a partition have accepted some. */
    void disorder() {
        history.forEach(one -> one.isOrdered = false);
    }
}
