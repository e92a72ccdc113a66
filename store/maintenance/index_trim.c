#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/sweep_queue.h"
#include "store/index/entry.h"
#include "store/index/key_name.h"
#include "store/index/settings.h"
#include "store/maintenance/index_trim.h"
#include "store/maintenance/pace.h"

/* Each removed event pays for scanning so much; a small table costs nothing. */
#define BYTES_PER_REMOVAL ((uint64_t)32 << 10)
#define SMALL_TABLE_BYTES ((uint64_t)4 << 20)

#define KEPT_BLOCKS     2 /* at the end of an index */
#define ROWS_AT_ONCE    2000
#define CHANGES_AT_ONCE 256

#define IS_LONG     UINT8_MAX
#define WHOLE_INDEX UINT64_MAX

struct long_stream {
	uint64_t id;
	int64_t first;
};

struct change {
	struct index_key key;
	uint64_t block; /* to drop; WHOLE_INDEX: queue the index */
};

/* A read that runs again goes on after the last row that it has visited. */
struct trim {
	struct pace pace;
	struct txn *tx;
	struct counters counters; /* at the start */
	struct index_rules rules;
	bool drops;
	uint64_t limit;
	size_t rows; /* of this transaction */

	/* The first number that each stream still has.  It only ever rises. */
	uint8_t *firsts;         /* by id */
	struct buf long_streams; /* those with IS_LONG there */
	char stream[STREAM_MAX_META_NAME];
	size_t stream_len;

	struct index_key key;
	uint64_t block;
	struct index_key measured; /* with its name, if it has an event */
	uint64_t last_block;       /* of that index */

	struct change changes[CHANGES_AT_ONCE];
	size_t nchanges;
};

/* A tbl_streams_each_f.  ERR_TOO_LARGE: enough for one snapshot. */
static enum err
note_first(void *arg, struct slice name, const struct stream_record *r)
{
	const struct long_stream s = {r->id, r->first};
	struct trim *t = arg;

	if (name.n > sizeof(t->stream))
		return ERR_CORRUPT;
	if (r->first > 0 && r->id < t->counters.stream_id)
		t->firsts[r->id] = (uint8_t)MIN(r->first, IS_LONG);
	if (r->first >= IS_LONG)
		buf_add(&t->long_streams, &s, sizeof(s));
	memcpy(t->stream, name.p, t->stream_len = name.n);
	return ++t->rows < ROWS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
scan_streams(struct txn *tx, void *arg)
{
	struct trim *t = arg;
	char after[STREAM_MAX_META_NAME];
	struct tbl_streams_walk walk = {.each = note_first, .arg = t};

	memcpy(after, t->stream, sizeof(after));
	walk.after = slice(after, t->stream_len);
	t->rows = 0;
	return tbl_streams_each(tx, &walk);
}

static int
compare_ids(const void *first, const void *second)
{
	const struct long_stream *a = first, *b = second;

	return (a->id > b->id) - (a->id < b->id);
}

static bool
is_scavenged(const struct trim *t, const struct index_entry *entry)
{
	const struct long_stream wanted = {.id = entry->stream_id}, *s;

	if (wanted.id >= t->counters.stream_id)
		return false;
	if (t->firsts[wanted.id] != IS_LONG)
		return entry->number < t->firsts[wanted.id];
	s = bsearch(&wanted, t->long_streams.p, t->long_streams.n / sizeof(*s),
	    sizeof(*s), compare_ids);
	return s != NULL && entry->number < s->first;
}

/* An erasure leaves no gaps in the indexes of a rule that is not set. */
static bool
may_list_erased(const struct trim *t, const struct index_key *k)
{
	size_t i;

	for (i = 0; i < t->rules.n; i++)
		if (tbl_indexes_key_has_rule(k, &t->rules.rules[i]))
			return false;
	return tbl_indexes_key_is_concealed(k);
}

/* ERR_TAKEN: its event exists, or is in a damaged block. */
static enum err
check_gone(const struct trim *t, const struct index_key *k,
    const struct index_entry *entry)
{
	unsigned int flags;
	enum err e;

	if (index_entry_is_gap(entry) || is_scavenged(t, entry))
		return ERR_OK;
	if (!may_list_erased(t, k))
		return ERR_TAKEN;
	e = tbl_events_flags(t->tx, entry->stream_id, entry->number, &flags);
	if (e == ERR_OK)
		return flags & EVENT_ERASED ? ERR_OK : ERR_TAKEN;
	return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_TAKEN : e;
}

/* Likewise.  A link's entry names its target, which the link may outlive. */
static enum err
check_no_link(const struct trim *t, const struct index_entry *entry)
{
	struct all_row unused;
	enum err e;

	if (index_entry_is_gap(entry))
		return ERR_OK;
	if ((e = tbl_all_get(t->tx, entry->position, &unused)) == ERR_NO_EVENT)
		return ERR_OK;
	return e == ERR_OK || e == ERR_CORRUPT ? ERR_TAKEN : e;
}

/* ERR_TAKEN: one of its entries is still needed. */
static enum err
check_block(const struct trim *t, const struct index_key *k,
    const struct index_block *b)
{
	const enum index_kind kind = tbl_indexes_key_kind(k);
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i;
	enum err e = ERR_OK;

	if (index_lists_streams(kind) ||
	    (b->n < INDEX_BLOCK && !tbl_indexes_key_is_concealed(k)))
		return ERR_TAKEN;
	index_block_read(b, entries);
	for (i = 0; i < b->n && e == ERR_OK; i++)
		e = check_gone(t, k, &entries[i]);
	for (i = 0; kind == INDEX_CATEGORY && i < b->n && e == ERR_OK; i++)
		e = check_no_link(t, &entries[i]);
	return e;
}

static enum err
measure_index(struct trim *t, struct index_key key)
{
	struct index_block last;
	enum err e;

	if (index_key_order(&key, &t->measured) == 0)
		return ERR_OK;
	if ((e = tbl_indexes_last(t->tx, &key, &last)) != ERR_OK)
		return e;
	if (last.number >= KEPT_BLOCKS)
		e = index_key_find_name(t->tx, &key, &last);
	if (e != ERR_OK && e != ERR_NO_EVENT && e != ERR_CORRUPT)
		return e;
	t->measured = key;
	t->last_block = last.number;
	return ERR_OK;
}

/*
 * A replica of release 0.4 needs the name to find a block.  A move that may yet
 * resume compares the indexes with those of its source.
 */
static bool
may_drop(const struct trim *t, uint64_t block)
{
	return t->drops && block + KEPT_BLOCKS <= t->last_block &&
	       !tbl_indexes_key_lacks_name(&t->measured) &&
	       t->counters.floor == 0;
}

static enum err
plan_change(
    struct trim *t, const struct index_key *k, const struct index_block *b)
{
	enum err e;

	if (b->n == INDEX_BLOCK && (e = measure_index(t, *k)) != ERR_OK)
		return e;
	if (b->n == INDEX_BLOCK && b->number != t->last_block) {
		if (may_drop(t, b->number))
			t->changes[t->nchanges++] =
			    (struct change){t->measured, b->number};
	} else if (tbl_indexes_key_is_concealed(k)) {
		t->changes[t->nchanges++] = (struct change){*k, WHOLE_INDEX};
	}
	return ERR_OK;
}

/* A tbl_indexes_each_f.  ERR_TOO_LARGE: enough for one transaction. */
static enum err
visit_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct trim *t = arg;
	enum err e;

	if (t->rows++ == ROWS_AT_ONCE || t->nchanges == CHANGES_AT_ONCE)
		return ERR_TOO_LARGE;
	if ((e = check_block(t, k, b)) == ERR_OK)
		e = plan_change(t, k, b);
	if (e != ERR_OK && e != ERR_TAKEN && e != ERR_NO_EVENT)
		return e;
	t->key = *k;
	t->block = b->number;
	return ERR_OK;
}

