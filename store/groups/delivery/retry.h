/*
 * retry - what becomes of a message that was nacked, or has timed out.
 */
#ifndef STORE_GROUPS_DELIVERY_RETRY_H
#define STORE_GROUPS_DELIVERY_RETRY_H

#include "store/groups/group.h"

/*
 * It waits for the group's back-off, or is parked if it has no retry left;
 * *stays says which.  cause is what the consumer said of this try, or empty.
 * The caller writes its block.  Errors as parked_add().
 */
enum err retry_or_park(
    struct open_group *, struct message *, struct slice cause, bool *stays);

#endif
