package ringpull.origin.oci;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Repository;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpUrl;

/** One base URL of a registry: knows where its API begins, and logs in where it asks for that. Thread-safe. */
final class RegistryEndpoint extends HttpEndpoint {
    private static final String API = "/v2";

    private final String pathPrefix;
    private final RegistryLogin login;
    private final boolean confidential;

    /**
     * @param base to which {@code /v2} is added unless its path begins with that
     * @param last whether no other endpoint is left to ask after this one
     */
    RegistryEndpoint(HttpUrl base, HttpPool pool, RegistryLogin login, boolean last) {
        String path = base.path().replaceFirst("/+$", "");
        boolean complete = path.equals(API) || path.startsWith(API + "/");
        super(base.at(complete ? path : path + API), pool, last);
        this.pathPrefix = complete && path.length() > API.length() ? path.substring(API.length() + 1) + "/" : "";
        this.login = login;
        this.confidential = base.isConfidential();
    }

    /**
     * Sends a request; returns whatever status comes but a redirect, or a 401 that we know an answer to.
     *
     * @param rest of the URL behind the repository's path
     */
    EndpointAnswer ask(String method, Repository repository, String rest, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        String path = repository.path() + "/" + rest;
        RepositoryScope scope = scope(repository);
        Optional<String> ready = login.ready(scope);
        EndpointAnswer first = send(method, path, with(headers, ready), purpose);
        if (first.answer().status() != 401 || !first.home()) {
            return first;
        }
        List<String> challenges = first.answer().headers("WWW-Authenticate").toList();
        if (RegistryErrors.isForeign(first.answer())) {
            throw first.failure().inconclusive();
        }
        String answer = login.answer(challenges, scope, ready.orElse(""));
        return send(method, path, with(headers, Optional.of(answer)), purpose);
    }

    void forgetToken(Repository repository) {
        login.forgetToken(scope(repository));
    }

    private RepositoryScope scope(Repository repository) {
        return new RepositoryScope(repository.path(), pathPrefix + repository.path());
    }

    /** This node's credentials for a repository. */
    Optional<RegistrySecret> secret(Repository repository) throws OriginException.Denied {
        return login.secret(scope(repository));
    }

    /** Whether nobody but the registry sees what is sent there. */
    boolean isConfidential() {
        return confidential;
    }

    /**
     * Sends a request as somebody else than this node; returns whatever status comes but a redirect.
     *
     * @param authorization what he has; empty: nothing
     * @param follow whether to follow a redirect that leads away from the registry, without the authorization
     */
    EndpointAnswer askAs(
            Optional<String> authorization,
            String method,
            Repository repository,
            String rest,
            Map<String, String> headers,
            Purpose purpose,
            boolean follow)
            throws OriginException, InterruptedException {
        String path = repository.path() + "/" + rest;
        return send(method, path, with(headers, authorization), purpose, (_, here) -> !(here || follow));
    }

    private static Map<String, String> with(Map<String, String> headers, Optional<String> authorization) {
        Map<String, String> all = new HashMap<>(headers);
        authorization.ifPresent(value -> all.put("Authorization", value));
        return all;
    }
}
