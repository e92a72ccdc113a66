#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/copy/fetch.h"
#include "cluster-agent/copy/receiver.h"
#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/files/ballast.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "lib/slice.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/splice.h"
#include "store/maintenance/stray_segments.h"

/* Empty files in the copy's folder, for its enum copy_coverage. */
#define LACKS    "lacks"
#define MAY_LACK "may-lack"

/* Files there for a struct adoption.  The first comes with LACKS. */
#define RESTORED "restored"
#define FOUNDING "founding"

/* With less room, the old store may not start beside an incomplete copy. */
#define RECOVERY_BYTES (ENV_LOG_FILE_BYTES + BALLAST_START_BYTES)

#define PREVIOUS_FOLDER DATA_COPY_FOLDER "/" DATA_COPY_PREVIOUS

/* A files_filter_f: what the next attempt cannot use. */
static bool
is_transient_file(const char *name)
{
	return data_files_is_table(name) || data_files_is_log(name) ||
	       slice_starts(slice_str(name), DATA_COPY_COMPLETE) ||
	       strcmp(name, DATA_COPY_MOVING) == 0 ||
	       strcmp(name, LACKS) == 0 || strcmp(name, MAY_LACK) == 0 ||
	       strcmp(name, RESTORED) == 0 || strcmp(name, FOUNDING) == 0 ||
	       strcmp(name, COPY_DRAFT) == 0;
}

/* A files_filter_f. */
static bool
is_staged_file(const char *name)
{
	return is_transient_file(name) || segment_file_is_named(name) ||
	       splice_is_proof(name);
}

/* Remove some files of a copy, and its folder if that leaves none. */
static int
clear_staging(const char *folder, files_filter_f *selects)
{
	int error;

	if (!files_may_exist(folder))
		return 0;
	if ((error = files_remove(folder, DATA_COPY_COMPLETE)) == 0 &&
	    (error = files_remove(folder, DATA_COPY_MOVING)) == 0 &&
	    (error = files_flush_names(folder)) == 0 &&
	    (error = disposal_clear(folder, selects, PERMIT_STAGED)) == 0)
		error = disposal_remove_dir(folder, selects, PERMIT_STAGED);
	return error == ENOTEMPTY ? 0 : error;
}

enum err
store_copy_fetch(const struct copy_fetch *f)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, f->dir);
	enum copy_coverage coverage = COPY_COVERS;
	int error, fetch_error = 0;

	if ((error = clear_staging(folder, is_transient_file)) == 0 &&
	    (error = files_make_dir(folder)) == 0 &&
	    (error = files_flush_names(f->dir)) == 0 &&
	    (error = fetch_error = copy_fetch_run(f, &coverage)) == 0 &&
	    (coverage == COPY_COVERS ||
		(error = files_mark(folder,
		     coverage == COPY_LACKS ? LACKS : MAY_LACK)) == 0) &&
	    (error = files_flush_names(folder)) == 0)
		error = files_write(folder, DATA_COPY_COMPLETE, "");
	if (error != fetch_error)
		log_warn("copy", "copying the store: %s", strerror(error));
	/* The old store needs some room too. */
	if (error == ENOSPC || error == EDQUOT)
		clear_staging(folder, is_staged_file);
	else if (error != 0)
		clear_staging(folder, is_transient_file);
	free(folder);
	return error == 0 ? ERR_OK : error == ENOSPC ? ERR_DISK_FULL : ERR_IO;
}

static int
move_file(
    const char *from, const char *name, const char *to, const char *new_name)
{
	char *old_path = xasprintf("%s/%s", from, name);
	char *new_path = xasprintf("%s/%s", to, new_name);
	int error = disposal_replace(old_path, new_path, PERMIT_NONE);

	free(old_path);
	free(new_path);
	return error;
}

/* The old store waits there until the copy's own table shows what it lacks. */
static int
keep_previous(const char *dir, const char *folder)
{
	char *previous = xasprintf("%s/" PREVIOUS_FOLDER, dir);
	int error;

	if ((error = files_make_dir(previous)) == 0 &&
	    (error = files_flush_names(folder)) == 0)
		error = files_sweep(dir, previous, data_files_is_stored);
	free(previous);
	return error;
}

static int
replace_store(const char *dir, const char *folder)
{
	int error = 0;

	if (files_have(folder, DATA_COPY_COMPLETE)) {
		if (repmgr_store_forget(dir) != ERR_OK)
			return EIO;
		error =
		    files_have(folder, LACKS) || files_have(folder, MAY_LACK)
			? keep_previous(dir, folder)
			: disposal_clear(
			      dir, data_files_is_stored, PERMIT_COPIED);
		/* The sender may not have purged as far as this node had. */
		if (error == 0 &&
		    (error = files_remove(dir, DATA_PURGED)) == 0 &&
		    (error = move_file(folder, DATA_COPY_COMPLETE, folder,
			 DATA_COPY_MOVING)) == 0)
			error = files_flush_names(folder);
	}
	return error == 0 ? files_sweep(folder, dir, data_files_is_stored)
			  : error;
}

static enum err
end_installing(char *folder, int error)
{
	if (error != 0)
		log_error("copy", "%s: %s", folder, strerror(error));
	free(folder);
	return error == 0 ? ERR_OK : ERR_IO;
}

