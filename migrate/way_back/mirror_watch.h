/*
 * mirror_watch - the peer's $all, matched with this store by event id.
 *
 * It shows which events have arrived, whatever became of their answers; who
 * else writes there; and where to begin.  Failures are explained in the state.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_WATCH_H
#define MIGRATE_WAY_BACK_MIRROR_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "migrate/way_back/mirror_match.h"

/* The caller sets state; all else is zero at first. */
struct mirror_watch {
	struct mirror_state *state;
	struct peer_mark cursor;  /* the last event that was looked at */
	struct sighting previous; /* the last that was not the server's */
	struct buf arrived; /* sorted sightings, from the state's position on */
	bool is_at_end;
	char atom_cursor[EVENT_PAGE_CURSOR]; /* in place of cursor */
};

/*
 * Set the state's position and mark from the peer's newest event that this
 * store has, or else to the beginning.  The peer must have all of the
 * applications' events below "expected", unless it is new and has none; and
 * unless it is new, the state's anchor.
 *
 * ERR_CONFLICT: it lacks one, or has others; with force these go on.
 * ERR_INVALID: it is this node.
 */
struct mirror_start {
	uint64_t expected;
	bool is_new; /* the state has nothing about this peer */
	bool force, dry_run;
};
enum err mirror_watch_locate(
    struct mirror_watch *, const struct mirror_start *);

/* Go on from the state's mark.  ERR_NO_EVENT: that or the anchor is gone. */
enum err mirror_watch_resume(struct mirror_watch *);

/* Take nothing that the peer has by now for a foreign write. */
enum err mirror_watch_forgive(struct mirror_watch *);

/* Read a page more.  ERR_CONFLICT: a foreign write, or a rollback. */
enum err mirror_watch_look(struct mirror_watch *);

/* Whether an event from the state's position on needs no sending. */
bool mirror_watch_has_seen(
    const struct mirror_watch *, struct slice stream, uint64_t position);

/* All that was sent below a position has been looked at: advance the state. */
void mirror_watch_advance(struct mirror_watch *, uint64_t position);

void mirror_watch_fini(struct mirror_watch *);

#endif
