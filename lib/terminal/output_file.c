#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/terminal/output_file.h"

#define MAX_LINKS 40 /* in a row, as in the kernel */

/* The caller frees it. */
static char *
folder_of(const char *path)
{
	char *copy = xstrdup(path), *folder = xstrdup(dirname(copy));

	free(copy);
	return folder;
}

/*
 * Where the links lead, which need not exist; the caller frees it.  NULL: to
 * a descriptor in /proc, whose link only describes its file.
 */
static char *
follow_links(const char *path)
{
	char *name = xstrdup(path), *folder, target[PATH_MAX];
	struct statfs fs;
	ssize_t n;
	int i;

	for (i = 0; i < MAX_LINKS && name != NULL &&
		    (n = readlink(name, target, sizeof(target) - 1)) > 0;
	     i++) {
		target[n] = '\0';
		folder = folder_of(name);
		free(name);
		if (statfs(folder, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC)
			name = NULL;
		else if (target[0] == '/')
			name = xstrdup(target);
		else
			name = xasprintf("%s/%s", folder, target);
		free(folder);
	}
	return name;
}

static bool
is_special(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && !S_ISREG(st.st_mode);
}

/* Standard output may be a socket, or a pipe that another user has made. */
static int
open_in_place(const char *path, const struct stat *st)
{
	struct stat out;

	if (fstat(STDOUT_FILENO, &out) == 0 && out.st_dev == st->st_dev &&
	    out.st_ino == st->st_ino)
		return fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	return open(path, O_WRONLY | O_NOCTTY | O_CLOEXEC |
			      (S_ISREG(st->st_mode) ? O_APPEND : 0));
}

static int
open_draft(struct ctl_output *o)
{
	char *draft = xasprintf("%s.part", o->name);
	int error;

	/* One that was left behind may have another mode, or another name. */
	if (!is_special(draft))
		unlink(draft);
	o->fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (o->fd >= 0) {
		o->draft = draft;
		return 0;
	}
	error = errno;
	free(draft);
	return error;
}

int
ctl_output_open(struct ctl_output *o, const char *path)
{
	struct stat st;
	bool exists;

	*o = (struct ctl_output){.fd = -1};
	if (path == NULL) {
		o->fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
		return o->fd < 0 ? errno : 0;
	}
	/* The kernel also says here whether the links may be followed. */
	if (!(exists = stat(path, &st) == 0) && errno != ENOENT)
		return errno;
	if ((!exists || S_ISREG(st.st_mode)) &&
	    (o->name = follow_links(path)) != NULL)
		return open_draft(o);
	if (!exists)
		return ENOENT;
	return (o->fd = open_in_place(path, &st)) < 0 ? errno : 0;
}

bool
ctl_output_spare(struct ctl_output *o, const char *suffix)
{
	char *name = o->name;
	uint64_t bytes;

	if (name == NULL || files_size(name, &bytes) != 0 || bytes == 0)
		return false;
	o->name = xasprintf("%s%s", name, suffix);
	free(name);
	return true;
}

int
ctl_output_keep_earlier(const struct ctl_output *o, char **kept)
{
	unsigned int i = 0;

	*kept = NULL;
	do {
		free(*kept);
		*kept = xasprintf("%s.kept-%u", o->name, ++i);
	} while (access(*kept, F_OK) == 0);
	return rename(o->name, *kept) == 0 ? 0 : errno;
}

int
ctl_output_finish(struct ctl_output *o)
{
	char *folder;
	int error;

	if (o->draft == NULL)
		return 0;
	if (is_special(o->name))
		return EEXIST;
	if (fsync(o->fd) != 0 || rename(o->draft, o->name) != 0)
		return errno;
	free(o->draft);
	o->draft = NULL;
	folder = folder_of(o->name);
	error = files_flush_names(folder);
	free(folder);
	/* A folder may be open for writing only, or have no way to flush. */
	return error == EACCES || error == EINVAL ? 0 : error;
}

void
ctl_output_close(struct ctl_output *o)
{
	if (o->fd >= 0)
		close(o->fd);
	if (o->draft != NULL)
		unlink(o->draft);
	free(o->draft);
	free(o->name);
	*o = (struct ctl_output){.fd = -1};
}
