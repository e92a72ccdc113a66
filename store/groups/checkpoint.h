/*
 * checkpoint - a group's progress as events, for programs that follow it.
 *
 * They are in $persistentsubscription-<stream>::<name>-checkpoint, as often as
 * the group's settings say.  Rill never reads them back, but one that a client
 * appends moves the group.
 */
#ifndef STORE_GROUPS_CHECKPOINT_H
#define STORE_GROUPS_CHECKPOINT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "store/events/name.h"

struct append;
struct append_batch;
struct open_group;
struct group_key;

/* Its name, in out.  Empty: that would be too long, so the group has none. */
struct slice checkpoint_stream(
    char out[STREAM_MAX_NAME], const struct group_key *);

/* A place as KurrentDB's clients know it: "7", or in $all "C:8/P:8". */
#define CHECKPOINT_TEXT_SIZE (2 * BUF_INT_SIZE + 6)
char *checkpoint_print(
    char out[CHECKPOINT_TEXT_SIZE], struct slice stream, int64_t place);

/* The number in that text, for a place in $all; 0 for -1. */
uint64_t checkpoint_position(int64_t place);

/* The first place that is not done.  Needs no feed. */
enum err checkpoint_find(struct open_group *, int64_t *place);

/* Whether enough time has passed for one.  Needs no feed. */
enum err checkpoint_is_due(struct open_group *, bool *is_due);

/* How many more messages may be done before one is due at once. */
int64_t checkpoint_remaining(const struct open_group *);

/* Write the stream's metadata, unless it has some. */
enum err checkpoint_prepare(struct open_group *);

/* Write one, if the group has moved on since the last. */
enum err checkpoint_write(struct open_group *);

/* Delete those that were written. */
enum err checkpoint_delete(struct open_group *);

/*
 * Move a group by a client's append to its checkpoint stream, which is yet to
 * be written: see store/write/appended_checkpoint.h.  If that cannot be done,
 * its outcome becomes ERR_INVALID, ERR_BEHIND, or ERR_DENIED for who may not
 * manage the group.  A dry run only finds that out.  Returns as append_apply()
 * does.
 */
enum err checkpoint_obey(
    struct append *, struct append_batch *, bool is_dry_run);

#endif
