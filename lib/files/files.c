#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/files/owner.h"

#define STEP_BYTES ((size_t)1 << 20)

static int
write_all(int fd, const char *p, size_t n, off_t at)
{
	ssize_t done;

	while (n > 0) {
		lease_check();
		done = pwrite(fd, p, n, at);
		if (done < 0 && errno == EINTR)
			continue;
		if (done < 0)
			return errno;
		p += done;
		n -= (size_t)done;
		at += done;
	}
	return 0;
}

/* All of them: a file that ends before has ENODATA. */
static int
read_all(int fd, char *p, size_t n, off_t at)
{
	ssize_t done;

	while (n > 0) {
		done = pread(fd, p, n, at);
		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return done < 0 ? errno : ENODATA;
		p += done;
		n -= (size_t)done;
		at += done;
	}
	return 0;
}

static size_t
step_size(uint64_t at, uint64_t end)
{
	return end - at < STEP_BYTES ? (size_t)(end - at) : STEP_BYTES;
}

int
files_write_behind(int fd)
{
	const unsigned int flags =
	    SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;

	if (!files_are_flushed() || sync_file_range(fd, 0, 0, flags) == 0)
		return 0;
	return errno == EIO || errno == ENOSPC || errno == EDQUOT ? errno : 0;
}

/* If to is -1, the bytes are only read. */
static int
move_bytes(int from, int to, struct files_part *part)
{
	char *bytes = xmalloc(STEP_BYTES);
	uint64_t at = part->at;
	size_t n;
	int r = 0;

	while (r == 0 && at < part->end) {
		n = step_size(at, part->end);
		part->fault = part->from;
		r = read_all(from, bytes, n, (off_t)at);
		if (r == 0 && to >= 0) {
			part->fault = part->to;
			if ((r = write_all(to, bytes, n, (off_t)at)) == 0)
				r = files_write_behind(to);
		}
		at += n;
		if (r == 0 && part->step != NULL &&
		    !part->step(part->arg, bytes, n))
			r = ECANCELED;
	}
	free(bytes);
	return r;
}

static int
close_both(int from, int to, int r)
{
	if (from >= 0)
		close(from);
	if (to >= 0 && close(to) != 0 && r == 0)
		r = errno;
	return r;
}

/*
 * anew: have the kernel forget the file's bytes, so that they are read from the
 * disk.
 */
static int
open_from(struct files_part *part, bool anew)
{
	int fd = open(part->from, O_RDONLY | O_CLOEXEC);

	part->fault = part->from;
	if (fd >= 0 && anew)
		posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return fd;
}

