#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "store/access/defaults.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/events/event_record.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/index/content_keys.h"
#include "store/index/cursor.h"
#include "store/index/indexing.h"
#include "store/index/settings.h"
#include "store/index/user/live.h"

#define CHAINS 1024 /* a power of two */

/* Indexes that are remembered after a transaction: 2 KiB each. */
#define MAX_HEADS 2048

/* Heads that are kept for reuse, since malloc() is slow at their size. */
#define MAX_SPARE_HEADS 512

/* Its place among the default rules. */
#define CORRELATION_RULE (INDEX_CORRELATION - INDEX_CATEGORY)

/* The newest block of an index. */
struct head {
	struct head *next;       /* of its chain */
	struct head *next_dirty; /* of those to be written */
	bool is_dirty;
	bool is_retired; /* the block stands under another key */
	struct index_key key;
	struct index_block block;
};

struct indexing {
	struct head *chains[CHAINS];
	size_t nheads;
	struct head *dirty;
	struct head *spare; /* a chain */
	size_t nspare;
	struct txn *tx;
	bool is_on;        /* the table was complete when it began */
	bool is_confirmed; /* the heads are those at position */
	bool is_stale;     /* the rules must be read again */
	bool is_erasing;   /* this transaction has read all_rules */
	bool may_defer;    /* the indexes of correlation ids */
	bool has_deferred; /* they are behind, and get no entries */
	uint64_t position, revision;
	uint64_t opening;         /* of the tables that they were read from */
	struct index_rules rules; /* those whose indexes get entries */
	struct index_rules all_rules; /* with those that are behind */
	struct content_rules *shared; /* a copy of rules, if is_on */
	uint64_t generation;          /* of that copy */
	struct live_indexes live;
	struct buf text;
};

struct indexing *
indexing_new(void)
{
	struct indexing *ix = xcalloc(1, sizeof(*ix));

	ix->shared = content_rules_new();
	return ix;
}

struct content_rules *
indexing_content_rules(const struct indexing *ix)
{
	return ix->shared;
}

static struct head *
new_head(struct indexing *ix)
{
	struct head *h = ix->spare;

	if (h == NULL)
		return xmalloc(sizeof(*h));
	ix->spare = h->next;
	ix->nspare--;
	return h;
}

static void
free_head(struct indexing *ix, struct head *h)
{
	if (ix->nspare == MAX_SPARE_HEADS) {
		free(h);
		return;
	}
	h->next = ix->spare;
	ix->spare = h;
	ix->nspare++;
}

static void
forget(struct indexing *ix)
{
	struct head *h;
	size_t i;

	for (i = 0; i < CHAINS && ix->nheads > 0; i++)
		while ((h = ix->chains[i]) != NULL) {
			ix->chains[i] = h->next;
			ix->nheads--;
			free_head(ix, h);
		}
	ix->dirty = NULL;
}

void
indexing_free(struct indexing **ixp)
{
	struct indexing *ix = *ixp;

	if (ix == NULL)
		return;
	forget(ix);
	while (ix->spare != NULL)
		free(new_head(ix));
	live_indexes_reset(&ix->live);
	content_rules_free(&ix->shared);
	buf_fini(&ix->text);
	free(ix);
	*ixp = NULL;
}

/* The agent may complete the others at any time. */
static void
keep_complete_rules(struct indexing *ix)
{
	struct index_rules *all = &ix->rules;
	size_t i, n = INDEX_DEFAULT_RULES;

	ix->has_deferred = all->filled[CORRELATION_RULE] < all->filled[0];
	for (i = n; i < all->n; i++)
		if (all->filled[i] == ix->position)
			all->rules[n++] = all->rules[i];
	ix->is_stale = n < all->n;
	all->n = n;
}

