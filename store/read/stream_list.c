#include "config.h"

#include "lib/spelling.h"
#include "store/access/access.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/read/page_token.h"
#include "store/read/stream.h"
#include "store/read/stream_list.h"

#define BATCH 64

/* So many names that lack the wanted part count as one that is scanned. */
#define MISSES_PER_SCANNED 32

/* Behind all metastreams, and all system streams: no name has such a byte. */
#define AFTER_META   "$$\xff"
#define AFTER_SYSTEM "$\xff"

/* Names that were found together. */
struct batch {
	struct page *page;
	struct slice prefix, contains;
	size_t misses;
	bool without_system;
	struct slice names[BATCH]; /* in the page's memory */
	size_t n;
	struct slice at; /* the table is read from behind this name on */
	bool with_at;    /* or from it on */
	bool is_last;
};

/* A tbl_streams_each_f.  ERR_TOO_LARGE: these are enough. */
static enum err
add_name(void *arg, struct slice name, const struct stream_record *record)
{
	struct batch *b = arg;
	enum err e;

	(void)record;
	b->is_last = !slice_begins(name, b->prefix);
	if (b->is_last || b->n == BATCH)
		return ERR_TOO_LARGE;
	if (b->without_system && name_is_system(name)) {
		b->at = slice_str(AFTER_SYSTEM);
		return ERR_TOO_LARGE;
	}
	if (name_is_meta(name) && !name_is_meta(b->prefix)) {
		b->at = slice_str(AFTER_META);
		return ERR_TOO_LARGE;
	}
	if (!spelling_contains(name, b->contains) &&
	    ++b->misses % MISSES_PER_SCANNED != 0)
		return ERR_OK;
	if ((e = page_copy(b->page, name, &b->at)) == ERR_OK)
		b->names[b->n++] = b->at;
	return e;
}

static enum err
read_batch(struct txn *tx, struct batch *b)
{
	struct tbl_streams_walk w = {.after = b->at,
	    .with_after = b->with_at,
	    .each = add_name,
	    .arg = b};
	enum err e;

	b->n = 0;
	b->with_at = false;
	e = tbl_streams_each(tx, &w);
	if (e == ERR_OK)
		b->is_last = true;
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

enum err
stream_list_show(struct txn *tx, const struct identity *who, struct slice name,
    struct page *pg)
{
	struct entry *entry;
	struct stream s;
	enum err e = access_lookup(tx, who, name, &s);

	if (e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_DENIED)
		return ERR_OK;
	if (e != ERR_OK || (e = page_add(pg, &entry)) != ERR_OK)
		return e;
	entry->stream = name;
	entry->event.number = s.last;
	e = tbl_events_created(tx, s.id, s.last, &entry->event.created);
	return e == ERR_NO_EVENT || e == ERR_CORRUPT || e == ERR_IO ? ERR_OK
								    : e;
}

/* Where the next call begins, after the last name that was scanned. */
static enum err
find_next(
    struct txn *tx, struct stream_list *l, struct slice last, struct page *pg)
{
	size_t n = page_count(pg), len = PAGE_TOKEN_TEXT(last.n);
	void *buffer;
	enum err e;

	l->has_more = true;
	l->next = n > 0 ? page_entry(pg, n - 1)->stream : l->after;
	if (slice_eq(l->next, last))
		return ERR_OK;
	if ((e = page_alloc(pg, len, &buffer)) != ERR_OK)
		return e;
	l->next_token = slice(buffer, len);
	return page_token_print(tx, last, buffer);
}

static enum err
find_begin(
    struct txn *tx, const struct stream_list *l, char *buffer, struct batch *b)
{
	if (l->token.n > 0)
		return page_token_read(tx, l->token, buffer, &b->at);
	b->with_at = slice_order(l->after, l->prefix) < 0;
	b->at = b->with_at ? l->prefix : l->after;
	return ERR_OK;
}

/* A next page must not give away a stream that the reader may not read. */
static enum err
look_ahead(struct txn *tx, struct stream_list *l, struct slice name)
{
	struct stream s;
	enum err e = access_lookup(tx, l->who, name, &s);

	l->has_more = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_DENIED
		   ? ERR_OK
		   : e;
}

enum err
stream_list_read(struct txn *tx, struct stream_list *l, struct page *pg)
{
	struct batch b = {.page = pg,
	    .prefix = l->prefix,
	    .contains = l->contains,
	    .without_system = l->without_system};
	char token[PAGE_TOKEN_MAX];
	size_t i = 0, scanned = 0;
	enum err e = find_begin(tx, l, token, &b);

	l->next = l->next_token = slice("", 0);
	l->has_more = false;
	while (e == ERR_OK && !b.is_last && !l->has_more &&
	       scanned < STREAM_LIST_MAX_SCANNED) {
		e = read_batch(tx, &b);
		for (i = 0; i < b.n && e == ERR_OK && !l->has_more; i++)
			if (spelling_contains(b.names[i], l->contains))
				e = page_count(pg) < l->n
					? stream_list_show(
					      tx, l->who, b.names[i], pg)
					: look_ahead(tx, l, b.names[i]);
		scanned += i;
	}
	if (l->has_more)
		l->next = page_entry(pg, l->n - 1)->stream;
	if (e != ERR_OK || l->has_more || b.is_last)
		return e;
	return find_next(tx, l, b.names[i - 1], pg);
}
