/*
 * disclosure - whether somebody may create a group that selects by values.
 *
 * A group takes its messages as the server, for consumers with any rights.  So
 * its backlog, its checkpoint and the messages that wait all tell whether
 * closed events match, and $ops sees those.  Choosing a value to match
 * therefore takes the right to the index of that value.  Selecting by stream or
 * type takes none, as in KurrentDB.
 */
#ifndef STORE_GROUPS_DISCLOSURE_H
#define STORE_GROUPS_DISCLOSURE_H

#include "lib/err.h"

struct group_feed;

/*
 * For the open feed of a new group, whose who creates it.  ERR_DENIED: they may
 * not.  Else as access_lookup() and user_indexes_get().
 */
enum err disclosure_check(const struct group_feed *);

#endif
