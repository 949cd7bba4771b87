// Gives the disk of User-Mode Linux a volatile write cache. It is preloaded into that kernel, and DRIVE names the disk's file.
//
// Each write first saves the bytes that it replaces in DRIVE.undo, and a flush empties that file. The next program that loads this
// library puts them back, so a killed kernel loses all that it had not flushed. With DRIVE_SEED, a random half of the blocks survives,
// as on a drive that reorders its cache. A flush takes as many milliseconds as DRIVE.delay says, and DRIVE.flushing exists meanwhile.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The start of `struct io_thread_req` in Linux 6.1. Only a flush has no segments, and the kernel makes no system call for one.
struct request {
  void *origin;
  int files[2];
  unsigned long offsets[3];
  int sector_size, error, segments;
};

// All is static, because the thread that serves the disk has a tiny stack.
static struct {
  off_t offset;
  size_t size;
  char bytes[4096];
} saved;
static struct stat drive;
static char flushing[PATH_MAX];
static int undo, delay;
static long server;

static void require(int holds) {
  if (!holds) _exit(70);
}

static int open_beside(const char *suffix, int flags) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s%s", getenv("DRIVE"), suffix);
  int file = open(path, flags | O_CLOEXEC, 0600);
  require(file >= 0);
  return file;
}

static int survives(off_t offset, unsigned long seed) {
  return seed != 0 && (offset / sizeof saved.bytes + seed) * 0x9e3779b97f4a7c15 >> 63;
}

__attribute__((constructor)) static void power_on(void) {
  require(getenv("DRIVE") != NULL);
  int disk = open_beside("", O_WRONLY);
  undo = open_beside(".undo", O_RDWR | O_CREAT | O_APPEND);
  delay = open_beside(".delay", O_RDONLY | O_CREAT);
  unsigned long seed = strtoul(getenv("DRIVE_SEED") ?: "0", NULL, 10);
  for (off_t left = lseek(undo, 0, SEEK_END) / sizeof saved; left > 0; left--) {
    require(pread(undo, &saved, sizeof saved, (left - 1) * sizeof saved) == sizeof saved);
    if (survives(saved.offset, seed)) continue;
    require(syscall(SYS_pwrite64, disk, saved.bytes, saved.size, saved.offset) == (long)saved.size);
  }
  require(ftruncate(undo, 0) == 0 && fstat(disk, &drive) == 0 && close(disk) == 0);
  snprintf(flushing, sizeof flushing, "%s.flushing", getenv("DRIVE"));
  rmdir(flushing);
}

ssize_t pwrite64(int file, const void *bytes, size_t size, off64_t offset) {
  static struct stat target;
  if (fstat(file, &target) == 0 && target.st_dev == drive.st_dev && target.st_ino == drive.st_ino) {
    server = syscall(SYS_gettid);
    off_t end = offset + size;
    for (saved.offset = offset; saved.offset < end; saved.offset += saved.size) {
      saved.size = sizeof saved.bytes - saved.offset % sizeof saved.bytes;
      if (saved.offset + (off_t)saved.size > end) saved.size = end - saved.offset;
      require(pread(file, saved.bytes, saved.size, saved.offset) == (ssize_t)saved.size);
      require(syscall(SYS_write, undo, &saved, sizeof saved) == sizeof saved);
    }
  }
  return syscall(SYS_pwrite64, file, bytes, size, offset);
}

static void flush(void) {
  char text[16] = {0};
  long milliseconds = pread(delay, text, sizeof text - 1, 0) > 0 ? atol(text) : 0;
  if (milliseconds > 0) {
    struct timespec rest = {milliseconds / 1000, milliseconds % 1000 * 1000000};
    mkdir(flushing, 0700);
    while (syscall(SYS_nanosleep, &rest, &rest) != 0) continue;
    rmdir(flushing);
  }
  require(ftruncate(undo, 0) == 0);
}

// That thread completes a batch of requests by writing their addresses to the kernel.
ssize_t write(int file, const void *bytes, size_t size) {
  if (syscall(SYS_gettid) == server) {
    struct request *const *batch = bytes;
    int has_flush = 0;
    for (size_t at = 0; at < size / sizeof *batch; at++) has_flush |= batch[at]->segments == 0;
    if (has_flush) flush();
  }
  return syscall(SYS_write, file, bytes, size);
}

// A discard would bypass the cache.
int fallocate64(int file, int mode, off64_t offset, off64_t size) {
  errno = EOPNOTSUPP;
  return -1;
}
