#include "config.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/file_calls.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

#define FIRST_FD  100
#define MAX_FILES 32
#define USER_ID   1000

/* What a DIR is here. */
struct listing {
	struct buf names; /* of DISK_NAME_SIZE bytes each */
	size_t at;
	struct dirent entry;
};

static struct file *open_files[MAX_MACHINES + 1][MAX_FILES];

static int
fail_with(int error)
{
	errno = error;
	return -1;
}

static struct file **
descriptor(int fd)
{
	assert(fd >= FIRST_FD && fd < FIRST_FD + MAX_FILES);
	return &open_files[this_machine()->number][fd - FIRST_FD];
}

static struct file *
look_up(struct slice path)
{
	if (!slice_starts(path, DISK_MOUNT))
		return NULL;
	return disk_find(
	    this_machine()->disk->root, slice_from(path, strlen(DISK_MOUNT)));
}

static const char *
name_in(const char *path)
{
	return strrchr(path, '/') + 1;
}

static struct file *
folder_of(const char *path)
{
	return look_up(slice(path, (size_t)(name_in(path) - path)));
}

static void
risk_fault(void)
{
	struct machine *m = this_machine();

	if (m->file_fault_countdown > 0 && --m->file_fault_countdown == 0)
		m->file_fault(m);
}

/* Descriptors. */

static int
sim_open(const char *path, int flags, ...)
{
	struct file *f = look_up(slice_str(path));
	int fd = FIRST_FD;

	if (f == NULL && (!(flags & O_CREAT) || folder_of(path) == NULL))
		return fail_with(ENOENT);
	if (f != NULL && (flags & O_EXCL))
		return fail_with(EEXIST);
	if (f == NULL)
		f = disk_create(folder_of(path), name_in(path), false);
	else if (flags & O_TRUNC)
		disk_truncate(f, 0);
	if (flags & O_CREAT)
		risk_fault();
	while (*descriptor(fd) != NULL)
		fd++;
	*descriptor(fd) = f;
	return fd;
}
REPLACE(open, sim_open);
REPLACE_SYMBOL(__open_2, sim_open);

static int
sim_close(int fd)
{
	if (fd >= NETWORK_FIRST_FD) {
		network_close(fd);
	} else {
		assert(*descriptor(fd) != NULL);
		*descriptor(fd) = NULL;
	}
	return 0;
}
REPLACE(close, sim_close);

void
file_calls_close_all(const struct machine *m)
{
	memset(open_files[m->number], 0, sizeof(open_files[0]));
}

static int
sim_fcntl(int fd, int command, ...)
{
	return fail_with(EINVAL);
}
REPLACE(fcntl, sim_fcntl);

/* Contents. */

static ssize_t
sim_pread(int fd, void *out, size_t n, off_t at)
{
	const struct buf *bytes = &(*descriptor(fd))->bytes;

	if ((size_t)at >= bytes->n)
		return 0;
	n = MIN(n, bytes->n - (size_t)at);
	memcpy(out, bytes->p + at, n);
	return (ssize_t)n;
}
REPLACE(pread, sim_pread);
REPLACE_SYMBOL(__pread_chk, sim_pread);

static ssize_t
sim_pwrite(int fd, const void *bytes, size_t n, off_t at)
{
	disk_write(*descriptor(fd), (size_t)at, slice(bytes, n));
	risk_fault();
	return (ssize_t)n;
}
REPLACE(pwrite, sim_pwrite);

static int
sim_ftruncate(int fd, off_t size)
{
	disk_truncate(*descriptor(fd), (size_t)size);
	risk_fault();
	return 0;
}
REPLACE(ftruncate, sim_ftruncate);

/* What is written while it waits is not flushed. */
void
file_calls_flush(struct file *f)
{
	const struct machine *m = this_machine();
	const uint64_t nchanges = f->nchanges;

	thread_sleep(random_between(
	    0, MAX(m->flush_time, 2 * (m->slow_disk_until - now))));
	risk_fault();
	disk_flush(f, nchanges);
	risk_fault();
}

static int
sim_fsync(int fd)
{
	file_calls_flush(*descriptor(fd));
	return 0;
}
REPLACE(fsync, sim_fsync);
REPLACE(fdatasync, sim_fsync);

/* Attributes. */

static int
describe_file(const struct file *f, struct stat *out)
{
	if (f == NULL)
		return fail_with(ENOENT);
	*out = (struct stat){.st_mode = f->is_folder ? S_IFDIR : S_IFREG,
	    .st_nlink = f->parent != NULL,
	    .st_uid = USER_ID,
	    .st_size = (off_t)f->bytes.n};
	return 0;
}

static int
sim_stat(const char *path, struct stat *out)
{
	return describe_file(look_up(slice_str(path)), out);
}
REPLACE(stat, sim_stat);
REPLACE(lstat, sim_stat);

static int
sim_fstat(int fd, struct stat *out)
{
	return describe_file(*descriptor(fd), out);
}
REPLACE(fstat, sim_fstat);

static int
sim_access(const char *path, int mode)
{
	return look_up(slice_str(path)) != NULL ? 0 : fail_with(ENOENT);
}
REPLACE(access, sim_access);

static uid_t
sim_geteuid(void)
{
	return USER_ID;
}
REPLACE(geteuid, sim_geteuid);

/* Names. */

static int
sim_mkdir(const char *path, mode_t mode)
{
	if (look_up(slice_str(path)) != NULL)
		return fail_with(EEXIST);
	if (folder_of(path) == NULL)
		return fail_with(ENOENT);
	disk_create(folder_of(path), name_in(path), true);
	risk_fault();
	return 0;
}
REPLACE(mkdir, sim_mkdir);

static int
sim_rename(const char *from, const char *to)
{
	struct file *f = look_up(slice_str(from));
	const struct file *replaced = look_up(slice_str(to));

	if (f == NULL || folder_of(to) == NULL)
		return fail_with(ENOENT);
	if (replaced != NULL && replaced->children != NULL)
		return fail_with(ENOTEMPTY);
	disk_rename(f, folder_of(to), name_in(to));
	risk_fault();
	return 0;
}
REPLACE(rename, sim_rename);

static int
sim_remove(const char *path)
{
	struct file *f = look_up(slice_str(path));

	if (f == NULL || f->children != NULL)
		return fail_with(f == NULL ? ENOENT : ENOTEMPTY);
	disk_remove(f);
	risk_fault();
	return 0;
}
REPLACE(remove, sim_remove);
REPLACE(rmdir, sim_remove);
REPLACE(unlink, sim_remove);

static DIR *
sim_opendir(const char *path)
{
	const struct file *f = look_up(slice_str(path));
	struct listing *l;

	if (f == NULL || !f->is_folder) {
		errno = f == NULL ? ENOENT : ENOTDIR;
		return NULL;
	}
	l = xcalloc(1, sizeof(*l));
	for (f = f->children; f != NULL; f = f->sibling)
		buf_add(&l->names, f->name, DISK_NAME_SIZE);
	return (DIR *)l;
}
REPLACE(opendir, sim_opendir);

static struct dirent *
sim_readdir(DIR *dir)
{
	struct listing *l = (void *)dir;

	if (l->at == l->names.n)
		return NULL;
	memcpy(l->entry.d_name, l->names.p + l->at, DISK_NAME_SIZE);
	l->at += DISK_NAME_SIZE;
	return &l->entry;
}
REPLACE(readdir, sim_readdir);

static int
sim_closedir(DIR *dir)
{
	struct listing *l = (void *)dir;

	buf_fini(&l->names);
	free(l);
	return 0;
}
REPLACE(closedir, sim_closedir);
