/*
 * make_room - giving up a member's store, so that a copy of the master's fits.
 *
 * A copy is staged beside the old store (store_copy.h).  If the disk has room
 * for only one of them, the old one goes first, and the node joins as a new
 * member.  That takes proof that nothing is lost: the master's store has grown
 * out of this one (ancestry.h), the master has just read all of it and found it
 * sound, and a majority of the voters is up to date without this node.  The old
 * segments stay for the copy to reuse, unless it needs their room too.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_MAKE_ROOM_H
#define CLUSTER_AGENT_MEMBERSHIP_MAKE_ROOM_H

#include <stdbool.h>

#include "lib/err.h"

struct channel;
struct env;

struct room_request {
	struct env *env;
	struct channel *master; /* which has proved its ancestry */
	/* Its own store is too large: only a clearly smaller one would help. */
	bool needs_smaller;
	/* Asked several times a second.  False: give up. */
	bool (*proceed)(void *arg);
	/* Whether the others have that majority now. */
	bool (*is_dispensable)(void *arg);
	void *arg;
};

/*
 * Ask for that proof, and for the next make_room_finish() to give the store up.
 * True: the caller has to restart the agent at once.  False: the store stays,
 * and the log says why.
 */
bool make_room_request(const struct room_request *);

/*
 * Do what was requested or interrupted, if anything; an old request is dropped.
 * Call it at each start, before store_copy_install(), while nobody has the
 * environment open.  ERR_IO: logged.
 */
enum err make_room_finish(const char *dir);

#endif
