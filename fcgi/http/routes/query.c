/*
 * query - POST /query: the events that match a query, with the position that a
 * condition needs.  See fcgi/openapi.json.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_line.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "lib/alloc.h"
#include "lib/encoding.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "store/events/filter.h"
#include "store/events/query.h"
#include "store/read/feed_read.h"

#define DEFAULT_LIMIT 1000
#define PAGE_BYTES    ((size_t)4 << 20)
#define BODY_BYTES    (QUERY_MAX_BYTES + 4096)

struct query_request {
	struct filter filter;
	int64_t after, before, limit;
	bool is_back;
};

static bool
read_integer(struct json_value v, int64_t *n, int64_t min, int64_t max)
{
	return json_int(v.text, n) && *n >= min && *n <= max;
}

/* Returns what is wrong with the member, or NULL. */
static const char *
read_option(struct query_request *q, struct slice name, struct json_value v)
{
	const char *why = NULL;

	if (json_name_is(name, "query") && q->filter.query == NULL) {
		q->filter.query = query_read(v, &why);
	} else if (json_name_is(name, "after")) {
		if (!read_integer(v, &q->after, -1, INT64_MAX - 1))
			why = "\"after\" must be a position in $all, or -1.";
	} else if (json_name_is(name, "before")) {
		if (!read_integer(v, &q->before, 0, INT64_MAX))
			why = "\"before\" must be a position in $all.";
	} else if (json_name_is(name, "limit")) {
		if (!read_integer(v, &q->limit, 1, PAGE_MAX_EVENTS))
			why = "\"limit\" must be a number from 1 to 4096.";
	} else if (json_name_is(name, "backwards")) {
		q->is_back = slice_is(v.text, "true");
		if (v.kind != JSON_KIND_BOOL)
			why = "\"backwards\" must be true or false.";
	} else {
		why = "The document can only have the members \"query\", "
		      "\"after\", \"before\", \"backwards\" and \"limit\".";
	}
	return why;
}

static bool
read_query_request(struct request *r, struct query_request *q)
{
	struct slice name, text = encoding_skip_bom(buf_slice(&r->body));
	const char *why = NULL;
	struct json_fault error;
	struct json_value v;
	struct json_iter it;
	struct line_column at;

	if (!json_parse(&v, text, &error)) {
		at = line_column_of(text, error.at);
		return fail_format(r, ERR_INVALID, "Line %zu, column %zu: %s.",
		    at.line, at.column, json_syntax_error(text, &error));
	}
	if (v.kind != JSON_KIND_OBJECT)
		why = "The body must be an object, such as {\"query\": "
		      "{\"items\": [{\"tags\": [\"course:7\"]}]}}.";
	json_iter_init(&it, v);
	while (why == NULL && json_iter_member(&it, &name, &v))
		if (v.kind != JSON_KIND_NULL)
			why = read_option(q, name, v);
	if (why == NULL && q->filter.query == NULL)
		q->filter.query =
		    query_parse(slice_str("{\"items\":[]}"), &why);
	return why == NULL || fail_because(r, ERR_INVALID, why);
}

/*
 * "after" never exceeds what this node has, whatever the client sent: a
 * condition would overlook the events up to there.
 */
static void
print_result(struct request *r, const struct feed_read *rd)
{
	const struct stream *all = &rd->source.stream;
	struct json_out o = {.buf = &r->reply.body};
	const int64_t next = rd->walk.next;

	r->http->content_type = media_content_type(r->http->wanted);
	caching_never(r);
	if (rd->is_back)
		page_reverse(rd->page);
	json_out_open(&o, '{');
	json_out_name(&o, "events");
	json_line_print_array(o.buf, rd->page);
	json_out_int_member(&o, "after",
	    rd->is_back || next > all->last ? all->last : next - 1);
	if (rd->is_back)
		json_out_int_member(&o, "before", next + 1);
	json_out_bool_member(
	    &o, "more", next >= all->first && next <= all->last);
	json_out_close(&o, '}');
}

static void
reply_query(struct request *r, const struct query_request *q,
    const struct read_options *options)
{
	struct feed_read rd = {.source = {.name = slice_str("$all"),
				   .who = r->who,
				   .filter = &q->filter,
				   .has_range = true,
				   .range = {q->after + 1, q->before - 1}},
	    .from = q->is_back ? q->before - 1 : q->after + 1,
	    .is_back = q->is_back,
	    .n = (size_t)q->limit,
	    .page = r->page};
	struct consistent_read read = {.options = options, .arg = &rd};

	if (!read_page_within(r, &read, PAGE_BYTES))
		return;
	if (read.outcome == ERR_OK)
		print_result(r, &rd);
	else
		read_fail(r, read.outcome);
}

static void
free_query_request(void *arg)
{
	struct query_request *q = arg;

	filter_fini(&q->filter);
	free(q);
}

/* A request that waits for its minimum position loses its body. */
static void
serve_query(struct request *r)
{
	struct query_request *q = r->context;
	struct read_options options;

	if (!options_for_read(r, &options))
		return;
	if (q == NULL) {
		q = r->context = xmalloc(sizeof(*q));
		r->free_context = free_query_request;
		*q = (struct query_request){.filter.shows_tags = true,
		    .after = -1,
		    .before = INT64_MAX,
		    .limit = DEFAULT_LIMIT};
		if (!http_read_body(r, BODY_BYTES) || !read_query_request(r, q))
			return;
	}
	reply_query(r, q, &options);
}

const struct resource http_query_routes[] = {
    {"/query", CALLERS_STREAMS, "POST, OPTIONS",
	{RESOURCE_ROW(
	    "POST", &media_json, &media_json, serve_query, HANDLER_READS)}},
    {.path = NULL},
};
