package ringpull.store.rocksdb;

import java.nio.file.Path;
import ringpull.Slow;

/** The process is killed. */
@Slow
class KillTest extends CrashContract {
    @Override
    int times() {
        return 5;
    }

    @Override
    Path state() {
        return temporary.resolve("state");
    }

    @Override
    void cut(ProcessHandle child) {
        child.destroyForcibly();
    }

    @Override
    void restore() {}
}
