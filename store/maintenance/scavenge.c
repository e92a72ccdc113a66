#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/scavenged.h"
#include "store/maintenance/pace.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/scavenge.h"
#include "store/maintenance/scavenge_batch.h"
#include "store/maintenance/scavenge_walk.h"

#define STREAMS_AT_ONCE  500    /* looked at in one snapshot */
#define STREAMS_PER_PLAN 100000 /* at most, so that progress shows */

/* Of a batch's events, unless a single one has more. */
#define BATCH_MAX_BYTES ((size_t)1 << 20)

struct pass {
	struct scavenge *s;
	struct pace pace;

	struct scavenge_walk walk;
	struct txn *tx;
	size_t looked_at; /* in this snapshot */
	bool has_seen_all;

	struct scavenge_plan plan;
	struct buf names; /* of its streams */
	struct scavenge_batch batch;
	size_t batch_rows, batch_bytes;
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

static void
add_candidate(struct pass *p, struct candidate c)
{
	buf_add_slice(&p->names, c.name);
	c.name.p = p->names.p + p->names.n - c.name.n;
	p->plan.streams[p->plan.nstreams++] = c;
}

/* A tbl_streams_each_f.  ERR_TOO_LARGE: enough streams for now. */
static enum err
look_at_stream(void *arg, struct slice name, const struct stream_record *r)
{
	struct pass *p = arg;
	int64_t n = r->last - r->first + 1;
	struct candidate c = {.name = name,
	    .id = r->id,
	    .first = r->first,
	    .last = r->last,
	    .has_tombstone = r->is_deleted,
	    .mean_bytes = n <= 0 ? 0 : (size_t)(r->bytes / (uint64_t)n)};
	enum err e;

	if (p->looked_at++ == STREAMS_AT_ONCE ||
	    p->plan.nstreams == PLAN_MAX_STREAMS)
		return ERR_TOO_LARGE;
	if ((e = find_whether_gone(p->tx, name, r, &c.is_gone)) != ERR_OK ||
	    (e = scavenge_plan_limits(p->tx, &c, r, &c.limits)) != ERR_OK)
		return e;
	if (c.is_gone && r->forgotten < (uint64_t)(r->last + 1))
		c.ids = (uint64_t)(r->last + 1) - r->forgotten;
	/* The age of events is looked at later. */
	if (c.ids > 0 || (n > 0 && (c.limits.first > c.first ||
				       c.limits.oldest > INT64_MIN)))
		add_candidate(p, c);
	p->s->streams++;
	return ERR_OK;
}

static enum err
look_at_streams(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	enum err e;

	p->tx = tx;
	p->looked_at = 0;
	e = scavenge_walk_continue(tx, &p->walk);
	p->has_seen_all = e == ERR_OK;
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

/* ERR_UNAVAILABLE: stop. */
static enum err
ask_to_go_on(const struct pass *p)
{
	return p->s->go_on == NULL || p->s->go_on(p->s->arg, p->s)
		   ? ERR_OK
		   : ERR_UNAVAILABLE;
}

static enum err
find_candidates(struct pass *p)
{
	const uint64_t end = p->s->streams + STREAMS_PER_PLAN;
	enum err e;

	buf_reset(&p->names);
	/* With room for all, so that none of them moves. */
	if (!buf_reserve(&p->names, PLAN_MAX_STREAMS * STREAM_MAX_META_NAME))
		return ERR_NO_MEMORY;
	do {
		e = txn_run_once(p->pace.env, TXN_READ, look_at_streams, p);
		if (e == ERR_OK)
			e = ask_to_go_on(p);
	} while (e == ERR_OK && !p->has_seen_all && p->s->streams < end &&
		 p->plan.nstreams < PLAN_MAX_STREAMS);
	return e;
}

/* A damaged stream is taken out, so that it does not keep the others. */
static enum err
write_batch(struct pass *p)
{
	struct scavenge_batch *b = &p->batch;
	struct batch_part *failed;
	enum err e;

	if (b->nparts == 0)
		return ERR_OK;
	b->revision = p->plan.revision;
	while ((e = pace_write(&p->pace, scavenge_batch_write, b)) != ERR_OK) {
		if (e != ERR_CORRUPT || b->parts_done >= b->nparts)
			return e;
		failed = &b->parts[b->parts_done];
		failed->stream->damage = e;
		memmove(failed, failed + 1,
		    (--b->nparts - b->parts_done) * sizeof(*failed));
	}
	p->s->events += b->events;
	p->s->bytes += b->bytes;
	p->s->ids += b->ids;
	p->s->held += b->held;
	b->nparts = p->batch_rows = p->batch_bytes = 0;
	return ask_to_go_on(p);
}

/* After a slow batch, the next one is likely to be slow too. */
static size_t
max_rows(const struct pass *p)
{
	return p->batch.used_plan ? BATCH_MAX_ROWS : BATCH_MAX_ROWS / 4;
}

static enum err
add_part(struct pass *p, struct batch_part part)
{
	const size_t rows = part.nvictims + part.max_ids,
		     bytes = part.nvictims * part.stream->mean_bytes;
	enum err e;

	if ((p->batch_rows + rows > max_rows(p) ||
		p->batch_bytes + bytes > BATCH_MAX_BYTES) &&
	    (e = write_batch(p)) != ERR_OK)
		return e;
	p->batch.parts[p->batch.nparts++] = part;
	p->batch_rows += rows;
	p->batch_bytes += bytes;
	return ERR_OK;
}

/* Its victims, and after the last of its events its ids. */
static enum err
add_stream(struct pass *p, struct candidate *c)
{
	const size_t fit = BATCH_MAX_BYTES / (c->mean_bytes + 1) + 1;
	struct batch_part part = {.stream = c, .victims = c->victims};
	size_t left = c->nvictims;
	enum err e = ERR_OK;

	while (e == ERR_OK && c->damage == ERR_OK &&
	       (left > 0 || (c->is_over && c->ids > 0))) {
		part.nvictims = MIN(MIN(left, fit), max_rows(p));
		left -= part.nvictims;
		if (left == 0 && c->is_over)
			part.max_ids =
			    (size_t)MIN(c->ids, BATCH_MAX_ROWS - part.nvictims);
		c->ids -= part.max_ids;
		e = add_part(p, part);
		part.victims += part.nvictims;
	}
	return e;
}

static void
keep_unfinished(struct pass *p)
{
	struct scavenge_plan *plan = &p->plan;
	char quoted[LOG_QUOTE_SIZE];
	struct candidate *c;
	size_t n = 0;

	for (c = plan->streams; c < plan->streams + plan->nstreams; c++)
		if (c->damage != ERR_OK) {
			log_warn("scavenge", "stream=%s skipped: %s",
			    log_quote_data(quoted, c->name),
			    err_text(c->damage));
			if (p->s->damaged < SCAVENGE_MAX_NAMED)
				p->s->damaged_ids[p->s->damaged] = c->id;
			p->s->damaged++;
		} else if (!c->is_over) {
			scavenge_plan_advance(c);
			plan->streams[n++] = *c;
		}
	plan->nstreams = n;
}

static enum err
run_plan(struct pass *p)
{
	enum err e = scavenge_plan_make(p->pace.env, &p->plan);
	size_t i;

	for (i = 0; i < p->plan.nstreams && e == ERR_OK; i++)
		e = add_stream(p, &p->plan.streams[i]);
	if (e == ERR_OK && (e = write_batch(p)) == ERR_OK)
		keep_unfinished(p);
	return e;
}

/* An estimate: by age, any of their events may go. */
static double
count_left(const struct scavenge_plan *plan)
{
	const struct candidate *c;
	double n = 0;

	for (c = plan->streams; c < plan->streams + plan->nstreams; c++)
		n += (double)(c->last - c->first) + 2;
	return n;
}

/* The streams that were looked at count as done as their candidates shrink. */
static enum err
scavenge_next(struct pass *p)
{
	const double from = p->s->ratio;
	enum err e = find_candidates(p);
	const double events = count_left(&p->plan),
		     expected = (double)scavenge_walk_expected(&p->walk) + 1,
		     to = MAX(from, MIN((double)p->s->streams / expected, 1));

	while (e == ERR_OK && p->plan.nstreams > 0) {
		e = run_plan(p);
		p->s->ratio = to - (to - from) * count_left(&p->plan) / events;
	}
	p->s->ratio = to;
	return e;
}

static enum err
remove_hidden(struct pass *p)
{
	enum err e;

	p->walk = (struct scavenge_walk){
	    .each = look_at_stream, .arg = p, .visits_all = p->s->visits_all};
	e = txn_run_once(p->pace.env, TXN_READ, scavenge_walk_begin, &p->walk);
	while (e == ERR_OK && !p->has_seen_all)
		e = scavenge_next(p);
	scavenge_walk_fini(&p->walk);
	return e;
}

/* Of events that earlier scavenges removed, and that are recent no more. */
static enum err
forget_old_positions(struct pass *p)
{
	struct scavenged_list old = {0};
	enum err e;

	while ((e = txn_run_once(p->pace.env, TXN_READ, tbl_scavenged_list_old,
		    &old)) == ERR_OK &&
	       old.n > 0) {
		if ((e = pace_write(&p->pace, tbl_scavenged_delete, &old)) !=
			ERR_OK ||
		    (e = ask_to_go_on(p)) != ERR_OK)
			break;
		old.after = old.keys[old.n - 1];
	}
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
	p->pace.env = env;
	*s = (struct scavenge){.go_on = s->go_on,
	    .arg = s->arg,
	    .visits_all = s->visits_all,
	    .bytes_before = scavenge_count_bytes(env)};
	e = disk_space_allows_upkeep(env, 0) ? remove_hidden(p) : ERR_DISK_FULL;
	if (e == ERR_OK)
		e = forget_old_positions(p);
	s->bytes_after = scavenge_count_bytes(env);
	s->ms = clock_mono_ms() - start;
	buf_fini(&p->names);
	free(p);
	return e;
}
