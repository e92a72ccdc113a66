#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "store/maintenance/rewind/crossing.h"

/* Writers read the clock before they queue, so times are slightly unordered. */
#define JITTER_TICKS ((int64_t)CLOCK_TICKS_PER_S)

#define MOST_NAMED 4

/* Nobody has seen the clock beyond either end, so it may have jumped there. */
static bool
may_be_jump(const struct crossing *c, int64_t step_back)
{
	return c->before.time == 0 || c->after.time == 0 ||
	       (step_back > CROSSING_DRIFT_TICKS &&
		   c->after.time - c->before.time >= step_back);
}

static void
add_crossing(struct crossing_search *s, struct time_point after)
{
	struct crossing c = {.before = s->last, .after = after};

	c.may_be_false = s->step_back > CROSSING_DRIFT_TICKS &&
			 may_be_jump(&c, s->step_back);
	c.is_false = s->step_back > 0 && s->step_back < JITTER_TICKS;
	if (s->n++ < CROSSINGS_MAX)
		s->found[s->n - 1] = c;
}

static void
note_step_back(struct crossing_search *s, int64_t to)
{
	struct crossing *c = &s->found[MIN(s->n, CROSSINGS_MAX) - 1];

	s->step_back = s->last.time - to;
	if (!may_be_jump(c, s->step_back))
		return;
	c->may_be_false = true;
	c->is_false |= clock_is_ahead(s->last.time);
}

void
crossing_add(struct crossing_search *s, struct time_point p)
{
	const bool was_past = s->last.time > s->time;

	if (s->last.time != 0)
		s->longest_step = MAX(s->longest_step, p.time - s->last.time);
	if (!was_past && p.time > s->time)
		add_crossing(s, p);
	else if (was_past && p.time <= s->time)
		note_step_back(s, p.time);
	s->last = p;
}

/* Keep the likeliest, and of those with the same events the first. */
static size_t
keep_likeliest(struct crossing *all, size_t n)
{
	int best = 2, doubt;
	size_t i, kept = 0;

	for (i = 0; i < n; i++) {
		doubt = all[i].is_false ? 2 : all[i].may_be_false;
		if (doubt < best)
			kept = 0;
		best = MIN(best, doubt);
		if (doubt == best &&
		    (kept == 0 || all[kept - 1].before.position !=
				      all[i].before.position))
			all[kept++] = all[i];
	}
	return kept;
}

static void
explain_ambiguity(const struct crossing *all, size_t n, char *why)
{
	int at = snprintf(why, CROSSING_WHY_SIZE,
	    "That time is ambiguous, since the clock was set back. It was");
	size_t i;

	for (i = 0; i < MIN(n, MOST_NAMED); i++)
		at +=
		    all[i].before.position == 0
			? snprintf(why + at, CROSSING_WHY_SIZE - (size_t)at,
			      " before the first event,")
			: snprintf(why + at, CROSSING_WHY_SIZE - (size_t)at,
			      "%s after position %" PRIu64 ",",
			      i > 0 ? " and" : "", all[i].before.position - 1);
	snprintf(why + at, CROSSING_WHY_SIZE - (size_t)at,
	    "%s so give --until a position.",
	    n > MOST_NAMED ? " and later," : "");
}

const struct crossing *
crossing_choose(struct crossing_search *s, char why[CROSSING_WHY_SIZE])
{
	size_t kept;

	if (s->last.time <= s->time)
		add_crossing(s, (struct time_point){0});
	assert(s->n > 0);
	kept = s->n > CROSSINGS_MAX ? CROSSINGS_MAX
				    : keep_likeliest(s->found, s->n);
	if (kept == 1)
		return s->found;
	explain_ambiguity(s->found, kept, why);
	return NULL;
}
