/*
 * in_doubt - the events of Raft entries that may have been acknowledged.
 *
 * After a power failure, a member cannot tell whether its last entries were
 * committed (cluster-agent/raft/log_witness.h).  Raft overwrites only those
 * that were not, unless another member's disk has gone back in time.  This log
 * may then have their last copy.
 *
 * So their events are saved before Raft starts, as an export in DATA/raft whose
 * name says which entry was the last.  It goes once the tables have that entry,
 * or all of those events.  If the cluster goes on without them, it is set
 * aside.
 *
 * Errors are ERR_IO, which is logged, ERR_NO_MEMORY, and those named below.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_IN_DOUBT_H
#define CLUSTER_AGENT_MEMBERSHIP_IN_DOUBT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct cluster_row;
struct env;
struct raft_log;

/*
 * Save the events that are in doubt, if any, of a log that was just recovered,
 * and that continues the tables with this row.  Fails as raft_log_read().
 */
enum err in_doubt_save(
    const char *dir, struct raft_log *, const struct cluster_row *);

struct in_doubt {
	const char *dir;
	struct env *env;
	uint64_t cluster; /* the id of the tables' cluster, or 0 */
	bool is_current; /* they have caught up, so what they lack is missing */
	bool has_more;   /* out: some events are still in doubt */
};

/* Remove or set aside what is decided.  Fails as a read of the tables. */
enum err in_doubt_settle(struct in_doubt *);

#endif
