/*
 * revealed - copied events that new metadata would show again.
 *
 * While they were hidden, either side may have scavenged them, and no event
 * says so.  So before a page lifts a $tb, $maxCount or $maxAge, or a Rill's
 * retention of a category, the two sides are aligned: see survivors.h.  The
 * same goes for a stream whose metadata has skipped a number, since a scavenge
 * removes old metadata too.
 */
#ifndef MIGRATE_HISTORY_REVEALED_H
#define MIGRATE_HISTORY_REVEALED_H

#include "lib/err.h"

struct event_page;
struct migration;

/*
 * Call it for a server's page once that is filtered and has its data, before
 * any of it is written.  Fails as survivors_align() and batches_write().
 */
enum err revealed_prepare(struct migration *, const struct event_page *);

#endif
