package ringpull.bench;

import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.bench.FarServer.Reply;
import ringpull.bench.FarServer.Request;

/** A public bucket of an S3 server, with one folder. */
record FarBucket(NavigableMap<String, Content> files) {
    static final String HOST = "bucket.test";
    static final String ENDPOINT = "https://" + HOST;
    static final String NAME = "s3://data/set/";

    private static final String FOLDER = "/data/set/";
    private static final int PAGE_FILES = 1_000;
    private static final Pattern TOKEN = Pattern.compile("continuation-token=(\\d+)");

    static String url(String file) {
        return ENDPOINT + FOLDER + file;
    }

    Reply answer(Request request) {
        if (!request.path().startsWith(FOLDER)) {
            Matcher token = TOKEN.matcher(request.query());
            return new Reply(200, Map.of(), Content.of(page(token.find() ? Integer.parseInt(token.group(1)) : 0)));
        }
        Content file = files.get(request.path().substring(FOLDER.length()));
        return file == null ? Reply.empty(404, Map.of()) : Reply.file(request, Map.of("ETag", etag(file)), file);
    }

    private String page(int first) {
        List<String> entries = files.entrySet().stream()
                .skip(first)
                .limit(PAGE_FILES)
                .map(file -> "<Contents><Key>set/" + file.getKey() + "</Key><Size>"
                        + file.getValue().size() + "</Size><ETag>" + etag(file.getValue()) + "</ETag></Contents>")
                .toList();
        int next = first + PAGE_FILES;
        String more = next < files.size()
                ? "<IsTruncated>true</IsTruncated><NextContinuationToken>" + next + "</NextContinuationToken>"
                : "";
        return "<ListBucketResult>" + String.join("", entries) + more + "</ListBucketResult>";
    }

    private static String etag(Content file) {
        return "\"" + System.identityHashCode(file) + "\"";
    }
}
