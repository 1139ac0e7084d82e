/*
 * A FUSE view of the folder "files" in the working directory, in which one kind of call can fail.
 *   faultyfs -f MOUNT_POINT
 * The file "fault" has the call's name, an error number, and the number of such calls that still succeed: "write 5 2".
 */
#define _GNU_SOURCE
#define FUSE_USE_VERSION 31
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int control, files;
static atomic_int calls;

static int fault(const char *call) {
  char text[64] = "", name[32];
  int error, spared, number = openat(control, "fault", O_RDONLY);
  if (number < 0) return calls = 0;
  ssize_t length = read(number, text, sizeof text - 1);
  close(number);
  if (length <= 0 || sscanf(text, "%31s %d %d", name, &error, &spared) != 3 || strcmp(name, call)) return 0;
  return calls++ < spared ? 0 : error;
}

#define PASS(call, action)          \
  int error = fault(call);          \
  if (error) return -error;         \
  long result = (action);           \
  return result < 0 ? -errno : result

static const char *at(const char *path) { return path[1] ? path + 1 : "."; }

static int keep(struct fuse_file_info *file, int number) {
  file->fh = number;
  return number < 0 ? -1 : 0;
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  config->use_ino = config->direct_io = 1;
  config->entry_timeout = config->attr_timeout = config->negative_timeout = 0;
  return NULL;
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *file) {
  PASS("stat", file ? fstat(file->fh, status) : fstatat(files, at(path), status, AT_SYMLINK_NOFOLLOW));
}

static int on_access(const char *path, int mode) { PASS(mode & W_OK ? "access" : "", faccessat(files, at(path), mode, 0)); }

static int on_statfs(const char *path, struct statvfs *status) { PASS("statfs", fstatvfs(files, status)); }

static int on_readdir(const char *path, void *buffer, fuse_fill_dir_t fill, off_t offset, struct fuse_file_info *file,
                      enum fuse_readdir_flags flags) {
  DIR *entries = fdopendir(openat(files, at(path), O_RDONLY));
  if (!entries) return -errno;
  for (struct dirent *entry; (entry = readdir(entries));) fill(buffer, entry->d_name, NULL, 0, 0);
  return closedir(entries);
}

static int on_mkdir(const char *path, mode_t mode) { PASS("mkdir", mkdirat(files, at(path), mode)); }

static int on_create(const char *path, mode_t mode, struct fuse_file_info *file) {
  PASS("create", keep(file, openat(files, at(path), file->flags & ~O_DIRECT, mode)));
}

static int on_open(const char *path, struct fuse_file_info *file) {
  PASS("open", keep(file, openat(files, at(path), file->flags & ~O_DIRECT)));
}

static int on_release(const char *path, struct fuse_file_info *file) { return close(file->fh); }

static int on_read(const char *path, char *buffer, size_t length, off_t offset, struct fuse_file_info *file) {
  PASS("read", pread(file->fh, buffer, length, offset));
}

static int on_write(const char *path, const char *buffer, size_t length, off_t offset, struct fuse_file_info *file) {
  PASS("write", pwrite(file->fh, buffer, length, offset));
}

static int on_fallocate(const char *path, int mode, off_t offset, off_t length, struct fuse_file_info *file) {
  PASS("fallocate", fallocate(file->fh, mode, offset, length));
}

static int on_truncate(const char *path, off_t length, struct fuse_file_info *file) {
  PASS("truncate", ftruncate(file ? (int)file->fh : -1, length));
}

static int on_fsync(const char *path, int only_data, struct fuse_file_info *file) { PASS("fsync", 0); }

static int on_fsyncdir(const char *path, int only_data, struct fuse_file_info *file) { PASS("fsyncdir", 0); }

static int on_rename(const char *from, const char *to, unsigned flags) {
  PASS("rename", renameat2(files, at(from), files, at(to), flags));
}

static int on_unlink(const char *path) { PASS("unlink", unlinkat(files, at(path), 0)); }

static int on_chmod(const char *path, mode_t mode, struct fuse_file_info *file) {
  PASS("chmod", fchmodat(files, at(path), mode, 0));
}

static int on_utimens(const char *path, const struct timespec times[2], struct fuse_file_info *file) {
  PASS("utimens", utimensat(files, at(path), times, 0));
}

int main(int count, char **arguments) {
  static const struct fuse_operations operations = {
      .init = on_init,       .getattr = on_getattr, .access = on_access,       .statfs = on_statfs,
      .readdir = on_readdir, .mkdir = on_mkdir,     .create = on_create,       .open = on_open,
      .release = on_release, .read = on_read,       .write = on_write,         .fallocate = on_fallocate,
      .fsync = on_fsync,     .rename = on_rename,   .fsyncdir = on_fsyncdir,   .truncate = on_truncate,
      .unlink = on_unlink,   .chmod = on_chmod,     .utimens = on_utimens};
  control = open(".", O_RDONLY);
  files = open("files", O_RDONLY);
  return fuse_main(count, arguments, &operations, NULL);
}
