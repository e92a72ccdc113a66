#include "config.h"

#include <errno.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "lib/hex.h"
#include "lib/logging/log.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/env_log.h"
#include "store/maintenance/convert/draft.h"

/*
 * Empty files say how far a draft is.  The first is followed by a digest of the
 * old store's newest log file, which changes whenever that store is opened.
 */
#define SOURCE DATA_CONVERT_FOLDER "/source-"
#define MOVING "moving-in" /* the old files are gone */

#define KEPT_NAME "layout-2"
#define PENDING   DATA_SET_ASIDE_FOLDER "/" SET_ASIDE_PENDING KEPT_NAME
#define REASON                                                             \
	"the store was converted; these are its old files, which only an " \
	"earlier version of Rill needs\n"

/* A files_each_f. */
static bool
find_last_log(void *arg, const char *name)
{
	uint32_t *last = arg;

	if (data_files_is_log(name) && env_log_number(name) > *last)
		*last = env_log_number(name);
	return true;
}

/* A files_step_f. */
static bool
add_to_digest(void *sha, const void *bytes, size_t n)
{
	sha256_update(sha, n, bytes);
	return true;
}

#define SOURCE_SIZE (sizeof(SOURCE) + 2 * SHA256_DIGEST_SIZE)

static int
name_source(const char *dir, char name[SOURCE_SIZE])
{
	unsigned char digest[SHA256_DIGEST_SIZE];
	char log[ENV_LOG_NAME_SIZE], *path;
	struct sha256_ctx sha;
	struct files_part part = {.step = add_to_digest, .arg = &sha};
	uint32_t last = 0;
	int error = files_each(dir, find_last_log, &last);

	env_copy_log_name(log, last);
	part.from = path = xasprintf("%s/%s", dir, log);
	sha256_init(&sha);
	if (error == 0 && (error = files_size(path, &part.end)) == 0)
		error = files_read(&part);
	free(path);
	sha256_digest(&sha, sizeof(digest), digest);
	strncpy(name, SOURCE, SOURCE_SIZE);
	hex_print(name + strlen(SOURCE), digest, sizeof(digest));
	return error;
}

int
draft_begin(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_CONVERT_FOLDER, dir);
	char source[SOURCE_SIZE];
	int error;

	if ((error = name_source(dir, source)) == 0 &&
	    (error = files_make_dir(folder)) == 0 &&
	    (error = files_write(dir, source, "")) == 0)
		error = files_flush_names(folder);
	free(folder);
	return error;
}

bool
draft_is_current(const char *dir)
{
	char source[SOURCE_SIZE];

	return files_have(dir, DATA_CONVERT_FOLDER) &&
	       name_source(dir, source) == 0 && files_have(dir, source);
}

struct folder_size {
	const char *folder;
	uint64_t bytes;
};

/* A files_each_f. */
static bool
add_size(void *arg, const char *name)
{
	struct folder_size *s = arg;
	char *path = xasprintf("%s/%s", s->folder, name);
	uint64_t n = 0;

	files_size(path, &n);
	s->bytes += n;
	free(path);
	return true;
}

uint64_t
draft_bytes(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_CONVERT_FOLDER, dir);
	struct folder_size s = {.folder = folder};

	files_each(folder, add_size, &s);
	free(folder);
	return s.bytes;
}

/* A files_filter_f. */
static bool
is_first_table(const char *name)
{
	return strcmp(name, DATA_STREAMS) == 0;
}

/* The marks go first, so that no part of a draft passes for a whole one. */
int
draft_remove(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_CONVERT_FOLDER, dir);
	int error = 0;

	if (files_may_exist(folder) &&
	    (error = disposal_clear(
		 folder, data_files_is_other, PERMIT_STAGED)) == 0 &&
	    (error = disposal_remove_dir(
		 folder, data_files_is_stored, PERMIT_STAGED)) == 0)
		error = files_flush_names(dir);
	free(folder);
	return error;
}

bool
draft_is_installing(const char *dir)
{
	return files_have(dir, DATA_CONVERT_FOLDER "/" MOVING) ||
	       (files_have(
		    dir, DATA_CONVERT_FOLDER "/" DATA_CONVERT_VERIFIED) &&
		   !files_have(dir, DATA_STREAMS));
}

static int
make_pending_folder(const char *dir, const char *pending)
{
	char *parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, dir);
	int error;

	if ((error = files_make_dir(parent)) == 0 &&
	    (error = files_flush_names(dir)) == 0 &&
	    (error = files_make_dir(pending)) == 0 &&
	    (error = files_flush_names(parent)) == 0)
		error = files_write(pending, SET_ASIDE_REASON, REASON);
	free(parent);
	return error;
}

/* Move some of the old files to a folder, or delete them if that is NULL. */
static int
take_out(const char *dir, const char *to, files_filter_f *selects)
{
	return to != NULL ? files_sweep(dir, to, selects)
			  : disposal_clear(dir, selects, PERMIT_CONVERTED);
}

/* Once the first table is gone, there is no way back but through set-aside. */
static int
move_old_files(const char *dir, const char *to)
{
	int error = to == NULL ? 0 : make_pending_folder(dir, to);

	if (error == 0 && (error = take_out(dir, to, is_first_table)) == 0 &&
	    (error = take_out(dir, to, data_files_is_stored)) == 0)
		error = files_remove(dir, DATA_TIDIED);
	return error;
}

static int
name_kept_folder(const char *dir, const char *pending)
{
	char *parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, dir), *path;
	char name[sizeof(KEPT_NAME) + 16] = KEPT_NAME;
	unsigned int i;
	int error;

	for (i = 2; files_have(parent, name); i++)
		snprintf(name, sizeof(name), KEPT_NAME "-%u", i);
	path = xasprintf("%s/%s", parent, name);
	if ((error = disposal_replace(pending, path, PERMIT_NONE)) == 0)
		error = files_flush_names(parent);
	if (error == 0)
		log_warn("convert",
		    "the store's old files are in %s; once you are sure not to "
		    "go back to the old version, run `rillctl set-aside %s "
		    "--remove`",
		    path, name);
	free(path);
	free(parent);
	return error;
}

int
draft_install(const char *dir, bool keeps_old)
{
	char *folder = xasprintf("%s/" DATA_CONVERT_FOLDER, dir);
	char *pending = xasprintf("%s/" PENDING, dir);
	int error = 0;

	if (!files_have(folder, MOVING) &&
	    (error = files_write(folder, DATA_CONVERT_VERIFIED, "")) == 0 &&
	    (error = move_old_files(dir, keeps_old ? pending : NULL)) == 0)
		error = files_write(folder, MOVING, "");
	/* Whoever wrote that mark may have died before flushing its name. */
	if (error == 0 && (error = files_flush_names(folder)) == 0 &&
	    files_have(dir, PENDING))
		error = name_kept_folder(dir, pending);
	if (error == 0 &&
	    (error = files_sweep(folder, dir, data_files_is_stored)) == 0)
		error = draft_remove(dir);
	free(pending);
	free(folder);
	return error;
}
