#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/hash.h"
#include "lib/memory_limit.h"
#include "lib/number_set.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/events/derived_name.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/index/settings.h"
#include "store/index/user/postings.h"
#include "store/index/user/registry.h"
#include "store/maintenance/verify_rows.h"

#define BLOCKS_AT_ONCE 500

/* Each rule has a sum, and the compiled user-defined indexes share one. */
#define USER_SUM INDEX_MAX_RULES
#define SUMS     (USER_SUM + 1)

#define MEMORY_SHARE 4 /* that the sets of positions may take */

/* How many entries, and a sum over them that does not depend on their order. */
struct sum {
	uint64_t n, hash;
};

/* How far the scan of the blocks has come. */
struct scanned {
	struct index_key key; /* of the last block */
	uint64_t number;
	bool is_full, ends_with_gap;
	struct sum found[SUMS];
};

struct verify_indexes {
	struct verify *v;
	struct txn *tx;
	struct index_rules rules;
	struct user_index_state user;
	uint64_t end; /* the greatest of their backfill positions */
	uint64_t removed, revision;
	bool is_scavenged, is_revised; /* since the start */
	struct move move;
	struct sum expected[SUMS];

	/* Events. */
	struct sum pending[SUMS];  /* expected, with this try */
	struct number_set present; /* their positions */
	struct number_set special; /* of those that is_special() is true of */
	struct number_set lost;    /* of events whose entries are not checked */
	uint64_t known_end;        /* the sets have all below this position */
	uint64_t max_set_bytes;
	struct buf text;

	/* Blocks. */
	bool is_recount;
	struct scanned now, before; /* the latter: without this try */
	size_t scanned;
	uint64_t entries; /* of those blocks */
};

static uint64_t
hash_key(const struct index_key *k)
{
	return hash_bytes(0, slice(k->raw, k->n));
}

/* Mixed so that sums of them are hard to meet by chance. */
static void
add_to_sum(struct sum *s, uint64_t key_hash, const struct index_entry *e)
{
	const uint64_t hash =
	    hash_mix(hash_mix(key_hash ^ e->position) ^ e->stream_id);

	s->hash += hash_mix(hash ^ (uint64_t)e->number);
	s->n++;
}

static enum err
find_end(struct txn *tx, void *arg)
{
	struct verify_indexes *c = arg;
	struct counters counters;
	size_t i;
	enum err e;

	if ((e = user_index_state_read(tx, &c->user)) == ERR_CORRUPT)
		e = ERR_OK; /* the check of the events reports that */
	if (e != ERR_OK || (e = tbl_counters_get(tx, &counters)) != ERR_OK)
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
is_checked(const struct verify_indexes *c, const struct index_entry *entry,
    bool is_direct)
{
	if (index_entry_is_gap(entry) ||
	    entry->position < c->move.irregular_end)
		return false;
	return (entry->position >= c->move.end &&
		   entry->position >= c->move.displaced_end) ||
	       (is_direct && !index_entry_is_notice(entry));
}

/*
 * A link's entry has the id of the stream that it names.  A purge may since
 * have taken that name away, and then nothing tells whether the entry is right.
 */
static bool
may_lose_target(const struct event *ev)
{
	struct slice target;
	int64_t number;

	return link_parse(ev, &number, &target) &&
	       derived_name_value_at(target) < target.n;
}

static enum err
expect_entries(struct verify_indexes *c, const struct indexing_event *ie)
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
		if (e == ERR_OK && p.entry.stream_id != ie->stream_id &&
		    may_lose_target(ie->event))
			continue;
		if (e != ERR_OK || !is_checked(c, &p.entry,
				       p.entry.stream_id == ie->stream_id &&
					   p.entry.number == ie->event->number))
			continue;
		do
			add_to_sum(&c->pending[i], hash_key(&p.key), &p.entry);
		while (index_entry_next(&c->rules.rules[i], &p));
	}
	return ERR_OK;
}

/*
 * The position below which a user-defined index can be checked.  What a limited
 * one has depends on the rights that it had at the time.
 */
