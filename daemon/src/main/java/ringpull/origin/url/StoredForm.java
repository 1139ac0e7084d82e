package ringpull.origin.url;

import java.util.function.UnaryOperator;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;

/** Recognizes successful responses of object stores whose bytes are not the file that the caller means. */
public final class StoredForm {
    private StoredForm() {}

    /**
     * Azure sends a directory as an empty blob.
     *
     * @param header returns the value for a name in lower case, or an empty text
     */
    public static boolean isDirectory(UnaryOperator<String> header) {
        return header.apply("x-ms-resource-type").equals("directory")
                || Boolean.parseBoolean(header.apply("x-ms-meta-hdi_isfolder"));
    }

    /** Closes the response and throws, unless it has the file. */
    static void requireFile(EndpointAnswer reached) throws OriginException {
        UnaryOperator<String> header = name -> reached.answer().header(name).orElse("");
        if (isDirectory(header)) {
            throw refusal(
                    reached,
                    "which is a directory: to get its files, end its name with a slash, omit the query, and put a SAS"
                            + " into AZURE_STORAGE_SAS_TOKEN");
        }
        // Google's own programs decompress such an object.
        if (header.apply("x-goog-stored-content-encoding").equalsIgnoreCase("gzip")
                && header.apply("content-encoding").equalsIgnoreCase("gzip")) {
            throw refusal(
                    reached,
                    "which is compressed, because it is stored with Content-Encoding: gzip. Upload it without that,"
                            + " such as without gsutil's -z");
        }
    }

    private static OriginException refusal(EndpointAnswer reached, String why) {
        reached.close();
        return reached.answer().malformed(reached.path() + ", " + why);
    }
}
