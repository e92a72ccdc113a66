#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/access/queries.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/events/query.h"
#include "store/events/tag_rule.h"
#include "store/index/indexing.h"
#include "store/index/query_scan.h"
#include "store/read/source.h"
#include "store/write/condition.h"
#include "store/write/erasure.h"
#include "store/write/rows.h"

/* Comparing so many bytes of tags with a name costs as much as an event. */
#define TAG_BYTES_PER_READ 4096

/* A condition while it is checked. */
struct trial {
	struct condition *condition;
	struct rows *rows;
	const struct identity *who;
	const struct tag_rules *rules;
	struct query_scan *scan;
	struct page *page;
	struct buf tags;
	size_t cost, max_cost; /* in this transaction */
	bool is_refused;
};

struct condition *
condition_new(struct query *q, int64_t after)
{
	struct condition *c = xmalloc(sizeof(*c));

	assert(after >= -1);
	c->query = q;
	c->after = after;
	c->outcome = ERR_OK;
	c->is_resumed = false;
	return c;
}

void
condition_free(struct condition **c)
{
	if (*c != NULL)
		query_free(&(*c)->query);
	free(*c);
	*c = NULL;
}

static enum err
check_all_right(const struct trial *t)
{
	struct stream s;
	enum err e = stream_lookup(t->rows->tx, slice_str("$all"), &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	return access_read_chosen(t->rows->tx, t->who, &s);
}

/* Whether an index has an entry after the condition's position. */
static enum err
has_grown(const struct trial *t, const struct index_name *index, bool *has)
{
	int64_t newest = -1;
	enum err e = indexing_newest(t->rows->indexing, index, &newest);

	*has = newest > t->condition->reached.cleared;
	return e;
}

/*
 * Check that an item's indexes are complete.  Most conditions are decided here,
 * by the newest blocks that the writer remembers: an item cannot match unless
 * each of its tags has a new entry.
 */
static enum err
inspect_item(
    const struct trial *t, const struct query_item *item, bool *may_match)
{
	struct index_name index = {.kind = INDEX_TAG};
	bool has_all = true, has;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < item->ntags && e == ERR_OK; i++) {
		index.of = item->tags[i];
		e = has_grown(t, &index, &has);
		has_all = has_all && has;
	}
	*may_match = *may_match || has_all;
	if (item->ntags > 0)
		return e;
	index.kind = INDEX_TYPE;
	for (i = 0; i < item->ntypes && e == ERR_OK; i++) {
		index.of = item->types[i];
		e = has_grown(t, &index, &has);
	}
	return item->ntypes == 0 ? check_all_right(t) : e;
}

static enum err
record_match(const struct trial *t, struct stream *s, const struct event *ev)
{
	struct condition_match *m = &t->condition->match;
	enum err e = access_read(t->rows->tx, t->who, s);

	if (e == ERR_DENIED && t->is_refused)
		return ERR_OK;
	*m = (struct condition_match){.position = ev->position};
	if (e != ERR_OK)
		return e == ERR_DENIED ? ERR_WRONG_VERSION : e;
	m->number = ev->number;
	m->id = ev->id;
	m->stream_len = s->name.n;
	memcpy(m->stream, s->name.p, s->name.n);
	m->type_len = ev->type.n;
	memcpy(m->type, ev->type.p, ev->type.n);
	return ERR_WRONG_VERSION;
}

