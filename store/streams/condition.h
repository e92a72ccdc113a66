/*
 * condition - what makes an append fail: an event after a position that matches
 * a query.
 *
 * It sees the events that streams show, whoever asks, and those that the same
 * transaction has written.  To state it takes the rights of query_access.h.
 */
#ifndef STORE_STREAMS_CONDITION_H
#define STORE_STREAMS_CONDITION_H

#include <stddef.h>
#include <stdint.h>

#include "store/base/err.h"
#include "store/events/event.h"
#include "store/events/name.h"

/* Events that the writer passes over for one condition, while all others wait.
 */
#define CONDITION_MAX_COST 100000

struct identity;
struct query;
struct rows;

/* The newest event that matches.  Without a stream: the caller may not read it.
 */
struct condition_match {
	uint64_t position;
	int64_t number;
	struct guid id;
	size_t stream_len, type_len;
	char stream[STREAM_MAX_NAME], type[EVENT_MAX_TYPE];
};

struct condition {
	struct query *query; /* owned */
	int64_t after;       /* a position; -1: before all */

	/*
	 * ERR_OK: it holds.  ERR_WRONG_VERSION: see match.  ERR_DENIED.
	 * ERR_BEHIND: an index is not complete.  ERR_TOO_COMPLEX: it exceeds
	 * CONDITION_MAX_COST.
	 */
	enum err outcome;
	struct condition_match match;
};

/* It takes the query over. */
struct condition *condition_new(struct query *, int64_t after);
void condition_free(struct condition **);

/* Set its outcome.  Returns ERR_OK, or the error that fails the transaction. */
enum err condition_judge(
    struct condition *, struct rows *, const struct identity *who);

#endif
