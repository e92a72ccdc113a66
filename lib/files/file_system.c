#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/file_system.h"
#include "lib/files/files.h"
#include "lib/files/mount.h"

#define NO_EFFECT                                                  \
	(-1) /* in place of an errno: the call only claims success \
	      */

#define OTHER_VOLUME "choose another volume"

/* One empty file, opened twice.  Each trial returns 0, an errno or NO_EFFECT.
 */
struct probe {
	const char *dir;
	char *path;
	int fd, other;
	bool skips_flushes; /* they take milliseconds */
};

static bool
is_known_to_flush(const char *dir)
{
	static const char *const types[] = {
	    "btrfs", "ext4", "overlay", "tmpfs", "xfs"};
	bool is = false;
	struct mount m;
	size_t i;

	if (mount_find(&m, dir))
		for (i = 0; i < ARRAY_SIZE(types); i++)
			is = is || slice_is(m.type, types[i]);
	mount_fini(&m);
	return is;
}

static int
try_locks(const struct probe *p)
{
	struct flock held = files_range(F_WRLCK, 0, 1), rival = held;
	struct flock seen = held, freed = files_range(F_UNLCK, 0, 1);
	int result = 0;

	if (fcntl(p->fd, F_OFD_SETLK, &held) != 0 ||
	    fcntl(p->other, F_OFD_GETLK, &seen) != 0)
		return errno;
	if (seen.l_type == F_UNLCK || fcntl(p->other, F_OFD_SETLK, &rival) == 0)
		result = NO_EFFECT;
	fcntl(p->fd, F_OFD_SETLK, &freed);
	return result;
}

/* The memory is not touched: on a full disk, that could be a SIGBUS. */
static int
try_mapping(const struct probe *p)
{
	void *at = mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_SHARED, p->fd, 0);

	if (at == MAP_FAILED)
		return errno;
	munmap(at, 1);
	return 0;
}

static int
try_file_flush(const struct probe *p)
{
	return p->skips_flushes || fdatasync(p->fd) == 0 ? 0 : errno;
}

static int
try_folder_flush(const struct probe *p)
{
	return p->skips_flushes ? 0 : files_flush_names(p->dir);
}

/* Some servers refuse to replace a file that is open, so neither is. */
static int
try_rename(const struct probe *p)
{
	char *from = xasprintf("%s.1", p->path),
	     *to = xasprintf("%s.2", p->path);
	const char *const paths[] = {from, to};
	int fd, error = 0;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(paths); i++)
		if ((fd = open(
			 paths[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600)) >= 0)
			close(fd);
	if (rename(from, to) != 0) {
		error = errno;
		unlink(from);
	}
	unlink(to);
	free(from);
	free(to);
	return error;
}

static const struct {
	int (*try)(const struct probe *);
	const char *name, *advice;
} needs[] = {
    {try_locks, FILE_SYSTEM_LOCKS, FILE_SYSTEM_LOCKS_ADVICE},
    {try_mapping, "shared writable mappings",
	"mount 9p with cache=mmap, run virtiofsd with --cache=auto, "
	"or " OTHER_VOLUME},
    {try_file_flush, "fdatasync of files", OTHER_VOLUME},
    {try_folder_flush, "fsync of folders", OTHER_VOLUME},
    {try_rename, "a rename that replaces a file", OTHER_VOLUME},
};

static bool
means_missing(int result)
{
	return result == NO_EFFECT || result == EOPNOTSUPP ||
	       result == ENOSYS || result == EINVAL || result == ENODEV ||
	       result == ENOLCK || result == EPERM || result == EEXIST;
}

bool
file_system_check(const char *dir, char why[FILE_SYSTEM_WHY_SIZE])
{
	struct probe p = {.dir = dir,
	    .skips_flushes = !files_are_flushed() || is_known_to_flush(dir),
	    .path = xasprintf("%s/" DATA_PROBE ".%d", dir, (int)getpid())};
	bool is_fit = true;
	int result;
	size_t i;

	p.fd = open(p.path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	p.other = open(p.path, O_RDWR | O_CLOEXEC);
	for (i = 0;
	     is_fit && p.fd >= 0 && p.other >= 0 && i < ARRAY_SIZE(needs);
	     i++) {
		if (!means_missing(result = needs[i].try(&p)))
			continue;
		snprintf(why, FILE_SYSTEM_WHY_SIZE, FILE_SYSTEM_LACKS, dir,
		    needs[i].name,
		    result == NO_EFFECT ? "they exclude nobody"
					: strerror(result),
		    needs[i].advice);
		is_fit = false;
	}
	if (p.fd >= 0)
		close(p.fd);
	if (p.other >= 0)
		close(p.other);
	unlink(p.path);
	free(p.path);
	return is_fit;
}
