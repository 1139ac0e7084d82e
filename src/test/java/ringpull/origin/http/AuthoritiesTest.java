package ringpull.origin.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import ringpull.core.pki.Authority;

class AuthoritiesTest {
    @Test
    void aConnectionAfterPrepareDoesNotLoadTheCertificates() throws InterruptedException {
        Authority authority = Authority.create("test", Instant.now(), Duration.ofDays(1));
        List<Thread> loaders = new CopyOnWriteArrayList<>();
        Authorities authorities = new Authorities(() -> {
            loaders.add(Thread.currentThread());
            return List.of(authority.certificate());
        });

        Thread background = authorities.prepare();
        background.join();
        var _ = authorities.context();

        assertThat(loaders).containsExactly(background);
    }
}
