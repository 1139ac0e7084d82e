package ringpull.api.mirror.registry;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.handler.codec.http.QueryStringEncoder;
import java.util.List;
import java.util.Map;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.core.blob.Repository;
import ringpull.core.limits.MemoryBudget;
import ringpull.origin.OriginException;
import ringpull.origin.RegistryLists;

/**
 * A request for one of a registry's lists. Pages are relayed unchanged, and their links point to this mirror.
 *
 * @param list {@code tags/list} or {@code referrers/<digest>}; for Ollama, {@code manifests/<tag>}
 * @param query as the client sent it
 */
record ListRequest(Repository repository, String list, QueryStringDecoder query) {
    /** The query parameter that selects the registry. Registries themselves do not support it. */
    private static final String NAMESPACE = "ns";

    /** Requests the page from the registry. Blocks. */
    RegistryLists.Page fetch(RegistryLists lists) throws Refusal, InterruptedException {
        QueryStringEncoder path = new QueryStringEncoder(list);
        for (Map.Entry<String, List<String>> parameter : query.parameters().entrySet()) {
            if (!parameter.getKey().equals(NAMESPACE)) {
                parameter.getValue().forEach(value -> path.addParam(parameter.getKey(), value));
            }
        }
        try {
            RegistryLists.Page page = lists.page(repository, path.toString());
            // The reservation lasts until the request ends: the client may read slowly.
            if (MemoryBudget.current().tryReserve(page.json().length).isEmpty()) {
                throw Refusal.busy("no memory is free for a list of " + page.json().length + " bytes; try again later");
            }
            return page;
        } catch (OriginException e) {
            throw RegistryRefusals.ofList(e);
        }
    }

    HttpHeaders headers(RegistryLists.Page page) {
        HttpHeaders headers = new DefaultHttpHeaders();
        headers.set(HttpHeaderNames.CONTENT_TYPE, page.mediaType());
        page.filters().ifPresent(filters -> headers.set("OCI-Filters-Applied", filters));
        page.next().ifPresent(next -> headers.set("Link", "<" + nextPageUrl(next) + ">; rel=\"next\""));
        return headers;
    }

    /** Returns the URL of the next page at this mirror, with the registry's query and the client's name for the registry. */
    private String nextPageUrl(String next) {
        List<String> named = query.parameters().getOrDefault(NAMESPACE, List.of());
        QueryStringEncoder registry = new QueryStringEncoder("");
        named.stream().limit(1).forEach(name -> registry.addParam(NAMESPACE, name));
        return query.rawPath() + "?" + next + registry.toString().replace('?', '&');
    }
}
