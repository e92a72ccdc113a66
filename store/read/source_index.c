#include "config.h"

#include <sys/param.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "store/access/access.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/streams.h"
#include "store/events/field_erasure.h"
#include "store/events/filter.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/index/cursor.h"
#include "store/index/entry.h"
#include "store/index/merge.h"
#include "store/index/removal.h"
#include "store/index/settings.h"
#include "store/read/show_hidden.h"
#include "store/read/source_kind.h"
#include "store/read/view.h"

#define STREAM_TYPE "$@"

/* The document that the index has if everybody may read it. */
#define METADATA "{\"$acl\":{\"$r\":\"$all\",\"$mr\":\"$all\"}}"

/* Every read repeats the search, so a larger index counts as visible. */
#define VISIBILITY_MAX_ENTRIES 10000
#define VISIBILITY_MAX_STREAMS 250

static const struct filter everything;

struct walk {
	const struct source *source;
	struct view view;
	struct view links; /* by which events are shown: no filter sees them */
	struct index_key key;
	struct index_block block;
	bool has_block;
	struct index_entry entries[INDEX_BLOCK];
	struct buf text;
};

/* The end is read first, so what is written meanwhile is complete. */
enum err
source_indexed(struct txn *tx, void *indexed)
{
	struct indexed_position *r = indexed;
	enum err e = stream_end(tx, &r->end);

	r->position = 0;
	if (e == ERR_OK)
		e = tbl_backfill_get(tx, TABLE_INDEXES, &r->position);
	return e == ERR_UNAVAILABLE ? ERR_OK : e;
}

static enum err
find_progress(struct txn *tx, struct indexed_position *r, bool with_tags)
{
	struct index_rules all;
	size_t i;
	enum err e = source_indexed(tx, r);

	if (e != ERR_OK || r->position == 0 ||
	    (e = index_settings_read(tx, &all)) != ERR_OK)
		return e;
	for (i = INDEX_DEFAULT_RULES; i < all.n; i++)
		if (!index_entry_is_supplement(&all.rules[i]) &&
		    (with_tags || all.rules[i].kind != INDEX_TAG) &&
		    all.filled[i] < r->position)
			r->position = all.filled[i];
	return ERR_OK;
}

enum err
source_progress(struct txn *tx, void *indexed)
{
	return find_progress(tx, indexed, true);
}

enum err
source_progress_without_tags(struct txn *tx, void *indexed)
{
	return find_progress(tx, indexed, false);
}

static bool
has_only_notices(const struct index_entry *entries, unsigned int n)
{
	while (n > 0 && index_entry_is_notice(&entries[n - 1]))
		n--;
	return n == 0;
}

/*
 * The number of the last entry that may be shown; -1: there is none.  A few
 * notices alone make no index for a reader who is not shown them.
 */
static enum err
find_last(struct txn *tx, struct source *s)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b;
	struct index_key key;
	enum err e;

	s->stream.last = EVENT_NUMBER_NONE;
	index_key_make(&key, &s->index);
	e = tbl_indexes_last(tx, &key, &b);
	while (e == ERR_OK) {
		index_block_read(&b, entries);
		while (b.n > 0 && entries[b.n - 1].position >= s->end)
			b.n--;
		if (b.n > 0 || b.number == 0)
			break;
		e = tbl_indexes_get(tx, &key, b.number - 1, &b);
	}
	if (e == ERR_OK && b.n > 0 &&
	    (s->keeps_links || b.number > 0 || !has_only_notices(entries, b.n)))
		s->stream.last = (int64_t)(b.number * INDEX_BLOCK + b.n) - 1;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* What its own metadata hides is hidden as in any stream. */
static void
find_limits(struct stream *s)
{
	struct settings_limits limits =
	    settings_limits(&s->settings, s->last, clock_now_ticks());

	s->first = limits.first;
	s->oldest = limits.oldest;
}

struct visibility_search {
	struct txn *tx;
	const struct source *source;
	uint64_t denied[VISIBILITY_MAX_STREAMS]; /* ids of streams */
	size_t ndenied;
};

