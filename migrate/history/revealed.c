#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "migrate/batches.h"
#include "migrate/history/history.h"
#include "migrate/history/revealed.h"
#include "migrate/history/survivors.h"
#include "migrate/migration.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/settings/retention.h"

#define STREAMS_AT_ONCE 4096 /* in a transaction */

/* A page, and the streams that it makes doubtful. */
struct review {
	struct migration *migration;
	size_t nevents;
	bool is_settled; /* see history.h: only this store may have scavenged */

	/* Its metadata of ordinary streams, by stream and then in order. */
	const struct event_line **metadata;
	size_t nmetadata;
	struct retention **retentions; /* of its $settings; each may be NULL */
	size_t nretentions;

	/* Each try of a transaction sets these. */
	struct txn *tx;
	struct survivors *doubts;
	size_t ndoubts, size;
	struct page *names;

	/* The walk through all streams. */
	struct buf after, last;
	size_t walked;
};

/* How a stream's limits change. */
struct change {
	struct slice stream;
	const struct stream_record *record;
	struct settings tightest; /* of all that it has had meanwhile */
	struct settings last;
	bool has_gap; /* it has had others, which are not known */
};

static int64_t
lower_limit(int64_t a, int64_t b)
{
	return a == 0 || b == 0 ? a + b : MIN(a, b);
}

static void
tighten(struct settings *s, const struct settings *other)
{
	s->truncate_before = MAX(s->truncate_before, other->truncate_before);
	s->max_count = lower_limit(s->max_count, other->max_count);
	s->max_age = lower_limit(s->max_age, other->max_age);
}

/* The stream gets these settings, under the store's retention or the page's. */
static enum err
pass_through(const struct review *v, struct change *c, struct settings own)
{
	size_t i;
	enum err e;

	c->last = own;
	e = defaults_add_retention(v->tx, c->stream, &c->last);
	tighten(&c->tightest, &c->last);
	for (i = 0; i < v->nretentions; i++) {
		c->last = own;
		if (v->retentions[i] != NULL)
			retention_apply(v->retentions[i],
			    name_category(c->stream), &c->last);
		tighten(&c->tightest, &c->last);
	}
	return e;
}

/* The highest number that may have been hidden by a limit that is lifted. */
static int64_t
highest_hidden(const struct review *v, const struct change *c)
{
	const struct settings *was = &c->tightest, *is = &c->last;
	const int64_t last = c->record->last;
	int64_t highest = EVENT_NUMBER_NONE;

	if (was->max_age != is->max_age)
		return last;
	if (was->truncate_before != is->truncate_before)
		highest = was->truncate_before - 1;
	if (was->max_count != is->max_count)
		highest = MAX(highest,
		    MIN(last - was->max_count, last - (int64_t)v->nevents) +
			(int64_t)v->nevents);
	return MIN(highest, last);
}

static enum err
add_doubt(struct review *v, const struct change *c)
{
	const struct stream_record *r = c->record;
	struct survivors d = {
	    .from = settings_limits(&c->last, r->last, 0).first,
	    .to = highest_hidden(v, c)};
	enum err e;

	if (v->is_settled) {
		d.to = MIN(d.to, r->first - 1);
	} else if (c->has_gap) {
		d.is_guess = d.to < d.from;
		d.to = r->last;
	}
	if (d.to < d.from || r->is_deleted)
		return ERR_OK;
	if ((e = page_copy(v->names, c->stream, &d.stream)) != ERR_OK)
		return e;
	if (v->ndoubts == v->size) {
		v->size = MAX(2 * v->size, 16);
		v->doubts = xrealloc(v->doubts, v->size * sizeof(*v->doubts));
	}
	v->doubts[v->ndoubts++] = d;
	return ERR_OK;
}

/* For the metadata of one stream.  The store may have some of it already. */
static enum err
review_stream(struct review *v, const struct event_line **lines, size_t n)
{
	struct stream_record r, meta;
	struct change c = {.stream = name_base(lines[0]->stream), .record = &r};
	struct json_fault fault;
	struct settings s;
	int64_t known;
	size_t i;
	enum err e = tbl_streams_get(v->tx, c.stream, &r);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	e = tbl_streams_get(v->tx, lines[0]->stream, &meta);
	known = e == ERR_OK ? meta.last : EVENT_NUMBER_NONE;
	if (e == ERR_OK || e == ERR_NO_STREAM)
		e = pass_through(v, &c, r.settings);
	for (i = 0; i < n && e == ERR_OK; i++) {
		if (lines[i]->event.number <= known)
			continue;
		c.has_gap = c.has_gap || lines[i]->event.number > known + 1;
		known = lines[i]->event.number;
		settings_read_leniently(&s, &lines[i]->event, &fault);
		e = pass_through(v, &c, s);
	}
	return e == ERR_OK ? add_doubt(v, &c) : e;
}

