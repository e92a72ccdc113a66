/*
 * moved_groups - consumer groups of another server, which go on here where
 * they stand there.  What was parked there stays there.
 */
#ifndef STORE_CTL_MIGRATE_MOVED_GROUPS_H
#define STORE_CTL_MIGRATE_MOVED_GROUPS_H

#include <stdint.h>

#include "store/base/err.h"

struct ctl_http;
struct ctl_readers;

/*
 * Make each group that is not here yet, and print where it goes on, or that it
 * is here.  *left goes up for each that could not be made.  The user has been
 * told why it failed, or why a group was left.
 */
enum err ctl_moved_groups_make(const struct ctl_readers *, uint64_t *left);

/* Only print how many there are, if any, and the server tells. */
void ctl_moved_groups_count(struct ctl_http *);

#endif
