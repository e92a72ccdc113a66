#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/json/string.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/numbering/index_feeds.h"
#include "migrate/selection.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/maintenance/export/numbering.h"
#include "store/process/transaction.h"

#define PAGE_ENTRIES   4096
#define MAX_PAGE_BYTES ((size_t)64 << 20)

/* One index of the source. */
struct feed {
	struct index_sink *sink;
	uint64_t end; /* the sink's, before gaps raised it */
	enum index_kind kind;
	struct buf name, lines, text;
	int64_t from;           /* of the next page; -1: there is none */
	int64_t last;           /* the last number that is wanted */
	struct index_link link; /* the last one that was read */
	int64_t next_number;    /* the lowest after that link */
	uint64_t next_position;
};

/* Finds the names of indexes in this store. */
struct finder {
	struct index_rule rule;
	struct index_key after, key;
	struct buf after_stream;
	struct buf of; /* empty: the index is left out */
	struct buf text;
	struct page *page;
};

enum err
index_feeds_pass(const struct index_sink *sink, struct index_link link)
{
	if (link.stream.n > 0 &&
	    !selection_selects(sink->selection, link.stream))
		link.stream = slice("", 0);
	link.is_indirect = link.is_indirect && link.stream.n > 0;
	return sink->on_link(sink->arg, &link);
}

