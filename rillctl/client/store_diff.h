/*
 * store_diff - the events of a stopped store that the running node lacks.
 *
 * Each event is read once.  Memory does not grow with the size of either store.
 */
#ifndef RILLCTL_CLIENT_STORE_DIFF_H
#define RILLCTL_CLIENT_STORE_DIFF_H

#include <stdint.h>
#include <stdio.h>

#include "store/maintenance/export/comparison.h"

#define CTL_DIFF_MAX_STREAMS 10000

struct conf;
struct json_t; /* jansson's */

struct ctl_store_diff {
	const struct conf *conf; /* of the node */
	const char *dir;         /* the stopped store */
	FILE *export; /* gets the missing events, unless NULL; see ferror(3) */

	/* Results; all zero at first. */
	uint64_t counts[PRESENCES];
	/*
	 * An array, which the caller releases: "stream", "events",
	 * "firstNumber", "lastNumber", "firstCreated" and "lastCreated" of the
	 * missing events.
	 */
	struct json_t *streams;
	uint64_t unlisted; /* missing events beyond CTL_DIFF_MAX_STREAMS */
};

/* Returns an exit status, and reports errors on standard error. */
int ctl_store_diff_run(struct ctl_store_diff *);

#endif
