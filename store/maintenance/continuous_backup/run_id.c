#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/maintenance/continuous_backup/catalog.h"
#include "store/maintenance/continuous_backup/run_id.h"

#define MAX_FILE_BYTES 4096

static uint64_t
id_of(const json_t *number)
{
	return (uint64_t)json_integer_value(number) & INT64_MAX;
}

void
run_ids_read(struct run_ids *ids, const char *dir)
{
	char *path = xasprintf("%s/" DATA_RUN_IDS, dir);
	struct buf text = {.limit = MAX_FILE_BYTES};
	json_t *o = files_load(path, &text) == 0 && !buf_failed(&text)
			? json_loadb(text.p, text.n, 0, NULL)
			: NULL;
	const json_t *runs = json_object_get(o, "runs");

	*ids = (struct run_ids){.folder = id_of(json_object_get(o, "folder"))};
	for (; ids->n < json_array_size(runs) && ids->n < RUN_MAX_IDS; ids->n++)
		ids->runs[ids->n] = id_of(json_array_get(runs, ids->n));
	json_decref(o);
	buf_fini(&text);
	free(path);
}

int
run_ids_write(const struct run_ids *ids, const char *dir)
{
	json_t *runs = json_array(), *o = json_pack("{s:I, s:o}", "folder",
					 (json_int_t)ids->folder, "runs", runs);
	char *text;
	int error;
	size_t i;

	for (i = 0; i < ids->n; i++)
		json_array_append_new(
		    runs, json_integer((json_int_t)ids->runs[i]));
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

bool
run_ids_have(const struct run_ids *ids, uint64_t run)
{
	size_t i;

	for (i = 0; run != 0 && i < ids->n; i++)
		if (ids->runs[i] == run)
			return true;
	return false;
}
