#include "config.h"

#include <assert.h>
#include <errno.h>
#include <ftw.h>
#include <inttypes.h>
#include <jansson.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/entropy.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/scratch_folder.h"
#include "lib/json/object.h"
#include "lib/spawn.h"

#define FALLBACK "/var/tmp" /* /tmp is often memory */
#define POLL_MS  20

/* Bytes of the lock file. */
#define HELD_AT   0
#define WANTED_AT 1

/* The node keeps so much of its disk, or on a small one this part. */
#define KEEP_BYTES    ((uint64_t)1 << 30)
#define DISK_PER_KEEP 4

#define FAIL(why, e, ...) (snprintf(why, SCRATCH_WHY_SIZE, __VA_ARGS__), e)

/* The caller frees it. */
static char *
home_of(const char *data)
{
	return xasprintf("%s/" DATA_SCRATCH_FOLDER, data);
}

/* A files_filter_f. */
static bool
is_copy(const char *name)
{
	return slice_starts(slice_str(name), DATA_DRILL_PREFIX);
}

/* For nftw(3). */
static int
remove_entry(
    const char *path, const struct stat *st, int type, struct FTW *walk)
{
	(void)st, (void)walk;
	if (type == FTW_DP)
		return rmdir(path) == 0 ? 0 : errno;
	return disposal_remove(path, PERMIT_STAGED);
}

/* Returns 0 or an errno.  It follows no links. */
static int
remove_tree(const char *path)
{
	const int r = nftw(path, remove_entry, 8, FTW_DEPTH | FTW_PHYS);

	return r >= 0 ? r : errno == ENOENT ? 0 : errno;
}

/*
 * A path may mean another folder here, as with a unit's private /var/tmp.  Then
 * a copy that is not found is not known to be gone.
 */
static enum err
remove_recorded(const char *file, const char *name, char *why)
{
	json_t *record = json_load_file(file, 0, NULL);
	const char *parent = object_text(record, "parent");
	char *path = xasprintf("%s/%s", parent, name);
	struct stat st;
	const bool is_in_reach =
	    stat(parent, &st) == 0 &&
	    (int64_t)st.st_dev == object_int(record, "device") &&
	    (int64_t)st.st_ino == object_int(record, "inode");
	enum err e = ERR_OK;

	/* A record that cannot be read is a draft, which precedes the copy. */
	if ((record != NULL || access(file, R_OK) != 0) &&
	    (!is_in_reach || remove_tree(path) != 0))
		e = FAIL(why, ERR_IO,
		    "A copy of events is left in %s; remove it, and then %s.",
		    path, file);
	json_decref(record);
	free(path);
	return e;
}

struct clearing {
	const char *dir;
	char *why;
	enum err outcome;
};

/* A files_each_f, for the holder of the node's lock. */
static bool
clear_entry(void *arg, const char *name)
{
	struct clearing *c = arg;
	char *path = xasprintf("%s/%s", c->dir, name);
	enum err e = ERR_OK;
	struct stat st;
	int error;

	if (is_copy(name) && lstat(path, &st) == 0) {
		if (S_ISREG(st.st_mode))
			e = remove_recorded(path, name, c->why);
		if (e == ERR_OK && (error = remove_tree(path)) != 0)
			e = FAIL(c->why, ERR_IO,
			    "The copy of events in %s cannot be removed: %s.",
			    path, strerror(error));
	}
	if (e != ERR_OK)
		c->outcome = e;
	free(path);
	return true;
}

static enum err
clear_home(const char *data, char *why)
{
	char *home = home_of(data);
	struct clearing c = {home, why, ERR_OK};
	int error = files_each(home, clear_entry, &c);

	if (error != 0 || (error = files_flush_names(home)) != 0)
		c.outcome = files_explain(why, SCRATCH_WHY_SIZE, home, error);
	free(home);
	return c.outcome;
}

/* A files_each_f, for a folder that others use too.  A new copy is not locked
 * yet, but has no files either. */
static bool
clear_if_abandoned(void *parent, const char *name)
{
	char *path = xasprintf("%s/%s", (const char *)parent, name);
	const int fd =
	    is_copy(name)
		? open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
		: -1;
	struct stat st;

	if (fd >= 0 && fstat(fd, &st) == 0 && st.st_uid == geteuid() &&
	    files_have(path, DATA_AGENT_LOCK) &&
	    flock(fd, LOCK_EX | LOCK_NB) == 0)
		remove_tree(path);
	if (fd >= 0)
		close(fd);
	free(path);
	return true;
}

static bool
lock_byte(int fd, short type, off_t at)
{
	struct flock range = files_range(type, at, 1);

	return fcntl(fd, F_OFD_SETLK, &range) == 0;
}

