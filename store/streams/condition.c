#include "config.h"

#include <stdlib.h>

#include "store/base/alloc.h"
#include "store/bdb/tbl_all.h"
#include "store/events/query.h"
#include "store/events/tag_rule.h"
#include "store/streams/access.h"
#include "store/streams/condition.h"
#include "store/streams/defaults.h"
#include "store/streams/indexing.h"
#include "store/streams/link.h"
#include "store/streams/query_access.h"
#include "store/streams/query_scan.h"
#include "store/streams/rows.h"
#include "store/streams/source.h"

/* A condition while it is judged. */
struct trial {
	struct condition *condition;
	struct rows *rows;
	const struct identity *who;
	const struct tag_rules *rules;
	struct page *page;
	struct buf tags;
	size_t cost;
};

struct condition *
condition_new(struct query *q, int64_t after)
{
	struct condition *c = xmalloc(sizeof(*c));

	assert(after >= -1);
	c->query = q;
	c->after = after;
	c->outcome = ERR_OK;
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

	*has = newest > t->condition->after;
	return e;
}

/*
 * Check that an item's indexes are complete.  Most conditions are settled here,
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
note_match(const struct trial *t, struct stream *s, const struct event *ev)
{
	struct condition_match *m = &t->condition->match;
	enum err e = access_read(t->rows->tx, t->who, s);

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
	if ((e = stream_lookup(tx, slice(name, n), &s)) == ERR_OK)
		e = stream_event(tx, &s, row->number, t->page);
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
	if (ev->position != row->position || slice_is(ev->type, LINK_TYPE) ||
	    !query_matches(t->condition->query, ev->type, buf_slice(&t->tags)))
		return ERR_OK;
	return note_match(t, &s, ev);
}

static enum err
search_back(struct trial *t, const struct query_range *range)
{
	struct query_scan *scan;
	struct all_row row;
	enum err e = query_scan_new(&scan, t->rows->tx, range);

	t->page = page_new();
	while (e == ERR_OK) {
		e = query_scan_next(scan, &row, &t->cost, CONDITION_MAX_COST);
		if (e == ERR_OK)
			e = t->cost > CONDITION_MAX_COST
				? ERR_TOO_COMPLEX
				: try_candidate(t, &row);
	}
	query_scan_free(&scan);
	page_free(&t->page);
	buf_fini(&t->tags);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
try_condition(struct trial *t)
{
	const struct condition *c = t->condition;
	struct query_range range = {.query = c->query,
	    .last = (int64_t)t->rows->next.position - 1,
	    .is_back = true};
	bool may_match = false;
	size_t i;
	enum err e = query_access_check(t->rows->tx, t->who, c->query);

	if (e == ERR_OK && t->rows->indexing == NULL)
		e = ERR_BEHIND;
	for (i = 0; i < c->query->n && e == ERR_OK; i++)
		e = inspect_item(t, &c->query->items[i], &may_match);
	if (e != ERR_OK || !may_match || c->after >= range.last)
		return e;
	if ((e = defaults_get_tag_rules(t->rows->tx, &t->rules)) != ERR_OK ||
	    (e = indexing_write(t->rows->indexing)) != ERR_OK)
		return e;
	range.first = c->after + 1;
	range.rules = t->rules;
	return search_back(t, &range);
}

enum err
condition_judge(
    struct condition *c, struct rows *rows, const struct identity *who)
{
	struct trial t = {.condition = c, .rows = rows, .who = who};
	enum err e = c->outcome = try_condition(&t);

	return e == ERR_WRONG_VERSION || e == ERR_DENIED || e == ERR_BEHIND ||
		       e == ERR_TOO_COMPLEX
		   ? ERR_OK
		   : e;
}
