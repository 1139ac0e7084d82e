package ringpull.volume.mount;

/** How a folder is mounted. Its files are the store's own, so a write would change them for every other mount too. */
public enum MountType {
    /** A container runtime can make its copy of this mount writable. */
    BIND,

    /** No copy can be made writable, and runc 1.2 and later does not start a container that asks for that. */
    LOCKED_BIND,

    /** No copy can be made writable. It hides the store's file system, and does not show files that are added later. */
    OVERLAY,

    /** A bind mount on a host that cannot use an overlay. */
    OVERLAY_IF_POSSIBLE
}