enum err
indexing_begin(struct indexing *ix, struct txn *tx, uint64_t position)
{
	uint64_t opening = env_opening(tx->env), revision;
	enum err e = tbl_indexes_get_revision(tx, &revision);

	ix->tx = tx;
	ix->is_erasing = ix->may_defer = false;
	if (e != ERR_OK && e != ERR_UNAVAILABLE && e != ERR_CORRUPT)
		return e;
	if (ix->is_confirmed && ix->position == position &&
	    ix->revision == revision && ix->opening == opening)
		return live_indexes_begin(&ix->live, tx, position);
	forget(ix);
	live_indexes_reset(&ix->live);
	ix->is_confirmed = false;
	ix->opening = opening;
	ix->position = position;
	ix->revision = revision;
	e = index_settings_read(tx, &ix->rules);
	ix->is_on = e == ERR_OK && ix->rules.filled[0] == position;
	keep_complete_rules(ix);
	if (ix->is_on) {
		ix->generation = content_rules_share(ix->shared, &ix->rules);
		e = live_indexes_begin(&ix->live, tx, position);
	}
	return e == ERR_UNAVAILABLE || e == ERR_CORRUPT ? ERR_OK : e;
}

static struct head **
chain_of(struct indexing *ix, const struct index_key *k)
{
	return &ix->chains[slice_hash(slice(k->raw, k->n)) % CHAINS];
}

/* Read the newest block of the head's index, which may be empty. */
static enum err
read_head(const struct indexing *ix, struct head *h)
{
	struct index_key retired;
	enum err e = tbl_indexes_last(ix->tx, &h->key, &h->block);

	h->is_dirty = h->is_retired = false;
	if (e == ERR_NO_EVENT && ix->revision > 0 &&
	    tbl_indexes_key_retired(&h->key, &retired)) {
		e = tbl_indexes_last(ix->tx, &retired, &h->block);
		h->is_retired = e == ERR_OK;
	}
	if (e != ERR_NO_EVENT)
		return e;
	index_block_begin(&h->block, 0);
	return ERR_OK;
}

static enum err
find_head(struct indexing *ix, const struct index_key *k, struct head **hp)
{
	struct head **chain = chain_of(ix, k), *h;
	enum err e;

	for (h = *chain; h != NULL; h = h->next)
		if (slice_eq(
			slice(h->key.raw, h->key.n), slice(k->raw, k->n))) {
			*hp = h;
			return ERR_OK;
		}
	h = new_head(ix);
	h->key = *k;
	if ((e = read_head(ix, h)) != ERR_OK) {
		free_head(ix, h);
		return e;
	}
	h->next = *chain;
	*hp = *chain = h;
	ix->nheads++;
	return ERR_OK;
}

/* It may forget all heads, so none may be in use. */
static enum err
limit_heads(struct indexing *ix)
{
	return ix->nheads > 2 * MAX_HEADS ? indexing_flush(ix) : ERR_OK;
}

/*
 * What stands there already was written by a transaction that could not
 * continue with an index that is damaged, and left the backfill position
 * behind.
 */
static enum err
add_entry(struct indexing *ix, struct head *h, const struct index_entry *entry)
{
	struct index_key retired;
	enum err e = ERR_OK;

	if (h->block.n > 0 && entry->position <= h->block.last)
		return ERR_OK;
	if (h->is_retired && tbl_indexes_key_retired(&h->key, &retired) &&
	    (e = tbl_indexes_rename(ix->tx, &retired, &h->key)) != ERR_OK)
		return e;
	h->is_retired = false;
	if (h->block.n == INDEX_BLOCK) {
		if (h->is_dirty)
			e = tbl_indexes_put(ix->tx, &h->key, &h->block);
		index_block_begin(&h->block, h->block.number + 1);
	}
	index_block_add(&h->block, entry);
	if (!h->is_dirty) {
		h->is_dirty = true;
		h->next_dirty = ix->dirty;
		ix->dirty = h;
	}
	return e;
}

