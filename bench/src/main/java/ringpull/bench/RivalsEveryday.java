package ringpull.bench;

import java.io.IOException;
import java.util.List;
import ringpull.bench.FarRegistry.Image;

/** The images of {@link Everyday} for {@link Rivals}: the first node pulls each from a distant registry, and then the second. */
final class RivalsEveryday {
    private static final List<Row> ROWS = List.of(
            new Row("small", EverydayRing.SMALL, false, false),
            new Row("ordinary", EverydayRing.ORDINARY, false, true),
            new Row("private", EverydayRing.SMALL, true, true),
            new Row("large", EverydayRing.LARGE, false, false));

    private final FarRegistry registry = new FarRegistry();
    private final FarServer origin;

    /** @param isRepeated whether the second node pulls the image too */
    private record Row(String name, List<Integer> sizes, boolean isPrivate, boolean isRepeated) {}

    RivalsEveryday(Testbed testbed) throws IOException {
        origin = testbed.started.add(
                new FarServer(testbed.certificates.of("origin", FarRegistry.HOSTS), registry::answer));
    }

    /** Measures each row once with each system, with new images. */
    void round(List<Contender> contenders, RivalsReport report) throws IOException, InterruptedException {
        for (Row row : ROWS) {
            Image image = registry.publish(row.sizes, row.isPrivate);
            long bytes = row.sizes.stream().mapToLong(Integer::longValue).sum();
            for (Contender contender : contenders) {
                report.add(row.name, contender.name, measure(contender, 0, image, bytes));
                if (row.isRepeated) {
                    Thread.sleep(EverydayRing.TAG_EXPIRY);
                    report.add(row.name + "-held", contender.name, measure(contender, 1, image, bytes));
                }
                contender.remove(image.name(), row.isRepeated ? 2 : 1);
            }
        }
    }

    private RivalsReport.Sample measure(Contender contender, int holders, Image image, long bytes)
            throws IOException, InterruptedException {
        Timeline timeline = origin.reset();
        String[] login = image.isPrivate()
                ? new String[] {"--user", FarRegistry.USER + ":" + FarRegistry.PASSWORD}
                : new String[0];
        return contender.measure(
                holders, 1, bytes, containerd -> containerd.pull(image.name(), login), timeline::bytes);
    }
}
