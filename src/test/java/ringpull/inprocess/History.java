package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.cli.Ran;
import ringpull.demo.NodeConfig;
import ringpull.inprocess.HistorySite.Row;
import ringpull.transport.Await;

/**
 * Months in the life of a small ring: random commands and faults, with a check of the manual's promises after each. A step says which
 * pins it may change, and all others must stay as they were. The seed fixes the steps, but not the timing or the members' ids.
 */
final class History {
    private static final List<String> REMOTE =
            List.of(APP + ":v1", APP + ":stable", "hf://team/base", "hf://team/base-chat");
    private static final String PUBLISHED = "ring://policy";
    private static final String NO_SPACE = "not enough space|no space for|does not fit|do not fit|the store is full";

    private static final int MANIFEST_BYTES_MAX = 4 << 10;

    final List<String> log = new ArrayList<>();

    private final HistorySite site;
    private final Path directory;
    private final String path;
    private final List<Step> weighted = new ArrayList<>();

    /** The pins that were made by a name without a version, and so must keep that name. */
    private final Set<List<String>> pinnedByName = new HashSet<>();

    /** The node and the digest of each file whose publication failed. Such a file stays in the cache, and no name lists it. */
    private final Set<List<String>> unpublished = new HashSet<>();

    private List<Row> before = List.of();
    private Predicate<Row> mayChange = _ -> false;

    /** Whether the step may release every copy of a published version, also on a node that refuses the command. */
    private boolean mayWithdraw;

    private int outageSteps;

    private interface Step {
        void run(LocalNode node, Random random) throws Exception;
    }

    /** A name, and how a command writes it. */
    private record Target(String name, Optional<String> version, String typed) {
        boolean selects(Row row) {
            return row.name().equals(name) && version.orElse(row.version()).equals(row.version());
        }
    }

    History(HistorySite site, Path directory) {
        this.site = site;
        this.directory = directory;
        this.path = directory.resolve("data").toString();
        weigh(22, this::fetch);
        weigh(22, this::release);
        weigh(10, this::add);
        weigh(10, this::move);
        weigh(8, this::load);
        weigh(6, this::copy);
        weigh(6, this::flood);
        weigh(5, (_, random) -> skipDays(random));
        weigh(4, (_, random) -> beginOutage(random));
        weigh(3, this::drain);
        weigh(2, this::changeQuota);
        weigh(2, this::restart);
    }

    private void weigh(int percent, Step step) {
        weighted.addAll(Collections.nCopies(percent, step));
    }

    void run(long seed, int steps) throws Exception {
        Random seeds = new Random(seed);
        for (String name : REMOTE) {
            push(name, seeds);
        }
        for (int number = 1; number <= steps; number++) {
            Random random = new Random(seeds.nextLong());
            log.add("step " + number);
            mayChange = _ -> false;
            mayWithdraw = false;
            pick(weighted, random).run(pick(site.nodes, random), random);
            site.nodes.forEach(LocalNode::evict); // or its timer could run during the next step
            checkPins();
            if (outageSteps > 0 && (--outageSteps == 0 || number == steps)) {
                endOutage();
            }
        }
        removeAll();
    }

    private static <T> T pick(List<T> items, Random random) {
        return items.get(random.nextInt(items.size()));
    }

    private Ran command(LocalNode node, String... arguments) {
        String[] words = Stream.of(arguments).filter(word -> !word.isEmpty()).toArray(String[]::new);
        log.add("  " + node + ": ringpull " + String.join(" ", words));
        Ran ran = node.run(words);
        log.add("    exit code " + ran.exitCode() + " " + ran.err().strip());
        assertThat(ran.toString()).doesNotContain("internal error");
        return ran;
    }

    /** A command may fail for lack of space, and otherwise only if it is excused. */
    private static boolean succeeded(Ran ran, boolean isExcused) {
        if (ran.exitCode() != 0 && !isExcused) {
            assertThat(ran.toString()).containsPattern(NO_SPACE);
        }
        return ran.exitCode() == 0;
    }

    private Target target(String name, Random random) {
        List<String> known = site.versions.get(name).reversed();
        if (known.isEmpty() || random.nextInt(4) > 0) {
            return new Target(name, Optional.empty(), name);
        }
        String version = known.get(random.nextInt(Math.min(3, known.size())));
        return new Target(name, Optional.of(version), name + "@" + version);
    }

