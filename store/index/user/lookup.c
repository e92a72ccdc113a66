#include "config.h"

#include <sys/param.h>

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/tables/all.h"
#include "store/index/user/lookup.h"
#include "store/read/source.h"

/* Read up to a closing quote, and the semicolon after it. */
static bool
take_quoted(struct slice *rest, struct buf *value)
{
	const struct slice s = *rest;
	size_t i;

	for (i = 1; i < s.n && s.p[i] != '"'; i++) {
		if (s.p[i] == '\\' &&
		    (++i == s.n || (s.p[i] != '"' && s.p[i] != '\\')))
			return false;
		buf_add_char(value, s.p[i]);
	}
	*rest = slice_from(s, MIN(i + 2, s.n));
	return i < s.n && (i + 1 == s.n || s.p[i + 1] == ';') &&
	       !buf_failed(value);
}

static bool
add_term(struct index_lookup *l, size_t field, struct slice text)
{
	struct long_id *id = &l->long_ids[l->nlong_ids];

	id->field = field;
	if (!index_term_parse(
		&l->terms[l->nterms++], l->index, field, text, &id->value))
		return false;
	l->nlong_ids += id->value != 0;
	return true;
}

static bool
take_value(struct index_lookup *l, size_t field, struct slice *rest)
{
	struct buf unquoted = {0};
	struct slice value;
	bool is_valid;

	if (slice_starts(*rest, "\"")) {
		is_valid = take_quoted(rest, &unquoted);
		value = unquoted.n > 0 ? buf_slice(&unquoted) : slice("", 0);
	} else {
		value = slice_take(rest, ';');
		is_valid = value.n > 0 && slice_find(value, '"') == value.n;
	}
	is_valid = is_valid && add_term(l, field, value);
	buf_fini(&unquoted);
	return is_valid;
}

/* Read "NAME=".  Returns the field's number, or else the number of fields. */
static size_t
take_field(const struct user_index *x, struct slice *rest)
{
	const struct slice name = slice_take(rest, '=');
	size_t i = rest->p != NULL ? 0 : x->nfields;

	while (i < x->nfields && !slice_eq(x->fields[i].name, name))
		i++;
	return i;
}

static bool
parse_values(struct index_lookup *l, struct slice rest)
{
	const struct user_index *x = l->index;
	struct slice ahead = rest;
	uint64_t seen = 0;
	size_t field;

	if (x->nfields == 1 && take_field(x, &ahead) != 0)
		return add_term(l, 0, rest);
	while (rest.n > 0) {
		if ((field = take_field(x, &rest)) == x->nfields ||
		    (seen >> field & 1) != 0 || !take_value(l, field, &rest))
			return false;
		seen |= UINT64_C(1) << field;
	}
	return seen != 0;
}

enum err
index_lookup_open(struct index_lookup *l, struct txn *tx, struct slice rest)
{
	bool is_waiting;
	enum err e;

	*l = (struct index_lookup){.tx = tx, .screen.tx = tx};
	if ((e = user_index_state_read(tx, &l->state)) != ERR_OK)
		return e;
	l->index = user_indexes_find(l->state.indexes, slice_take(&rest, ':'));
	if (l->index == NULL || !l->index->is_started)
		return ERR_NO_INDEX;
	e = index_screen_is_waiting(tx, &l->state, l->index, &is_waiting);
	if (e != ERR_OK || is_waiting)
		return e != ERR_OK ? e : ERR_NO_INDEX;
	l->filled = MIN(
	    index_progress_of(&l->state.progress, l->index->id), l->state.end);
	l->end = l->index->is_compiled ? l->state.end : l->filled;
	if (rest.p != NULL)
		return parse_values(l, rest) ? ERR_OK : ERR_INDEX_VALUE;
	l->terms[l->nterms++].index = l->index->id;
	return ERR_OK;
}

void
index_lookup_close(struct index_lookup *l)
{
	query_scan_free(&l->scan);
	user_indexes_release(&l->state.indexes);
	buf_fini(&l->postings);
}

void
index_lookup_begin(struct index_lookup *l, const struct query_range *range)
{
	l->range = *range;
	l->range.query = NULL;
	l->range.last = MIN(range->last, (int64_t)l->end - 1);
}

/* ERR_NO_EVENT: it only shares a key with one of them. */
static enum err
check_long_ids(const struct index_lookup *l, const struct indexing_event *ie)
{
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < l->nlong_ids && e == ERR_OK; i++)
		e = long_id_check(l->tx, l->index, &l->long_ids[i], ie);
	return e;
}

static enum err
next_checked(
    struct index_lookup *l, struct all_row *row, size_t *cost, size_t max)
{
	struct scanned_event found;
	enum err e;

	while ((e = query_scan_next(l->scan, row, cost, max)) == ERR_OK &&
	       l->nlong_ids > 0) {
		if (*cost > max)
			return ERR_TOO_COMPLEX;
		if ((e = index_record_scan(l->tx, row->position,
			 row->position + 1, &found)) == ERR_OK)
			e = check_long_ids(l, &found.of);
		if (e != ERR_NO_EVENT)
			break;
		++*cost;
	}
	return e;
}