enum err
indexing_add_sorted(struct indexing *ix, const struct index_key *k,
    const struct index_entry *entry)
{
	struct head *h = ix->dirty;
	enum err e = ERR_OK;

	if (h == NULL || index_key_order(&h->key, k) != 0) {
		if (ix->nheads >= MAX_SPARE_HEADS)
			e = indexing_flush(ix);
		if (e != ERR_OK || (e = find_head(ix, k, &h)) != ERR_OK)
			return e;
	}
	return add_entry(ix, h, entry);
}

void
indexing_defer_correlation(struct indexing *ix)
{
	ix->may_defer = true;
}

static bool
is_deferred(const struct indexing *ix, const struct index_rule *rule)
{
	return ix->has_deferred && index_settings_is_deferrable(rule);
}

static enum err
add_to_index(struct indexing *ix, const struct index_key *k,
    const struct index_entry *entry)
{
	struct head *h = NULL;
	enum err e = find_head(ix, k, &h);

	if (e == ERR_OK)
		e = add_entry(ix, h, entry);
	return e == ERR_OK ? limit_heads(ix) : e;
}

static enum err
add_by_rule(struct indexing *ix, const struct index_rule *rule,
    const struct indexing_event *ie)
{
	struct index_placing p = {
	    .text = &ix->text, .tag_rules = &ix->rules.tag_rules};
	enum err e = index_entry_find(ix->tx, rule, ie, &p);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (ix->may_defer && index_settings_is_deferrable(rule)) {
		ix->has_deferred = true;
		return tbl_move_put_correlated(ix->tx, p.entry.position);
	}
	do
		e = add_to_index(ix, &p.key, &p.entry);
	while (e == ERR_OK && index_entry_next(rule, &p));
	return e;
}

static enum err
add_postings(struct indexing *ix, const struct indexing_event *ie)
{
	const struct posting *p;
	struct index_key key;
	size_t i;
	enum err e = ERR_OK;

	live_indexes_evaluate(&ix->live, ie);
	for (i = 0; i < postings_count(&ix->live.postings) && e == ERR_OK;
	     i++) {
		p = postings_at(&ix->live.postings, i);
		index_key_make_user(&key, p->term.index, p->term.digest);
		e = add_to_index(ix, &key, &p->entry);
	}
	return e;
}

bool
indexing_accepts(const struct indexing *ix, const struct content_keys *keys)
{
	return keys != NULL && keys->generation == ix->generation &&
	       indexing_is_complete(ix) && !ix->has_deferred && !ix->may_defer;
}

static enum err
add_by_rules(struct indexing *ix, const struct indexing_event *ie,
    const struct content_keys *keys)
{
	const struct index_entry entry = {
	    ie->event->position, ie->stream_id, ie->event->number};
	const bool has_keys = indexing_accepts(ix, keys);
	const struct index_rule *rule;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < ix->rules.n && e == ERR_OK; i++) {
		rule = &ix->rules.rules[i];
		if (!is_deferred(ix, rule) &&
		    !(has_keys && index_is_of_content(rule->kind)))
			e = add_by_rule(ix, rule, ie);
	}
	for (i = 0; has_keys && i < keys->n && e == ERR_OK; i++)
		e = add_to_index(ix, &keys->keys[i], &entry);
	return e;
}

enum err
indexing_add(struct indexing *ix, const struct indexing_event *ie,
    const struct content_keys *keys)
{
	enum err e;

	if (!ix->is_on)
		return ERR_OK;
	ix->is_confirmed = false;
	if (index_settings_are_in(ie->stream) || defaults_are_in(ie->stream))
		ix->is_stale = true;
	if ((e = add_by_rules(ix, ie, keys)) == ERR_OK)
		e = add_postings(ix, ie);
	if (e == ERR_CORRUPT)
		ix->is_on = false;
	return e == ERR_CORRUPT ? ERR_OK : e;
}

