package ringpull.volume.folder;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.list.RelativePath;

/**
 * The entries of a tree that have no content: symbolic links with their targets, and empty folders. They are created after the last
 * file, and nothing is listed below them, so nothing is written through a link.
 */
public record LinksAndFolders(List<Map.Entry<String, Path>> links, List<String> folders) {
    public static final LinksAndFolders NONE = new LinksAndFolders(List.of(), List.of());

    /** The empty folders of a bucket. A key may have any text, so markers whose names no folder can have are left out. */
    public static LinksAndFolders ofMarkers(List<String> folders) {
        return new LinksAndFolders(
                List.of(),
                folders.stream()
                        .filter(folder -> RelativePath.ofEntry(folder).isPresent())
                        .toList());
    }

    public LinksAndFolders {
        links = links.stream().sorted(Map.Entry.comparingByKey()).toList();
        folders = folders.stream().sorted().toList();
    }

    public LinksAndFolders and(LinksAndFolders other) {
        return new LinksAndFolders(
                Stream.concat(links.stream(), other.links.stream()).toList(),
                Stream.concat(folders.stream(), other.folders.stream()).toList());
    }

    /** Has one text for each entry. */
    public Stream<String> describe() {
        return Stream.concat(
                links.stream().map(Object::toString), folders.stream().map(name -> name + "/"));
    }

    /** Fails if a folder has something else in place of one of these. A link to a folder may stand for an empty one. */
    public void check(Path top) throws IOException {
        for (Map.Entry<String, Path> link : links) {
            checkLink(top, link);
        }
        for (String name : folders) {
            if (ArtifactCopy.exists(top, name) && !Files.isDirectory(top.resolve(name))) {
                throw new IOException(name + " " + PlacedLayer.State.DIFFERS);
            }
        }
    }

    private static void checkLink(Path top, Map.Entry<String, Path> link) throws IOException {
        Path there = top.resolve(link.getKey());
        if (ArtifactCopy.exists(top, link.getKey()) && !standsFor(there, link.getValue())) {
            throw new IOException(link.getKey() + " " + PlacedLayer.State.DIFFERS + ". In the source it is a link to "
                    + link.getValue());
        }
    }

    /** Without the daemon, release 0.5.0 copied the file behind a link that leaves the shares. */
    private static boolean standsFor(Path there, Path target) throws IOException {
        return Files.isSymbolicLink(there)
                ? Files.readSymbolicLink(there).equals(target)
                : target.isAbsolute()
                        && Files.isRegularFile(there)
                        && Files.isRegularFile(target)
                        && Files.mismatch(there, target) < 0;
    }

    /** Creates those that are missing. */
    public void addTo(ArtifactCopy copy) throws IOException {
        TargetFolder target = copy.target();
        for (String name : folders) {
            if (Files.isDirectory(target.path().resolve(name))) {
                continue;
            }
            if (Files.isWritable(target.path())) {
                target.enter(parse(name)).close();
            } else { // release 0.5.0 has written it for another user
                copy.progress()
                        .note("the empty folder " + name
                                + " is missing, and you may not create it: ask the owner to pull again");
            }
        }
        for (Map.Entry<String, Path> link : links) {
            RelativePath path = parse(link.getKey());
            try (Descriptor folder = target.enter(path.parent())) {
                target.createLink(folder.path().resolve(path.name()), link.getValue());
            } catch (FileAlreadyExistsException e) {
                checkLink(target.path(), link);
                target.syncLinksLater();
            }
        }
    }

    static RelativePath parse(String name) throws IOException {
        try {
            return RelativePath.parse(name);
        } catch (IllegalArgumentException e) {
            throw new IOException(name + " cannot be created: " + e.getMessage(), e);
        }
    }
}
