package ringpull.origin.http;

import com.google.common.base.Throwables;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import ringpull.core.text.Remedy;
import ringpull.origin.OriginException;

/**
 * Explains a failure of TLS, with one fix for each cause.
 *
 * @param table where the site is configured: {@code [[registry]]}, {@code [hub]} or {@code AWS}
 */
record TlsFailure(HttpUrl site, String table, SSLException failure) {
    private static final String REGISTRY = "[[registry]]";

    /** A client may trust other CAs, have a certificate, or do without TLS. So only an expired certificate and a broken connection are outages. */
    OriginException toException() {
        String detail = String.valueOf(Throwables.getRootCause(failure).getMessage());
        if (detail.matches("(?is).*unrecognized SSL message.*")) {
            return ofThisDaemon(site + " does not use TLS", usePlainText());
        }
        if (has(CertificateExpiredException.class) || has(CertificateNotYetValidException.class)) {
            return new OriginException.Unreachable(
                    Remedy.after(
                            site + " has a certificate that is not valid now (" + detail + ")",
                            "renew it, or correct this node's clock"),
                    failure);
        }
        if (has(CertPathBuilderException.class) || has(CertPathValidatorException.class)) {
            return ofThisDaemon(site + " has a certificate from an untrusted CA", trustCa());
        }
        if (has(CertificateException.class) || has(SSLPeerUnverifiedException.class)) {
            return ofThisDaemon(
                    site + " has an unsuitable certificate (" + detail + ")",
                    "use a name that the certificate lists, or replace it");
        }
        if (table.equals(REGISTRY) && detail.matches("(?s).*(certificate_required|bad_certificate).*")) {
            return ofThisDaemon(
                    site + " requires a valid client certificate", "set cert and key in its [[registry]] table");
        }
        return new OriginException.Unreachable("the TLS connection to " + site + " failed (" + detail + ")", failure);
    }

    private OriginException ofThisDaemon(String cause, String remedy) {
        return new OriginException.Unreachable(Remedy.after(cause, remedy), failure).asOutage(false);
    }

    private boolean has(Class<? extends Exception> cause) {
        return Throwables.getCausalChain(failure).stream().anyMatch(cause::isInstance);
    }

    private String usePlainText() {
        String url = "http://" + site.hostAndPort();
        return table.equals(REGISTRY)
                ? "set endpoints = [\"" + url + "\"] in its [[registry]] table, or begin a file's URL with http://"
                : "write its endpoint as " + url;
    }

    private String trustCa() {
        return switch (table) {
            case REGISTRY -> Remedy.TRUST_REGISTRY_CA.toString().replace("REGISTRY", site.hostAndPort());
            case "AWS" -> "set AWS_CA_BUNDLE, or add the CA to this host's trust store";
            default -> Remedy.TRUST_CA.toString();
        };
    }
}