/* ERR_DEADLOCK: only the offloaded event can tell whether it still counts. */
static enum err
check_not_erased(struct txn *tx, const struct offloaded_event *known)
{
	struct stream_record unused;
	enum err e = ERR_NO_STREAM;

	if (known->may_be_erased)
		e = tbl_streams_get(tx, slice_str(ERASURE_STREAM), &unused);
	if (e == ERR_OK)
		return ERR_DEADLOCK;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/*
 * As try_candidate(), after the read of the event has failed because it is
 * offloaded.  That failure stands only if the indexes and the times of its
 * segment leave a doubt.  A match is told by its position alone.
 */
static enum err
try_offloaded(
    struct trial *t, const struct stream *s, const struct all_row *row)
{
	struct txn *tx = t->rows->tx;
	struct offloaded_event known;
	uint64_t position;
	bool matches = false;
	enum err e = tbl_events_position(tx, s->id, row->number, &position);

	if (e != ERR_OK ||
	    (e = event_log_describe_offloaded(tx, position, &known)) != ERR_OK)
		return e;
	if (!t->is_refused && position == row->position &&
	    known.max_time >= s->oldest)
		e = query_scan_matches(t->scan, row, &matches, &t->cost);
	if (e == ERR_OK && matches)
		e = known.min_time < s->oldest ? ERR_DEADLOCK
					       : check_not_erased(tx, &known);
	if (e != ERR_OK)
		return e == ERR_BEHIND ? ERR_DEADLOCK : e;
	event_log_do_without(tx);
	if (!matches)
		return ERR_OK;
	t->condition->match = (struct condition_match){.position = position};
	return ERR_WRONG_VERSION;
}

/* ERR_WRONG_VERSION: the event is shown by its stream, and matches. */
static enum err
try_candidate(struct trial *t, const struct all_row *row)
{
	char name[STREAM_MAX_META_NAME];
	struct txn *tx = t->rows->tx;
	const struct event *ev;
	struct stream s;
	size_t n;
	enum err e = tbl_streams_name(tx, row->stream_id, name, &n);

	page_reset(t->page);
	t->cost++;
	if (e != ERR_OK || name_is_system(slice(name, n)))
		return e;
	if ((e = stream_lookup(tx, slice(name, n), &s)) == ERR_OK &&
	    (e = stream_event(tx, &s, row->number, t->page)) == ERR_DEADLOCK &&
	    tx->lacks_chunk)
		return try_offloaded(t, &s, row);
	if (e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT)
		return ERR_OK;
	if (e != ERR_OK)
		return e;
	ev = &page_entry(t->page, 0)->event;
	t->cost += event_record_size(ev) / SOURCE_LARGE;
	tag_rules_apply(t->rules,
	    &(struct tagged_event){.stream = s.name, .event = ev}, &t->tags);
	if (buf_failed(&t->tags))
		return ERR_NO_MEMORY;
	t->cost += t->tags.n * t->condition->query->nnames / TAG_BYTES_PER_READ;
	if (ev->position != row->position || slice_is(ev->type, LINK_TYPE) ||
	    !query_matches(t->condition->query, ev->type, buf_slice(&t->tags)))
		return ERR_OK;
	return record_match(t, &s, ev);
}

/* Continue the current pass.  ERR_BUSY: this transaction has done enough. */
static enum err
search_back(struct trial *t, struct condition_progress *p)
{
	const struct query_range range = {.query = t->condition->query,
	    .rules = t->rules,
	    .first = p->cleared + 1,
	    .last = p->next,
	    .is_back = true};
	struct all_row row;
	enum err e = query_scan_new(&t->scan, t->rows->tx, &range);

	while (e == ERR_OK) {
		e = query_scan_next(t->scan, &row, &t->cost, t->max_cost);
		if (e == ERR_TOO_COMPLEX ||
		    (e == ERR_OK && t->cost > t->max_cost &&
			(int64_t)row.position < range.last)) {
			p->next = (int64_t)row.position;
			e = ERR_BUSY;
		} else if (e == ERR_OK) {
			e = try_candidate(t, &row);
		}
	}
	query_scan_free(&t->scan);
	if (e != ERR_NO_EVENT)
		return e;
	p->cleared = p->top;
	return ERR_OK;
}

static enum err
search_to_end(struct trial *t, int64_t last)
{
	struct condition_progress *p = &t->condition->reached;
	enum err e = ERR_OK;

	t->page = page_new();
	while (e == ERR_OK && p->cleared < last) {
		if (p->next <= p->cleared)
			p->top = p->next = last;
		e = search_back(t, p);
	}
	page_free(&t->page);
	buf_fini(&t->tags);
	p->cost += t->cost;
	if (e != ERR_BUSY)
		return e;
	if (t->is_refused)
		return ERR_OK;
	return p->cost > CONDITION_MAX_COST ? ERR_TOO_COMPLEX : ERR_BUSY;
}

/* Clients of a move's source may hold any position below the floor. */
static bool
is_beyond_end(int64_t position, const struct counters *next)
{
	return position >= (int64_t)next->position &&
	       position >= (int64_t)next->floor;
}

static enum err
try_condition(struct trial *t)
{
	const struct condition *c = t->condition;
	const int64_t last = (int64_t)t->rows->next.position - 1;
	bool may_match = false;
	size_t i;
	enum err e;

	if (!c->is_resumed &&
	    c->query->nnames + c->query->n > CONDITION_FIRST_COST)
		return ERR_BUSY;
	if ((e = query_access_check(t->rows->tx, t->who, c->query)) != ERR_OK)
		return e;
	e = tbl_backup_check_position(
	    t->rows->tx, c->after, t->rows->next.position);
	if (e == ERR_PAST_END || is_beyond_end(c->after, &t->rows->next))
		return ERR_INVALID;
	if (e != ERR_OK)
		return e;
	if (t->rows->indexing == NULL)
		return ERR_BEHIND;
	for (i = 0; i < c->query->n && e == ERR_OK; i++)
		e = inspect_item(t, &c->query->items[i], &may_match);
	if (e != ERR_OK || !may_match || c->after >= last)
		return e;
	if ((e = defaults_get_tag_rules(t->rows->tx, &t->rules)) != ERR_OK ||
	    (e = indexing_write(t->rows->indexing)) != ERR_OK)
		return e;
	return search_to_end(t, last);
}

enum err
condition_check(struct condition *c, struct rows *rows,
    const struct identity *who, bool is_refused)
{
	struct trial t = {.condition = c,
	    .rows = rows,
	    .who = who,
	    .max_cost =
		c->is_resumed ? CONDITION_STEP_COST : CONDITION_FIRST_COST,
	    .is_refused = is_refused};
	enum err e;

	if (!c->is_resumed)
		c->saved = (struct condition_progress){
		    .cleared = c->after, .next = -1};
	c->reached = c->saved;
	e = c->outcome = try_condition(&t);
	return e == ERR_WRONG_VERSION || e == ERR_DENIED || e == ERR_BEHIND ||
		       e == ERR_TOO_COMPLEX || e == ERR_INVALID || e == ERR_BUSY
		   ? ERR_OK
		   : e;
}

void
condition_resume(struct condition *c)
{
	assert(c->outcome == ERR_BUSY);
	c->saved = c->reached;
	c->is_resumed = true;
}
