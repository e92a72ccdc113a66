#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/groups.h"
#include "store/bdb/tables/indexes.h"
#include "store/events/derived_name.h"
#include "store/groups/parked/parked.h"
#include "store/index/settings.h"
#include "store/maintenance/erasure/partition_sweep.h"
#include "store/write/rows.h"
#include "store/write/target.h"

#define MAX_READS   1000 /* streams in one snapshot */
#define MAX_RENAMES 32   /* in one transaction */
#define PAUSE_MS    20   /* after each, while others append */

struct stream_name {
	char raw[STREAM_MAX_META_NAME];
	size_t n;
};

struct sweep {
	const char *prefix; /* of the names that are being visited */
	struct stream_name after, last; /* before and after a snapshot */
	struct stream_name found[MAX_RENAMES];
	size_t nfound, reads;
	bool is_done;
	struct page *page;
	uint64_t position; /* the next one, at the last write */
};

static void
set_name(struct stream_name *to, struct slice name)
{
	memcpy(to->raw, name.p, name.n);
	to->n = name.n;
}

/* The record of a definition's stream outlasts its projection. */
enum err
partition_sweep_covers(struct txn *tx, struct slice stream, bool *covers)
{
	const struct slice subject = derived_name_subject(stream);
	char definition[STREAM_MAX_META_NAME + 1];
	struct stream_record unused;
	enum err e;

	*covers = slice_starts(stream, NAME_OF_STATES) &&
		  slice_find(stream, '/') + 1 < stream.n;
	if (slice_find(subject, '-') == subject.n)
		return ERR_OK;
	snprintf(definition, sizeof(definition), NAME_OF_PROJECTIONS "%.*s",
	    (int)subject.n, subject.p);
	e = tbl_streams_get(tx, slice_str(definition), &unused);
	*covers = e == ERR_NO_STREAM;
	return *covers ? ERR_OK : e;
}

static bool
is_unused(const struct stream_record *r)
{
	return !r->is_deleted && settings_soft_deleted(&r->settings) &&
	       r->first > r->last;
}

/* A tbl_streams_each_f.  ERR_TAKEN ends the walk. */
static enum err
visit_stream(void *arg, struct slice name, const struct stream_record *r)
{
	struct sweep *s = arg;

	if (!slice_starts(name, s->prefix))
		return ERR_TAKEN;
	set_name(&s->last, name);
	if (is_unused(r) && derived_name_value_at(name) < name.n)
		set_name(&s->found[s->nfound++], name);
	s->is_done = ++s->reads < MAX_READS && s->nfound < MAX_RENAMES;
	return s->is_done ? ERR_OK : ERR_TAKEN;
}

static enum err
find_unused(struct txn *tx, void *arg)
{
	struct sweep *s = arg;
	const struct tbl_streams_walk walk = {
	    .after = slice(s->after.raw, s->after.n),
	    .each = visit_stream,
	    .arg = s};
	enum err e;

	s->nfound = s->reads = 0;
	s->is_done = true;
	e = tbl_streams_each(tx, &walk);
	return e == ERR_TAKEN ? ERR_OK : e;
}

/* ERR_TAKEN: it has one. */
static enum err
check_no_group(struct txn *tx, struct slice stream)
{
	char prefix[GROUP_KEY_MAX];
	struct group_key key = {.n = 0};
	struct group_record group;
	enum err e;

	if (snprintf(prefix, sizeof(prefix), "%.*s::", (int)stream.n,
		stream.p) >= (int)sizeof(prefix))
		return ERR_OK;
	e = tbl_groups_next(tx, slice_str(prefix), &key, &group);
	if (e == ERR_NO_EVENT || e == ERR_UNAVAILABLE)
		return ERR_OK;
	return e == ERR_OK ? ERR_TAKEN : e;
}

/* ERR_TAKEN: one of the index's newest events is there, and not erased. */
static enum err
check_value_is_gone(struct txn *tx, struct index_name name)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block last;
	struct index_key key;
	unsigned int i, flags;
	enum err e = index_settings_resolve(tx, &name);

	index_key_make(&key, &name);
	if (e != ERR_OK || (e = tbl_indexes_last(tx, &key, &last)) != ERR_OK)
		return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
	index_block_read(&last, entries);
	for (i = last.n; i-- > 0 && (e == ERR_OK || e == ERR_NO_EVENT);)
		if (!index_entry_is_gap(&entries[i]) &&
		    (e = tbl_events_flags(tx, entries[i].stream_id,
			 entries[i].number, &flags)) == ERR_OK &&
		    (flags & EVENT_ERASED) == 0)
			return ERR_TAKEN;
	return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_OK : e;
}

/*
 * Whether a stream is one of a deleted group, and should lose its name.  That
 * costs a rewrite of the table, so it waits while events still have the value.
 */