    /** Empty if the command would only wait for an origin or a holder. */
    private Optional<Target> available(Random random) {
        Target target = random.nextInt(6) == 0
                ? new Target(PUBLISHED, Optional.empty(), PUBLISHED)
                : target(pick(REMOTE, random), random);
        boolean isPublished = target.name.equals(PUBLISHED);
        boolean isPinned = before.stream()
                .anyMatch(row -> target.selects(row)
                        && !row.owners().isEmpty()
                        && (isPublished ? isCurrent(row.version()) : target.version.isPresent() || keepsName(row)));
        return isPinned || (!isPublished && outageSteps == 0) ? Optional.of(target) : Optional.empty();
    }

    /** The versions of the published name that were not removed everywhere. */
    private Stream<JsonNode> listed() {
        return site.nodes
                .getFirst()
                .run("ls", "--json", PUBLISHED)
                .json()
                .path("versions")
                .valueStream();
    }

    private boolean isCurrent(String version) {
        return site.versions.get(PUBLISHED).getLast().equals(version)
                && listed().anyMatch(one -> one.path("version").asText().equals(version));
    }

    /** The published versions of which this node has a copy, and the others too few. */
    private Set<String> needed(LocalNode node) {
        return listed().filter(one -> one.path("wanted_copies").asInt() > 0)
                .filter(one ->
                        one.path("copies").asInt() <= one.path("wanted_copies").asInt())
                .map(one -> one.path("version").asText())
                .filter(version -> before.stream()
                        .anyMatch(row ->
                                row.node().equals(node.name()) && row.version().equals(version) && isCopy(row)))
                .collect(Collectors.toSet());
    }

    private static boolean isCopy(Row row) {
        return row.owners().contains("publisher");
    }

    private boolean keepsName(Row row) {
        return pinnedByName.contains(List.of(row.node(), row.name(), row.version()));
    }

    private void fetch(LocalNode node, Random random) throws InterruptedException {
        Target target = available(random).orElse(null);
        if (target == null) {
            return;
        }
        boolean pins = random.nextBoolean();
        boolean isRollout = random.nextInt(3) == 0;
        int floodSeed = random.nextInt();
        int layers = pins && outageSteps == 0 ? random.nextInt(3) : 0;
        Future<LocalNode> neighbour = site.ring.inBackground(() -> {
            site.flood(node, floodSeed, layers);
            return node;
        });
        Ran ran = command(node, pins ? "pin" : "pull", "--json", isRollout ? "--everywhere" : "", target.typed);
        LocalRing.outcomeOf(neighbour);
        mayChange = row -> pins && target.selects(row);
        if (!succeeded(ran, outageSteps > 0)) {
            return;
        }
        String version =
                (pins || isRollout ? ran.json().findPath("version") : ran.json().path("root")).asText();
        assertThat(site.versions.get(target.name)).contains(version);
        target.version.ifPresent(wanted -> assertThat(version).isEqualTo(wanted));
        List<Row> rows = site.rows();
        for (LocalNode one : isRollout ? site.nodes : List.of(node)) {
            assertThat(site.has(one.name(), version)).as("%s has it", one).isTrue();
            assertThat(rows)
                    .anyMatch(row -> row.node().equals(one.name())
                            && target.selects(row)
                            && row.version().equals(version)
                            && (!pins || row.owners().contains("operator")));
            if (pins
                    && target.version.isEmpty()
                    && REMOTE.contains(target.name)
                    && !ran.err().contains("the pull failed")) {
                pinnedByName.add(List.of(one.name(), target.name, version));
            }
        }
    }

    private void copy(LocalNode node, Random random) {
        Path folder = directory.resolve("copy-" + log.size());
        available(random).ifPresent(target -> {
            Ran ran = command(node, "pull", "--json", "--to", folder.toString(), target.typed);
            if (succeeded(ran, outageSteps > 0)) {
                site.filesOf(ran.json().path("root").asText())
                        .forEach(
                                (file, blob) -> assertThat(folder.resolve(file)).hasBinaryContent(blob.bytes()));
            }
        });
    }

