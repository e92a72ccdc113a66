#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/files/owner.h"
#include "lib/slice.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/regions.h"
#include "store/bdb/undo_log.h"

/* Kernels from 6.3 on can insist on it; older headers lack it. */
#ifndef MFD_NOEXEC_SEAL
#define MFD_NOEXEC_SEAL 0x0008U
#endif

/* What the system puts before and after the name of such memory. */
#define BEFORE "/memfd:"
#define AFTER  " (deleted)"

/* The library numbers its regions from 1, and has three.  It removes all. */
#define OWN_REGION 9

/* What this process, which recovers one environment, holds for others. */
static struct {
	bool is_wanted;
	unsigned int n;
	int fds[REGIONS_MAX];
	char *links[REGIONS_MAX];
} held;

static _Thread_local struct {
	const int *fds;
	size_t n;
} borrowed;

static char *
path_of(const char *dir, unsigned int number)
{
	return xasprintf("%s/" DATA_REGION_PREFIX "%03u", dir, number);
}

bool
regions_names_one(const char *path)
{
	const char *name = strrchr(path, '/');

	return name != NULL &&
	       slice_starts(slice_str(name), "/" DATA_REGION_PREFIX) &&
	       strspn(name + 6, "0123456789") == 3 && name[9] == '\0';
}

/*
 * How the list of mappings calls the memory of the regions in dir, without the
 * slash and the name of the file: different for each folder.
 */
static char *
name_memory(const char *dir)
{
	struct stat st = {0};

	stat(dir, &st);
	return xasprintf(BEFORE "rill-%llx-%llx", (unsigned long long)st.st_dev,
	    (unsigned long long)st.st_ino);
}

/* The whole name, of the region at path. */
static char *
name_region(const char *path)
{
	const char *slash = strrchr(path, '/');
	char *dir = xstrndup(path, (size_t)(slash - path));
	char *name = name_memory(dir);
	char *whole = xasprintf("%s%s", name, slash);

	free(dir);
	free(name);
	return whole;
}

/*
 * Whether fd is the memory of the region at path.  In another container the
 * link may lead to what a process there has open.
 */
static bool
is_memory_of(int fd, const char *path)
{
	char *name = name_region(path),
	     *self = xasprintf("/proc/self/fd/%d", fd);
	char seen[256];
	ssize_t n = readlink(self, seen, sizeof(seen) - 1);
	bool is;

	seen[n < 0 ? 0 : n] = '\0';
	is = strncmp(seen, name, strlen(name)) == 0 &&
	     strcmp(seen + strlen(name), AFTER) == 0;
	free(name);
	free(self);
	return is;
}