static enum err
scan_indexes(struct txn *tx, void *arg)
{
	struct trim *t = arg;
	const struct tbl_indexes_walk walk = {
	    .key = t->key, .number = t->block, .each = visit_block, .arg = t};

	t->tx = tx;
	t->rows = 0;
	return tbl_indexes_each(tx, &walk);
}

static enum err
apply_changes(struct txn *tx, void *arg)
{
	const struct trim *t = arg;
	const struct change *c;
	enum err e = tbl_indexes_revise(tx);

	for (c = t->changes; c < t->changes + t->nchanges && e == ERR_OK; c++)
		e = c->block == WHOLE_INDEX
			? tbl_sweep_queue_add(tx, &c->key)
			: tbl_indexes_drop(tx, &c->key, c->block);
	return e;
}

static enum err
run_scan(struct trim *t, txn_body_f *scan, bool (*proceed)(void *), void *arg)
{
	bool is_done = false;
	enum err e;

	while (!is_done) {
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		e = txn_run_once(t->pace.env, TXN_READ, scan, t);
		if (!(is_done = e == ERR_OK) && e != ERR_TOO_LARGE)
			return e;
		if (t->nchanges > 0 &&
		    (e = pace_write(&t->pace, apply_changes, t)) != ERR_OK)
			return e;
		t->nchanges = 0;
	}
	return ERR_OK;
}

static enum err
read_start(struct txn *tx, void *arg)
{
	struct trim *t = arg;
	enum err e;

	if ((e = tbl_counters_get(tx, &t->counters)) != ERR_OK ||
	    (e = index_settings_read(tx, &t->rules)) != ERR_OK)
		return e;
	return tbl_sweep_queue_get_limit(tx, &t->limit);
}

static enum err
put_limit(struct txn *tx, void *limit)
{
	return tbl_sweep_queue_put_limit(tx, *(uint64_t *)limit);
}

static enum err
trim_all(struct trim *t, bool (*proceed)(void *), void *arg)
{
	const size_t size = sizeof(struct long_stream);
	enum err e;

	if ((t->firsts = calloc(t->counters.stream_id + 1, 1)) == NULL)
		return ERR_NO_MEMORY;
	if ((e = run_scan(t, scan_streams, proceed, arg)) != ERR_OK ||
	    (e = buf_error(&t->long_streams)) != ERR_OK)
		return e;
	if (t->long_streams.n > 0)
		qsort(t->long_streams.p, t->long_streams.n / size, size,
		    compare_ids);
	if ((e = run_scan(t, scan_indexes, proceed, arg)) != ERR_OK)
		return e;
	return pace_write(&t->pace, put_limit, &t->limit);
}

enum err
index_trim_run(struct env *env, bool drops, bool (*proceed)(void *), void *arg)
{
	const uint64_t bytes = env_table_bytes(env, TABLE_INDEXES);
	struct trim *t = xcalloc(1, sizeof(*t));
	enum err e = txn_run_once(env, TXN_READ, read_start, t);

	t->pace.env = env;
	t->drops = drops;
	if (e == ERR_UNAVAILABLE) {
		e = ERR_OK; /* the table has not been made yet */
	} else if (e == ERR_OK && (bytes < SMALL_TABLE_BYTES ||
				      t->counters.removed >= t->limit)) {
		t->limit = t->counters.removed + bytes / BYTES_PER_REMOVAL;
		e = trim_all(t, proceed, arg);
	}
	free(t->firsts);
	buf_fini(&t->long_streams);
	free(t);
	return e;
}