enum err
index_feeds_report(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

/* The number in <.../NUMBER/forward/COUNT>; -1 if there is no such link. */
static int64_t
find_next_page(const char *link)
{
	const char *at = link == NULL ? NULL : strstr(link, "/forward/");

	if (at != NULL)
		at = memrchr(link, '/', (size_t)(at - link));
	return at == NULL ? -1 : strtoll(at + 1, NULL, 10);
}

/* The server reads the events too, so a page may be too large for it. */
static enum err
fetch_entries(struct feed *f)
{
	struct ctl_http *http = f->sink->context->http;
	struct ctl_call call = {.type = CTL_HTTP_LINES,
	    .headers = {"ES-ResolveLinkTos: False"},
	    .text = &f->lines};
	int count = PAGE_ENTRIES;
	const char *tag;
	int64_t next;
	char *path;
	enum err e;

	do {
		path = ctl_http_stream(buf_slice(&f->name),
		    "/%" PRId64 "/forward/%d", f->from, count);
		call.path = path;
		e = ctl_http_call(http, &call);
		free(path);
	} while (e != ERR_OK &&
		 (e == ERR_TOO_LARGE
			 ? (count /= 2) > 0
			 : ctl_http_retry(http, &call, f->sink->timeout_ms)));
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_NO_STREAM;
	if (e != ERR_OK) {
		ctl_http_complain(&call);
		return e;
	}
	if ((tag = ctl_http_header(http, "ETag")) != NULL &&
	    (tag = strchr(tag, '"')) != NULL)
		f->last = strtoll(tag + 1, NULL, 10);
	next = find_next_page(ctl_http_header(http, "Link"));
	f->from =
	    next > f->from && (tag == NULL || next <= f->last) ? next : -1;
	return ERR_OK;
}

static bool
parse_feed_line(struct feed *f, struct slice line)
{
	struct event ev = {.type = slice_str(LINK_TYPE)};
	struct index_link *link = &f->link;
	struct json_value v, data;
	const char *why;
	int64_t position;

	buf_reset(&f->text);
	if (!json_parse(&v, line, NULL) || !buf_reserve(&f->text, line.n) ||
	    (data = json_member(v, "data")).kind != JSON_KIND_STRING ||
	    !json_int(json_member(v, "number").text, &link->number) ||
	    !json_int(json_member(v, "position").text, &position))
		return false;
	link->position = (uint64_t)position;
	link->is_indirect = false;
	link->stream = ev.data = json_keep(&f->text, data.text);
	return (f->kind == INDEX_CATEGORY_STREAMS ||
		   link_parse(&ev, &link->event, &link->stream)) &&
	       name_check(link->stream, &why) &&
	       link->number >= f->next_number &&
	       (uint64_t)link->number <= NUMBERING_MAX_POSITION;
}

/* The link's event is gone: take the lowest position that it can have had. */
static enum err
guess_position(struct txn *tx, struct feed *f)
{
	struct all_row unused;
	enum err e;

	/* An earlier run may have guessed the same for another stream. */
	f->link.is_indirect = true;
	f->link.position =
	    f->next_position + (uint64_t)(f->link.number - f->next_number);
	while ((e = tbl_all_get(tx, f->link.position, &unused)) == ERR_OK)
		f->link.position++;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A list of streams shows their first readable events, but stores event 0. */
static enum err
locate_first_event(struct txn *tx, void *feed)
{
	struct feed *f = feed;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, f->link.stream, &r);

	f->link.event = 0;
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	if (e == ERR_OK && r.first == 0 && r.last >= 0)
		return tbl_events_position(tx, r.id, 0, &f->link.position);
	if (f->link.position < f->end || (e == ERR_OK && r.last >= 0))
		return guess_position(tx, f);
	return ERR_OK;
}

/* Each batch of links rewrites the index, so pass on no more than it needs. */
static bool
is_needed(const struct feed *f)
{
	const struct filter *selection = &f->sink->selection->filter;

	return f->link.number > f->next_number || f->link.number == f->last ||
	       index_lists_streams(f->kind) || f->sink->wants_all ||
	       selection->streams.n > 0 || selection->since != 0;
}

static enum err
pass_entries(struct feed *f)
{
	struct slice rest = buf_slice(&f->lines);
	enum err e = ERR_OK;

	while (e == ERR_OK && rest.n > 0) {
		if (buf_failed(&f->lines) ||
		    !parse_feed_line(f, slice_take(&rest, '\n'))) {
			ctl_text_fail(0, "the server cannot be read: an index "
					 "has an entry that is not a link");
			return ERR_UNAVAILABLE;
		}
		if (index_lists_streams(f->kind))
			e = index_feeds_report(transaction_read(
			    f->sink->context->store, locate_first_event, f));
		if (f->link.position >= f->end) {
			f->last = f->link.number - 1;
			f->from = -1;
			break;
		}
		if (e == ERR_OK && is_needed(f))
			e = index_feeds_pass(f->sink, f->link);
		f->next_number = f->link.number + 1;
		f->next_position = f->link.position + 1;
	}
	return e;
}

/* The last entries are hidden or gone: have the index continue after them. */
static enum err
pass_last_number(struct feed *f)
{
	if (f->last < f->next_number ||
	    (uint64_t)f->last > NUMBERING_MAX_POSITION || f->sink->wants_all)
		return ERR_OK;
	f->link.number = f->last;
	f->link.stream = slice("", 0);
	f->link.position =
	    f->next_position < f->end ? f->end - 1 : f->next_position;
	if (f->sink->end <= f->link.position)
		f->sink->end = f->link.position + 1;
	return index_feeds_pass(f->sink, f->link);
}

/*
 * Start at this store's newest entry.  ERR_NO_STREAM: an ordinary stream has
 * the index's name, and hides it.
 */
static enum err
find_start(struct txn *tx, void *feed)
{
	struct index_entry entries[INDEX_BLOCK];
	struct feed *f = feed;
	struct index_block b;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, buf_slice(&f->name), &r);

	if (e == ERR_OK && r.last >= 0)
		return ERR_NO_STREAM;
	f->next_number = 0;
	if (e == ERR_OK || e == ERR_NO_STREAM)
		e = tbl_indexes_last(tx, &f->link.key, &b);
	/* A stream that is created again shows up under its old number. */
	if (e != ERR_OK || f->sink->wants_all || index_lists_streams(f->kind))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	index_block_read(&b, entries);
	f->next_number = (int64_t)(b.number * INDEX_BLOCK + b.n - 1);
	f->next_position = entries[b.n - 1].position;
	return ERR_OK;
}

/* If the newest entry here has the same number there, so have all before it. */
static enum err
fetch_first_page(struct feed *f)
{
	struct slice lines;
	enum err e = transaction_read(f->sink->context->store, find_start, f);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? e : index_feeds_report(e);
	if ((f->from = f->next_number) > 0) {
		if ((e = fetch_entries(f)) != ERR_OK)
			return e;
		lines = buf_slice(&f->lines);
		if (parse_feed_line(f, slice_take(&lines, '\n')) &&
		    f->link.number == f->next_number &&
		    f->link.position == f->next_position)
			return ERR_OK;
	}
	f->from = f->next_number = 0;
	f->next_position = 1; /* a link's 0 means unknown */
	return fetch_entries(f);
}