static bool
is_link(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

/* Under `docker exec`, root may not look at another user's descriptors. */
static int
follow_link(const char *link)
{
	const int fd = open(link, O_PATH | O_CLOEXEC);
	char target[64] = "";

	if (fd >= 0 || errno != EACCES || geteuid() != 0)
		return fd;
	if (readlink(link, target, sizeof(target) - 1) < 0)
		return -1;
	return file_owner_open_existing(target, O_PATH);
}

/* Unlike a duplicate, it has an offset of its own. */
static int
reopen_fd(int fd, int flags)
{
	char self[32];

	snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
	return open(self, flags | O_CLOEXEC);
}

/*
 * A link's target is identified before it is opened: it may be a stranger's
 * pipe or device, which an open would disturb.
 */
static int
open_there(const char *path, int flags)
{
	int found, fd = -1, error = EXDEV;
	size_t i;

	for (i = 0; i < borrowed.n; i++)
		if (is_memory_of(borrowed.fds[i], path))
			return reopen_fd(borrowed.fds[i], flags);
	if (!is_link(path))
		return open(path, flags | O_CLOEXEC | O_NOFOLLOW);
	if ((found = follow_link(path)) < 0)
		return -1;
	if (is_memory_of(found, path)) {
		fd = reopen_fd(found, flags);
		error = errno;
	}
	close(found);
	errno = error;
	return fd;
}

static int
make_memory(const char *path)
{
	char *name = name_region(path);
	const char *own = name + strlen(BEFORE);
	int fd = memfd_create(own, MFD_CLOEXEC | MFD_NOEXEC_SEAL);

	if (fd < 0 && errno == EINVAL)
		fd = memfd_create(own, MFD_CLOEXEC);
	free(name);
	return fd;
}

/* The library gets a descriptor of its own, which it closes. */
static int
create_memory(const char *path)
{
	int fd = make_memory(path), error = 0;
	char *text;

	if (fd < 0)
		return -1;
	text = xasprintf("/proc/%d/fd/%d", (int)getpid(), fd);
	if (held.n == REGIONS_MAX || symlink(text, path) != 0)
		error = held.n == REGIONS_MAX ? EMFILE : errno;
	free(text);
	if (error != 0) {
		close(fd);
		errno = error;
		return -1;
	}
	held.fds[held.n] = fd;
	held.links[held.n++] = xstrdup(path);
	return open_there(path, O_RDWR);
}

int
regions_open(const char *path, int flags, mode_t mode)
{
	int fd;

	if ((flags & O_CREAT) == 0)
		return open_there(path, flags);
	if (!held.is_wanted)
		return file_owner_open(path, flags | O_NOFOLLOW, mode);
	if ((flags & O_EXCL) == 0 &&
	    ((fd = open_there(path, flags & ~O_CREAT)) >= 0 || errno != ENOENT))
		return fd;
	return create_memory(path);
}

/*
 * Returns 0, or errno.  A mapping past the end of a file would be a SIGBUS.
 * The size is in whole pages, as regions_reserve() would make it anyway.
 */
static int
size_region(int fd, size_t bytes, bool create)
{
	const off_t size = (off_t)roundup(bytes, (size_t)getpagesize());
	struct stat st;

	if (create && ftruncate(fd, size) != 0)
		return errno;
	if (fstat(fd, &st) != 0)
		return errno;
	return st.st_size == size ? 0 : EINVAL;
}

void *
regions_map_own(const char *dir, size_t bytes, bool create)
{
	char *path = path_of(dir, OWN_REGION);
	const int fd =
	    regions_open(path, O_RDWR | (create ? O_CREAT | O_EXCL : 0), 0600);
	int error = fd < 0 ? errno : size_region(fd, bytes, create);
	void *memory = NULL;

	if (error == 0 && (memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
			       MAP_SHARED, fd, 0)) == MAP_FAILED)
		error = errno;
	if (fd >= 0)
		close(fd);
	free(path);
	errno = error;
	return error == 0 ? memory : NULL;
}

void
regions_end(void)
{
	while (held.n > 0) {
		held.n--;
		lease_check();
		unlink(held.links[held.n]);
		free(held.links[held.n]);
		close(held.fds[held.n]);
	}
	held.is_wanted = false;
}

size_t
regions_dup_memory(int fds[REGIONS_MAX])
{
	size_t i, n = 0;

	for (i = 0; i < held.n; i++)
		if ((fds[n] = fcntl(held.fds[i], F_DUPFD_CLOEXEC, 0)) >= 0)
			n++;
	return n;
}

