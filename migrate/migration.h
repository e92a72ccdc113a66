/*
 * migration - one run of rillctl migrate, and its steps.
 *
 * Each step reports its failures.
 */
#ifndef MIGRATE_MIGRATION_H
#define MIGRATE_MIGRATION_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/background_task.h"
#include "lib/node_client/address.h"
#include "lib/terminal/progress.h"
#include "migrate/checkpoint.h"
#include "migrate/context.h"
#include "migrate/event_counts.h"
#include "migrate/history/history.h"
#include "migrate/numbering/links.h"
#include "migrate/numbering/rill_indexes.h"
#include "migrate/numbering/rule_history.h"
#include "migrate/preflight.h"
#include "migrate/selection.h"
#include "migrate/standing.h"
#include "store/bdb/tables/move.h"
#include "store/maintenance/import/import.h"

#define MIGRATION_WHY_SIZE (PATH_MAX + LOG_QUOTE_SIZE + 400)

/* A batch that a thread writes, and counts, while the next one is filled. */
struct batch_in_flight {
	struct import_batch *batch; /* NULL: none */
	struct move_mark mark;
	struct background_task task;
	enum err outcome;
	char why[IMPORT_WHY_SIZE];
};

struct migration {
	const struct migrate_options *options;
	struct ctl_address address;
	char folder[PATH_MAX];
	struct selection selection;
	struct migrate_context context;
	struct migrate_source *source;
	struct verifier *verifier; /* NULL: nothing is compared */
	struct migrate_checkpoint checkpoint;
	struct history history;
	struct preflight preflight;
	struct migrate_links links;
	struct rule_history rules;
	struct rill_indexes indexes;
	struct import_batch *batch; /* waits to be written */
	struct batch_in_flight flight;
	struct migrate_standing standing; /* only with options.on_page */

	/*
	 * Why the source and this store can never agree again, as after a
	 * rollback; "" if they can.  It has been reported, with EX_DATAERR.
	 */
	char divergence[MIGRATION_WHY_SIZE];

	struct job_progress *job; /* NULL: a dry run */
	struct ctl_progress progress;
	char rate[60]; /* in the bar */
	int64_t begun_ms;
	uint64_t read;
	struct import_counts counts;
	uint64_t left;    /* the other server's own */
	uint64_t hidden;  /* came without data */
	uint64_t refused; /* did not come */
	uint64_t differ;  /* streams, found by --verify */
	int64_t number;   /* found by --reader */
	struct event_counts omitted, rejects, lookalikes;
	uint64_t reported;
	bool has_warned_open;
	bool closes_acls;  /* that name everybody: there they had accounts */
	uint64_t end;      /* the offset to stop at; 0: where events end */
	bool is_stopping;  /* it has followed, and goes to that end */
	bool has_old_page; /* the next was fetched before the stop request */
	bool defers_ids, defers_correlation;
	size_t load_bytes; /* of a batch that is written in bulk; 0: none is */
	bool is_complete;
	bool has_unwritten;  /* the batch, or the checkpoint */
	bool is_interrupted; /* it was interrupted before the end */
};

/*
 * After the preflight: decide whether this run preserves numbers, and print
 * what it will renumber.  Returns what transaction_read() does.
 */
enum err migration_plan(struct migration *);

/* What a store has, beside its own first events, for a run that is to follow.
 */
enum store_origin {
	STORE_IS_EMPTY,
	STORE_HAS_SOURCE,    /* as far as the preflight's sample can tell */
	STORE_HAS_OTHER,     /* a move has brought another server's events */
	STORE_HAS_OWN_EVENTS /* or a move that did not keep its positions */
};

/* It needs the checkpoint and a sample.  As transaction_read(); not reported.
 */
enum err migration_find_origin(const struct migration *, enum store_origin *);

/*
 * Copy the events after the checkpoint, or count them in a dry run.
 * ERR_INVALID: one is too large, or see divergence.  Else as
 * migrate_source_next() and import_write().
 */
enum err migration_copy(struct migration *);

/* Write the rows that any run has deferred.  As transaction_write(). */
enum err migration_backfill(struct migration *);

#endif
