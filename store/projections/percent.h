/*
 * percent - how much of its input a projection has handled, at this moment.
 *
 * Its progress (progress.h) says what it has handled, and where it stands.
 * What is left is looked up in its sources, so the figure also falls while the
 * projection writes nothing: when it is stopped, faulted or busy.
 */
#ifndef STORE_PROJECTIONS_PERCENT_H
#define STORE_PROJECTIONS_PERCENT_H

#include "lib/err.h"

struct identity;
struct json_t;
struct projection;
struct store;

#define PERCENT_UNKNOWN    (-1.0)
#define PERCENT_NOT_AT_END 99.9 /* the most while anything is left */

struct percent_query {
	const struct projection *projection;
	const struct json_t *progress; /* may be NULL */
	const struct identity *reader; /* what is closed to it does not count */
};

/*
 * From 0 to 100 in tenths, and 100 only if nothing is left; PERCENT_UNKNOWN if
 * it has not begun.  Returns what transaction_read() does, or ERR_NO_MEMORY.
 */
enum err percent_find(
    struct store *, const struct percent_query *, double *percent);

#endif
