package ringpull.catalog.publish.keep;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.catalog.publish.keep.NameNode.NAME;
import static ringpull.catalog.publish.keep.NameWorld.PATIENCE;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import ringpull.catalog.publish.keep.NameWorld.Answer;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.core.blob.Digest;
import ringpull.core.text.ProblemType;

/** One random history of a name. It checks every answer against the limits that the manual states, and finally that the copies return. */
final class NameStory {
    private static final int EVENTS = 24;

    private final NameWorld world;
    private final Random random;
    private final Set<NameNode> destroyed;

    /** Whether a limit of the manual applies, so that an old version may be given without a warning. */
    private boolean isBeyondLimits;

    private boolean hasStops;
    private boolean hasLongAbsence;
    private Duration troubleSince = Duration.ZERO;

    /** The number of answers that had to be the newest version, although a node was absent or cut off. */
    int strictAnswers;

    NameStory(NameWorld world) {
        this.world = world;
        this.random = world.random;
        this.destroyed = world.destroyed;
    }

    void run() throws InterruptedException {
        world.nodes.forEach(
                node -> node.clockError = Duration.ofMinutes(random.nextInt(4) == 0 ? random.nextInt(-300, 300) : 0));
        assertThat(world.publish(world.any(world.nodes), world.newRoot(), Optional.empty()))
                .isTrue();
        world.settle();
        for (int i = 0; i < EVENTS; i++) {
            if (!isTroubled()) {
                troubleSince = world.time;
            }
            event();
            // Sometimes the next event comes before any node has noticed.
            if (random.nextInt(4) > 0) {
                world.settle();
            }
            hasLongAbsence |= world.time.minus(troubleSince).compareTo(PATIENCE) >= 0;
            // Witnesses that have stopped cleanly are replaced without a warning, and may then be started elsewhere.
            isBeyondLimits |= world.wasTakenOver && hasStops;
            if (!world.running().isEmpty()) {
                ask(world.any(world.running()));
            }
        }
        recover();
    }

    private boolean isTroubled() {
        return world.nodes.stream().anyMatch(node -> !node.isUp || node.side != 0);
    }

    private List<NameNode> some(List<NameNode> nodes) {
        List<NameNode> all = new ArrayList<>(nodes);
        Collections.shuffle(all, random);
        return all.subList(
                0, all.isEmpty() || random.nextBoolean() ? Math.min(1, all.size()) : 1 + random.nextInt(all.size()));
    }

    private void event() throws InterruptedException {
        List<NameNode> running = world.running();
        List<NameNode> down = world.nodes.stream()
                .filter(node -> !node.isUp && !destroyed.contains(node))
                .toList();
        switch (running.isEmpty() ? 8 : random.nextInt(20)) {
            case 0, 1, 2, 3, 4 -> publish(world.any(running));
            case 5 -> {
                world.meanwhile = Optional.of(() -> publish(world.any(running)));
                publish(world.any(running));
                world.meanwhile = Optional.empty();
            }
            case 6 -> some(running).forEach(world::crash);
            case 7 -> {
                for (NameNode node : some(running)) {
                    hasStops = true;
                    world.stop(node);
                }
            }
            case 8, 9, 10 -> {
                for (NameNode node : some(down)) {
                    // Nodes that saw it stop do not know that it runs again.
                    isBeyondLimits |=
                            node.hasStopped && world.nodes.stream().anyMatch(other -> other.side != node.side);
                    isBeyondLimits |= world.wasTakenOver;
                    boolean hadStopped = node.hasStopped;
                    world.start(node);
                    if (hadStopped) {
                        world.running().forEach(NameNode::look);
                    }
                }
            }
            case 11 -> {
                List<NameNode> cut = some(world.nodes);
                world.log("cuts off " + cut);
                isBeyondLimits |= world.wasTakenOver;
                world.running().forEach(NameNode::look);
                world.nodes.forEach(node -> node.side = cut.contains(node) ? 1 : 0);
            }
            case 12, 13 -> heal();
            case 14 -> world.pass(Duration.ofMinutes(random.nextInt(1, 4)));
            case 15 -> world.pass(Duration.ofMinutes(random.nextInt(3) == 0 ? 12 : 1));
            case 16 -> world.grow(random.nextInt(1, 4));
            case 17 -> drain(world.any(running));
            case 18 -> {
                if (world.nodes.size() - destroyed.size() > 2) {
                    NameNode node = world.any(running);
                    world.crash(node);
                    destroyed.add(node);
                }
            }
            default -> {
                world.callsLost = world.callsLost > 0 ? 0 : 0.1;
                world.log("loses calls: " + world.callsLost);
            }
        }
    }

