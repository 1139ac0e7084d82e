/*
 * Stands in for a file server or a slow disk: a FUSE file system without a cache, whose reads and writes share one link.
 *   server FOLDER MOUNT_POINT MBIT_PER_SECOND COUNTER ro|rw
 * COUNTER is a file of eight bytes, with the number of bytes transferred so far. With rw, existing files can be overwritten.
 */
#define FUSE_USE_VERSION 31
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { AGE_SECONDS = 3600, NANOS = 1000000000, QUEUED_NANOS = 5000000 };

static int folder;
static int64_t mbit, free_at, *counter;
static pthread_mutex_t link_lock = PTHREAD_MUTEX_INITIALIZER;

static const char *relative(const char *path) { return path[1] ? path + 1 : "."; }

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  config->use_ino = config->direct_io = 1;
  return NULL;
}

/* The files appear an hour old, so Ringpull does not wait for them to settle. */
static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *file) {
  if (fstatat(folder, relative(path), status, 0)) return -errno;
  status->st_mtime -= AGE_SECONDS;
  status->st_ctime -= AGE_SECONDS;
  return 0;
}

static int on_readdir(const char *path, void *buffer, fuse_fill_dir_t fill, off_t offset, struct fuse_file_info *file,
                      enum fuse_readdir_flags flags) {
  DIR *entries = fdopendir(openat(folder, relative(path), O_RDONLY | O_DIRECTORY));
  if (!entries) return -errno;
  for (struct dirent *entry; (entry = readdir(entries));) fill(buffer, entry->d_name, NULL, 0, 0);
  return closedir(entries);
}

static int on_open(const char *path, struct fuse_file_info *file) {
  int number = openat(folder, relative(path), file->flags & O_ACCMODE);
  file->fh = number;
  return number < 0 ? -errno : 0;
}

static int on_release(const char *path, struct fuse_file_info *file) { return close(file->fh); }

/* The link may catch up a few milliseconds, so a single reader also gets the whole rate. */
static int transfer(ssize_t bytes) {
  if (bytes < 0) return -errno;
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  int64_t earliest = (int64_t)time.tv_sec * NANOS + time.tv_nsec - QUEUED_NANOS;
  pthread_mutex_lock(&link_lock);
  free_at = (free_at > earliest ? free_at : earliest) + bytes * 8000 / mbit;
  *counter += bytes;
  time = (struct timespec){free_at / NANOS, free_at % NANOS};
  pthread_mutex_unlock(&link_lock);
  clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL);
  return bytes;
}

static int on_read(const char *path, char *buffer, size_t length, off_t offset, struct fuse_file_info *file) {
  return transfer(pread(file->fh, buffer, length, offset));
}

static int on_write(const char *path, const char *buffer, size_t length, off_t offset, struct fuse_file_info *file) {
  return transfer(pwrite(file->fh, buffer, length, offset));
}

int main(int count, char **arguments) {
  if (count != 6) return 2;
  folder = open(arguments[1], O_RDONLY | O_DIRECTORY);
  mbit = atol(arguments[3]);
  counter = mmap(NULL, sizeof *counter, PROT_READ | PROT_WRITE, MAP_SHARED, open(arguments[4], O_RDWR), 0);
  if (folder < 0 || mbit <= 0 || counter == MAP_FAILED) return 1;
  static const struct fuse_operations operations = {
      .init = on_init, .getattr = on_getattr, .readdir = on_readdir, .open = on_open, .release = on_release,
      .read = on_read, .write = on_write};
  /* Requests for attributes must not wait for a thread behind the reads. */
  char *options[] = {arguments[0], "-o", arguments[5], "-o", "max_threads=256", arguments[2], NULL};
  return fuse_main(6, options, &operations, NULL);
}
