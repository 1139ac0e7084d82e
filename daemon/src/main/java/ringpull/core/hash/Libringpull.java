package ringpull.core.hash;

/** The jnr-ffi binding of {@code native/src/ringpull.h}. Pointers are passed as numbers to avoid allocation. */
public interface Libringpull {
    int ringpull_version();

    String ringpull_instructions();

    void ringpull_sha256(long values, long data, long stride, long blocks, int lanes);
}
