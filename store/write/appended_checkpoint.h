/*
 * appended_checkpoint - an event by which a client sets a group's progress.
 *
 * KurrentDB reads a group's progress from the last event of
 * $persistentsubscription-<stream>::<name>-checkpoint.  Here a client's append
 * to that stream moves the group at once, or is refused: see
 * store/groups/checkpoint.h.  What the server writes there, as in an import, a
 * move or a restore, is only an event.
 */
#ifndef STORE_WRITE_APPENDED_CHECKPOINT_H
#define STORE_WRITE_APPENDED_CHECKPOINT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

struct append;

/* Why one is ERR_INVALID, in its first.  Other nodes know the numbers. */
enum checkpoint_fault {
	CHECKPOINT_NO_GROUP,
	CHECKPOINT_MALFORMED,
	CHECKPOINT_OUT_OF_RANGE
};

/*
 * The <stream>::<name> of the group whose checkpoint a client appends, borrowed
 * from the append.  Empty: it is another kind of append.
 */
struct slice appended_checkpoint_group(const struct append *);

/*
 * The place after the checkpoint in its last event, for a group of this stream.
 * False: that event is no checkpoint.
 */
bool appended_checkpoint_place(
    const struct append *, struct slice stream, int64_t *place);

/* Sentences on what is wrong with one that is ERR_INVALID. */
const char *appended_checkpoint_explain(const struct append *);

#endif
