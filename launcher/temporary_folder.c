#include "config.h"

#include <errno.h>
#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/run_lock.h"
#include "launcher/temporary_folder.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/temporary_record.h"

#define PREFIX "/" DATA_TEMPORARY_PREFIX

static int
remove_entry(
    const char *path, const struct stat *st, int type, struct FTW *walk)
{
	(void)st;
	(void)walk;
	if (type == FTW_DP)
		rmdir(path);
	else
		disposal_remove(path, strstr(path, PREFIX) != NULL
					  ? PERMIT_TEMPORARY
					  : PERMIT_STAGED);
	return 0;
}

/* For on_exit(3). */
static void
remove_tree(int status, void *folder)
{
	(void)status;
	nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

struct emptying {
	const char *folder;
	const char *const *kept;
	bool has_failed;
};

/* A files_each_f.  A dormant projector may make its key again at any time. */
static bool
remove_unless_kept(void *emptying, const char *name)
{
	struct emptying *e = emptying;
	const char *const *kept;
	struct stat st;
	char *path;

	for (kept = e->kept; *kept != NULL; kept++)
		if (strcmp(name, *kept) == 0)
			return true;
	path = xasprintf("%s/%s", e->folder, name);
	remove_tree(0, path);
	e->has_failed = lstat(path, &st) == 0 &&
			!slice_starts(slice_str(name), DATA_PROJECTOR_KEY);
	free(path);
	return !e->has_failed;
}

bool
temporary_folder_empty(const char *folder, const char *const *kept)
{
	struct emptying e = {.folder = folder, .kept = kept};

	return files_each(folder, remove_unless_kept, &e) == 0 && !e.has_failed;
}

int
temporary_folder_remove(const char *folder)
{
	char *doomed = xasprintf("%s" DATA_REMOVED_SUFFIX, folder);
	int error;

	remove_tree(0, doomed);
	error = disposal_replace(folder, doomed, PERMIT_NONE);
	remove_tree(0, doomed);
	free(doomed);
	return error == ENOENT ? 0 : error;
}

/* The run lock is held until the last process of the node has ended. */
static void
remove_if_abandoned(const char *folder)
{
	char *doomed;
	int record;

	if (!run_lock_is_abandoned(
		arena_printf("%s/" DATA_RUN_FOLDER, folder)) ||
	    (record = temporary_record_seize(folder)) < 0)
		return;
	/* Renamed first, so that a node that starts there now fails. */
	doomed = arena_printf("%s" DATA_REMOVED_SUFFIX, folder);
	if (disposal_replace(folder, doomed, PERMIT_NONE) == 0)
		remove_tree(0, doomed);
	close(record);
}

static void
remove_abandoned(const char *parent)
{
	struct stat st;
	glob_t found;
	char **path;

	if (glob(arena_printf("%s" PREFIX "??????", parent), 0, NULL, &found) !=
	    0)
		return;
	for (path = found.gl_pathv; *path != NULL; path++)
		if (lstat(*path, &st) == 0 && S_ISDIR(st.st_mode) &&
		    st.st_uid == geteuid())
			remove_if_abandoned(*path);
	globfree(&found);
}

const char *
temporary_folder_make(size_t max_length)
{
	const char *const parents[] = {getenv("TMPDIR"), "/tmp", "/dev/shm"};
	char *folder;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(parents); i++) {
		if (parents[i] == NULL || *parents[i] != '/' ||
		    strlen(parents[i]) + strlen(PREFIX "XXXXXX") > max_length)
			continue;
		remove_abandoned(parents[i]);
		folder =
		    mkdtemp(arena_printf("%s" PREFIX "XXXXXX", parents[i]));
		if (folder != NULL && on_exit(remove_tree, folder) == 0)
			return folder;
	}
	console_die("cannot create a temporary folder: %m; set TMPDIR");
}
