#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/entropy.h"
#include "lib/files/files.h"
#include "lib/files/temporary_record.h"

#define ID_DIGITS 8
#define MAX_BYTES (PATH_MAX + 128)

/* What follows the id.  NULL: errno says why. */
static char *
describe_place(const char *dir)
{
	struct statx st = {0};
	char path[PATH_MAX];
	struct stat plain;

	if (realpath(dir, path) == NULL || stat(path, &plain) != 0)
		return NULL;
	/* Inode numbers are used again. */
	statx(AT_FDCWD, path, 0, STATX_BTIME, &st);
	return xasprintf("\nfolder %s\ninode %ju %ju\nborn %jd.%09u\n", path,
	    (uintmax_t)plain.st_dev, (uintmax_t)plain.st_ino,
	    (intmax_t)st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
}

/* -1: there is none.  In a folder like /tmp, anybody can use the name. */
static int
open_record(const char *dir)
{
	char *path = xasprintf("%s/" TEMPORARY_RECORD, dir);
	const int fd =
	    open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	struct stat record, folder;

	free(path);
	if (fd < 0)
		return -1;
	if (fstat(fd, &record) == 0 && S_ISREG(record.st_mode) &&
	    stat(dir, &folder) == 0 &&
	    (record.st_uid == folder.st_uid || (folder.st_mode & S_ISVTX) == 0))
		return fd;
	close(fd);
	return -1;
}

static bool
is_held(int fd)
{
	return flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* 0: the record is of another place. */
static uint32_t
read_id(int fd, const char *dir)
{
	char text[MAX_BYTES] = "", *place = describe_place(dir);
	const bool is_here = place != NULL &&
			     pread(fd, text, sizeof(text) - 1, 0) > ID_DIGITS &&
			     strcmp(text + ID_DIGITS, place) == 0;

	free(place);
	return is_here ? (uint32_t)strtoul(text, NULL, 16) : 0;
}

/* The first descriptor gets the lock, and stays open. */
int
temporary_record_write(const char *dir)
{
	char *place = describe_place(dir);
	const int fd = place != NULL ? files_open(dir, TEMPORARY_RECORD) : -1;
	uint32_t id = 0;
	int error = 0;

	while (id == 0)
		entropy_fill(&id, sizeof(id));
	if (fd < 0 || dprintf(fd, "%0*" PRIx32 "%s", ID_DIGITS, id, place) < 0)
		error = errno;
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0)
		close(fd);
	free(place);
	return error;
}

uint32_t
temporary_record_id(const char *dir)
{
	const int fd = open_record(dir);
	uint32_t id;

	if (fd < 0)
		return 0;
	id = is_held(fd) ? read_id(fd, dir) : 0;
	close(fd);
	return id;
}

static int
end_unless_held(const char *dir)
{
	const int fd = open_record(dir);
	int error = 0;

	if (fd < 0)
		return 0;
	if (!is_held(fd) && (error = files_remove(dir, TEMPORARY_RECORD)) == 0)
		error = files_flush_names(dir);
	close(fd);
	return error;
}

int
temporary_record_end(const char *dir)
{
	char path[PATH_MAX], *slash;
	int error = 0;

	if (realpath(dir, path) == NULL)
		return errno == ENOENT ? 0 : end_unless_held(dir);
	while (error == 0 && (slash = strrchr(path, '/')) != NULL) {
		error = end_unless_held(path);
		*slash = '\0';
	}
	return error;
}

int
temporary_record_seize(const char *dir)
{
	const int fd = open_record(dir);
	struct stat st;

	if (fd < 0)
		return -1;
	if (read_id(fd, dir) != 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 &&
	    fstat(fd, &st) == 0 && st.st_nlink > 0)
		return fd;
	close(fd);
	return -1;
}
