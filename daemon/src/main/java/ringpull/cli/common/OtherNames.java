package ringpull.cli.common;

import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Reference;
import ringpull.core.text.HostList;
import ringpull.core.text.SafeText;
import ringpull.v1.ListEntry;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;

/**
 * Finds the content that a name of {@code ls}, {@code rm} or {@code unpin} seems to select, but does not: other tags of a repository,
 * other revisions of a model, and other nodes' files under the same path. It uses only listings, which every release answers.
 */
public final class OtherNames {
    private static final int NAMED_MAX = 8;

    private final ControlClient daemon;
    private final NodesOption nodes;
    private final Predicate<ListEntry> isRelevant;
    private @Nullable ListReply all;

    /** @param isRelevant selects the entries on which the command could act */
    public OtherNames(ControlClient daemon, NodesOption nodes, Predicate<ListEntry> isRelevant) {
        this.daemon = daemon;
        this.nodes = nodes;
        this.isRelevant = isRelevant;
    }

    /** Adds the tag that is assumed if an image's name has none. */
    public static String withTag(String name) {
        return Reference.parse(name) instanceof Reference.Image image && lacksTag(image) ? name + ":latest" : name;
    }

    private static boolean lacksTag(Reference.Image image) {
        String text = image.text();
        return image.isInRegistry() && !text.contains("@") && text.lastIndexOf(':') <= text.lastIndexOf('/');
    }

    /**
     * Returns a message with the other names of the repository, if it has any. A name that was found and has its tag or revision gets
     * none.
     */
    public Optional<String> inRepository(String name, boolean wasFound) {
        Optional<String> repository = repository(name);
        if (repository.isEmpty()) {
            return Optional.empty();
        }
        String assumed = "";
        String selected = "";
        Reference reference = Reference.parse(name);
        if (reference instanceof Reference.Image image && lacksTag(image)) {
            assumed = "a name without a tag means :latest. ";
            selected = image.name().toString();
        } else if (reference instanceof Reference.Model model && model.parts().group("revision") == null) {
            if (ModelName.of(model).file().isEmpty()) {
                return Optional.empty(); // selects all revisions
            }
            assumed = "a file without a revision means @main. ";
            selected = ModelName.of(model).toString().replaceFirst("@main", "");
        } else if (wasFound) {
            return Optional.empty();
        }
        String start = assumed + (assumed.isEmpty() ? "other" : "Other") + " names of " + repository.get();
        try {
            ListReply listing = all();
            List<String> others = others(listing, repository.get(), selected);
            if (!others.isEmpty()) {
                return Optional.of(start + " on " + nodes.someNodes() + ": " + first(others));
            }
            return listing.getTotal() > listing.getEntriesCount()
                    ? Optional.of(start + " may exist, but there are too many names to list them all")
                    : Optional.empty();
        } catch (CommandFailed e) {
            return Optional.of(start + " could not be listed: " + e.getMessage());
        }
    }

    private List<String> others(ListReply listing, String repository, String selected) {
        return listing.getEntriesList().stream()
                .filter(isRelevant)
                .map(ListEntry::getName)
                .distinct()
                .filter(other -> !other.equals(selected))
                .filter(other -> repository(other).filter(repository::equals).isPresent())
                .toList();
    }

    private static String first(List<String> names) {
        return names.stream().limit(NAMED_MAX).map(SafeText::line).collect(Collectors.joining(", "))
                + (names.size() > NAMED_MAX ? ", and " + (names.size() - NAMED_MAX) + " more" : "");
    }

    /** The canonical name of an image's or a model's repository. The hub ignores its case. */
    private static Optional<String> repository(String name) {
        try {
            return switch (Reference.parse(name)) {
                case Reference.Image image
                when image.isInRegistry() -> Optional.of(image.name().source().toString());
                case Reference.Model model ->
                    Optional.of(ModelName.of(model)
                            .toString()
                            .replaceFirst("(?s)@.*", "")
                            .toLowerCase(Locale.ROOT));
                default -> Optional.empty();
            };
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /**
     * Returns a message if other nodes have added other files under this path. Call it before the command changes anything, because
     * a path selects the files that this node lists under it.
     */
    public Optional<String> underPath(String name) throws CommandFailed {
        if (!nodes.isWanted() || !(Reference.parse(name) instanceof Reference.Added)) {
            return Optional.empty();
        }
        Set<String> own = daemon.list(ListRequest.newBuilder().setName(name).build()).getEntriesList().stream()
                .map(ListEntry::getVersion)
                .collect(Collectors.toSet());
        List<ListEntry> others = list(name).getEntriesList().stream()
                .filter(isRelevant)
                .filter(entry -> !own.contains(entry.getVersion()))
                .toList();
        if (others.isEmpty()) {
            return Optional.empty();
        }
        List<String> holders = others.stream()
                .flatMap(entry -> entry.getHoldersList().stream())
                .distinct()
                .toList();
        return Optional.of("other files were added as " + name + " on "
                + (holders.isEmpty() ? "other nodes" : HostList.compress(holders))
                + ", and stay as they are. A path selects only the files that this node lists under it, so run the"
                + " command on the node that has added them");
    }

    private ListReply all() throws CommandFailed {
        if (all == null) {
            all = list("");
        }
        return all;
    }

    private ListReply list(String name) throws CommandFailed {
        return daemon.list(ListRequest.newBuilder()
                .setName(name)
                .setEverywhere(nodes.isWanted())
                .setOn(nodes.selector())
                .build());
    }
}
