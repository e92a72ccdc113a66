#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/index/settings.h"
#include "store/maintenance/verify_rows.h"

#define ROWS_AT_ONCE   2000
#define BLOCKS_AT_ONCE 200

/* For the progress: a category, a type, a correlation id, and perhaps more. */
#define ENTRIES_PER_EVENT 4

/* How many entries, and a sum over them that does not depend on their order. */
struct sum {
	uint64_t n, hash;
};

struct check {
	struct verify *v;
	struct txn *tx;
	struct index_rules rules;
	uint64_t end; /* the greatest of their backfill positions */
	uint64_t removed, revision;
	bool is_scavenged, is_revised; /* since the start */
	struct move move;
	struct sum expected[INDEX_MAX_RULES], found[INDEX_MAX_RULES];

	/* Events. */
	uint64_t from;
	struct page *page;
	struct buf text;

	/* Blocks. */
	struct index_key key;
	uint64_t number;
	unsigned int n; /* of the last block's entries */
	bool ends_with_gap;
	size_t scanned;
	uint64_t entries; /* of those blocks */
};

/* FNV-1a, and mixed so that sums of them are hard to meet by chance. */
static void
add_to_sum(
    struct sum *s, const struct index_key *k, const struct index_entry *e)
{
	uint64_t sum = UINT64_C(14695981039346656037);
	size_t i;

	for (i = 0; i < k->n; i++)
		sum = (sum ^ k->raw[i]) * UINT64_C(1099511628211);
	sum = (sum ^ e->position) * UINT64_C(0x9e3779b97f4a7c15);
	sum = (sum ^ sum >> 29 ^ e->stream_id) * UINT64_C(0xbf58476d1ce4e5b9);
	sum = (sum ^ sum >> 32 ^ (uint64_t)e->number) *
	      UINT64_C(0x94d049bb133111eb);
	s->hash += sum ^ sum >> 31;
	s->n++;
}

