/*
 * continuity - whether a server still has the history that was copied from it.
 *
 * A disk that is rolled back, a restored backup, a failover that truncates, or
 * another server at the address all give old positions to new events.  So the
 * anchor is looked up after each page has been fetched, and before it is
 * written.  If it is gone it may have been scavenged; then the source must
 * account for the newest copied event, and its own newest one below the cursor
 * must be here.
 *
 * For a folder or a dry run nothing is checked.  ERR_INVALID with the
 * migration's divergence: the history has changed.  Else the functions fail as
 * lookup.h and transaction_read() say.  All failures are reported.
 */
#ifndef MIGRATE_HISTORY_CONTINUITY_H
#define MIGRATE_HISTORY_CONTINUITY_H

#include "lib/err.h"

struct event_page;
struct migration;
struct removals;

/*
 * Before the preflight: load the anchor, and check it.  If this is the server
 * of a folder that was copied before, the checkpoint becomes that folder's.
 */
enum err continuity_resume(struct migration *);

/* After the plan: check a move that goes on under another name. */
enum err continuity_check_earlier(struct migration *);

/* Before a page is written: check, and move the anchor to its end. */
enum err continuity_accept(struct migration *, const struct event_page *);

/*
 * Check, and then apply removals and count them.  So nothing goes here because
 * the source has just lost it.  Also fails as removals_apply().
 */
enum err continuity_commit(struct migration *, struct removals *);

/* Pass on an outcome of migrate_source_next(): ERR_PAST_END is a divergence. */
enum err continuity_explain(struct migration *, enum err);

#endif
