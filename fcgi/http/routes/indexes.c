/*
 * indexes - /indexes/...: which categories there are, and which types.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/feed.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/consistent_read.h"
#include "lib/clock.h"
#include "store/events/page.h"
#include "store/index/catalog.h"

struct context {
	struct request *request;
	struct read_options options;
	struct catalog catalog;
};

static bool
read_query(struct request *r, struct catalog *c)
{
	c->prefix = request_query(r, "prefix");
	c->after = request_query(r, "after");
	if (c->prefix.n > EVENT_MAX_TYPE || c->after.n > EVENT_MAX_TYPE)
		return fail_because(r, ERR_INVALID,
		    "prefix and after can be at most 1000 bytes long.");
	return feed_query_count(r, &c->n);
}

static enum err
read_catalog(struct txn *tx, void *arg)
{
	struct context *s = arg;

	page_reset(s->request->page);
	return catalog_read(tx, &s->catalog, s->request->page);
}

static void
add_uri(struct json_out *o, const struct context *s, struct slice after)
{
	const struct catalog *c = &s->catalog;
	struct buf *b = o->buf;

	json_out_name(o, "uri");
	buf_add_char(b, '"');
	buf_add_slice(b, buf_slice(&s->request->base));
	buf_add_str(b, c->kind == INDEX_TYPE ? "/indexes/types?prefix="
					     : "/indexes/categories?prefix=");
	uri_escape(b, c->prefix);
	buf_add_str(b, "&after=");
	buf_add_slice(b, after);
	buf_add_str(b, "&count=");
	buf_add_int(b, (int64_t)c->n);
	buf_add_char(b, '"');
}

static void
print_link(struct json_out *o, const struct context *s, const char *relation,
    struct slice after)
{
	json_out_open_item(o, '{');
	add_uri(o, s, after);
	json_out_plain_member(o, "relation", slice_str(relation));
	json_out_close(o, '}');
}

static void
print_item(struct json_out *o, const struct context *s,
    const struct catalog_item *item)
{
	char updated[CLOCK_TEXT_SIZE];

	json_out_open_item(o, '{');
	json_out_string_member(o, "name", item->name);
	json_out_string_member(o, "streamId", item->index);
	json_out_int_member(o, "events", item->events);
	if (s->catalog.kind == INDEX_CATEGORY)
		json_out_int_member(o, "streams", item->streams);
	json_out_plain_member(
	    o, "updated", slice(updated, clock_print(updated, item->updated)));
	json_out_close(o, '}');
}

static void
print_catalog(const struct context *s)
{
	const struct catalog *c = &s->catalog;
	struct json_out o = {.buf = &s->request->reply.body};
	size_t i;

	json_out_open(&o, '{');
	json_out_open_member(&o, "links", '[');
	print_link(&o, s, "self", c->after);
	if (c->next[0] != '\0')
		print_link(&o, s, "next", slice_str(c->next));
	json_out_close(&o, ']');
	json_out_open_member(&o, "indexes", '[');
	for (i = 0; i < c->nitems; i++)
		print_item(&o, s, &c->items[i]);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

static void
serve_catalog(struct request *r, enum index_kind kind)
{
	struct context s = {
	    .request = r, .catalog = {.who = r->who, .kind = kind}};
	struct consistent_read read = {
	    .options = &s.options, .body = read_catalog, .arg = &s};

	if (!read_query(r, &s.catalog) || !options_for_read(r, &s.options) ||
	    !read_consistently(r, &read))
		return;
	if (read.outcome == ERR_INVALID) {
		fail_because(r, ERR_INVALID,
		    "after must be a value taken from a next link.");
		return;
	}
	if (read.outcome != ERR_OK) {
		read_fail(r, read.outcome);
		return;
	}
	caching_never(r);
	print_catalog(&s);
}

static void
categories(struct request *r)
{
	serve_catalog(r, INDEX_CATEGORY);
}

static void
types(struct request *r)
{
	serve_catalog(r, INDEX_TYPE);
}

const struct resource http_indexes_routes[] = {
    {"/indexes/categories", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, categories)}},
    {"/indexes/types", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, types)}},
    {.path = NULL},
};
