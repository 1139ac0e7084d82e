package ringpull.api.admin;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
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
    private final Map<String, PinReply.Pinned> versions = new LinkedHashMap<>();
    private final List<String> nodes = new ArrayList<>();

    RingRelease(NodeAdmin node, OtherMembers others) {
        this.node = node;
        this.others = others;
    }

    /** @param onOthers what the name stands for on other nodes */
    ReleaseOnReply run(Selection selection, String name, List<String> onOthers)
            throws IOException, InterruptedException {

        List<MissedNode> missed = new ArrayList<>();
        try {
            if (selection.includesSelf()) {
                add(node.name(), node.releaseAny(request(name)).getEntriesList());
            }
        } catch (StatusRuntimeException e) {
            missed.add(OtherMembers.missed(
                    node.name(), MissReason.FAILED, String.valueOf(e.getStatus().getDescription())));
        }
        missed.addAll(others.ask(
                selection,
                channel -> onOthers.stream()
                        .map(one -> MemberAdminGrpc.newBlockingStub(channel).release(request(one)))
                        .flatMap(reply -> reply.getEntriesList().stream())
                        .toList(),
                (member, entries) -> add(member.name(), entries)));
        return ReleaseOnReply.newBuilder()
                .addAllEntries(versions.values())
                .addAllNodes(nodes.stream().sorted().toList())
                .addAllMissed(missed)
                .addAllLeft(selection.left())
                .build();
    }

    private static PinRequest request(String name) {
        return PinRequest.newBuilder().setName(name).build();
    }

    private void add(String name, List<PinReply.Pinned> entries) {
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
