/*
 * access - /streams/<name>/access: who may do what with it, and why.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consistent_read.h"
#include "store/access/access.h"
#include "store/events/name.h"
#include "store/events/page.h"

struct context {
	struct request *request;
	struct read_options options;
	struct rights rights;
};

/* What decides, as "from" names it. */
static const char *const sources[] = {[ACCESS_BUILT_IN] = "default",
    [ACCESS_OF_KIND] = "$settings",
    [ACCESS_OF_CATEGORY] = "$categoryAcl",
    [ACCESS_OF_TAG_KEY] = "$tagAcl",
    [ACCESS_OF_STREAM] = "$acl",
    [ACCESS_OF_POLICY] = "$policies",
    [ACCESS_NOBODY] = "server"};

static enum err
read_rights(struct txn *tx, void *arg)
{
	struct context *s = arg;
	struct request *r = s->request;

	page_reset(r->page);
	return rights_read(tx, &s->rights, r->page);
}

static void
print_right(
    struct json_out *o, const char *name, const struct access_reason *right)
{
	json_out_open_item(o, '{');
	json_out_plain_member(o, "right", slice_str(name));
	json_out_name(o, "roles");
	buf_add_slice(
	    o->buf, right->roles.n > 0 ? right->roles : slice_str("[]"));
	json_out_plain_member(o, "from", slice_str(sources[right->source]));
	json_out_bool_member(o, "isYours", right->is_granted);
	json_out_close(o, '}');
}

static void
print_rights(const struct context *s)
{
	struct request *r = s->request;
	struct json_out o = {.buf = &r->reply.body};
	int i;

	json_out_open(&o, '{');
	json_out_string_member(&o, "streamId", r->args[0]);
	json_out_open_member(&o, "rights", '[');
	for (i = 0; i < RIGHTS; i++)
		print_right(&o, rights_names[i], &s->rights.reasons[i]);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

static bool
check_name(struct request *r)
{
	const char *why = "This is a metastream; its permissions are the $mr "
			  "and $mw of the stream it describes.";

	return (!name_is_meta(r->args[0]) && name_check(r->args[0], &why)) ||
	       fail_because(r, ERR_INVALID, why);
}

static void
serve_rights(struct request *r)
{
	struct context s = {
	    .request = r, .rights = {.who = r->who, .stream = r->args[0]}};
	struct consistent_read read = {
	    .options = &s.options, .body = read_rights, .arg = &s};

	if (!check_name(r) || !options_for_read(r, &s.options) ||
	    !read_or_fail(r, &read))
		return;
	caching_never(r);
	print_rights(&s);
}

const struct resource http_access_routes[] = {
    {"/streams/*/access", "GET, OPTIONS", {GET(&media_json, serve_rights)}},
    {.path = NULL},
};