static void
begin_try(struct review *v, struct txn *tx)
{
	v->tx = tx;
	v->ndoubts = 0;
	page_reset(v->names);
}

/* A txn_body_f. */
static enum err
review_metadata(struct txn *tx, void *arg)
{
	struct review *v = arg;
	size_t i, n;
	enum err e = ERR_OK;

	begin_try(v, tx);
	for (i = 0; i < v->nmetadata && e == ERR_OK; i += n) {
		for (n = 1;
		     i + n < v->nmetadata && slice_eq(v->metadata[i]->stream,
						 v->metadata[i + n]->stream);)
			n++;
		e = review_stream(v, v->metadata + i, n);
	}
	return e;
}

/* A tbl_streams_each_f.  ERR_TAKEN: enough for one transaction. */
static enum err
review_member(void *arg, struct slice name, const struct stream_record *r)
{
	struct review *v = arg;
	struct change c = {.stream = name, .record = r};
	enum err e = ERR_OK;

	if (!name_is_system(name) &&
	    (e = pass_through(v, &c, r->settings)) == ERR_OK)
		e = add_doubt(v, &c);
	if (e != ERR_OK || ++v->walked < STREAMS_AT_ONCE)
		return e;
	buf_add_slice(&v->last, name);
	return buf_failed(&v->last) ? ERR_NO_MEMORY : ERR_TAKEN;
}

/* A txn_body_f.  It leaves "last" empty at the end. */
static enum err
review_categories(struct txn *tx, void *arg)
{
	struct review *v = arg;
	const struct tbl_streams_walk walk = {
	    .after = buf_slice(&v->after), .each = review_member, .arg = v};
	const struct retention *here;
	size_t i;
	enum err e = defaults_get_retention(tx, &here);
	bool had_any = here != NULL;

	begin_try(v, tx);
	v->walked = 0;
	buf_reset(&v->last);
	for (i = 0; i + 1 < v->nretentions; i++)
		had_any = had_any || v->retentions[i] != NULL;
	if (e == ERR_OK && had_any)
		e = tbl_streams_each(tx, &walk);
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
settle_doubts(struct review *v, enum err (*find)(struct txn *, void *))
{
	size_t i;
	enum err e = history_read_store(v->migration, find, v);

	for (i = 0; i < v->ndoubts && e == ERR_OK; i++)
		e = survivors_align(v->migration, &v->doubts[i]);
	return e;
}

static enum err
settle_categories(struct review *v)
{
	enum err e;

	do {
		e = settle_doubts(v, review_categories);
		buf_reset(&v->after);
		buf_add_slice(&v->after, buf_slice(&v->last));
		if (e == ERR_OK)
			e = buf_error(&v->after);
	} while (e == ERR_OK && v->after.n > 0);
	return e;
}

static int
compare_lines(const void *first, const void *second)
{
	const struct event_line *a = *(const struct event_line *const *)first,
				*b = *(const struct event_line *const *)second;
	const int order = slice_order(a->stream, b->stream);

	return order != 0 ? order : (a > b) - (a < b);
}

static void
collect(struct review *v, const struct event_page *page)
{
	const struct event_line *l;
	const char *why;
	size_t i;

	v->metadata = xcalloc(page->n + 1, sizeof(*v->metadata));
	v->retentions = xcalloc(page->n + 1, sizeof(*v->retentions));
	for (i = 0; i < page->n; i++) {
		l = &page->events[i].line;
		if (!name_is_system(l->stream) ||
		    l->event.number == EVENT_NUMBER_TOMB ||
		    !name_check(l->stream, &why))
			continue;
		if (name_is_meta(l->stream) &&
		    !name_is_system(name_base(l->stream)))
			v->metadata[v->nmetadata++] = l;
		else if (page->is_from_rill &&
			 slice_is(l->stream, DEFAULTS_STREAM))
			v->retentions[v->nretentions++] =
			    history_retention(&l->event);
	}
	qsort(v->metadata, v->nmetadata, sizeof(*v->metadata), compare_lines);
}

static void
review_fini(struct review *v)
{
	while (v->nretentions > 0)
		retention_free(v->retentions[--v->nretentions]);
	free(v->retentions);
	free(v->metadata);
	free(v->doubts);
	page_free(&v->names);
	buf_fini(&v->after);
	buf_fini(&v->last);
}

enum err
revealed_prepare(struct migration *m, const struct event_page *page)
{
	struct review v = {.migration = m,
	    .nevents = page->n,
	    .is_settled =
		migrate_source_offset(page->next) <= m->history.settled,
	    .names = page_new()};
	enum err e = ERR_OK;

	collect(&v, page);
	if (v.nmetadata + v.nretentions > 0)
		e = batches_write(m);
	if (e == ERR_OK && v.nmetadata > 0)
		e = settle_doubts(&v, review_metadata);
	if (e == ERR_OK && v.nretentions > 0)
		e = settle_categories(&v);
	review_fini(&v);
	return e;
}
