/*
 * group_sweep - the work on consumer groups that no client asks for.
 *
 * Each node evicts its own consumers whose workers have died, or could not
 * reach the master when they left.  The master also evicts those of lost nodes,
 * applies timeouts, and writes the checkpoints that are due.
 */
#ifndef STORE_PROCESS_GROUP_SWEEP_H
#define STORE_PROCESS_GROUP_SWEEP_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct store;

struct group_sweep {
	struct store *store;
	const char *dir;
	struct slice prefix; /* of the groups' stream::name; empty: all */
	/* Asked on the master, about another node.  NULL: none is lost. */
	bool (*is_lost)(void *arg, uint64_t node);
	void *arg;
};

/*
 * It writes only if there is work.  ERR_IO, ERR_NO_MEMORY, and the errors of
 * transaction_read() and submit_change(); then the rest is left for the next
 * time.
 */
enum err group_sweep_run(const struct group_sweep *);

#endif