static uint64_t
find_user_end(struct verify_indexes *c, uint64_t id)
{
	const struct user_index *x = user_indexes_find_id(c->user.indexes, id);

	return x != NULL && x->is_compiled && !user_index_is_limited(x)
		   ? MIN(index_progress_of(&c->user.progress, id), c->end)
		   : 0;
}

/* ERR_NO_EVENT: its postings depend on the release that has written them. */
static enum err
expect_postings(struct verify_indexes *c, const struct indexing_event *ie)
{
	const struct index_progress *all = &c->user.progress;
	struct index_record record;
	const struct posting *p;
	struct index_key key;
	bool is_unknown = false;
	size_t i;

	if (all->n == 0 || !index_record_init(&record, ie))
		return ERR_OK;
	buf_reset(&c->text);
	for (i = 0; i < all->n; i++)
		if (ie->event->position < find_user_end(c, all->slots[i].id))
			is_unknown |= postings_add(&c->text,
			    user_indexes_find_id(
				c->user.indexes, all->slots[i].id),
			    &record);
	index_record_fini(&record);
	if (is_unknown)
		return ERR_NO_EVENT;
	for (i = 0; i < postings_count(&c->text); i++) {
		p = postings_at(&c->text, i);
		index_key_make_user(&key, p->term.index, p->term.digest);
		if (is_checked(c, &p->entry, true) &&
		    find_user_end(c, p->term.index) > 0)
			add_to_sum(
			    &c->pending[USER_SUM], hash_key(&key), &p->entry);
	}
	return buf_error(&c->text);
}

/* Whether it takes a lookup to tell if an entry at its position counts. */
static bool
is_special(const struct verify_indexes *c, const struct event *ev)
{
	return (ev->flags & EVENT_ERASED) != 0 || may_lose_target(ev) ||
	       (ev->position < MAX(c->move.end, c->move.displaced_end) &&
		   slice_is(ev->type, LINK_TYPE));
}

static enum err
note_position(struct verify_indexes *c, const struct event *ev)
{
	enum err e;

	if (number_set_bytes(&c->present) + number_set_bytes(&c->special) >
	    c->max_set_bytes) {
		c->known_end = MIN(c->known_end, ev->position);
		return ERR_OK;
	}
	if ((e = number_set_add(&c->present, ev->position)) == ERR_OK &&
	    is_special(c, ev))
		e = number_set_add(&c->special, ev->position);
	return e;
}

void
verify_indexes_begin(struct verify_indexes *c, struct txn *tx)
{
	c->tx = tx;
	memcpy(c->pending, c->expected, sizeof(c->pending));
}

enum err
verify_indexes_expect(struct verify_indexes *c, const struct indexing_event *ie)
{
	enum err e;

	/* The entries of either are those of data that it no longer has. */
	if ((ie->event->flags & EVENT_LOST) != 0 ||
	    event_has_erased_fields(ie->stream, ie->event))
		return number_set_add(&c->lost, ie->event->position);
	if ((e = note_position(c, ie->event)) == ERR_OK)
		e = expect_postings(c, ie);
	if (e == ERR_NO_EVENT)
		return number_set_add(&c->lost, ie->event->position);
	return e == ERR_OK ? expect_entries(c, ie) : e;
}

void
verify_indexes_commit(struct verify_indexes *c)
{
	memcpy(c->expected, c->pending, sizeof(c->expected));
}

/* Find out whether events or entries have been removed since the start. */
static enum err
find_changes(struct txn *tx, void *arg)
{
	struct verify_indexes *c = arg;
	struct user_indexes *user;
	struct counters now;
	uint64_t revision;
	enum err e;

	if ((e = tbl_counters_get(tx, &now)) != ERR_OK ||
	    (e = tbl_indexes_get_revision(tx, &revision)) != ERR_OK)
		return e;
	c->is_scavenged = now.removed != c->removed;
	e = user_indexes_get(tx, &user);
	c->is_revised = revision != c->revision ||
			user->version != c->user.indexes->version;
	user_indexes_release(&user);
	return e;
}

/* The block before it in its index, if there is one, must be full. */
static enum err
check_order(
    struct verify_indexes *c, const struct index_key *k, uint64_t number)
{
	const struct scanned *last = &c->now;
	bool continues =
	    slice_eq(slice(last->key.raw, last->key.n), slice(k->raw, k->n));
	enum err e;

