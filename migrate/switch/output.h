/*
 * output - whether a projection has written an event of an ordinary stream.
 *
 * Rill's projections stamp their output with $projection, their name, and
 * KurrentDB's with $v, "id:epoch:version:format".  But an application may pass
 * on the metadata of an event that it handles.  So a stamp counts only if there
 * is or was a projection that it fits, and the stream is not a client's.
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
