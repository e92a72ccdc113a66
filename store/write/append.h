/*
 * append - what one write request does to the store, inside a transaction.
 *
 * The caller fills in what it wants; the writer runs append_apply(), which
 * fills in what came of it.  A batch is written whole or not at all, and a
 * request that is repeated succeeds without writing anything.
 * fcgi/openapi.json has the rules: Rill's own, and KurrentDB's.
 *
 * Of a list of appends, to streams that differ, and of conditions on others,
 * all is written or nothing: "Several streams" there.
 */
#ifndef STORE_WRITE_APPEND_H
#define STORE_WRITE_APPEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/events/event_record.h"

struct identity;
struct rows;

/* Expected versions that are not a number. */
#define EXPECT_ANY          (-2)
#define EXPECT_NO_STREAM    (-1)
#define EXPECT_STREAM       (-4) /* it must exist */
#define EXPECT_SOFT_DELETED (-5)
#define EXPECT_TOMBSTONED   (-6) /* only a condition can hold then */

enum append_kind {
	APPEND_EVENTS,
	APPEND_SOFT_DELETE,
	APPEND_HARD_DELETE,
	APPEND_CONDITION, /* writes nothing: the stream must be as expected */
	APPEND_EMPTY /* an append without events: it takes up a position, and
			makes a soft-deleted stream anew */
};

struct append {
	enum append_kind kind;
	struct slice stream;
	int64_t expected;
	struct new_event *events; /* borrowed; only APPEND_EVENTS has some */
	size_t n;
	bool as_kurrentdb; /* by its rules for ids, deletions and metadata */
	bool must_live;    /* not soft-deleted, whatever version is expected */
	bool must_have_existed;     /* with events or metadata, likewise */
	const struct identity *who; /* asks for it; NULL: not signed in */
	struct guid deletion; /* the id of the event that a deletion writes;
				 known already: it was carried out before */
	bool has_deletion;    /* who asks has chosen that id */
	bool was_allowed;     /* who had the right when this was tried before */
	bool is_in_doubt;     /* it was sent before, and nobody answered */
	struct slice audit;   /* a record to write with it; may be empty */
	struct append *next;  /* of the same request; NULL: none */

	/* What came of it. */
	enum err outcome;
	bool finds_soft_deleted; /* the stream was so when this was judged */
	bool was_there;    /* ERR_OK, but all of it had been written before */
	size_t known;      /* if ERR_WRONG_VERSION, 1 for the first event, ...:
			      the stream has one with its id; 0: none */
	int64_t first;     /* number of the first event, or of the known one */
	int64_t last;      /* the last event's, if ERR_OK; with none, current */
	int64_t current;   /* the stream's last number now, -1 if none */
	uint64_t position; /* of the last event, if ERR_OK ... */
	bool has_position; /* ... unless a repeat finds it removed or, by
			      KurrentDB's rules, hidden */
};

static inline bool
append_is_deletion(const struct append *a)
{
	return a->kind == APPEND_SOFT_DELETE || a->kind == APPEND_HARD_DELETE;
}

/* What the appends of one transaction share. */
struct append_batch {
	struct rows *rows; /* begun */
	int64_t now;       /* ticks; each event gets a time of its own */
};

/*
 * Carry out one append.  Its outcome is ERR_OK, or one of these, and then
 * nothing was written: ERR_DENIED (the user lacks the right, and learns no
 * more), ERR_WRONG_VERSION, ERR_DELETED (also if the stream was expected to
 * exist, but is soft-deleted), ERR_INVALID (metadata or settings that cannot be
 * used, an account with a login conflict, or, in an ordinary stream, too many
 * tags on the event whose index is in first), ERR_BEHIND (a condition on an
 * index that is not complete).
 *
 * These return ERR_OK, or the error that makes the whole transaction fail.
 */
enum err append_apply(struct append *, struct append_batch *);

/* The same for one event of the server's own, at any version. */
enum err append_as_server(struct append_batch *, struct slice stream,
    const struct event *, enum err *outcome);

enum judgement {
	JUDGE_WRITE,
	JUDGE_REPEAT, /* it was carried out before */
	JUDGE_REFUSE  /* the outcome says why */
};

/*
 * Judge a list of appends, and write nothing.  *all has what the rest of the
 * request was judged, and gets what follows for the whole: if that is
 * JUDGE_WRITE, append_write() is to be called next.
 *
 * Each append gets the outcome that it has by itself, and it may be ERR_OK
 * though others were refused.  One whose events the stream has already is
 * ERR_WRONG_VERSION, with known, unless that is so for all.
 */
enum err append_judge(
    struct append *, struct append_batch *, enum judgement *all);

/*
 * Hide the events of a stream below a number, by metadata with this id, and
 * write the records of both.  ERR_CORRUPT, ERR_NO_MEMORY.
 */
struct target;
enum err append_hide(
    struct append_batch *, struct target *, int64_t from, struct guid id);

/*
 * Write a list of appends.  Events go by their ranks, so those of several
 * streams can alternate in $all, but each stream's own order is always kept.
 * Among equal ranks, metastreams come first, and then the list's order counts.
 */
enum err append_write(struct append *, struct append_batch *);

#endif