	if (continues ? last->is_full &&
			    (number == last->number + 1 || last->ends_with_gap)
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
check_not_erased(const struct verify_indexes *c, const struct index_rule *rule,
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

/* ERR_NO_EVENT: may_lose_target() is true of a link to this stream. */
static enum err
check_lasting_name(struct txn *tx, uint64_t stream_id)
{
	char raw[STREAM_MAX_META_NAME];
	struct slice name = {.p = raw};
	const enum err e = tbl_streams_name(tx, stream_id, raw, &name.n);

	if (e != ERR_OK)
		return e == ERR_CORRUPT ? ERR_OK : e; /* the sums will differ */
	return slice_starts(name, DERIVED_RETIRED_PREFIX) ||
		       derived_name_value_at(name) < name.n
		   ? ERR_NO_EVENT
		   : ERR_OK;
}

/*
 * ERR_NO_EVENT: the entry counts for nothing, as when its event was removed.
 * One at the position of an ordinary event is taken to name that event; if it
 * does not, the sums differ.
 */
static enum err
check_counts(const struct verify_indexes *c, const struct index_rule *rule,
    const struct index_entry *entry)
{
	struct all_row row;
	enum err e;

	if (!is_checked(c, entry, true) ||
	    number_set_has(&c->lost, entry->position))
		return ERR_NO_EVENT;
	if (entry->position < c->known_end &&
	    !number_set_has(&c->special, entry->position))
		return number_set_has(&c->present, entry->position)
			   ? ERR_OK
			   : ERR_NO_EVENT;
	if ((e = check_not_erased(c, rule, entry)) != ERR_OK ||
	    (e = find_event(c->tx, entry, &row)) != ERR_OK)
		return e;
	if (entry->stream_id != row.stream_id &&
	    (e = check_lasting_name(c->tx, entry->stream_id)) != ERR_OK)
		return e;
	return is_checked(c, entry,
		   entry->stream_id == row.stream_id &&
		       entry->number == row.number)
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/* Those of a rule that has been replaced stay, and are not counted. */
static enum err
count_entries(struct verify_indexes *c, const struct index_key *k,
    const struct index_entry *entry, size_t n)
{
	const struct index_rule user = {.kind = INDEX_TAG,
				    .id = index_key_user_id(k)},
				*rule = &user;
	const uint64_t key_hash = hash_key(k);
	uint64_t end;
	size_t i = 0;
	enum err e;

	while (
	    i < c->rules.n && !tbl_indexes_key_has_rule(k, &c->rules.rules[i]))
		i++;
	if (i < c->rules.n) {
		rule = &c->rules.rules[i];
		end = MIN(c->rules.filled[i], c->end);
	} else {
		i = USER_SUM;
		end = find_user_end(c, user.id);
	}
	for (; n > 0; n--, entry++) {
		if (entry->position >= end)
			continue;
		if ((e = check_counts(c, rule, entry)) == ERR_OK)
			add_to_sum(&c->now.found[i], key_hash, entry);
		else if (e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

/* The rows of a deleted index go from the first on. */
static bool
may_be_dropped(struct verify_indexes *c, const struct index_key *k)
{
	const uint64_t id = index_key_user_id(k);

	return id != 0 && (user_indexes_find_id(c->user.indexes, id) == NULL ||
			      index_progress_of(&c->user.progress, id) == 0);
}

static void
note_end(struct scanned *s, const struct index_entry *entries, unsigned int n)
{
	s->is_full = n == INDEX_BLOCK;
	s->ends_with_gap = index_entry_is_gap(&entries[n - 1]);
}

/* Appends may have filled the last block since, and begun the next. */
static enum err
reread_last_block(struct verify_indexes *c)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b;
	enum err e;

	if (c->now.key.n == 0 || c->v->is_alone)
		return ERR_OK;
	if ((e = tbl_indexes_get(c->tx, &c->now.key, c->now.number, &b)) ==
	    ERR_OK) {
		index_block_read(&b, entries);
		note_end(&c->now, entries, b.n);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A tbl_indexes_each_f.  ERR_TOO_LARGE ends the scan. */
static enum err
inspect_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];
	struct verify_indexes *c = arg;
	enum err e;

	if (!tbl_indexes_key_has_kind(k))
		return ERR_CORRUPT;
	e = c->is_recount || may_be_dropped(c, k)
		? ERR_OK
		: check_order(c, k, b->number);
	index_block_read(b, entries);
	if (e != ERR_OK || (e = count_entries(c, k, entries, b->n)) != ERR_OK)
		return e;
	c->now.key = *k;
	c->now.number = b->number;
	note_end(&c->now, entries, b->n);
	c->entries += b->n;
	return ++c->scanned < BLOCKS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
inspect_blocks(struct txn *tx, void *arg)
{
	struct verify_indexes *c = arg;
	const struct tbl_indexes_walk walk = {.key = c->before.key,
	    .number = c->before.number,
	    .each = inspect_block,
	    .arg = c};
	enum err e;

	c->tx = tx;
	c->now = c->before;
	c->entries = c->scanned = 0;
	if ((e = reread_last_block(c)) == ERR_OK)
		e = tbl_indexes_each(tx, &walk);
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

static void
compare_sums(struct verify_indexes *c)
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

	for (i = 0; i < SUMS; i++) {
		expected = &c->expected[i];
		found = &c->now.found[i];
		if (expected->n == found->n && expected->hash == found->hash)
			continue;
		verify_fault(c->v,
		    "The %s indexes have %" PRIu64
		    " entries for existing events, but %s %" PRIu64 ".",
		    i == USER_SUM ? "user-defined"
		    : index_entry_is_supplement(&c->rules.rules[i])
			? "supplementary"
			: names[c->rules.rules[i].kind],
		    found->n,
		    expected->n == found->n ? "they are not the expected"
					    : "there should be",
		    expected->n);
	}
}

/* *do_differ is false also if the sums cannot be compared. */
static enum err
count_all_entries(struct verify_indexes *c, bool *do_differ)
{
	enum err e;

	c->now = (struct scanned){.number = 0};
	do {
		c->before = c->now;
		e = verify_run(c->v, inspect_blocks, c);
		verify_add(c->v, c->entries * VERIFY_COST_ENTRY);
	} while (e == ERR_OK && c->scanned == BLOCKS_AT_ONCE);
	if (e == ERR_OK)
		e = verify_run_locked(c->v, find_changes, c);
	*do_differ =
	    e == ERR_OK && !c->is_scavenged && !c->is_revised &&
	    memcmp(c->now.found, c->expected, sizeof(c->expected)) != 0;
	return e;
}

/* After a move an entry may name another event, which only a lookup shows. */
enum err
verify_indexes_compare(struct verify_indexes *c)
{
	bool do_differ = false;
	enum err e = c->end == 0 ? ERR_OK : count_all_entries(c, &do_differ);

	if (do_differ && MAX(c->move.end, c->move.displaced_end) > 0) {
		c->is_recount = true;
		c->known_end = 0;
		e = count_all_entries(c, &do_differ);
	}
	if (do_differ && verify_believe_totals(c->v))
		compare_sums(c);
	if (e != ERR_CORRUPT)
		return e;
	verify_fault(c->v, "A row of the indexes is damaged.");
	return ERR_OK;
}

enum err
verify_indexes_start(
    struct verify_indexes **out, struct verify *v, uint64_t end)
{
	struct verify_indexes *c = *out = xcalloc(1, sizeof(*c));
	enum err e;

	c->v = v;
	c->max_set_bytes = memory_limit() / MEMORY_SHARE;
	e = verify_run_locked(v, find_end, c);
	c->known_end = c->end = MIN(c->end, end);
	return e;
}

void
verify_indexes_free(struct verify_indexes **cp)
{
	struct verify_indexes *c = *cp;

	if (c == NULL)
		return;
	*cp = NULL;
	number_set_fini(&c->present);
	number_set_fini(&c->special);
	number_set_fini(&c->lost);
	user_indexes_release(&c->user.indexes);
	buf_fini(&c->text);
	free(c);
}