/* ERR_DENIED: the reader may not read it, and the search continues. */
static enum err
check_stream_id(struct visibility_search *s, uint64_t id)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream stream;
	struct slice name;
	size_t i, n;
	enum err e;

	for (i = s->ndenied; i > 0; i--)
		if (s->denied[i - 1] == id)
			return ERR_DENIED;
	if (s->ndenied == VISIBILITY_MAX_STREAMS)
		return ERR_OK;
	if ((e = tbl_streams_name(s->tx, id, raw, &n)) != ERR_OK)
		return e;
	name = slice(raw, n);
	e = access_lookup(s->tx, s->source->who,
	    name_is_meta(name) ? name_base(name) : name, &stream);
	if (e == ERR_DENIED)
		s->denied[s->ndenied++] = id;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* The entry of a link in a category names the target, not the link's stream. */
static enum err
check_index_entry(struct visibility_search *s, const struct index_entry *entry)
{
	struct all_row row;
	enum err e;

	if (index_entry_is_notice(entry) && !s->source->keeps_links)
		return ERR_DENIED;
	e = check_stream_id(s, entry->stream_id);
	if (e != ERR_OK || s->source->index.kind != INDEX_CATEGORY)
		return e;
	e = tbl_all_get(s->tx, entry->position, &row);
	if (e == ERR_OK && row.stream_id != entry->stream_id)
		return check_stream_id(s, row.stream_id);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Whether the reader may know that an index exists.  Its name is a value from
 * its events, so to a reader who may read none of them, it looks like an index
 * that no event has ever been in.  The index must have entries, and the
 * source's who, index, end and keeps_links must be set.
 */
static enum err
find_visibility(struct txn *tx, const struct source *source, bool *is_visible)
{
	struct visibility_search s = {.tx = tx, .source = source};
	struct index_cursor c = {.tx = tx, .is_back = true};
	enum err e;

	assert(source->stream.last >= 0 && source->end > 0);
	*is_visible = true;
	if (identity_is_admin(source->who) || identity_is_server(source->who) ||
	    source->stream.last >= VISIBILITY_MAX_ENTRIES)
		return ERR_OK;
	index_key_make(&c.key, &source->index);
	if ((e = index_cursor_open(&c)) == ERR_OK)
		e = index_cursor_seek(&c, source->end - 1);
	for (; e == ERR_OK && !c.is_done; e = index_cursor_step(&c))
		if ((e = check_index_entry(&s, index_cursor_entry(&c))) !=
		    ERR_DENIED)
			return e;
	/* An erased event's gap does not say who could read it. */
	*is_visible =
	    s.ndenied == 0 && !index_is_of_content(source->index.kind);
	return e;
}

static bool
is_index(struct source *s, enum err found)
{
	return index_name_parse(s->name, &s->index) && found == ERR_NO_STREAM &&
	       s->stream.last == EVENT_NUMBER_NONE;
}

static enum err
open_index(struct txn *tx, struct source *s, enum err found)
{
	struct stream *st = &s->stream;
	struct index_key key;
	bool is_visible = true;
	int64_t last;
	enum err e;

	(void)found; /* nobody has written to a stream of that name */
	s->is_all = s->is_own = false;
	s->keeps_links = s->follows_any_link || s->filter->keeps_links;
	if ((e = access_read(tx, s->who, st)) != ERR_OK ||
	    (e = stream_end(tx, &s->end)) != ERR_OK ||
	    (e = index_settings_require(tx, &s->index)) != ERR_OK ||
	    (e = find_last(tx, s)) != ERR_OK)
		return e;
	last = st->last;
	if (last >= 0 && !s->is_shared &&
	    (e = find_visibility(tx, s, &is_visible)) != ERR_OK)
		return e;
	if (!is_visible)
		st->last = EVENT_NUMBER_NONE;
	if (st->last < 0) /* it may exist for other readers */
		st->is_public = false;
	find_limits(st);
	index_key_make(&key, &s->index);
	if ((e = hidden_events_reveal_index(tx, s->filter, st, &key)) != ERR_OK)
		return e;
	/* A projection keeps its place when its owner loses a right. */
	if (!identity_is_projection(s->who))
		last = st->last;
	s->beyond = st->first > last ? st->first : last + 1;
	if (st->last < 0 || settings_soft_deleted(&st->settings))
		return ERR_NO_STREAM;
	return ERR_OK;
}

/* Text that an entry has, in the page's memory. */
static enum err
keep_text(struct walk *w, struct slice *kept)
{
	if (buf_failed(&w->text))
		return ERR_NO_MEMORY;
	return page_copy(w->view.page, buf_slice(&w->text), kept);
}

/* The event that an entry shows, and the stored link that led to it. */
struct found {
	struct slice stream;
	struct event event;
	struct slice via_stream; /* empty: none did */
	struct event via;
	bool is_unread;   /* only numbers, positions and times are known */
	bool is_deletion; /* of the stream, or of a metastream's base */
};

/* The event by which it came into the index. */
static const struct event *
written(const struct found *f)
{
	return f->via_stream.n > 0 ? &f->via : &f->event;
}

/* The stream that was written to, or deleted. */
static struct slice
stream_of(const struct found *f)
{
	if (f->via_stream.n > 0)
		return f->via_stream;
	if (f->is_deletion && name_is_meta(f->stream))
		return name_base(f->stream);
	return f->stream;
}

static void
describe_cause(struct buf *b, const struct event *ev)
{
	static const struct index_rule rule = {.kind = INDEX_CORRELATION};
	char id[GUID_TEXT_LEN + 1];
	struct buf correlation = {0};

	guid_print(id, &ev->id);
	buf_add_str(b, "\"$causedBy\":\"");
	buf_add(b, id, GUID_TEXT_LEN);
	buf_add_str(b, "\",");
	index_rule_correlation(&rule, ev->metadata, &correlation);
	if (correlation.n > 0) {
		buf_add_str(b, "\"$correlationId\":");
		json_quote(b, buf_slice(&correlation));
		buf_add_char(b, ',');
	}
	buf_fini_part(&correlation, b);
}

/* As the reference describes its links, but for places in a log. */
static enum err
describe(struct walk *w, const struct found *f, struct slice *metadata)
{
	enum index_kind kind = w->source->index.kind;
	char time[CLOCK_TEXT_SIZE];
	struct buf *b = &w->text;

	buf_reset(b);
	buf_add_char(b, '{');
	if (kind == INDEX_CATEGORY) {
		buf_add_str(b, "\"$o\":");
		json_quote(b, stream_of(f));
		buf_add_char(b, ',');
	}
	if (f->is_deletion)
		buf_add_str(b, "\"$deleted\":-1,");
	if (kind == INDEX_CORRELATION && w->source->keeps_links) {
		clock_print_whole(time, f->event.created);
		buf_printf(b, "\"$eventTimestamp\":\"%s\",", time);
	}
	if (!f->is_unread)
		describe_cause(b, &f->event);
	b->n -= b->n > 1; /* the last comma */
	buf_add_char(b, '}');
	return keep_text(w, metadata);
}

/* The same one for the same entry, always. */
static void
set_id(struct walk *w, struct event *ev)
{
	buf_reset(&w->text);
	buf_add_slice(&w->text, w->source->name);
	buf_add_char(&w->text, '/');
	buf_add_int(&w->text, ev->number);
	guid_from_name(&ev->id, buf_slice(&w->text));
}

static enum err
add_entry(struct walk *w, int64_t number, const struct found *f)
{
	bool is_name = w->source->index.kind == INDEX_CATEGORY_STREAMS;
	struct entry *entry;
	struct event ev = {.number = number,
	    .position = written(f)->position,
	    .created = written(f)->created,
	    .type = slice_str(is_name ? STREAM_TYPE : LINK_TYPE),
	    .data = f->stream};
	enum err e;

	set_id(w, &ev);
	if ((e = describe(w, f, &ev.metadata)) != ERR_OK)
		return e;
	buf_reset(&w->text);
	buf_add_int(&w->text, f->event.number);
	buf_add_char(&w->text, '@');
	buf_add_slice(&w->text, f->stream);
	if (!is_name && (e = keep_text(w, &ev.data)) != ERR_OK)
		return e;
	if ((e = page_add(w->view.page, &entry)) != ERR_OK)
		return e;
	entry->stream = w->source->name;
	entry->event = ev;
	if (is_name || f->is_unread)
		return ERR_OK;
	entry->link = LINK_RESOLVED;
	entry->target_stream = f->stream;
	entry->target_number = f->event.number;
	entry->target = f->event;
	entry->via_stream = f->via_stream;
	entry->via = f->via;
	return ERR_OK;
}

/*
 * Find the stored link by which an entry shows an event.  ERR_NO_EVENT: that
 * has gone, or is not for this reader.
 */
static enum err
find_link(struct walk *w, const struct index_entry *entry, struct found *f)
{
	struct view_source *s;
	struct all_row row;
	enum err e = tbl_all_get(w->view.tx, entry->position, &row);

	if (e == ERR_OK)
		e = view_source(&w->links, &row, &s);
	if (e == ERR_OK)
		e = view_event(&w->links, s, &row, &f->via);
	if (e == ERR_OK)
		f->via_stream = s->name;
	w->view.passed += e == ERR_NO_EVENT;
	return e;
}

/* ERR_NO_EVENT: it is not shown, and counts as passed over. */
static enum err
find_event(struct walk *w, const struct index_entry *entry, struct found *f)
{
	enum index_kind kind = w->source->index.kind;
	struct all_row row = {entry->position, entry->stream_id, entry->number};
	struct view_source *s;
	enum err e = view_source(&w->view, &row, &s);

	if (e != ERR_OK)
		return e;
	if (index_lists_streams(kind) && !w->source->keeps_links &&
	    row.number < s->first)
		row.number = s->first;
	f->stream = s->name;
	e = view_event(&w->view, s, &row, &f->event);
	if (e != ERR_OK || kind != INDEX_CATEGORY ||
	    f->event.position == entry->position)
		return e;
	return find_link(w, entry, f);
}

/*
 * A stream's name, in the page's memory.  ERR_NO_EVENT: the reader may not read
 * the stream, or a metastream's base, and so is not told of it.
 */
static enum err
find_name(struct walk *w, uint64_t stream_id, struct slice *name)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream s = {.is_public = false};
	size_t n;
	enum err e = tbl_streams_name(w->view.tx, stream_id, raw, &n);

	if (e != ERR_OK)
		return e;
	*name = slice(raw, n);
	e = access_lookup(w->view.tx, w->view.who,
	    name_is_meta(*name) ? name_base(*name) : *name, &s);
	w->view.not_for_all = w->view.not_for_all || !s.is_public;
	if (e == ERR_OK || e == ERR_NO_STREAM || e == ERR_DELETED)
		return page_copy(w->view.page, slice(raw, n), name);
	*name = slice("", 0);
	return e == ERR_DENIED ? ERR_NO_EVENT : e;
}

