#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/log.h"
#include "store/access/defaults.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/scavenge.h"
#include "store/write/rows.h"
#include "store/write/target.h"

#define STREAMS_AT_ONCE 500 /* looked at in one snapshot */
#define EVENTS_AT_ONCE  100 /* removed in one transaction */
#define BYTES_AT_ONCE \
	(1u << 20) /* bytes of these events, unless a single one has more */

/*
 * While others append, each transaction is followed by a pause that is so many
 * times as long.  So appends have to wait, or to share the processors, for a
 * tenth of the time at most.
 */
#define REST_FACTOR  9
#define LEAST_REST   5 /* ms */
#define LONGEST_REST 200

/* A stream that may have something to remove. */
struct candidate {
	struct slice name; /* in pass->names */
	uint64_t id;
	int64_t first, last;
	size_t mean_bytes;
	bool is_gone; /* it or its base stream is deleted for good */
	bool has_ids; /* it is gone, but not all of its ids are */
};

struct victim {
	int64_t number;
	int64_t created;
	size_t bytes;
};

/* Some of the events of one stream that are to be removed together. */
struct group {
	const struct candidate *stream;
	int64_t first;
	size_t at, n; /* in pass->victims */
};

struct pass {
	struct scavenge *s;
	struct env *env;
	struct page *page;

	/* What was found when some streams were looked at in one snapshot. */
	struct txn *tx;
	struct buf names;
	struct candidate streams[STREAMS_AT_ONCE];
	size_t nstreams;
	size_t looked_at;
	char last_name[STREAM_MAX_META_NAME];
	size_t last_name_len;

	/* The search for events of one stream that can be removed. */
	struct candidate *stream;
	size_t want;
	bool is_over; /* it has no more */

	/* What the next transaction will remove. */
	struct victim victims[EVENTS_AT_ONCE];
	size_t nvictims;
	size_t victim_bytes;
	struct group groups[EVENTS_AT_ONCE];
	size_t ngroups;

	const struct candidate *gone; /* whose ids the next one forgets */

	/* What the last transaction did. */
	uint64_t removed, removed_bytes;
	size_t forgotten;
	uint64_t position;      /* the next position then */
	int64_t begun;          /* when it had its first lock */
	uint64_t last_position; /* the same at the transaction before */
};

