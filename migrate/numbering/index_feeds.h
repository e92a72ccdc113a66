/*
 * index_feeds - the index numbers of a Rill before 0.4, from its HTTP feeds.
 *
 * A feed shows its last number and the entries whose events can be read.  The
 * names come from the copied events and streams, so a type or correlation id
 * that has no event left is not found.
 */
#ifndef MIGRATE_NUMBERING_INDEX_FEEDS_H
#define MIGRATE_NUMBERING_INDEX_FEEDS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct selection;
struct migrate_context;
struct index_link;

/* Where a source's index entries go. */
struct index_sink {
	const struct migrate_context *context;
	const struct selection *selection;
	int64_t timeout_ms; /* see ctl_http_retry() */
	uint64_t end;       /* of the events that have been copied */
	bool wants_all;     /* also entries that counting gets right */
	enum err (*on_link)(void *arg, const struct index_link *);
	void *arg;
};

/* Pass one on; as a gap if its stream is not selected. */
enum err index_feeds_pass(const struct index_sink *, struct index_link);

/* Report a failed read of this store; returns e. */
enum err index_feeds_report(enum err e);

/*
 * Pass on the entries of all indexes, below the end.  Returns the error of
 * on_link(), ctl_http_call() or transaction_read(); failures are reported.
 */
enum err index_feeds_read(struct index_sink *);

#endif