/* Turn an entry into a gap, if its index has it. */
static enum err
remove_entry(struct txn *tx, const struct index_placing *p)
{
	struct index_cursor c = {.tx = tx, .key = p->key};
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b;
	unsigned int i, n;
	int64_t number;
	enum err e = index_cursor_open(&c);

	if (e == ERR_OK)
		e = index_cursor_seek(&c, p->entry.position);
	if (c.is_done || index_cursor_entry(&c)->position != p->entry.position)
		return e;
	number = index_cursor_number(&c);
	e = tbl_indexes_get(tx, &p->key, (uint64_t)number / INDEX_BLOCK, &b);
	if (e != ERR_OK)
		return e;
	index_block_read(&b, entries);
	entries[number % INDEX_BLOCK] =
	    (struct index_entry){.position = p->entry.position};
	n = b.n;
	index_block_begin(&b, b.number);
	for (i = 0; i < n; i++)
		index_block_add(&b, &entries[i]);
	return tbl_indexes_put(tx, &p->key, &b);
}

static enum err
erase_by_rule(struct indexing *ix, const struct index_rule *rule,
    const struct indexing_event *before, const struct indexing_event *after)
{
	struct index_placing p = {
	    .text = &ix->text, .tag_rules = &ix->all_rules.tag_rules};
	enum err e = index_entry_find(ix->tx, rule, before, &p);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (buf_failed(&ix->text))
		return ERR_NO_MEMORY;
	do {
		e = index_entry_find_key(ix->tx, rule, after, &p);
		if (e == ERR_NO_EVENT)
			e = remove_entry(ix->tx, &p);
	} while (e == ERR_OK && index_entry_next(rule, &p));
	return e;
}

enum err
indexing_erase(struct indexing *ix, const struct indexing_event *before,
    const struct indexing_event *after)
{
	const struct index_rules *all = &ix->all_rules;
	size_t i;
	enum err e = indexing_flush(ix);

	if (e == ERR_OK && !ix->is_erasing &&
	    (e = index_settings_read(ix->tx, &ix->all_rules)) == ERR_OK)
		e = tbl_indexes_revise(ix->tx);
	if (e != ERR_OK)
		return e == ERR_UNAVAILABLE ? ERR_OK : e;
	ix->is_erasing = true;
	for (i = 0; i < all->n && e == ERR_OK; i++)
		if (index_is_of_content(all->rules[i].kind))
			e = erase_by_rule(ix, &all->rules[i], before, after);
	return e;
}

/* By the rule that is set.  ERR_BEHIND: that is not complete. */
static enum err
find_named_head(struct indexing *ix, struct index_name name, struct head **hp)
{
	struct index_key key;
	size_t i;
	enum err e = index_settings_resolve(ix->tx, &name);

	if (e != ERR_OK)
		return e;
	index_key_make(&key, &name);
	for (i = 0; i < ix->rules.n && ix->is_on; i++)
		if (ix->rules.rules[i].kind == name.kind &&
		    ix->rules.rules[i].id == name.rule &&
		    !is_deferred(ix, &ix->rules.rules[i]))
			return find_head(ix, &key, hp);
	return ERR_BEHIND;
}

/* Move *number down past notices and gaps, but not below min. */
static enum err
skip_hidden(struct txn *tx, const struct head *h, int64_t min, int64_t *number)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b = h->block;
	enum err e;

	index_block_read(&b, entries);
	for (; *number > min && *number >= 0; (*number)--) {
		if ((uint64_t)*number / INDEX_BLOCK != b.number) {
			e = tbl_indexes_get(tx, &h->key, b.number - 1, &b);
			if (e != ERR_OK || b.n < INDEX_BLOCK)
				return e == ERR_OK ? ERR_CORRUPT : e;
			index_block_read(&b, entries);
		}
		if (!index_entry_is_notice(&entries[*number % INDEX_BLOCK]) &&
		    !index_entry_is_gap(&entries[*number % INDEX_BLOCK]))
			break;
	}
	return ERR_OK;
}

