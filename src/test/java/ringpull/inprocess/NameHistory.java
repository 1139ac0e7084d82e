package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import ringpull.cli.Ran;
import ringpull.core.limits.Wait;
import ringpull.inprocess.ChangingRegistry.Answer;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.inprocess.ChangingRegistry.Token;
import ringpull.inprocess.ModelledClient.Kind;
import ringpull.transport.Await;

/**
 * A random history of pushes, deletions, changed access, faults and pulls on three nodes. A pull must end as it does without the ring. In
 * an outage, {@link LastAnswers} decides. The seed alone fixes the steps.
 */
final class NameHistory {
    /** The one node with a login, by which the registry can shut it out. */
    private static final String ROBOT_NODE = "n3";

    private static final List<String> REPOSITORIES = List.of("team/app", "team/app", "approved/app");
    private static final List<String> TAGS = List.of("v1", "v2");
    private static final Duration NOTICES = Duration.ofSeconds(20);

    /** Longer than the interval at which a waiting lookup reads the clock. */
    private static final Duration SLOW_ANSWER = Duration.ofMillis(250);

    final List<String> log = new ArrayList<>();

    /** The pulls that the ring has served although the direct one failed in an outage. */
    int survived;

    /** How often the registry has recovered slowly. */
    int recoveries;

    private final ChangingRegistryFixture site;
    private final ChangingRegistry registry;
    private final Random random;
    private final List<Image> images = new ArrayList<>();
    private final List<Name> pushed = new ArrayList<>();
    private final List<Name> pulled = new ArrayList<>();

    /** The images that a node has downloaded whole with its own rights, as {@code REPOSITORY@DIGEST}. */
    private final Set<String> cached = new HashSet<>();

    /** Positions in the registry's log. The anonymous requests there were made for the user of a command on {@link #ROBOT_NODE}. */
    private final BitSet forUsers = new BitSet();

    private List<LocalNode> nodes = List.of();

    private enum Client {
        CONTAINERD,
        PODMAN,
        COMMAND
    }

    private record Name(String repository, String reference) {
        @Override
        public String toString() {
            return repository + (reference.contains(":") ? "@" : ":") + reference;
        }
    }

    private record Pull(LocalNode node, Client client, boolean hasLogin, Name name) {
        Kind kind() {
            return client == Client.PODMAN ? Kind.PODMAN : Kind.CONTAINERD;
        }

        String nodeLogin() {
            return node.name().equals(ROBOT_NODE) ? ChangingRegistry.ROBOT : ChangingRegistry.ANONYMOUS;
        }
    }

    /** @param errors those of the daemon, even if the client has got the image from the registry */
    private record Result(Optional<String> root, List<String> errors) {}

    NameHistory(ChangingRegistryFixture site, long seed) {
        this.site = site;
        this.registry = site.registry;
        this.random = new Random(seed);
    }

    void run(int steps) throws IOException, InterruptedException {
        nodes = site.ring.grow(
                3,
                config -> config.more(
                        registry.table(config.name().equals(ROBOT_NODE) ? ChangingRegistry.robot(ROBOT_NODE) : "")));
        push();
        push();
        for (int step = 0; step < steps; step++) {
            int choice = random.nextInt(100);
            if (registry.fault() != Fault.NONE && choice < 22) {
                fail(Fault.NONE);
            } else if (choice < 8) {
                fail(any(List.copyOf(EnumSet.complementOf(EnumSet.of(Fault.NONE)))));
            } else if (choice >= 97 && registry.fault() == Fault.NONE) {
                recoverSlowly();
            } else if (choice >= 94 && registry.fault() == Fault.NONE) {
                moveTagAndFailOnce();
            } else if (choice >= 90) {
                push();
            } else if (choice >= 80) {
                withdrawOrRestore();
            } else {
                compare(new Pull(any(nodes), any(List.of(Client.values())), random.nextInt(3) == 0, anyName()));
            }
        }
    }

    private <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private <T> T recent(List<T> choices) {
        return any(choices.subList(Math.max(0, choices.size() - 5), choices.size()));
    }

    private Name anyName() {
        int choice = random.nextInt(10);
        if (!pulled.isEmpty() && choice < (registry.fault() == Fault.NONE ? 3 : 7)) {
            return recent(pulled);
        }
        return choice == 9 ? new Name(any(REPOSITORIES), recent(images).root()) : recent(pushed);
    }

    private void fail(Fault fault) {
        log.add("fault: " + fault);
        registry.fail(fault);
    }

    /** Pushes a new image, or an old one again, perhaps to another repository. */
    private void push() {
        if (images.isEmpty() || random.nextInt(4) > 0) {
            images.add(Image.of(images.size(), random.nextBoolean()));
        }
        Image image = random.nextInt(4) == 0 ? recent(images) : images.getLast();
        push(new Name(any(REPOSITORIES), any(TAGS)), image);
    }

