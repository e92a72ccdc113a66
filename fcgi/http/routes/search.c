/*
 * search - /search: the streams, tags and indexes that a text may stand for.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consistent_read.h"
#include "store/read/search/search.h"

static void
print_results(struct json_out *o, const struct text_search *s, bool are_exact)
{
	static const char *const kinds[] = {[SEARCH_STREAM] = "stream",
	    [SEARCH_TAG] = "tag",
	    [SEARCH_CORRELATION] = "correlationId",
	    [SEARCH_INDEX] = "index"};
	const struct search_result *found;

	for (found = s->results; found < s->results + s->n; found++) {
		if (found->is_exact != are_exact)
			continue;
		json_out_open_item(o, '{');
		json_out_plain_member(o, "kind", slice_str(kinds[found->kind]));
		json_out_string_member(o,
		    found->kind == SEARCH_INDEX ? "index" : "streamId",
		    found->name);
		json_out_bool_member(o, "exact", are_exact);
		json_out_close(o, '}');
	}
}

static void
serve_search(struct request *r)
{
	struct text_search s = {.who = r->who,
	    .text = slice_trim(request_query(r, "q")),
	    .page = r->page};
	struct json_out o = {.buf = &r->reply.body};
	struct read_options options;
	const char *why;

	if (!name_check(s.text, &why)) {
		fail_because(r, ERR_INVALID,
		    "q must be 1 to 1000 bytes of UTF-8, without control "
		    "characters.");
		return;
	}
	if (!options_for_read(r, &options) ||
	    !read_or_fail(r,
		&(struct consistent_read){
		    .options = &options, .body = text_search_run, .arg = &s}))
		return;
	caching_never(r);
	json_out_open(&o, '{');
	json_out_open_member(&o, "results", '[');
	print_results(&o, &s, true);
	print_results(&o, &s, false);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

const struct resource http_search_routes[] = {
    {"/search", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, serve_search)}},
    {.path = NULL},
};
