package ringpull.core.manifest;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/** Follows the symbolic links of a list of files within that list, for readers that know only files. The list is not trusted. */
public final class ListedLinks {
    /** The kernel's limit for the links in one path. */
    private static final int HOPS_MAX = 40;

    /** Links to folders that have further links multiply the entries. */
    private static final int VISITS_MAX = ManifestJson.FILES_MAX;

    /** Bounds the work for targets that are long, and that many links lead through. */
    private static final int NAMES_MAX = 8 * VISITS_MAX;

    private static final int PATH_CHARS_MAX = 4_096;
    private static final int PATHS_CHARS_MAX = 32 << 20;

    private final Set<String> files;
    private final Map<String, String> links;
    private final Predicate<String> isHidden;
    private final NavigableSet<String> entries = new TreeSet<>();
    private final SortedMap<String, String> reached = new TreeMap<>();
    private final Deque<String> entered = new ArrayDeque<>();
    private Optional<String> problem = Optional.empty();
    private long visits;
    private long names;
    private long pathChars;

    /**
     * Follows all links.
     *
     * @param links the targets, by the links' paths
     * @param isHidden the entries that are left out, also where a link leads to them
     */
    public ListedLinks(
            Set<String> files, Collection<String> emptyFolders, Map<String, String> links, Predicate<String> isHidden) {
        this.files = files;
        this.links = links;
        this.isHidden = isHidden;
        if (!links.isEmpty()) {
            entries.addAll(files);
            entries.addAll(links.keySet());
            emptyFolders.forEach(folder -> entries.add(folder + "/"));
        }
        links.keySet().stream().sorted().forEach(link -> visit(link, link));
    }

    /** The path of the file that each further path leads to. */
    public SortedMap<String, String> reached() {
        return reached;
    }

    /** Why {@link #reached} does not stand for all links. */
    public Optional<String> problem() {
        return problem;
    }

    private void visit(String path, String entry) {
        pathChars += path.length();
        visits++;
        if (isSpent() || path.length() > PATH_CHARS_MAX) {
            report("its links lead to too many files");
        } else if (!isHidden.test(entry) && !entry.endsWith("/")) {
            Optional<String> target = links.containsKey(entry) ? resolve(entry) : Optional.of(entry);
            if (target.isEmpty()) {
                report("its link " + entry + " has no target in it");
            } else if (!files.contains(target.get())) {
                enter(path, entry, target.get());
            } else if (!isHidden.test(target.get())) {
                reached.put(path, target.get());
            }
        }
    }

    private boolean isSpent() {
        return visits > VISITS_MAX || names > NAMES_MAX || pathChars > PATHS_CHARS_MAX;
    }

    private void enter(String path, String link, String folder) {
        String prefix = folder.isEmpty() ? "" : folder + "/";
        if (link.startsWith(prefix) || entered.contains(link) || entered.size() == HOPS_MAX) {
            report("its link " + link + " leads to a folder that contains it");
            return;
        }
        entered.push(link);
        for (String entry : entries.tailSet(prefix)) {
            if (!entry.startsWith(prefix) || isSpent()) {
                break;
            }
            visit(path + "/" + entry.substring(prefix.length()), entry);
        }
        entered.pop();
    }

    private void report(String found) {
        problem = problem.or(() -> Optional.of(found));
    }

    /** Returns the path of a file or a folder, name by name as the kernel would. */
    private Optional<String> resolve(String link) {
        Deque<String> rest = new ArrayDeque<>(List.of(link.split("/", -1)));
        String at = "";
        for (int hops = 0; !rest.isEmpty(); ) {
            String name = rest.pop();
            String next = at.isEmpty() ? name : at + "/" + name;
            String target = links.get(next);
            if (++names > NAMES_MAX || files.contains(at) || (name.equals("..") && at.isEmpty())) {
                return Optional.empty();
            } else if (name.equals("..")) {
                at = at.substring(0, Math.max(0, at.lastIndexOf('/')));
            } else if (target != null) {
                if (target.isEmpty()
                        || target.startsWith("/")
                        || target.length() > PATH_CHARS_MAX
                        || ++hops > HOPS_MAX) {
                    return Optional.empty();
                }
                List.of(target.split("/", -1)).reversed().forEach(rest::push);
            } else if (!name.isEmpty() && !name.equals(".")) {
                String below = entries.ceiling(next + "/");
                if (!files.contains(next) && (below == null || !below.startsWith(next + "/"))) {
                    return Optional.empty();
                }
                at = next;
            }
        }
        return Optional.of(at);
    }
}
