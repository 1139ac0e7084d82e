package ringpull.core.text;

import com.fasterxml.jackson.databind.ObjectMapper;

/** Holds the JSON mapper with default settings, and nothing else, so that Jackson is loaded only at its first use. */
public final class Mapper {
    /** Shared by all threads, so never configure it. Code that needs other settings creates its own mapper. */
    public static final ObjectMapper JSON = new ObjectMapper();

    private Mapper() {}
}
