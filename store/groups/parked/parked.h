/*
 * parked - messages that nobody could handle, in a stream of their own.
 *
 * $persistentsubscription-<stream>::<name>-parked has a link to each, with the
 * reason in its metadata.
 */
#ifndef STORE_GROUPS_PARKED_PARKED_H
#define STORE_GROUPS_PARKED_PARKED_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/name.h"

struct open_group;
struct message;
struct removed;
struct stream;
struct group_key;
struct txn;

/* Its name, in out. */
struct slice parked_stream(char out[STREAM_MAX_NAME], const struct group_key *);

/*
 * The other way round, but for k->stream_len, which is 0.  False: it is no such
 * name.
 */
bool parked_parse(struct slice stream, struct group_key *);

/* The same for the group's stream with another suffix, such as -checkpoint. */
bool parked_parse_sibling(
    struct slice stream, const char *suffix, struct group_key *);

/* Park a message.  If its event has gone, nothing is left of it. */
enum err parked_add(
    struct open_group *, const struct message *, struct slice reason);

/* A part of TASK_REPLAY. */
enum err parked_replay(struct open_group *);

/* TASK_DISCARD. */
enum err parked_discard(struct open_group *);

/* TASK_REPLAY_ONE, TASK_DISCARD_ONE. */
enum err parked_remove(struct open_group *);

/* Read which of a parked stream's messages have been removed: see removed.h. */
enum err parked_load_removed(
    struct txn *, const struct stream *, struct removed *);

#endif