/*
 * Find when an entry was written, and by which stored link.  If scavenging has
 * removed that event, the time of the next one stands in.
 */
static enum err
find_written(struct walk *w, const struct index_entry *entry, struct found *f)
{
	struct all_row row;
	size_t n = 1;
	enum err e = tbl_all_read(w->view.tx, entry->position, &row, &n);

	f->event.position = entry->position;
	f->event.created = clock_now_ticks();
	if (e == ERR_OK && n > 0)
		e = tbl_events_created(
		    w->view.tx, row.stream_id, row.number, &f->event.created);
	f->via = f->event;
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (n == 0 || row.position != entry->position ||
	    row.stream_id == entry->stream_id)
		return ERR_OK;
	return find_name(w, row.stream_id, &f->via_stream);
}

/*
 * Make do with what the entry itself says; the link is followed later, like a
 * stored one.  KurrentDB's links to metadata in $et- name the base stream.
 */
static enum err
find_unread(struct walk *w, const struct index_entry *entry, struct found *f)
{
	const struct index_name *index = &w->source->index;
	bool is_notice = index_entry_is_notice(entry);
	enum err e;

	*f = (struct found){.event.number = entry->number, .is_unread = true};
	if ((e = find_name(w, entry->stream_id, &f->stream)) != ERR_OK)
		return e;
	if (is_notice && entry->number != EVENT_NUMBER_TOMB)
		f->event.number -= INDEX_ENTRY_NOTICE;
	if (is_notice && index->kind == INDEX_TYPE) {
		f->is_deletion = slice_is(index->of, INDEX_TYPE_DELETED);
		if (name_is_meta(f->stream))
			f->stream = name_base(f->stream);
	} else {
		f->is_deletion = is_notice && index->kind == INDEX_CATEGORY;
	}
	return find_written(w, entry, f);
}

