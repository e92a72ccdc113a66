/*
 * sizes - /admin/sizes: events and bytes by category, stream and type.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consistent_read.h"
#include "lib/alloc.h"
#include "lib/identity.h"
#include "store/read/sizes.h"

static bool
read_sizes(struct request *r, transaction_f *body, void *arg)
{
	struct read_options options;

	if (!identity_is_admin(r->who))
		return fail_because(r, ERR_DENIED,
		    "Only members of $admins can see the sizes of all "
		    "streams.");
	if (!options_for_read(r, &options) ||
	    !read_or_fail(
		r, &(struct consistent_read){
		       .options = &options, .body = body, .arg = arg}))
		return false;
	caching_never(r);
	return true;
}

static void
print_total(struct json_out *o, const struct size_total *t)
{
	json_out_string_member(o, "name", t->name);
	json_out_int_member(o, "events", (int64_t)t->events);
	json_out_int_member(o, "bytes", (int64_t)t->bytes);
}

static void
print_totals(
    struct json_out *o, const char *name, const struct size_total *t, size_t n)
{
	json_out_open_member(o, name, '[');
	for (; n > 0; n--, t++) {
		if (t->streams == 0)
			continue;
		json_out_open_item(o, '{');
		print_total(o, t);
		json_out_int_member(o, "streams", (int64_t)t->streams);
		json_out_close(o, '}');
	}
	json_out_close(o, ']');
}

static void
serve_streams(struct request *r)
{
	struct stream_sizes *s = xcalloc(1, sizeof(*s));
	struct json_out o = {.buf = &r->reply.body};

	s->after = request_query(r, "after");
	s->page = r->page;
	if ((s->after.n == 0 || read_check_name(r, s->after)) &&
	    read_sizes(r, stream_sizes_read, s)) {
		json_out_open(&o, '{');
		print_totals(&o, "categories", s->categories, s->ncategories);
		print_totals(&o, "largest", s->largest, s->nlargest);
		json_out_int_member(&o, "scanned", (int64_t)s->scanned);
		json_out_int_member(&o, "streams", (int64_t)s->all);
		if (s->next.n > 0)
			json_out_string_member(&o, "after", s->next);
		json_out_close(&o, '}');
	}
	free(s);
}

static void
serve_type(struct request *r)
{
	struct type_size t = {.total.name = request_query(r, "name")};
	struct json_out o = {.buf = &r->reply.body};

	if (!read_sizes(r, type_size_read, &t))
		return;
	json_out_open(&o, '{');
	print_total(&o, &t.total);
	json_out_bool_member(&o, "estimated", t.is_estimate);
	json_out_close(&o, '}');
}

const struct resource http_sizes_routes[] = {
    {"/admin/sizes", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, serve_streams)}},
    {"/admin/sizes/type", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, serve_type)}},
    {.path = NULL},
};
