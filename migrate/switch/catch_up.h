/*
 * catch_up - the follower's work, done by a command that has its lock: copying
 * up to the old server's end, and comparing.
 *
 * Functions report their failures, but not an interrupt, which is
 * ERR_UNAVAILABLE.
 */
#ifndef MIGRATE_SWITCH_CATCH_UP_H
#define MIGRATE_SWITCH_CATCH_UP_H

#include <stdint.h>

#include "lib/err.h"
#include "migrate/context.h"
#include "migrate/selection.h"

struct comparison;
struct switch_session;

struct catch_up {
	struct switch_session *session;
	struct selection selection;
	struct migrate_context context; /* complete after the first copy */
	struct comparison *comparison;  /* NULL until then */

	char cursor[EVENT_PAGE_CURSOR]; /* all before it is here */
	uint64_t written, refused;      /* events */
};

/* Connect to the session's peer.  As handshake_open().  Close it either way. */
enum err catch_up_open(struct catch_up *, struct switch_session *);
void catch_up_close(struct catch_up *);

/*
 * Copy what the server has now.  Refused events are counted, and no error.
 * ERR_INVALID: one is too large, or the two can never agree.  Else as
 * migration_copy().
 */
enum err catch_up_copy(struct catch_up *);

/*
 * Copy and compare in turns, until both have only a moment's work left,
 * however large the store is.  As above, and as comparison_step().
 */
enum err catch_up_closely(struct catch_up *);

#endif
