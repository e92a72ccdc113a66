/*
 * reposition - rewinding a group, or skipping ahead.
 *
 * Messages in flight or waiting are forgotten.  Parked messages stay, and so do
 * the consumers.
 */
#ifndef STORE_GROUPS_REPOSITION_H
#define STORE_GROUPS_REPOSITION_H

#include <stdint.h>

#include "lib/err.h"

struct open_group;
struct group_feed;

enum reposition_kind {
	REPOSITION_PLACE,
	REPOSITION_POSITION, /* in $all, whatever the group reads */
	REPOSITION_TIME,     /* in ticks since 1970 */
	REPOSITION_END,
	REPOSITION_CHECKPOINT /* an appended place; never forwarded */
};

/* The first event that is not before the value is delivered next. */
struct reposition {
	enum reposition_kind kind;
	int64_t value;
};

/* The place of that event, for a position or a time. */
enum err reposition_find(
    struct group_feed *, const struct reposition *, int64_t *place);

/* TASK_REPOSITION.  ERR_GROUP_SETTINGS: it is lost, or beyond the end. */
enum err reposition_run(struct open_group *);

/* Forget all messages, and continue from a place. */
enum err reposition_at(struct open_group *, int64_t place);

#endif
