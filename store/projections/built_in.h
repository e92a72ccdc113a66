/*
 * built_in - the queries and states of the built-in projections.
 *
 * The queries are the settings of the indexes: see store/index/settings.h.
 */
#ifndef STORE_PROJECTIONS_BUILT_IN_H
#define STORE_PROJECTIONS_BUILT_IN_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/index_rule.h"

struct buf;
struct store;

/* Put the query into a buf.  Returns what transaction_read() does. */
enum err built_in_query(struct store *, enum index_kind, struct buf *);

struct built_in_change {
	enum index_kind kind;
	struct slice query;

	const char *why; /* out, with ERR_INVALID: a sentence for the user */
	bool is_changed; /* out: the indexes follow another rule now */
};

/*
 * Set a query.  One that gives the same rule as before changes nothing.
 * ERR_INVALID, or what own_event_write() returns.
 */
enum err built_in_set_query(struct store *, struct built_in_change *);

/* An event that has one of these members was copied from another server. */
#define BUILT_IN_COPIED  "copied"
#define BUILT_IN_FOREIGN "handlerType"

/*
 * Check a query of another server, without setting it.  ERR_TAKEN: it yields to
 * one that was set here.  ERR_INVALID, or what transaction_read() returns.
 */
enum err built_in_check_copy(struct store *, struct built_in_change *);

/*
 * Wait until the indexes of a kind are complete, and get their rule.
 * ERR_BEHIND: they are not after so many milliseconds.  Else as
 * transaction_read().
 */
enum err built_in_await(
    struct store *, enum index_kind, int64_t ms, struct index_rule *);

/*
 * Only a projection's status depends on its state: an index is written with
 * each event, so it never has to catch up.  The data of the newest event in
 * $projected-<name> names the state; without the stream it is enabled.
 */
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
