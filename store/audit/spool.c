#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"

#define MAX_BYTES 65536
#define SUFFIX    ".json"

void
audit_spool_add(
    const char *data, const char *action, struct slice user, json_t *details)
{
	const int64_t now = clock_now_ticks();
	char *folder = xasprintf("%s/" DATA_AUDIT_FOLDER, data), *name, *record;
	char at[CLOCK_TEXT_SIZE], unique[GUID_TEXT_LEN + 1];
	struct guid id;
	int error;

	clock_print(at, now);
	if (details == NULL)
		details = json_object();
	json_object_update_missing_new(details, json_pack("{ss}", "time", at));
	record = audit_print(action, user, details);
	/* A record that cannot be loaded would hold up all later ones. */
	if (strlen(record) >= MAX_BYTES) {
		free(record);
		record = audit_print(action, user,
		    json_pack("{ss sb}", "time", at, "isAbridged", true));
	}
	guid_random(&id);
	guid_print(unique, &id);
	name = xasprintf("%019" PRId64 "-%s" SUFFIX, now, unique);
	if ((error = files_make_dir(folder)) != 0 ||
	    (error = files_write(folder, name, record)) != 0)
		log_error("audit", "%s: %s; not recorded: %s", folder,
		    strerror(error), record);
	else
		files_give(folder);
	free(name);
	free(record);
	free(folder);
}

/* Drafts of files_write() have another ending. */
static int
is_record_file(const struct dirent *entry)
{
	const char *dot = strrchr(entry->d_name, '.');

	return dot != NULL && strcmp(dot, SUFFIX) == 0;
}

/* Another worker may have been faster. */
static enum err
drain_file(const char *folder, const char *name, audit_spool_f *each, void *arg)
{
	char *path = xasprintf("%s/%s", folder, name);
	struct buf record = {.limit = MAX_BYTES};
	const int error = files_load(path, &record);
	enum err e = error == ENOENT ? ERR_OK : ERR_IO;
	struct guid id;

	guid_from_name(&id, slice_str(name));
	if (error == 0 && !buf_failed(&record))
		e = each(arg, buf_slice(&record), id);
	if (e == ERR_OK && files_remove(folder, name) != 0)
		e = ERR_IO;
	buf_fini(&record);
	free(path);
	return e;
}

enum err
audit_spool_drain(const char *data, audit_spool_f *each, void *arg)
{
	char *folder = xasprintf("%s/" DATA_AUDIT_FOLDER, data);
	struct dirent **entries = NULL;
	const int n = scandir(folder, &entries, is_record_file, alphasort);
	enum err e = n >= 0 || errno == ENOENT ? ERR_OK : ERR_IO;
	int i;

	for (i = 0; i < n; i++) {
		if (e == ERR_OK)
			e = drain_file(folder, entries[i]->d_name, each, arg);
		free(entries[i]);
	}
	free(entries);
	free(folder);
	return e;
}
