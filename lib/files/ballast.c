#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/ballast.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/files/owner.h"

#define STEP_BYTES ((uint64_t)2 << 20)

/* A copy of the file may be sparse, and then holds less than its size. */
uint64_t
ballast_bytes(const char *dir)
{
	char *path = xasprintf("%s/" DATA_BALLAST, dir);
	struct stat st;
	const bool exists = lstat(path, &st) == 0 && S_ISREG(st.st_mode);

	free(path);
	return exists ? (uint64_t)MIN(st.st_size, st.st_blocks * 512) : 0;
}

/* Root must not truncate a file that the folder's owner has linked to. */
static int
open_locked(const char *dir, int flags)
{
	char *path = xasprintf("%s/" DATA_BALLAST, dir);
	const int fd = file_owner_open(path, O_RDWR | O_NOFOLLOW | flags, 0600);

	free(path);
	if (fd >= 0)
		flock(fd, LOCK_EX);
	return fd;
}

uint64_t
ballast_with_free_bytes(const char *dir)
{
	const int fd = open_locked(dir, 0);
	uint64_t bytes = UINT64_MAX;
	struct statvfs disk;

	if (statvfs(dir, &disk) == 0)
		bytes = (uint64_t)disk.f_bavail * disk.f_frsize +
			ballast_bytes(dir);
	if (fd >= 0)
		close(fd);
	return bytes;
}

/*
 * Not posix_fallocate(): a file system may compress the zeros it writes.  Only
 * the new part is allocated, since tmpfs frees the whole range if that fails.
 */
int
ballast_resize(const char *dir, uint64_t bytes)
{
	uint64_t held;
	int fd, r = 0;

	if (bytes == 0)
		return files_remove(dir, DATA_BALLAST);
	lease_check();
	if ((fd = open_locked(dir, O_CREAT)) < 0)
		return errno;
	held = ballast_bytes(dir);
	if (ftruncate(fd, (off_t)MIN(bytes, held)) != 0 ||
	    (bytes > held &&
		fallocate(fd, 0, (off_t)held, (off_t)(bytes - held)) != 0))
		r = errno;
	close(fd);
	return r;
}

struct shortage {
	uint64_t missing; /* of the bytes that should be free */
	uint64_t unused;  /* bytes, with those that are kept for root */
};

static struct shortage
measure_shortage(const char *dir, uint64_t free_bytes)
{
	struct statvfs disk;
	uint64_t available;

	if (statvfs(dir, &disk) != 0)
		return (struct shortage){0, 0};
	available = (uint64_t)disk.f_bavail * disk.f_frsize;
	return (struct shortage){free_bytes - MIN(free_bytes, available),
	    (uint64_t)disk.f_bfree * disk.f_frsize};
}

/*
 * One step may not be enough: freed blocks first refill those that the file
 * system keeps for root.  But if something takes them as fast as they come, it
 * gets no more.  Ext4 lets nobody use them before the flush.
 */
bool
ballast_release(const char *dir, uint64_t free_bytes, uint64_t min_bytes)
{
	struct shortage now = measure_shortage(dir, free_bytes);
	uint64_t bytes, step, expected = 0;
	int fd;

	if (now.missing == 0 || (fd = open_locked(dir, 0)) < 0)
		return now.missing == 0;
	bytes = ballast_bytes(dir);
	while ((now = measure_shortage(dir, free_bytes)).missing > 0 &&
	       now.unused >= expected && bytes > min_bytes) {
		step = MIN(bytes - min_bytes, roundup(now.missing, STEP_BYTES));
		bytes -= step;
		expected = now.unused + step / 2;
		lease_check();
		if (ftruncate(fd, (off_t)bytes) != 0 || fsync(fd) != 0)
			break;
	}
	close(fd);
	return now.missing == 0;
}
