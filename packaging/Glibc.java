import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Prints the glibc version that the files of a package need: {@code java Glibc.java ROOT LIMIT}. It fails if a file
 * needs a newer version than LIMIT.
 *
 * <p>It first removes the need for glibc 2.38 where that is possible. A program that is linked with 2.38 or newer gets
 * new variants of some old functions: {@code strtol} and {@code scanf} also parse the prefix "0b", and {@code fmod} lacks
 * the obsolete SVID error handling. Such imports are bound to the original functions, which every glibc has. Only the
 * tables for the dynamic linker change.
 */
final class Glibc {
    private static final String OLDEST_SUPPORTED = "2.28";
    private static final String PREFIX = "GLIBC_";
    private static final String VARIANTS = "GLIBC_2.38";
    private static final String C23 = "__isoc23_";
    private static final Pattern HAS_ORIGINAL = Pattern.compile(C23 + "(v?[fs]scanf|strtou?ll?)|fmodf?");

    /** The first version on x86-64, arm64 and riscv64, which the original functions have. */
    private static final Set<String> FIRST = Set.of("GLIBC_2.2.5", "GLIBC_2.17", "GLIBC_2.27");

    private static final Comparator<String> BY_NUMBER = Comparator.comparing(Glibc::numbers, Arrays::compare);

    // Section types. The offsets in this class are those of 64-bit ELF.
    private static final int DYNSYM = 11;
    private static final int VERNEED = 0x6ffffffe;
    private static final int VERSYM = 0x6fffffff;
    private static final int SYMBOL_BYTES = 24;

    private record Section(int offset, int size, int link, int info) {}

    /** A version that the file needs of a library. {@code offset} is that of its Elf64_Vernaux. */
    private record Need(int offset, String version, int index) {}

    private final ByteBuffer elf;

    private Glibc(byte[] bytes) {
        elf = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    public static void main(String[] arguments) throws IOException {
        Path root = Path.of(arguments[0]);
        String limit = arguments[1];
        String newest = OLDEST_SUPPORTED;
        List<String> tooNew = new ArrayList<>();
        for (ElfFiles.Elf file : ElfFiles.below(root)) {
            Glibc tables = new Glibc(file.bytes());
            if (file.entry().isEmpty() && tables.bindToOriginals()) {
                Files.write(file.file(), file.bytes());
            }
            for (Need need : tables.needs()) {
                String version = number(need.version());
                if (BY_NUMBER.compare(version, limit) > 0) {
                    List<String> names =
                            tables.symbols(need).stream().map(tables::name).toList();
                    tooNew.add("  " + file.name(root) + " needs " + need.version() + " " + names);
                } else if (BY_NUMBER.compare(version, newest) > 0) {
                    newest = version;
                }
            }
        }
        if (!tooNew.isEmpty()) {
            System.err.println("ringpull: these files need a newer glibc than " + limit
                    + ". Use a JDK and a compiler for older systems, or raise the limit with --glibc VERSION.");
            tooNew.forEach(System.err::println);
            System.exit(1);
        }
        System.out.println(newest);
    }

    /** The release of glibc that has a version. An unknown name counts as newer than 2.42. */
    private static String number(String version) {
        return switch (version) {
            case "GLIBC_ABI_DT_RELR" -> "2.36";
            case String numbered when numbered.matches(PREFIX + "[0-9.]+") -> numbered.substring(PREFIX.length());
            default -> "2.43";
        };
    }

    private static int[] numbers(String version) {
        return Arrays.stream(version.split("\\.")).mapToInt(Integer::parseInt).toArray();
    }

    private boolean bindToOriginals() {
        Optional<Need> first = needs().stream()
                .filter(need -> FIRST.contains(need.version()))
                .min(Comparator.comparing(need -> number(need.version()), BY_NUMBER));
        boolean changed = false;
        for (Need need : needs()) {
            if (first.isEmpty()
                    || !need.version().equals(VARIANTS)
                    || !symbols(need).stream().map(this::name).allMatch(HAS_ORIGINAL.asMatchPredicate())) {
                continue;
            }
            for (int symbol : symbols(need)) {
                // The original's name is the end of the variant's, so the string table stays as it is.
                if (name(symbol).startsWith(C23)) {
                    elf.putInt(symbol, elf.getInt(symbol) + C23.length());
                }
            }
            elf.putInt(need.offset(), elf.getInt(first.get().offset())); // vna_hash
            elf.putInt(need.offset() + 8, elf.getInt(first.get().offset() + 8)); // vna_name
            changed = true;
        }
        return changed;
    }

    private List<Need> needs() {
        List<Need> needs = new ArrayList<>();
        sectionOfType(VERNEED).ifPresent(table -> {
            int library = table.offset();
            for (int i = 0; i < table.info(); i++, library += elf.getInt(library + 12)) {
                int need = library + elf.getInt(library + 8);
                for (int j = 0; j < elf.getChar(library + 2); j++, need += elf.getInt(need + 12)) {
                    String version = string(table, elf.getInt(need + 8));
                    if (version.startsWith(PREFIX)) {
                        needs.add(new Need(need, version, elf.getChar(need + 6)));
                    }
                }
            }
        });
        return needs;
    }

    /** The offsets of the symbols that have this version. */
    private List<Integer> symbols(Need need) {
        Section symbols = sectionOfType(DYNSYM).orElseThrow();
        Section versions = sectionOfType(VERSYM).orElseThrow();
        List<Integer> found = new ArrayList<>();
        for (int i = 0; i < symbols.size() / SYMBOL_BYTES; i++) {
            if (elf.getChar(versions.offset() + 2 * i) == need.index()) {
                found.add(symbols.offset() + i * SYMBOL_BYTES);
            }
        }
        return found;
    }

    private String name(int symbol) {
        return string(sectionOfType(DYNSYM).orElseThrow(), elf.getInt(symbol));
    }

    private String string(Section user, int offset) {
        int start = section(user.link()).offset() + offset;
        int end = start;
        while (elf.get(end) != 0) {
            end++;
        }
        return new String(elf.array(), start, end - start, US_ASCII);
    }

    private Optional<Section> sectionOfType(int type) {
        for (int i = 0; i < elf.getChar(60); i++) {
            if (elf.getInt(header(i) + 4) == type) {
                return Optional.of(section(i));
            }
        }
        return Optional.empty();
    }

    private Section section(int index) {
        int at = header(index);
        return new Section(elf.getInt(at + 24), elf.getInt(at + 32), elf.getInt(at + 40), elf.getInt(at + 44));
    }

    private int header(int section) {
        return elf.getInt(40) + section * elf.getChar(58);
    }
}
