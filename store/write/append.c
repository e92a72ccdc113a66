#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/settings/stream.h"
#include "store/write/append.h"
#include "store/write/expected_version.h"
#include "store/write/idempotency.h"
#include "store/write/rows.h"
#include "store/write/target.h"

/*
 * Write an event of the request, as the number behind the last one or as the
 * tombstone.
 */
static enum err
put_event(struct work *w, struct new_event *ne, int64_t number)
{
	struct rows *rs = w->batch->rows;
	struct rows_event re = {.event = ne,
	    .number = number,
	    .created = w->batch->now++,
	    .may_be_duplicate = w->a->as_kurrentdb};

	w->a->position = rows_next_position(rs, w->stream.name);
	return rows_add(rs, &w->stream, &re);
}

/*
 * A soft deletion hides all events.  The next append to the stream shows those
 * from the new ones on.
 */
struct hiding {
	struct target *stream, *meta;
	int64_t from;        /* the first number that is shown, or
				SETTINGS_SOFT_DELETED */
	struct guid id;      /* of the event */
	bool keeps_only_acl; /* of the metadata */
};

/*
 * Read the newest metadata, into the page's memory.  *doc is empty if there is
 * none, or if it is no JSON or is ignored.
 */
static enum err
last_document(struct txn *tx, const struct target *meta, struct page *pg,
    struct slice *doc)
{
	struct event ev = {.number = meta->record.last};
	enum err e;

	*doc = slice("", 0);
	if (meta->record.last == EVENT_NUMBER_NONE)
		return ERR_OK;
	e = tbl_events_get(tx, pg, meta->record.id, &ev);
	if (e == ERR_OK && event_is_json(&ev) &&
	    (ev.flags & EVENT_IGNORED) == 0)
		*doc = ev.data;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Write the event to the metastream, and its settings to the stream's record.
 */
static enum err
put_metadata(
    struct append_batch *b, const struct hiding *t, const struct event *ev)
{
	struct json_fault fault;
	struct new_event ne;
	struct rows_event re = {
	    &ne, t->meta->record.last + 1, b->now++, false, false};
	enum err e;

