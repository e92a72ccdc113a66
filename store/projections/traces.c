#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/string.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/derived_name.h"
#include "store/events/filter.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/process/transaction.h"
#include "store/projections/projection.h"
#include "store/projections/traces.h"
#include "store/read/source.h"

#define ROWS 512 /* in one snapshot */

/* Of the set of causes, which has up to three keys for each: a power of two. */
#define SLOTS (1u << 19)
_Static_assert(SLOTS >= 5 * TRACES_MAX_CAUSES, "the set is at most 60% full");

/* A tbl_streams_each_f.  The record of a deleted projection's stream stays. */
static enum err
inspect_first(void *arg, struct slice name, const struct stream_record *r)
{
	struct traces *t = arg;

	(void)r;
	t->had_projections = slice_starts(name, PROJECTION_STREAM);
	return ERR_TAKEN; /* ends the walk */
}

/* A store that has never had a projection is spared the search. */
static enum err
find_projections(struct txn *tx, void *arg)
{
	struct tbl_streams_walk walk = {.after = slice_str(PROJECTION_STREAM),
	    .each = inspect_first,
	    .arg = arg};
	enum err e = tbl_streams_each(tx, &walk);

	return e == ERR_TAKEN ? ERR_OK : e;
}

enum err
traces_init(struct traces *t, struct store *st)
{
	enum err e;

	*t = (struct traces){.store = st,
	    .next = UINT64_MAX,
	    .page = page_new(),
	    .origin = page_new(),
	    .max_copies = TRACES_MAX_COPIES,
	    .causes = xcalloc(SLOTS, sizeof(*t->causes))};
	e = projection_readers_init(&t->readers, st);
	return e == ERR_OK ? transaction_read(st, find_projections, t) : e;
}

static void
clear_copies(struct traces_copy *copies, size_t *n)
{
	while (*n > 0) {
		free(copies[--*n].stream);
		free(copies[*n].projection);
	}
}

void
traces_fini(struct traces *t)
{
	clear_copies(t->copies, &t->ncopies);
	clear_copies(t->spared, &t->nspared);
	free(t->copies);
	free(t->spared);
	free(t->causes);
	page_free(&t->page);
	page_free(&t->origin);
	projection_readers_fini(&t->readers);
}

/* What stands for the event that a link with this target leads to. */
static struct guid
link_key(struct slice stream, int64_t number)
{
	char text[BUF_INT_SIZE + 1 + STREAM_MAX_META_NAME + 1];
	struct guid key;

	snprintf(text, sizeof(text), "%" PRId64 "@%.*s", number, (int)stream.n,
	    stream.p);
	guid_from_name(&key, slice_str(text));
	return key;
}

/* The slot that has the key, or the empty one where it belongs. */
static struct guid *
find_slot(const struct traces *t, const struct guid *key)
{
	size_t i = slice_hash(slice(key->b, sizeof(key->b))) % SLOTS;

	while (
	    !guid_is_zero(&t->causes[i]) && guid_cmp(&t->causes[i], key) != 0)
		i = (i + 1) % SLOTS;
	return &t->causes[i];
}

static bool
is_cause(const struct traces *t, struct guid key)
{
	return !guid_is_zero(find_slot(t, &key));
}

static void
add_cause(struct traces *t, struct guid key)
{
	*find_slot(t, &key) = key;
}

void
traces_add(void *traces, const struct entry *e)
{
	struct traces *t = traces;

	projection_readers_match(&t->readers, e);
	if (t->ncauses == TRACES_MAX_CAUSES) {
		t->has_more = t->had_projections;
		return;
	}
	t->ncauses++;
	add_cause(t, e->event.id);
	add_cause(t, link_key(e->stream, e->event.number));
	if (t->had_projections && e->event.position < t->next)
		t->next = e->event.position;
}

bool
traces_has(const struct traces *t, struct slice stream, int64_t number)
{
	return is_cause(t, link_key(stream, number));
}

static bool
names_cause(const struct traces *t, struct json_value metadata, struct guid *id)
{
	const struct json_value v = json_member(metadata, "$causedBy");

	return v.kind == JSON_KIND_STRING &&
	       guid_parse(id, slice(v.text.p + 1, v.text.n - 2)) &&
	       is_cause(t, *id);
}

