package ringpull.fetch;

import ringpull.core.blob.Source;

/** A download, and the place that its first client has named. */
public record RunningDownload(Fetch fetch, Source source) {}
