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

/** One base URL of a registry. Logs in when the registry requires it. Thread-safe. */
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
     * Sends a request, follows redirects and answers one login challenge. Returns any other response.
     *
     * @param rest the URL's path after the repository's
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

    /** Whether only the registry can read what is sent to it. */
    boolean isConfidential() {
        return confidential;
    }

    /**
     * Sends a request without this node's credentials.
     *
     * @param authorization the client's Authorization header; empty for an anonymous request
     * @param follow whether to follow a redirect to another site, without the authorization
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
