#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fnmatch.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"

#define STEP_BYTES ((size_t)1 << 20)

enum file_kind {
	SEGMENT = 1,
	TABLE = 2,
	LOG = 4,
	RAFT_LOG = 8,
	JOURNAL = 16,
	IN_DOUBT = 32,
	STORE = SEGMENT | TABLE | LOG,
	ANY = STORE | RAFT_LOG | JOURNAL | IN_DOUBT
};

/* Patterns are those of fnmatch(3), with FNM_EXTMATCH.  The first one wins. */
static const struct {
	const char *folder, *name;
	enum file_kind kind;
} kinds[] = {
    {"*", DATA_SEGMENT_PATTERN, SEGMENT},
    {"*", "[a-z]*" DATA_TABLE_SUFFIX, TABLE},
    {"*", DATA_LOG_PREFIX "+([0-9])", LOG},
    {"*", "+([0-9]).log", RAFT_LOG},
    {"*/" DATA_JOURNAL_FOLDER, "+([0-9a-f])", JOURNAL},
    {"*", DATA_IN_DOUBT_PREFIX "*" DATA_IN_DOUBT_SUFFIX, IN_DOUBT},
};

#define STAGING_FOLDERS                                                       \
	"*/@(" DATA_COPY_FOLDER "|" DATA_CONVERT_FOLDER                       \
	"|" DATA_DOWNLOAD_FOLDER "|" DATA_RESTORE_FOLDER "|" DATA_MOVE_FOLDER \
	"?(" DATA_REMOVED_SUFFIX ")/*|" DATA_REPAIR_FOLDER                    \
	"/*|" DATA_DRILL_PREFIX "*)"

/* What a permit covers.  A condition that is NULL always holds. */
static const struct permit_terms {
	unsigned int kinds;
	const char *folder; /* a pattern that the file's folder must match */
	const char *record; /* a file that must exist, from that folder */
	const char *suffix; /* likewise, after the file's own name */
} terms[PERMIT_COUNT] = {
    [PERMIT_REPLACED] = {.kinds = SEGMENT},
    [PERMIT_UNINSTALLED] = {.kinds = SEGMENT, .suffix = DATA_PENDING_SUFFIX},
    [PERMIT_REWRITTEN] = {.kinds = STORE | RAFT_LOG},
    [PERMIT_CHECKPOINTED] = {.kinds = LOG},
    [PERMIT_EMPTY] = {.kinds = TABLE},
    [PERMIT_JOURNAL] = {.kinds = JOURNAL},
    [PERMIT_APPLIED] = {.kinds = RAFT_LOG},
    [PERMIT_UNCOMMITTED] = {.kinds = RAFT_LOG},
    [PERMIT_SETTLED] = {.kinds = IN_DOUBT},
    [PERMIT_COPIED] = {.kinds = STORE,
	.record = DATA_COPY_FOLDER "/" DATA_COPY_COMPLETE},
    [PERMIT_VOUCHED] = {.kinds = TABLE | LOG,
	.record = DATA_COPY_FOLDER "/" DATA_COPY_VOUCHED},
    [PERMIT_COVERED] = {.kinds = STORE,
	.folder = "*/" DATA_COPY_FOLDER "/" DATA_COPY_PREVIOUS},
    [PERMIT_CONVERTED] = {.kinds = TABLE | LOG,
	.record = DATA_CONVERT_FOLDER "/" DATA_CONVERT_VERIFIED},
    [PERMIT_STAGED] = {.kinds = ANY, .folder = STAGING_FOLDERS},
    [PERMIT_INSTALLING] = {.kinds = SEGMENT,
	.record = DATA_COPY_FOLDER "/" DATA_COPY_MOVING},
    [PERMIT_RESTORING] = {.kinds = STORE, .record = DATA_RESTORING},
    [PERMIT_PARTIAL_COPY] = {.kinds = TABLE | LOG, .record = DATA_REPMGR_INIT},
    [PERMIT_DISPOSABLE] = {.kinds = STORE, .record = DATA_BACKUP_DISPOSABLE},
    [PERMIT_INCREMENT] = {.kinds = SEGMENT},
    [PERMIT_GIVEN_UP] = {.kinds = ANY,
	.folder = "*/" DATA_SET_ASIDE_FOLDER "/*"},
    [PERMIT_TEMPORARY] = {.kinds = ANY,
	.folder = "*/" DATA_TEMPORARY_PREFIX "*"},
};