/* Whether there is such memory here, and a link in dir leads to it. */
static bool
is_possible(const char *dir)
{
	char *path = path_of(dir, 0);
	int fd = create_memory(path);

	regions_end();
	free(path);
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

bool
regions_begin(const char *dir)
{
	unsigned int i;
	char *path;

	for (i = 0; i <= REGIONS_MAX; i++) {
		path = path_of(dir, i);
		lease_check();
		if (is_link(path))
			unlink(path);
		free(path);
	}
	held.is_wanted =
	    !files_have(dir, DATA_REGIONS_IN_FILES) && is_possible(dir);
	return held.is_wanted;
}

bool
regions_are_out_of_reach(const char *dir)
{
	char *path = path_of(dir, 1);
	int fd = open_there(path, O_RDWR);
	bool is = fd < 0 && is_link(path);

	if (fd >= 0)
		close(fd);
	free(path);
	return is;
}

void
regions_borrow(const int *fds, size_t n)
{
	borrowed.fds = fds;
	borrowed.n = n;
}

/*
 * What the regions take in addition to the cache's pages, with the limits of
 * env.c: a fixed size, and the latches: five for every four pages, and others.
 * A latch is larger on arm64 than on amd64.
 */
#define REGION_BYTES  (((uint64_t)73 << 20) + (512 << 10) + UNDO_LOG_BYTES)
#define LATCH_BYTES   (96 + sizeof(pthread_mutex_t))
#define OTHER_LATCHES 68192

/* The library makes a cache below this larger by a quarter. */
#define SMALL_CACHE ((uint64_t)500 << 20)

/* What follows start in text; NULL: text does not begin so. */
static const char *
skip_start(const char *start, const char *text)
{
	size_t n = strlen(start);

	return strncmp(text, start, n) == 0 ? text + n : NULL;
}

/*
 * Found in the process's list of mappings, because the library does not unmap
 * the regions of an environment that has panicked.  Each of them would keep
 * memory, or a deleted file, of the cache's size until the process ends.
 */
void
regions_find(struct regions *rs, const char *dir)
{
	FILE *maps = fopen("/proc/self/maps", "re");
	char *real = realpath(dir, NULL), *memory = name_memory(dir);
	const char *path, *name;
	struct region rg;
	char line[4400];

	while (real != NULL && maps != NULL &&
	       fgets(line, sizeof(line), maps) != NULL) {
		if ((path = strchr(line, '/')) == NULL ||
		    ((name = skip_start(real, path)) == NULL &&
			(name = skip_start(memory, path)) == NULL) ||
		    sscanf(name, "/" DATA_REGION_PREFIX "%u", &rg.number) !=
			1 ||
		    sscanf(line, "%lx-%lx", &rg.from, &rg.to) != 2 ||
		    rs->n == REGIONS_MAX)
			continue;
		rs->all[rs->n++] = rg;
	}
	free(real);
	free(memory);
	if (maps != NULL)
		fclose(maps);
}

/*
 * Give a region's file all of its blocks.  The library leaves them out until
 * they are written to; if the disk is full then, the process ends with SIGBUS.
 */
static int
reserve_region(const char *path, size_t len)
{
	int fd = open(path, O_RDWR | O_CLOEXEC), r;

	if (fd < 0)
		return errno;
	r = posix_fallocate(fd, 0, (off_t)len);
	close(fd);
	return r;
}

int
regions_reserve(const struct regions *rs, const char *dir)
{
	unsigned int i;
	char *path;
	int r = 0;

	for (i = 0; r == 0 && i < rs->n; i++) {
		path = path_of(dir, rs->all[i].number);
		r = reserve_region(path, rs->all[i].to - rs->all[i].from);
		free(path);
	}
	return r;
}

uint64_t
regions_held(const char *dir)
{
	uint64_t n = 0;
	struct stat st;
	char *path;
	unsigned int i;
	int fd;

	for (i = 1; i <= REGIONS_MAX; i++) {
		path = path_of(dir, i);
		fd = open_there(path, O_PATH);
		free(path);
		if (fd < 0)
			continue;
		if (fstat(fd, &st) == 0)
			n += (uint64_t)st.st_blocks * 512;
		close(fd);
	}
	return n;
}

uint64_t
regions_bytes(size_t cache_bytes)
{
	const uint64_t n = cache_bytes, pages = n / ENV_PAGE_BYTES;
	const uint64_t latches = pages + pages / 4 + OTHER_LATCHES;

	return REGION_BYTES + latches * LATCH_BYTES + n +
	       (n < SMALL_CACHE ? n / 4 : 0);
}

void
regions_unmap(const struct regions *rs)
{
	unsigned int i;

	for (i = 0; i < rs->n; i++)
		munmap(
		    (void *)rs->all[i].from, rs->all[i].to - rs->all[i].from);
}
