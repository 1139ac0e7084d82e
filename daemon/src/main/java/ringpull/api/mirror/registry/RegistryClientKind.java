package ringpull.api.mirror.registry;

import com.google.common.collect.ImmutableList;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import java.util.stream.Stream;

/** The clients of a registry, as far as they read the mirror's responses differently. */
enum RegistryClientKind {
    CONTAINERD("containerd/"),
    DOCKER("docker/"),
    /** podman, CRI-O, skopeo and buildah, which share the library containers/image. */
    PODMAN("containers/", "libpod/", "cri-o/", "skopeo/", "Buildah/"),
    OTHER;

    private final ImmutableList<String> agents;

    RegistryClientKind(String... agents) {
        this.agents = ImmutableList.copyOf(agents);
    }

    static RegistryClientKind of(String userAgent) {
        return Stream.of(values())
                .filter(kind -> kind.agents.stream().anyMatch(userAgent::startsWith))
                .findFirst()
                .orElse(OTHER);
    }

    /** Only containerd does. nerdctl is built from its library, whose version ends in {@code +unknown}, and gives a mirror no login. */
    static boolean logsInAtMirror(String userAgent) {
        return of(userAgent) == CONTAINERD && !userAgent.endsWith("+unknown");
    }

    static RegistryClientKind of(HttpRequest request) {
        return of(request.headers().get(HttpHeaderNames.USER_AGENT, ""));
    }
}