    private void push(Name tag, Image image) {
        log.add("push " + tag + " = " + image.root());
        registry.push(tag.repository(), tag.reference(), image);
        pushed.addAll(List.of(tag, new Name(tag.repository(), image.root())));
    }

    /** A single server error is no outage, whatever its Retry-After says. The first pull ends any earlier pause. */
    private void moveTagAndFailOnce() throws IOException, InterruptedException {
        Name tag = new Name(any(REPOSITORIES), any(TAGS));
        Pull pull = new Pull(any(nodes), any(List.of(Client.values())), false, tag);
        compare(pull);
        images.add(Image.of(images.size(), random.nextBoolean()));
        push(tag, images.getLast());
        log.add("one 503");
        AtomicBoolean mayFail = new AtomicBoolean(true);
        forNodes(tag, exchange -> {
            boolean fails = mayFail.getAndSet(false);
            if (fails) {
                exchange.getResponseHeaders().set("Retry-After", "3600");
                registry.refuse(exchange, 503, "UNAVAILABLE", "busy");
            }
            return fails;
        });
        compare(pull);
        registry.rule((_, _) -> false);
    }

    /** The registry is silent during one pull. Then the tag moves, and the answer for it takes longer than a digest would wait. */
    private void recoverSlowly() throws IOException, InterruptedException {
        Name tag = new Name(any(REPOSITORIES), any(TAGS));
        Pull pull = new Pull(any(nodes), any(List.of(Client.values())), false, tag);
        Image next = Image.of(images.size(), random.nextBoolean());
        compare(pull);
        if (status(pull, pull.nodeLogin()) != 200 || status(pull, ChangingRegistry.ANONYMOUS) != 200) {
            return;
        }
        log.add("silence");
        AtomicBoolean isFirst = new AtomicBoolean(true);
        CountDownLatch recovered = new CountDownLatch(1);
        forNodes(tag, exchange -> {
            if (isFirst.getAndSet(false)) {
                site.ring.clock().advance(Wait.REGISTRY_SILENCE);
                recovered.await();
                return false;
            }
            registry.refuse(exchange, 503, "UNAVAILABLE", "busy"); // so that the other nodes fail without a wait
            return true;
        });
        try {
            compare(pull);
            images.add(next);
            push(tag, next);
            log.add("a slow answer");
            forNodes(tag, _ -> {
                site.ring.clock().advance(Wait.KNOWN_SILENCE);
                Thread.sleep(SLOW_ANSWER);
                return false;
            });
            compare(pull);
        } finally {
            registry.rule((_, _) -> false);
            int before = registry.answers().size();
            recovered.countDown();
            Await.until(
                    "the answer to the first request",
                    () -> isFirst.get() || registry.answers().size() > before);
        }
        recoveries++;
    }

    private interface Trouble {
        boolean answer(HttpExchange exchange) throws IOException, InterruptedException;
    }

    /** Applies to the nodes' lookups of a tag. */
    private void forNodes(Name tag, Trouble trouble) {
        String path = "/v2/" + tag.repository() + "/manifests/" + tag.reference();
        registry.rule((exchange, token) ->
                token.isOfNode() && exchange.getRequestURI().getPath().equals(path) && trouble.answer(exchange));
    }

    /** The manifest for this platform, which is the root itself unless that is an index. */
    private String platform(String root) {
        return images.stream()
                .filter(image -> image.root().equals(root))
                .map(image -> image.manifests().getLast().digest().toString())
                .findFirst()
                .orElse(root);
    }

    private void withdrawOrRestore() {
        Name name = anyName();
        boolean isRestricted =
                !registry.privateRepositories.isEmpty() || !registry.blocked.isEmpty() || !registry.shutOut.isEmpty();
        switch (random.nextInt(isRestricted ? 10 : 4)) {
            case 0 -> {
                log.add("delete " + name);
                registry.delete(name.repository(), name.reference());
            }
            case 1 -> {
                log.add("make private: " + name.repository());
                registry.privateRepositories.add(name.repository());
            }
            case 2 -> {
                String root = registry.digestOf(name.repository(), name.reference());
                String manifest = name.repository() + "@" + (random.nextBoolean() ? root : platform(root));
                log.add("block " + manifest);
                registry.blocked.add(manifest);
            }
            case 3 -> {
                log.add("shut out " + ROBOT_NODE);
                registry.shutOut.add(ROBOT_NODE);
            }
            default -> {
                log.add("restore all access");
                registry.privateRepositories.clear();
                registry.blocked.clear();
                registry.shutOut.clear();
            }
        }
    }

    private int status(Pull pull, String login) {
        return switch (registry.fault()) {
            case ERROR_500, ERROR_503, NO_CONNECTION -> 503;
            default -> {
                Token token = new Token(login, pull.node().name(), false);
                String repository = pull.name().repository();
                String root = registry.digestOf(repository, pull.name().reference());
                int ofRoot = registry.status(token, repository, true, root);
                yield ofRoot == 200 ? registry.status(token, repository, true, platform(root)) : ofRoot;
            }
        };
    }

