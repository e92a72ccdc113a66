/*
 * suspects - check the streams that are due, several at a time, and tell
 * differences from lag.
 *
 * While the logs grow, a difference counts once it is seen again after the copy
 * has passed the point at which it was first seen.
 */
#ifndef MIGRATE_COMPARISON_SUSPECTS_H
#define MIGRATE_COMPARISON_SUSPECTS_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/comparison/scope.h"

#define SUSPECTS_CONNECTIONS 4

/* All zero at first, but for the scope. */
struct suspects {
	struct scope *scope;
	bool is_final; /* nothing lags, and no stream is checked twice */

	/*
	 * How far the copy has come.  For a mirror that is a position here;
	 * else it is how often the copy has been seen at the peer's end.
	 */
	uint64_t reached;

	struct ctl_http *http[SUSPECTS_CONNECTIONS];
};
void suspects_fini(struct suspects *);

/* From now on is_final holds, and all are due. */
void suspects_make_final(struct suspects *);

/*
 * Check some.  ERR_NO_EVENT: none is due.  Else as stream_check_run(), and a
 * failure is reported.
 */
enum err suspects_check(struct suspects *);

#endif
