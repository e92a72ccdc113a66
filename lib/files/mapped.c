#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/files/files.h"
#include "lib/files/mapped.h"

/* An atomic that needs a lock would take one of its own process. */
_Static_assert(ATOMIC_BOOL_LOCK_FREE == 2 && ATOMIC_INT_LOCK_FREE == 2 &&
		   ATOMIC_LLONG_LOCK_FREE == 2,
    "processes can share atomics");

/*
 * Writing to a hole would end the process by SIGBUS when the disk is full.
 * Without fallocate(2), glibc writes a zero where it has read one, which could
 * undo another process's change; so a file that is complete is left alone.
 */
static int
reserve(int fd, off_t at, off_t size)
{
	struct stat st;

	if (at == 0 && fstat(fd, &st) == 0 && st.st_size == size &&
	    fallocate(fd, 0, 0, size) != 0 && errno == EOPNOTSUPP)
		return 0;
	return posix_fallocate(fd, at, size);
}

void *
mapped_part(int fd, off_t at, size_t size)
{
	void *mapped;

	if ((errno = reserve(fd, at, (off_t)size)) != 0)
		return NULL;
	mapped = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, at);
	return mapped != MAP_FAILED ? mapped : NULL;
}

void *
mapped_open(const char *dir, const char *name, size_t size, int *fdp)
{
	int fd = files_open(dir, name), saved;
	void *at;

	if (fd < 0)
		return NULL;
	at = mapped_part(fd, 0, size);
	if (at != NULL && fdp != NULL) {
		*fdp = fd;
		return at;
	}
	saved = errno;
	close(fd);
	errno = saved;
	return at;
}
