#include "config.h"

#include <sys/param.h>

#include "store/groups/delivery/timeouts.h"
#include "store/groups/delivery/retry.h"
#include "store/groups/group.h"

#define CLOCK_SKEW_MS 2000

/*
 * KurrentDB checks timeouts only this often, and its Python client relies on
 * that: it holds acknowledgements back for 200 ms, whatever the timeout.
 */
#define KURRENTDB_TICK_MS 1000

int64_t
timeouts_ms(const struct open_group *g)
{
	const int64_t *n = g->rec.settings.numbers, ms = n[GROUP_TIMEOUT];

	if (n[GROUP_AS_KURRENTDB] && ms > 0 && ms < KURRENTDB_TICK_MS)
		return KURRENTDB_TICK_MS;
	return ms;
}

/*
 * A time that is too far ahead was set before a clock jumped.  Those of nodes
 * differ a little, and who waited for the writer knows an earlier time.
 */
static bool
has_timed_out(const struct open_group *g, int64_t due)
{
	int64_t timeout = timeouts_ms(g);

	return timeout > 0 &&
	       (due <= g->now || due - g->now > timeout + CLOCK_SKEW_MS);
}

/* By how many ms the clock is at least behind the group's record; or 0. */
static int64_t
step_back(const struct open_group *g)
{
	const int64_t ms = g->rec.rate.window * RATE_WINDOW_MS - g->now;

	return ms > CLOCK_SKEW_MS ? ms : 0;
}

/* A group_visit_f.  has_timed_out() takes care of those that can time out. */
static enum err
move_back(struct open_group *g, struct message *m, bool *stays)
{
	*stays = true;
	if (m->due > MESSAGE_AT_ONCE && m->due != INT64_MAX &&
	    (m->state == MESSAGE_WAITING || timeouts_ms(g) == 0))
		m->due = MAX(m->due - step_back(g), MESSAGE_AT_ONCE);
	return ERR_OK;
}

/* Move the stored times with the clock, so that delays keep their length. */
static enum err
follow_clock(struct open_group *g)
{
	const enum err e = group_visit(g, move_back, UINT64_MAX);
	size_t i;

	for (i = 0; i < g->list.n; i++)
		g->list.slots[i].collect_by =
		    MAX(g->list.slots[i].collect_by - step_back(g), 0);
	g->rec.scan_at = 0;
	g->task->wakes = true;
	rate_advance(&g->rec.rate, g->now);
	return e;
}

bool
timeouts_are_due(const struct open_group *g)
{
	const struct group_record *s = &g->rec;

	if (step_back(g) > 0 ||
	    (s->in_flight > 0 && has_timed_out(g, s->expires)))
		return true;
	return s->expires <= g->now && (s->in_flight > 0 || s->has_consumers);
}

/* A group_visit_f, which also counts what each slot has. */
static enum err
expire(struct open_group *g, struct message *m, bool *stays)
{
	struct consumer_slot *slot = group_slot(g, m->assignee);

	*stays = true;
	if (m->state == MESSAGE_IN_FLIGHT) {
		if (slot != NULL)
			slot->in_flight++;
		if (has_timed_out(g, m->due))
			return retry_or_park(g, m, slice("", 0), stays);
		if (timeouts_ms(g) > 0)
			group_expire_at(g, m->due);
	} else if (slot != NULL) {
		slot->reserved++;
		if (slot->is_stalled)
			group_postpone(g, m, 0);
		else
			group_expire_at(g, slot->collect_by);
	}
	return ERR_OK;
}

/* The slots are recounted, since an older version keeps no counts. */
enum err
timeouts_run(struct open_group *g)
{
	uint64_t held;
	struct consumer_slot *s;
	size_t i;
	enum err e;

	if (!timeouts_are_due(g))
		return ERR_OK;
	if (step_back(g) > 0 && (e = follow_clock(g)) != ERR_OK)
		return e;
	held = group_count_held(g);
	for (i = 0; i < g->list.n; i++) {
		s = &g->list.slots[i];
		if (s->reserved > 0 && s->collect_by <= g->now)
			s->is_stalled = true;
		s->in_flight = s->reserved = 0;
	}
	g->rec.expires = INT64_MAX;
	g->is_changed = true;
	return group_visit(g, expire, held);
}

/* A group_visit_f. */
static enum err
free_own(struct open_group *g, struct message *m, bool *stays)
{
	*stays = true;
	if (m->assignee == g->slot->number)
		group_postpone(g, m, MESSAGE_AT_ONCE);
	return ERR_OK;
}

/* A group_visit_f. */
static enum err
retry_own(struct open_group *g, struct message *m, bool *stays)
{
	if (m->assignee == g->slot->number && m->state == MESSAGE_IN_FLIGHT)
		return retry_or_park(g, m, slice("", 0), stays);
	return free_own(g, m, stays);
}

enum err
timeouts_reclaim(
    struct open_group *g, struct consumer_slot *slot, bool is_attempt)
{
	g->slot = slot;
	return group_visit(
	    g, is_attempt ? retry_own : free_own, group_count_held(g));
}
