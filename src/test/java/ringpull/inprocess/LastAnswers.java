package ringpull.inprocess;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import ringpull.inprocess.ChangingRegistry.Answer;

/**
 * What a node may and must do in an outage, derived only from the registry's own log. A denial counts for the login that has received it,
 * and any other answer for all nodes.
 */
final class LastAnswers {
    private final List<Answer> answers;

    /** The checks, and the downloads too. */
    private final List<Answer> all;

    /** @param log the answers to the nodes' own requests */
    LastAnswers(List<Answer> log) {
        all = log.stream().filter(answer -> answer.status() != 429).toList();
        answers = all.stream().filter(Answer::isCheck).toList();
    }

    /** The only digest that a node with this login may deliver; empty if it must fail. */
    Optional<String> allowed(String login, String repository, String reference) {
        Predicate<Answer> applies = appliesTo(login);
        int last = last(applies.and(about(repository, reference)));
        if (last < 0 || answers.get(last).status() != 200 || isDenied(all, login, repository)) {
            return Optional.empty();
        }
        String digest = answers.get(last).digest();
        return Optional.of(digest)
                .filter(_ -> answers.get(last(applies.and(about(repository, digest))))
                                .status()
                        == 200);
    }

    /** Whether the last answer for a manifest, if there is one, was a refusal. */
    boolean isRefused(String login, String repository, String digest) {
        int last = last(appliesTo(login).and(about(repository, digest)));
        return last >= 0 && answers.get(last).status() != 200;
    }

    private static Predicate<Answer> appliesTo(String login) {
        return answer -> Set.of(200, 404).contains(answer.status())
                || (answer.status() == 412 && answer.token().login().equals(login));
    }

    /** Whether nothing casts doubt on the last answer: no login is denied a repository, or has been refused anything since. */
    boolean isUndisputed(String repository, String reference) {
        int last = last(about(repository, reference));
        return last >= 0
                && answers.get(last).status() == 200
                && last(answer -> answer.status() != 200 && answer.status() != 404) < last
                && answers.stream()
                        .noneMatch(answer -> isDenied(answers, answer.token().login(), answer.repository()))
                && last(about(repository, answers.get(last).digest()).and(answer -> answer.status() != 200)) < last;
    }

    /** A check's 401 or 403 applies to the whole repository, until the login reads anything there. */
    private static boolean isDenied(List<Answer> log, String login, String repository) {
        return log.reversed().stream()
                .filter(answer -> answer.token().login().equals(login)
                        && answer.repository().equals(repository))
                .filter(answer -> answer.status() == 200
                        || (answer.isCheck() && Set.of(401, 403).contains(answer.status())))
                .limit(1)
                .anyMatch(answer -> answer.status() != 200);
    }

    /** The answer for a tag is also one for its digest. */
    private static Predicate<Answer> about(String repository, String reference) {
        return answer -> answer.repository().equals(repository)
                && (answer.reference().equals(reference) || answer.digest().equals(reference));
    }

    private int last(Predicate<Answer> condition) {
        int index = answers.size() - 1;
        while (index >= 0 && !condition.test(answers.get(index))) {
            index--;
        }
        return index;
    }
}