    private void release(LocalNode node, Random random) throws IOException, InterruptedException {
        Set<String> overfull = site.overfull();
        int choice = random.nextInt(REMOTE.size() + 2);
        Target target = choice == 0
                ? new Target(Row.ADDED, Optional.empty(), path)
                : target(choice == 1 ? PUBLISHED : REMOTE.get(choice - 2), random);
        boolean removes = random.nextBoolean();
        boolean isForced = removes && random.nextBoolean();
        boolean isEverywhere = random.nextBoolean();
        // A path stands for the files that the caller's node lists under it.
        Set<String> added = NamesTest.ls(node).stream()
                .filter(entry -> entry.path("name").asText().equals(path))
                .map(entry -> entry.path("version").asText())
                .collect(Collectors.toSet());
        Predicate<Row> isSelected = row -> (isEverywhere || row.node().equals(node.name()))
                && (target.selects(row)
                        || (target.name.startsWith(APP) && row.name().equals(APP + "@" + target.version.orElse(""))))
                && (choice != 0 || added.contains(row.version()));
        boolean isCurrent =
                choice == 1 && target.version.filter(this::isCurrent).isPresent();
        Set<String> needed = choice == 1 && !isEverywhere && !isForced ? needed(node) : Set.of();
        Predicate<Row> isRefused =
                row -> removes && !isForced && (isCurrent || row.hasExplicitPin() || needed.contains(row.version()));
        mayWithdraw = choice == 1 && isEverywhere;

        Ran ran = command(
                node,
                removes ? "rm" : "unpin",
                isForced ? "--force" : "",
                isEverywhere ? "--everywhere" : "",
                target.typed);

        mayChange = isSelected.and(isRefused.negate());
        Predicate<Row> goes = row -> removes
                || (needed.contains(row.version())
                        ? row.owners().contains("operator")
                        : !row.owners().isEmpty());
        boolean isFound = before.stream().anyMatch(isSelected.and(goes));
        boolean isKept = !isFound && before.stream().anyMatch(isSelected.and(row -> needed.contains(row.version())));
        int exitCode = isKept || before.stream().anyMatch(isSelected.and(isRefused)) ? 1 : isFound ? 0 : 5;
        // A name also gives up the versions that no node has any more.
        assertThat(ran.exitCode()).isIn(exitCode, exitCode == 5 && mayWithdraw ? 0 : exitCode);
        assertThat(site.rows()).noneMatch(mayChange.and(goes));
        assertThat(before)
                .as("other names keep their blobs")
                .filteredOn(row -> row.isComplete() && !mayChange.test(row) && !overfull.contains(row.node()))
                .allMatch(row -> site.has(row.node(), row.version()));
    }

    private void add(LocalNode node, Random random) throws IOException {
        Map<String, KnownBlob> files = site.newFiles(random);
        for (Map.Entry<String, KnownBlob> file : files.entrySet()) {
            Files.write(
                    Files.createDirectories(Path.of(path)).resolve(file.getKey()),
                    file.getValue().bytes());
        }
        boolean publishes = random.nextBoolean();
        String name = publishes ? PUBLISHED : Row.ADDED;
        boolean pins = !publishes && random.nextBoolean();
        boolean copies = random.nextBoolean();
        Ran ran = command(
                node,
                "add",
                "--json",
                path,
                publishes ? "--name=policy" : pins ? "--pin" : "",
                copies ? "--copies=2" : "");
        mayChange = row -> row.name().equals(name);
        if (!publishes && !pins && !copies) {
            assertThat(explicitPins(site.rows())).isEqualTo(explicitPins(before));
        }
        if (succeeded(ran, false)) {
            site.record(name, ran.json().path("root").asText(), files);
        } else if (publishes) {
            files.values()
                    .forEach(file ->
                            unpublished.add(List.of(node.name(), file.digest().toString())));
        }
        // If only the copy has failed, the files are listed.
        site.rows().forEach(row -> site.files.putIfAbsent(row.version(), files));
    }

    private static Set<String> explicitPins(List<Row> rows) {
        return rows.stream()
                .filter(Row::hasExplicitPin)
                .map(row -> String.join(" ", row.node(), row.name(), row.version()))
                .collect(Collectors.toSet());
    }

    private void push(String name, Random random) throws IOException {
        Map<String, KnownBlob> files = site.newFiles(random);
        String version = name.startsWith(APP)
                ? site.origin.push(name.substring(APP.length() + 1), files)
                : site.origin.commit(name.substring("hf://".length()), files);
        site.record(name, version, files);
        log.add("  " + name + " moves to " + version);
    }

