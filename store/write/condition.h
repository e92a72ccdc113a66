/*
 * condition - what makes an append fail: an event after a position that matches
 * a query.
 *
 * It sees the events that streams show, whoever asks, and those that the same
 * transaction has written.  To state it takes the rights of
 * store/access/queries.h.
 *
 * Other appends wait while it is checked, so a long search is spread over
 * several transactions.  It holds only in one that has searched up to its own
 * end.
 */
#ifndef STORE_WRITE_CONDITION_H
#define STORE_WRITE_CONDITION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/events/event_record.h"
#include "store/events/name.h"

/* Costs are in events read, or work that takes as long. */
#define CONDITION_FIRST_COST 64     /* in its first transaction */
#define CONDITION_STEP_COST  1000   /* in each later one */
#define CONDITION_MAX_COST   100000 /* in all together */

struct identity;
struct query;
struct rows;

/*
 * The newest match.  It has no stream if the caller may not read it, or if it
 * is only in the bucket.
 */
struct condition_match {
	uint64_t position;
	int64_t number;
	struct guid id;
	size_t stream_len, type_len;
	char stream[STREAM_MAX_NAME], type[EVENT_MAX_TYPE];
};

/*
 * A pass searches down from the end of $all to where the one before it began.
 */
struct condition_progress {
	int64_t cleared; /* nothing matches up to this position */
	int64_t top;     /* where the current pass began */
	int64_t next;    /* where it continues; not above cleared: it is over */
	size_t cost;
};

struct condition {
	struct query *query; /* owned */
	int64_t after;       /* a position; -1: before all */

	/*
	 * ERR_OK: it holds.  ERR_WRONG_VERSION: see match.  ERR_DENIED.
	 * ERR_BEHIND: an index is not complete.  ERR_TOO_COMPLEX: it exceeds
	 * CONDITION_MAX_COST.  ERR_INVALID: after lies beyond the end of $all.
	 * ERR_BUSY: it needs another transaction, see condition_resume().
	 */
	enum err outcome;
	struct condition_match match;

	/* Private.  A transaction that runs again starts from saved again. */
	bool is_resumed;
	struct condition_progress saved, reached;
};

/* It takes the query over. */
struct condition *condition_new(struct query *, int64_t after);
void condition_free(struct condition **);

/*
 * Set its outcome.  If the append is refused anyway, it only looks briefly for
 * an event that the caller may read.  Returns ERR_OK, or the error that fails
 * the transaction.
 */
enum err condition_check(struct condition *, struct rows *,
    const struct identity *who, bool is_refused);

/* Keep the progress of a transaction that has committed, for the next one. */
void condition_resume(struct condition *);

#endif
