#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/move.h"
#include "store/events/query.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"
#include "store/index/cursor.h"
#include "store/index/query_scan.h"

#define ROWS 64 /* of $all, at a time */

/* An index is used if it is at most so many times as long as the shortest. */
#define LENGTH_RATIO (INDEX_BLOCK / 2)

/* So many moves of a cursor in memory cost as much as reading an event. */
#define MOVES_PER_READ 64

/*
 * A place is a position, negated if the scan goes back: so places always rise.
 */
#define NO_PLACE INT64_MAX

/* What an event must be in: the index of a tag, or that of any of the types. */
struct term {
	struct index_cursor *cursors;
	size_t n;
	uint64_t length;
};

struct item_scan {
	struct term *terms; /* the shortest first */
	size_t n;
	int64_t place; /* no candidate lies before it */
	bool is_found; /* all terms have it */
	struct index_entry entry;
};

struct query_scan {
	struct txn *tx;
	struct query_range range;
	int64_t begin, end; /* the first and the last place */
	bool has_types;     /* their indexes have every event of the range */
	struct index_cursor *cursors;
	struct term *terms;
	size_t ncursors, nterms; /* in use */
	struct item_scan *items;
	size_t nitems; /* 0: no index helps, and $all is read */
	size_t moves;  /* that have not been charged */

	struct all_row rows[ROWS];
	size_t nrows, next_row;
};

/* It also turns a place into its position. */
static int64_t
place_of_position(const struct query_scan *s, int64_t position)
{
	return s->range.is_back ? -position : position;
}

static enum err
add_term(struct query_scan *s, enum index_kind kind, const struct slice *names,
    size_t n)
{
	struct term *t = &s->terms[s->nterms++];
	struct index_name name = {.kind = kind};
	struct index_cursor *c;
	enum err e = ERR_OK;

	*t = (struct term){.cursors = &s->cursors[s->ncursors]};
	for (; t->n < n && e == ERR_OK; t->n++) {
		name.of = names[t->n];
		if (kind == INDEX_TAG)
			name.rule =
			    tag_rules_id(s->range.rules, tag_key(name.of));
		c = &s->cursors[s->ncursors++];
		c->tx = s->tx;
		c->is_back = s->range.is_back;
		index_key_make(&c->key, &name);
		e = index_cursor_open(c);
		t->length += c->length;
	}
	return e;
}

static int
compare_terms(const void *first, const void *second)
{
	const struct term *a = first, *b = second;

	return (a->length > b->length) - (a->length < b->length);
}

/* Beside a tag that has few events, the types are not worth opening. */
static enum err
plan_item(struct query_scan *s, const struct query_item *asked)
{
	struct item_scan *it = &s->items[s->nitems++];
	uint64_t shortest = UINT64_MAX;
	size_t i;
	enum err e = ERR_OK;

	*it = (struct item_scan){
	    .terms = &s->terms[s->nterms], .place = s->begin};
	for (i = 0; i < asked->ntags && e == ERR_OK && shortest > 0; i++) {
		e = add_term(s, INDEX_TAG, &asked->tags[i], 1);
		if (it->terms[i].length < shortest)
			shortest = it->terms[i].length;
	}
	if (e == ERR_OK && asked->ntypes > 0 && s->has_types &&
	    shortest > INDEX_BLOCK)
		e = add_term(s, INDEX_TYPE, asked->types, asked->ntypes);
	it->n = (size_t)(&s->terms[s->nterms] - it->terms);
	qsort(it->terms, it->n, sizeof(*it->terms), compare_terms);
	while (it->terms[it->n - 1].length >
	       it->terms[0].length * LENGTH_RATIO + INDEX_BLOCK)
		it->n--;
	return e;
}

static bool
is_indexed(const struct query_scan *s)
{
	const struct query *q = s->range.query;
	size_t i;

	for (i = 0; i < q->n; i++)
		if (q->items[i].ntags == 0 &&
		    (q->items[i].ntypes == 0 || !s->has_types))
			return false;
	return true;
}

