package ringpull.origin.oci;

/**
 * The repository that a login is for.
 *
 * @param path the path as in image names
 * @param pathThere the path at the endpoint, which may add a prefix
 */
record RepositoryScope(String path, String pathThere) {
    /** The scope in the syntax of token servers. */
    String toPull() {
        return "repository:" + pathThere + ":pull";
    }
}
