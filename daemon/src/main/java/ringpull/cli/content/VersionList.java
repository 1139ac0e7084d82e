package ringpull.cli.content;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Reference;
import ringpull.v1.ListEntry;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.PublishingGrpc;
import ringpull.v1.VersionsReply;
import ringpull.v1.VersionsRequest;

/** What {@code ringpull ls} shows for published names: their content on the selected nodes, and their history. */
record VersionList(ListReply content, VersionsReply history) {
    /** The request must fit into one message. */
    private static final int NAMES_MAX = 257;

    /** @param content empty if no selected node has the version */
    record Row(VersionsReply.Version version, Optional<ListEntry> content) {}

    /** Empty unless the request has a name with {@code ring://}. */
    static Optional<VersionList> ask(ControlClient daemon, ListRequest request) throws CommandFailed {
        if (!(Reference.parse(request.getName()) instanceof Reference.Published published)) {
            return Optional.empty();
        }
        return Optional.of(
                published.text().endsWith("/")
                        ? below(daemon, request, published.text())
                        : of(daemon, request, published));
    }

    private static VersionList of(ControlClient daemon, ListRequest request, Reference.Published published)
            throws CommandFailed {
        ListReply content = daemon.list(request);
        Optional<Reference.Versioned> one = published.versioned();
        String name = one.map(Reference.Versioned::name).orElse(published).text();
        VersionsReply all = history(daemon, VersionsRequest.newBuilder().addNames(name));
        List<VersionsReply.Version> selected = all.getVersionsList().stream()
                .filter(version -> one.isEmpty() || one.get().selects(version.getVersion()))
                .toList();
        return new VersionList(
                content,
                all.toBuilder().clearVersions().addAllVersions(selected).build());
    }

    /** The daemon's patterns have no prefixes for published names, so that no command can remove or unpin by one. */
    private static VersionList below(ControlClient daemon, ListRequest request, String prefix) throws CommandFailed {
        ListReply all = daemon.list(request.toBuilder().clearName().build());
        List<ListEntry> entries = all.getEntriesList().stream()
                .filter(entry -> entry.getName().startsWith(prefix))
                .toList();
        ListReply content = all.toBuilder()
                .clearEntries()
                .addAllEntries(entries)
                .setTotal(entries.size() + all.getTotal() - all.getEntriesCount())
                .build();
        List<String> names = entries.stream()
                .map(ListEntry::getName)
                .distinct()
                .limit(NAMES_MAX)
                .toList();
        return new VersionList(
                content,
                history(daemon, VersionsRequest.newBuilder().setPrefix(prefix).addAllNames(names)));
    }

    private static VersionsReply history(ControlClient daemon, VersionsRequest.Builder request) throws CommandFailed {
        return daemon.call(channel -> PublishingGrpc.newBlockingStub(channel).versions(request.build()));
    }

    /** By name, in the order of its history. Content that is not in the history comes last. */
    List<Row> rows() {
        Map<List<String>, ListEntry> unmatched = new LinkedHashMap<>();
        content.getEntriesList().forEach(entry -> unmatched.put(List.of(entry.getName(), entry.getVersion()), entry));
        List<Row> rows = new ArrayList<>();
        for (VersionsReply.Version version : history.getVersionsList()) {
            rows.add(new Row(
                    version, Optional.ofNullable(unmatched.remove(List.of(version.getName(), version.getVersion())))));
        }
        for (ListEntry entry : unmatched.values()) {
            rows.add(new Row(
                    VersionsReply.Version.newBuilder()
                            .setName(entry.getName())
                            .setVersion(entry.getVersion())
                            .build(),
                    Optional.of(entry)));
        }
        rows.sort(Comparator.comparing(row -> row.version.getName()));
        return rows;
    }
}
