#include "config.h"

#include <sys/param.h>

#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/scavenged.h"
#include "store/events/field_erasure.h"
#include "store/write/erasure_history.h"
#include "store/write/idempotency.h"
#include "store/write/rows.h"

/* Events; it bounds what one append reads under the write lock. */
#define MAX_LOOK_BACK 1000

/* How far an event of the request is one that the stream has; best first. */
enum match {
	MATCH_FULL,    /* it has the id of an event that is not stale */
	MATCH_CONTENT, /* that of a stale one, and its type and data */
	MATCH_ERASED,  /* the stale one is erased, or may have been */
	MATCH_ID_ONLY, /* the stale one differs, or cannot be compared */
	MATCH_NONE
};

struct matches {
	enum match first, worst;
};

/*
 * Find the number that the request's ith event id has in the stream.
 * ERR_NO_EVENT: the stream does not know the id.
 */
static enum err
find_id(struct work *w, size_t i, int64_t *number)
{
	const struct guid *id = &w->a->events[i].id;

	if (w->a->as_kurrentdb)
		return target_find_any_id(w->tx, &w->stream, id, number);
	return target_find_id(w->tx, &w->stream, id, number);
}

/* The version would do, but the id of the ith event is known. */
static void
refuse_known_id(struct work *w, size_t i)
{
	w->a->known = i + 1;
	w->a->outcome = ERR_WRONG_VERSION;
}

static void
record_retry(struct work *w, int64_t first, int64_t last)
{
	w->a->outcome = ERR_OK;
	w->a->first = first;
	w->a->last = last;
	w->is_retry = true;
}

