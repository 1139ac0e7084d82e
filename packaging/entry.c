// The ringpull executable of the container image, which has no shell for the launcher. It starts Java with the launcher's flags,
// which packaging/image writes to daemon.args and cli.args, followed by RINGPULL_JAVA_OPTS.
// "ringpull --on-stop [COMMAND...]" waits for SIGTERM first, so that an idle Pod of the chart needs no JVM.
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define APP "/usr/lib/ringpull/"
#define EXIT_NO_DAEMON 4
#define ATTEMPTS_MAX 20
#define RETRY_SECONDS 3

// Returns only on failure.
static int run_java(int argc, char **argv) {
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

// Repeats the command for about a minute while no daemon answers, because the daemon may be restarting.
// A daemon that cannot see its Node causes the same exit code, after 10 s each time.
static int run_on_stop(int argc, char **argv) {
  sigset_t stop;
  int received;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  sigprocmask(SIG_BLOCK, &stop, NULL);
  sigwait(&stop, &received);
  if (argc == 1) {
    return 0;
  }
  for (int attempt = 1;; attempt++) {
    pid_t child = fork();
    if (child == 0) {
      sigprocmask(SIG_UNBLOCK, &stop, NULL);
      _exit(run_java(argc, argv));
    }
    int status;
    if (child < 0 || waitpid(child, &status, 0) < 0) {
      perror("ringpull");
      return 1;
    }
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 1;
    if (code != EXIT_NO_DAEMON || attempt == ATTEMPTS_MAX) {
      return code;
    }
    sleep(RETRY_SECONDS);
  }
}

int main(int argc, char **argv) {
  return argc > 1 && strcmp(argv[1], "--on-stop") == 0 ? run_on_stop(argc - 1, argv + 1) : run_java(argc, argv);
}
