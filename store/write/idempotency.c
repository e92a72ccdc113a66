#include "config.h"

#include "store/bdb/tables/events.h"
#include "store/events/page.h"
#include "store/write/idempotency.h"
#include "store/write/rows.h"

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

/* Whether the stream's event of this number has the id. */
static enum err
compare_stored(struct work *w, int64_t number, const struct guid *id, bool *has)
{
	struct event ev = {.number = number};
	struct page *pg = page_new();
	enum err e = tbl_events_get(w->tx, pg, w->stream.record.id, &ev);

	*has = e == ERR_OK && guid_cmp(&ev.id, id) == 0;
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Whether the stream has the ith event with this number.  An id leads to only
 * one of the events that have it, so for the others the event itself is read.
 */
static enum err
is_stored_at(struct work *w, size_t i, int64_t number, bool *is_stored)
{
	int64_t found = 0;
	enum err e = find_id(w, i, &found);

	*is_stored = e == ERR_OK && found == number;
	if (e == ERR_OK && !*is_stored && w->a->as_kurrentdb &&
	    number <= w->stream.record.last)
		return compare_stored(
		    w, number, &w->a->events[i].id, is_stored);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Count how many of the first events the stream has in a row, from this number
 * on.  If that is all of them, the request is a retry.
 */
static enum err
match_from(struct work *w, int64_t first, size_t *n)
{
	bool is_stored = true;
	enum err e = ERR_OK;

	for (*n = 0; *n < w->a->n && is_stored && e == ERR_OK; *n += is_stored)
		e = is_stored_at(w, *n, first + (int64_t)*n, &is_stored);
	if (e == ERR_OK && *n == w->a->n)
		record_retry(w, first, first + (int64_t)*n - 1);
	return e;
}

/*
 * Check a request that expects any version.  If its first id is known, all must
 * be, in whatever order.
 */
static enum err
check_any(struct work *w)
{
	int64_t number;
	size_t i;
	enum err e;

	if ((e = find_id(w, 0, &w->a->first)) == ERR_NO_EVENT)
		return w->a->as_kurrentdb ? ERR_OK : expect_unknown(w, 1);
	/* The first try may have written ids that the stream had already. */
	if (e == ERR_OK && w->is_in_doubt)
		e = match_from(w, w->a->first, &i);
	if (e != ERR_OK || w->is_retry)
		return e;
	number = w->a->first;
	for (i = 1; i < w->a->n && e == ERR_OK; i++)
		e = find_id(w, i, &number);
	if (e == ERR_OK)
		record_retry(w, w->a->first, number);
	else
		refuse_known_id(w, 0);
	return e == ERR_NO_EVENT ? ERR_OK : e;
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
	size_t n;
	enum err e = match_from(w, 0, &n);

	if (n > 0 && !w->is_retry)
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
	size_t n;
	enum err e = match_from(w, shown, &n);

	if (e != ERR_OK || w->is_retry)
		return e;
	if ((e = find_id(w, 0, &number)) == ERR_OK)
		e = target_began_at(w->tx, &w->stream, number, &began);
	if (e == ERR_OK && began)
		e = match_from(w, number, &n);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * KurrentDB refuses a client that retries the request that recreated a stream.
 * But a client who sent it once must hear that it was written, however often
 * the server had to try.
 */
enum err
idempotency_check_behind(struct work *w)
{
	size_t n;
	enum err e;

	w->a->outcome = ERR_WRONG_VERSION;
	if (w->a->expected == EXPECT_SOFT_DELETED)
		return check_any(w);
	e = match_from(w, w->a->expected + 1, &n);
	if (e == ERR_OK && !w->is_retry && w->a->expected == EXPECT_NO_STREAM &&
	    (!w->a->as_kurrentdb || w->is_in_doubt))
		e = match_recreated(w);
	return e;
}