/* Refuse the request if an id from the ith on is known. */
static enum err
expect_unknown(struct work *w, size_t i)
{
	enum err e = ERR_NO_EVENT;

	for (; i < w->a->n && e == ERR_NO_EVENT; i++)
		if ((e = find_id(w, i, &w->a->first)) == ERR_OK)
			refuse_known_id(w, i);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Read an event of the stream; it is borrowed as in event_log.h.  ERR_NO_EVENT:
 * it was scavenged, or is only in the bucket.
 */
static enum err
read_local(struct work *w, int64_t number, struct event *ev)
{
	struct block_record r;
	uint64_t position;
	enum err e =
	    tbl_events_position(w->tx, w->stream.record.id, number, &position);

	if (e == ERR_OK)
		e = event_log_get_local(w->tx, position, &r);
	return e == ERR_OK ? event_decode(ev, r.event) : e;
}

/*
 * Whether the stream's event of this number is hidden, or scavenged, and not
 * recent.
 */
static enum err
is_stale(struct work *w, int64_t number, bool *is)
{
	const uint64_t id = w->stream.record.id;
	uint64_t position = 0;
	enum err e = tbl_events_position(w->tx, id, number, &position);

	*is = false;
	if (e == ERR_NO_EVENT)
		e = tbl_scavenged_get(w->tx, id, number, &position);
	if (e != ERR_OK || position_is_recent(&w->batch->rows->next, position))
		return e;
	e = target_check_shown(w->tx, &w->stream, number, w->batch->now);
	*is = e == ERR_NO_EVENT;
	return *is ? ERR_OK : e;
}

/*
 * Whether an event not far before this one has been written again with its id.
 * A rewrite whose events are stale themselves is over.
 */
static enum err
follows_rewrite(struct work *w, int64_t number, bool *does)
{
	const struct stream_record *r = &w->stream.record;
	const int64_t lowest = MAX(r->first, number - MAX_LOOK_BACK);
	struct event ev;
	int64_t again = 0;
	bool is_over;
	enum err e;

	*does = false;
	/* An event whose id was taken over counts as forgotten. */
	while (r->forgotten > 0 && --number >= lowest) {
		if ((e = read_local(w, number, &ev)) == ERR_OK)
			e = target_find_any_id(
			    w->tx, &w->stream, &ev.id, &again);
		if (e == ERR_OK && again > number) {
			e = is_stale(w, again, &is_over);
			*does = !is_over;
			return e;
		}
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

static enum err
compare_content(struct work *w, size_t i, int64_t number, enum match *m)
{
	const struct new_event *ne = &w->a->events[i];
	struct event sent, stored;
	enum err e = event_decode(&sent, slice(ne->record, ne->record_len));

	*m = MATCH_ID_ONLY;
	if (e == ERR_OK)
		e = read_local(w, number, &stored);
	if (e == ERR_NO_EVENT) {
		if ((e = erasure_history_find(w->tx, w->stream.name)) == ERR_OK)
			*m = MATCH_ERASED;
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	if (e != ERR_OK || !slice_eq(sent.type, stored.type))
		return e;
	if (slice_eq(sent.data, stored.data))
		*m = MATCH_CONTENT;
	else if ((stored.flags & EVENT_ERASED) != 0 ||
		 event_has_erased_fields(w->stream.name, &stored))
		*m = MATCH_ERASED;
	return ERR_OK;
}

/* Compare the ith event with the one of this number, which has its id. */
static enum err
compare_known(struct work *w, size_t i, int64_t number, enum match *m)
{
	bool must_compare = false, is_rewrite = false;
	enum err e = ERR_OK;

	*m = MATCH_FULL;
	if (w->a->as_kurrentdb)
		e = is_stale(w, number, &must_compare);
	if (e != ERR_OK || !must_compare)
		return e;
	e = compare_content(w, i, number, m);
	/* A rewrite in several appends leaves some events as they were. */
	if (e == ERR_OK && i == 0 && *m == MATCH_CONTENT)
		e = follows_rewrite(w, number, &is_rewrite);
	if (is_rewrite)
		*m = MATCH_ID_ONLY;
	return e;
}

/*
 * Compare the ith event with the one of this number.  An id leads to only one
 * of the events that have it, so for the others the event itself is read.
 */
static enum err
compare_at(struct work *w, size_t i, int64_t number, enum match *m)
{
	struct event ev;
	int64_t found = 0;
	enum err e = find_id(w, i, &found);

	*m = MATCH_NONE;
	if (e == ERR_OK && found != number) {
		e = w->a->as_kurrentdb ? read_local(w, number, &ev)
				       : ERR_NO_EVENT;
		if (e == ERR_OK && guid_cmp(&ev.id, &w->a->events[i].id) != 0)
			e = ERR_NO_EVENT;
	}
	if (e == ERR_OK)
		return compare_known(w, i, number, m);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static void
add_match(struct matches *all, size_t i, enum match m)
{
	if (i == 0)
		all->first = m;
	all->worst = MAX(all->worst, m);
}

/* Whether the request is no retry, and its first id is no obstacle either. */
static bool
is_new(const struct matches *all)
{
	return all->first != MATCH_FULL && all->worst >= MATCH_ID_ONLY;
}

/*
 * Compare the events with those that the stream has in a row, from this number
 * on.  If all match, the request is a retry.
 */
static enum err
match_from(struct work *w, int64_t first, struct matches *all)
{
	enum match m;
	size_t i;
	enum err e;

	*all = (struct matches){.worst = MATCH_FULL};
	for (i = 0; i < w->a->n && all->worst <= MATCH_CONTENT; i++) {
		if ((e = compare_at(w, i, first + (int64_t)i, &m)) != ERR_OK)
			return e;
		add_match(all, i, m);
	}
	if (all->worst <= MATCH_CONTENT)
		record_retry(w, first, first + (int64_t)i - 1);
	return ERR_OK;
}

/* The same with the events that the ids lead to, in whatever order. */
static enum err
match_anywhere(struct work *w, struct matches *all)
{
	int64_t number = 0;
	enum match m;
	size_t i;
	enum err e;

	*all = (struct matches){.worst = MATCH_FULL};
	for (i = 0; i < w->a->n && all->worst <= MATCH_CONTENT; i++) {
		m = MATCH_NONE;
		if ((e = find_id(w, i, &number)) == ERR_OK)
			e = compare_known(w, i, number, &m);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		add_match(all, i, m);
	}
	if (all->worst <= MATCH_CONTENT)
		record_retry(w, w->a->first, number);
	return ERR_OK;
}

/* ERR_NO_EVENT: the event of this number lacks the request's first id. */
static enum err
check_first_id(struct work *w, int64_t number)
{
	struct event ev;
	const enum err e = read_local(w, number, &ev);

	return e == ERR_OK && guid_cmp(&ev.id, &w->a->events[0].id) != 0
		   ? ERR_NO_EVENT
		   : e;
}

/*
 * An event keeps its id if it is copied while it is shown (rows.h).  Look for a
 * copy of the one with this number, which has the request's first id: near the
 * stream's end, and where it is if all that $tb hides was copied in order.
 */
static enum err
match_copy(struct work *w, int64_t original, struct matches *all)
{
	const struct stream_record *r = &w->stream.record;
	const int64_t hidden = r->settings.truncate_before;
	const int64_t below = MAX(original, r->last - MAX_LOOK_BACK);
	int64_t number = r->last + 1;
	enum err e = ERR_NO_EVENT;

	while (e == ERR_NO_EVENT && --number > below && number >= r->first)
		e = check_first_id(w, number);
	if (e == ERR_NO_EVENT && hidden > original &&
	    hidden <= r->last - original) {
		number = original + hidden;
		e = check_first_id(w, number);
	}
	if (e == ERR_OK)
		return match_from(w, number, all);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Check a request that expects any version.  If its first id is known, all must
 * be.
 */
static enum err
check_any(struct work *w)
{
	struct matches all;
	enum err e;

	if ((e = find_id(w, 0, &w->a->first)) == ERR_NO_EVENT)
		return w->a->as_kurrentdb ? ERR_OK : expect_unknown(w, 1);
	/* The first try may have written ids that the stream had already. */
	if (e == ERR_OK && w->is_in_doubt)
		e = match_from(w, w->a->first, &all);
	if (e != ERR_OK || w->is_retry)
		return e;
	e = match_anywhere(w, &all);
	if (e == ERR_OK && is_new(&all) && w->stream.record.forgotten > 0)
		e = match_copy(w, w->a->first, &all);
	if (e == ERR_OK && !w->is_retry && !is_new(&all))
		refuse_known_id(w, 0);
	return e;
}

/*
 * Try to write the events' ids before it is known whether they are new.  Most
 * are, and then no search for them is needed.  ERR_TAKEN: the ids must be
 * searched for, and none was written.
 */
static enum err
claim_ids(struct work *w)
{
	if (w->is_part || w->stream.record.last == EVENT_NUMBER_NONE)
		return ERR_TAKEN;
	return rows_claim_ids(
	    w->batch->rows, &w->stream, w->a->events, w->a->n);
}

/*
 * KurrentDB's rule for a request that expects no stream, and finds a
 * soft-deleted one: it may be the request that began that stream.
 */
static enum err
check_after_deletion(struct work *w)
{
	struct matches all;
	enum err e = match_from(w, 0, &all);

	if (e == ERR_OK && !w->is_retry && !is_new(&all))
		w->a->outcome = ERR_WRONG_VERSION;
	return e;
}

enum err
idempotency_check_expected(struct work *w)
{
	int64_t expected = w->a->expected;
	enum err e;

	w->a->outcome = ERR_OK;
	if ((e = claim_ids(w)) != ERR_TAKEN)
		return e;
	if (expected == EXPECT_ANY || expected == EXPECT_STREAM ||
	    expected == EXPECT_SOFT_DELETED)
		return check_any(w);
	if (!w->a->as_kurrentdb)
		return expect_unknown(w, 0);
	return expected == w->stream.record.last ? ERR_OK
						 : check_after_deletion(w);
}

/*
 * A request that expected no stream may have recreated a soft-deleted one.  Its
 * first event then stands where the stream begins, or once began, to show
 * events.
 */
static enum err
match_recreated(struct work *w)
{
	int64_t number = 0, shown = w->stream.record.settings.truncate_before;
	bool began = false;
	struct matches all;
	enum err e = match_from(w, shown, &all);

	if (e != ERR_OK || w->is_retry)
		return e;
	if ((e = find_id(w, 0, &number)) == ERR_OK)
		e = target_began_at(w->tx, &w->stream, number, &began);
	if (e == ERR_OK && began)
		e = match_from(w, number, &all);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * KurrentDB refuses a client that retries the request that recreated a stream.
 * But a client who sent it once must hear that it was written, however often
 * the server had to try.  It accepts the retry of a rewrite, for the old ids.
 */
enum err
idempotency_check_behind(struct work *w)
{
	struct matches all;
	enum err e;

	w->a->outcome = ERR_WRONG_VERSION;
	if (w->a->expected == EXPECT_SOFT_DELETED)
		return check_any(w);
	e = match_from(w, w->a->expected + 1, &all);
	if (e == ERR_OK && !w->is_retry && w->a->expected == EXPECT_NO_STREAM &&
	    (!w->a->as_kurrentdb || w->is_in_doubt ||
		all.worst == MATCH_ID_ONLY))
		e = match_recreated(w);
	return e;
}
