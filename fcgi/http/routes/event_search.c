/*
 * event_search - /events/{id}: the events that have an id.  See docs/search.md.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_line.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "store/read/id_search.h"

static bool
read_search(struct request *r, struct id_search *s)
{
	struct slice text = request_query(r, "from");
	int64_t from = 0;

	if (!guid_parse(&s->id, r->args[0]))
		return fail_because(
		    r, ERR_INVALID, "An event's id must be a UUID.");
	if (text.n > 0 && !header_positive(text, &from))
		return fail_because(r, ERR_INVALID,
		    "from must be the \"from\" of an earlier response.");
	s->from = (uint64_t)from;
	return true;
}

static void
serve_search(struct request *r)
{
	struct id_search s = {.who = r->who, .page = r->page};
	struct json_out o = {.buf = &r->reply.body};
	struct read_options options;
	struct consistent_read read = {
	    .options = &options, .body = id_search_run, .arg = &s};

	if (!read_search(r, &s) || !options_for_read(r, &options) ||
	    !read_or_fail(r, &read))
		return;
	caching_never(r);
	json_out_open(&o, '{');
	json_out_name(&o, "events");
	json_line_print_array(o.buf, r->page);
	json_out_int_member(&o, "searched", (int64_t)s.searched);
	json_out_int_member(&o, "streams", (int64_t)s.streams);
	if (s.next > 0)
		json_out_int_member(&o, "from", (int64_t)s.next);
	json_out_close(&o, '}');
}

const struct resource http_event_search_routes[] = {
    {"/events/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_json, serve_search)}},
    {.path = NULL},
};