    private void heal() {
        world.log("heals");
        world.nodes.forEach(node -> node.side = 0);
    }

    private void publish(NameNode node) throws InterruptedException {
        List<Digest> earlier = world.history.stream()
                .map(one -> one.root)
                .filter(root ->
                        world.nodes.stream().anyMatch(other -> node.reaches(other) && other.files.contains(root)))
                .toList();
        Digest root = earlier.isEmpty() || random.nextInt(3) > 0 ? world.newRoot() : world.any(earlier);
        Duration error = node.clockError;
        boolean isFarAhead = random.nextInt(60) == 0;
        // A node that has not found the record starts the name again.
        Inquiry before = Inquiry.lookUp(node, NAME);
        isBeyondLimits |= isFarAhead
                || !before.record().isKnown()
                || (world.wasTakenOver && before.quorum().doubt().isPresent());
        node.clockError = isFarAhead ? Duration.ofDays(3) : error;
        var _ = world.publish(
                node, root, random.nextInt(5) == 0 ? Optional.of(random.nextInt(1, 4)) : Optional.empty());
        node.clockError = error;
        if (isBeyondLimits) {
            world.disorder();
        }
    }

    private void drain(NameNode node) throws InterruptedException {
        if (world.nodes.size() - destroyed.size() <= 2) {
            return;
        }
        world.log("drains " + node);
        node.isDrained = true;
        world.running().forEach(NameNode::look);
        boolean isDone = Inquiry.lookUp(node, NAME).handOver() || !node.stored.isKnown();
        for (Digest root : List.copyOf(node.pins.keySet())) {
            NameSite.CopyOrder order =
                    new NameSite.CopyOrder(NAME, root, List.of(), world.keep, false, NameSite.Purpose.REMEMBERED);
            isDone &= node.copy(order, node.takers(NAME), 1).failure().isEmpty();
        }
        if (isDone) {
            hasStops = true;
            world.stop(node);
            destroyed.add(node);
        } else {
            node.isDrained = false;
        }
    }

    private void ask(NameNode node) throws InterruptedException {
        Answer answer = world.lookUp(node);
        world.log(node + " answers "
                + answer.root().map(root -> root.hex().substring(0, 4)).orElse("nothing")
                + answer.doubt().map(doubt -> " " + doubt).orElse(""));
        if (answer.isRefused() || answer.root().isEmpty() || isBeyondLimits) {
            return;
        }
        if (answer.doubt().isEmpty()) {
            strictAnswers += isTroubled() ? 1 : 0;
            assertThat(world.isOld(answer.root().get()))
                    .as("an old version without a warning")
                    .isFalse();
        } else {
            assertThat(hasStops
                            || hasLongAbsence
                            || node.stored.witnesses().members().size() <= 2)
                    .as("a node in doubt answers only after a clean stop or ten minutes, or as the survivor of two")
                    .isTrue();
        }
    }

    private void recover() throws InterruptedException {
        heal();
        world.callsLost = 0;
        world.nodes.stream()
                .filter(node -> !node.isUp && !destroyed.contains(node))
                .forEach(world::start);
        world.settle();
        world.log("forgets " + destroyed);
        world.running().forEach(node -> node.forget(destroyed));
        world.pass(PATIENCE.multipliedBy(2).plusMinutes(4));

        List<NameNode> running = world.running();
        Answer first = world.lookUp(running.getFirst());
        for (NameNode node : running) {
            assertThat(world.lookUp(node))
                    .as("the answer of %s", node)
                    .isEqualTo(new Answer(first.root(), Optional.empty()));
        }
        NameRecord record = running.getFirst().stored;
        for (NameVersion version : record.versions()) {
            List<NameNode> holders = world.holders(version.root()).stream()
                    .filter(node -> node.isUp)
                    .toList();
            if (record.kept().contains(version) && !holders.isEmpty()) {
                assertThat(holders.size())
                        .as("the copies of %s", version)
                        .isBetween(Math.min(version.copies(), running.size()), version.copies() + 2);
            } else if (record.kept().contains(version)) {
                assertThat(running.stream().flatMap(node -> node.loop.problems().stream()))
                        .as("a lost version is reported")
                        .anyMatch(problem -> problem.type() == ProblemType.VERSION_LOST);
            } else if (!version.isKept()) {
                assertThat(holders)
                        .as("the holders of a released version")
                        .allMatch(node -> node.pins(NAME).stream()
                                .anyMatch(pin ->
                                        pin.root().equals(version.root()) && Retention.isUnpublished(record, pin)));
            }
        }
    }
}
