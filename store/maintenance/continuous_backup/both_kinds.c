#include "config.h"

#include <string.h>

#include "lib/clock.h"
#include "lib/files/files.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/continuous_backup/both_kinds.h"

/*
 * Positions say which has more events, but the two may be of different stores,
 * so the times must agree.  A manifest of 0.5 has only its time.
 */
static enum err
judge(const struct manifest *m, const struct commit_mark *last)
{
	const bool is_later = m->at > last->time;

	if (m->last.end == last->position)
		return ERR_OK;
	if (m->last.end != 0 && (m->last.end > last->position) != is_later)
		return ERR_CONFLICT;
	return is_later ? ERR_WRONG_VERSION : ERR_OK;
}

enum err
both_kinds_compare(struct repository *r, const struct restore_plan *p)
{
	char why[MANIFEST_WHY_SIZE], at[CLOCK_TEXT_SIZE] = "an unknown time",
				     until[CLOCK_TEXT_SIZE];
	const char *dir = r->bucket.url;
	struct manifest m = {0};
	enum err e = ERR_CONFLICT;

	if (strstr(dir, "://") != NULL || !files_have(dir, MANIFEST_FILE))
		return ERR_OK;
	if (manifest_read(&m, dir, why) == ERR_OK) {
		e = judge(&m, &p->last);
		clock_print(at, m.at);
		manifest_fini(&m);
	}
	clock_print(until, p->last.time);
	bucket_fail(&r->bucket, e,
	    "%s holds two backups. For the continuous one, as of %s, run "
	    "`rillctl restore` with --timeline %llu. For the other, as of %s, "
	    "name its file " MANIFEST_FILE " instead of the folder.",
	    dir, until, (unsigned long long)p->timeline->number, at);
	return e;
}