static enum err
lock_home(int *fd, const char *home, int64_t wait_ms, char *why)
{
	const int64_t deadline = clock_mono_ms() + wait_ms;
	int error = files_make_dir(home);

	if (error == 0 && (*fd = files_open(home, DATA_SCRATCH_LOCK)) < 0)
		error = errno;
	if (error != 0)
		return files_explain(why, SCRATCH_WHY_SIZE, home, error);
	while (!lock_byte(*fd, F_WRLCK, HELD_AT)) {
		if (clock_mono_ms() >= deadline) {
			close(*fd);
			return FAIL(why, ERR_BUSY,
			    "A drill, or the restore of a stream, has a copy "
			    "of events until it ends.");
		}
		lock_byte(*fd, F_RDLCK, WANTED_AT);
		clock_sleep_ms(POLL_MS);
	}
	lock_byte(*fd, F_UNLCK, WANTED_AT);
	return ERR_OK;
}

static enum err
claim_home(struct scratch_folder *s, int64_t wait_ms)
{
	char *home = home_of(s->data);
	const enum err e = lock_home(&s->lock, home, wait_ms, s->why);

	if (e == ERR_OK) /* what stays is a purge's business */
		clear_home(s->data, s->why);
	free(home);
	return e;
}

enum err
scratch_folder_claim(struct scratch_folder *s, int64_t wait_ms)
{
	enum err e = ERR_OK;

	assert(!s->is_claimed);
	s->lock = s->in_use = -1;
	snprintf(s->name, sizeof(s->name), DATA_DRILL_PREFIX "%08x",
	    entropy_below(UINT32_MAX));
	if (s->data != NULL)
		e = claim_home(s, wait_ms);
	else if (s->parent == NULL)
		s->parent = FALLBACK;
	s->is_claimed = e == ERR_OK;
	return e;
}

/* Only this claim's copy counts: the others were there before it. */
static enum err
remove_own(struct scratch_folder *s)
{
	char *dir = s->data != NULL ? home_of(s->data) : xstrdup(s->parent);
	struct clearing c = {dir, s->why, ERR_OK};

	clear_entry(&c, s->name);
	free(dir);
	return c.outcome;
}

/* The pipe ends when the command and its other children have. */
static void
serve_as_janitor(struct scratch_folder *s, int pipe_end)
{
	char byte;
	int fd;

	setsid();
	for (fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fd != pipe_end && fd != s->lock)
			close(fd);
	while (read(pipe_end, &byte, 1) < 0 && errno == EINTR)
		continue;
	_exit(remove_own(s) == ERR_OK ? EXIT_SUCCESS : EXIT_FAILURE);
}

void
scratch_folder_guard(struct scratch_folder *s)
{
	int ends[2];

	assert(s->is_claimed);
	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	if ((s->janitor = spawn_fork(0)) == 0) {
		close(ends[1]);
		serve_as_janitor(s, ends[0]);
	}
	close(ends[0]);
	s->to_janitor = ends[1];
}

static uint64_t
count_free(const struct statfs *disk)
{
	return (uint64_t)disk->f_bavail * (uint64_t)disk->f_bsize;
}

static enum err
check_room(struct scratch_folder *s, const char *dir, uint64_t bytes)
{
	struct stat here, node;
	struct statfs disk;

	if (statfs(dir, &disk) != 0 || stat(dir, &here) != 0)
		return files_explain(s->why, sizeof(s->why), dir, errno);
	s->keep_free = 0;
	if (s->data != NULL && stat(s->data, &node) == 0 &&
	    node.st_dev == here.st_dev)
		s->keep_free =
		    MIN(KEEP_BYTES, (uint64_t)disk.f_blocks *
					(uint64_t)disk.f_bsize / DISK_PER_KEEP);
	if (count_free(&disk) >= bytes + s->keep_free)
		return ERR_OK;
	return FAIL(s->why, ERR_DISK_FULL,
	    "The scratch store needs %" PRIu64 " MiB free in %s, which has "
	    "%" PRIu64 " MiB; free some, or name another folder with --to.",
	    ((bytes + s->keep_free) >> 20) + 1, dir, count_free(&disk) >> 20);
}

/* A folder in memory would take the node's. */
static bool
may_fall_back(const struct scratch_folder *s, uint64_t bytes)
{
	struct scratch_folder trial = {.data = s->data};
	struct statfs disk;

	return access(FALLBACK, W_OK) == 0 && statfs(FALLBACK, &disk) == 0 &&
	       disk.f_type != TMPFS_MAGIC &&
	       check_room(&trial, FALLBACK, bytes) == ERR_OK;
}

