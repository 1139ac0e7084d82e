package ringpull.api.mirror;

import io.netty.channel.DefaultFileRegion;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;

/**
 * A file region that is sent from the page cache without a copy. Unlike its superclass it leaves the file open, because
 * other parts of the response need it.
 */
final class FilePart extends DefaultFileRegion {
    FilePart(BlobFile file, ByteRange part) {
        super(file.channel(), part.offset(), part.length());
    }

    @Override
    protected void deallocate() {
        // The answer closes the file when its last part is out.
    }
}
