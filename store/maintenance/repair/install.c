#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/files/disposal.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/data_files.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/repair/install.h"

/* Files in the repair's folder that say how far the installation is. */
#define DECIDED "decided" /* has the name of the subfolder to set aside */
#define VACATED "vacated" /* the old files are gone */

#define REASON "the store was repaired; these are its damaged files\n"

struct installation {
	const char *dir;
	char *work, *parent, *aside;
	int error; /* of a walk over the folder */
};

int
repair_install_begin(const char *dir, const char *report)
{
	char *work = xasprintf("%s/" DATA_REPAIR_FOLDER, dir);
	char *store = xasprintf("%s/" REPAIR_NEW_STORE, dir);
	char *parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, dir);
	char name[SET_ASIDE_NAME_SIZE];
	int error;

	aside_folder_choose_name(parent, name);
	if ((error = files_give(store)) == 0 &&
	    (error = files_flush_names(store)) == 0 &&
	    (error = files_flush_names(dir)) == 0 &&
	    (error = files_write(work, REPAIR_REPORT_FILE, report)) == 0)
		error = files_write(work, DECIDED, name);
	free(parent);
	free(store);
	free(work);
	return error;
}

/* A files_filter_f. */
static bool
is_about_old_store(const char *name)
{
	static const char *const others[] = {DATA_BACKED_UP, DATA_CHECKED,
	    DATA_DAMAGED, DATA_DAMAGED_PAGE, DATA_FLUSHED, DATA_JOURNAL_GAP,
	    DATA_PURGED, DATA_TIDIED};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(others); i++)
		if (strcmp(name, others[i]) == 0)
			return true;
	return data_files_is_stored(name);
}

/* A files_filter_f. */
static bool
is_of_new_store(const char *name)
{
	return data_files_is_stored(name) || strcmp(name, DATA_FLUSHED) == 0;
}

/* A files_filter_f. */
static bool
is_any_name(const char *name)
{
	return name[0] != '\0';
}

/* Either may have commits that the repair could not use. */
static int
move_other_logs(const struct installation *in)
{
	char *journal = xasprintf("%s/" DATA_JOURNAL_FOLDER, in->dir);
	char *raft = xasprintf("%s/" DATA_RAFT_FOLDER, in->dir);
	char *kept = xasprintf("%s/" SET_ASIDE_RAFT_LOG, in->aside);
	int error = 0;

	if (files_may_exist(journal) &&
	    (error = files_sweep(journal, in->aside, is_any_name)) == 0)
		error = journal_remove(in->dir);
	if (error == 0 && files_may_exist(raft) &&
	    (error = files_make_dir(kept)) == 0 &&
	    (error = files_sweep(raft, kept, is_any_name)) == 0)
		error = disposal_remove_dir(raft, is_any_name, PERMIT_NONE);
	free(kept);
	free(raft);
	free(journal);
	return error;
}

static int
move_old_store(const struct installation *in)
{
	int error;

	if ((error = files_make_dir(in->parent)) != 0 ||
	    (error = files_flush_names(in->dir)) != 0 ||
	    (error = files_make_dir(in->aside)) != 0 ||
	    (error = files_flush_names(in->parent)) != 0 ||
	    (error = files_write(in->aside, SET_ASIDE_REASON, REASON)) != 0 ||
	    (files_have(in->work, REPAIR_REPORT_FILE) &&
		(error = files_move(in->work, in->aside, REPAIR_REPORT_FILE)) !=
		    0) ||
	    (error = move_other_logs(in)) != 0 ||
	    (error = files_sweep(in->dir, in->aside, is_about_old_store)) != 0)
		return error;
	return files_mark(in->work, VACATED);
}

static int
read_decision(const struct installation *in, char name[SET_ASIDE_NAME_SIZE])
{
	char *path = xasprintf("%s/" DECIDED, in->work);
	struct buf text = {.limit = SET_ASIDE_NAME_SIZE - 1};
	int error = files_load(path, &text);

	if (error == 0 && (text.n == 0 || memchr(text.p, '/', text.n) != NULL))
		error = EINVAL;
	if (error == 0) {
		memcpy(name, text.p, text.n);
		name[text.n] = '\0';
	}
	buf_fini(&text);
	free(path);
	return error;
}

/* The decision goes before the other mark, or the new store would be moved. */
static int
swap_stores(struct installation *in, const char *name)
{
	char *store = xasprintf("%s/" REPAIR_NEW_STORE, in->dir);
	int error;

	in->parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, in->dir);
	in->aside = xasprintf("%s/%s", in->parent, name);
	/* Whoever wrote a mark may have died before flushing its name. */
	if ((error = files_flush_names(in->work)) == 0 &&
	    (files_have(in->work, VACATED) ||
		(error = move_old_store(in)) == 0) &&
	    (error = files_sweep(store, in->dir, is_of_new_store)) == 0 &&
	    (error = files_remove(in->work, DECIDED)) == 0)
		error = files_flush_names(in->work);
	free(in->aside);
	free(in->parent);
	free(store);
	return error;
}

/* A files_each_f.  The subfolders have stores that were being made or read. */
static bool
remove_work(void *arg, const char *name)
{
	struct installation *in = arg;
	char *path = xasprintf("%s/%s", in->work, name);

	if ((in->error = files_remove(in->work, name)) == EISDIR)
		in->error = point_in_time_discard(path);
	free(path);
	return in->error == 0;
}

bool
repair_install_is_begun(const char *dir)
{
	return files_have(dir, DATA_REPAIR_FOLDER "/" DECIDED);
}

int
repair_install_finish(const char *dir, char aside[SET_ASIDE_NAME_SIZE])
{
	struct installation in = {.dir = dir};
	int error;

	aside[0] = '\0';
	if (!files_have(dir, DATA_REPAIR_FOLDER))
		return 0;
	in.work = xasprintf("%s/" DATA_REPAIR_FOLDER, dir);
	if ((error = read_decision(&in, aside)) == 0)
		error = swap_stores(&in, aside);
	else if (error == ENOENT)
		error = files_flush_names(in.work);
	if (error == 0 &&
	    (error = files_each(in.work, remove_work, &in)) == 0 &&
	    (error = in.error) == 0 &&
	    (error = disposal_remove_dir(in.work, is_any_name, PERMIT_NONE)) ==
		0)
		error = files_flush_names(dir);
	free(in.work);
	return error;
}