static bool
matches_pattern(const char *text, const char *pattern)
{
	return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

/* 0: the file holds no events. */
static unsigned int
kind_of_file(const char *dir, const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(kinds); i++)
		if (matches_pattern(name, kinds[i].name) &&
		    matches_pattern(dir, kinds[i].folder))
			return kinds[i].kind;
	return 0;
}

static bool
is_covered(const char *dir, const char *name, const struct permit_terms *t)
{
	const unsigned int kind = kind_of_file(dir, name);
	bool is_marked;
	char *mark;

	if (kind == 0)
		return true;
	if ((t->kinds & kind) == 0 ||
	    (t->folder != NULL && !matches_pattern(dir, t->folder)) ||
	    (t->record != NULL && !files_have(dir, t->record)))
		return false;
	if (t->suffix == NULL)
		return true;
	mark = xasprintf("%s%s", name, t->suffix);
	is_marked = files_have(dir, mark);
	free(mark);
	return is_marked;
}

static bool
check_permit(const char *path, enum permit permit)
{
	const char *slash = strrchr(path, '/');
	char *copy = xstrdup(path);
	bool may_go;

	assert(permit < PERMIT_COUNT);
	may_go = is_covered(dirname(copy), slash != NULL ? slash + 1 : path,
		     &terms[permit]) ||
		 !files_may_exist(path);
	free(copy);
	lease_check();
	if (!may_go)
		log_error("store",
		    "keeping %s: it may hold events, and no record says "
		    "that it was replaced or given up",
		    path);
	return may_go;
}

int
disposal_remove(const char *path, enum permit permit)
{
	if (!check_permit(path, permit))
		return EPERM;
	return unlink(path) == 0 || errno == ENOENT ? 0 : errno;
}

/* A write lease is given only to the sole opener.  SIGIO would kill. */
static bool
is_sole_opener(int fd)
{
	return fcntl(fd, F_SETSIG, SIGURG) == 0 &&
	       fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
	       fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

static int
remove_in_steps(const char *path, bool spares_readers)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
	int r = remove(path) == 0 ? 0 : errno;
	struct stat st;
	char *copy;
	off_t size;

	if (fd < 0)
		return r;
	copy = xstrdup(path);
	/* A power failure must not bring the name back with half a file. */
	if (r == 0 && fstat(fd, &st) == 0 && st.st_nlink == 0 &&
	    (!spares_readers || is_sole_opener(fd)) &&
	    files_flush_names(dirname(copy)) == 0)
		for (size = st.st_size; size > 0;) {
			size -= MIN(size, (off_t)STEP_BYTES);
			if (ftruncate(fd, size) != 0)
				break;
		}
	free(copy);
	close(fd);
	return r;
}

int
disposal_remove_gradually(const char *path, enum permit permit)
{
	return check_permit(path, permit) ? remove_in_steps(path, true) : EPERM;
}

int
disposal_remove_while_open(const char *path, enum permit permit)
{
	return check_permit(path, permit) ? remove_in_steps(path, false)
					  : EPERM;
}

struct clearing {
	const char *dir;
	files_filter_f *selects;
	enum permit permit;
	int error; /* the first one */
};

/* A files_each_f. */
static bool
remove_if_selected(void *arg, const char *name)
{
	struct clearing *c = arg;
	char *path = xasprintf("%s/%s", c->dir, name);
	const int error =
	    c->selects(name) ? disposal_remove(path, c->permit) : 0;

	free(path);
	if (c->error == 0)
		c->error = error;
	return true;
}

int
disposal_clear(const char *dir, files_filter_f *selects, enum permit permit)
{
	struct clearing c = {dir, selects, permit, 0};
	int error;

	if ((error = files_each(dir, remove_if_selected, &c)) != 0 ||
	    (error = c.error) != 0)
		return error;
	return files_flush_names(dir);
}

/* What could not be removed keeps the folder from being empty. */
int
disposal_remove_dir(
    const char *dir, files_filter_f *selects, enum permit permit)
{
	struct clearing c = {dir, selects, permit, 0};
	const int error = files_each(dir, remove_if_selected, &c);

	if (error != 0)
		return error == ENOENT ? 0 : error;
	return rmdir(dir) == 0 ? 0 : errno;
}

int
disposal_replace(const char *from, const char *to, enum permit permit)
{
	if (!check_permit(to, permit))
		return EPERM;
	return rename(from, to) == 0 ? 0 : errno;
}

int
disposal_truncate(int fd, const char *path, uint64_t bytes, enum permit permit)
{
	if (!check_permit(path, permit))
		return EPERM;
	return ftruncate(fd, (off_t)bytes) == 0 ? 0 : errno;
}
