#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/hash.h"
#include "store/maintenance/continuous_backup/holds.h"

/* So that copies cannot leave the main line without a slot. */
#define MAX_OF_SIDE_LINES (CATALOG_MAX_HOLDERS - 20)

#define NUMBERS 100000000

static bool
has_url(const struct holder *h, const char *url)
{
	return strncmp(h->url, url, sizeof(h->url) - 1) == 0;
}

/* A restored store leaves the hold to the store that its folder had before. */
static bool
takes_hold_along(const struct backup_state *s)
{
	return s->origin == BACKUP_ORIGIN_TWIN ||
	       s->origin == BACKUP_ORIGIN_DIVERGED ||
	       s->origin == BACKUP_ORIGIN_KEPT;
}

/* 0.5 knows a holder only by its URL. */
static bool
is_own(const struct holder *h, const struct claimant *node)
{
	const struct backup_state *s = node->state;

	if (h->timeline == 0)
		return false;
	if (h->timeline == s->timeline && h->run == 0)
		return has_url(h, node->url);
	/* Once it has had its hold, one with an earlier id is a twin's. */
	if (node->has_held)
		return h->timeline == s->timeline &&
		       h->run == node->ids->runs[0];
	return run_ids_have(node->ids, h->run) &&
	       (h->timeline == s->timeline ||
		   (h->timeline == s->parent && takes_hold_along(s)));
}

struct holder *
holds_find(const struct catalog *c, const struct claimant *node)
{
	struct holder *h, *found = NULL;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (is_own(h, node) &&
		    (found == NULL || h->run == node->ids->runs[0]))
			found = h;
	return found;
}

struct holder *
holds_find_twin(const struct catalog *c, const struct claimant *node)
{
	struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline == node->state->timeline && h->folder != 0 &&
		    h->folder == node->ids->folder && !is_own(h, node))
			return h;
	return NULL;
}

static void
set_held(
    struct catalog *c, size_t segment, const struct holder *h, bool is_held)
{
	struct stored_segment *s = &c->segments[segment];
	const uint64_t bit = UINT64_C(1) << (h - c->holders);

	if (!is_held && (s->holders & bit) != 0)
		s->released = c->revision;
	s->holders = is_held ? s->holders | bit : s->holders & ~bit;
}

void
holds_release(struct catalog *c, struct holder *h)
{
	size_t i;

	for (i = 0; i < c->nsegments; i++)
		set_held(c, i, h, false);
	*h = (struct holder){0};
}

/*
 * A member's twin at its own URL is most likely its disk before a rollback.  It
 * goes only if it has all of its segments.
 */
static void
release_replaced(struct catalog *c, const struct claimant *node)
{
	struct holder *h;

	if (!node->is_member || node->has_held)
		return;
	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline == node->state->timeline &&
		    has_url(h, node->url) && !is_own(h, node) &&
		    (h->folder != node->ids->folder || !h->offloads))
			holds_release(c, h);
}

/* At need it is that of another timeline's node, which has all its segments. */
static struct holder *
take_slot(struct catalog *c, uint64_t timeline)
{
	const struct timeline *t = catalog_timeline(c, timeline);
	struct holder *h, *vacant = NULL, *spare = NULL;
	size_t used = 0;

	for (h = c->holders; h < c->holders + c->nholders; h++) {
		used += h->timeline != 0;
		if (h->timeline == 0 && vacant == NULL)
			vacant = h;
		if (h->timeline != timeline && !h->offloads)
			spare = h;
	}
	if (t != NULL && t->state == TIMELINE_SIDE && used >= MAX_OF_SIDE_LINES)
		return NULL;
	if (vacant == NULL && c->nholders < CATALOG_MAX_HOLDERS)
		return CATALOG_ADD(c, holders);
	if (vacant == NULL && spare != NULL)
		holds_release(c, spare);
	return vacant != NULL ? vacant : spare;
}

/* Whether another thread of the run has taken its hold along to a fork. */
static bool
has_moved_on(const struct catalog *c, const struct claimant *node)
{
	const struct holder *h;
	const struct timeline *t;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->run == node->ids->runs[0] &&
		    (t = catalog_timeline(c, h->timeline)) != NULL &&
		    t->parent == node->state->timeline)
			return true;
	return false;
}

static bool
is_disputing(const struct catalog *c, const struct holder *h)
{
	const struct timeline *t = catalog_timeline(c, h->timeline);

	return t != NULL && t->state == TIMELINE_DISPUTING;
}

bool
holds_have_displaced(const struct catalog *c, const struct claimant *node)
{
	const struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->is_displaced && h->folder == node->ids->folder &&
		    is_disputing(c, h) &&
		    catalog_timeline(c, h->timeline)->parent ==
			node->state->timeline)
			return true;
	return false;
}

enum err
holds_claim(struct repository *r, struct catalog *c,
    const struct claimant *node, struct holder **out)
{
	struct holder *h;

	if (has_moved_on(c, node))
		return bucket_fail(&r->bucket, ERR_BUSY,
		    "The store has just begun a new timeline.");
	release_replaced(c, node);
	if ((h = holds_find(c, node)) == NULL) {
		if ((h = take_slot(c, node->state->timeline)) == NULL)
			return bucket_fail(&r->bucket, ERR_TOO_LARGE,
			    "Too many nodes have segments in this backup: "
			    "remove "
			    "old timelines with `rillctl backup forget`.");
		/* Until the node has said what it needs, it may need all. */
		*h = (struct holder){.is_displaced = node->has_held};
		for (size_t i = 0; node->has_held && i < c->nsegments; i++)
			set_held(c, i, h, true);
	}
	h->timeline = node->state->timeline;
	h->folder = node->ids->folder;
	h->run = node->ids->runs[0];
	snprintf(h->url, sizeof(h->url), "%s", node->url);
	if (holds_find_twin(c, node) == NULL && !is_disputing(c, h))
		h->is_displaced = false;
	*out = h;
	return ERR_OK;
}

void
holds_set(struct catalog *c, const struct holder *h,
    const struct segment *segments, size_t n)
{
	bool *is_held = xcalloc(c->nsegments + 1, sizeof(*is_held));
	const struct stored_segment *s;
	char name[SEGMENT_NAME_SIZE];
	size_t i;

	for (i = 0; i < n; i++) {
		segment_file_name(name, &segments[i]);
		if ((s = catalog_segment(c, name)) != NULL)
			is_held[s - c->segments] = true;
	}
	for (i = 0; i < c->nsegments; i++)
		set_held(c, i, h, is_held[i]);
	free(is_held);
}

void
holds_withdraw(struct catalog *c, const struct claimant *node)
{
	struct holder *h = holds_find(c, node);

	release_replaced(c, node);
	if (h != NULL)
		holds_release(c, h);
}

/* Not its slot, which another node may have by the time that it is typed. */
uint64_t
holds_number(const struct holder *h)
{
	return hash_bytes(h->run ^ h->timeline, slice_str(h->url)) % NUMBERS;
}

bool
holds_have_any(const struct catalog *c, uint64_t timeline)
{
	size_t i;

	for (i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline == timeline)
			return true;
	return false;
}

bool
holds_have_offloaded(const struct catalog *c, uint64_t timeline)
{
	size_t i;

	for (i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline == timeline &&
		    c->holders[i].offloads)
			return true;
	return false;
}
