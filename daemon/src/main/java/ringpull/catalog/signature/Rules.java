package ringpull.catalog.signature;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.core.blob.Repository;
import ringpull.core.config.Policy;
import ringpull.core.signature.Signers;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.origin.hub.HubRepository;

/** The policies of this node. Their files are read again when they change. Thread-safe. */
final class Rules {
    private final List<Policy> policies;
    private final Map<Policy, Rule> loaded = new ConcurrentHashMap<>();
    private final Map<Policy, Rule.Counts> counts = new ConcurrentHashMap<>();

    Rules(List<Policy> policies) {
        this.policies = policies;
    }

    boolean any(Predicate<Policy> test) {
        return policies.stream().anyMatch(test);
    }

    List<Rule> of(Repository repository) {
        return select(policy -> policy.coversImage(repository.registry(), repository.path()));
    }

    /** The rules that cover any of these names of one model. */
    List<Rule> of(List<HubRepository> names) {
        return select(policy -> names.stream().anyMatch(name -> policy.coversModel(name.kind(), name.name())));
    }

    private List<Rule> select(Predicate<Policy> covers) {
        return policies.stream().filter(covers).distinct().map(this::current).toList();
    }

    private Rule current(Policy policy) {
        Rule rule = loaded.get(policy);
        if (rule == null || !rule.isCurrent()) {
            rule = Rule.load(policy, counts(policy));
            loaded.put(policy, rule);
        }
        return rule;
    }

    private Rule.Counts counts(Policy policy) {
        return counts.computeIfAbsent(policy, _ -> new Rule.Counts(new LongAdder(), new LongAdder()));
    }

    List<Signatures.Table> tables() {
        return policies.stream()
                .map(policy -> new Signatures.Table(
                        policy,
                        counts(policy).passed().sum(),
                        counts(policy).failed().sum()))
                .toList();
    }

    List<Problem> problems() {
        return Stream.concat(
                        policies.stream().flatMap(policy -> policy.patternProblems().stream()),
                        select(_ -> true).stream()
                                .flatMap(rule -> rule
                                        .signers()
                                        .map(Signers::problems)
                                        .orElseGet(() -> List.of(new Problem(
                                                ProblemType.POLICY_UNUSABLE,
                                                String.valueOf(policies.indexOf(rule.policy())),
                                                "a [[policy]] table accepts no signature ("
                                                        + rule.problem()
                                                        + "): correct the file, which is read again"
                                                        + " without a restart")))
                                        .stream()))
                .distinct()
                .toList();
    }
}
