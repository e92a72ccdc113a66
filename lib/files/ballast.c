#include "config.h"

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
#include "lib/files/owner.h"

#define STEP_BYTES ((uint64_t)1 << 20)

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

/* Not posix_fallocate(): a file system may compress the zeros it writes. */
void
ballast_resize(const char *dir, uint64_t bytes)
{
	int fd;

	if (bytes == 0) {
		files_remove(dir, DATA_BALLAST);
		return;
	}
	if ((fd = open_locked(dir, O_CREAT)) < 0)
		return;
	if (ftruncate(fd, (off_t)MIN(bytes, ballast_bytes(dir))) == 0)
		fallocate(fd, 0, 0, (off_t)bytes);
	close(fd);
}

static uint64_t
missing_bytes(const char *dir, uint64_t free_bytes)
{
	struct statvfs disk;

	if (statvfs(dir, &disk) != 0)
		return 0;
	return free_bytes -
	       MIN(free_bytes, (uint64_t)disk.f_bavail * disk.f_frsize);
}

/*
 * One step may not be enough: freed blocks first refill those that the file
 * system keeps for root.  Ext4 lets nobody use them before its next commit.
 */
bool
ballast_release(const char *dir, uint64_t free_bytes, uint64_t min_bytes)
{
	uint64_t missing = missing_bytes(dir, free_bytes), bytes;
	int fd;

	if (missing == 0 || (fd = open_locked(dir, 0)) < 0)
		return missing == 0;
	bytes = ballast_bytes(dir);
	while ((missing = missing_bytes(dir, free_bytes)) > 0 &&
	       bytes > min_bytes) {
		bytes -= MIN(bytes - min_bytes, roundup(missing, STEP_BYTES));
		if (ftruncate(fd, (off_t)bytes) != 0 || fsync(fd) != 0)
			break;
	}
	close(fd);
	return missing == 0;
}
