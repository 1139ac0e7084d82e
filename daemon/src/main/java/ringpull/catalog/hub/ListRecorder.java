package ringpull.catalog.hub;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;

/**
 * Records the file list of a commit when a loader has read its last page. The ring has cached the pages by then, so the hub gets no
 * further request. Thread-safe.
 */
public final class ListRecorder {
    private static final FoldedLog log = FoldedLog.of(ListRecorder.class);
    private static final int LISTS_MAX = 1_024;
    private static final int RUNNING_MAX = 4;

    private final Hub hub;
    private final Map<HubPath, HubPath> firstPages = Caches.map(LISTS_MAX);
    private final Semaphore slots = new Semaphore(RUNNING_MAX);

    public ListRecorder(Hub hub) {
        this.hub = hub;
    }

    /** Called with each public answer that a client gets. Does not block. */
    public void served(HubPath path, HubAnswer answer) {
        if (answer.status() != 200 || path.isFile() || !path.isFixed()) {
            return;
        }
        HubQuestion.of(path).filter(HubQuestion::listsAllFiles).ifPresent(question -> {
            HubPath list = question.repository().list(question.revision());
            if (question.isFirstPage()) {
                firstPages.put(list, path);
            }
            HubPath first = answer.header("link").isEmpty() ? firstPages.remove(list) : null;
            if (first != null && slots.tryAcquire()) {
                Thread.ofVirtual()
                        .name("hub-list")
                        .start(() -> record(question.repository(), question.revision(), first));
            }
        });
    }

    private void record(HubRepository repository, String commit, HubPath first) {
        Commits commits = hub.commits();
        try {
            if (commits.find(repository, commit, Optional.empty()).isPresent()) {
                return;
            }
            Optional<CommitFiles> files = new ModelListing(
                            repository,
                            repository.name(),
                            page -> ModelListing.reply(hub.ask(shared(page)).answer()))
                    .files(first, commit, _ -> {});
            // A pull may have recorded the list meanwhile, with more digests.
            if (files.isPresent()
                    && commits.find(repository, commit, Optional.empty()).isEmpty()) {
                commits.keep(repository, commit, files.get(), Optional.empty());
            }
        } catch (HubFailed e) {
            log.debug("cannot record the file list of {}: {}", repository.name(), e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            slots.release();
        }
    }

    private static HubPath shared(HubPath page) throws HubFailed {
        if (page.source().isEmpty()) {
            throw new HubFailed(Reason.TOO_LARGE, "the link to a page is too long for the ring to cache it");
        }
        return page;
    }
}