/* Returns 0 or an errno. */
static int
write_record(const struct scratch_folder *s, const char *parent)
{
	char *home, *text;
	json_t *record;
	struct stat st;
	int error;

	if (stat(parent, &st) != 0)
		return errno;
	record = json_pack("{s:s, s:I, s:I}", "parent", parent, "device",
	    (json_int_t)st.st_dev, "inode", (json_int_t)st.st_ino);
	text = json_dumps(record, 0);
	home = home_of(s->data);
	error = text == NULL ? EILSEQ : files_write(home, s->name, text);
	free(home);
	free(text);
	json_decref(record);
	return error;
}

/* Returns 0 or an errno.  Commands without a node heed the folder's lock. */
static int
make_elsewhere(struct scratch_folder *s, const char *given)
{
	char *parent = realpath(given, NULL);
	int error = 0;

	if (parent == NULL)
		return errno;
	s->path = xasprintf("%s/%s", parent, s->name);
	if (s->data != NULL)
		error = write_record(s, parent);
	else
		files_each(parent, clear_if_abandoned, parent);
	free(parent);
	if (error == 0 && mkdir(s->path, 0700) != 0)
		error = errno;
	if (error == 0 &&
	    ((s->in_use = open(s->path, O_RDONLY | O_CLOEXEC)) < 0 ||
		flock(s->in_use, LOCK_EX) != 0))
		error = errno;
	return error;
}

enum err
scratch_folder_make(struct scratch_folder *s, uint64_t bytes)
{
	const char *dir = s->parent != NULL ? s->parent : s->data;
	enum err e = check_room(s, dir, bytes);
	int error;

	assert(s->is_claimed && s->path == NULL);
	if (e == ERR_DISK_FULL && s->parent == NULL && may_fall_back(s, bytes))
		e = check_room(s, dir = FALLBACK, bytes);
	if (e != ERR_OK)
		return e;
	if (dir == s->data) {
		s->path =
		    xasprintf("%s/" DATA_SCRATCH_FOLDER "/%s", dir, s->name);
		error = files_make_dir(s->path);
	} else {
		error = make_elsewhere(s, dir);
	}
	return error == 0 ? ERR_OK
			  : files_explain(s->why, sizeof(s->why), dir, error);
}

enum err
scratch_folder_find(struct scratch_folder *s)
{
	json_t *record;

	assert(s->data != NULL && s->path == NULL);
	s->path = xasprintf("%s/" DATA_SCRATCH_FOLDER "/%s", s->data, s->name);
	if ((record = json_load_file(s->path, 0, NULL)) != NULL) {
		free(s->path);
		s->path =
		    xasprintf("%s/%s", object_text(record, "parent"), s->name);
		json_decref(record);
	}
	return access(s->path, X_OK) == 0
		   ? ERR_OK
		   : files_explain(s->why, sizeof(s->why), s->path, errno);
}

bool
scratch_folder_has_room(const struct scratch_folder *s)
{
	struct statfs disk;

	return s->path == NULL || statfs(s->path, &disk) != 0 ||
	       count_free(&disk) >= s->keep_free;
}

enum err
scratch_folder_release(struct scratch_folder *s)
{
	enum err e;

	if (!s->is_claimed)
		return ERR_OK;
	e = remove_own(s);
	if (s->janitor > 0 && kill(s->janitor, SIGKILL) == 0)
		spawn_wait(s->janitor);
	if (s->janitor != 0)
		close(s->to_janitor);
	if (s->in_use >= 0)
		close(s->in_use);
	if (s->lock >= 0)
		close(s->lock);
	free(s->path);
	s->path = NULL;
	s->janitor = 0;
	s->is_claimed = false;
	return e;
}

enum err
scratch_folder_sweep(
    const char *data, int64_t wait_ms, char why[SCRATCH_WHY_SIZE])
{
	char *home = home_of(data);
	enum err e = ERR_OK;
	int fd = -1;

	if (files_have_any(home, is_copy) &&
	    (e = lock_home(&fd, home, wait_ms, why)) == ERR_OK) {
		e = clear_home(data, why);
		close(fd);
	}
	free(home);
	return e;
}

bool
scratch_folder_is_wanted(const char *data)
{
	char *path =
	    xasprintf("%s/" DATA_SCRATCH_FOLDER "/" DATA_SCRATCH_LOCK, data);
	struct flock range = files_range(F_WRLCK, WANTED_AT, 1);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	const bool is = fd >= 0 && fcntl(fd, F_OFD_GETLK, &range) == 0 &&
			range.l_type != F_UNLCK;

	if (fd >= 0)
		close(fd);
	free(path);
	return is;
}