	if (!settings_read(&t->stream->record.settings, ev, &fault))
		return ERR_CORRUPT;
	if ((e = new_event_init(&ne, ev)) != ERR_OK)
		return e;
	e = rows_add(b->rows, t->meta, &re);
	new_event_fini(&ne);
	if (e == ERR_OK)
		e = rows_save(b->rows, t->meta);
	return e == ERR_OK ? rows_save(b->rows, t->stream) : e;
}

/* A deletion is how an account or a group with damaged metadata is replaced. */
static bool
is_deletion_of_damage(const struct hiding *t, enum err e)
{
	return (e == ERR_CORRUPT || e == ERR_IO) &&
	       t->from == SETTINGS_SOFT_DELETED &&
	       name_is_system(t->stream->name);
}

/*
 * Write the metadata event by which the server hides a stream's events, and the
 * records of both streams.
 */
static enum err
write_hiding(struct append_batch *b, const struct hiding *t)
{
	struct event ev = {.id = t->id,
	    .type = slice_str("$metadata"),
	    .flags = EVENT_DATA_IS_JSON};
	struct page *pg = page_new();
	struct buf out = {0};
	struct slice document;
	enum err e = ERR_OK;

	if (!t->keeps_only_acl &&
	    (e = last_document(b->rows->tx, t->meta, pg, &document)) == ERR_OK)
		settings_print_truncated(&out, document, t->from);
	if (t->keeps_only_acl || is_deletion_of_damage(t, e)) {
		settings_print_deleted(&out, &t->stream->record.settings);
		e = ERR_OK;
	}
	if (e == ERR_OK) {
		ev.data = buf_slice(&out);
		e = buf_failed(&out) ? ERR_NO_MEMORY : put_metadata(b, t, &ev);
	}
	buf_fini(&out);
	page_free(&pg);
	return e;
}

/* As write_hiding(), but the metastream is yet to be loaded. */
static enum err
hide_events(struct append_batch *b, struct hiding t)
{
	char raw[STREAM_MAX_META_NAME];
	struct target meta;
	enum err e =
	    target_load(b->rows->tx, &meta, name_meta(raw, t.stream->name));

	t.meta = &meta;
	return e == ERR_OK ? write_hiding(b, &t) : e;
}

enum err
append_hide(
    struct append_batch *b, struct target *stream, int64_t from, struct guid id)
{
	return hide_events(
	    b, (struct hiding){.stream = stream, .from = from, .id = id});
}

/* The stream that a write makes anew if it is soft-deleted. */
static struct target *
described_stream(struct work *w)
{
	return w->base.name.n > 0 ? &w->base : &w->stream;
}

static bool
awaits_renewal(const struct target *t)
{
	return settings_soft_deleted(&t->record.settings) &&
	       !t->record.is_deleted;
}

/*
 * Make a soft-deleted stream anew, after a write to it or to its metastream.
 * Its numbers go on.
 */
static enum err
renew_stream(struct work *w)
{
	int64_t from = w->a->first;
	struct hiding t = {.stream = &w->base, .meta = &w->stream};
	enum err e;

	if (w->base.name.n == 0)
		return append_hide(
		    w->batch, &w->stream, from, target_recreate_id(from));
	t.from = w->base.record.last + 1;
	t.id = target_recreate_id(t.from);
	e = write_hiding(w->batch, &t);
	w->a->current = w->stream.record.last;
	return e;
}

/* Let the metadata that was written take effect. */
static enum err
update_base(struct work *w)
{
	struct new_event *last = &w->a->events[w->a->n - 1];
	struct json_fault fault;
	struct event ev;
	enum err e = event_decode(&ev, slice(last->record, last->record_len));

	if (e == ERR_OK &&
	    !settings_read_leniently(&w->base.record.settings, &ev, &fault))
		e = ERR_CORRUPT;
	return e == ERR_OK ? rows_save(w->batch->rows, &w->base) : e;
}

/* Many ids of a new stream are written faster together than one by one. */
static enum err
claim_first_ids(struct work *w)
{
	struct target *t = &w->stream;
	enum err e;

	if (t->record.last != EVENT_NUMBER_NONE || w->a->n <= EVENT_IDS_IN_ROW)
		return ERR_OK;
	rows_assign_id(w->batch->rows, t);
	e = rows_claim_ids(w->batch->rows, t, w->a->events, w->a->n);
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
put_events(struct work *w)
{
	struct target *t = &w->stream;
	size_t i;
	enum err e = claim_first_ids(w);

	for (i = 0; i < w->a->n && e == ERR_OK; i++)
		e = put_event(w, &w->a->events[i], t->record.last + 1);
	if (e == ERR_OK)
		e = rows_save(w->batch->rows, t);
	return e == ERR_OK && w->base.name.n > 0 ? update_base(w) : e;
}

static enum err
write_events(struct work *w)
{
	struct append *a = w->a;
	bool renews = awaits_renewal(described_stream(w));
	enum err e = ERR_OK;

	a->first = w->stream.record.last + 1;
	if (a->n > 0) {
		e = put_events(w);
	} else {
		a->position =
		    rows_next_position(w->batch->rows, w->stream.name);
		rows_seek(w->batch->rows, a->position + 1);
	}
	a->last = a->current = w->stream.record.last;
	return e == ERR_OK && renews ? renew_stream(w) : e;
}

static enum err
write_soft_deletion(struct work *w)
{
	w->a->position = rows_next_position(w->batch->rows, w->stream.name);
	return hide_events(w->batch, (struct hiding){.stream = &w->stream,
					 .from = SETTINGS_SOFT_DELETED,
					 .id = w->a->deletion,
					 .keeps_only_acl = w->a->as_kurrentdb});
}

static enum err
write_tombstone(struct work *w)
{
	struct event ev = {
	    .id = w->a->deletion, .type = slice_str("$streamDeleted")};
	struct new_event ne;
	enum err e;

	if ((e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	e = put_event(w, &ne, EVENT_NUMBER_TOMB);
	new_event_fini(&ne);
	return e == ERR_OK ? rows_save(w->batch->rows, &w->stream) : e;
}

static enum err
write_work(struct work *w)
{
	defaults_forget_if(w->tx, w->a->stream);
	switch (w->a->kind) {
	case APPEND_EVENTS:
	case APPEND_EMPTY:
		return write_events(w);
	case APPEND_SOFT_DELETE:
		return write_soft_deletion(w);
	case APPEND_HARD_DELETE:
		return write_tombstone(w);
	case APPEND_CONDITION:
		return ERR_OK;
	}
	return ERR_INVALID;
}

/*
 * Find the position for the answer to a repeated request.  The event may have
 * been removed since; KurrentDB has none for one that is hidden either.
 */
static enum err
find_position(struct work *w)
{
	struct append *a = w->a;
	enum err e = ERR_OK;

	if (a->kind != APPEND_EVENTS)
		return ERR_OK;
	if (a->as_kurrentdb && !w->is_in_doubt)
		e = target_check_shown(
		    w->tx, &w->stream, a->last, w->batch->now);
	if (e == ERR_OK)
		e = tbl_events_position(
		    w->tx, w->stream.record.id, a->last, &a->position);
	a->has_position = e == ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
load_streams(struct work *w)
{
	struct slice base;
	enum err e;

	if ((e = target_load(w->tx, &w->stream, w->a->stream)) != ERR_OK)
		return e;
	w->base.name = slice("", 0);
	if (!name_is_meta(w->a->stream))
		return ERR_OK;
	/* The metadata of a metastream has no effect. */
	base = name_base(w->a->stream);
	return name_is_meta(base) ? ERR_OK : target_load(w->tx, &w->base, base);
}

/* Load the streams, judge the append, and fill in what is known by then. */
static enum err
judge_work(struct work *w, enum judgement *j)
{
	enum err e;

	if ((e = load_streams(w)) != ERR_OK ||
	    (e = expected_version_check(w, j)) != ERR_OK)
		return e;
	w->a->current = w->stream.record.last;
	w->a->finds_soft_deleted = awaits_renewal(&w->stream);
	if (w->a->kind != APPEND_EVENTS)
		w->a->last = w->a->current;
	w->a->has_position =
	    *j == JUDGE_WRITE && w->a->kind != APPEND_CONDITION;
	return *j == JUDGE_REPEAT ? find_position(w) : ERR_OK;
}

enum err
append_apply(struct append *a, struct append_batch *batch)
{
	struct work w = {.tx = batch->rows->tx, .a = a, .batch = batch};
	enum judgement j;
	enum err e;

	assert((a->kind == APPEND_EVENTS) == (a->n > 0));
	e = judge_work(&w, &j);
	return e == ERR_OK && j == JUDGE_WRITE ? write_work(&w) : e;
}

enum err
append_as_server(struct append_batch *batch, struct slice stream,
    const struct event *ev, enum err *outcome)
{
	struct new_event ne;
	struct append a = {.kind = APPEND_EVENTS,
	    .stream = stream,
	    .expected = EXPECT_ANY,
	    .who = identity_server(),
	    .events = &ne,
	    .n = 1};
	enum err e;

	if ((e = new_event_init(&ne, ev)) != ERR_OK)
		return e;
	e = append_apply(&a, batch);
	new_event_fini(&ne);
	*outcome = a.outcome;
	return e;
}

/*
 * Whether the append may be part of a request that was carried out before.  A
 * condition may: that it held then is all that counts.
 */
static bool
may_be_done(const struct append *a, enum judgement j)
{
	if (a->kind != APPEND_CONDITION)
		return j == JUDGE_REPEAT;
	return a->outcome != ERR_DENIED || a->was_allowed;
}

/* Let the outcome of each append of a list say what all were judged. */
static void
settle_list(struct append *a, enum judgement all)
{
	for (; a != NULL; a = a->next)
		if (all == JUDGE_REPEAT)
			a->outcome = ERR_OK;
		else if (a->outcome == ERR_OK && a->known > 0)
			a->outcome = ERR_WRONG_VERSION;
}

enum err
append_judge(
    struct append *first, struct append_batch *batch, enum judgement *all)
{
	bool may_write = *all == JUDGE_WRITE, is_done = *all != JUDGE_REFUSE;
	struct append *a;
	enum judgement j;
	enum err e;

	for (a = first; a != NULL; a = a->next) {
		struct work w = {.tx = batch->rows->tx,
		    .a = a,
		    .batch = batch,
		    .is_part = true};

		if ((e = judge_work(&w, &j)) != ERR_OK)
			return e;
		if (j == JUDGE_REPEAT)
			a->known = 1;
		may_write = may_write && j == JUDGE_WRITE;
		is_done = is_done && may_be_done(a, j);
	}
	*all = may_write ? JUDGE_WRITE : is_done ? JUDGE_REPEAT : JUDGE_REFUSE;
	settle_list(first, *all);
	return ERR_OK;
}

/*
 * An append to a soft-deleted stream adds an event to its metastream, which
 * must follow all that the request has for that.  So those lose their ranks.
 */
static enum err
advance_metadata(struct append *a, struct append_batch *batch)
{
	struct work w = {.tx = batch->rows->tx, .a = a, .batch = batch};
	size_t i;
	enum err e;

	if (!name_is_meta(a->stream))
		return ERR_OK;
	e = load_streams(&w);
	if (e == ERR_OK && awaits_renewal(described_stream(&w)))
		for (i = 0; i < a->n; i++)
			a->events[i].rank = 0;
	return e;
}

/* Events of one append that are written in a row. */
struct part {
	struct append *append;
	size_t from, n;
	uint32_t rank; /* of the first */
	size_t index;  /* before sorting */
};

/* The part that begins at an event: up to where the ranks skip one. */
static struct part
part_at(struct append *a, size_t from)
{
	struct part p = {a, from, 1, a->events[from].rank, 0};
	uint64_t highest = p.rank;

	for (; from + p.n < a->n && a->events[from + p.n].rank <= highest + 1;
	     p.n++)
		if (a->events[from + p.n].rank > highest)
			highest++;
	return p;
}

/* Returns how many parts there are, and stores them unless all is NULL. */
static size_t
divide(struct append *a, struct part *all)
{
	struct part p;
	size_t n = 0, from;

	for (; a != NULL; a = a->next)
		for (from = 0; from < a->n; from += p.n) {
			p = part_at(a, from);
			p.index = n++;
			if (all != NULL)
				all[p.index] = p;
		}
	return n;
}

static int
compare_parts(const void *a, const void *b)
{
	const struct part *x = a, *y = b;
	bool is_meta = name_is_meta(x->append->stream);

	if (x->rank != y->rank)
		return x->rank < y->rank ? -1 : 1;
	if (is_meta != name_is_meta(y->append->stream))
		return is_meta ? -1 : 1;
	return (x->index > y->index) - (x->index < y->index);
}

/* The streams are loaded anew, since an earlier part may have changed them. */
static enum err
write_part(const struct part *p, struct append_batch *batch)
{
	struct append *whole = p->append, part = *whole;
	struct work w = {.tx = batch->rows->tx, .a = &part, .batch = batch};
	enum err e;

	part.events += p->from;
	part.n = p->n;
	if ((e = load_streams(&w)) != ERR_OK || (e = write_work(&w)) != ERR_OK)
		return e;
	if (p->from == 0)
		whole->first = part.first;
	whole->last = part.last;
	whole->current = part.current;
	whole->position = part.position;
	return ERR_OK;
}

enum err
append_write(struct append *first, struct append_batch *batch)
{
	struct part *parts;
	struct append *a;
	size_t i, n;
	enum err e = ERR_OK;

	for (a = first; a != NULL && e == ERR_OK; a = a->next)
		e = advance_metadata(a, batch);
	if (e != ERR_OK)
		return e;
	n = divide(first, NULL);
	if ((parts = calloc(n + 1, sizeof(*parts))) == NULL)
		return ERR_NO_MEMORY;
	divide(first, parts);
	qsort(parts, n, sizeof(*parts), compare_parts);
	for (i = 0; i < n && e == ERR_OK; i++)
		e = write_part(&parts[i], batch);
	free(parts);
	return e;
}
