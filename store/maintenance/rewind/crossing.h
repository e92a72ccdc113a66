/*
 * crossing - where a history passes a time, although its clock has jumped.
 *
 * A clock that was once ahead or behind passes a time more than once.  It has
 * then stepped back in between, and the false crossing is the jump that made it
 * wrong, or right again.  That jump is at least as long as the step back.  So
 * if just one crossing is shorter, it is the true one.  Otherwise the time is
 * ambiguous.
 */
#ifndef STORE_MAINTENANCE_REWIND_CROSSING_H
#define STORE_MAINTENANCE_REWIND_CROSSING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/clock.h"

#define CROSSINGS_MAX     32
#define CROSSING_WHY_SIZE 400

/* A shorter step back is taken for drift, which needs no jump. */
#define CROSSING_DRIFT_TICKS ((int64_t)60 * CLOCK_TICKS_PER_S)

/* A commit, or an event. */
struct time_point {
	int64_t time;             /* ticks */
	uint64_t position;        /* of the next event */
	uint64_t sequence, batch; /* only passed through */
};

struct crossing {
	/* Each is all zero where the history begins or ends. */
	struct time_point before, after;
	bool may_be_false, is_false;
};

/* Set the time, and the rest to zero. */
struct crossing_search {
	int64_t time;
	struct time_point last;
	int64_t longest_step; /* forward, between any two points */
	int64_t step_back;    /* the last one that went back over the time */
	struct crossing found[CROSSINGS_MAX];
	size_t n; /* may exceed the array */
};

/* Add the next point.  Those that are not next to a crossing may be left out.
 */
void crossing_add(struct crossing_search *, struct time_point);

/*
 * Call it once, after at least one point.  NULL: the time is ambiguous, and why
 * is a sentence that names the positions.
 */
const struct crossing *crossing_choose(
    struct crossing_search *, char why[CROSSING_WHY_SIZE]);

#endif
