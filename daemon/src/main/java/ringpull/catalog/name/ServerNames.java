package ringpull.catalog.name;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import ringpull.core.blob.Reference;
import ringpull.store.NamedContent;
import ringpull.store.Names;

/** Keeps files under one hidden name for each bucket or server when there are too many names, so that {@code rm} still finds them. */
final class ServerNames {
    private static final String VERSION = "older";

    /** The names of this many servers may exceed the limit on names. */
    private static final int SERVERS_MAX = 256;

    private ServerNames() {}

    static boolean isOne(NamedContent header) {
        return header.isHidden() && header.version().equals(VERSION);
    }

    /** What the user types to select only this record. */
    static String typed(NamedContent header) {
        return header.name() + "@" + VERSION;
    }

    /** Forgets the records with these headers, and adds the stored files of URLs to the names of their servers. */
    static void replace(Names names, List<NamedContent> headers, Instant now) throws IOException {
        Map<String, List<NamedContent>> byServer = new HashMap<>();
        for (NamedContent header : headers) {
            if ((header.isHidden() || header.kind() == NamedContent.Kind.URL)
                    && !header.version().equals(VERSION)) {
                byServer.computeIfAbsent(server(header.name()), _ -> new ArrayList<>())
                        .add(header);
            } else if (!header.isHidden() || byServer.size() >= SERVERS_MAX) {
                names.forget(header);
            } else {
                byServer.putIfAbsent(header.name(), new ArrayList<>());
            }
        }
        for (Map.Entry<String, List<NamedContent>> server : byServer.entrySet()) {
            if (!server.getValue().isEmpty()) {
                merge(
                        names,
                        new NamedContent(server.getKey(), NamedContent.Kind.HIDDEN, VERSION, List.of(), now),
                        server.getValue());
            }
        }
    }

    private static void merge(Names names, NamedContent server, List<NamedContent> headers) throws IOException {
        List<NamedContent.Part> parts = new ArrayList<>();
        names.find(server.id()).ifPresent(known -> parts.addAll(known.parts()));
        for (NamedContent header : headers) {
            names.find(header.id()).ifPresent(known -> parts.addAll(known.parts()));
        }
        names.replace(server.with(
                parts.stream().filter(part -> !names.isMissing(part)).distinct().toList()));
        for (NamedContent header : headers) {
            names.forget(header);
        }
    }

    private static String server(String url) {
        int slash = url.indexOf(
                '/', url.length() - Reference.parse(url).withoutScheme().length());
        return slash < 0 ? url + "/" : url.substring(0, slash + 1);
    }
}
