/*
 * over - rillctl switch over: from following a server to taking its writes.
 *
 * All that takes long is done while the old server is still written.  Then its
 * writers stop, the rest is copied and compared, and one transaction opens this
 * store.  Until then Rill writes no event of its own, so after a failure or a
 * kill the node goes on following, and positions stay the old server's.
 * Projections and connectors start afterwards; a repeat completes that.
 */
#ifndef MIGRATE_SWITCH_OVER_H
#define MIGRATE_SWITCH_OVER_H

#include "lib/err.h"

struct switch_session;
struct txn;

/*
 * Returns an exit status.  EX_TEMPFAIL: it was interrupted, or the old server
 * was not quiet in time.  EX_DATAERR: something differs or cannot be copied;
 * with --force the store is open all the same.
 */
int switch_over(struct switch_session *);

/*
 * After turning back, the command must not take itself for a repeat.  Fails as
 * tbl_switchover_put_document().
 */
enum err switch_over_forget(struct txn *);

#endif
