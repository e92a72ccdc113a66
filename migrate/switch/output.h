/*
 * output - whether a projection has written an event of an ordinary stream.
 *
 * Rill's projections stamp their output with $projection, their name, and
 * KurrentDB's with $v, "id:epoch:version:format".  But an application may pass
 * on the metadata of an event that it handles.  So Rill's projections also mark
 * the event's id, in a way that fits only its stream (projector/stamp.mjs).
 *
 * KurrentDB and Rill 0.5.0 make no such mark.  Their stamp counts only on the
 * peer or from before the switch, if there is or was a projection that it fits,
 * and the stream is not a client's.
 */
#ifndef MIGRATE_SWITCH_OUTPUT_H
#define MIGRATE_SWITCH_OUTPUT_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct ctl_http;
struct event;
struct json_t;
struct txn;

/* False: it is no output, whatever the functions below would find. */
bool output_is_stamped(const struct event *);

/* Whether it is the metadata by which a projection hides its earlier runs. */
bool output_is_reset(struct slice stream, const struct event *);

/*
 * For an event of this store, and for one of the peer, by what this store
 * knows.  Errors are those of any call on a table.
 */
enum err output_check_ours(
    struct txn *, struct slice stream, const struct event *, bool *is_output);
enum err output_check_theirs(
    struct txn *, struct slice stream, const struct event *, bool *is_output);

/*
 * For a peer whose projections have not been copied yet.  The object keeps its
 * answers.  False also if it gives none.
 */
bool output_ask_peer(
    struct ctl_http *, struct json_t *answers, const struct event *);

#endif