static enum err
read_feed(struct feed *f, enum index_kind kind, struct slice of)
{
	const struct index_name index = {.kind = kind, .of = of};
	const char *why;
	enum err e;

	buf_reset(&f->name);
	buf_add_str(&f->name, index_name_prefix(kind));
	buf_add_slice(&f->name, of);
	if (buf_failed(&f->name) || !name_check(buf_slice(&f->name), &why))
		return buf_error(&f->name);
	index_key_make(&f->link.key, &index);
	f->kind = kind;
	f->last = EVENT_NUMBER_NONE;
	e = fetch_first_page(f);
	while (e == ERR_OK && (e = pass_entries(f)) == ERR_OK && f->from >= 0)
		e = fetch_entries(f);
	if (e == ERR_OK)
		e = pass_last_number(f);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A tbl_streams_each_f.  ERR_TAKEN: it has a category. */
static enum err
keep_category(void *of, struct slice name, const struct stream_record *r)
{
	(void)r;
	if (name_is_system(name) || name_category(name).n == 0)
		return ERR_OK;
	buf_add_slice(of, name_category(name));
	return ERR_TAKEN;
}

/* ERR_NO_EVENT: there are no more. */
static enum err
find_category(struct txn *tx, void *finder)
{
	struct finder *n = finder;
	const struct tbl_streams_walk walk = {
	    .after = buf_slice(&n->after_stream),
	    .with_after = true,
	    .each = keep_category,
	    .arg = &n->of};
	enum err e;

	buf_reset(&n->of);
	if (buf_failed(&n->after_stream))
		return ERR_NO_MEMORY;
	if ((e = tbl_streams_each(tx, &walk)) == ERR_TAKEN)
		return buf_error(&n->of);
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

static enum err
read_categories(struct feed *f, struct finder *n)
{
	enum err e;

	while ((e = transaction_read(
		    f->sink->context->store, find_category, n)) == ERR_OK) {
		if ((e = read_feed(f, INDEX_CATEGORY, buf_slice(&n->of))) !=
			ERR_OK ||
		    (e = read_feed(f, INDEX_CATEGORY_STREAMS,
			 buf_slice(&n->of))) != ERR_OK)
			return e;
		buf_reset(&n->after_stream);
		buf_add_slice(&n->after_stream, buf_slice(&n->of));
		buf_add_char(&n->after_stream, '-' + 1);
	}
	return e == ERR_NO_EVENT ? ERR_OK : index_feeds_report(e);
}

/* The key has only a hash of a long name, so ask the index's events. */
static enum err
find_long_name(struct txn *tx, struct finder *n, const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];
	enum err e = ERR_NO_EVENT;
	struct event ev;
	unsigned int i;

	index_block_read(b, entries);
	page_reset(n->page);
	for (i = 0; i < b->n && e == ERR_NO_EVENT; i++) {
		ev.number = entries[i].number;
		e = tbl_events_get(tx, n->page, entries[i].stream_id, &ev);
	}
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (n->rule.kind == INDEX_TYPE)
		buf_add_slice(&n->of, ev.type);
	else
		index_rule_correlation(&n->rule, ev.metadata, &n->of);
	return buf_error(&n->of);
}

/* ERR_NO_EVENT: the rule has no more. */
static enum err
find_index(struct txn *tx, void *finder)
{
	struct finder *n = finder;
	struct index_block last;
	struct slice of;
	enum err e;

	n->key = n->after;
	buf_reset(&n->of);
	if ((e = tbl_indexes_next(tx, &n->rule, &n->key)) != ERR_OK ||
	    (e = tbl_indexes_last(tx, &n->key, &last)) != ERR_OK)
		return e;
	if (!tbl_indexes_key_name(&n->key, &of))
		return find_long_name(tx, n, &last);
	buf_add_slice(&n->of, of);
	return buf_error(&n->of);
}

static enum err
read_kind(struct feed *f, struct finder *n, enum index_kind kind)
{
	enum err e;

	n->rule.kind = kind;
	n->after.n = 0;
	while ((e = transaction_read(f->sink->context->store, find_index, n)) ==
	       ERR_OK) {
		if (n->of.n > 0 &&
		    (e = read_feed(f, kind, buf_slice(&n->of))) != ERR_OK)
			return e;
		n->after = n->key;
	}
	return e == ERR_NO_EVENT ? ERR_OK : index_feeds_report(e);
}

enum err
index_feeds_read(struct index_sink *sink)
{
	struct feed f = {
	    .sink = sink, .end = sink->end, .lines.limit = MAX_PAGE_BYTES};
	struct finder n = {.page = page_new()};
	enum err e;

	if ((e = read_feed(&f, INDEX_STREAMS, slice("", 0))) == ERR_OK &&
	    (e = read_categories(&f, &n)) == ERR_OK &&
	    (e = read_kind(&f, &n, INDEX_TYPE)) == ERR_OK)
		e = read_kind(&f, &n, INDEX_CORRELATION);
	buf_fini(&f.name);
	buf_fini(&f.lines);
	buf_fini(&f.text);
	buf_fini(&n.after_stream);
	buf_fini(&n.of);
	page_free(&n.page);
	return e;
}
