package ringpull.catalog.name;

import java.util.List;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.store.NamedContent;

/** Records nothing. */
public final class NoArrivals implements Arrivals {
    @Override
    public void folder(NamedContent content) {}

    @Override
    public void image(ImageName name, Digest manifest) {}

    @Override
    public void served(Source source, Digest digest, long sizeBytes) {}

    @Override
    public void model(String name, String commit, List<NamedContent.Part> parts, boolean isWhole) {}

    @Override
    public void url(String url, Digest digest, long sizeBytes) {}

    @Override
    public void hidden(String url, Digest digest, long sizeBytes) {}
}
