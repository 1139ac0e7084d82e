package ringpull.core.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Reads the {@code [[library]]} tables. */
final class LibraryReader {
    private static final int TABLES_MAX = 64;

    private LibraryReader() {}

    static List<Path> read(Keys root) {
        List<Path> paths = new ArrayList<>();
        for (Keys keys : root.tables("library", TABLES_MAX)) {
            keys.find("path", Values::path)
                    .ifPresentOrElse(path -> paths.add(path.normalize()), () -> keys.problem("path", "is missing"));
            keys.end();
        }
        return paths;
    }
}
