package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Path;
import ringpull.host.os.TestMount;

class PageCacheOnXfsTest extends PageCacheOnExt4Test {
    @Override
    TestMount mount(Path at) throws IOException, InterruptedException {
        return TestMount.xfs(at, directory.resolve("image"));
    }
}
