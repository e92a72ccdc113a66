#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/expiry.h"

/* Remove the items of one of a catalog's arrays for which a condition holds. */
#define REMOVE_IF(c, list, i, condition)                          \
	do {                                                      \
		size_t kept = 0;                                  \
		for (i = 0; i < (c)->n##list; i++)                \
			if (!(condition))                         \
				(c)->list[kept++] = (c)->list[i]; \
		(c)->n##list = kept;                              \
	} while (0)

/* The holder's own, or else a free one, or else one after the last. */
static size_t
find_slot(const struct catalog *c, const struct holder *h)
{
	size_t i, slot = c->nholders;

	for (i = c->nholders; i-- > 0;) {
		if (c->holders[i].timeline == h->timeline &&
		    strcmp(c->holders[i].url, h->url) == 0)
			return i;
		if (c->holders[i].timeline == 0)
			slot = i;
	}
	return slot;
}

static void
set_held(struct catalog *c, size_t segment, size_t slot, bool is_held)
{
	struct stored_segment *s = &c->segments[segment];
	const uint64_t bit = UINT64_C(1) << slot;

	if (!is_held && (s->holders & bit) != 0)
		s->released = c->revision;
	s->holders = is_held ? s->holders | bit : s->holders & ~bit;
}

void
expiry_release(struct catalog *c, size_t slot)
{
	size_t i;

	for (i = 0; i < c->nsegments; i++)
		set_held(c, i, slot, false);
	c->holders[slot] = (struct holder){0};
}

bool
expiry_hold(struct catalog *c, const struct holder *h,
    const struct segment *segments, size_t n)
{
	const size_t slot = find_slot(c, h);
	const struct stored_segment *s;
	char name[SEGMENT_NAME_SIZE];
	bool *is_held;
	size_t i;

	if (n == 0 && slot < c->nholders)
		expiry_release(c, slot);
	if (n == 0 || slot == CATALOG_MAX_HOLDERS)
		return n == 0;
	*(slot < c->nholders ? &c->holders[slot] : CATALOG_ADD(c, holders)) =
	    *h;
	is_held = xcalloc(c->nsegments + 1, sizeof(*is_held));
	for (i = 0; i < n; i++) {
		segment_file_name(name, &segments[i]);
		if ((s = catalog_segment(c, name)) != NULL)
			is_held[s - c->segments] = true;
	}
	for (i = 0; i < c->nsegments; i++)
		set_held(c, i, slot, is_held[i]);
	free(is_held);
	return true;
}

bool
expiry_has_offloaded(const struct catalog *c, uint64_t timeline)
{
	size_t i;

	for (i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline == timeline &&
		    c->holders[i].offloads)
			return true;
	return false;
}

static void
drop_unneeded(struct catalog *c)
{
	uint64_t oldest = UINT64_MAX;
	size_t i;

	assert(c->nsnapshots > 0);
	for (i = 0; i < c->nsnapshots; i++)
		oldest = MIN(oldest, c->snapshots[i].revision);
	REMOVE_IF(c, segments, i,
	    c->segments[i].holders == 0 && c->segments[i].released <= oldest);
	REMOVE_IF(c, erasures, i, c->erasures[i].revision <= oldest);
}

void
expiry_drop_snapshots(struct catalog *c, uint64_t id)
{
	size_t i;

	REMOVE_IF(c, snapshots, i, c->snapshots[i].timeline == id);
}

void
expiry_drop_timeline(struct catalog *c, uint64_t id)
{
	const struct timeline *gone = catalog_timeline(c, id);
	struct timeline *t;
	size_t i;

	for (i = 0; gone != NULL && i < c->ntimelines; i++)
		if ((t = &c->timelines[i])->parent == id) {
			t->parent = gone->parent;
			/* Not 0, or its store would fill in its own range. */
			t->lost_end = MAX(gone->lost_end, 1);
			t->lost_first = gone->lost_first;
			t->since = MIN(t->since, gone->since);
			t->since_position =
			    MIN(t->since_position, gone->since_position);
		}
	for (i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline == id)
			expiry_release(c, i);
	expiry_drop_snapshots(c, id);
	REMOVE_IF(c, timelines, i, c->timelines[i].id == id);
}

static void
drop_older_snapshots(struct catalog *c, struct snapshot first)
{
	size_t i;

	REMOVE_IF(c, snapshots, i,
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
	REMOVE_IF(c, segments, i, c->segments[i].holders == 0);
	drop_unneeded(c);
}
