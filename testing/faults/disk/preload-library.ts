/**
 * The C library that is preloaded into each process on a `VolatileDisk`. It journals every change
 * and sync below one directory, from Node.js and LevelDB alike. On demand it delays or fails
 * syncs, runs out of space, hangs, or kills the process at a chosen operation.
 *
 * An operation and its record happen under one lock, which all processes on the disk share. So at
 * most one operation lacks its record after a SIGKILL, and the control file names it.
 * `journal.ts` reads the records, and `control-file.ts` mirrors `struct control`.
 */
import { compileBeside, compileShared } from './c-compiler';

const SOURCE = String.raw`
#define _GNU_SOURCE
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name) \
  ({ static void *next; if (!next) next = dlsym(RTLD_NEXT, #name); (__typeof__(&name))next; })
#define SEGMENT_BYTES (4 << 20)
#define STREAMS_MAX 65536
#define BLOCK_BYTES 4096

enum { TRAP_OFF, TRAP_WAITING, TRAP_COUNTING, TRAP_SPRUNG };

static struct control {
  volatile uint32_t delay_ms, is_failing, is_limited, free_blocks;
  volatile uint32_t lock, segment, segment_bytes, operations, trap, trap_after;
  volatile uint32_t is_hanging, hung_calls, released_calls;
  char trap_from[204], current[3840];
} *control;
static const char *root, *records, *troubled;
static FILE *streams[STREAMS_MAX];

static void fail(const char *what) {
  dprintf(2, "the simulated disk cannot %s\n", what);
  abort();
}

__attribute__((constructor)) static void attach(void) {
  char path[PATH_MAX];
  root = strdup(getenv("KEELSON_DISK_ROOT"));
  troubled = strdup(getenv("KEELSON_DISK_TROUBLED"));
  records = strdup(getenv("KEELSON_DISK_RECORDS"));
  snprintf(path, sizeof path, "%s/control", records);
  int fd = REAL(open)(path, O_RDWR | O_CLOEXEC);
  control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (control == MAP_FAILED) fail("map its control file");
  close(fd);
}

/* These three return a path relative to the root, or NULL if it is not on the disk. */

static const char *relative(const char *path) {
  size_t length = strlen(root);
  if (strncmp(path, root, length) != 0) return NULL;
  return path[length] == '/' ? path + length + 1 : path[length] == 0 ? "" : NULL;
}

static const char *by_descriptor(int fd, struct stat *file, char *buffer) {
  char link[32];
  if (!control || fstat(fd, file) != 0) return NULL;
  if (!S_ISREG(file->st_mode) && !S_ISDIR(file->st_mode)) return NULL;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, buffer, PATH_MAX - 1);
  if (length < 0) return NULL;
  buffer[length] = 0;
  return relative(buffer);
}

static const char *by_name(int at, const char *name, char *buffer) {
  char full[PATH_MAX];
  if (at == AT_FDCWD || name[0] == '/') snprintf(full, sizeof full, "%s", name);
  else snprintf(full, sizeof full, "/proc/self/fd/%d/%s", at, name);
  char *last = basename(strdupa(full));
  if (!control || !realpath(dirname(full), buffer)) return NULL;
  size_t length = strlen(buffer);
  snprintf(buffer + length, PATH_MAX - length, "/%s", last);
  const char *path = relative(buffer);
  return path && path[0] ? path : NULL;
}

static void describe(const char *kind, const char *path, const char *to) {
  snprintf(control->current, sizeof control->current, "%s\t%s\t%s", kind, path, to);
}

/* Like a hard mount whose server is down, a disk that hangs returns no error. */

static void hang(void) {
  uint32_t number = control->is_hanging ? __sync_add_and_fetch(&control->hung_calls, 1) : 0;
  while (control->is_hanging && control->released_calls < number) usleep(1000);
}

static void hang_at(int at, const char *name) {
  char buffer[PATH_MAX];
  if (control && control->is_hanging && name && by_name(at, name, buffer)) hang();
}

/* libuv has no other way to statx, which serves every stat of Node.js. */
long syscall(long number, ...) {
  long arg[6];
  va_list rest;
  va_start(rest, number);
  for (int i = 0; i < 6; i++) arg[i] = va_arg(rest, long);
  va_end(rest);
  if (number == SYS_statx) hang_at(arg[0], (const char *)arg[1]);
  return REAL(syscall)(number, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
}

static void begin(const char *kind, const char *path, const char *to) {
  hang();
  while (__sync_lock_test_and_set(&control->lock, 1)) usleep(50);
  describe(kind, path, to);
}

static long end(long result) {
  control->current[0] = 0;
  __sync_lock_release(&control->lock);
  return result;
}

/* The process dies with the lock, so no other process changes the disk afterwards. */
static void check_trap(void) {
  if (control->trap == TRAP_WAITING && fnmatch(control->trap_from, control->current, 0) == 0)
    control->trap = TRAP_COUNTING;
  if (control->trap != TRAP_COUNTING || control->trap_after-- > 0) return;
  control->trap = TRAP_SPRUNG;
  raise(SIGKILL);
}

static void append(int journal, const void *bytes, size_t length) {
  if (REAL(write)(journal, bytes, length) != (ssize_t)length) fail("write its journal");
  control->segment_bytes += length;
}

/* It stays open, because the process may run out of descriptors. */
static int current_journal(void) {
  static int journal = -1;
  static uint32_t segment;
  char path[PATH_MAX];
  if (journal >= 0 && segment == control->segment) return journal;
  if (journal >= 0) close(journal);
  segment = control->segment;
  snprintf(path, sizeof path, "%s/%u", records, segment);
  return journal = REAL(open)(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
}

static void record(uint64_t inode, uint64_t number, const struct iovec *data, size_t length) {
  check_trap();
  int journal = current_journal();
  uint64_t header[] = { strlen(control->current), length, inode, number };
  append(journal, header, sizeof header);
  append(journal, control->current, header[0]);
  for (; length > 0; data++) {
    size_t part = data->iov_len < length ? data->iov_len : length;
    append(journal, data->iov_base, part);
    length -= part;
  }
  control->operations++;
  if (control->segment_bytes < SEGMENT_BYTES) return;
  control->segment_bytes = 0;
  control->segment++;
}

static int finish(int result, uint64_t inode, uint64_t number) {
  if (result >= 0) record(inode, number, NULL, 0);
  return end(result);
}

/* Space. While it is limited, files grow by whole blocks, and return them when they shrink. */

static off_t blocks(off_t bytes) { return (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES; }

static void resized(off_t before, off_t after) {
  off_t left = control->free_blocks + blocks(before) - blocks(after);
  if (control->is_limited) control->free_blocks = left < 0 ? 0 : left;
}

/* The bytes that the removal of a name would free. */
static off_t held_by(int at, const char *name) {
  struct stat file;
  int is_last = fstatat(at, name, &file, AT_SYMLINK_NOFOLLOW) == 0 && file.st_nlink == 1;
  return is_last && S_ISREG(file.st_mode) ? file.st_size : 0;
}

int statfs(const char *name, struct statfs *found) {
  char buffer[PATH_MAX];
  if (REAL(statfs)(name, found) != 0) return -1;
  if (control && control->is_limited && realpath(name, buffer) && relative(buffer))
    found->f_bfree = found->f_bavail = (off_t)control->free_blocks * BLOCK_BYTES / found->f_bsize;
  return 0;
}

/* Contents. An offset of -1 stands for the descriptor's position. */

static ssize_t write_all(int fd, const struct iovec *data, int count, off_t offset) {
  if (offset < 0) return syscall(SYS_writev, fd, data, count);
  return REAL(pwritev)(fd, data, count, offset);
}

/* Like a real disk, it writes what fits, and fails only if nothing does. */
static ssize_t write_fitting(int fd, const struct iovec *data, off_t offset) {
  struct stat before, after;
  fstat(fd, &before);
  off_t start = fcntl(fd, F_GETFL) & O_APPEND ? before.st_size
                : offset < 0 ? lseek(fd, 0, SEEK_CUR) : offset;
  off_t room = (blocks(before.st_size) + control->free_blocks) * BLOCK_BYTES - start;
  if (room <= 0) return errno = ENOSPC, -1;
  struct iovec part = { data->iov_base, (off_t)data->iov_len < room ? data->iov_len : room };
  ssize_t done = write_all(fd, &part, 1, offset);
  if (done > 0 && fstat(fd, &after) == 0) resized(before.st_size, after.st_size);
  return done;
}

static ssize_t write_at(int fd, const struct iovec *data, int count, off_t offset) {
  char buffer[PATH_MAX];
  struct stat file;
  const char *path = by_descriptor(fd, &file, buffer);
  if (!path) return write_all(fd, data, count, offset);
  begin("write", path, "");
  ssize_t done = control->is_limited && count > 0 && data->iov_len > 0
                     ? write_fitting(fd, data, offset)
                     : write_all(fd, data, count, offset);
  if (offset < 0) offset = lseek(fd, 0, SEEK_CUR) - done;
  if (done > 0) record(file.st_ino, offset, data, done);
  return end(done);
}

ssize_t writev(int fd, const struct iovec *data, int count) {
  return write_at(fd, data, count, -1);
}
ssize_t pwritev(int fd, const struct iovec *data, int count, off_t at) {
  return write_at(fd, data, count, at);
}
ssize_t write(int fd, const void *bytes, size_t length) {
  return write_at(fd, &(struct iovec){ (void *)bytes, length }, 1, -1);
}
ssize_t pwrite(int fd, const void *bytes, size_t length, off_t at) {
  return write_at(fd, &(struct iovec){ (void *)bytes, length }, 1, at);
}

int ftruncate(int fd, off_t size) {
  char buffer[PATH_MAX];
  struct stat file;
  const char *path = by_descriptor(fd, &file, buffer);
  if (!path) return REAL(ftruncate)(fd, size);
  begin("truncate", path, "");
  resized(file.st_size, size);
  return finish(REAL(ftruncate)(fd, size), file.st_ino, size);
}

static int sync_with(int (*sync)(int), int fd) {
  char buffer[PATH_MAX];
  struct stat file;
  const char *path = by_descriptor(fd, &file, buffer);
  if (!path) return sync(fd);
  uint32_t before = control->operations;
  if (strncmp(path, troubled, strlen(troubled)) == 0) {
    for (uint32_t ms = 0; ms < control->delay_ms; ms += 5) usleep(5000);
    if (control->is_failing) {
      errno = EIO;
      return -1;
    }
  }
  if (sync(fd) != 0) return -1;
  begin("sync", path, "");
  return finish(0, file.st_ino, control->operations - before);
}

int fsync(int fd) { return sync_with(REAL(fsync), fd); }
int fdatasync(int fd) { return sync_with(REAL(fdatasync), fd); }

/* Names. */

int open(const char *name, int flags, ...) {
  char buffer[PATH_MAX];
  struct stat file = { 0 };
  va_list rest;
  va_start(rest, flags);
  mode_t mode = va_arg(rest, mode_t);
  va_end(rest);
  hang_at(AT_FDCWD, name);
  const char *path = flags & (O_CREAT | O_TRUNC | O_DSYNC) ? by_name(AT_FDCWD, name, buffer) : NULL;
  if (!path) return REAL(open)(name, flags, mode);
  if (flags & O_DSYNC) fail("model O_SYNC or O_DSYNC");
  begin("create", path, "");
  int is_new = access(name, F_OK) != 0;
  if (flags & O_TRUNC) resized(held_by(AT_FDCWD, name), 0);
  int fd = REAL(open)(name, flags, mode);
  if (fd >= 0) fstat(fd, &file);
  if (is_new) return finish(fd, file.st_ino, file.st_mode);
  describe("truncate", path, "");
  return flags & O_TRUNC ? finish(fd, file.st_ino, 0) : end(fd);
}

int mkdir(const char *name, mode_t mode) {
  char buffer[PATH_MAX];
  struct stat made = { 0 };
  const char *path = by_name(AT_FDCWD, name, buffer);
  if (!path) return REAL(mkdir)(name, mode);
  begin("mkdir", path, "");
  int result = REAL(mkdir)(name, mode);
  if (result == 0) stat(name, &made);
  return finish(result, made.st_ino, made.st_mode);
}

char *mkdtemp(char *pattern) {
  char buffer[PATH_MAX];
  if (!by_name(AT_FDCWD, pattern, buffer)) return REAL(mkdtemp)(pattern);
  return mkdir(mktemp(pattern), 0700) == 0 ? pattern : NULL;
}

int unlinkat(int at, const char *name, int flags) {
  char buffer[PATH_MAX];
  const char *path = by_name(at, name, buffer);
  if (!path) return REAL(unlinkat)(at, name, flags);
  begin("remove", path, "");
  resized(held_by(at, name), 0);
  return finish(REAL(unlinkat)(at, name, flags), 0, 0);
}

int unlink(const char *name) { return unlinkat(AT_FDCWD, name, 0); }
int rmdir(const char *name) { return unlinkat(AT_FDCWD, name, AT_REMOVEDIR); }
int remove(const char *name) { return unlink(name) == 0 ? 0 : errno == EISDIR ? rmdir(name) : -1; }

static int name_with(__typeof__(&link) call, const char *kind, const char *old, const char *new) {
  char buffers[2][PATH_MAX];
  const char *path = by_name(AT_FDCWD, old, buffers[0]), *to = by_name(AT_FDCWD, new, buffers[1]);
  if (!path || !to) return call(old, new);
  begin(kind, path, to);
  if (strcmp(kind, "rename") == 0) resized(held_by(AT_FDCWD, new), 0);
  return finish(call(old, new), 0, 0);
}

int rename(const char *old, const char *new) { return name_with(REAL(rename), "rename", old, new); }
int link(const char *old, const char *new) { return name_with(REAL(link), "link", old, new); }

/* LevelDB writes through stdio, whose own system calls cannot be intercepted. */

static ssize_t write_stream(void *fd, const char *bytes, size_t length) {
  size_t done = 0;
  for (ssize_t part; done < length; done += part)
    if ((part = write((intptr_t)fd, bytes + done, length - done)) <= 0) break;
  return done;
}

static int close_stream(void *fd) {
  streams[(intptr_t)fd] = NULL;
  return close((intptr_t)fd);
}

FILE *fopen(const char *name, const char *mode) {
  char buffer[PATH_MAX];
  if (mode[0] == 'r' || !by_name(AT_FDCWD, name, buffer)) return REAL(fopen)(name, mode);
  intptr_t fd = open(name, O_WRONLY | O_CREAT | (mode[0] == 'a' ? O_APPEND : O_TRUNC), 0666);
  if (fd < 0) return NULL;
  if (fd >= STREAMS_MAX) fail("open so many files");
  cookie_io_functions_t calls = { .write = write_stream, .close = close_stream };
  return streams[fd] = fopencookie((void *)fd, "w", calls);
}

int fileno(FILE *stream) {
  for (int fd = 0; fd < STREAMS_MAX; fd++) if (streams[fd] == stream) return fd;
  return REAL(fileno)(stream);
}

#ifdef __GLIBC__
#define LARGE(name) __typeof__(name##64) name##64 __attribute__((alias(#name)))
_Static_assert(sizeof(off_t) == 8, "it needs a 64-bit system");
LARGE(open); LARGE(fopen); LARGE(pwrite); LARGE(pwritev); LARGE(ftruncate); LARGE(statfs);
#endif
`;

/** Compiles the library to `path`. Returns why that is impossible here, or undefined. */
export function compileLibrary(path: string): string | undefined {
  return compileShared(SOURCE, path);
}

/** Like {@link compileLibrary}, for a thread that must not block. */
export function compileLibraryBeside(path: string): Promise<string | undefined> {
  return compileBeside(SOURCE, path);
}
