package ringpull.origin.http;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.tls.Pem;

/**
 * The CA certificates from this host's trust store, which other programs use too, not Java's. They are loaded on first use
 * or by {@link #prepare}, because loading would slow the daemon's start noticeably. Thread-safe.
 */
public final class Authorities {
    private static final Logger log = LoggerFactory.getLogger(Authorities.class);

    /** The paths of the CA bundle in common distributions. */
    private static final List<String> BUNDLES = List.of(
            "/etc/ssl/certs/ca-certificates.crt",
            "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
            "/etc/pki/tls/certs/ca-bundle.crt",
            "/etc/ssl/ca-bundle.pem",
            "/etc/ssl/cert.pem");

    private final Supplier<List<X509Certificate>> source;
    private @Nullable List<X509Certificate> certificates;
    private @Nullable SSLContext context;

    Authorities(Supplier<List<X509Certificate>> source) {
        this.source = source;
    }

    public static Authorities ofThisHost(Map<String, String> environment) {
        return new Authorities(() -> Stream.concat(find(environment).stream(), added(environment).stream())
                .distinct()
                .toList());
    }

    public synchronized List<X509Certificate> certificates() {
        List<X509Certificate> there = certificates;
        if (there == null) {
            there = List.copyOf(source.get());
            certificates = there;
        }
        return there;
    }

    /** The TLS context for servers without a configured CA. */
    public synchronized SSLContext context() {
        SSLContext there = context;
        if (there == null) {
            there = Trust.context(certificates(), Optional.empty());
            context = there;
        }
        return there;
    }

    /**
     * Does the one-time work of the first TLS connection in the background, so that the first pull does not wait for it. It sends
     * nothing. The thread is a platform thread, because a virtual one would pin its carrier while it loads classes.
     */
    public Thread prepare() {
        return Thread.ofPlatform().daemon().name("prepare-tls").start(() -> {
            try {
                // Composing a ClientHello initializes the key exchange and the tables for server names.
                SSLEngine engine = context().createSSLEngine("registry.example", 443);
                engine.setUseClientMode(true);
                engine.wrap(
                        ByteBuffer.allocate(0),
                        ByteBuffer.allocate(engine.getSession().getPacketBufferSize()));
            } catch (SSLException | IllegalArgumentException e) {
                // The first connection reports the same failure, with its server's name.
            }
        });
    }

    /** {@code SSL_CERT_FILE} overrides the bundle. Without any bundle, Java's CA certificates are used. */
    private static List<X509Certificate> find(Map<String, String> environment) {
        List<String> files = new ArrayList<>(List.of(environment.getOrDefault("SSL_CERT_FILE", "")));
        files.addAll(BUNDLES);
        for (String file : files) {
            if (!file.isEmpty() && Files.isReadable(Path.of(file))) {
                List<X509Certificate> certificates = read(Path.of(file));
                if (!certificates.isEmpty()) {
                    return certificates;
                }
            }
        }
        log.warn("this host has no CA bundle (package ca-certificates); using Java's CA certificates");
        return ofJava();
    }

    /** The CAs in the files of {@code SSL_CERT_DIR}, a list of directories, which are trusted in addition to the bundle. */
    private static List<X509Certificate> added(Map<String, String> environment) {
        List<X509Certificate> certificates = new ArrayList<>();
        for (String directory : environment.getOrDefault("SSL_CERT_DIR", "").split(":", -1)) {
            if (directory.isEmpty()) {
                continue;
            }
            try (Stream<Path> files = Files.list(Path.of(directory))) {
                files.filter(file -> Files.isRegularFile(file) && Files.isReadable(file))
                        .forEach(file -> certificates.addAll(read(file)));
            } catch (IOException e) {
                log.warn("{} in SSL_CERT_DIR cannot be read: {}", directory, e.toString());
            }
        }
        return certificates;
    }

    private static List<X509Certificate> read(Path bundle) {
        try {
            return Pem.bundle(bundle);
        } catch (IOException e) {
            log.warn("{} cannot be read: {}", bundle, e.toString());
            return List.of();
        }
    }

    private static List<X509Certificate> ofJava() {
        try {
            TrustManagerFactory managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            managers.init((KeyStore) null);
            List<X509Certificate> certificates = new ArrayList<>();
            for (TrustManager manager : managers.getTrustManagers()) {
                if (manager instanceof X509TrustManager x509) {
                    certificates.addAll(List.of(x509.getAcceptedIssuers()));
                }
            }
            return certificates;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java has no TLS", e);
        }
    }
}
