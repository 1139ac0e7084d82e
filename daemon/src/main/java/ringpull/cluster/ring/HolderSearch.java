package ringpull.cluster.ring;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/**
 * Finds holders among the members whose inventories this node knows only in part. A few such members are asked directly. Otherwise one
 * member of each <em>group</em> is asked, which answers from its index, and asks those of its group that it does not know either.
 * Each node always asks the same members, and different nodes ask different ones.
 *
 * <p>Only {@link #isNeeded}, {@link #disown} and {@link #holders} are thread-safe.
 */
final class HolderSearch {
    static final int GROUPS = 32;

    /** Further searches end at once, without a result. */
    private static final int SEARCHES_MAX = 16_384;

    /** How long a result answers further searches. Many nodes often miss the same blob at once. */
    private static final Duration RESULT_REUSED = Duration.ofSeconds(2);

    /** How long {@link #holders} lists a holder after the last call for that blob. */
    private static final Duration HOLDER_KEPT = Duration.ofMinutes(1);

    private static final long LAST_HOLDER_NANOS = 10 * Time.SECONDS;

    private final Time time;
    private final Peers peers;
    private final MemberTable table;
    private final Exchanges exchanges;
    private final HolderCalls calls;
    private final ToLongFunction<Digest> storedSizes;
    private final Map<Key, Search> running = new HashMap<>();
    private final Set<Key> ended;
    private final Map<Digest, List<Holders.Holder>> found;

    /** It is asked first, because the files of a data set have the same holders. */
    private int lastHolder = MemberNumbers.NONE;

    private long lastHolderUntilNanos;

    private record Key(Digest digest, boolean isInOwnGroup) {}

    HolderSearch(Time time, Peers peers, Exchanges exchanges, ToLongFunction<Digest> storedSizes) {
        this.time = time;
        this.peers = peers;
        this.exchanges = exchanges;
        this.storedSizes = storedSizes;
        table = peers.table();
        calls = new HolderCalls(time, exchanges, this::learn, this::disown);
        ended = Caches.set(SEARCHES_MAX, RESULT_REUSED, time::nowNanos);
        found = Caches.map(SEARCHES_MAX, HOLDER_KEPT, time::nowNanos);
    }

    /** Whether a search could find a holder that the index lacks. */
    boolean isNeeded() {
        return IntStream.range(0, table.capacity()).anyMatch(this::isUnknown);
    }

    private boolean isUnknown(int number) {
        Inventory inventory = table.inventoryOrNull(number);
        return (inventory == null || !inventory.isComplete())
                && (canAnswer(number) || (inventory != null && inventory.isLossy()));
    }

    private boolean canAnswer(int number) {
        Member member = table.memberOrNull(number);
        return member != null
                && number != peers.selfOrdinal()
                && table.counts(number)
                && peers.sharesInventories(member);
    }

    private boolean isAlive(int member) {
        return table.status(member) == Membership.Status.ALIVE;
    }

    /** Forgets a holder that lacks the blob. */
    void disown(MemberId member, Digest digest) {
        List<Holders.Holder> known = found.get(digest);
        if (known != null) {
            found.replace(
                    digest,
                    known,
                    known.stream()
                            .filter(holder -> !holder.member().id().equals(member))
                            .toList());
        }
    }

    /** The holders in the index, and the live ones that a search has found. */
    List<Holders.Holder> holders(Digest digest) {
        List<Holders.Holder> indexed = peers.index().holders(digest);
        List<Holders.Holder> searched = found.get(digest);
        if (searched == null) {
            return indexed;
        }
        found.replace(digest, searched, searched); // renews it, for a long download
        return Stream.concat(indexed.stream(), searched.stream().filter(holder -> isValid(holder.member())))
                .distinct()
                .toList();
    }

    /** Once the member's inventory is complete, only the index counts. */
    private boolean isValid(Member holder) {
        int member = table.find(holder.id());
        return member != MemberNumbers.NONE && holder.equals(table.memberOrNull(member)) && isUnknown(member);
    }

    private void learn(MessageBody.Holding holding) {
        int member = table.find(holding.member());
        if (member != MemberNumbers.NONE && isUnknown(member)) {
            found.put(
                    holding.digest(),
                    Stream.concat(
                                    Stream.of(new Holders.Holder(table.member(member), holding.sizeBytes())),
                                    found.getOrDefault(holding.digest(), List.of()).stream()
                                            .filter(other ->
                                                    !other.member().id().equals(holding.member())))
                            .limit(RingLimits.HOLDERS_FOUND)
                            .toList());
            Stream.of(new Key(holding.digest(), false), new Key(holding.digest(), isInOwnGroup(member)))
                    .flatMap(key -> Stream.ofNullable(running.get(key)))
                    .forEach(search -> search.isFound = true);
            lastHolder = member;
            lastHolderUntilNanos = time.nowNanos() + LAST_HOLDER_NANOS;
        }
    }

    /** @param done runs when a holder is known, or all members have answered or failed */
    void search(Digest digest, Runnable done) {
        start(new Key(digest, false), done, search -> {
            if (time.nowNanos() < lastHolderUntilNanos
                    && isUnknown(lastHolder)
                    && canAnswer(lastHolder)
                    && isAlive(lastHolder)) {
                search.ask(lastHolder, false, isAnswered -> {
                    lastHolderUntilNanos = isAnswered ? lastHolderUntilNanos : 0;
                    askRing(search);
                });
            } else {
                askRing(search);
            }
        });
        calls.send();
    }

