package ringpull.api.mirror.hub;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Optional;

/**
 * One client's download of one file with the Xet protocol. The client carries it as its access token. A ticket grants nothing: each
 * request is checked like one for the file, with the same credentials. It needs no state, so it survives a restart.
 *
 * @param path of the file, at a commit
 * @param authorization the client's header for the hub
 */
record XetTicket(String path, Optional<String> authorization) {
    /** Starts every ticket. A token without it is refused. */
    static final String VERIFIED = "verified";

    private static final String BEARER = "Bearer ";
    private static final int CHARS_MAX = 12 << 10;

    XetTicket anonymous() {
        return new XetTicket(path, Optional.empty());
    }

    String token() {
        String text = VERIFIED + " " + path
                + authorization.map(header -> " " + header).orElse("");
        return Base64.getUrlEncoder().withoutPadding().encodeToString(text.getBytes(StandardCharsets.ISO_8859_1));
    }

    /** Empty if this Authorization header holds no ticket. */
    static Optional<XetTicket> parse(String header) {
        return header.startsWith(BEARER) ? decode(header.substring(BEARER.length())) : Optional.empty();
    }

    static Optional<XetTicket> decode(String token) {
        if (token.length() > CHARS_MAX) {
            return Optional.empty();
        }
        try {
            String text = new String(Base64.getUrlDecoder().decode(token), StandardCharsets.ISO_8859_1);
            String[] fields = text.split(" ", 3);
            return fields.length < 2
                            || !fields[0].equals(VERIFIED)
                            || !text.chars().allMatch(c -> c >= ' ' && c <= '~')
                    ? Optional.empty()
                    : Optional.of(new XetTicket(
                            fields[1], Optional.ofNullable(fields.length > 2 ? fields[2].strip() : null)));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    @Override
    public String toString() {
        return path; // without the token
    }
}
