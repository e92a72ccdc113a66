#include "config.h"

#include "lib/buf.h"
#include "lib/identity.h"
#include "store/access/access.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/groups/delivery/stream_set.h"
#include "store/groups/feed.h"
#include "store/index/merge.h"
#include "store/index/settings.h"
#include "store/read/index_links.h"
#include "store/read/link.h"

/* Of a stream: events that are looked at for one reading, hidden or not. */
#define MOST_LOOKED_AT 4096

/* A group's own acl does not open the hidden events of $all. */
static enum err
limit_scope(struct origin *o)
{
	enum err e = access_read(o->tx, o->who, &o->source.stream);

	if (e != ERR_DENIED)
		return e;
	o->source.scope = VIEW_TOMBSTONES;
	return ERR_OK;
}

enum err
origin_open(struct origin *o, struct txn *tx, bool with_right)
{
	static const struct filter everything = {.with_system = true},
				   with_links = {.keeps_links = true};
	struct index_name unused;
	struct source *s = &o->source;
	enum err e;

	if (o->by_correlation && (e = index_settings_rule(tx, INDEX_CORRELATION,
				      &o->correlation)) != ERR_OK)
		return e;
	o->tx = tx;
	o->asked_len = 0;
	*s = (struct source){.name = o->name,
	    .who = with_right ? identity_server() : o->who,
	    .filter = o->filter,
	    .is_shared = true,
	    .is_ordinary = true};
	if (o->filter == NULL && o->as_kurrentdb && slice_is(o->name, "$all"))
		s->filter = &everything;
	else if (o->keeps_links && index_name_parse(o->name, &unused))
		s->filter = &with_links;
	e = source_open(tx, s);
	if (e == ERR_OK && s->filter == &everything && s->scope != VIEW_ALL)
		e = ERR_DENIED;
	if (e == ERR_OK && with_right && s->scope == VIEW_ALL)
		e = limit_scope(o);
	/* A group reads them as the server does, and they name any stream. */
	if (e == ERR_OK && s->is_all && s->scope != VIEW_ALL &&
	    index_links_are_wanted(s->filter))
		e = ERR_DENIED;
	o->last = e == ERR_OK ? s->stream.last : -1;
	o->has_tombstone = e == ERR_DELETED && o->keeps_links && s->is_own &&
			   !name_is_meta(o->name) &&
			   s->stream.last < EVENT_NUMBER_TOMB - 1;
	if (o->has_tombstone)
		o->last = s->stream.first = s->stream.last + 1;
	s->who = identity_server();
	s->follows_links = o->resolves_links || origin_is_index(o);
	/* From now on: whether everybody may read what was read. */
	s->stream.is_public = true;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

bool
origin_is_index(const struct origin *o)
{
	return !o->source.is_own && !o->source.is_all;
}

/*
 * Parked messages and checkpoints are in $all too.  If groups on $all got each
 * other's, they would write more of them for ever.
 */
static void
leave_out_own(const struct origin *o, struct page *pg, size_t from)
{
	const char *prefix = o->as_kurrentdb ? "$persistentsubscription-$all::"
					     : "$persistentsubscription-";
	size_t i, n = from;

	for (i = from; i < page_count(pg); i++)
		if (!slice_starts(page_entry(pg, i)->stream, prefix))
			*page_entry(pg, n++) = *page_entry(pg, i);
	page_drop_last(pg, page_count(pg) - n);
}

/* Give the new entries the ids that answer for them. */
static void
give_ids(struct origin *o, struct page *pg, size_t from)
{
	struct entry *e;

	for (; from < page_count(pg); from++) {
		e = page_entry(pg, from);
		e->answer = origin_gives_ids(o)
				? origin_given_id(o, origin_place(o, e))
				: e->event.id;
	}
}

enum err
origin_skip_holes(const struct origin *o, int64_t *place)
{
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i = (unsigned int)(*place % INDEX_BLOCK);
	struct index_block block;
	struct index_key key;
	int64_t next;
	enum err e;

	if (!origin_is_index(o) || *place > o->last)
		return ERR_OK;
	index_key_make(&key, &o->source.index);
	e = tbl_indexes_get(
	    o->tx, &key, (uint64_t)*place / INDEX_BLOCK, &block);
	if (e != ERR_OK || i >= block.n)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	index_block_read(&block, entries);
	if (!index_entry_is_hole(&entries[i]))
		return ERR_OK;
	e = index_merge_find(o->tx, &key, entries[i].position + 1, &next);
	if (e == ERR_OK && next > *place)
		*place = next > o->last ? o->last + 1 : next;
	return e;
}

/* Of a stream, one walk has so many numbers, of which some may be hidden. */
enum err
origin_read(struct origin *o, struct origin_walk *asked, struct page *pg)
{
	size_t before = page_count(pg);
	struct source_walk w = {.most_hidden = asked->most_hidden > 0
						   ? asked->most_hidden
						   : SOURCE_MOST_HIDDEN};
	int64_t first = o->source.stream.first, end;
	enum err e;

	asked->next = asked->from;
	if (o->source.is_own && asked->next < first)
		asked->next = first <= o->last ? first : o->last + 1;
	if (asked->next > o->last)
		return ERR_OK;
	if (o->has_tombstone) {
		e = origin_read_one(o, asked->next++, pg);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	end = asked->next + MOST_LOOKED_AT;
	do {
		w.from = asked->next;
		w.n = asked->n - (page_count(pg) - before);
		e = source_read(o->tx, &o->source, &w, pg);
		asked->next = w.next;
	} while (e == ERR_OK && o->source.is_own && asked->next <= o->last &&
		 page_count(pg) - before < asked->n && asked->next < end);
	if (e == ERR_OK && page_count(pg) == before)
		e = origin_skip_holes(o, &asked->next);
	if (e == ERR_OK && o->source.is_all)
		leave_out_own(o, pg, before);
	if (e == ERR_OK)
		give_ids(o, pg, before);
	return e;
}

enum err
origin_read_one(struct origin *o, int64_t place, struct page *pg)
{
	size_t before = page_count(pg);
	enum err e;

	if (place > o->last)
		return ERR_NO_EVENT;
	e = o->has_tombstone && place == o->last
		? stream_tombstone(o->tx, o->name, pg)
		: source_event(o->tx, &o->source, place, pg);
	if (e == ERR_OK)
		give_ids(o, pg, before);
	return e;
}

bool
origin_may_lead_on(const struct origin *s)
{
	return !s->source.is_own || s->resolves_links;
}

static enum err
check_stream(struct origin *s, struct slice name)
{
	struct stream other;
	enum err e;

	if (s->asked_len > 0 && slice_eq(name, slice(s->asked, s->asked_len)))
		return s->lets;
	e = access_lookup(s->tx, s->who, name, &other);
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		e = ERR_OK;
	s->asked_len = name.n <= sizeof(s->asked) ? name.n : 0;
	memcpy(s->asked, name.p, s->asked_len);
	s->lets = e;
	return e;
}

/*
 * Whether a link that somebody wrote leads to the entry of an index, which then
 * is for those who may read that link's stream as well.
 */
static bool
is_linked(const struct origin *s, const struct entry *entry)
{
	return origin_is_index(s) && entry->via_stream.n > 0;
}

/* An index resolves its other entries itself; these are followed later. */
bool
origin_is_bare_link(const struct origin *o, const struct entry *entry)
{
	return origin_is_index(o) && (entry->link == LINK_BROKEN ||
					 slice_eq(entry->via_stream, o->name));
}

bool
origin_needs_one_right(const struct origin *o, const struct entry *entry)
{
	return !origin_is_index(o) ||
	       (entry->link == LINK_RESOLVED && !is_linked(o, entry));
}

/* For an entry that names streams only in its data and metadata. */
static enum err
compare_with_read(const struct origin *o, struct entry *entry)
{
	struct source reader = o->source;
	struct page *pg = page_new();
	enum err e;

	reader.who = o->who;
	e = source_event(o->tx, &reader, origin_place(o, entry), pg);
	if (e == ERR_OK && page_entry(pg, 0)->link == LINK_BROKEN) {
		entry->link = LINK_BROKEN;
		entry->target = (struct event){0};
	}
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_DENIED : e;
}

/* origin_resolve_remaining() checks the right to its target. */
static bool
points_into_index(const struct entry *entry)
{
	struct index_name unused;

	return entry->link == LINK_BROKEN &&
	       index_name_parse(entry->target_stream, &unused);
}

enum err
origin_lets(struct origin *s, struct entry *entry)
{
	enum err e;

	/* A stream itself may be read by who asks for its messages. */
	if (s->source.is_own &&
	    (entry->link == LINK_NONE || points_into_index(entry)))
		return ERR_OK;
	if (!s->source.is_own && s->source.stream.is_public)
		return ERR_OK;
	if (origin_is_index(s) &&
	    (entry->link == LINK_NONE || origin_is_bare_link(s, entry)))
		return compare_with_read(s, entry);
	if (s->as_kurrentdb && s->source.scope == VIEW_ALL &&
	    entry->link == LINK_NONE && !view_needs_right(entry->stream))
		return ERR_OK;
	e = check_stream(
	    s, entry->link == LINK_NONE ? entry->stream : entry->target_stream);
	if (e == ERR_OK && is_linked(s, entry))
		e = check_stream(s, entry->via_stream);
	return e;
}

enum err
origin_resolve_remaining(const struct origin *o, struct page *pg)
{
	static const struct filter everything;
	struct source reader = {
	    .who = o->who, .filter = &everything, .follows_any_link = true};
	enum err e = source_follow(o->tx, &reader, pg);

	return e == ERR_BEHIND || e == ERR_TOO_LARGE ? ERR_OK : e;
}

int64_t
origin_end(const struct origin *s)
{
	int64_t last = s->has_tombstone ? s->last : s->source.stream.last;

	return last == EVENT_NUMBER_TOMB ? last : last + 1;
}

int64_t
origin_place(const struct origin *s, const struct entry *e)
{
	return s->has_tombstone ? s->last : source_place(&s->source, e);
}

struct guid
origin_id(const struct origin *s, const struct entry *e)
{
	return origin_is_index(s) && e->link == LINK_RESOLVED ? e->target.id
							      : e->event.id;
}

uint64_t
origin_hash(struct slice name)
{
	uint64_t n = UINT64_C(0xcbf29ce484222325), old = 5381;
	size_t i;

	for (i = 0; i < name.n; i++) {
		n = (n ^ (unsigned char)name.p[i]) * UINT64_C(0x100000001b3);
		old = old * 33 + (unsigned char)name.p[i];
	}
	/* The last bits are what older versions compare. */
	return (n / SOURCE_OLD | 1) * SOURCE_OLD + old % SOURCE_OLD;
}

uint64_t
origin_number(const struct entry *e)
{
	return origin_hash(e->link == LINK_NONE ? e->stream : e->target_stream);
}

/* 0: the event has no correlation id. */
static uint64_t
hash_correlation(const struct origin *o, const struct event *ev)
{
	struct buf id = {0};
	uint64_t n;

	buf_add_char(&id, '\n'); /* which no stream's name has */
	index_rule_correlation(&o->correlation, ev->metadata, &id);
	n = id.n > 1 && !buf_failed(&id) ? origin_hash(buf_slice(&id)) : 0;
	buf_fini(&id);
	return n;
}

uint64_t
origin_order_key(const struct origin *o, const struct entry *e)
{
	uint64_t n =
	    o->by_correlation ? hash_correlation(o, entry_subject(e)) : 0;
	struct slice target;
	int64_t unused;

	if (n != 0)
		return n;
	if (origin_is_bare_link(o, e) && name_is_meta(e->target_stream))
		return origin_hash(name_base(e->target_stream));
	if (o->as_kurrentdb && e->link == LINK_NONE &&
	    link_parse(&e->event, &unused, &target))
		return origin_hash(target);
	return origin_number(e);
}

bool
origin_gives_ids(const struct origin *s)
{
	return !s->source.is_own;
}

struct guid
origin_given_id(const struct origin *s, int64_t place)
{
	char text[STREAM_MAX_META_NAME + 1 + BUF_INT_SIZE];
	size_t n = s->name.n;
	struct guid id;

	memcpy(text, s->name.p, n);
	text[n++] = '/';
	n += buf_print_int(text + n, place);
	guid_from_name(&id, slice(text, n));
	return id;
}