/* Where Rill's projection has read the cause.  False: it does not say. */
static bool
read_origin(struct json_value metadata, struct buf *feed, int64_t *place)
{
	const struct json_value feeds = json_member(metadata, "$s");
	struct json_value v = json_member(metadata, "$c");
	struct slice name = slice_str("$all");
	struct json_iter it;

	if (json_member(metadata, "$projection").kind != JSON_KIND_STRING)
		return false;
	if (feeds.kind == JSON_KIND_OBJECT) {
		json_iter_init(&it, feeds);
		if (!json_iter_member(&it, &name, &v))
			return false;
		json_unescape(feed, slice(name.p - 1, name.n + 2));
	} else {
		buf_add_slice(feed, name);
	}
	return v.kind == JSON_KIND_NUMBER && json_int(v.text, place) &&
	       *place >= 0;
}

enum origin {
	ORIGIN_UNNAMED,
	ORIGIN_CAUSE,
	ORIGIN_SAME_ID, /* another event with the cause's id */
	ORIGIN_MISSING, /* scavenged, or the feed was renumbered */
	ORIGIN_OTHER_ID /* renumbered by an import, a repair or a rule */
};

static enum origin
classify_origin(
    const struct traces *t, const struct entry *found, const struct guid *id)
{
	if (found->link == LINK_BROKEN)
		return ORIGIN_MISSING;
	if (guid_cmp(&entry_subject(found)->id, id) != 0)
		return ORIGIN_OTHER_ID;
	return traces_has(
		   t, entry_subject_stream(found), entry_subject(found)->number)
		   ? ORIGIN_CAUSE
		   : ORIGIN_SAME_ID;
}

/* Anybody can write an origin, so one that makes no sense is no failure. */
static bool
is_store_failure(enum err e)
{
	return e == ERR_DEADLOCK || e == ERR_RECOVERY || e == ERR_IO ||
	       e == ERR_CORRUPT || e == ERR_NO_MEMORY;
}

static enum err
find_origin(struct txn *tx, struct traces *t, struct json_value metadata,
    const struct guid *id, enum origin *origin)
{
	static const struct filter also_hidden = {.shows_hidden = true};
	struct buf feed = {.limit = STREAM_MAX_META_NAME};
	struct source s = {.who = identity_server(),
	    .filter = &also_hidden,
	    .follows_links = true};
	const char *why;
	int64_t place;
	enum err e = ERR_OK;

	*origin = ORIGIN_UNNAMED;
	page_reset(t->origin);
	if (read_origin(metadata, &feed, &place) && !buf_failed(&feed) &&
	    name_check(buf_slice(&feed), &why)) {
		s.name = buf_slice(&feed);
		if ((e = source_open(tx, &s)) == ERR_OK)
			e = source_event(tx, &s, place, t->origin);
		*origin = e == ERR_OK
			      ? classify_origin(t, page_entry(t->origin, 0), id)
			      : ORIGIN_MISSING;
	}
	buf_fini(&feed);
	return is_store_failure(e) ? e : ERR_OK;
}

/* What stands for the doubt about all origins of the copies of this id. */
static struct guid
doubt_key(const struct guid *id)
{
	struct guid key;

	guid_from_name(&key, slice(id->b, sizeof(id->b)));
	return key;
}

/*
 * An id can be in several streams, and the others' copies are spared.  But a
 * renumbered origin can lead from the cause's copy to such an event.  So a sign
 * of that ends the sparing, and what was spared is looked at again.
 */
static bool
spare_copy(struct traces *t, enum origin origin, const struct guid *id)
{
	if (origin == ORIGIN_UNNAMED || origin == ORIGIN_CAUSE ||
	    t->is_renumbered || is_cause(t, doubt_key(id)))
		return false;
	if (origin == ORIGIN_SAME_ID)
		return true;
	t->is_renumbered = origin == ORIGIN_OTHER_ID;
	add_cause(t, doubt_key(id));
	t->has_new_doubt = true;
	return false;
}

bool
traces_is_provenance(struct slice name)
{
	static const char *const keys[] = {
	    "$causedBy", "$s", "$c", "$p", "$v", "$projection"};
	size_t i = 0;

	while (i < ARRAY_SIZE(keys) && !slice_is(name, keys[i]))
		i++;
	return i < ARRAY_SIZE(keys);
}

static bool
is_only_provenance(struct json_value metadata)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;

	for (json_iter_init(&it, metadata); json_iter_member(&it, &name, &v);)
		if (!traces_is_provenance(name))
			return false;
	return true;
}