enum err
indexing_last(struct indexing *ix, const struct index_name *asked,
    int64_t expected, int64_t *last)
{
	struct head *h;
	int64_t number;
	enum err e;

	if ((e = find_named_head(ix, *asked, &h)) != ERR_OK)
		return e;
	*last = (int64_t)(h->block.number * INDEX_BLOCK + h->block.n) - 1;
	number = *last;
	e = skip_hidden(ix->tx, h, expected, &number);
	if (number == expected)
		*last = expected;
	return e;
}

enum err
indexing_newest(
    struct indexing *ix, const struct index_name *name, int64_t *position)
{
	struct head *h;
	enum err e = find_named_head(ix, *name, &h);

	if (e != ERR_OK)
		return e;
	*position = h->block.n > 0 ? (int64_t)h->block.last : -1;
	return limit_heads(ix);
}

enum err
indexing_write(struct indexing *ix)
{
	struct head *h;
	enum err e = ERR_OK;

	for (h = ix->dirty; h != NULL && e == ERR_OK; h = h->next_dirty) {
		e = tbl_indexes_put(ix->tx, &h->key, &h->block);
		h->is_dirty = false;
	}
	ix->dirty = NULL;
	return e;
}

bool
indexing_is_complete(const struct indexing *ix)
{
	return ix->is_on && !ix->is_stale;
}

enum err
indexing_flush(struct indexing *ix)
{
	enum err e = indexing_write(ix);

	forget(ix);
	return e;
}

/*
 * Most indexes that fit one block are those of an order or a customer, and will
 * not be written again soon.  Their heads would only make the others slow.
 */
static void
forget_short_ones(struct indexing *ix, struct head *written)
{
	struct head *h, **at;

	while ((h = written) != NULL) {
		written = h->next_dirty;
		if (h->block.number > 0)
			continue;
		for (at = chain_of(ix, &h->key); *at != h; at = &(*at)->next)
			continue;
		*at = h->next;
		ix->nheads--;
		free_head(ix, h);
	}
}

enum err
indexing_end(struct indexing *ix, uint64_t position)
{
	struct head *written = ix->dirty;
	size_t i;
	enum err e;

	ix->is_confirmed = false;
	if (!ix->is_on)
		return ERR_OK;
	ix->position = position;
	e = indexing_write(ix);
	forget_short_ones(ix, written);
	/* Default rules backfill together, and the supplement with tags. */
	for (i = INDEX_DEFAULT_RULES - 1; i < ix->rules.n && e == ERR_OK; i++)
		if (!index_entry_is_supplement(&ix->rules.rules[i]))
			e = tbl_indexes_put_backfill(
			    ix->tx, &ix->rules.rules[i], position);
	return e == ERR_OK ? live_indexes_end(&ix->live, ix->tx, position) : e;
}

void
indexing_confirm(struct indexing *ix)
{
	if (ix->nheads > MAX_HEADS)
		forget(ix);
	ix->is_confirmed = indexing_is_complete(ix) && !ix->has_deferred &&
			   !ix->live.is_outdated;
}

/* An event that is damaged is left out: verifying reports it. */
static enum err
catch_up_with(struct indexing *ix, const struct all_row *row, struct page *pg)
{
	char name[STREAM_MAX_META_NAME];
	struct event ev = {.number = row->number};
	struct indexing_event ie = {.stream_id = row->stream_id, .event = &ev};
	size_t n;
	enum err e;

	page_reset(pg);
	e = tbl_streams_name(ix->tx, row->stream_id, name, &n);
	if (e == ERR_OK)
		e = tbl_events_get_at(ix->tx, pg, row, &ev);
	if (e == ERR_NO_EVENT || e == ERR_CORRUPT)
		return ERR_OK;
	if (e != ERR_OK)
		return e;
	ie.stream = slice(name, n);
	ev.position = row->position;
	e = indexing_add(ix, &ie, NULL);
	return e == ERR_OK && !ix->is_on ? ERR_CORRUPT : e;
}

