#include "config.h"

#include <string.h>

#include "lib/hex.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/index/catalog.h"
#include "store/index/settings.h"
#include "store/read/page_token.h"
#include "store/read/source.h"

/* The newest entries of an index that are scanned for one to be shown. */
#define MAX_ENTRIES 16

#define TOKEN 's'

struct walk {
	struct txn *tx;
	struct catalog *request;
	struct page *page;
	struct page *scratch; /* for what is not part of the result */
	struct index_rule rule;
	struct index_key key; /* of the current index */
};

/*
 * A cursor is a key in hexadecimal digits; or, if this reader may not know it,
 * an s and a page token.
 */
static enum err
print_cursor(struct walk *w, bool is_shown)
{
	const struct index_key *k = &w->key;
	char *out = w->request->next;

	if (!is_shown) {
		*out++ = TOKEN;
		out[PAGE_TOKEN_TEXT(k->n)] = '\0';
		return page_token_print(w->tx, slice(k->raw, k->n), out);
	}
	hex_print(out, k->raw, k->n);
	out[2 * k->n] = '\0';
	return ERR_OK;
}

static enum err
read_token(struct txn *tx, struct slice text, struct index_key *k)
{
	char raw[PAGE_TOKEN_MAX];
	struct slice cursor;
	enum err e = page_token_read(tx, text, raw, &cursor);

	if (e != ERR_OK || cursor.n > sizeof(k->raw))
		return e != ERR_OK ? e : ERR_INVALID;
	k->n = cursor.n;
	memcpy(k->raw, cursor.p, cursor.n);
	return ERR_OK;
}

static bool
read_digits(struct slice text, struct index_key *k)
{
	int byte;

	if (text.n % 2 != 0 || text.n / 2 > sizeof(k->raw) || text.n == 2)
		return false;
	for (k->n = 0; k->n < text.n / 2; k->n++) {
		if ((byte = hex_byte(text.p + 2 * k->n)) < 0)
			return false;
		k->raw[k->n] = (unsigned char)byte;
	}
	return true;
}

/* The type of an event that is there, in the page's memory. */
static enum err
read_type(struct walk *w, const struct index_entry *entry, struct slice *type)
{
	char raw[EVENT_MAX_TYPE];
	struct event ev = {.number = entry->number};
	enum err e = tbl_events_get(w->tx, w->page, entry->stream_id, &ev);

	if (e != ERR_OK)
		return e;
	memcpy(raw, ev.type.p, ev.type.n);
	*type = slice(raw, ev.type.n);
	page_trim(w->page, event_record_size(&ev));
	return page_copy(w->page, *type, type);
}

/*
 * Of the stream that was written to for an entry, or of its event.  A link in a
 * category leads elsewhere, but its position is its own.  ERR_NO_EVENT: it has
 * gone.
 */
static enum err
read_name(struct walk *w, const struct index_entry *entry, struct slice *name)
{
	char raw[STREAM_MAX_META_NAME];
	struct slice stream;
	struct all_row row;
	size_t n;
	enum err e;

	if (w->request->kind == INDEX_TYPE)
		return read_type(w, entry, name);
	e = tbl_all_get(w->tx, entry->position, &row);
	if (e == ERR_OK)
		e = tbl_streams_name(w->tx, row.stream_id, raw, &n);
	if (e != ERR_OK)
		return e;
	stream = slice(raw, n);
	if (name_is_meta(stream))
		stream = name_base(stream);
	return page_copy(w->page, index_rule_category(&w->rule, stream), name);
}

/* A key has a long name no more, but the events do. */
static enum err
find_name(struct walk *w, struct slice *name)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b;
	unsigned int scanned = 0;
	enum err e;

	if (tbl_indexes_key_name(&w->key, name))
		return page_copy(w->page, *name, name);
	if ((e = tbl_indexes_last(w->tx, &w->key, &b)) != ERR_OK)
		return e;
	index_block_read(&b, entries);
	do
		e = read_name(w, &entries[--b.n], name);
	while (e == ERR_NO_EVENT && b.n > 0 && ++scanned < MAX_ENTRIES);
	return e;
}

/*
 * Count an index's entries, and find when its newest one was written that is
 * shown.  ERR_NO_STREAM, ERR_NO_EVENT, ERR_DENIED: there is nothing for this
 * reader.
 */