static void
add_copy(struct traces_copy **copies, size_t *n, const struct entry *e,
    struct json_value metadata)
{
	const struct json_value by = json_member(metadata, "$projection");
	struct traces_copy copy = {.stream = xstrndup(e->stream.p, e->stream.n),
	    .number = e->event.number,
	    .position = e->event.position};
	struct buf name = {.limit = 6 * PROJECTION_MAX_NAME};

	if (by.kind == JSON_KIND_STRING)
		json_unescape(&name, by.text);
	if (name.n > 0 && !buf_failed(&name))
		copy.projection = xstrndup(name.p, name.n);
	buf_fini(&name);
	*copies = xrealloc(*copies, (*n + 1) * sizeof(copy));
	(*copies)[(*n)++] = copy;
}

/* A later search meets the same ones again. */
static void
add_spared(struct traces *t, const struct entry *e, struct json_value metadata)
{
	size_t i = 0;

	while (i < t->nspared && t->spared[i].position != e->event.position)
		i++;
	if (i == TRACES_MAX_COPIES)
		t->has_more = true;
	else if (i == t->nspared)
		add_copy(&t->spared, &t->nspared, e, metadata);
}

static enum err
inspect_event(struct txn *tx, struct traces *t, const struct all_row *row)
{
	struct entry e = {.event = {.number = row->number}};
	char name[STREAM_MAX_META_NAME];
	struct json_value metadata = {.kind = JSON_KIND_NULL};
	struct slice target;
	struct guid cause;
	enum origin origin = ORIGIN_UNNAMED;
	int64_t number;
	bool is_link, is_copy, is_spared, is_link_to_cause;
	enum err err = tbl_events_get(tx, t->page, row->stream_id, &e.event);

	if (err != ERR_OK)
		return err == ERR_NO_EVENT ? ERR_OK : err;
	t->bytes += event_record_size(&e.event);
	is_link = link_parse(&e.event, &number, &target);
	is_copy = json_parse(&metadata, e.event.metadata, NULL) &&
		  names_cause(t, metadata, &cause) &&
		  !(is_link && is_only_provenance(metadata)) &&
		  !is_cause(t, e.event.id);
	if (is_copy &&
	    (err = find_origin(tx, t, metadata, &cause, &origin)) != ERR_OK)
		return err;
	is_link_to_cause = is_link && is_cause(t, link_key(target, number));
	is_spared =
	    is_copy && !is_link_to_cause && spare_copy(t, origin, &cause);
	if (!is_copy && !is_link_to_cause)
		return ERR_OK;
	e.stream.p = name;
	err = tbl_streams_name(tx, row->stream_id, name, &e.stream.n);
	if (err != ERR_OK)
		return err;
	if (is_spared) {
		add_spared(t, &e, metadata);
		return ERR_OK;
	}
	projection_readers_match(&t->readers, &e);
	if (is_copy ||
	    (derived_name_is_result(e.stream) && !is_cause(t, e.event.id))) {
		add_copy(&t->copies, &t->ncopies, &e, metadata);
		traces_add(t, &e);
	}
	return ERR_OK;
}

static bool
may_proceed(const struct traces *t)
{
	return t->next < t->end && t->read < TRACES_MAX_READ &&
	       t->bytes < TRACES_MAX_BYTES && t->ncopies < t->max_copies;
}

/* A transaction_f.  A retry continues where it left off. */
static enum err
scan_events(struct txn *tx, void *arg)
{
	struct traces *t = arg;
	struct all_row rows[ROWS];
	size_t i, n = ROWS;
	enum err e = tbl_all_read(tx, t->next, rows, &n);

	if (e == ERR_OK && n == 0)
		t->next = t->end;
	for (i = 0; e == ERR_OK && i < n && may_proceed(t); i++) {
		page_reset(t->page);
		if ((e = inspect_event(tx, t, &rows[i])) == ERR_OK)
			t->next = rows[i].position + 1;
		t->read++;
	}
	return e;
}

static void
reconsider_spared(struct traces *t)
{
	size_t i;

	for (i = 0; i < t->nspared; i++)
		t->next = MIN(t->next, t->spared[i].position);
	clear_copies(t->spared, &t->nspared);
	t->has_new_doubt = false;
}

enum err
traces_search(struct traces *t)
{
	enum err e = transaction_read_end(t->store, &t->end);

	while (e == ERR_OK && may_proceed(t)) {
		e = transaction_read(t->store, scan_events, t);
		if (t->has_new_doubt)
			reconsider_spared(t);
	}
	t->has_more = t->has_more || e != ERR_OK || t->next < t->end;
	return e;
}