int
files_copy(struct files_part *part)
{
	int from = open_from(part, false), to, r;

	if (from < 0)
		return errno;
	part->fault = part->to;
	lease_check();
	to = open(part->to, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	r = to < 0 ? errno : move_bytes(from, to, part);
	if (r == 0) {
		part->fault = part->to;
		if (ftruncate(to, (off_t)part->end) != 0 || fsync(to) != 0)
			r = errno;
	}
	return close_both(from, to, r);
}

int
files_read(struct files_part *part)
{
	int from = open_from(part, true);

	if (from < 0)
		return errno;
	return close_both(from, -1, move_bytes(from, -1, part));
}

int
files_begin(struct files_draft *f)
{
	f->n = 0;
	lease_check();
	f->fd = open(f->path,
	    O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	return f->fd < 0 ? errno : 0;
}

int
files_resume(struct files_draft *f, uint64_t n)
{
	if (n == 0)
		return files_begin(f);
	f->n = n;
	if ((f->fd = open(f->path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC)) < 0)
		return errno;
	lease_check();
	return ftruncate(f->fd, (off_t)n) == 0 ? 0
					       : close_both(-1, f->fd, errno);
}

int
files_add(struct files_draft *f, const void *bytes, size_t n)
{
	int r = write_all(f->fd, bytes, n, (off_t)f->n);

	if (r == 0)
		f->n += n;
	return r;
}

static bool skips_flushes;

void
files_stop_flushing(void)
{
	skips_flushes = true;
}

bool
files_are_flushed(void)
{
	return !skips_flushes;
}

int
files_end(struct files_draft *f, bool is_whole)
{
	int r =
	    is_whole && files_are_flushed() && fsync(f->fd) != 0 ? errno : 0;

	return close_both(-1, f->fd, r);
}

static bool
compare_bytes(int from, int to, const struct files_part *part)
{
	char *a = xmalloc(STEP_BYTES), *b = xmalloc(STEP_BYTES);
	uint64_t at = part->at;
	bool same = true;
	size_t n;

	while (same && at < part->end) {
		n = step_size(at, part->end);
		same = read_all(from, a, n, (off_t)at) == 0 &&
		       read_all(to, b, n, (off_t)at) == 0 &&
		       memcmp(a, b, n) == 0;
		at += n;
	}
	free(a);
	free(b);
	return same;
}

bool
files_are_same(const struct files_part *part)
{
	int from = open(part->from, O_RDONLY | O_CLOEXEC);
	int to = open(part->to, O_RDONLY | O_CLOEXEC);
	bool same = from >= 0 && to >= 0 && compare_bytes(from, to, part);

	close_both(from, to, 0);
	return same;
}

enum err
files_explain(char *why, size_t size, const char *path, int error)
{
	switch (error) {
	case ECANCELED:
		snprintf(why, size, "%s: the operation was cancelled.", path);
		return ERR_UNAVAILABLE;
	case ENOSPC:
		snprintf(why, size, "%s: the disk is full.", path);
		return ERR_DISK_FULL;
	case EDQUOT:
		snprintf(why, size, "%s: the disk quota is exceeded.", path);
		return ERR_DISK_FULL;
	case EROFS:
		snprintf(why, size,
		    "%s: the file system is read-only. Mount it for writing; "
		    "under systemd, add the folder to the unit's "
		    "ReadWritePaths=.",
		    path);
		return ERR_IO;
	case EACCES:
	case EPERM:
		snprintf(why, size, "%s: %s (running as user id %u).", path,
		    strerror(error), (unsigned int)geteuid());
		return ERR_IO;
	case ENOENT:
		snprintf(why, size,
		    "%s does not exist: was its folder or its disk removed?",
		    path);
		return ERR_IO;
	default:
		snprintf(why, size, "%s: %s.", path, strerror(error));
		return ERR_IO;
	}
}

bool
files_have(const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name);
	bool have = access(path, F_OK) == 0;

	free(path);
	return have;
}

bool
files_may_exist(const char *path)
{
	return access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

bool
files_share_inode(const char *a, const char *b)
{
	struct stat x, y;

	return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev &&
	       x.st_ino == y.st_ino;
}

bool
files_lie_within(const char *path, const char *folder)
{
	char *rest = xstrdup(path), *up = rest, *real;
	bool is_within = false;

	while ((real = realpath(up, NULL)) == NULL && strlen(up) > 1)
		up = dirname(up);
	for (up = real; up != NULL && !is_within && strlen(up) > 1;
	     up = dirname(up))
		is_within = files_share_inode(up, folder);
	free(real);
	free(rest);
	return is_within;
}

int
files_open(const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name);
	int fd = file_owner_open(path, O_RDWR | O_CREAT, 0600);

	free(path);
	return fd;
}

struct flock
files_range(short type, off_t at, off_t n)
{
	return (struct flock){
	    .l_type = type, .l_whence = SEEK_SET, .l_start = at, .l_len = n};
}

int
files_size(const char *path, uint64_t *n)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return errno;
	*n = (uint64_t)st.st_size;
	return 0;
}

int
files_write(const char *dir, const char *name, const char *text)
{
	char *path = xasprintf("%s/%s", dir, name);
	char *draft = xasprintf("%s/%s.new", dir, name);
	struct files_draft f = {.path = draft};
	int r = files_begin(&f), ended;

	if (r == 0) {
		r = files_add(&f, text, strlen(text));
		ended = files_end(&f, r == 0);
		r = r == 0 ? ended : r;
	}
	lease_check();
	if (r == 0 && rename(draft, path) != 0)
		r = errno;
	if (r == 0)
		r = files_flush_names(dir);
	free(path);
	free(draft);
	return r;
}

int
files_remove(const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name);
	int r = disposal_remove(path, PERMIT_NONE);

	free(path);
	return r;
}

int
files_move(const char *from, const char *to, const char *name)
{
	char *old_path = xasprintf("%s/%s", from, name);
	char *new_path = xasprintf("%s/%s", to, name);
	struct files_part part = {.from = old_path, .to = new_path};
	int r;

	lease_check();
	r = rename(old_path, new_path) == 0 ? 0 : errno;
	if (r == EXDEV && (r = files_size(old_path, &part.end)) == 0)
		r = files_copy(&part);
	/* rename(2) also leaves the old name if a power failure kept both. */
	if (r == 0 && files_have(from, name) &&
	    (r = files_flush_names(to)) == 0)
		r = unlink(old_path) == 0 ? 0 : errno;
	free(old_path);
	free(new_path);
	return r;
}

