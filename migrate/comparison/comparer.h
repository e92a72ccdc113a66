/*
 * comparer - the stages of a comparison, for comparison.h and migrate/verify.h.
 *
 * The head is a sweep that keeps up with the peer's log, from pages that the
 * caller brings.  Once it has caught up, each stream that has metadata is
 * listed and checked; after that, only those whose metadata changes.  A review
 * sweeps again up to the head, and lists again.  It is urgent if something may
 * have changed the past.  Otherwise one follows another at a gentle pace, since
 * KurrentDB's log has no record of a redaction.
 *
 * Calls fail as migrate_source_next() and transaction_read(), and report that.
 */
#ifndef MIGRATE_COMPARISON_COMPARER_H
#define MIGRATE_COMPARISON_COMPARER_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/comparison/suspects.h"
#include "migrate/comparison/sweep.h"
#include "store/events/name.h"

/* The numbers are stored. */
enum comparer_stage {
	STAGE_CATCH_UP,
	STAGE_REVIEW,
	STAGE_LIST,
	STAGE_REST,
	COMPARER_STAGES
};

struct review {
	struct sweep sweep;
	char until[EVENT_PAGE_CURSOR];
	uint64_t head_streams;         /* the head's count at that cursor */
	bool is_read;                  /* only the walk is left */
	struct migrate_source *source; /* NULL: not open */
};

/* An event that the peer's log has had.  After a rollback it is gone. */
struct last_event {
	struct guid id;         /* zero: there is none */
	struct log_position at; /* zero with AtomPub */
	uint64_t end;           /* the offset of the cursor behind it */
};

/* How large this store is. */
struct store_size {
	uint64_t events, end;
};

struct comparer {
	struct scope scope;
	struct suspects suspects;
	struct ctl_http *http; /* NULL for a folder */

	struct sweep head;
	struct last_event anchor; /* the head's last event */
	uint64_t ends;            /* pages that have reached the peer's end */
	uint64_t soon_overdue;    /* matched_end, some time ago */
	int64_t overdue_ms;       /* when that applies */

	enum comparer_stage stage;
	bool is_urgent;    /* until the next rest, not all is compared */
	bool is_caught_up; /* set by the caller: the first stage may end */
	bool has_past;     /* the head began late, and review has the rest */
	struct review review;
	int64_t streams_before; /* add this to the head's count */
	char listed[STREAM_MAX_META_NAME + 1]; /* the last metastream */
	int64_t resume_ms;                     /* of gentle work */
	int64_t work_ms, last_work_ms;         /* of this review and the last */
};

/* It points into itself, so it must not move.  The selection may be NULL. */
void comparer_init(struct comparer *, const struct migrate_context *,
    const struct selection *, enum comparison_kind);
void comparer_fini(struct comparer *);

enum err comparer_measure(const struct comparer *, struct store_size *);

/* What a review would take. */
int64_t comparer_review_ms(const struct comparer *, const struct store_size *);

/* Ask for a review if it takes only a moment: it is the surest way. */
enum err comparer_review_if_cheap(struct comparer *);

/* Select from a source's page what a copy gets, and fill in its data. */
enum err comparer_prepare_page(
    const struct comparer *, struct migrate_source *, struct event_page *);

/* Whether a page of the peer ends at a cursor, or before. */
bool comparer_is_within(const struct event_page *, const char *cursor);

/*
 * ERR_NO_EVENT, which is not reported: the peer's log is no longer the one that
 * the head has read.  Call it after each page is fetched and before it is
 * added.
 */
enum err comparer_check_anchor(struct comparer *);

/* Give the head its next page, which may be empty. */
enum err comparer_add_page(struct comparer *, const struct event_page *);

/* Do a bit of what the head's pages have left to do.  ERR_NO_EVENT: nothing. */
enum err comparer_settle(struct comparer *);

/* The same for reviews and listings. */
enum err comparer_advance(struct comparer *);

/* Whether all that the head has passed is compared. */
bool comparer_is_swept(const struct comparer *);

/*
 * The head has had its last page: do all that is left.  ERR_UNAVAILABLE, too,
 * if the user interrupts meanwhile.
 */
enum err comparer_finish(struct comparer *);

#endif
