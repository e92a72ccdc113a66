/*
 * store_copy - replacing a node's store by a copy of the master's.
 *
 * A copy is what a backup has: the segments, the tables, and the log that makes
 * one state of them.  cluster-agent/copy stages it in DATA/copy, beside the old
 * store.  When it is complete the agent restarts, puts it in place while nobody
 * is inside, and recovers it.  A crash at any moment leaves the old store or
 * the new one.  If the copy may lack a sound segment for events of the old
 * store, that one stays until the copy is recovered.  If it does, it is set
 * aside.
 *
 * The segments of an incomplete copy stay for the next attempt.  No purge
 * reaches them, so a node that no longer needs a copy must cancel it.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_STORE_COPY_H
#define CLUSTER_AGENT_MEMBERSHIP_STORE_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct copy_fetch;
struct env;

/*
 * Stage a complete copy.  Errors are logged.  ERR_DISK_FULL: nothing of the
 * copy is left; see make_room.h.  ERR_IO.
 */
enum err store_copy_fetch(const struct copy_fetch *);

/* The cluster that a node founds on the store that it has restored. */
struct founding {
	unsigned int voters_needed; /* see join_bootstrap() */
	uint64_t replaces;          /* see struct join */
};

struct adoption {
	bool keeps_old; /* it may have events of its own, so it is set aside */
	const struct founding *founding; /* or NULL */
};

/*
 * Stage the closed store in a subfolder of the data folder as a complete copy.
 * The subfolder is gone afterwards.  ERR_IO: logged.
 */
enum err store_copy_adopt(
    const char *dir, const char *subfolder, const struct adoption *);

/* Until store_copy_finish().  False: the copy came with none. */
bool store_copy_read_founding(const char *dir, struct founding *);

/*
 * Before the environment is opened: put a complete copy in place of the store,
 * or remove what is of no use of an incomplete one, also of an older version's.
 * With *is_copy all of the log has to be recovered, and then the other two
 * called.  Errors are logged: ERR_IO, and those of splice_apply().
 */
enum err store_copy_install(const char *dir, bool *is_copy);
enum err store_copy_splice(struct env *);
enum err store_copy_finish(const char *dir);

/* Remove a staged copy, if there is one.  ERR_IO: logged. */
enum err store_copy_cancel(const char *dir);

#endif
