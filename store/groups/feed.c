#include "config.h"

#include "lib/buf.h"
#include "lib/identity.h"
#include "store/access/access.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/groups/delivery/stream_set.h"
#include "store/groups/feed.h"
#include "store/index/merge.h"
#include "store/index/settings.h"
#include "store/read/index_links.h"

/* Of a stream: events that are scanned in one read, hidden or not. */
#define MAX_SCANNED 4096

/* A group's own acl does not open the hidden events of $all. */
static enum err
limit_scope(struct group_feed *f)
{
	enum err e = access_read(f->tx, f->who, &f->source.stream);

	if (e != ERR_DENIED)
		return e;
	f->source.scope = VIEW_TOMBSTONES;
	return ERR_OK;
}

/* Of two events with one id, one has no row in the table of ids. */
static enum err
find_repeats(struct group_feed *f)
{
	struct stream_record r;
	enum err e = tbl_streams_get(f->tx, f->name, &r);

	f->may_repeat_ids = e == ERR_OK && r.forgotten > 0;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

enum err
group_feed_open(struct group_feed *f, struct txn *tx, bool with_right)
{
	static const struct filter everything = {.with_system = true},
				   with_links = {.keeps_links = true};
	struct index_name unused;
	struct source *s = &f->source;
	enum err e;

	if (f->by_correlation && (e = index_settings_rule(tx, INDEX_CORRELATION,
				      &f->correlation)) != ERR_OK)
		return e;
	f->tx = tx;
	f->checked_len = 0;
	*s = (struct source){.name = f->name,
	    .who = with_right ? identity_server() : f->who,
	    .filter = f->filter,
	    .is_shared = true,
	    .is_ordinary = true};
	if (f->filter == NULL && f->as_kurrentdb && slice_is(f->name, "$all"))
		s->filter = &everything;
	else if (f->keeps_links && index_name_parse(f->name, &unused))
		s->filter = &with_links;
	e = source_open(tx, s);
	if (e == ERR_OK && s->filter == &everything && s->scope != VIEW_ALL)
		e = ERR_DENIED;
	if (e == ERR_OK && with_right && s->scope == VIEW_ALL)
		e = limit_scope(f);
	/* A group reads them as the server does, and they name any stream. */
	if (e == ERR_OK && s->is_all && s->scope != VIEW_ALL &&
	    index_links_are_wanted(s->filter))
		e = ERR_DENIED;
	if (e == ERR_OK && s->is_own)
		e = find_repeats(f);
	f->last = e == ERR_OK ? s->stream.last : -1;
	f->has_tombstone = e == ERR_DELETED && f->keeps_links && s->is_own &&
			   !name_is_meta(f->name) &&
			   s->stream.last < EVENT_NUMBER_TOMB - 1;
	if (f->has_tombstone)
		f->last = s->stream.first = s->stream.last + 1;
	s->who = identity_server();
	s->follows_links = f->resolves_links || group_feed_is_index(f);
	/* From now on: whether everybody may read what was read. */
	s->stream.is_public = true;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

bool
group_feed_is_index(const struct group_feed *f)
{
	return !f->source.is_own && !f->source.is_all;
}

/*
 * Parked messages and checkpoints are in $all too.  If groups on $all got each
 * other's, they would write more of them for ever.
 */
static void
omit_own(const struct group_feed *f, struct page *pg, size_t from)
{
	const char *prefix = f->as_kurrentdb ? "$persistentsubscription-$all::"
					     : "$persistentsubscription-";
	size_t i, n = from;

	for (i = from; i < page_count(pg); i++)
		if (!slice_starts(page_entry(pg, i)->stream, prefix))
			*page_entry(pg, n++) = *page_entry(pg, i);
	page_drop_last(pg, page_count(pg) - n);
}

/* Give the new entries their ack ids. */
static void
set_ack_ids(struct group_feed *f, struct page *pg, size_t from)
{
	struct entry *e;

	for (; from < page_count(pg); from++) {
		e = page_entry(pg, from);
		e->answer = group_feed_has_ack_ids(f)
				? group_feed_ack_id(f, group_feed_place(f, e))
				: e->event.id;
	}
}

enum err
group_feed_skip_gaps(const struct group_feed *f, int64_t *place)
{
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i = (unsigned int)(*place % INDEX_BLOCK);
	struct index_block block;
	struct index_key key;
	int64_t next;
	enum err e;

	if (!group_feed_is_index(f) || *place > f->last)
		return ERR_OK;
	index_key_make(&key, &f->source.index);
	e = tbl_indexes_get(
	    f->tx, &key, (uint64_t)*place / INDEX_BLOCK, &block);
	if (e != ERR_OK || i >= block.n)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	index_block_read(&block, entries);
	if (!index_entry_is_gap(&entries[i]))
		return ERR_OK;
	e = index_merge_find(f->tx, &key, entries[i].position + 1, &next);
	if (e == ERR_OK && next > *place)
		*place = next > f->last ? f->last + 1 : next;
	return e;
}

/* Of a stream, one walk has so many numbers, of which some may be hidden. */
enum err
group_feed_read(
    struct group_feed *f, struct group_feed_walk *asked, struct page *pg)
{
	size_t before = page_count(pg);
	struct source_walk w = {.max_hidden = asked->max_hidden > 0
						  ? asked->max_hidden
						  : SOURCE_MAX_HIDDEN};
	int64_t first = f->source.stream.first, end;
	enum err e;

	asked->next = asked->from;
	if (f->source.is_own && asked->next < first)
		asked->next = first <= f->last ? first : f->last + 1;
	if (asked->next > f->last)
		return ERR_OK;
	if (f->has_tombstone) {
		e = group_feed_read_one(f, asked->next++, pg);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	end = asked->next + MAX_SCANNED;
	do {
		w.from = asked->next;
		w.n = asked->n - (page_count(pg) - before);
		e = source_read(f->tx, &f->source, &w, pg);
		asked->next = w.next;
	} while (e == ERR_OK && f->source.is_own && asked->next <= f->last &&
		 page_count(pg) - before < asked->n && asked->next < end);
	if (e == ERR_OK && page_count(pg) == before)
		e = group_feed_skip_gaps(f, &asked->next);
	if (e == ERR_OK && f->source.is_all)
		omit_own(f, pg, before);
	if (e == ERR_OK)
		set_ack_ids(f, pg, before);
	return e;
}

/* A message stays one, also if its index has been stopped or replaced. */
static enum err
read_without_index(struct group_feed *f, int64_t place, struct page *pg)
{
	struct source all = f->source;
	enum err e;

	all.by_user_index = false;
	all.stream.last = (int64_t)all.end - 1;
	e = source_event(f->tx, &all, place, pg);
	f->source.stream.is_public = all.stream.is_public;
	return e;
}

enum err
group_feed_read_one(struct group_feed *f, int64_t place, struct page *pg)
{
	size_t before = page_count(pg);
	enum err e;

	if (f->source.by_user_index)
		e = read_without_index(f, place, pg);
	else if (place > f->last)
		e = ERR_NO_EVENT;
	else if (f->has_tombstone && place == f->last)
		e = stream_tombstone(f->tx, f->name, pg);
	else
		e = source_event(f->tx, &f->source, place, pg);
	if (e == ERR_OK)
		set_ack_ids(f, pg, before);
	return e;
}

bool
group_feed_may_link(const struct group_feed *f)
{
	return !f->source.is_own || f->resolves_links;
}

static enum err
check_stream(struct group_feed *f, struct slice name)
{
	struct stream other;
	enum err e;

	if (f->checked_len > 0 &&
	    slice_eq(name, slice(f->checked, f->checked_len)))
		return f->access;
	e = access_lookup(f->tx, f->who, name, &other);
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		e = ERR_OK;
	f->checked_len = name.n <= sizeof(f->checked) ? name.n : 0;
	memcpy(f->checked, name.p, f->checked_len);
	f->access = e;
	return e;
}

/*
 * Whether a link that somebody wrote leads to the entry of an index, which then
 * is for those who may read that link's stream as well.
 */
static bool
is_linked(const struct group_feed *f, const struct entry *entry)
{
	return group_feed_is_index(f) && entry->via_stream.n > 0;
}

/* An index resolves its other entries itself; these are followed later. */
bool
group_feed_is_bare_link(const struct group_feed *f, const struct entry *entry)
{
	return group_feed_is_index(f) &&
	       (entry->link == LINK_BROKEN ||
		   slice_eq(entry->via_stream, f->name));
}

bool
group_feed_needs_one_right(
    const struct group_feed *f, const struct entry *entry)
{
	return !group_feed_is_index(f) ||
	       (entry->link == LINK_RESOLVED && !is_linked(f, entry));
}

/* For an entry that names streams only in its data and metadata. */
static enum err
compare_with_read(const struct group_feed *f, struct entry *entry)
{
	struct source reader = f->source;
	struct page *pg = page_new();
	enum err e;

	reader.who = f->who;
	e = source_event(f->tx, &reader, group_feed_place(f, entry), pg);
	if (e == ERR_OK && page_entry(pg, 0)->link == LINK_BROKEN) {
		entry->link = LINK_BROKEN;
		entry->target = (struct event){0};
	}
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_DENIED : e;
}

/* group_feed_resolve_rest() checks the right to its target. */
static bool
points_into_index(const struct entry *entry)
{
	struct index_name unused;

	return entry->link == LINK_BROKEN &&
	       index_name_parse(entry->target_stream, &unused);
}

enum err
group_feed_check_right(struct group_feed *f, struct entry *entry)
{
	enum err e;

	/* A stream itself may be read by who asks for its messages. */
	if (f->source.is_own &&
	    (entry->link == LINK_NONE || points_into_index(entry)))
		return ERR_OK;
	if (!f->source.is_own && f->source.stream.is_public)
		return ERR_OK;
	if (group_feed_is_index(f) &&
	    (entry->link == LINK_NONE || group_feed_is_bare_link(f, entry)))
		return compare_with_read(f, entry);
	if (f->as_kurrentdb && f->source.scope == VIEW_ALL &&
	    entry->link == LINK_NONE && !view_needs_right(entry->stream))
		return ERR_OK;
	e = check_stream(
	    f, entry->link == LINK_NONE ? entry->stream : entry->target_stream);
	if (e == ERR_OK && is_linked(f, entry))
		e = check_stream(f, entry->via_stream);
	return e;
}

enum err
group_feed_resolve_rest(const struct group_feed *f, struct page *pg)
{
	static const struct filter everything;
	struct source reader = {
	    .who = f->who, .filter = &everything, .follows_any_link = true};
	enum err e = source_follow(f->tx, &reader, pg);

	return e == ERR_BEHIND || e == ERR_TOO_LARGE ? ERR_OK : e;
}

int64_t
group_feed_end(const struct group_feed *f)
{
	int64_t last = f->has_tombstone ? f->last : f->source.stream.last;

	if (f->source.by_user_index)
		return (int64_t)f->source.end;
	return last == EVENT_NUMBER_TOMB ? last : last + 1;
}

int64_t
group_feed_place(const struct group_feed *f, const struct entry *e)
{
	return f->has_tombstone ? f->last : source_place(&f->source, e);
}

struct guid
group_feed_id(const struct group_feed *f, const struct entry *e)
{
	return group_feed_is_index(f) && e->link == LINK_RESOLVED ? e->target.id
								  : e->event.id;
}

uint64_t
group_feed_hash(struct slice name)
{
	uint64_t n = UINT64_C(0xcbf29ce484222325), old = 5381;
	size_t i;

	for (i = 0; i < name.n; i++) {
		n = (n ^ (unsigned char)name.p[i]) * UINT64_C(0x100000001b3);
		old = old * 33 + (unsigned char)name.p[i];
	}
	/* The last bits are what older versions compare. */
	return (n / STREAM_SET_OLD | 1) * STREAM_SET_OLD + old % STREAM_SET_OLD;
}

uint64_t
group_feed_number(const struct entry *e)
{
	return group_feed_hash(
	    e->link == LINK_NONE ? e->stream : e->target_stream);
}

/* 0: the event has no correlation id. */
static uint64_t
hash_correlation(const struct group_feed *f, const struct event *ev)
{
	struct buf id = {0};
	uint64_t n;

	buf_add_char(&id, '\n'); /* which no stream's name has */
	index_rule_correlation(&f->correlation, ev->metadata, &id);
	n = id.n > 1 && !buf_failed(&id) ? group_feed_hash(buf_slice(&id)) : 0;
	buf_fini(&id);
	return n;
}

uint64_t
group_feed_order_key(const struct group_feed *f, const struct entry *e)
{
	uint64_t n =
	    f->by_correlation ? hash_correlation(f, entry_subject(e)) : 0;
	struct slice target;
	int64_t unused;

	if (n != 0)
		return n;
	if (group_feed_is_bare_link(f, e) && name_is_meta(e->target_stream))
		return group_feed_hash(name_base(e->target_stream));
	if (f->as_kurrentdb && e->link == LINK_NONE &&
	    link_parse(&e->event, &unused, &target))
		return group_feed_hash(target);
	return group_feed_number(e);
}

bool
group_feed_has_ack_ids(const struct group_feed *f)
{
	return !f->source.is_own || f->may_repeat_ids;
}

struct guid
group_feed_ack_id(const struct group_feed *f, int64_t place)
{
	char text[STREAM_MAX_META_NAME + 1 + BUF_INT_SIZE];
	size_t n = f->name.n;
	struct guid id;

	memcpy(text, f->name.p, n);
	text[n++] = '/';
	n += buf_print_int(text + n, place);
	guid_from_name(&id, slice(text, n));
	return id;
}

enum err
group_feed_check_start(const struct group_feed *f, int64_t place)
{
	const enum err e = f->source.is_all ? tbl_backup_check_position(f->tx,
						  place - 1, f->source.end)
					    : ERR_OK;

	return e == ERR_PAST_END ? ERR_GROUP_SETTINGS : e;
}
