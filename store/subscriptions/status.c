#include "config.h"

#include "store/base/clock.h"
#include "store/base/identity.h"
#include "store/bdb/tbl_subscriptions.h"
#include "store/events/filter.h"
#include "store/events/filter_json.h"
#include "store/events/page.h"
#include "store/streams/access.h"
#include "store/subscriptions/origin.h"
#include "store/subscriptions/parked.h"
#include "store/subscriptions/removed.h"
#include "store/subscriptions/status.h"

#define COUNTED 100 /* events of a filtered group */

struct walk {
	struct txn *tx;
	const struct status_query *query;
	const struct identity *who; /* the server, if $ops asks */
	struct origin origin;       /* of the last group, and next ones */
	char stream[STREAM_MAX_NAME];
	enum err opened; /* what came of opening it */
	size_t found;
	struct filter filter; /* of the last group, if it has one */
};

/* Groups of a stream that have no filter stand one behind the other. */
static enum err
open_source(struct walk *w, const struct subscription_key *k,
    const struct subscription *s)
{
	struct slice stream = subscription_key_stream(k),
		     filter = subscription_settings_filter(&s->settings);
	char why[PATTERN_WHY_SIZE];

	if (filter.n == 0 && w->origin.filter == NULL && w->origin.name.n > 0 &&
	    slice_eq(w->origin.name, stream))
		return w->opened;
	memcpy(w->stream, stream.p, stream.n);
	w->origin =
	    (struct origin){.name = slice(w->stream, stream.n), .who = w->who};
	filter_fini(&w->filter);
	if (filter.n > 0 && !filter_json_read(&w->filter, filter, why))
		return ERR_CORRUPT;
	if (filter.n > 0)
		w->origin.filter = &w->filter;
	return w->opened = origin_open(&w->origin, w->tx, false);
}

/* Those whom a group's acl names see the group, and so do its managers. */
static enum err
check_acl(const struct walk *w, const struct subscription_key *k,
    const struct subscription *s)
{
	struct access_subject subject = {.name = subscription_key_stream(k),
	    .acl = slice(s->settings.acl, s->settings.acl_len)};
	enum err e = access_check_alone(w->tx, &subject, w->who);

	return e == ERR_DENIED ? access_check_settings(w->tx, w->who) : e;
}

/* As open_source(), but a group's acl applies instead of its stream's. */
static enum err
open_group(struct walk *w, const struct subscription_key *k,
    const struct subscription *s)
{
	bool has_acl = s->settings.acl_len > 0;
	enum err e = has_acl ? check_acl(w, k, s) : ERR_OK;

	if (e != ERR_OK)
		return e;
	e = open_source(w, k, s);
	if (e == ERR_DENIED && has_acl) {
		e = origin_open(&w->origin, w->tx, true);
		w->origin.name.n = 0; /* the next group is another matter */
	}
	return e;
}