static enum err
add_rows(struct txn *tx, const struct index_rules *rules,
    const struct all_row *rows, size_t n)
{
	struct indexing *ix = indexing_new();
	struct page *pg = page_new();
	size_t i;
	enum err e = tbl_indexes_get_revision(tx, &ix->revision);

	ix->tx = tx;
	ix->is_on = true;
	ix->rules = *rules;
	for (i = 0; i < n && e == ERR_OK; i++)
		e = catch_up_with(ix, &rows[i], pg);
	if (e == ERR_OK)
		e = indexing_write(ix);
	page_free(&pg);
	indexing_free(&ix);
	return e;
}

/* A table that is built again has lost the user-defined indexes too. */
static enum err
reset_progress_if_new(struct txn *tx)
{
	struct index_progress progress;
	uint64_t filled;
	enum err e = tbl_backfill_get(tx, TABLE_INDEXES, &filled);

	if (e != ERR_OK || filled > 0 ||
	    (e = tbl_index_progress_get(tx, &progress)) != ERR_OK ||
	    progress.n == 0)
		return e;
	progress.n = 0;
	return tbl_index_progress_put(tx, &progress);
}

enum err
indexing_catch_up(struct txn *tx, const struct all_row *rows, size_t n)
{
	struct index_rules rules;
	uint64_t unused;
	enum err e = reset_progress_if_new(tx);

	if (e == ERR_OK)
		e = tbl_move_get_correlated(tx, &unused);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	index_settings_default(&rules);
	if (e == ERR_OK) /* that rule is left to indexing_rebuild() */
		rules.rules[CORRELATION_RULE] = rules.rules[--rules.n];
	return add_rows(tx, &rules, rows, n);
}

/* The rules whose own backfill positions lie below a position. */
static enum err
read_rules_below(struct txn *tx, uint64_t position, struct index_rules *all)
{
	size_t i, n = 0;
	enum err e = index_settings_read(tx, all);

	/* A move that is still loading will fill it much faster. */
	if (e == ERR_OK &&
	    all->filled[CORRELATION_RULE] < MIN(all->filled[0], position) &&
	    (e = tbl_move_require_loading(tx, NULL)) == ERR_NO_EVENT) {
		all->filled[n] = all->filled[CORRELATION_RULE];
		all->rules[n++] = all->rules[CORRELATION_RULE];
		e = ERR_OK;
	}
	for (i = INDEX_DEFAULT_RULES; i < all->n; i++)
		if (all->filled[i] < position) {
			all->filled[n] = all->filled[i];
			all->rules[n++] = all->rules[i];
		}
	all->n = n;
	return e;
}

enum err
indexing_rebuild(struct txn *tx, const struct all_row *rows, size_t n)
{
	struct index_rules behind;
	enum err e = read_rules_below(tx, rows[n - 1].position + 1, &behind);

	return e == ERR_OK ? add_rows(tx, &behind, rows, n) : e;
}

enum err
indexing_get_rebuilt(struct txn *tx, uint64_t *position)
{
	struct index_rules behind;
	size_t i;
	enum err e = read_rules_below(tx, *position, &behind);

	for (i = 0; i < behind.n && e == ERR_OK; i++)
		if (behind.filled[i] < *position)
			*position = behind.filled[i];
	return e;
}

enum err
indexing_put_rebuilt(struct txn *tx, uint64_t position)
{
	struct index_rules behind;
	size_t i;
	enum err e = read_rules_below(tx, position, &behind);

	for (i = 0; i < behind.n && e == ERR_OK; i++)
		e = index_settings_is_deferrable(&behind.rules[i])
			? tbl_move_raise_correlated(tx, position)
			: tbl_indexes_put_backfill(
			      tx, &behind.rules[i], position);
	return e;
}