/*
 * An erasure misses the entries of a rule that is not set at the time.
 * ERR_NO_EVENT: this is one.
 */
static enum err
check_is_current(const struct walk *w, const struct found *f)
{
	if (!index_is_of_content(w->source->index.kind))
		return ERR_OK;
	if ((f->event.flags & EVENT_ERASED) != 0)
		return ERR_NO_EVENT;
	return w->source->index.rule != 0 &&
		       event_has_erased_fields(f->stream, &f->event)
		   ? index_removal_check(w->view.tx, &w->key,
			 &(struct indexing_event){
			     .stream = f->stream, .event = &f->event})
		   : ERR_OK;
}

/*
 * Show an entry, unless its event has gone, or it is a notice.  A listed stream
 * shows its first remaining event.  Neither holds for a reader that keeps
 * links.
 */
static enum err
show_entry(struct walk *w, int64_t number, const struct index_entry *entry)
{
	struct found f = {.via_stream = slice("", 0)};
	enum err e = ERR_NO_EVENT;

	if (index_entry_is_notice(entry) || index_entry_is_gap(entry))
		w->view.passed++;
	else
		e = find_event(w, entry, &f);
	if (e == ERR_NO_EVENT && w->source->keeps_links &&
	    !index_entry_is_gap(entry) &&
	    !filter_is_selective(w->source->filter))
		e = find_unread(w, entry, &f);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = written(&f)->created >= w->source->stream.oldest
		? check_is_current(w, &f)
		: ERR_NO_EVENT;
	if (e == ERR_OK)
		return add_entry(w, number, &f);
	w->view.passed++;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
go_to(struct walk *w, uint64_t block)
{
	enum err e;

	if (w->has_block && w->block.number == block)
		return ERR_OK;
	e = tbl_indexes_get(w->view.tx, &w->key, block, &w->block);
	w->has_block = e == ERR_OK;
	if (e == ERR_OK)
		index_block_read(&w->block, w->entries);
	return e;
}

/* If an entry has gone since the look-up, the transaction runs again. */
static enum err
show_number(struct walk *w, int64_t number)
{
	unsigned int i = (unsigned int)(number % INDEX_BLOCK);
	enum err e = go_to(w, (uint64_t)number / INDEX_BLOCK);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_DEADLOCK : e;
	return i < w->block.n ? show_entry(w, number, &w->entries[i])
			      : ERR_DEADLOCK;
}

/* A block of nothing but gaps may be one of millions, which it jumps over. */
static enum err
step(struct walk *w, struct source_walk *a)
{
	const struct stream *s = &w->source->stream;
	int64_t number;
	enum err e;

	a->next += a->is_back ? -1 : 1;
	if (w->block.n < INDEX_BLOCK || !index_entry_is_gap(&w->entries[0]) ||
	    w->entries[0].position != w->block.last)
		return ERR_OK;
	e = index_merge_find(
	    w->view.tx, &w->key, w->block.last + !a->is_back, &number);
	if (e == ERR_OK && a->is_back)
		a->next = MAX(MIN(a->next, number), s->first - 1);
	else if (e == ERR_OK)
		a->next = MIN(MAX(a->next, number), s->last + 1);
	return e;
}

/* The try has failed on an offloaded event: have n more fetched with it. */
static void
fetch_rest(struct walk *w, struct source_walk a, size_t n)
{
	const struct index_entry *entry;

	for (; n > 0; n--) {
		a.next += a.is_back ? -1 : 1;
		if (!source_walk_is_within(w->source, &a) ||
		    go_to(w, (uint64_t)a.next / INDEX_BLOCK) != ERR_OK ||
		    a.next % INDEX_BLOCK >= (int64_t)w->block.n)
			return;
		entry = &w->entries[a.next % INDEX_BLOCK];
		if (!index_entry_is_gap(entry) &&
		    !event_log_fetch_also(w->view.tx, entry->position))
			return;
	}
}

static enum err
read_index(
    struct txn *tx, struct source *s, struct source_walk *a, struct page *pg)
{
	struct walk w = {.source = s,
	    .view = {.tx = tx, .who = s->who, .filter = s->filter, .page = pg},
	    .links = {
		.tx = tx, .who = s->who, .filter = &everything, .page = pg}};
	size_t before = page_count(pg);
	enum err e = ERR_OK;

	index_key_make(&w.key, &s->index);
	source_walk_begin(s, a);
	while (e == ERR_OK && source_walk_is_within(s, a) &&
	       page_count(pg) - before < a->n && w.view.passed <= a->max_hidden)
		if ((e = show_number(&w, a->next)) == ERR_OK)
			e = step(&w, a);
	if (e == ERR_DEADLOCK && tx->lacks_chunk)
		fetch_rest(&w, *a, a->n - (page_count(pg) - before) - 1);
	a->is_full = page_count(pg) - before == a->n;
	a->is_whole = w.view.passed == 0;
	if (a->is_back)
		page_reverse_from(pg, before);
	if (!s->follows_links)
		source_unfollow(pg, before);
	if (w.view.not_for_all || w.links.not_for_all)
		s->stream.is_public = false;
	buf_fini(&w.text);
	return e;
}

static enum err
find_place_in_index(
    struct txn *tx, const struct source *s, uint64_t position, int64_t *place)
{
	struct index_key key;

	index_key_make(&key, &s->index);
	return index_merge_find(tx, &key, position, place);
}

const struct source_kind source_index = {
    is_index, open_index, read_index, find_place_in_index};

void
source_unfollow(struct page *pg, size_t first)
{
	for (; first < page_count(pg); first++)
		page_entry(pg, first)->link = LINK_NONE;
}

enum err
source_metadata(struct txn *tx, struct source *s, struct page *pg)
{
	struct slice meta = s->name;
	struct stream base;
	struct entry *entry;
	bool is_open;
	enum err e;

	if (!name_is_meta(meta) ||
	    !index_name_parse(name_base(meta), &s->index))
		return ERR_NO_EVENT;
	e = stream_lookup(tx, name_base(meta), &base);
	if (e != ERR_NO_STREAM || base.last != EVENT_NUMBER_NONE)
		return e == ERR_OK || e == ERR_DELETED ? ERR_NO_EVENT : e;
	e = stream_lookup(tx, meta, &s->stream);
	if (e != ERR_NO_STREAM)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	if ((e = access_read(tx, s->who, &s->stream)) != ERR_OK)
		return e;
	e = access_read(tx, s->who, &base);
	if ((e != ERR_OK && e != ERR_DENIED) ||
	    (e = page_add(pg, &entry)) != ERR_OK)
		return e;
	is_open = base.is_public && s->stream.is_public;
	entry->stream = meta;
	entry->event = (struct event){.type = slice_str("$metadata"),
	    .flags = EVENT_DATA_IS_JSON,
	    .data = slice_str(is_open ? METADATA : "{}")};
	guid_from_name(&entry->event.id, meta);
	return ERR_OK;
}
