#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/hash.h"
#include "store/maintenance/continuous_backup/catalog.h"
#include "store/maintenance/continuous_backup/run_id.h"

#define MAX_FILE_BYTES 4096

static uint64_t
id_of(const json_t *number)
{
	return (uint64_t)json_integer_value(number) & INT64_MAX;
}

/* Options do not count, so that a mistyped endpoint is no new backup. */
uint64_t
run_ids_location(const char *url)
{
	struct slice place = slice_str(url);

	if (slice_starts(place, "s3://"))
		place.n = strcspn(url, "?");
	if (slice_starts(place, "file://"))
		place = slice_from(place, strlen("file://"));
	while (place.n > 0 && place.p[place.n - 1] == '/')
		place.n--;
	return hash_bytes(0, place) >> 1 | 1;
}

void
run_ids_read(struct run_ids *ids, const char *dir)
{
	char *path = xasprintf("%s/" DATA_RUN_IDS, dir);
	struct buf text = {.limit = MAX_FILE_BYTES};
	json_t *o = files_load(path, &text) == 0 && !buf_failed(&text)
			? json_loadb(text.p, text.n, 0, NULL)
			: NULL;
	const json_t *runs = json_object_get(o, "runs"),
		     *former = json_object_get(o, "former");
	size_t i;

	*ids = (struct run_ids){.folder = id_of(json_object_get(o, "folder")),
	    .location = id_of(json_object_get(o, "location"))};
	for (i = 0; i < RUN_MAX_FORMER; i++)
		ids->former[i] = id_of(json_array_get(former, i));
	for (; ids->n < json_array_size(runs) && ids->n < RUN_MAX_IDS; ids->n++)
		ids->runs[ids->n] = id_of(json_array_get(runs, ids->n));
	json_decref(o);
	buf_fini(&text);
	free(path);
}

int
run_ids_write(const struct run_ids *ids, const char *dir)
{
	json_t *runs = json_array(), *former = json_array();
	json_t *o = json_pack("{s:I, s:o, s:I, s:o}", "folder",
	    (json_int_t)ids->folder, "runs", runs, "location",
	    (json_int_t)ids->location, "former", former);
	char *text;
	int error;
	size_t i;

	for (i = 0; i < ids->n; i++)
		json_array_append_new(
		    runs, json_integer((json_int_t)ids->runs[i]));
	for (i = 0; i < RUN_MAX_FORMER && ids->former[i] != 0; i++)
		json_array_append_new(
		    former, json_integer((json_int_t)ids->former[i]));
	text = json_dumps(o, JSON_COMPACT);
	error = text == NULL ? ENOMEM : files_write(dir, DATA_RUN_IDS, text);
	free(text);
	json_decref(o);
	return error;
}

/* The oldest stays when there are too many: the catalog is known to have it. */
void
run_ids_renew(struct run_ids *ids)
{
	if (ids->folder == 0)
		ids->folder = catalog_new_id();
	if (ids->n == RUN_MAX_IDS) {
		ids->n--;
		ids->runs[ids->n - 1] = ids->runs[ids->n];
	}
	memmove(ids->runs + 1, ids->runs, ids->n++ * sizeof(*ids->runs));
	ids->runs[0] = catalog_new_id();
}

/* The store may return to its former backup, and must know its hold there. */
void
run_ids_confirm(struct run_ids *ids, const char *url)
{
	const uint64_t location = run_ids_location(url);

	if (ids->location != 0 && ids->location != location) {
		memmove(ids->former + 1, ids->former,
		    (RUN_MAX_FORMER - 1) * sizeof(*ids->former));
		ids->former[0] = ids->runs[ids->n - 1];
	}
	ids->location = location;
	ids->n = 1;
}

bool
run_ids_have(const struct run_ids *ids, uint64_t run)
{
	size_t i;

	for (i = 0; run != 0 && i < ids->n; i++)
		if (ids->runs[i] == run)
			return true;
	for (i = 0; run != 0 && i < RUN_MAX_FORMER; i++)
		if (ids->former[i] == run)
			return true;
	return false;
}
