/*
 * filter_skip - how far a group with a filter may pass over what that leaves
 * out.
 *
 * It may leave out a million events in a row, which nobody else should wait
 * for.  So they are scanned outside of the writer's transaction, and the
 * consumer's next TASK_FETCH says what was found.  That stays true: events are
 * not changed, and a group's filter is not either.
 */
#ifndef STORE_GROUPS_DELIVERY_FILTER_SKIP_H
#define STORE_GROUPS_DELIVERY_FILTER_SKIP_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct txn;

struct filter_skip {
	struct slice stream, name; /* of the group */

	int64_t from, to; /* out: the filter takes none that stands there */
	bool is_done;     /* out: to is where one stands that it takes, or the
			     end */
};

/*
 * A transaction_f, with a struct filter_skip: continues from the last time, for
 * some ten milliseconds.  ERR_NO_EVENT: there is no such group.
 * ERR_TOO_COMPLEX: see pattern.h.
 */
enum err filter_skip_run(struct txn *, void *arg);

#endif