/* Set the old store aside for a reason, or else remove it.  Its folder goes. */
static enum err
clear_previous(const char *dir, const char *reason)
{
	char *previous;

	if (reason != NULL && set_aside_previous(dir, reason) != ERR_OK)
		return ERR_IO;
	previous = xasprintf("%s/" PREVIOUS_FOLDER, dir);
	return end_installing(
	    previous, disposal_remove_dir(
			  previous, data_files_is_stored, PERMIT_COVERED));
}

static int
record_adoption(const char *folder, const struct adoption *a)
{
	char *text;
	int error;

	if (a->keeps_old && ((error = files_mark(folder, LACKS)) != 0 ||
				(error = files_mark(folder, RESTORED)) != 0))
		return error;
	if (a->founding == NULL)
		return 0;
	text = xasprintf("{\"voters\":%u,\"replaces\":%" PRId64 "}",
	    a->founding->voters_needed, (int64_t)a->founding->replaces);
	error = files_write(folder, FOUNDING, text);
	free(text);
	return error;
}

bool
store_copy_read_founding(const char *dir, struct founding *f)
{
	char *path = xasprintf("%s/" DATA_COPY_FOLDER "/" FOUNDING, dir);
	json_t *o = json_load_file(path, 0, NULL);
	const bool exists = o != NULL;

	*f = (struct founding){(unsigned int)object_int(o, "voters"),
	    (uint64_t)object_int(o, "replaces")};
	json_decref(o);
	free(path);
	return exists;
}

enum err
store_copy_adopt(
    const char *dir, const char *subfolder, const struct adoption *a)
{
	char *folder;
	int error;

	if (store_copy_cancel(dir) != ERR_OK)
		return ERR_IO;
	folder = xasprintf("%s/%s", dir, subfolder);
	if ((error = disposal_clear(
		 folder, data_files_is_other, PERMIT_NONE)) == 0 &&
	    (error = record_adoption(folder, a)) == 0 &&
	    (error = files_write(folder, DATA_COPY_COMPLETE, "")) == 0 &&
	    (error = move_file(dir, subfolder, dir, DATA_COPY_FOLDER)) == 0)
		error = files_flush_names(dir);
	return end_installing(folder, error);
}

enum err
store_copy_install(const char *dir, bool *is_copy)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error;

	*is_copy = files_have(folder, DATA_COPY_COMPLETE) ||
		   files_have(folder, DATA_COPY_MOVING);
	if (*is_copy)
		return end_installing(folder, replace_store(dir, folder));
	error =
	    clear_previous(dir,
		"an older version has finished the copy that replaced it") ==
		    ERR_OK
		? clear_staging(
		      folder, ballast_with_free_bytes(dir) < RECOVERY_BYTES
				  ? is_staged_file
				  : is_transient_file)
		: EIO;
	if (error == 0 && repmgr_store_is_partial(dir)) {
		log_info(
		    "copy", "removing the incomplete copy of an older version");
		if ((error = disposal_clear(
			 dir, data_files_is_stored, PERMIT_PARTIAL_COPY)) == 0)
			error = repmgr_store_clear(dir);
	}
	return end_installing(folder, error);
}

/* ERR_NO_EVENT: the table names a segment whose file is missing. */
static enum err
find_all_segments(struct env *env)
{
	struct segment_array named = {0};
	char name[SEGMENT_NAME_SIZE];
	enum err e = txn_run_once(env, TXN_READ, tbl_segments_list, &named);
	size_t i;

	for (i = 0; e == ERR_OK && i < named.n; i++) {
		segment_file_name(name, &named.items[i]);
		if (!files_have(env_dir(env), name))
			e = ERR_NO_EVENT;
	}
	segment_array_fini(&named);
	return e;
}

/* Set the old store aside if the copy lacks a segment, and else remove it. */
static enum err
settle_previous(struct env *env, const char *folder)
{
	enum err e;

	if (!files_have(folder, DATA_COPY_PREVIOUS))
		return ERR_OK;
	if (files_have(folder, RESTORED))
		return clear_previous(env_dir(env),
		    "the backup, which replaced it, may lack its last events");
	e = files_have(folder, LACKS) ? ERR_NO_EVENT : find_all_segments(env);
	if (e == ERR_NO_EVENT)
		return clear_previous(env_dir(env),
		    "the master's store, which replaced it, had lost a "
		    "segment or had a damaged one");
	return e == ERR_OK ? clear_previous(env_dir(env), NULL) : e;
}

enum err
store_copy_splice(struct env *env)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, env_dir(env));
	enum err e = splice_apply(env, folder);

	if (e == ERR_OK)
		e = stray_segments_discard(env, PERMIT_INSTALLING);
	if (e != ERR_OK)
		log_error("copy",
		    "putting this node's segments into the copy: %s",
		    err_text(e));
	else
		e = settle_previous(env, folder);
	free(folder);
	return e;
}

enum err
store_copy_finish(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error = disposal_remove_dir(folder, is_staged_file, PERMIT_STAGED);

	return end_installing(
	    folder, error == 0 ? files_flush_names(dir) : error);
}

enum err
store_copy_cancel(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);

	return end_installing(folder, clear_staging(folder, is_staged_file));
}
