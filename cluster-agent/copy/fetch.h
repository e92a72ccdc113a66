/*
 * fetch - getting the files of the master's store that this node lacks.
 *
 * The master lists its segments.  Each is taken from this node's disk if it can
 * be (segment_pool.h), else from a replica, else from the master.  Nobody keeps
 * anything for the copy meanwhile, however long it takes.  Then the master
 * sends its tables and their log, and holds its files until the node also has
 * the few segments that were written since.
 *
 * A store of layout 2 has no segments.  It comes whole in reply to the first
 * request, and is converted once it is in place.
 */
#ifndef CLUSTER_AGENT_COPY_FETCH_H
#define CLUSTER_AGENT_COPY_FETCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct channel;

struct copy_fetch {
	const char *dir;  /* the data folder */
	uint64_t own_end; /* the next position of its store; 0: it is empty */
	/* Of peer_request_dial().  To close it ends the master's hold. */
	struct channel *master;
	size_t nreplicas;
	/* Open such a channel to one of them.  False: it cannot be reached. */
	bool (*dial)(void *arg, size_t replica, struct channel *);
	/* Asked several times a second.  False: give up. */
	bool (*proceed)(void *arg);
	void *arg;
};

/* Whether a copy has sound files for the events of the node's own store. */
enum copy_coverage {
	COPY_COVERS,
	COPY_LACKS,
	/*
	 * Some are beyond the master's last segment, and should be in its
	 * tables. But a master of 0.5 does not list a segment that it has lost.
	 */
	COPY_MAY_LACK
};

/*
 * Fill DATA/copy, which has no tables and no log yet.  The files are then on
 * the disk, but their names may not be.  Returns 0 or an errno; both are
 * logged.
 */
int copy_fetch_run(const struct copy_fetch *, enum copy_coverage *);

#endif
