#include "config.h"

#include "fcgi/http/formats/description.h"
#include "fcgi/http/formats/group_doc.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/groups/status.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"

#define EXPLANATION                                                  \
	"The description document will be presented when no accept " \
	"header is present or it was requested"

static const enum media own_types[] = {MEDIA_STREAMDESC_JSON},
			stream_types[] = {MEDIA_ATOM_XML, MEDIA_ATOM_JSON},
			group_types[] = {
			    MEDIA_COMPETING_XML, MEDIA_COMPETING_JSON};

/* An address, relative to the root, and its types. */
static void
print_resource(
    struct json_out *o, struct slice url, const enum media *types, size_t n)
{
	size_t i;

	json_out_open(o, '{');
	json_out_string_member(o, "href", url);
	json_out_open_member(o, "supportedContentTypes", '[');
	for (i = 0; i < n; i++) {
		json_out_item(o);
		json_out_string(o, slice_str(media_name((struct media_choice){
				       types[i], false})));
	}
	json_out_close(o, ']');
	json_out_close(o, '}');
}

/* It may be read more than once: each time it is printed from its beginning. */
struct groups {
	struct json_out begun, out;
};

static enum err
print_group(void *arg, const struct status *s)
{
	struct groups *g = arg;
	struct buf url = {0};

	if (g->out.buf->n == 0)
		json_out_open_member(&g->out, "streamSubscription", '[');
	group_doc_url(&url, slice("", 0), s->stream, s->name);
	json_out_item(&g->out);
	print_resource(&g->out, buf_slice(&url), group_types, 2);
	buf_fini_part(&url, g->out.buf);
	return ERR_OK;
}

static void
begin_groups(void *arg)
{
	struct groups *g = arg;

	g->out = g->begun;
	buf_reset(g->out.buf);
}

/* Those that who asks may see; without a store or a master there are none. */
static void
print_groups(struct request *r, struct json_out *o, struct slice stream)
{
	struct buf list = {0};
	struct groups g = {.begun = *o};
	struct role_view view;
	struct status_query q = {.stream = stream,
	    .who = r->who,
	    .begin = begin_groups,
	    .each = print_group,
	    .arg = &g};

	g.begun.buf = &list;
	role_look(store_role(r->server->store), &view);
	if (view.kind != ROLE_NONE &&
	    submit_query(r->server->store, &q) == ERR_OK && list.n > 0) {
		json_out_close(&g.out, ']');
		buf_add_slice(o->buf, buf_slice(&list));
	} else {
		json_out_absent_member(o, "streamSubscription");
	}
	buf_fini_part(&list, o->buf);
}

static void
print_stream(
    struct json_out *o, struct slice stream, const enum media *types, size_t n)
{
	struct buf url = {0};

	uri_add_stream(&url, slice("", 0), stream);
	print_resource(o, buf_slice(&url), types, n);
	buf_fini_part(&url, o->buf);
}

void
description_serve(struct request *r, struct slice stream)
{
	struct json_out o = http_json_body(r);
	struct buf title = {0};

	buf_add_str(&title, "Description document for '");
	buf_add_slice(&title, stream);
	buf_add_char(&title, '\'');
	json_out_open(&o, '{');
	json_out_string_member(&o, "title", buf_slice(&title));
	json_out_string_member(&o, "description", slice_str(EXPLANATION));
	json_out_open_member(&o, "_links", '{');
	json_out_name(&o, "self");
	print_stream(&o, stream, own_types, 1);
	json_out_name(&o, "stream");
	print_stream(&o, stream, stream_types, 2);
	print_groups(r, &o, stream);
	json_out_close(&o, '}');
	json_out_close(&o, '}');
	buf_fini_part(&title, o.buf);
}