static enum err
covers_group_stream(struct txn *tx, struct slice stream, bool *covers)
{
	struct group_record unused;
	struct group_key key = {.n = 0};
	struct index_name index;
	const char *end;
	enum err e = ERR_OK;

	*covers = false;
	if (parked_parse(stream, &key) ||
	    parked_parse_sibling(stream, "-checkpoint", &key))
		e = tbl_groups_get(tx, &key, &unused);
	if (e != ERR_NO_EVENT && e != ERR_UNAVAILABLE)
		return e;
	e = ERR_OK;
	/* Only without another colon after it is this the separator for sure.
	 */
	end = memmem(key.raw, key.n, "::", 2);
	if (end != NULL &&
	    memchr(end + 2, ':', key.n - (size_t)(end + 2 - key.raw)) == NULL &&
	    index_name_parse(slice(key.raw, (size_t)(end - key.raw)), &index))
		e = check_value_is_gone(tx, index);
	*covers = e == ERR_OK;
	return e == ERR_TAKEN ? ERR_OK : e;
}

/* The scavenge has left one event, unless more were written since. */
static enum err
remove_metadata(struct rows *rs, struct target *meta, struct page *pg)
{
	struct event ev;
	enum err e = ERR_OK;

	while (e == ERR_OK && meta->record.first <= meta->record.last) {
		ev.number = meta->record.first;
		page_reset(pg);
		e = tbl_events_get(rs->tx, pg, meta->record.id, &ev);
		if (e == ERR_OK)
			e = rows_remove_first(rs, meta, event_record_size(&ev));
		else if (e == ERR_NO_EVENT)
			e = rows_remove_gap(rs, meta);
	}
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static enum err
rename_stream(struct txn *tx, struct target *t)
{
	char name[sizeof(DERIVED_RETIRED_PREFIX) + GUID_TEXT_LEN] =
	    DERIVED_RETIRED_PREFIX;
	struct guid id;

	guid_random(&id);
	guid_print(name + sizeof(DERIVED_RETIRED_PREFIX) - 1, &id);
	t->record.settings = (struct settings){0};
	return tbl_streams_rename(tx, t->name, slice_str(name), &t->record);
}

/* It is checked again: it may have been written to since the snapshot. */
static enum err
retire_stream(struct rows *rs, struct slice name, struct page *pg)
{
	char raw[STREAM_MAX_META_NAME];
	struct target stream, meta;
	bool is_covered;
	enum err e = slice_starts(name, DERIVED_GROUP_PREFIX)
			 ? covers_group_stream(rs->tx, name, &is_covered)
			 : partition_sweep_covers(rs->tx, name, &is_covered);

	if (e != ERR_OK || !is_covered ||
	    (e = target_load(rs->tx, &stream, name)) != ERR_OK ||
	    (e = target_load(rs->tx, &meta, name_meta(raw, name))) != ERR_OK ||
	    !is_unused(&stream.record) || meta.is_new || meta.record.is_deleted)
		return e;
	if ((e = check_no_group(rs->tx, name)) != ERR_OK)
		return e == ERR_TAKEN ? ERR_OK : e;
	if ((e = remove_metadata(rs, &meta, pg)) != ERR_OK ||
	    (e = rename_stream(rs->tx, &meta)) != ERR_OK)
		return e;
	return rename_stream(rs->tx, &stream);
}

static enum err
retire_found(struct txn *tx, void *arg)
{
	struct sweep *s = arg;
	struct rows rows = {.is_upkeep = true};
	size_t i;
	enum err e = rows_begin(&rows, tx);

	s->position = rows.next.position;
	for (i = 0; i < s->nfound && e == ERR_OK; i++)
		e = retire_stream(
		    &rows, slice(s->found[i].raw, s->found[i].n), s->page);
	return e == ERR_OK ? rows_end(&rows) : e;
}

static enum err
sweep_next(struct env *env, struct sweep *s)
{
	const uint64_t position = s->position;
	enum err e = txn_run_once(env, TXN_READ, find_unused, s);

	s->after = s->last;
	if (e != ERR_OK || s->nfound == 0)
		return e;
	if (!disk_space_allows_upkeep(env, 0))
		return ERR_DISK_FULL;
	e = txn_run_once(env, TXN_WRITE_LATER, retire_found, s);
	if (e == ERR_OK && s->position != position)
		clock_sleep_ms(PAUSE_MS);
	return e;
}

enum err
partition_sweep_run(struct env *env, bool (*proceed)(void *), void *arg)
{
	static const char *const prefixes[] = {
	    DERIVED_GROUP_PREFIX "$", DERIVED_PROJECTION_PREFIX};
	struct sweep *s = xcalloc(1, sizeof(*s));
	enum err e = ERR_OK;
	size_t i;

	s->page = page_new();
	for (i = 0; i < ARRAY_SIZE(prefixes); i++) {
		s->prefix = prefixes[i];
		set_name(&s->after, slice_str(s->prefix));
		for (s->is_done = false; e == ERR_OK && !s->is_done;)
			e = proceed(arg) ? sweep_next(env, s) : ERR_UNAVAILABLE;
	}
	page_free(&s->page);
	free(s);
	return e;
}