static enum err
next_indexed(
    struct index_lookup *l, struct all_row *row, size_t *cost, size_t max)
{
	struct index_key keys[USER_INDEX_MAX_FIELDS];
	struct query_range range = l->range;
	enum err e = ERR_OK;
	size_t i;

	range.last = MIN(range.last, (int64_t)l->filled - 1);
	if (range.first > range.last)
		return ERR_NO_EVENT;
	if (l->scan == NULL) {
		for (i = 0; i < l->nterms; i++)
			index_key_make_user(
			    &keys[i], l->index->id, l->terms[i].digest);
		range.keys = keys;
		range.nkeys = l->nterms;
		e = query_scan_new(&l->scan, l->tx, &range);
	}
	return e == ERR_OK ? next_checked(l, row, cost, max) : e;
}

/* ERR_NO_EVENT: it lacks one of the terms. */
static enum err
match_event(struct index_lookup *l, const struct indexing_event *ie)
{
	struct index_record record;
	size_t i, j, found = 0;

	if (!index_record_init(&record, ie))
		return ERR_NO_EVENT;
	buf_reset(&l->postings);
	postings_add(&l->postings, l->index, &record);
	index_record_fini(&record);
	for (i = 0; i < postings_count(&l->postings); i++)
		for (j = 0; j < l->nterms; j++)
			found += memcmp(&postings_at(&l->postings, i)->term,
				     &l->terms[j], sizeof(*l->terms)) == 0;
	if (buf_failed(&l->postings))
		return ERR_NO_MEMORY;
	return found == l->nterms ? check_long_ids(l, ie) : ERR_NO_EVENT;
}

/* The same after the screen.  The size of a closed event costs nothing. */
static enum err
match_screened(
    struct index_lookup *l, struct scanned_event *found, size_t *cost)
{
	enum index_verdict verdict;
	enum err e = index_screen_judge(&l->screen, l->index, found, &verdict);

	if (e != ERR_OK || verdict == INDEX_HAS_LOST_RIGHT)
		return e != ERR_OK ? e : ERR_NO_INDEX;
	if (verdict != INDEX_SEES)
		return ERR_NO_EVENT;
	if ((e = match_event(l, &found->of)) == ERR_NO_EVENT)
		*cost += found->event.data.n / SOURCE_LARGE;
	return e;
}

/* Take the next event of the range that the rows do not cover. */
static enum err
take_unindexed(struct index_lookup *l, struct scanned_event *found)
{
	const uint64_t first = MAX((uint64_t)l->range.first, l->filled),
		       end = (uint64_t)(l->range.last + 1);
	struct all_row row = {.position = first};
	size_t n = first < end;
	enum err e =
	    l->range.is_back ? tbl_all_read_back(l->tx, end, &row, &n) : ERR_OK;

	if (e == ERR_OK && (n == 0 || row.position < first))
		e = ERR_NO_EVENT;
	if (e != ERR_OK ||
	    (e = index_record_scan(l->tx, row.position, end, found)) != ERR_OK)
		return e;
	if (l->range.is_back)
		l->range.last = (int64_t)found->event.position - 1;
	else
		l->range.first = (int64_t)found->event.position + 1;
	return ERR_OK;
}

static enum err
next_unindexed(
    struct index_lookup *l, struct all_row *row, size_t *cost, size_t max)
{
	struct scanned_event found;
	enum err e;

	while ((e = take_unindexed(l, &found)) == ERR_OK) {
		*row = (struct all_row){found.event.position,
		    found.of.stream_id, found.event.number};
		if (*cost > max)
			return ERR_TOO_COMPLEX;
		if ((e = match_screened(l, &found, cost)) != ERR_NO_EVENT)
			return e;
		++*cost;
	}
	return e;
}

enum err
index_lookup_next(
    struct index_lookup *l, struct all_row *row, size_t *cost, size_t max)
{
	const bool is_back = l->range.is_back;
	const enum err e =
	    (is_back ? next_unindexed : next_indexed)(l, row, cost, max);

	if (e != ERR_NO_EVENT)
		return e;
	return (is_back ? next_indexed : next_unindexed)(l, row, cost, max);
}

/* ERR_NO_EVENT: it has lost fields since the index began to be filled. */
static enum err
check_unchanged(const struct index_lookup *l, const struct event *ev)
{
	uint64_t end;
	const enum err e =
	    tbl_backup_get_fields(l->tx, ev->position, &end, NULL);

	if (e == ERR_OK)
		return l->index->created < end ? ERR_NO_EVENT : ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
index_lookup_confirm(
    struct txn *tx, struct slice asked, const struct indexing_event *ie)
{
	struct index_lookup l;
	enum err e = index_lookup_open(&l, tx, asked);

	if (e == ERR_OK && l.index->is_compiled)
		e = match_event(&l, ie);
	else if (e == ERR_OK)
		e = check_unchanged(&l, ie->event);
	index_lookup_close(&l);
	return e;
}
