// The ringpull executable of the container image, which has no shell for the launcher. It starts Java with the launcher's flags,
// which packaging/image writes to daemon.args and cli.args, followed by RINGPULL_JAVA_OPTS.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define APP "/usr/lib/ringpull/"

int main(int argc, char **argv) {
  int daemon = argc > 1 && strcmp(argv[1], "daemon") == 0;
  char *own = getenv("RINGPULL_JAVA_OPTS");
  own = strdup(own == NULL ? "" : own);
  // At most every second character starts a word. The other five are java, the flags file, -jar, the jar and NULL.
  char **args = own == NULL ? NULL : calloc(strlen(own) / 2 + 1 + (size_t)argc + 5, sizeof *args);
  if (args == NULL) {
    perror("ringpull");
    return 1;
  }
  size_t n = 0;
  args[n++] = APP "runtime/bin/java";
  args[n++] = daemon ? "@" APP "daemon.args" : "@" APP "cli.args";
  for (char *word = strtok(own, " \t\n"); word != NULL; word = strtok(NULL, " \t\n")) {
    args[n++] = word;
  }
  args[n++] = "-jar";
  args[n++] = APP "ringpull.jar";
  for (int i = 1; i < argc; i++) {
    args[n++] = argv[i];
  }
  // Java encodes file names in the locale's character set. The image has only this locale, whatever a Pod sets.
  if (setenv("LC_ALL", "C.UTF-8", 1) != 0) {
    perror("ringpull");
    return 1;
  }
#ifdef __riscv
  // RocksDB's library for riscv64 calls libatomic, but is not linked with it.
  if (setenv("LD_PRELOAD", "libatomic.so.1", 1) != 0) {
    perror("ringpull");
    return 1;
  }
#endif
  execv(args[0], args);
  perror("ringpull: " APP "runtime/bin/java");
  return 1;
}
