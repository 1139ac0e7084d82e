package ringpull.api.control;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.ImageFailed;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ImagePart;
import ringpull.core.trace.Journal;
import ringpull.v1.TraceReply;

/** Builds the reply to {@code trace}. The journal's capacity bounds its size. */
final class TraceAnswer {
    private static final int DETAIL_CHARS_MAX = 1000;

    private TraceAnswer() {}

    static TraceReply of(Journal journal, Digest digest) {
        return reply(journal, List.of(digest)).setRoot(digest.toString()).build();
    }

    static TraceReply of(Journal journal, Image image) {
        return reply(journal, image.parts().stream().map(ImagePart::digest).toList())
                .setImage(image.name().toString())
                .setRoot(image.root().toString())
                .build();
    }

    static TraceReply of(Journal journal, ModelFiles model) {
        Map<String, String> paths = new HashMap<>();
        List<Digest> digests = new ArrayList<>();
        for (ModelFiles.File file : model.files()) {
            if (file.digest().isPresent()
                    && paths.putIfAbsent(file.digest().get().toString(), file.path()) == null) {
                digests.add(file.digest().get());
            }
        }
        TraceReply.Builder reply = reply(journal, digests)
                .setImage(model.name().toString())
                .setRoot(model.commit())
                .setNote(HoldersAnswer.note(model));
        reply.getEntriesBuilderList()
                .forEach(entry -> entry.setFile(paths.getOrDefault(entry.getDigest(), ""))
                        .setSource(ImageFailed.aboutHub(entry.getSource()))
                        .setDetail(ImageFailed.aboutHub(entry.getDetail())));
        return reply.build();
    }

    private static TraceReply.Builder reply(Journal journal, List<Digest> digests) {
        TraceReply.Builder reply = TraceReply.newBuilder();
        digests.stream()
                .flatMap(digest -> journal.of(digest).stream())
                .sorted(Comparator.comparing(Journal.Entry::at))
                .map(TraceAnswer::entry)
                .forEach(reply::addEntries);
        return reply;
    }

    private static TraceReply.Entry entry(Journal.Entry entry) {
        String detail = entry.detail();
        return TraceReply.Entry.newBuilder()
                .setAtMs(entry.at().toEpochMilli())
                .setDigest(entry.digest().toString())
                .setEvent(entry.event())
                .setSource(entry.source())
                .setBytes(entry.bytes())
                .setDetail(detail.length() <= DETAIL_CHARS_MAX ? detail : detail.substring(0, DETAIL_CHARS_MAX) + "…")
                .build();
    }
}
