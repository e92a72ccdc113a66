/*
 * backlog - how many messages a group has never delivered.
 *
 * The distance between two places does not tell.  After a migration, positions
 * are the source's byte offsets, and an index has numbers without entries.
 */
#ifndef STORE_GROUPS_BACKLOG_H
#define STORE_GROUPS_BACKLOG_H

#include <stdint.h>

#include "lib/err.h"

struct group_feed;

/*
 * Count them from a place on, with bounded work.  In $all and in an index, a
 * long backlog is estimated.  It is never 0 if there may be a message.
 */
enum err backlog_count(struct group_feed *, int64_t next, uint64_t *n);

#endif
