package ringpull.origin.oci;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.origin.Grantors;
import ringpull.origin.OriginException;
import ringpull.origin.OriginException.Extent;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpEndpoint.Purpose;

/**
 * Watches the endpoints of a registry that has several. A request that one of them fails usually succeeds at the next, so nobody else
 * notices that a cache is down or refuses this node. Thread-safe.
 */
final class EndpointWatch {
    /** An endpoint is reported if two of its failures are this far apart, with no success between them. */
    static final Duration LASTING = Duration.ofMinutes(1);

    private static final Duration REPORTED_FOR = Duration.ofHours(1);

    private final RegistryEndpoint registry;
    private final Grantors grantors;
    private final InstantSource clock;
    private final Map<String, Fault> faults = new ConcurrentHashMap<>();
    private final Set<String> hasServed = ConcurrentHashMap.newKeySet();

    private record Fault(Request request, Instant first, Instant last, boolean isRefusal, String message) {}

    private record Request(RegistryEndpoint endpoint, Repository repository, String reference) {
        Request at(RegistryEndpoint other) {
            return new Request(other, repository, reference);
        }
    }

    /** Sends a call to the endpoints, as {@link Failover} does. */
    interface Round<T> {
        T of(Failover.EndpointCall<RegistryEndpoint, T> call) throws OriginException, InterruptedException;
    }

    EndpointWatch(RegistryEndpoint registry, Grantors grantors, InstantSource clock) {
        this.registry = registry;
        this.grantors = grantors;
        this.clock = clock;
    }

    /**
     * Runs a round. A refusal is inconclusive while an endpoint is down, unless the registry itself refuses what it has granted.
     *
     * @param reference a tag or a digest
     */
    <T> T run(Repository repository, String reference, Round<T> round, Failover.EndpointCall<RegistryEndpoint, T> call)
            throws OriginException, InterruptedException {
        Map<RegistryEndpoint, OriginException> failures = new ConcurrentHashMap<>();
        String tag = repository + ":" + reference;
        try {
            return round.of(endpoint -> {
                T answer = attempt(new Request(endpoint, repository, reference), call, failures);
                grantors.record(repository.toString(), endpoint == registry);
                if (Digest.tryParse(reference).isEmpty()) {
                    grantors.record(tag, endpoint == registry);
                }
                return answer;
            });
        } catch (OriginException e) {
            OriginException own = failures.get(registry);
            if (own == null || e.extent() != Extent.NONE) {
                throw e;
            }
            if (own.extent() == Extent.REPOSITORY && grantors.isRegistry(repository.toString())) {
                throw own;
            }
            boolean isDigest = Digest.tryParse(reference).isPresent();
            if (own.extent() != Extent.NONE && grantors.isRegistry(isDigest ? repository.toString() : tag)) {
                throw own.extent() == Extent.REFERENCE
                        ? own
                        : new OriginException.Denied(String.valueOf(own.getMessage()), Extent.REFERENCE);
            }
            throw e;
        }
    }

    private <T> T attempt(
            Request request,
            Failover.EndpointCall<RegistryEndpoint, T> call,
            Map<RegistryEndpoint, OriginException> failures)
            throws OriginException, InterruptedException {
        RegistryEndpoint endpoint = request.endpoint;
        try {
            T answer = call.at(endpoint);
            hasServed.add(endpoint.site());
            faults.remove(endpoint.site());
            failures.forEach((other, failure) -> {
                if (other != endpoint && failure instanceof OriginException.Denied) {
                    failed(request.at(other), true, failure.getMessage());
                }
            });
            return answer;
        } catch (OriginException e) {
            failures.put(endpoint, e);
            if (e instanceof OriginException.Unreachable) {
                failed(request, false, e.getMessage());
            } else {
                faults.computeIfPresent(endpoint.site(), (_, fault) -> fault.isRefusal ? fault : null);
            }
            throw e;
        } catch (InterruptedException e) {
            failed(request, false, "it does not answer in time"); // a later endpoint was faster
            throw e;
        }
    }

    /** The registry's own failures reach the clients, and have other reports. */
    private void failed(Request request, boolean isRefusal, @Nullable String message) {
        RegistryEndpoint endpoint = request.endpoint;
        if (endpoint != registry) {
            Instant now = clock.instant();
            faults.compute(
                    endpoint.site(),
                    (_, old) -> new Fault(
                            request,
                            old == null || old.isRefusal != isRefusal || isOver(old) ? now : old.first,
                            now,
                            isRefusal,
                            String.valueOf(message)));
        }
    }

    private boolean isOver(Fault fault) {
        return Duration.between(fault.last, clock.instant()).compareTo(REPORTED_FOR) > 0;
    }

    /** Ends the fault of each endpoint that was reported as down, and answers now. */
    void recheck() throws InterruptedException {
        for (Fault fault : List.copyOf(faults.values())) {
            if (!fault.isRefusal && lasts(fault) && !isOver(fault) && answers(fault.request)) {
                faults.remove(fault.request.endpoint.site(), fault);
            }
        }
    }

    private static boolean answers(Request request) throws InterruptedException {
        try (EndpointAnswer reached = request.endpoint.ask(
                "HEAD",
                request.repository,
                "manifests/" + request.reference,
                RegistryClient.MANIFEST_HEADERS,
                Purpose.ANSWER)) {
            return reached.answer().status() < 500;
        } catch (OriginException e) {
            return !(e instanceof OriginException.Unreachable);
        }
    }

    private static boolean lasts(Fault fault) {
        return Duration.between(fault.first, fault.last).compareTo(LASTING) >= 0;
    }

    /** A cache that has served this node may refuse single repositories, so only one that never has is reported at once. */
    List<Problem> problems(String name) {
        List<Problem> problems = new ArrayList<>();
        faults.forEach((site, fault) -> {
            if (!isOver(fault) && (lasts(fault) || (fault.isRefusal && !hasServed.contains(site)))) {
                problems.add(
                        fault.isRefusal
                                ? new Problem(
                                        ProblemType.ENDPOINT_REFUSES,
                                        name + " " + site,
                                        site + " refuses this node, so images of " + name
                                                + " come from another endpoint (" + fault.message + "): give " + name
                                                + " a [[registry]] table with that endpoint and its login, or add it"
                                                + " to [mirror] exclude")
                                : new Problem(
                                        ProblemType.ENDPOINT_DOWN,
                                        name + " " + site,
                                        site + ", an endpoint of " + name + ", stays down (" + fault.message
                                                + "): repair it, or remove it from hosts.toml or the [[registry]]"
                                                + " table"));
            }
        });
        return problems;
    }
}
