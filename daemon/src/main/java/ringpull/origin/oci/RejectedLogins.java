package ringpull.origin.oci;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Retry;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.origin.OriginException;

/**
 * The logins that a registry has rejected as such, and not only for one repository. A directory locks an account after a few failed
 * logins, so a rejected one is not sent again for some minutes. Only hashes of passwords are kept. Thread-safe.
 */
final class RejectedLogins {
    static final Duration PAUSE = Duration.ofMinutes(5);

    /** After this time, a refusal of one repository is a reason to check the login again. */
    private static final Duration ACCEPTED_LASTS = Duration.ofMinutes(1);

    private static final Duration REPORTED_FOR = Duration.ofHours(1);
    private static final int LOGINS_MAX = 1_024;

    private final InstantSource clock;
    private final Map<Key, Rejection> rejected;
    private final Set<Key> accepted;
    private final Set<Key> checked;
    private final Map<Key, ReentrantLock> locks = Caches.map(LOGINS_MAX);

    private record Key(String site, Digest secret) {}

    /**
     * One use of a login.
     *
     * @param site of the registry
     * @param isOwn whether this is still the node's own login; false for that of a Pod or a user
     */
    record Login(String site, RegistrySecret secret, RepositoryScope scope, BooleanSupplier isOwn) {
        private Key key() {
            return new Key(site, secret.hash());
        }
    }

    /** @param scope the repository for which the login was sent */
    record Rejection(String site, RepositoryScope scope, String answer, Instant at, BooleanSupplier isOwn) {
        String message() {
            return answer + "; the login is not sent again for " + PAUSE.toMinutes()
                    + " minutes, unless its password changes";
        }
    }

    RejectedLogins(InstantSource clock) {
        this.clock = clock;
        rejected = Caches.map(LOGINS_MAX, REPORTED_FOR, clock);
        accepted = Caches.set(LOGINS_MAX);
        checked = Caches.set(LOGINS_MAX, ACCEPTED_LASTS, clock);
    }

    boolean isEmpty() {
        return rejected.isEmpty();
    }

    /** Returns the rejection if the login must not be sent now. */
    Optional<Rejection> find(Login login) {
        return Optional.ofNullable(rejected.get(login.key()))
                .filter(last -> Duration.between(last.at, clock.instant()).abs().compareTo(PAUSE) < 0);
    }

    /**
     * Sends a request with a login. Until one has succeeded, they are sent one at a time.
     *
     * @param isRejected sends the login without a repository, as {@code docker login} does
     * @return empty if the login is rejected
     */
    <T> Optional<T> send(
            Login login, Retry.Call<T, OriginException> request, Retry.Call<Boolean, OriginException> isRejected)
            throws OriginException, InterruptedException {
        Key key = login.key();
        ReentrantLock lock = locks.computeIfAbsent(key, _ -> new ReentrantLock());
        lock.lockInterruptibly();
        try {
            if (find(login).isPresent()) {
                return Optional.empty();
            }
            Rejection last = rejected.get(key);
            if (last != null && isRejected.run()) { // without a repository, whose refusal would prove nothing
                rejected.put(key, new Rejection(last.site, last.scope, last.answer, clock.instant(), login.isOwn));
                return Optional.empty();
            }
            rejected.remove(key);
            if (accepted.contains(key)) {
                lock.unlock();
            }
            T answer = request.run();
            accepted(login);
            return Optional.of(answer);
        } catch (OriginException.Denied e) {
            if (e.extent() == OriginException.Extent.NONE
                    || !refused(login, String.valueOf(e.getMessage()), isRejected)) {
                throw e;
            }
            return Optional.empty();
        } finally {
            if (lock.isHeldByCurrentThread()) {
                lock.unlock();
            }
        }
    }

    void accepted(Login login) {
        accepted.add(login.key());
        rejected.remove(login.key());
    }

    /** Handles a refusal of a repository, and returns whether the login itself is rejected. */
    boolean refused(Login login, String answer, Retry.Call<Boolean, OriginException> isRejected)
            throws InterruptedException {
        Key key = login.key();
        ReentrantLock lock = locks.computeIfAbsent(key, _ -> new ReentrantLock());
        lock.lockInterruptibly();
        try {
            if (find(login).isPresent()) {
                return true;
            }
            if (!confirm(key, isRejected)) {
                rejected.remove(key);
                return false;
            }
            accepted.remove(key);
            checked.remove(key);
            rejected.put(key, new Rejection(login.site, login.scope, answer, clock.instant(), login.isOwn));
            return true;
        } catch (OriginException e) {
            return false; // the refusal of the repository stands
        } finally {
            lock.unlock();
        }
    }

    private boolean confirm(Key key, Retry.Call<Boolean, OriginException> isRejected)
            throws OriginException, InterruptedException {
        if (checked.contains(key)) {
            return false;
        }
        checked.add(key);
        return isRejected.run();
    }

    List<Problem> problems() {
        return List.copyOf(rejected.values()).stream()
                .filter(last -> last.isOwn.getAsBoolean())
                .map(last -> new Problem(
                        ProblemType.LOGIN_REJECTED,
                        last.site,
                        last.site + " rejects this node's login (" + last.message()
                                + "): correct the password in its [[registry]] table, or in the file that"
                                + " docker_config names"))
                .sorted(Comparator.comparing(Problem::id))
                .toList();
    }
}