    private void move(LocalNode node, Random random) throws IOException, InterruptedException {
        String name = pick(REMOTE, random);
        push(name, random);
        if (outageSteps == 0 && random.nextBoolean()) {
            awaitCurrent(node, name);
        }
    }

    private void awaitCurrent(LocalNode node, String name) throws IOException, InterruptedException {
        log.add("  " + node + ": a client looks at " + name);
        boolean mayRefuse = mayRefuseName(node, name);
        Await.until(
                "the current version",
                () -> site.resolve(node, name)
                        .map(site.versions.get(name).getLast()::equals)
                        .orElse(mayRefuse));
    }

    /** The origin has no TLS, so a blob or a manifest that does not fit is refused, also for the next 30 s. */
    private static boolean lacksSpace(LocalNode node, int bytes) throws IOException, InterruptedException {
        return node.metric("ringpull_store_limit_bytes", Map.of())
                        - node.metric("ringpull_store_pinned_bytes", Map.of())
                < bytes;
    }

    /** An image's name needs space only for its manifest, and a model's name needs none. */
    private static boolean mayRefuseName(LocalNode node, String name) throws IOException, InterruptedException {
        return name.startsWith(APP) && lacksSpace(node, MANIFEST_BYTES_MAX);
    }

    private void load(LocalNode node, Random random) throws IOException, InterruptedException {
        if (outageSteps == 0) {
            String name = pick(REMOTE, random);
            log.add("  " + node + ": a client loads " + name);
            boolean mayRefuseName = mayRefuseName(node, name);
            boolean mayRefuseFile = lacksSpace(node, 2 * HistorySite.FILE_BYTES);
            Await.until(
                    "the load",
                    () -> site.loads(node, name)
                            || mayRefuseName
                            || (mayRefuseFile && site.resolve(node, name).isPresent()));
            node.awaitIdle();
        }
    }

    private void flood(LocalNode node, Random random) throws IOException, InterruptedException {
        log.add("  " + node + ": clients pull other layers");
        site.flood(node, random.nextInt(), outageSteps == 0 ? 7 : 0);
    }

    private void skipDays(Random random) {
        int days = 1 + random.nextInt(30);
        log.add("  " + days + " days pass");
        site.ring.skip(Duration.ofDays(days));
    }

    private void changeQuota(LocalNode node, Random random) throws IOException {
        String quota = pick(List.of("1 MiB", "3 MiB", "4 MiB"), random);
        log.add("  " + node + ": the quota is " + quota);
        LocalNode.write(node.config().quota(quota));
        node.ringpull("reload");
    }

    private void beginOutage(Random random) {
        if (outageSteps == 0) {
            log.add("  the origin fails");
            site.origin.stop();
            outageSteps = 1 + random.nextInt(5);
        }
    }

    private void endOutage() throws IOException, InterruptedException {
        for (Row row : before.stream().filter(this::keepsName).toList()) {
            // For a moment, a node may reuse the last answer, or believe that another still has a newer version.
            Await.until("a load of the pinned " + row, () -> site.loads(site.ring.node(row.node()), row.name()));
        }
        log.add("  the origin is back");
        site.origin.restart();
        for (LocalNode node : site.nodes) {
            node.awaitIdle(); // the download of a failed attempt has waited for the origin
        }
        outageSteps = 0;
        checkPins();
    }

    private void restart(LocalNode node, Random random) throws IOException, InterruptedException {
        boolean isKilled = random.nextBoolean();
        log.add("  " + node + (isKilled ? " is killed" : " restarts"));
        if (isKilled) {
            node.kill();
        } else {
            node.stop();
        }
        replace(node, node.config());
    }

    private void replace(LocalNode stopped, NodeConfig config) throws IOException, InterruptedException {
        LocalNode next = site.ring.join(config);
        site.nodes.set(site.nodes.indexOf(stopped), next);
        for (LocalNode node : site.nodes) {
            Await.until(
                    node + " to meet " + next,
                    () -> node.ring().members().stream()
                            .anyMatch(state -> state.eligible()
                                    && state.member().equals(next.ring().self())));
        }
    }

