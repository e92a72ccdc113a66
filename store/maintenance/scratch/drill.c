#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "store/audit/record.h"
#include "store/maintenance/scratch/drill.h"
#include "store/maintenance/scratch/scratch_store.h"
#include "store/maintenance/verify.h"

static int64_t
read_time(const json_t *line, const char *name)
{
	int64_t ticks;

	return clock_parse(&ticks, slice_str(object_text(line, name))) ? ticks
								       : 0;
}

void
drill_record_read(struct drill_record *r, const char *data)
{
	char *path = xasprintf("%s/" DATA_DRILLED, data);
	json_t *line = json_load_file(path, 0, NULL);

	r->since = read_time(line, "since");
	r->passed = read_time(line, "passedAt");
	r->ended = read_time(line, "endedAt");
	snprintf(r->error, sizeof(r->error), "%s", object_text(line, "error"));
	snprintf(
	    r->object, sizeof(r->object), "%s", object_text(line, "object"));
	json_decref(line);
	free(path);
}

void
drill_record_write(const struct drill_record *r, const char *data)
{
	json_t *line = json_pack("{s:o, s:o, s:o, s:o?, s:s*}", "since",
	    object_pack_time(r->since), "passedAt", object_pack_time(r->passed),
	    "endedAt", object_pack_time(r->ended), "error",
	    r->error[0] != '\0' ? audit_text(slice_str(r->error)) : NULL,
	    "object", r->object[0] != '\0' ? r->object : NULL);
	char *text = json_dumps(line, JSON_COMPACT);
	const int error =
	    text == NULL ? ENOMEM : files_write(data, DATA_DRILLED, text);

	if (error != 0)
		log_warn("drill", "cannot write %s/" DATA_DRILLED ": %s", data,
		    strerror(error));
	free(text);
	json_decref(line);
}

/* The key of the chunk or the batch that a sentence names; or empty. */
static struct slice
find_key(const char *sentence)
{
	const char *key = strstr(sentence, " " BLOB_PREFIX);

	if (key == NULL && (key = strstr(sentence, " " BATCH_PREFIX)) == NULL)
		return slice_str("");
	key++;
	return slice(key, strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789/"));
}

/* The first damage is in what the newest snapshot needs, so it matters most. */
void
drill_record_outcome(
    const char *data, const struct scratch_store *s, const char *error)
{
	struct slice key = find_key(s != NULL ? s->request.first_damage : "");
	struct drill_record r;

	drill_record_read(&r, data);
	r.ended = clock_now_ticks();
	if (r.since == 0)
		r.since = r.ended;
	if (error == NULL)
		r.passed = r.ended;
	snprintf(r.error, sizeof(r.error), "%s", error != NULL ? error : "");
	if (key.n == 0)
		key = find_key(r.error);
	snprintf(r.object, sizeof(r.object), "%.*s", (int)key.n, key.p);
	drill_record_write(&r, data);
}

const char *
drill_explain(const struct scratch_store *s, enum err e)
{
	const struct restore_plan *plan = &s->request.followed;

	if (e != ERR_OK)
		return s->why;
	if (s->request.restore.verify->faults > 0)
		return "The restored store has faults.";
	if (plan->target.kind == RESTORE_LATEST && plan->is_cut_short)
		return "The latest commits follow a gap, and cannot be "
		       "restored.";
	return plan->damage[0] != '\0' ? plan->damage : NULL;
}

/* Once the catalog has been read, the key and the credentials are right. */
bool
drill_is_conclusive(const struct scratch_store *s, enum err e)
{
	if (e == ERR_OK)
		return true;
	if (s->is_interrupted)
		return false;
	return e == ERR_CORRUPT ||
	       ((e == ERR_DENIED || e == ERR_IO || e == ERR_BUSY) &&
		   s->plan.catalog.revision != 0 && find_key(s->why).n > 0);
}
