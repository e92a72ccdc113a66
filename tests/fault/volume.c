/*
 * volume - a folder on a file system that lacks something.
 *
 * Layer: tests.  Preloaded (LD_PRELOAD) into all programs of a node.  In
 * $RILL_VOLUME and below it, the calls fail that $RILL_VOLUME_LACKS names; the
 * words are those given to lacks().  $RILL_VOLUME_MOUNTS names a file that
 * stands in for /proc/self/mountinfo.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

/* Whether the path, which need not exist, is in a volume that lacks that. */
static bool
lacks(const char *what, const char *path)
{
	const char *volume = getenv("RILL_VOLUME");
	const char *missing = getenv("RILL_VOLUME_LACKS");
	char copy[PATH_MAX], real[PATH_MAX];

	if (volume == NULL || missing == NULL || strstr(missing, what) == NULL)
		return false;
	snprintf(copy, sizeof(copy), "%s", path);
	return strcmp(path, volume) == 0 ||
	       (realpath(dirname(copy), real) != NULL &&
		   strncmp(real, volume, strlen(volume)) == 0);
}

static bool
file_lacks(const char *what, int fd)
{
	char self[32], path[PATH_MAX] = "";

	snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
	return readlink(self, path, sizeof(path) - 1) > 0 && *path == '/' &&
	       lacks(what, path);
}

static int
fail(int error)
{
	errno = error;
	return -1;
}

int
bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
	const struct sockaddr_un *to = address.__sockaddr_un__;

	if (to->sun_family == AF_UNIX && *to->sun_path != '\0' &&
	    lacks("sockets", to->sun_path))
		return fail(EOPNOTSUPP);
	return (int)syscall(SYS_bind, fd, to, size);
}

int
link(const char *from, const char *to)
{
	return lacks("hard-links", to)
		   ? fail(EPERM)
		   : linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int
symlink(const char *from, const char *to)
{
	return lacks("symbolic-links", to) ? fail(EPERM)
					   : symlinkat(from, AT_FDCWD, to);
}

int
rename(const char *from, const char *to)
{
	return lacks("replacing", to) && access(to, F_OK) == 0
		   ? fail(EEXIST)
		   : renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int
fallocate(int fd, int mode, off_t at, off_t n)
{
	return file_lacks("fallocate", fd)
		   ? fail(EOPNOTSUPP)
		   : (int)syscall(SYS_fallocate, fd, mode, at, n);
}

int
fsync(int fd)
{
	struct stat st;

	if (file_lacks("folder-flushes", fd) && fstat(fd, &st) == 0 &&
	    S_ISDIR(st.st_mode))
		return fail(EINVAL);
	return (int)syscall(SYS_fsync, fd);
}

int
fdatasync(int fd)
{
	return file_lacks("file-flushes", fd) ? fail(EINVAL)
					      : (int)syscall(SYS_fdatasync, fd);
}

/* A server takes its time, and a signal ends the wait for it. */
ssize_t
pwrite(int fd, const void *bytes, size_t n, off_t at)
{
	if (file_lacks("patience", fd) && usleep(20000) != 0)
		return -1;
	return pwrite64(fd, bytes, n, at);
}

int
flock(int fd, int how)
{
	return file_lacks("locks", fd) ? fail(ENOLCK)
				       : (int)syscall(SYS_flock, fd, how);
}

int
fcntl(int fd, int command, ...)
{
	va_list ap;
	void *arg;

	va_start(ap, command);
	arg = va_arg(ap, void *);
	va_end(ap);
	if (command == F_OFD_SETLK && file_lacks("locks", fd))
		return fail(ENOLCK);
	if (command == F_OFD_SETLK && file_lacks("exclusion", fd))
		return 0;
	return (int)syscall(SYS_fcntl, fd, command, arg);
}

void *
mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
	if (fd >= 0 && (flags & MAP_SHARED) != 0 &&
	    (protection & PROT_WRITE) != 0 && file_lacks("mappings", fd)) {
		errno = ENODEV;
		return MAP_FAILED;
	}
	return mmap64(at, n, protection, flags, fd, offset);
}

FILE *
fopen(const char *path, const char *mode)
{
	const char *mounts = getenv("RILL_VOLUME_MOUNTS");

	if (mounts != NULL && strcmp(path, "/proc/self/mountinfo") == 0)
		path = mounts;
	return fopen64(path, mode);
}
