package ringpull.origin.http;

import java.net.IDN;
import java.net.InetAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.Deque;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An {@code http://} or {@code https://} URL, parsed as browsers and Go do. Unlike {@link URI}, it accepts underscores in hosts
 * and unescaped characters. {@link #toString} returns only the site, so messages do not reveal signatures.
 *
 * @param scheme {@code http} or {@code https}
 * @param userInfo {@code user:password}, still escaped; empty if there is none
 * @param host in lower case; an IPv6 address without its brackets
 * @param explicitPort -1 if the URL has none
 * @param path begins with a slash
 * @param query with its question mark; empty if there is none
 */
public record HttpUrl(String scheme, String userInfo, String host, int explicitPort, String path, String query) {
    private static final Pattern SCHEME = Pattern.compile("([A-Za-z][A-Za-z0-9+.-]*):(.*)");
    private static final Pattern AUTHORITY =
            Pattern.compile("(?:(.*)@)?(\\[[0-9A-Fa-f:.]{2,45}]|[^\\[\\]@:]{1,253})(?::([0-9]{0,5}))?");
    private static final Pattern HOST = Pattern.compile("[a-z0-9_-][a-z0-9._-]*");
    private static final Pattern BARE_PERCENT = Pattern.compile("%(?![0-9A-Fa-f]{2})");
    private static final Pattern LETTERS = Pattern.compile("\\P{ASCII}+");
    private static final String PATH_SPECIALS = "/-._~!$&'()*+,;=:@";
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    /** @throws IllegalArgumentException if it is not an HTTP URL */
    public static HttpUrl of(URI url) {
        return parse(url.toString());
    }

    /** @throws IllegalArgumentException if it is not an HTTP URL; the message does not quote it */
    public static HttpUrl parse(String text) {
        Matcher absolute = SCHEME.matcher(clean(text));
        if (absolute.matches()) {
            return absolute(absolute.group(1).toLowerCase(Locale.ROOT), absolute.group(2));
        }
        throw noUrl();
    }

    /** As {@link #parse}, for user input: non-ASCII characters are encoded as UTF-8, not taken as bytes. */
    public static HttpUrl typed(String text) {
        int path = text.indexOf('/', text.indexOf("//") + 2);
        return path < 0
                ? parse(text)
                : parse(text.substring(0, path)
                        + LETTERS.matcher(text.substring(path))
                                .replaceAll(letters -> URLEncoder.encode(letters.group(), StandardCharsets.UTF_8)));
    }

    /**
     * Resolves an absolute or relative reference against this URL.
     *
     * @throws IllegalArgumentException if the reference is invalid
     */
    HttpUrl resolve(String reference) {
        String text = clean(reference);
        if (text.isEmpty()) {
            throw noUrl();
        }
        Matcher absolute = SCHEME.matcher(text);
        if (absolute.matches()) {
            return absolute(absolute.group(1).toLowerCase(Locale.ROOT), absolute.group(2));
        }
        if (text.startsWith("//")) {
            return absolute(scheme, text);
        }
        if (text.startsWith("?")) {
            return at(path + text);
        }
        return at(text.startsWith("/") ? text : path.substring(0, path.lastIndexOf('/') + 1) + text);
    }

    private static IllegalArgumentException noUrl() {
        return new IllegalArgumentException("not an http:// or https:// URL");
    }

    /** Removes the fragment and surrounding whitespace. */
    private static String clean(String text) {
        int fragment = text.indexOf('#');
        String clean = (fragment < 0 ? text : text.substring(0, fragment)).strip();
        if (clean.chars().anyMatch(character -> character < ' ' || character == 0x7f)) {
            throw noUrl();
        }
        return clean;
    }

    private static HttpUrl absolute(String scheme, String rest) {
        boolean isHttp = scheme.equals("https") || scheme.equals("http");
        if (!isHttp || !rest.startsWith("//")) {
            throw noUrl();
        }
        int end = 2;
        while (end < rest.length() && rest.charAt(end) != '/' && rest.charAt(end) != '?') {
            end++;
        }
        Matcher authority = AUTHORITY.matcher(rest.substring(2, end));
        if (!authority.matches()) {
            throw noUrl();
        }
        String port = Optional.ofNullable(authority.group(3)).orElse("");
        int number = port.isEmpty() ? -1 : Integer.parseInt(port);
        if (number > 0xffff) {
            throw noUrl();
        }
        String userInfo = Optional.ofNullable(authority.group(1)).orElse("");
        return new HttpUrl(scheme, userInfo, host(authority.group(2)), number, "/", "").at(rest.substring(end));
    }

    private static String host(String text) {
        if (text.startsWith("[")) {
            return text.substring(1, text.length() - 1).toLowerCase(Locale.ROOT);
        }
        String host = text.chars().allMatch(character -> character < 0x80) ? text : IDN.toASCII(text);
        host = host.toLowerCase(Locale.ROOT);
        if (!HOST.matcher(host).matches()) {
            throw noUrl();
        }
        return host;
    }

    /** Another page of the same site. */
    public HttpUrl at(String pathAndQuery) {
        int question = pathAndQuery.indexOf('?');
        String folders = question < 0 ? pathAndQuery : pathAndQuery.substring(0, question);
        String asked = question < 0 ? "" : pathAndQuery.substring(question);
        return new HttpUrl(scheme, userInfo, host, explicitPort, withoutDots(escapePath(folders)), escapeQuery(asked));
    }

    /** Escapes the characters that a path does not allow, including a percent sign that starts no escape. */
    private static String escapePath(String path) {
        StringBuilder escaped = new StringBuilder();
        for (int i = 0; i < path.length(); i++) {
            char c = path.charAt(i);
            boolean alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
            if (alphanumeric || PATH_SPECIALS.indexOf(c) >= 0 || isEscape(path, i)) {
                escaped.append(c);
            } else {
                escape(escaped, c);
            }
        }
        return escaped.toString();
    }

    private static boolean isEscape(String text, int at) {
        return text.charAt(at) == '%'
                && at + 2 < text.length()
                && HexFormat.isHexDigit(text.charAt(at + 1))
                && HexFormat.isHexDigit(text.charAt(at + 2));
    }

    /** Signatures cover the query, so only characters that would break the request line are escaped. */
    private static String escapeQuery(String query) {
        StringBuilder escaped = new StringBuilder();
        for (int i = 0; i < query.length(); i++) {
            char c = query.charAt(i);
            if (c > ' ' && c < 0x7f && c != '"' && c != '<' && c != '>') {
                escaped.append(c);
            } else {
                escape(escaped, c);
            }
        }
        return escaped.toString();
    }

    /** Headers are read byte by byte: a character beyond ASCII is a byte of UTF-8 as it was sent. */
    private static void escape(StringBuilder into, char c) {
        byte[] bytes = c <= 0xff ? new byte[] {(byte) c} : String.valueOf(c).getBytes(StandardCharsets.UTF_8);
        for (byte each : bytes) {
            into.append('%').append(HEX.toHexDigits(each));
        }
    }

    private static String withoutDots(String path) {
        if (!path.contains("/.")) {
            return path.startsWith("/") ? path : "/" + path;
        }
        Deque<String> folders = new ArrayDeque<>();
        String[] all = path.split("/", -1);
        for (int i = 1; i < all.length; i++) {
            boolean last = i == all.length - 1;
            if (all[i].equals("..")) {
                folders.pollLast();
            } else if (!all[i].equals(".")) {
                folders.addLast(all[i]);
                continue;
            }
            if (last) {
                folders.addLast("");
            }
        }
        return "/" + String.join("/", folders);
    }

    /** Appends parameters to the query. */
    public HttpUrl withQuery(String more) {
        return new HttpUrl(scheme, userInfo, host, explicitPort, path, query + (query.isEmpty() ? "?" : "&") + more);
    }

    /** The URL of something in this folder. */
    HttpUrl child(String pathAndQuery) {
        return at(path.replaceFirst("/+$", "") + "/" + pathAndQuery);
    }

    /** Returns the host and port as in an image name. The port is omitted unless the URL specifies one. */
    public String hostAndPort() {
        String bracketed = host.contains(":") ? "[" + host + "]" : host;
        return explicitPort < 0 ? bracketed : bracketed + ":" + explicitPort;
    }

    public boolean isTls() {
        return scheme.equals("https");
    }

    /** Whether the host is a loopback address. */
    boolean isLoopback() {
        try {
            return host.equals("localhost") || InetAddress.ofLiteral(host).isLoopbackAddress();
        } catch (IllegalArgumentException e) {
            return false; // another name
        }
    }

    /** Whether the connection is safe from eavesdropping and tampering. */
    public boolean isConfidential() {
        return isTls() || isLoopback();
    }

    public int port() {
        if (explicitPort >= 0) {
            return explicitPort;
        }
        return isTls() ? 443 : 80;
    }

    /** The Authorization header that browsers make of a user and password in the URL. */
    public Optional<String> basic() {
        if (userInfo.isEmpty()) {
            return Optional.empty();
        }
        String escaped = BARE_PERCENT.matcher(userInfo).replaceAll("%25").replace("+", "%2B");
        String pair = URLDecoder.decode(escaped, StandardCharsets.UTF_8);
        String complete = pair.contains(":") ? pair : pair + ":";
        return Optional.of("Basic " + Base64.getEncoder().encodeToString(complete.getBytes(StandardCharsets.UTF_8)));
    }

    /** Scheme, host and explicit port. Access decisions compare this value. */
    public String site() {
        return scheme + "://" + (host.contains(":") ? "[" + host + "]" : host) + ":" + port();
    }

    @Override
    public String toString() {
        return site();
    }
}