    private void askRing(Search search) {
        List<Integer> unknown = live().filter(this::isUnknown).boxed().toList();

        int[] delegates = delegates();
        unknown.stream().collect(Collectors.groupingBy(table::group)).forEach((group, members) -> {
            if (((unknown.size() <= GROUPS || members.size() == 1)
                            && members.stream().allMatch(this::canAnswer))
                    || delegates[group] == MemberNumbers.NONE) {
                search.askEach(members);
            } else {
                search.ask(delegates[group], true, isAnswered -> search.askEach(isAnswered ? List.of() : members));
            }
        });
    }

    /** The member that this node asks for each group. Only an eligible one is sure to know all others. */
    private int[] delegates() {
        int[] delegates = new int[GROUPS];
        Arrays.fill(delegates, MemberNumbers.NONE);
        long[] scores = new long[GROUPS];
        live().forEach(member -> {
            int group = table.group(member);
            long score = Keepers.score(table.fingerprint(peers.selfOrdinal()), table.fingerprint(member));
            if (score >= scores[group] && table.eligible(member) && isAlive(member) && canAnswer(member)) {
                scores[group] = score;
                delegates[group] = member;
            }
        });
        return delegates;
    }

    private IntStream live() {
        return IntStream.range(0, table.liveCount()).map(table::live);
    }

    private boolean isInOwnGroup(int member) {
        return table.group(member) == table.group(peers.selfOrdinal());
    }

    /** Responds to another member's search. */
    void answer(long exchange, Rumor asker, MessageBody.Find question) {
        List<Digest> digests = peers.sharesInventories(asker.member()) ? question.digests() : List.of();
        List<Integer> unknown = question.isForGroup()
                ? live().filter(this::isInOwnGroup)
                        .filter(this::isAlive)
                        .filter(this::isUnknown)
                        .boxed()
                        .toList()
                : List.of();
        int[] open = {1};
        Runnable done = () -> {
            if (--open[0] == 0) {
                exchanges.answer(
                        exchange,
                        asker,
                        new MessageBody.Found(digests.stream()
                                .flatMap(digest -> holdings(digest, question.isForGroup()))
                                .toList()),
                        Bundle.empty());
            }
        };
        if (!unknown.isEmpty()) {
            for (Digest digest : digests) {
                open[0]++;
                start(new Key(digest, true), done, search -> search.askEach(unknown));
            }
        }
        done.run();
        calls.send();
    }

    private Stream<MessageBody.Holding> holdings(Digest digest, boolean isForGroup) {
        int slot = table.inventory(peers.selfOrdinal()).slot();
        long ownBytes = peers.index().sizeAt(slot, Fingerprint.of(digest));
        if (ownBytes < 0 && peers.index().sizeAt(slot, Change.UNANNOUNCED) >= 0) {
            ownBytes = storedSizes.applyAsLong(digest);
        }
        Stream<Holders.Holder> own = ownBytes < 0
                ? Stream.empty()
                : Stream.of(new Holders.Holder(peers.self().member(), ownBytes));
        return Stream.concat(
                        own,
                        isForGroup
                                ? holders(digest).stream()
                                        .filter(holder -> isInOwnGroup(
                                                table.find(holder.member().id())))
                                : Stream.empty())
                .limit(RingLimits.HOLDERS_FOUND)
                .map(holder -> new MessageBody.Holding(digest, holder.member().id(), holder.sizeBytes()));
    }

    /** An earlier result does not count for a group, because only the member that reads a blob learns that a holder has lost it. */
    private boolean isKnown(Key key) {
        return key.isInOwnGroup
                ? peers.index().holders(key.digest).stream()
                        .anyMatch(holder ->
                                isInOwnGroup(table.find(holder.member().id())))
                : !holders(key.digest).isEmpty();
    }

    private void start(Key key, Runnable done, Consumer<Search> ask) {
        Search search = running.get(key);
        if (search != null) {
            search.waiting.add(done);
        } else if (ended.contains(key) || isKnown(key) || running.size() >= SEARCHES_MAX) {
            done.run();
        } else {
            search = new Search(key);
            search.waiting.add(done);
            running.put(key, search);
            ask.accept(search);
            search.endIf(search.openCalls == 0);
        }
    }

    private final class Search {
        private final Key key;
        private final List<Runnable> waiting = new ArrayList<>();
        private int openCalls;
        private boolean isFound;

        Search(Key key) {
            this.key = key;
        }

        void askEach(List<Integer> members) {
            members.stream().filter(HolderSearch.this::canAnswer).forEach(member -> ask(member, false, _ -> {}));
        }

        /** @param otherwise runs if the search goes on, and learns whether the member has answered */
        void ask(int member, boolean isForGroup, Consumer<Boolean> otherwise) {
            openCalls++;
            calls.add(table.member(member), isForGroup, key.digest, isAnswered -> {
                openCalls--;
                endIf(isFound);
                if (equals(running.get(key))) {
                    otherwise.accept(isAnswered);
                    endIf(openCalls == 0);
                }
            });
        }

        void endIf(boolean isOver) {
            if (isOver && running.remove(key, this)) {
                ended.add(key);
                waiting.forEach(Runnable::run);
            }
        }
    }
}
