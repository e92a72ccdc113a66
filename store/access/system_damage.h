/*
 * system_damage - what happens when an event that the server acts on is
 * damaged.
 *
 * Nothing stands in for it: an older version or a default might open what it
 * had closed, and a refusal would have readers skip events for good.  So all
 * that depends on it fails with ERR_CORRUPT, until its segment is mended or an
 * administrator replaces it.  The rights of $admins depend on no such event.
 */
#ifndef STORE_ACCESS_SYSTEM_DAMAGE_H
#define STORE_ACCESS_SYSTEM_DAMAGE_H

#include "lib/err.h"
#include "lib/slice.h"

/*
 * Pass on the outcome of reading such an event.  After ERR_CORRUPT or ERR_IO,
 * log the command that replaces it, and return ERR_CORRUPT.
 */
enum err system_damage_check(struct slice stream, enum err);

#endif
