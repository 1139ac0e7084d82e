package ringpull.api.control;

import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Resolved;
import ringpull.origin.OriginException;
import ringpull.origin.url.RemoteFile;
import ringpull.v1.Contents;

/** Tells a command which version of a URL's file it will get, so that it can compare that with its listing before the download. */
final class UrlVersions {
    private UrlVersions() {}

    /** Adds the version if the caller wants it. The download reuses the server's answer. */
    static Contents addTo(Contents contents, Granted granted) throws PullFailed, InterruptedException {
        Resolved resolved = granted.find(contents.getId())
                .filter(name -> name.request().getWantsUrlVersion())
                .map(Granted.Name::resolved)
                .orElse(null);
        if (!(resolved instanceof Resolved.Web(RemoteFile file))) {
            return contents;
        }
        try {
            RemoteFile.Version version = file.version();
            return contents.toBuilder()
                    .setUrlVersion(Contents.UrlVersion.newBuilder()
                            .setSizeBytes(version.sizeBytes())
                            .setValidator(version.validator()))
                    .build();
        } catch (OriginException e) {
            granted.take(contents.getId()).resolved().close();
            throw ContentCall.failed(e);
        }
    }
}
