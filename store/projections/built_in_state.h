/*
 * built_in_state - whether a built-in projection has been disabled.
 *
 * Only its status depends on that: an index is written with each event, so
 * that it never has anything to catch up on.
 *
 * $projected-<name>: the data of the newest event is one of the words of
 * built_in_state.c.  Without the stream the projection is enabled.
 */
#ifndef STORE_PROJECTIONS_BUILT_IN_STATE_H
#define STORE_PROJECTIONS_BUILT_IN_STATE_H

#include "lib/err.h"
#include "lib/slice.h"

struct store;

enum built_in_state { BUILT_IN_ENABLED, BUILT_IN_DISABLED, BUILT_IN_ABORTED };

/* Returns what transaction_read() returns, or ERR_NO_MEMORY. */
enum err built_in_read_state(
    struct store *, struct slice name, enum built_in_state *);

/*
 * Writes nothing if that is its state already.  Returns as the function above,
 * or as submit_change().
 */
enum err built_in_set_state(
    struct store *, struct slice name, enum built_in_state);

#endif