/* Whether it, or the stream whose metastream it is, is deleted for good. */
static enum err
find_whether_gone(struct txn *tx, struct slice name,
    const struct stream_record *r, bool *is_gone)
{
	struct stream_record base;
	enum err e;

	*is_gone = r->is_deleted;
	if (r->is_deleted || !name_is_meta(name))
		return ERR_OK;
	e = tbl_streams_get(tx, name_base(name), &base);
	*is_gone = e == ERR_OK && base.is_deleted;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* Find what of the stream is to stay. */
static enum err
find_limits(struct txn *tx, const struct candidate *c,
    const struct stream_record *r, struct settings_limits *limits)
{
	struct settings s =
	    name_is_meta(c->name) ? settings_of_metastream : r->settings;
	enum err e = defaults_add_retention(tx, c->name, &s);

	*limits = c->is_gone ? (struct settings_limits){INT64_MAX, INT64_MAX}
			     : settings_limits(&s, r->last, clock_now_ticks());
	return e;
}

static void
add_candidate(struct pass *p, struct candidate c)
{
	buf_add_slice(&p->names, c.name);
	c.name.p = p->names.p + p->names.n - c.name.n;
	p->streams[p->nstreams++] = c;
}

/* A tbl_streams_each_f.  ERR_TOO_LARGE: enough streams for one snapshot. */
static enum err
look_at_stream(void *arg, struct slice name, const struct stream_record *r)
{
	struct pass *p = arg;
	int64_t n = r->last - r->first + 1;
	struct candidate c = {.name = name,
	    .id = r->id,
	    .first = r->first,
	    .last = r->last,
	    .mean_bytes = n <= 0 ? 0 : (size_t)(r->bytes / (uint64_t)n)};
	struct settings_limits limits;
	enum err e = find_whether_gone(p->tx, name, r, &c.is_gone);

	if (e != ERR_OK || (e = find_limits(p->tx, &c, r, &limits)) != ERR_OK)
		return e;
	c.has_ids = c.is_gone && r->forgotten < (uint64_t)(r->last + 1);
	/* The age of events is looked at later. */
	if (c.has_ids || (c.first <= c.last && (limits.first > c.first ||
						   limits.oldest > INT64_MIN)))
		add_candidate(p, c);
	memcpy(p->last_name, name.p, name.n);
	p->last_name_len = name.n;
	return ++p->looked_at < STREAMS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
look_at_streams(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	char after[STREAM_MAX_META_NAME];
	struct tbl_streams_walk walk = {.each = look_at_stream, .arg = p};
	enum err e;

	memcpy(after, p->last_name, p->last_name_len);
	walk.after = slice(after, p->last_name_len);
	p->tx = tx;
	p->nstreams = p->looked_at = 0;
	buf_reset(&p->names);
	/* With room for all, so that none of them moves. */
	if (!buf_reserve(&p->names, STREAMS_AT_ONCE * STREAM_MAX_META_NAME))
		return ERR_NO_MEMORY;
	if ((e = tbl_streams_each(tx, &walk)) == ERR_TOO_LARGE)
		e = ERR_OK;
	if (e != ERR_OK) { /* the next look begins here again */
		memcpy(p->last_name, after, walk.after.n);
		p->last_name_len = walk.after.n;
	}
	return e;
}

/* Whether the limits hide the event. */
static bool
is_hidden(const struct settings_limits *l, int64_t number, int64_t created)
{
	return number < l->first || created < l->oldest;
}

/* How many more events of this stream the next transaction can take. */
static size_t
room_for(const struct pass *p, const struct candidate *c)
{
	size_t n = EVENTS_AT_ONCE - p->nvictims, fit;

	if (p->victim_bytes >= BYTES_AT_ONCE)
		return 0;
	fit = (BYTES_AT_ONCE - p->victim_bytes) / (c->mean_bytes + 1) + 1;
	return n < fit ? n : fit;
}

/* Whether an event with this number follows, or one behind a gap. */
static enum err
check_succession(
    struct txn *tx, const struct pass *p, int64_t next, int64_t number)
{
	struct events_gap gap;
	enum err e;

	if (number == next)
		return ERR_OK;
	e = tbl_events_find_gap(tx, p->stream->id, next, &gap);
	return e == ERR_OK && gap.to + 1 != number ? ERR_NO_EVENT : e;
}

static enum err
add_victims(
    struct txn *tx, struct pass *p, const struct settings_limits *limits)
{
	struct candidate *c = p->stream;
	struct group *g = &p->groups[p->ngroups];
	int64_t next = c->first;
	size_t i;
	enum err e = ERR_OK;

	*g = (struct group){.stream = c, .first = c->first, .at = p->nvictims};
	for (i = 0; i < page_count(p->page); i++) {
		const struct event *ev = &page_entry(p->page, i)->event;

		if (!is_hidden(limits, ev->number, ev->created) ||
		    (e = check_succession(tx, p, next, ev->number)) != ERR_OK)
			break;
		p->victims[g->at + g->n++] = (struct victim){
		    ev->number, ev->created, event_record_size(ev)};
		next = ev->number + 1;
	}
	p->is_over = g->n == 0 || i < page_count(p->page);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
make_plan(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	const struct candidate *c = p->stream;
	struct events_range range = {.stream_id = c->id, .from = c->first};
	struct events_gap gap;
	struct stream_record r;
	struct settings_limits limits;
	enum err e;

	page_reset(p->page);
	if ((e = tbl_streams_get(tx, c->name, &r)) != ERR_OK ||
	    (e = find_limits(tx, c, &r, &limits)) != ERR_OK)
		return e;
	e = tbl_events_find_gap(tx, c->id, c->first, &gap);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (e == ERR_OK)
		range.from = gap.to + 1;
	e = ERR_OK;
	range.to = range.from + (int64_t)p->want - 1;
	if (range.to > r.last)
		range.to = r.last;
	if (range.to >= range.from)
		e = tbl_events_read(tx, p->page, &range);
	/* The events are long: go on with those that fit. */
	if (e != ERR_OK && (e != ERR_TOO_LARGE || page_count(p->page) == 0))
		return e;
	return add_victims(tx, p, &limits);
}

/*
 * Remove events of one stream.  Its settings may have changed since they were
 * found, so that it shows them again; then they stay.
 */
static enum err
remove_group(struct pass *p, struct rows *rs, const struct group *g)
{
	struct slice name = g->stream->name;
	struct settings_limits limits;
	struct target t;
	size_t i;
	enum err e = target_load(rs->tx, &t, name);

	if (e != ERR_OK)
		return e;
	if (t.record.id != g->stream->id || t.record.first != g->first)
		return ERR_CORRUPT;
	if ((e = find_limits(rs->tx, g->stream, &t.record, &limits)) != ERR_OK)
		return e;
	for (i = 0; i < g->n; i++) {
		const struct victim *v = &p->victims[g->at + i];

		if (!is_hidden(&limits, v->number, v->created))
			break;
		if (v->number != t.record.first &&
		    (e = rows_remove_gap(rs, &t)) != ERR_OK)
			return e;
		e = rows_remove_first(rs, &t, v->bytes);
		if (e != ERR_OK)
			return e;
		p->removed_bytes += v->bytes;
	}
	p->removed += i;
	return i == 0 ? ERR_OK : rows_save(rs, &t);
}

/* Begin the transaction.  From here on appends wait for its end. */
static enum err
begin_removing(struct txn *tx, struct pass *p, struct rows *rs)
{
	enum err e = rows_begin(rs, tx);

	p->begun = clock_mono_ms();
	p->position = rs->next.position;
	return e;
}

static enum err
remove_groups(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	struct rows rows = {.indexing = NULL};
	size_t i;
	enum err e;

	p->removed = p->removed_bytes = 0;
	if ((e = begin_removing(tx, p, &rows)) != ERR_OK)
		return e;
	for (i = 0; i < p->ngroups; i++)
		if ((e = remove_group(p, &rows, &p->groups[i])) != ERR_OK)
			return e;
	return rows_end(&rows);
}

/* Pause if others appended meanwhile.  ERR_UNAVAILABLE: stop. */
static enum err
rest_if_others_append(struct pass *p, int64_t took_ms)
{
	int64_t ms = REST_FACTOR * took_ms + LEAST_REST;

	if (p->position != p->last_position)
		clock_sleep_ms(ms < LONGEST_REST ? ms : LONGEST_REST);
	p->last_position = p->position;
	return p->s->go_on == NULL || p->s->go_on(p->s->arg, p->s)
		   ? ERR_OK
		   : ERR_UNAVAILABLE;
}

/* Log it if the stream is damaged, and go on; return other errors. */
static enum err
pass_over_damage(struct pass *p, const struct candidate *c, enum err e)
{
	char quoted[LOG_QUOTE_SIZE];

	if (e != ERR_CORRUPT && e != ERR_NO_STREAM && e != ERR_TOO_LARGE)
		return e;
	log_warn("scavenge", "stream=%s skipped: %s",
	    log_quote_data(quoted, c->name), err_text(e));
	p->s->damaged++;
	return ERR_OK;
}

/* Run a transaction that writes, if the disk has room for it. */
static enum err
write_in_store(struct pass *p, txn_body_f *body)
{
	if (!disk_space_allows_upkeep(p->env, 0))
		return ERR_DISK_FULL;
	return txn_run_once(p->env, TXN_WRITE_LATER, body, p);
}

static enum err
remove_batch(struct pass *p)
{
	enum err e;

	if (p->ngroups == 0)
		return ERR_OK;
	e = write_in_store(p, remove_groups);
	if (e == ERR_OK) {
		p->s->events += p->removed;
		p->s->bytes += p->removed_bytes;
	} else {
		e = pass_over_damage(p, p->groups[0].stream, e);
	}
	p->nvictims = p->victim_bytes = p->ngroups = 0;
	return e == ERR_OK
		   ? rest_if_others_append(p, clock_mono_ms() - p->begun)
		   : e;
}

/* Add the events that were found to the next transaction. */
static void
accept_plan(struct pass *p, struct candidate *c)
{
	const struct group *g = &p->groups[p->ngroups];
	size_t i;

	for (i = 0; i < g->n; i++)
		p->victim_bytes += p->victims[g->at + i].bytes;
	p->nvictims += g->n;
	if (g->n == 0)
		return;
	c->first = p->victims[p->nvictims - 1].number + 1;
	p->ngroups++;
}

static enum err
scavenge_events(struct pass *p, struct candidate *c)
{
	enum err e = ERR_OK;

	p->stream = c;
	p->is_over = false;
	while (e == ERR_OK && !p->is_over && c->first <= c->last) {
		if ((p->want = room_for(p, c)) == 0) {
			e = remove_batch(p);
			continue;
		}
		e = txn_run_once(p->env, TXN_READ, make_plan, p);
		if (e == ERR_OK)
			accept_plan(p, c);
		else if ((e = pass_over_damage(p, c, e)) == ERR_OK)
			return ERR_OK;
	}
	return e;
}

static enum err
forget_ids(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	struct rows rows = {.indexing = NULL};
	struct target t;
	enum err e;

	p->forgotten = EVENTS_AT_ONCE;
	if ((e = begin_removing(tx, p, &rows)) != ERR_OK ||
	    (e = target_load(tx, &t, p->gone->name)) != ERR_OK ||
	    (e = rows_forget_ids(&rows, &t, &p->forgotten)) != ERR_OK)
		return e;
	return p->forgotten == 0 ? ERR_OK : rows_save(&rows, &t);
}

static enum err
scavenge_ids(struct pass *p, const struct candidate *c)
{
	enum err e;

	/* Events are removed before their ids. */
	if ((e = remove_batch(p)) != ERR_OK)
		return e;
	p->gone = c;
	do {
		e = write_in_store(p, forget_ids);
		if (e != ERR_OK)
			return pass_over_damage(p, c, e);
		p->s->ids += p->forgotten;
		e = rest_if_others_append(p, clock_mono_ms() - p->begun);
	} while (e == ERR_OK && p->forgotten == EVENTS_AT_ONCE);
	return e;
}

static enum err
scavenge_streams(struct pass *p)
{
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < p->nstreams && e == ERR_OK; i++) {
		e = scavenge_events(p, &p->streams[i]);
		if (e == ERR_OK && p->streams[i].has_ids)
			e = scavenge_ids(p, &p->streams[i]);
	}
	/* The next look overwrites what these groups point to. */
	return e == ERR_OK ? remove_batch(p) : e;
}

static enum err
remove_hidden(struct pass *p)
{
	enum err e;

	do {
		e = txn_run_once(p->env, TXN_READ, look_at_streams, p);
		if (e == ERR_OK)
			e = scavenge_streams(p);
		if (e == ERR_OK)
			p->s->streams += p->looked_at;
		if (e == ERR_OK)
			e = rest_if_others_append(p, 0);
	} while (e == ERR_OK && p->looked_at == STREAMS_AT_ONCE);
	return e;
}

uint64_t
scavenge_count_bytes(struct env *env)
{
	uint64_t n = 0;
	enum table t;

	reclaim_count_bytes(env, &n);
	for (t = 0; t < tables_count(); t++)
		n += env_table_bytes(env, t);
	return n;
}

enum err
scavenge_run(struct env *env, struct scavenge *s)
{
	struct pass *p = xcalloc(1, sizeof(*p));
	int64_t start = clock_mono_ms();
	enum err e;

	p->s = s;
	p->env = env;
	p->page = page_new();
	*s = (struct scavenge){.go_on = s->go_on,
	    .arg = s->arg,
	    .bytes_before = scavenge_count_bytes(env)};
	e = disk_space_allows_upkeep(env, 0) ? remove_hidden(p) : ERR_DISK_FULL;
	s->bytes_after = scavenge_count_bytes(env);
	s->ms = clock_mono_ms() - start;
	page_free(&p->page);
	buf_fini(&p->names);
	free(p);
	return e;
}
