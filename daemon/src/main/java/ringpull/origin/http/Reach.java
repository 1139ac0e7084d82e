package ringpull.origin.http;

/** Where the requests of a pool may go, including redirects and requests for tokens. */
public enum Reach {
    /** Public addresses, over TLS. */
    PUBLIC,
    /** Also the site's private addresses, over TLS. Not loopback, link-local or metadata addresses. */
    SITE,
    /** Any address, also without TLS. */
    ANY
}