static enum err
measure_index(struct walk *w, struct slice index, int64_t *n, int64_t *updated)
{
	struct source s = {
	    .name = index, .who = w->request->who, .follows_links = true};
	struct source_walk newest = {
	    .n = 1, .is_back = true, .max_hidden = MAX_ENTRIES};
	enum err e = source_open(w->tx, &s);

	*n = 0;
	if (e != ERR_OK || s.is_own)
		return e != ERR_OK ? e : ERR_NO_STREAM;
	*n = s.stream.last + 1;
	newest.from = s.stream.last;
	page_reset(w->scratch);
	e = source_read(w->tx, &s, &newest, w->scratch);
	if (e != ERR_OK || page_count(w->scratch) == 0)
		return e != ERR_OK ? e : ERR_NO_EVENT;
	*updated = page_entry(w->scratch, 0)->event.created;
	return ERR_OK;
}

static bool
is_nothing(enum err e)
{
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM || e == ERR_DENIED;
}

static enum err
join(struct page *pg, const char *begin, struct slice end, struct slice *joined)
{
	size_t n = strlen(begin);
	void *buffer;
	enum err e = page_alloc(pg, n + end.n, &buffer);

	if (e != ERR_OK)
		return e;
	memcpy(buffer, begin, n);
	memcpy((char *)buffer + n, end.p, end.n);
	*joined = slice(buffer, n + end.n);
	return ERR_OK;
}

static enum err
fill(struct walk *w, struct catalog_item *item)
{
	bool is_type = w->request->kind == INDEX_TYPE;
	struct slice streams;
	int64_t unused;
	enum err e;

	*item = (struct catalog_item){.name = slice("", 0)};
	if ((e = find_name(w, &item->name)) != ERR_OK)
		return e;
	if (!slice_begins(item->name, w->request->prefix))
		return ERR_NO_EVENT;
	e = join(w->page, is_type ? "$et-" : "$ce-", item->name, &item->index);
	if (e == ERR_OK)
		e = measure_index(
		    w, item->index, &item->events, &item->updated);
	if (e != ERR_OK || is_type)
		return e;
	if ((e = join(w->page, "$category-", item->name, &streams)) == ERR_OK)
		e = measure_index(w, streams, &item->streams, &unused);
	return is_nothing(e) ? ERR_OK : e;
}

/* Most names are in the key: what lacks the prefix need not be read. */
static bool
may_have_prefix(const struct walk *w)
{
	struct slice name;

	return !tbl_indexes_key_name(&w->key, &name) ||
	       slice_begins(name, w->request->prefix);
}

static enum err
scan_indexes(struct walk *w)
{
	struct catalog *asked = w->request;
	size_t scanned;
	bool is_shown = true;
	enum err e = ERR_OK;

	for (scanned = 0;
	     scanned < CATALOG_MAX_SCANNED && asked->nitems < asked->n;
	     scanned++) {
		e = tbl_indexes_next(w->tx, &w->rule, &w->key);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		e = may_have_prefix(w) ? fill(w, &asked->items[asked->nitems])
				       : ERR_NO_EVENT;
		is_shown = e == ERR_OK;
		if (is_shown)
			asked->nitems++;
		else if (!is_nothing(e))
			return e;
	}
	return print_cursor(w, is_shown);
}

static enum err
read_all(struct walk *w)
{
	struct catalog *asked = w->request;
	void *items;
	enum err e;

	if ((e = index_settings_complete(w->tx, asked->kind, &w->rule)) !=
	    ERR_OK)
		return e;
	e = page_alloc(w->page, asked->n * sizeof(*asked->items), &items);
	if (e != ERR_OK)
		return e;
	asked->items = items;
	return scan_indexes(w);
}

enum err
catalog_read(struct txn *tx, struct catalog *asked, struct page *pg)
{
	struct walk w = {.tx = tx, .request = asked, .page = pg};
	enum err e = ERR_OK;

	asked->nitems = 0;
	asked->next[0] = '\0';
	if (asked->after.n > 0 && asked->after.p[0] == TOKEN)
		e = read_token(tx, slice_from(asked->after, 1), &w.key);
	else if (!read_digits(asked->after, &w.key))
		e = ERR_INVALID;
	if (e != ERR_OK)
		return e;
	w.scratch = page_new();
	e = read_all(&w);
	page_free(&w.scratch);
	return e;
}
