package ringpull.api.control;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.manifest.ContentPart;
import ringpull.core.text.SafeText;
import ringpull.core.trace.Journal;
import ringpull.v1.TraceReply;

/** Builds the reply to {@code trace}. The journal's capacity bounds its size. */
final class TraceAnswer {
    private static final int DETAIL_CHARS_MAX = 1000;

    private static final String NOT_REQUESTED =
            "no client has requested this image from this node recently. If containerd has just pulled it, the pull"
                    + " bypassed Ringpull: see ringpull status";

    private TraceAnswer() {}

    static TraceReply of(Journal journal, Digest digest) {
        return reply(journal, List.of(digest)).setRoot(digest.toString()).build();
    }

    static TraceReply of(Journal journal, Image image) {
        TraceReply.Builder reply = reply(
                journal,
                image.name(),
                image.parts().stream().map(ContentPart::digest).toList());
        Set<String> content = image.parts().stream()
                .filter(part -> part.role() == ContentPart.Role.CONFIG || part.role() == ContentPart.Role.LAYER)
                .map(part -> part.digest().toString())
                .collect(Collectors.toSet());
        boolean isRequested = reply.getEntriesList().stream()
                .anyMatch(entry -> entry.getEvent().equals("answer") || content.contains(entry.getDigest()));
        return reply.setRoot(image.root().toString())
                .setNote(isRequested ? "" : NOT_REQUESTED)
                .build();
    }

    /**
     * Lists the answers that clients got for an image whose blobs cannot be listed.
     *
     * @throws PullFailed if there are none
     */
    static TraceReply ofUnlisted(Journal journal, ImageName name, PullFailed why) throws PullFailed {
        TraceReply.Builder reply = reply(
                journal, name, ImageName.isTag(name.reference()) ? List.of() : List.of(Digest.parse(name.reference())));
        if (reply.getEntriesCount() == 0) {
            throw why;
        }
        return reply.setNote("its blobs cannot be listed: " + why.getMessage()).build();
    }

    /** Answers for a tag that did not resolve are in the journal under the name's mark, which is not shown. */
    private static TraceReply.Builder reply(Journal journal, ImageName name, List<Digest> blobs) {
        Digest mark = NameMark.digest(name);
        TraceReply.Builder reply =
                reply(journal, Stream.concat(Stream.of(mark), blobs.stream()).toList());
        reply.getEntriesBuilderList().stream()
                .filter(entry -> entry.getDigest().equals(mark.toString()))
                .forEach(TraceReply.Entry.Builder::clearDigest);
        return reply.setImage(name.toString());
    }

    static TraceReply of(Journal journal, FileSet set) {
        Map<String, String> paths = new HashMap<>();
        List<Digest> digests = new ArrayList<>();
        for (ModelFiles.File file : set.files()) {
            if (file.digest().isPresent()
                    && paths.putIfAbsent(file.digest().get().toString(), file.path()) == null) {
                digests.add(file.digest().get());
            }
        }
        Digest mark = ModelFiles.mark(set.version());
        digests.add(mark);
        TraceReply.Builder reply = reply(journal, digests)
                .setImage(set.name())
                .setRoot(set.version())
                .setNote(set.note());
        reply.getEntriesBuilderList()
                .forEach(entry -> entry.setFile(paths.getOrDefault(entry.getDigest(), ""))
                        .setDigest(entry.getDigest().equals(mark.toString()) ? "" : entry.getDigest()));
        return reply.build();
    }

    private static TraceReply.Builder reply(Journal journal, List<Digest> digests) {
        TraceReply.Builder reply = TraceReply.newBuilder();
        digests.stream()
                .flatMap(digest -> journal.of(digest).stream())
                .sorted(Comparator.comparing(Journal.Entry::at))
                .map(TraceAnswer::entry)
                .forEach(reply::addEntries);
        return reply.addAllSources(TraceSources.of(journal.transfers(Set.copyOf(digests)::contains)));
    }

    private static TraceReply.Entry entry(Journal.Entry entry) {
        String detail = entry.detail();
        return TraceReply.Entry.newBuilder()
                .setAtMs(entry.at().toEpochMilli())
                .setDigest(entry.digest().toString())
                .setEvent(entry.event())
                .setSource(entry.source())
                .setBytes(entry.bytes())
                .setDetail(SafeText.shorten(detail, DETAIL_CHARS_MAX + 1, "…"))
                .build();
    }
}
