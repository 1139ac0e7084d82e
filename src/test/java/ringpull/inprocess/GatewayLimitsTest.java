package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import com.sun.net.httpserver.HttpExchange;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.core.blob.Source;
import ringpull.v1.GatewayGrpc;
import ringpull.v1.GatewayReply;
import ringpull.v1.GatewayRequest;

/** A gateway is no open proxy. */
@Slow
class GatewayLimitsTest extends GatewayFixture {
    private static final String LOGIN = "username = 'node'\npassword = 'own'";

    /** Sends a request as a member, without the checks that a daemon makes before it asks. */
    private static GatewayReply ask(LocalNode from, LocalNode gateway, GatewayRequest.Builder request) {
        return GatewayGrpc.newBlockingStub(
                        from.ring().bulkChannel(gateway.ring().self()))
                .withDeadlineAfter(1, TimeUnit.MINUTES)
                .fetch(request.build())
                .next();
    }

    private static GatewayRequest.Builder open(String name) {
        return GatewayRequest.newBuilder()
                .setOperation(GatewayRequest.Operation.OPEN)
                .setName(name);
    }

    private static void isRefused(LocalNode from, LocalNode gateway, GatewayRequest.Builder request, Status.Code code) {
        assertThatThrownBy(() -> ask(from, gateway, request))
                .as(request.getName())
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(code));
    }

    @Test
    void itServesOnlyImagesOfConfiguredRegistriesAndPublicPathsOfTheHub() throws Exception {
        KnownBlob blob = ring.blob(2 * MIB);
        String at = "@" + blob.digest();
        String unnamed = ring.registry().url().getAuthority();
        List<LocalNode> nodes = start(
                inner("a").more(table(unnamed, nowhere)),
                ring.config("gate").more("[hub]\nendpoints = ['" + nowhere + "']"));
        LocalNode inner = nodes.getFirst();
        LocalNode gate = nodes.getLast();

        for (String source : List.of(
                unnamed + "/team/app",
                new Source.Url("abc").wireName(),
                Source.RING_ONLY.wireName(),
                new Source.Hub("api/whoami-v2").wireName(),
                new Source.Hub("api/models/a/b/xet-read-token/main").wireName())) {
            isRefused(inner, gate, open(source + at), Status.Code.PERMISSION_DENIED);
        }
        String app = LocalRing.REGISTRY + "/team/app";
        for (GatewayRequest.Builder request : List.of(
                open(""),
                open(app + "/../other" + at),
                open(app + ":v1"),
                open(app + ":../../x").setOperation(GatewayRequest.Operation.RESOLVE),
                open(app + at).setOffset(-1),
                open(app + at).setOperation(GatewayRequest.Operation.OPEN_RUN),
                open(app + at).clearOperation())) {
            isRefused(inner, gate, request, Status.Code.INVALID_ARGUMENT);
        }
        assertThat(inner.send("GET", "/v2/team/app/manifests/v1?ns=" + unnamed).statusCode())
                .isEqualTo(424);
        assertThat(inner.run("status").out()).contains("needs a [[registry]] table for " + unnamed);
        assertThat(ring.registry().requests(blob.digest())).isEmpty();

        assertThat(ask(inner, gate, open(app + at)).getHead().getSizeBytes()).isEqualTo(blob.sizeBytes());
    }

    @Test
    void servingAnyRegistryStillExcludesTheGatewaysOwnNetwork() throws Exception {
        KnownBlob blob = ring.blob(2 * MIB);
        List<LocalNode> nodes = start(inner("a"), ring.config("gate").more("[gateway]\nserve = 'any'"));

        GatewayReply reply = ask(
                nodes.getFirst(),
                nodes.getLast(),
                open(ring.registry().url().getAuthority() + "/team/app@" + blob.digest()));

        assertThat(reply.getFailure().getKind()).isEqualTo(GatewayReply.Failure.Kind.FORBIDDEN);
        assertThat(ring.registry().requests(blob.digest())).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"use = false, ''", "'', serve = 'off'"})
    void eitherSideSwitchesItOff(String onInner, String onGateway) throws Exception {
        KnownBlob blob = ring.blob(2 * MIB);
        LocalNode inner = start(
                        inner("a").more("[handoff]\nheader_wait = '3 s'\n[gateway]\n" + onInner),
                        ring.config("gate").more("[gateway]\n" + onGateway))
                .getFirst();

        assertThat(inner.get(blob).statusCode()).isEqualTo(424);
        assertThat(relayed(ring.node("gate"))).isZero();
    }

    @Test
    void aRingWithoutCertificatesHasNoGateways() throws Exception {
        ring.close();
        ring = LocalRing.plain(temp);
        List<LocalNode> nodes = start(inner("a"), ring.config("gate"));

        isRefused(
                nodes.getFirst(),
                nodes.getLast(),
                open(LocalRing.REGISTRY + "/team/app@" + ring.blob(10).digest()),
                Status.Code.UNIMPLEMENTED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void itLogsInOnlyIfItLendsItsCredentials(boolean lends) throws Exception {
        List<String> logins = new CopyOnWriteArrayList<>();
        try (BlobRegistry guarded = new BlobRegistry() {
            @Override
            protected void answer(HttpExchange exchange) throws IOException {
                String login = exchange.getRequestHeaders().getFirst("Authorization");
                if (login == null) {
                    exchange.getResponseHeaders().set("WWW-Authenticate", "Basic realm=\"r\"");
                    exchange.sendResponseHeaders(401, -1);
                } else {
                    logins.add(login);
                    super.answer(exchange);
                }
            }
        }) {
            KnownBlob blob = guarded.add(KnownBlob.random(1, 2 * MIB));
            URI url = guarded.url();
            List<LocalNode> nodes = start(
                    inner("a").more(table("private.test", nowhere, "username = 'inner'", "password = 'other'")),
                    ring.config("gate")
                            .more(table("private.test", url, LOGIN) + "[gateway]\nlend_credentials = " + lends));

            GatewayReply reply = ask(
                    nodes.getFirst(),
                    nodes.getLast(),
                    open("private.test/team/app@" + blob.digest()).setCredentialId("1234"));
            assertThat(reply.hasHead()).isEqualTo(lends);
            assertThat(reply.getFailure().getConclusive())
                    .as("a refusal of other credentials")
                    .isFalse();
            assertThat(get(nodes.getFirst(), "private.test", blob).statusCode() == 200)
                    .isEqualTo(lends);
            assertThat(Set.copyOf(logins)).isEqualTo(lends ? Set.of("Basic bm9kZTpvd24=") : Set.of());
        }
    }
}