/* The last place below which every message is answered for. */
static enum err
find_processed(struct walk *w, const struct subscription_key *k,
    const struct subscription *s, int64_t *place)
{
	struct message_block b;
	enum err e;

	*place = -1;
	if (s->answered == 0)
		return ERR_OK;
	e = tbl_messages_next(w->tx, k, 0, &b);
	if (e == ERR_OK || e == ERR_NO_EVENT)
		*place = (e == ERR_OK ? b.messages[0].place : s->next) - 1;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
count_parked(struct walk *w, const struct subscription_key *k, uint64_t *parked)
{
	char name[STREAM_MAX_NAME];
	struct removed removed;
	struct stream s;
	enum err e = stream_lookup(w->tx, parked_stream(name, k), &s);

	*parked = 0;
	if (e == ERR_OK &&
	    (e = parked_load_removed(w->tx, &s, &removed)) == ERR_OK)
		*parked = removed_remaining(&removed);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/*
 * Events that were never handed out.  Through a filter so many are counted; of
 * more it is said how many there are if the rest is like these.  It is never
 * none if there may be some.
 */
static enum err
count_behind(struct walk *w, const struct subscription *s, uint64_t *behind)
{
	int64_t last = w->origin.last;
	struct origin_walk a = {
	    .from = s->next, .n = COUNTED, .most_hidden = COUNTED};
	struct page *pg;
	uint64_t found;
	enum err e;

	*behind = last >= s->next ? (uint64_t)(last - s->next) + 1 : 0;
	if (*behind == 0 || w->origin.filter == NULL)
		return ERR_OK;
	pg = page_new();
	e = origin_read(&w->origin, &a, pg);
	found = page_count(pg);
	page_free(&pg);
	if (e != ERR_OK)
		return e == ERR_TOO_LARGE || e == ERR_TOO_COMPLEX ? ERR_OK : e;
	if (a.next > last)
		*behind = found;
	else
		*behind = 1 + *behind * found / (uint64_t)(a.next - s->next);
	return ERR_OK;
}

static enum err
tell_of_group(struct walk *w, const struct subscription_key *k,
    const struct subscription *s)
{
	int64_t last = w->origin.last;
	struct status st = {.stream = subscription_key_stream(k),
	    .name = subscription_key_name(k),
	    .settings = &s->settings,
	    .known = last >= s->start ? last : -1,
	    .delivered = s->delivered,
	    .answered = s->answered,
	    .out = s->out,
	    .waiting = s->waiting,
	    .age_ms = clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000) - s->made,
	    .mark = subscription_mark(s)};
	enum err e = find_processed(w, k, s, &st.processed);

	if (e == ERR_OK)
		e = count_behind(w, s, &st.behind);
	if (e == ERR_OK)
		e = count_parked(w, k, &st.parked);
	w->found++;
	return e == ERR_OK ? w->query->each(w->query->arg, &st) : e;
}

static enum err
look_at(struct walk *w, const struct subscription_key *k,
    const struct subscription *s)
{
	const struct status_query *q = w->query;
	enum err e;

	if ((q->stream.n > 0 &&
		!slice_eq(q->stream, subscription_key_stream(k))) ||
	    (q->name.n > 0 && !slice_eq(q->name, subscription_key_name(k))))
		return ERR_OK;
	e = open_group(w, k, s);
	if (e == ERR_DENIED)
		return q->stream.n > 0 && q->name.n > 0 ? e : ERR_OK;
	if (e != ERR_OK && e != ERR_BEHIND)
		return e;
	return tell_of_group(w, k, s);
}

/* No group was told of: whether there are any is not for everybody either. */
static enum err
tell_none(struct walk *w)
{
	enum err e;

	w->origin = (struct origin){.name = w->query->stream, .who = w->who};
	e = origin_open(&w->origin, w->tx, false);
	return e == ERR_DENIED ? e : ERR_NO_EVENT;
}

enum err
status_read(struct txn *tx, void *query)
{
	const struct status_query *q = query;
	struct walk w = {.tx = tx,
	    .query = q,
	    .who = identity_is_operator(q->who) ? identity_server() : q->who};
	struct subscription_key k = {.n = 0}, first = {.n = 0};
	struct slice prefix = slice("", 0);
	struct subscription s;
	enum err e = ERR_OK;

	q->begin(q->arg);
	if (q->stream.n > 0) {
		if (!subscription_key_make(&first, q->stream,
			q->name.n > 0 ? q->name : slice_str("?")))
			return ERR_NO_EVENT;
		prefix = slice(first.raw, first.n - (q->name.n == 0));
	}
	while (e == ERR_OK) {
		e = tbl_subscriptions_next(tx, prefix, &k, &s);
		if (e == ERR_OK)
			e = look_at(&w, &k, &s);
	}
	filter_fini(&w.filter);
	if (e != ERR_NO_EVENT)
		return e;
	return w.found == 0 && q->stream.n > 0 ? tell_none(&w) : ERR_OK;
}
