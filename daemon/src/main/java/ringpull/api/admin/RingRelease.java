package ringpull.api.admin;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.publish.Withdrawals;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.core.text.SafeText;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;
import ringpull.v1.ReleaseOnReply;

/** One {@code unpin} on several nodes. */
final class RingRelease {
    /** Limits for what is kept of the members' replies. */
    private static final int ENTRIES_MAX = 1_000;

    private static final int ENTRY_BYTES_MAX = 8 << 10;

    private final NodeAdmin node;
    private final OtherMembers others;
    private final boolean isEverywhere;
    private final Map<String, PinReply.Pinned> versions = new LinkedHashMap<>();
    private final List<String> nodes = new ArrayList<>();
    private final Set<String> notes = new LinkedHashSet<>();

    /** @param isEverywhere whether the command has no selector. Only then does a published name give up its copies */
    RingRelease(NodeAdmin node, OtherMembers others, boolean isEverywhere) {
        this.isEverywhere = isEverywhere;
        this.node = node;
        this.others = others;
    }

    /** @param onOthers what the name stands for on other nodes */
    ReleaseOnReply run(Selection selection, String name, List<String> onOthers)
            throws IOException, InterruptedException {

        List<MissedNode> missed = new ArrayList<>();
        try {
            if (selection.includesSelf()) {
                add(node.name(), List.of(node.releaseAny(request(name))));
            }
        } catch (StatusRuntimeException e) {
            missed.add(OtherMembers.missed(
                    node.name(), MissReason.FAILED, String.valueOf(e.getStatus().getDescription())));
        }
        missed.addAll(others.ask(
                selection,
                channel -> onOthers.stream()
                        .map(one -> MemberAdminGrpc.newBlockingStub(channel).release(request(one)))
                        .toList(),
                (member, replies) -> add(member.name(), replies)));
        List<String> names =
                versions.values().stream().map(PinReply.Pinned::getName).toList();
        if (isEverywhere && Stream.concat(names.stream(), Stream.of(name)).anyMatch(Withdrawals::isPublished)) {
            withdraw(name, names, missed);
        }
        return ReleaseOnReply.newBuilder()
                .addAllEntries(versions.values())
                .addAllNodes(nodes.stream().sorted().toList())
                .addAllMissed(missed)
                .addAllNotes(notes)
                .addAllLeft(selection.left())
                .build();
    }

    private void withdraw(String name, List<String> released, List<MissedNode> missed)
            throws IOException, InterruptedException {
        Withdrawals.Withdrawn withdrawn = node.withdrawals()
                .withdraw(List.of(NamePattern.parse(name)), released, NameVersion.State.RELEASED, false);
        if (nodes.isEmpty()) { // no node had a copy any more
            PinReply.Builder reply = PinReply.newBuilder();
            withdrawn
                    .versions()
                    .forEach(version ->
                            reply.addEntriesBuilder().setName(version.name()).setVersion(version.version()));
            add(node.name(), List.of(reply.build()));
        }
        withdrawn
                .unconfirmed()
                .forEach(one -> missed.add(OtherMembers.missed(
                        node.name(),
                        MissReason.FAILED,
                        "too few nodes have recorded that " + one + " was unpinned: run the command again")));
    }

    private PinRequest request(String name) {
        return PinRequest.newBuilder().setName(name).setEverywhere(isEverywhere).build();
    }

    private void add(String name, List<PinReply> replies) {
        List<PinReply.Pinned> entries = replies.stream()
                .flatMap(reply -> reply.getEntriesList().stream())
                .toList();
        replies.stream()
                .flatMap(reply -> reply.getNotesList().stream())
                .limit(notes.size() < ENTRIES_MAX ? 1 : 0)
                .forEach(note -> notes.add(name + ": " + SafeText.shorten(note, ENTRY_BYTES_MAX, "")));
        if (!entries.isEmpty()) {
            nodes.add(name);
        }
        for (PinReply.Pinned entry : entries) {
            if (versions.size() < ENTRIES_MAX && entry.getSerializedSize() <= ENTRY_BYTES_MAX) {
                versions.putIfAbsent(entry.getName() + " " + entry.getVersion(), entry);
            }
        }
    }
}
