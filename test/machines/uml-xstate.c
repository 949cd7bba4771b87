// Lets User-Mode Linux boot on CPUs with AMX. `.ci/install uml` preloads it into that kernel.
//
// Debian 12's build saves the extended registers of its processes in a buffer that ends after AVX-512. The host fills such a buffer,
// but restores the registers only from one of its full size, so the kernel panics with "ptrace set fp regs failed". This pads the
// buffer with zeros. Nothing is lost, since a process cannot use AMX without a permission that User-Mode Linux never asks for.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

static long (*real)(enum __ptrace_request, ...);

__attribute__((constructor)) static void find_real(void) { real = dlsym(RTLD_NEXT, "ptrace"); }

long ptrace(enum __ptrace_request request, ...) {
  va_list args;
  va_start(args, request);
  pid_t pid = va_arg(args, pid_t);
  void *kind = va_arg(args, void *);
  struct iovec *given = va_arg(args, void *);
  va_end(args);
  if (request != PTRACE_SETREGSET || (long)kind != NT_X86_XSTATE) return real(request, pid, kind, given);

  // The kernel has one CPU, and its stacks are too small for this buffer.
  static char bytes[32768];
  static size_t size;
  if (size == 0) {
    struct iovec probe = {bytes, sizeof bytes};
    if (real(PTRACE_GETREGSET, pid, kind, &probe) < 0) return -1;
    size = probe.iov_len;
    memset(bytes, 0, size);
  }
  if (given->iov_len >= size) return real(request, pid, kind, given);
  memcpy(bytes, given->iov_base, given->iov_len);
  return real(request, pid, kind, &(struct iovec){bytes, size});
}