int
files_flush_names(const char *dir)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r = 0;

	if (fd < 0)
		return errno;
	if (files_are_flushed() && fsync(fd) != 0)
		r = errno;
	return close_both(fd, -1, r);
}

static int
change_owner(const char *path, const struct stat *owner)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;
	int r = 0;

	if (fd < 0)
		return errno;
	/*
	 * Somebody may have linked a file of root's into this folder, to be
	 * given it: what has a second name stays root's.
	 */
	if (fstat(fd, &st) != 0 ||
	    (st.st_uid == 0 && (S_ISDIR(st.st_mode) || st.st_nlink == 1) &&
		fchown(fd, owner->st_uid, owner->st_gid) != 0))
		r = errno;
	return close_both(fd, -1, r);
}

int
files_make_dir(const char *dir)
{
	struct stat st;
	char *around;
	int r;

	if (mkdir(dir, 0700) != 0) {
		if (errno != EEXIST || stat(dir, &st) != 0)
			return errno;
		return S_ISDIR(st.st_mode) ? 0 : ENOTDIR;
	}
	if (!file_owner_may_change())
		return 0;
	around = xasprintf("%s/..", dir);
	r = stat(around, &st) != 0 ? errno : change_owner(dir, &st);
	free(around);
	return r;
}

struct gift {
	const char *dir;
	struct stat owner;
	int error;
};

/* A files_each_f. */
static bool
give_file(void *arg, const char *name)
{
	struct gift *g = arg;
	char *path = xasprintf("%s/%s", g->dir, name);
	struct stat st;

	if (lstat(path, &st) == 0 && S_ISREG(st.st_mode))
		g->error = change_owner(path, &g->owner);
	free(path);
	return g->error == 0;
}

int
files_give(const char *dir)
{
	struct gift g = {.dir = dir};
	int r;

	if (!file_owner_may_change())
		return 0;
	if (stat(dir, &g.owner) != 0)
		return errno;
	if (g.owner.st_uid == 0)
		return 0;
	r = files_each(dir, give_file, &g);
	return r == 0 ? g.error : r;
}

int
files_each(const char *dir, files_each_f *each, void *arg)
{
	DIR *d = opendir(dir);
	struct dirent *entry;
	bool go_on = true;

	if (d == NULL)
		return errno;
	while (go_on && (entry = readdir(d)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 &&
		    strcmp(entry->d_name, "..") != 0)
			go_on = each(arg, entry->d_name);
	closedir(d);
	return 0;
}

struct name_search {
	files_filter_f *selects;
	bool is_found;
};

/* A files_each_f. */
static bool
match_name(void *arg, const char *name)
{
	struct name_search *s = arg;

	s->is_found = s->selects(name);
	return !s->is_found;
}

bool
files_have_any(const char *dir, files_filter_f *selects)
{
	struct name_search s = {.selects = selects};

	files_each(dir, match_name, &s);
	return s.is_found;
}

int
files_mark(const char *dir, const char *name)
{
	const int fd = files_open(dir, name);

	if (fd < 0)
		return errno;
	close(fd);
	return files_flush_names(dir);
}

struct sweep {
	const char *from, *to;
	files_filter_f *selects;
	int error;
};

/* A files_each_f. */
static bool
sweep_file(void *arg, const char *name)
{
	struct sweep *s = arg;

	if (s->selects(name))
		s->error = files_move(s->from, s->to, name);
	return s->error == 0;
}

int
files_sweep(const char *from, const char *to, files_filter_f *selects)
{
	struct sweep s = {.from = from, .to = to, .selects = selects};
	int error;

	if ((error = files_each(from, sweep_file, &s)) != 0 ||
	    (error = s.error) != 0 || (error = files_flush_names(to)) != 0)
		return error;
	return files_flush_names(from);
}

int
files_load(const char *path, struct buf *b)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	char bytes[32768];
	ssize_t n;
	int error;

	buf_reset(b);
	if (fd < 0)
		return errno;
	while ((n = read(fd, bytes, sizeof(bytes))) > 0 && !buf_failed(b))
		buf_add(b, bytes, (size_t)n);
	error = n < 0 ? errno : 0;
	close(fd);
	if (buf_failed(b))
		return buf_error(b) == ERR_TOO_LARGE ? EFBIG : ENOMEM;
	return error;
}