static enum err
plan_intersection(struct query_scan *s, const struct index_key *keys, size_t n)
{
	struct index_cursor *c;
	enum err e = ERR_OK;

	s->cursors = xcalloc(n, sizeof(*s->cursors));
	s->terms = xcalloc(n, sizeof(*s->terms));
	s->items = xmalloc(sizeof(*s->items));
	s->items[s->nitems++] =
	    (struct item_scan){.terms = s->terms, .n = n, .place = s->begin};
	for (c = s->cursors; c < s->cursors + n && e == ERR_OK; c++) {
		c->tx = s->tx;
		c->key = *keys++;
		c->is_back = s->range.is_back;
		e = index_cursor_open(c);
		s->terms[s->nterms++] = (struct term){c, 1, c->length};
	}
	qsort(s->terms, n, sizeof(*s->terms), compare_terms);
	return e;
}

enum err
query_scan_new(
    struct query_scan **sp, struct txn *tx, const struct query_range *range)
{
	struct query_scan *s = *sp = xcalloc(1, sizeof(*s));
	const struct query *q = range->query;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	s->tx = tx;
	s->range = *range;
	s->begin = range->is_back ? -range->last : range->first;
	s->end = range->is_back ? -range->first : range->last;
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (q == NULL)
		return plan_intersection(s, range->keys, range->nkeys);
	s->has_types = (uint64_t)range->first >= move.unindexed_end;
	if (!is_indexed(s))
		return ERR_OK;
	if ((s->cursors = malloc(q->nnames * sizeof(*s->cursors))) == NULL)
		return ERR_NO_MEMORY;
	s->terms = xcalloc(q->nnames, sizeof(*s->terms));
	s->items = xcalloc(q->n, sizeof(*s->items));
	for (e = ERR_OK; e == ERR_OK && s->nitems < q->n;)
		e = plan_item(s, &q->items[s->nitems]);
	return e;
}

void
query_scan_free(struct query_scan **sp)
{
	struct query_scan *s = *sp;

	if (s == NULL)
		return;
	free(s->cursors);
	free(s->terms);
	free(s->items);
	free(s);
	*sp = NULL;
}

/* Find the term's first entry from the item's place on; *found is its place. */
static enum err
seek_term(struct query_scan *s, struct item_scan *it, const struct term *t,
    int64_t *found)
{
	const uint64_t position = (uint64_t)place_of_position(s, it->place);
	struct index_cursor *c;
	int64_t place;
	enum err e = ERR_OK;

	*found = NO_PLACE;
	for (c = t->cursors; c < t->cursors + t->n && e == ERR_OK; c++) {
		e = index_cursor_seek(c, position);
		s->moves += 1 + c->reads * MOVES_PER_READ;
		c->reads = 0;
		if (c->is_done)
			continue;
		place = place_of_position(
		    s, (int64_t)index_cursor_entry(c)->position);
		if (place < *found) {
			*found = place;
			it->entry = *index_cursor_entry(c);
		}
	}
	return e;
}

/* Confirm the item's place, or move it to where a term has its next entry. */
static enum err
leapfrog(struct query_scan *s, struct item_scan *it)
{
	int64_t found = it->place;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < it->n && e == ERR_OK && found == it->place; i++)
		e = seek_term(s, it, &it->terms[i], &found);
	it->is_found = found == it->place || it->n == 1;
	it->place = found;
	return e;
}

static struct item_scan *
min_item(struct query_scan *s)
{
	struct item_scan *it, *min = s->items;

	for (it = s->items; it < s->items + s->nitems; it++)
		if (it->place < min->place ||
		    (it->place == min->place && it->is_found))
			min = it;
	s->moves += s->nitems / 8;
	return min;
}

static void
read_candidate(
    struct query_scan *s, const struct item_scan *found, struct all_row *row)
{
	const int64_t place = found->place;
	struct item_scan *it;

