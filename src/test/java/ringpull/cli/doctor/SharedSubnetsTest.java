package ringpull.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.config.AddressRange;
import ringpull.host.os.NetworkAdapter;

class SharedSubnetsTest {
    @TempDir
    Path proc;

    private static NetworkAdapter rail(String name, String address) {
        return new NetworkAdapter(name, AddressRange.parse(address).orElseThrow(), true);
    }

    @ParameterizedTest
    @CsvSource({
        "arp_ignore, 0, 0, 0, ARP",
        "arp_ignore, 0, 1, 0, ARP",
        "arp_ignore, 0, 1, 2, ''",
        "arp_ignore, 1, 0, 0, ''",
        "rp_filter, 1, 0, 0, ARP rp_filter",
        "rp_filter, 0, 2, 1, ARP rp_filter",
        "rp_filter, 2, 1, 1, ARP"
    })
    void railsInOneSubnetNeedTheirOwnArp(String setting, int all, int first, int second, String notes)
            throws IOException {
        set("all", setting, all);
        set("ib0", setting, first);
        set("ib1.8001", setting, second);

        List<Diagnosis> diagnoses =
                SharedSubnets.examine(proc, List.of(rail("ib0", "10.1.0.5/16"), rail("ib1.8001", "10.1.1.5/16")));

        assertThat(diagnoses.stream()
                        .filter(diagnosis -> diagnosis.level() == Diagnosis.Level.NOTE)
                        .map(Diagnosis::subject))
                .containsExactly(notes.isEmpty() ? new String[0] : notes.split(" "));
    }

    private void set(String scope, String setting, int value) throws IOException {
        Path folder = Files.createDirectories(proc.resolve("sys/net/ipv4/conf", scope));
        Files.writeString(folder.resolve(setting), value + "\n");
    }

    @ParameterizedTest
    @CsvSource({"10.1.0.5/24, ib1, 10.1.1.5/24", "10.1.0.5/24, ib0, 10.1.0.6/24", "fd00::1/64, ib1, fd00::2/64"})
    void otherLayoutsNeedNoSettings(String first, String name, String second) {
        assertThat(SharedSubnets.examine(proc, List.of(rail("ib0", first), rail(name, second))))
                .isEmpty();
    }
}