static enum err
find_end(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct counters counters;
	size_t i;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	if ((e = tbl_move_get(tx, &c->move)) != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((e = index_settings_read(tx, &c->rules)) == ERR_OK)
		e = tbl_indexes_get_revision(tx, &c->revision);
	if (e == ERR_UNAVAILABLE)
		e = ERR_OK; /* the agent has not made the table yet */
	c->end = 0;
	for (i = 0; i < c->rules.n && e == ERR_OK; i++)
		if (c->rules.filled[i] > c->end)
			c->end = c->rules.filled[i];
	if (e == ERR_OK && c->v->is_alone && c->end > counters.position)
		verify_fault(c->v,
		    "The indexes extend to position %" PRIu64
		    ", which is past the last position.",
		    c->end);
	if (c->end > counters.position)
		c->end = counters.position;
	c->removed = counters.removed;
	return e;
}

/*
 * In a move, the source decides which links and notices have entries, and the
 * events do not show that.  is_direct: the entry names the event at its
 * position.
 */
static bool
is_checked(
    const struct check *c, const struct index_entry *entry, bool is_direct)
{
	if (index_entry_is_gap(entry) ||
	    entry->position < c->move.irregular_end)
		return false;
	return (entry->position >= c->move.end &&
		   entry->position >= c->move.displaced_end) ||
	       (is_direct && !index_entry_is_notice(entry));
}

static enum err
expect_entries(struct check *c, const struct indexing_event *ie)
{
	struct index_placing p = {
	    .text = &c->text, .tag_rules = &c->rules.tag_rules};
	size_t i;
	enum err e;

	for (i = 0; i < c->rules.n; i++) {
		if (ie->event->position >= c->rules.filled[i])
			continue;
		e = index_entry_find(c->tx, &c->rules.rules[i], ie, &p);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		if (e != ERR_OK || !is_checked(c, &p.entry,
				       p.entry.stream_id == ie->stream_id &&
					   p.entry.number == ie->event->number))
			continue;
		do
			add_to_sum(&c->expected[i], &p.key, &p.entry);
		while (index_entry_next(&c->rules.rules[i], &p));
	}
	return ERR_OK;
}

/* Damaged events are reported elsewhere. */
static enum err
expect_event(struct check *c, const struct all_row *row)
{
	char name[STREAM_MAX_META_NAME];
	struct event ev = {.number = row->number};
	struct indexing_event ie = {.stream_id = row->stream_id, .event = &ev};
	size_t n;
	enum err e;

	page_reset(c->page);
	e = tbl_streams_name(c->tx, row->stream_id, name, &n);
	if (e == ERR_OK)
		e = tbl_events_get_at(c->tx, c->page, row, &ev);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_OK : e;
	ie.stream = slice(name, n);
	ev.position = row->position;
	return expect_entries(c, &ie);
}

static enum err
expect_events(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct all_row *rows = xmalloc(ROWS_AT_ONCE * sizeof(*rows));
	struct sum before[INDEX_MAX_RULES];
	size_t i, n = ROWS_AT_ONCE;
	enum err e;

	memcpy(before, c->expected, sizeof(before));
	c->tx = tx;
	e = tbl_all_read(tx, c->from, rows, &n);
	for (i = 0; i < n && e == ERR_OK && rows[i].position < c->end; i++)
		e = expect_event(c, &rows[i]);
	if (e == ERR_OK) {
		c->from = i == ROWS_AT_ONCE ? rows[i - 1].position + 1 : c->end;
		c->scanned = i;
	} else {
		memcpy(c->expected, before, sizeof(before));
	}
	free(rows);
	return e;
}

/* Find out whether events or entries have been removed since the start. */
static enum err
find_changes(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct counters now;
	uint64_t revision;
	enum err e;

	if ((e = tbl_counters_get(tx, &now)) != ERR_OK ||
	    (e = tbl_indexes_get_revision(tx, &revision)) != ERR_OK)
		return e;
	c->is_scavenged = now.removed != c->removed;
	c->is_revised = revision != c->revision;
	return ERR_OK;
}

/* The block before it in its index, if there is one, must be full. */
static enum err
check_order(struct check *c, const struct index_key *k, uint64_t number)
{
	bool continues =
	    slice_eq(slice(c->key.raw, c->key.n), slice(k->raw, k->n));
	enum err e;

	if (continues ? c->n == INDEX_BLOCK &&
			    (number == c->number + 1 || c->ends_with_gap)
		      : number == 0)
		return ERR_OK;
	if ((e = find_changes(c->tx, c)) == ERR_OK && !c->is_revised)
		verify_fault(c->v,
		    "An index of kind %d is missing entries before its block "
		    "%" PRIu64 ".",
		    k->raw[0], number);
	return e;
}

/* ERR_NO_EVENT: its event may have been erased while the rule was not set. */
static enum err
check_not_erased(const struct check *c, const struct index_rule *rule,
    const struct index_entry *entry)
{
	unsigned int flags;
	enum err e;

	if (rule->id == 0 || !index_is_of_content(rule->kind))
		return ERR_OK;
	e = tbl_events_flags(c->tx, entry->stream_id, entry->number, &flags);
	if (e == ERR_OK && (flags & EVENT_ERASED) != 0)
		return ERR_NO_EVENT;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * The event at an entry's position.  Entries come in no order of positions, so
 * the streams' lists are asked first: that unpacks no block.
 */
static enum err
find_event(struct txn *tx, const struct index_entry *entry, struct all_row *row)
{
	enum err e;

	*row = (struct all_row){0, entry->stream_id, entry->number};
	e = tbl_events_position(
	    tx, row->stream_id, row->number, &row->position);
	if (e == ERR_OK ? row->position != entry->position : e == ERR_NO_EVENT)
		return tbl_all_get(tx, entry->position, row);
	return e;
}

/*
 * Entries whose events were removed stay, and count for nothing.  Nor do those
 * of a rule that has been replaced.
 */
static enum err
count_entry(
    struct check *c, const struct index_key *k, const struct index_entry *entry)
{
	struct all_row row;
	size_t i = 0;
	enum err e;

	while (
	    i < c->rules.n && !tbl_indexes_key_has_rule(k, &c->rules.rules[i]))
		i++;
	if (i == c->rules.n || entry->position >= c->rules.filled[i] ||
	    entry->position >= c->end)
		return ERR_OK;
	if ((e = check_not_erased(c, &c->rules.rules[i], entry)) == ERR_OK)
		e = find_event(c->tx, entry, &row);
	if (e == ERR_OK && is_checked(c, entry,
			       entry->stream_id == row.stream_id &&
				   entry->number == row.number))
		add_to_sum(&c->found[i], k, entry);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A tbl_indexes_each_f.  ERR_TOO_LARGE ends the scan. */
static enum err
inspect_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];
	struct check *c = arg;
	unsigned int i;
	enum err e;

	if (!tbl_indexes_key_has_kind(k))
		return ERR_CORRUPT;
	e = check_order(c, k, b->number);
	index_block_read(b, entries);
	for (i = 0; i < b->n && e == ERR_OK; i++)
		e = count_entry(c, k, &entries[i]);
	if (e != ERR_OK)
		return e;
	c->key = *k;
	c->number = b->number;
	c->n = b->n;
	c->entries += b->n;
	c->ends_with_gap = index_entry_is_gap(&entries[b->n - 1]);
	return ++c->scanned < BLOCKS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
inspect_blocks(struct txn *tx, void *arg)
{
	struct check *c = arg, before = *c;
	struct tbl_indexes_walk walk = {.key = c->key,
	    .number = c->number,
	    .each = inspect_block,
	    .arg = c};
	uint64_t errors = c->v->faults;
	enum err e;

	c->tx = tx;
	c->entries = c->scanned = 0;
	e = tbl_indexes_each(tx, &walk);
	if (e == ERR_OK || e == ERR_TOO_LARGE)
		return ERR_OK;
	*c = before;
	c->v->faults = errors;
	return e;
}

static void
compare_sums(struct check *c)
{
	static const char *const names[INDEX_KINDS] = {
	    [INDEX_CATEGORY] = "$ce-",
	    [INDEX_TYPE] = "$et-",
	    [INDEX_CORRELATION] = "$bc-",
	    [INDEX_CATEGORY_STREAMS] = "$category-",
	    [INDEX_STREAMS] = "$streams",
	    [INDEX_TAG] = "$tag-"};
	const struct sum *expected, *found;
	size_t i;

	for (i = 0; i < c->rules.n; i++) {
		expected = &c->expected[i];
		found = &c->found[i];
		if (expected->n == found->n && expected->hash == found->hash)
			continue;
		verify_fault(c->v,
		    "The %s indexes have %" PRIu64
		    " entries for existing events, but %s %" PRIu64 ".",
		    index_entry_is_supplement(&c->rules.rules[i])
			? "supplementary"
			: names[c->rules.rules[i].kind],
		    found->n,
		    expected->n == found->n ? "they are not the expected"
					    : "there should be",
		    expected->n);
	}
}

static enum err
count_both(struct check *c)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && c->from < c->end) {
		e = verify_run(c->v, expect_events, c);
		verify_add(c->v, c->scanned);
	}
	if (e != ERR_OK || c->end == 0)
		return e;
	do {
		e = verify_run(c->v, inspect_blocks, c);
		verify_add(c->v, c->entries / ENTRIES_PER_EVENT);
	} while (e == ERR_OK && c->scanned == BLOCKS_AT_ONCE);
	if (e == ERR_CORRUPT) {
		verify_fault(c->v, "A row of the indexes is damaged.");
		return ERR_OK;
	}
	if (e == ERR_OK)
		e = verify_run(c->v, find_changes, c);
	if (e == ERR_OK && !c->is_scavenged && !c->is_revised)
		compare_sums(c);
	return e;
}

enum err
verify_indexes(struct verify *v)
{
	struct check c = {.v = v};
	enum err e = verify_run(v, find_end, &c);

	c.page = page_new();
	if (e == ERR_OK)
		e = count_both(&c);
	page_free(&c.page);
	buf_fini(&c.text);
	return e;
}