    private void compare(Pull pull) throws IOException, InterruptedException {
        Name name = pull.name();
        pulled.add(name);
        Optional<String> direct = site.directly(pull.node().name(), pull.kind(), pull.hasLogin())
                .pull(name.repository(), name.reference());
        int forClient = status(pull, pull.hasLogin() ? ChangingRegistry.USER : ChangingRegistry.ANONYMOUS);
        int forNode = status(pull, pull.nodeLogin());
        log.add("%s: %s%s pulls %s, directly %d"
                .formatted(pull.node(), pull.client(), pull.hasLogin() ? " with a login" : "", name, forClient));
        assertThat(direct.isPresent()).as("the direct pull").isEqualTo(forClient == 200);

        if (forClient != 429 && forClient != 503) {
            assertThat(through(pull).root()).as("the direct pull's result").isEqualTo(direct);
        } else if (forNode != forClient) {
            // The node's own login escapes the limit, so the client may gain the current image, but no other.
            Optional<String> current = Optional.of(registry.digestOf(name.repository(), name.reference()))
                    .filter(_ -> forNode == 200);
            assertThat(through(pull).root()).isIn(current, Optional.empty());
        } else if (forClient == 429 && pull.client() == Client.PODMAN) {
            assertThat(through(pull).root())
                    .as("the mirror cannot know whether podman has a login")
                    .isEmpty();
        } else {
            compareInOutage(pull);
        }
    }

    /** Records and inventories travel in the background. The registry answers nothing meanwhile, so a repetition hides no other fault. */
    private void compareInOutage(Pull pull) throws IOException, InterruptedException {
        Name name = pull.name();
        Await.until("a pull that follows the registry's last answer", NOTICES, () -> {
            LastAnswers last = new LastAnswers(answersToNodes());
            Optional<String> allowed = last.allowed(pull.nodeLogin(), name.repository(), name.reference())
                    .filter(root -> !last.isRefused(pull.nodeLogin(), name.repository(), platform(root)));
            boolean isRequired = allowed.filter(root -> cached.contains(name.repository() + "@" + root))
                            .isPresent()
                    && last.isUndisputed(name.repository(), name.reference())
                    && last.isUndisputed(name.repository(), platform(allowed.get()));
            Optional<String> root = through(pull).root();
            if (root.equals(allowed) || (root.isEmpty() && !isRequired)) {
                survived += root.isPresent() ? 1 : 0;
                return true;
            }
            note("    but the last answer is " + allowed.orElse("a refusal, or there is none"));
            return false;
        });
    }

    private List<Answer> answersToNodes() {
        List<Answer> all = registry.answers();
        return IntStream.range(0, all.size())
                .filter(i -> !forUsers.get(i) || !all.get(i).token().login().equals(ChangingRegistry.ANONYMOUS))
                .mapToObj(all::get)
                .filter(answer -> answer.token().isOfNode())
                .toList();
    }

    private Result through(Pull pull) throws IOException, InterruptedException {
        int before = registry.answers().size();
        boolean asksForUser = pull.client() == Client.COMMAND
                && pull.hasLogin()
                && pull.node().name().equals(ROBOT_NODE);
        registry.anonymousDaemon = asksForUser ? ROBOT_NODE : "";
        Result result = pull.client() == Client.COMMAND ? command(pull) : runtime(pull);
        pull.node().awaitIdle();
        if (asksForUser) {
            List<Answer> all = registry.answers();
            IntStream.range(before, all.size())
                    .filter(i -> all.get(i).isCheck())
                    .forEach(forUsers::set);
        }
        note("    " + result.root().orElse("failed") + " " + result.errors());
        if (result.errors().isEmpty() && status(pull, pull.nodeLogin()) == 200) {
            result.root().ifPresent(root -> cached.add(pull.name().repository() + "@" + root));
        }
        return result;
    }

    /** Keeps a repeated pull from filling the log. */
    private void note(String line) {
        if (log.reversed().stream().takeWhile(old -> old.startsWith(" ")).count() < 4) {
            log.add(line);
        }
    }

    private Result runtime(Pull pull) throws IOException, InterruptedException {
        ModelledClient client = site.through(pull.node(), pull.kind(), pull.hasLogin());
        Optional<String> root =
                client.pull(pull.name().repository(), pull.name().reference());
        return new Result(
                root,
                client.refusals.stream()
                        .map(refusal -> (refusal.status() + " " + refusal.body()).strip())
                        .toList());
    }

    private Result command(Pull pull) throws IOException {
        Ran ran = site.command(pull.node(), pull.hasLogin(), pull.name().toString());
        return ran.exitCode() == 0
                ? new Result(Optional.of(ran.json().path("root").asText()), List.of())
                : new Result(Optional.empty(), List.of(ran.err().strip()));
    }
}
