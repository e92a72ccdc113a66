/*
 * history - how the node did in the last day, every 10 seconds.
 *
 * The agent writes, anybody reads.  The file `history.1` of the data folder has
 * a slot for each 10 seconds of a day, which those of the next day take over:
 * it never grows, and after a crash it is as good as before.  Like tally's,
 * there is nothing in it but numbers.
 */
#ifndef STORE_PROCESS_STATS_HISTORY_H
#define STORE_PROCESS_STATS_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

#define HISTORY_STEP_S 10
#define HISTORY_MAX_S  86400

struct history_sample {
	int64_t at_s; /* since 1970 */

	/* Since the data folder was made, as tally.h has them. */
	uint64_t requests, failures; /* of these, answered with 5xx */
	uint64_t appends, events;
	uint64_t timed_reads, read_us;
	uint64_t timed_appends, append_us;

	/* At that moment. */
	uint64_t table_bytes, log_bytes, disk_free_bytes;
	uint64_t behind; /* events that the master has and this node lacks */
};

/* The file of a data folder, the caller's to close.  -1: errno says why. */
int history_open(const char *dir);

/* ERR_IO: errno says why; the rest of the history is as it was. */
enum err history_add(int fd, const struct history_sample *);

/*
 * Read samples from a time on, the oldest first, one for each step_s, which is
 * a multiple of HISTORY_STEP_S.  Steps without one are left out.  Returns how
 * many there are, at most max.
 */
struct history_span {
	int64_t from_s, to_s, step_s;
};
size_t history_read(int fd, const struct history_span *,
    struct history_sample *out, size_t max);

#endif
