/*
 * large_pages - a machine with pages of 64 KiB, as arm64 may have them.
 *
 * Layer: tests.  Preloaded (LD_PRELOAD) into the programs of a node.  They are
 * told that size, a file can only be mapped from a multiple of it, and each
 * mapping takes whole pages, also in /proc/self/maps.  What is valid with these
 * pages is valid with those of 16 KiB.
 */
#include "config.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PAGE_BYTES 65536

extern long __sysconf(int); /* glibc's own */

static size_t
round_up(size_t n)
{
	return (n + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
}

int
getpagesize(void)
{
	return PAGE_BYTES;
}

long
sysconf(int name)
{
	if (name == _SC_PAGESIZE)
		return PAGE_BYTES;
	if (name == _SC_PHYS_PAGES || name == _SC_AVPHYS_PAGES)
		return __sysconf(name) * __sysconf(_SC_PAGESIZE) / PAGE_BYTES;
	return __sysconf(name);
}

void *
mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
	if (offset % PAGE_BYTES != 0) {
		errno = EINVAL;
		return MAP_FAILED;
	}
	return (void *)syscall(
	    SYS_mmap, at, round_up(n), protection, flags, fd, offset);
}

void *
mmap64(void *at, size_t n, int protection, int flags, int fd, off64_t offset)
{
	return mmap(at, n, protection, flags, fd, offset);
}

int
munmap(void *at, size_t n)
{
	return (int)syscall(SYS_munmap, at, round_up(n));
}
