#include "config.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/holds.h"
#include "store/maintenance/continuous_backup/main_line.h"

#define MAX_DROPPED 256

static void
drop_unneeded(struct catalog *c)
{
	uint64_t oldest = UINT64_MAX;
	size_t i;

	assert(c->nsnapshots > 0);
	for (i = 0; i < c->nsnapshots; i++)
		oldest = MIN(oldest, c->snapshots[i].revision);
	CATALOG_REMOVE_IF(c, segments, i,
	    c->segments[i].holders == 0 && c->segments[i].released <= oldest);
	/* Another timeline's snapshots may have the events, however new. */
	if (c->ntimelines == 1)
		CATALOG_REMOVE_IF(c, erasures, i,
		    c->erasures[i].revision <= oldest &&
			c->erasures[i].timeline != MAIN_LINE_FORMER);
}

void
expiry_drop_snapshots(struct catalog *c, uint64_t id)
{
	size_t i;

	CATALOG_REMOVE_IF(c, snapshots, i, c->snapshots[i].timeline == id);
}

static void
remember_dropped(struct catalog *c, const struct timeline *t)
{
	size_t i;

	if (c->ndropped >= MAX_DROPPED)
		CATALOG_REMOVE_IF(c, dropped, i, i == 0);
	*CATALOG_ADD(c, dropped) =
	    (struct dropped_timeline){t->id, t->final_position};
}

void
expiry_drop_timeline(struct catalog *c, uint64_t id)
{
	const struct timeline *gone = catalog_timeline(c, id);
	struct timeline *t;
	size_t i;

	if (gone != NULL && gone->final_position != 0)
		remember_dropped(c, gone);
	main_line_hand_on(c, id);
	for (i = 0; gone != NULL && i < c->ntimelines; i++)
		if ((t = &c->timelines[i])->parent == id) {
			t->parent = gone->parent;
			/* Not 0, or its store would fill it in. */
			t->lost_end = MAX(gone->lost_end, 1);
			t->lost_first =
			    t->origin == BACKUP_ORIGIN_UNRECORDED
				? gone->lost_first
				: MIN(t->lost_first, gone->lost_first);
			t->since = MIN(t->since, gone->since);
			t->since_position =
			    MIN(t->since_position, gone->since_position);
		}
	for (i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline == id)
			holds_release(c, &c->holders[i]);
	expiry_drop_snapshots(c, id);
	CATALOG_REMOVE_IF(c, timelines, i, c->timelines[i].id == id);
}

static void
drop_older_snapshots(struct catalog *c, struct snapshot first)
{
	size_t i;

	CATALOG_REMOVE_IF(c, snapshots, i,
	    c->snapshots[i].timeline == first.timeline &&
		c->snapshots[i].sequence < first.sequence);
}

void
expiry_apply_window(struct catalog *c, uint64_t id, int64_t since)
{
	const struct snapshot *first = NULL, *s;
	int64_t latest = 0;
	struct timeline *t;

	/*
	 * One that seems older than an earlier one had a clock that was behind.
	 */
	for (s = c->snapshots; s < c->snapshots + c->nsnapshots; s++) {
		if (s->timeline != id || clock_is_ahead(s->time) ||
		    s->time < latest)
			continue;
		latest = s->time;
		if (s->time <= since)
			first = s;
	}
	if (first != NULL && (t = catalog_timeline(c, id)) != NULL) {
		t->since = first->time;
		t->since_position = first->position;
		drop_older_snapshots(c, *first);
	}
	drop_unneeded(c);
}

void
expiry_purge(struct catalog *c, uint64_t id)
{
	size_t i;

	for (i = c->ntimelines; i-- > 0;)
		if (c->timelines[i].id != id)
			expiry_drop_timeline(c, c->timelines[i].id);
	drop_older_snapshots(c, *catalog_newest(c, id));
	CATALOG_REMOVE_IF(c, segments, i, c->segments[i].holders == 0);
	drop_unneeded(c);
}