	*row = (struct all_row){
	    found->entry.position, found->entry.stream_id, found->entry.number};
	for (it = s->items; it < s->items + s->nitems; it++)
		if (it->place == place) {
			it->place++;
			it->is_found = false;
		}
}

static enum err
next_of_all(struct query_scan *s, struct all_row *row)
{
	const bool is_back = s->range.is_back;
	enum err e;

	if (s->begin > s->end)
		return ERR_NO_EVENT;
	if (s->next_row == s->nrows) {
		s->next_row = 0;
		s->nrows = ROWS;
		e = (is_back ? tbl_all_read_back : tbl_all_read)(s->tx,
		    (uint64_t)place_of_position(s, s->begin) + is_back, s->rows,
		    &s->nrows);
		if (e != ERR_OK || s->nrows == 0)
			return e == ERR_OK ? ERR_NO_EVENT : e;
	}
	*row = s->rows[s->next_row++];
	s->begin = place_of_position(s, (int64_t)row->position) + 1;
	return s->begin - 1 <= s->end ? ERR_OK : ERR_NO_EVENT;
}

enum err
query_scan_next(
    struct query_scan *s, struct all_row *row, size_t *cost, size_t max)
{
	struct item_scan *it;
	enum err e;

	if (s->nitems == 0)
		return next_of_all(s, row);
	while ((it = min_item(s))->place <= s->end) {
		*cost += s->moves / MOVES_PER_READ;
		s->moves %= MOVES_PER_READ;
		if (it->is_found) {
			read_candidate(s, it, row);
			return ERR_OK;
		}
		row->position = (uint64_t)place_of_position(s, it->place);
		if (*cost > max && it->place > s->begin)
			return ERR_TOO_COMPLEX;
		if ((e = leapfrog(s, it)) != ERR_OK)
			return e;
	}
	return ERR_NO_EVENT;
}

struct membership {
	const struct query_scan *scan;
	const struct all_row *row;
	size_t *cost;
};

/* ERR_NO_EVENT: the index lacks the row's event. */
static enum err
check_index(const struct membership *m, enum index_kind kind, struct slice of)
{
	struct index_name name = {.kind = kind, .of = of};
	struct index_cursor c = {.tx = m->scan->tx};
	const struct index_entry *entry;
	enum err e;

	if (kind == INDEX_TAG)
		name.rule = tag_rules_id(m->scan->range.rules, tag_key(of));
	index_key_make(&c.key, &name);
	if ((e = index_cursor_open(&c)) == ERR_OK)
		e = index_cursor_seek(&c, m->row->position);
	*m->cost += c.reads;
	if (e != ERR_OK || c.is_done)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	entry = index_cursor_entry(&c);
	return entry->position == m->row->position &&
		       entry->number == m->row->number
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/* ERR_NO_EVENT: the item does not match. */
static enum err
check_item(const struct membership *m, const struct query_item *item)
{
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < item->ntags && e == ERR_OK; i++)
		e = check_index(m, INDEX_TAG, item->tags[i]);
	if (e != ERR_OK || (item->ntypes == 0 && item->ntags > 0))
		return e;
	if (item->ntypes == 0 || !m->scan->has_types)
		return ERR_BEHIND;
	for (i = 0, e = ERR_NO_EVENT; i < item->ntypes && e == ERR_NO_EVENT;
	     i++)
		e = check_index(m, INDEX_TYPE, item->types[i]);
	return e;
}

enum err
query_scan_matches(struct query_scan *s, const struct all_row *row,
    bool *matches, size_t *cost)
{
	const struct membership m = {s, row, cost};
	const struct query *q = s->range.query;
	enum err e = ERR_NO_EVENT;
	size_t i;

	for (i = 0; i < q->n && e == ERR_NO_EVENT; i++)
		e = check_item(&m, &q->items[i]);
	*matches = e == ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
