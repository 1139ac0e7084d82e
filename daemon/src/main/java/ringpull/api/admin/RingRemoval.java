package ringpull.api.admin;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.name.Removal;
import ringpull.catalog.publish.Withdrawals;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.limits.Wait;
import ringpull.core.text.SafeText;
import ringpull.store.NamedContent;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.NodeRemoval;
import ringpull.v1.RemoveReply;
import ringpull.v1.RemoveRequest;

/**
 * One {@code rm}. The selected nodes first remove the names. Then they remove the copies of those blobs that have no name, such as one
 * that was pulled by its digest.
 */
final class RingRemoval {
    private static final String CALLER = "a command on this node";

    /** Limits for what is kept of one member's reply. */
    private static final int LINES_MAX = 16;

    private static final int LINE_CHARS_MAX = 500;

    private final NodeAdmin node;
    private final OtherMembers others;
    private final RemoveReply.Builder reply = RemoveReply.newBuilder();
    private final NodeRemoval.Builder own = NodeRemoval.newBuilder();
    private final Map<Member, NodeRemoval.Builder> answered = new HashMap<>();
    private final Set<ByteString> digests = new HashSet<>();

    RingRemoval(NodeAdmin node, OtherMembers others) {
        this.node = node;
        this.others = others;
    }

    /**
     * @param selection empty for this node alone
     * @param onOthers what other nodes call each name
     */
    RemoveReply run(RemoveRequest request, Optional<Selection> selection, Map<String, List<String>> onOthers)
            throws IOException, InterruptedException {
        boolean includesSelf = selection.map(Selection::includesSelf).orElse(true);
        Set<String> unknown = new LinkedHashSet<>(request.getNamesList());
        if (includesSelf) {
            NodeRemoval removal = node.remove(request, CALLER);
            keepUnknown(unknown, removal, List::of);
            addOwn(removal);
        }
        RemoveRequest sent = request.toBuilder()
                .clearNames()
                .addAllNames(onOthers.values().stream().flatMap(List::stream).toList())
                .build();
        if (selection.isPresent()) {
            reply.addAllLeft(selection.get().left());
            reply.addAllMissed(others.ask(
                    selection.get(),
                    channel -> MemberAdminGrpc.newBlockingStub(channel).remove(sent),
                    (member, removal) -> {
                        keepUnknown(unknown, removal, name -> onOthers.getOrDefault(name, List.of()));
                        add(member, removal);
                    }));
        }
        if (!digests.isEmpty() && !request.getSparesCopies()) {
            removeCopies(request, sent, includesSelf);
        }

        List<NodeRemoval.Builder> removals = new ArrayList<>(answered.values());
        removals.add(own);
        boolean isRefused = removals.stream().anyMatch(removal -> removal.getRefusalsCount() > 0);
        List<String> removed = removals.stream()
                .flatMap(removal -> removal.getNamesList().stream())
                .toList();
        // A command that was refused altogether has changed nothing.
        if (selection.isPresent()
                && request.getOn().isEmpty()
                && !request.getDryRun()
                && !(isRefused && removed.isEmpty())) {
            withdraw(request, removed, unknown);
        }
        removals.stream()
                .filter(removal -> removal.getNamesCount() + removal.getRefusalsCount() + removal.getBlobs() > 0)
                .sorted(Comparator.comparing(NodeRemoval.Builder::getNode))
                .forEach(reply::addNodes);
        unknown.stream().map(RingRemoval::reported).distinct().forEach(reply::addUnknown);
        return reply.setDryRun(request.getDryRun()).build();
    }

    private void withdraw(RemoveRequest request, List<String> removed, Set<String> unknown)
            throws IOException, InterruptedException {
        if (Stream.concat(removed.stream(), request.getNamesList().stream()).noneMatch(Withdrawals::isPublished)) {
            return;
        }
        List<NamePattern> patterns =
                request.getNamesList().stream().map(NamePattern::parse).toList();
        Withdrawals.Withdrawn withdrawn =
                node.withdrawals().withdraw(patterns, removed, NameVersion.State.REMOVED, !request.getForce());
        for (NamedContent version : withdrawn.versions()) {
            if (unknown.removeIf(name -> NamePattern.parse(name).selects(version))) {
                own.addNames(version.name()); // no node had its files any more
            }
        }
        withdrawn
                .unconfirmed()
                .forEach(name -> own.addRefusals("too few nodes have recorded that " + name
                        + " was removed: see ringpull members, and run the command again"));
    }

    /** @param onNode what the answering node calls a name */
    private static void keepUnknown(Set<String> names, NodeRemoval removal, Function<String, List<String>> onNode) {
        Set<String> unknown =
                removal.getUnknownList().stream().map(RingRemoval::reported).collect(Collectors.toSet());
        names.removeIf(
                name -> !onNode.apply(name).stream().map(RingRemoval::reported).allMatch(unknown::contains));
    }

    /** A node reports an unknown name in its canonical spelling, and without credentials. */
    private static String reported(String name) {
        return Reference.parse(name).withoutCredentials();
    }

    private void removeCopies(RemoveRequest local, RemoveRequest sent, boolean includesSelf)
            throws IOException, InterruptedException {
        RemoveRequest request = sent.toBuilder().addAllUnnamedCopies(digests).build();
        if (includesSelf) {
            addOwn(node.remove(local.toBuilder().addAllUnnamedCopies(digests).build(), CALLER));
        }
        reply.addAllMissed(others.ask(
                List.copyOf(answered.keySet()),
                Wait.ADMIN_CALL,
                channel -> MemberAdminGrpc.newBlockingStub(channel).remove(request),
                this::add));
    }

    private void addOwn(NodeRemoval removal) {
        own.setNode(removal.getNode()).addAllNames(removal.getNamesList()).addAllRefusals(removal.getRefusalsList());
        count(own, removal);
    }

    private void add(Member member, NodeRemoval removal) {
        NodeRemoval.Builder sum = answered.computeIfAbsent(member, _ -> NodeRemoval.newBuilder());
        sum.setNode(member.name())
                .addAllNames(cut(removal.getNamesList()))
                .addAllRefusals(cut(removal.getRefusalsList()));
        count(sum, removal);
    }

    private void count(NodeRemoval.Builder sum, NodeRemoval removal) {
        sum.setBlobs(sum.getBlobs() + removal.getBlobs())
                .setFreedBytes(sum.getFreedBytes() + removal.getFreedBytes())
                .setSharedBytes(sum.getSharedBytes() + removal.getSharedBytes());
        for (ByteString digest : removal.getDigestsList()) {
            if (digest.size() == Digest.SIZE_BYTES && digests.size() < Removal.DIGESTS_MAX) {
                digests.add(digest);
            }
        }
    }

    private static List<String> cut(List<String> lines) {
        return lines.stream()
                .limit(LINES_MAX)
                .map(line -> SafeText.shorten(line, LINE_CHARS_MAX, ""))
                .toList();
    }
}
