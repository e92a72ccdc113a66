/*
 * rewind - ending a restored store at a position, and jumping over the rest.
 *
 * A restore usually replays commits up to its moment, and only the jump is
 * left.  But after a purge or a gap it has to start from a later snapshot, and
 * then the events after the moment are taken back, the newest first.
 *
 * What was scavenged in between does not return.  If that leaves nothing to
 * fall back on, a stream's metadata or tombstone is *carried* over the jump,
 * since the stream would otherwise be open.  A projection starts over instead.
 *
 * Nobody else may use the store.  Errors are those of txn_run_once().
 */
#ifndef STORE_MAINTENANCE_REWIND_REWIND_H
#define STORE_MAINTENANCE_REWIND_REWIND_H

#include <stdint.h>

#include "store/bdb/txn.h"

struct rewinding {
	uint64_t end; /* the first position that is lost */
	/* No reader has seen this one.  Appends go on BACKUP_JUMP beyond it. */
	uint64_t lost_end;
	bool has_later_events; /* when it was first called */
	uint64_t projections;  /* out: how many start over */
};

/* After an interruption, call it again with the same positions. */
enum err rewind_run(struct env *, struct rewinding *);

#endif
