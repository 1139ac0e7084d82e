package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.e2e.NeedsPrograms;
import ringpull.origin.share.ShareFolder;

class ReadersTest {
    @Test
    void twoGroupsHaveNoCertainMemberInCommon() {
        assertThat(new Readers.Group(1).and(new Readers.Group(2))).isEqualTo(new Readers.Owner());
        assertThat(new Readers.Group(1).and(new Readers.Group(1))).isEqualTo(new Readers.Group(1));
    }

    @ParameterizedTest
    @CsvSource({"0, 1, EVERYONE@, false", "1, 2, GROUP@, false", "1, 1, GROUP@, true", "0, 1, ann@site, true"})
    void anNfsAclMattersIfItNamesSomebodyOrDeniesReading(int type, int rights, String who, boolean matters) {
        ByteBuffer acl = ByteBuffer.allocate(64).putInt(2);
        acl.putInt(0).putInt(0).putInt(1).putInt(6).put("OWNER@\0\0".getBytes(StandardCharsets.UTF_8));
        acl.putInt(type).putInt(0).putInt(rights).putInt(who.length()).put(who.getBytes(StandardCharsets.UTF_8));

        assertThat(Acls.exceedsMode(acl.clear())).isEqualTo(matters);
        assertThat(Acls.exceedsMode(acl.clear().limit(30))).isTrue();
    }

    @Test
    @NeedsPrograms("python3")
    void aPosixAclLeavesOnlyTheOwner(@TempDir(factory = ShareFolder.class) Path folder) throws Exception {
        Files.setAttribute(folder, "unix:mode", 0755);
        assertThat(new Readers.Finder(new Consistency.Finder(), _ -> false).ofFolder(folder))
                .isEqualTo(new Readers.All());
        String denyOneUser = """
            import os, struct, sys
            entries = (1, 7, -1), (2, 0, 1001), (4, 5, -1), (16, 5, -1), (32, 5, -1)
            acl = struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *entry) for entry in entries)
            os.setxattr(sys.argv[1], 'system.posix_acl_access', acl)
            """;

        assertThat(new ProcessBuilder("python3", "-c", denyOneUser, folder.toString())
                        .start()
                        .waitFor())
                .isZero();

        assertThat(new Readers.Finder(new Consistency.Finder(), _ -> false).ofFolder(folder))
                .isEqualTo(new Readers.Owner());
    }

    @ParameterizedTest
    @CsvSource({"gpfs_nfs4_acl, true", "nfs4_acl_xdr, true", "nfs4_acl, true", "posix_acl_default, false"})
    void anAclThatCannotBeParsedMatters(String name, boolean matters) {
        assertThat(Acls.mayApply(asked ->
                        asked.equals("system." + name) ? Optional.of(ByteBuffer.allocate(0)) : Optional.empty()))
                .isEqualTo(matters);
    }

    @ParameterizedTest
    @CsvSource({"/dev/shm, true", "/dev, false"})
    void aMountOfAPartOfAShareHidesTheFoldersAboveIt(Path share, boolean isPublic) {
        Readers.Finder finder = new Readers.Finder(new Consistency.Finder(), path -> path.startsWith(share));

        assertThat(finder.ofFolder(Path.of("/dev/shm"))).isEqualTo(isPublic ? new Readers.All() : new Readers.Owner());
    }
}
