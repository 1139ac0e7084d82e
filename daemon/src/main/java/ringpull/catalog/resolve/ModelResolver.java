package ringpull.catalog.resolve;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.HubToken;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.core.text.Remedy;

/** Resolves a model to the files of one commit. */
final class ModelResolver {
    private final Catalog.Services services;
    private final PublishedModels published;

    ModelResolver(Catalog.Services services, PublishedModels published) {
        this.published = published;
        this.services = services;
    }

    Resolved resolve(Reference.Model reference, Caller caller) throws PullFailed, InterruptedException {
        ModelName name = ModelName.of(reference).only(caller.filter());
        if (published.covers(name)) {
            return published.resolve(name, caller.identity());
        }
        long startNanos = System.nanoTime();
        ModelFiles model = admit(name, caller.hubToken());
        Map<ContentPart, Source> parts = services.pulls().withStoredNames(model.parts());
        for (ContentPart file : parts.keySet()) {
            services.hub()
                    .hashedSince(file.digest(), startNanos)
                    .ifPresent(hub -> caller.progress().accept(PartProgress.passed(file, hub)));
        }
        return new Resolved.FileList(
                model.name().toString(),
                model.commit(),
                model.files(),
                parts,
                model.record().map(list -> Map.of(list, Source.RING_ONLY)).orElse(Map.of()),
                model.isWhole(),
                () -> notes(model));
    }

    private ModelFiles admit(ModelName name, String token) throws PullFailed, InterruptedException {
        Optional<String> authorization = authorization(token);
        try {
            ModelFiles listed = services.hub().withRetries(() -> ModelFiles.of(name, services.hub(), authorization));
            return services.signatures().isPresent()
                    ? services.signatures().get().models().admit(listed, authorization)
                    : listed;
        } catch (HubFailed e) {
            throw explain(e);
        }
    }

    ModelFiles describe(Reference.Model reference, String token) throws PullFailed, InterruptedException {
        ModelName name = ModelName.of(reference);
        try {
            return published.covers(name)
                    ? published.describe(name)
                    : ModelFiles.of(name, services.hub(), authorization(token));
        } catch (HubFailed e) {
            throw explain(e);
        }
    }

    private static Optional<String> authorization(String token) {
        return token.isEmpty() ? Optional.empty() : Optional.of(HubToken.authorization(token));
    }

    private static PullFailed explain(HubFailed failure) {
        String message = String.valueOf(failure.getMessage());
        if (failure instanceof HubFailed.NeedsToken) {
            return PullFailed.hidden(message);
        }
        return new PullFailed(
                failure.reason(),
                failure.isNotFound() || failure.reason() == Reason.UNSIGNED
                        ? message
                        : "cannot list the model's files: " + message
                                + (Remedy.isIn(message) ? "" : ": " + failure.remedy()));
    }

    private List<String> notes(ModelFiles model) {
        Optional<String> stale = model.age().isPresent()
                        && !model.name().revision().equals(model.commit())
                ? Optional.of("the hub is unavailable, and the revision may have moved since it was last resolved")
                : Optional.empty();
        Optional<String> signature =
                services.signatures().flatMap(policies -> policies.note(model.name(), model.commit()));
        return Stream.concat(stale.stream(), signature.stream()).toList();
    }
}
