package ringpull.volume.importer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ImageName;

class EnrootNameTest {
    private static final String DIGEST = "sha256:" + "ab".repeat(32);

    @ParameterizedTest
    @CsvSource(textBlock = """
        ubuntu,                            '',          registry-1.docker.io, docker.io/library/ubuntu:latest
        ubuntu:24.04,                      '',          registry-1.docker.io, docker.io/library/ubuntu:24.04
        nvidia/cuda:13.0,                  '',          registry-1.docker.io, docker.io/nvidia/cuda:13.0
        localhost/app,                     '',          registry-1.docker.io, docker.io/localhost/app:latest
        registry-1.docker.io#ubuntu,       '',          registry-1.docker.io, docker.io/library/ubuntu:latest
        index.docker.io/a/b,               '',          registry-1.docker.io, docker.io/a/b:latest
        ubuntu@DIGEST,                     '',          registry-1.docker.io, docker.io/library/ubuntu@DIGEST
        ada@ubuntu@DIGEST,                 ada,         registry-1.docker.io, docker.io/library/ubuntu@DIGEST
        nvcr.io#nvidia/pytorch:25.06-py3,  '',          nvcr.io,              nvcr.io/nvidia/pytorch:25.06-py3
        nvcr.io/nvidia/pytorch:25.06-py3,  '',          nvcr.io,              nvcr.io/nvidia/pytorch:25.06-py3
        $oauthtoken@nvcr.io#a/b:v1@DIGEST, $oauthtoken, nvcr.io,              nvcr.io/a/b@DIGEST
        ada@x.test@r.test:5000#a,          ada@x.test,  r.test,               r.test:5000/a:latest
        ada:p/w@host:5000/a:v1,            ada:p/w,     host,                 host:5000/a:v1
        r.test#a:DIGEST,                   '',          r.test,               r.test/a@DIGEST
        r.test.#a,                         '',          r.test.,              r.test/a:latest
        r.test.:5000#a,                    '',          r.test.,              r.test:5000/a:latest
        head#team/app,                     '',          head,                 head:443/team/app:latest
        """)
    void readsEnrootsSyntax(String typed, String user, String host, String image) {
        EnrootName name = EnrootName.parse(typed.replace("DIGEST", DIGEST));

        assertThat(name).isEqualTo(new EnrootName(user, host, ImageName.parse(image.replace("DIGEST", DIGEST))));
        assertThat(ImageName.parse(name.image().toString())).isEqualTo(name.image());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "Ubuntu", "a#b#c", "r.test#", "ada:secret@r.test#a:", "a@sha256:12ab@", "r.test#a/../b"})
    void rejectsOtherNamesWithoutQuotingAPassword(String typed) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> EnrootName.parse(typed))
                .withMessageNotContaining("secret");
    }
}
