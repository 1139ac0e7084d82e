package ringpull.api.pod;

import java.util.List;
import java.util.Optional;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ListEntry;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.NodeRemoval;
import ringpull.v1.RemoveReply;
import ringpull.v1.RemoveRequest;
import ringpull.v1.VersionsReply;

/** Removes from replies what concerns other names, or shows whether a node had a blob before the Pod added it. */
final class PodReplies {
    private PodReplies() {}

    static ListReply list(Rights rights, ListRequest request, ListReply reply) {
        boolean isForeign = !request.getName().isEmpty() && !rights.owns(request.getName());
        List<ListEntry> own = reply.getEntriesList().stream()
                .filter(entry -> !isForeign && rights.owns(entry.getName()))
                .map(entry -> entry(entry, request.getEverywhere()))
                .toList();
        return reply.toBuilder()
                .clearEntries()
                .addAllEntries(own)
                .setTotal(own.size())
                .build();
    }

    /** A node's own listing counts the holders of the blobs, under whatever name. The ring's counts the nodes that have this name. */
    private static ListEntry entry(ListEntry entry, boolean isOfRing) {
        ListEntry.Builder shown = entry.toBuilder().setPresentBytes(entry.getComplete() ? entry.getSizeBytes() : 0);
        return (isOfRing ? shown : shown.setNodes(entry.getComplete() ? 1 : 0)).build();
    }

    static VersionsReply versions(Rights rights, VersionsReply reply) {
        VersionsReply.Builder shown = reply.toBuilder().clearVersions();
        reply.getVersionsList().stream()
                .filter(version -> rights.owns(version.getName()))
                .forEach(shown::addVersions);
        return shown.build();
    }

    /** The reasons for a refusal name other Pods and other uses of a blob. */
    static RemoveReply remove(RemoveRequest request, RemoveReply reply) {
        String refusal = request.getEverywhere()
                ? "a version stays, because it is the current one, is in use or was pinned by an operator, or because"
                        + " too few nodes have answered: see ringpull ls --everywhere"
                : "a version stays, because its name keeps it on this node, or it is in use: add --everywhere";
        RemoveReply.Builder shown = reply.toBuilder();
        for (NodeRemoval.Builder node : shown.getNodesBuilderList()) {
            node.setFreedBytes(node.getFreedBytes() + node.getSharedBytes());
            if (node.getRefusalsCount() > 0) {
                node.clearRefusals().addRefusals(refusal);
            }
        }
        List<NodeRemoval> named = shown.getNodesList().stream()
                .filter(node -> node.getNamesCount() + node.getRefusalsCount() > 0)
                .toList();
        return shown.clearNodes().addAllNodes(named).build();
    }

    /** The progress of a download shows which blobs were there already. */
    static Optional<ImagePullEvent> event(ImagePullEvent event) {
        return Optional.of(event)
                .filter(_ -> !event.hasBlob() || event.getBlob().getState() == ImagePullEvent.State.FAILED);
    }
}