    private void drain(LocalNode node, Random random) throws IOException, InterruptedException {
        Set<String> overfull = site.overfull();
        Ran ran = command(node, "drain");
        List<Row> others = site.rows().stream()
                .filter(row -> !row.node().equals(node.name()))
                .toList();
        List<Row> own =
                before.stream().filter(row -> row.node().equals(node.name())).toList();
        mayChange = row -> own.stream().anyMatch(row::isSame);
        assertThat(before)
                .as("a drain displaces no added files")
                .filteredOn(row -> row.isComplete() && row.name().equals(Row.ADDED) && !overfull.contains(row.node()))
                .allMatch(row -> site.has(row.node(), row.version()));
        boolean isDrained = succeeded(ran, false);
        assertThat(ran.err().lines())
                .as("the cache fails no drain")
                .noneMatch(line -> line.contains("not saved") && line.contains("without evicting last copies"));
        for (Row row : isDrained ? own : List.<Row>of()) {
            if (row.owners().contains("operator")) {
                assertThat(others)
                        .as("the pin of %s", row)
                        .anyMatch(other -> other.isSame(row)
                                && other.owners().contains("operator")
                                && (other.hasExplicitPin() || !row.hasExplicitPin()));
            }
            if (row.isComplete()
                    && row.lacksOrigin()
                    && (row.name().equals(Row.ADDED)
                            || row.version().equals(site.versions.get(PUBLISHED).getLast()))) {
                assertThat(site.filesOf(row.version()).values())
                        .as("the files of %s", row)
                        .allMatch(file -> site.nodes.stream()
                                .anyMatch(
                                        other -> !other.equals(node) && Files.exists(other.storedFile(file.digest()))));
            }
        }
        if (isDrained && random.nextInt(3) == 0) {
            log.add("  " + node + " is replaced");
            node.stop();
            replace(node, site.newConfig());
        } else {
            command(node, "resume");
            site.ring.awaitSettled();
        }
        site.ring.awaitIdle(); // the drain may have started a repair
    }

    private void checkPins() {
        List<Row> after = site.rows();
        assertThat(pins(after, "operator"))
                .as("the pins that this step must not change")
                .isEqualTo(pins(before, "operator"));
        assertThat(pins(after, "publisher"))
                .as("the copies of the current version")
                .containsAll(mayWithdraw ? Set.of() : pins(before, "publisher"));
        assertThat(after)
                .as("pinned content is on disk")
                .filteredOn(row -> !row.owners().isEmpty())
                .allMatch(row -> row.isComplete() && site.has(row.node(), row.version()));
        pinnedByName.retainAll(after.stream()
                .filter(row -> !row.owners().isEmpty())
                .map(row -> List.of(row.node(), row.name(), row.version()))
                .toList());
        before = after;
    }

    /** A node releases its copy of an earlier published version in the background. */
    private Set<String> pins(List<Row> rows, String ofOwner) {
        return rows.stream()
                .filter(mayChange.negate())
                .flatMap(row -> row.owners().stream()
                        .filter(ofOwner::equals)
                        .filter(owner -> owner.equals("operator")
                                || site.versions.get(PUBLISHED).reversed().indexOf(row.version()) == 0)
                        .map(owner -> String.join(" ", row.node(), row.name(), row.version(), owner)))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private void removeAll() throws IOException, InterruptedException {
        command(site.nodes.getFirst(), "unpin", "--everywhere", PUBLISHED);
        for (LocalNode node : site.nodes) {
            List<String> names = NamesTest.names(node).stream().distinct().toList();
            if (!names.isEmpty()) {
                assertThat(command(
                                        node,
                                        Stream.concat(Stream.of("rm", "--force"), names.stream())
                                                .toArray(String[]::new))
                                .exitCode())
                        .isZero();
            }
            assertThat(NamesTest.names(node)).isEmpty();
            assertThat(node.metric("ringpull_store_pinned_bytes", Map.of())).isZero();
            assertThat(NamesTest.ls(node, "--unnamed"))
                    .as("files that %s keeps without a name", node)
                    .filteredOn(blob -> !unpublished.contains(
                            List.of(node.name(), blob.path("name").asText())))
                    .noneMatch(blob -> blob.path("size_bytes").asInt() == HistorySite.FILE_BYTES);
        }
    }
}
