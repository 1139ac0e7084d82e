package ringpull.api.control;

import java.util.List;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.url.ObjectListing;
import ringpull.core.blob.Reason;

/**
 * The files that {@code holders} or {@code trace} is asked about: those of a model or of a bucket's folder.
 *
 * @param note may be empty
 */
record FileSet(String name, String version, String note, List<ModelFiles.File> files) {
    static FileSet of(ModelFiles model) {
        String note = model.age()
                .map(age -> "the hub is unavailable; using its response from " + age.toMinutes() + " min ago")
                .orElse("");
        return new FileSet(model.name().toString(), model.commit(), note, model.files());
    }

    static FileSet of(ObjectListing listing, List<ObjectListing.File> files) {
        return new FileSet(
                listing.name(),
                listing.version(),
                "",
                files.stream()
                        .map(file -> new ModelFiles.File(
                                file.path(),
                                file.sizeBytes(),
                                file.digest(),
                                file.digest().isEmpty() ? "no node has this version" : "",
                                Reason.OK))
                        .toList());
    }
}
