#include "config.h"

#include "fcgi/grpc/errors.h"
#include "fcgi/http/redirect.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "store/node/role.h"
#include "store/node/store.h"

/*
 * Add a segment, escaped but for $, which the reference leaves as it is in this
 * one header.
 */
static void
add_segment(struct buf *b, struct slice s)
{
	uri_escape(b, slice_take(&s, '$'));
	while (s.p != NULL) {
		buf_add_char(b, '$');
		uri_escape(b, slice_take(&s, '$'));
	}
}

void
redirect_begin(struct request *r, const char *body)
{
	reply_status(&r->reply, 307, "Temporary Redirect");
	reply_own_header(&r->reply, "ES-Note",
	    "Nothing was written: send the request again to the URL in "
	    "Location.");
	r->reply.content_type = "text/plain; charset=utf-8";
	buf_reset(&r->reply.body);
	buf_add_str(&r->reply.body, body);
	buf_add_str(&r->reply.headers, "Location: ");
}

void
redirect_without_slash(struct request *r)
{
	struct buf *h = &r->reply.headers;
	size_t i;

	redirect_begin(r, "Moved Permanently");
	buf_add_slice(h, buf_slice(&r->base));
	for (i = 0; i < r->uri.nsegments; i++) {
		buf_add_char(h, '/');
		add_segment(h, r->uri.segments[i]);
	}
	if (r->uri.query.n > 0) {
		buf_add_char(h, '?');
		buf_add_slice(h, r->uri.query);
	}
	buf_add_str(h, "\r\nCache-Control: max-age=31536000, public\r\n");
}

/* To the same path and query, as they were sent, at another URL. */
static void
redirect_to(struct request *r, const char *url)
{
	struct buf *h = &r->reply.headers;

	redirect_begin(r, "");
	buf_add_str(h, url);
	buf_add_slice(h, r->uri.path);
	if (r->uri.query.n > 0) {
		buf_add_char(h, '?');
		buf_add_slice(h, r->uri.query);
	}
	buf_add_str(h, "\r\n");
}

/* gRPC clients connect anew; Python's looks for this very text. */
static void
name_master(struct request *r, const char *url)
{
	struct gossip_endpoint e = members_endpoint(r, slice_str(url));
	char port[BUF_INT_SIZE];

	reply_refuse(&r->reply, 307, "Leader info available");
	grpc_refuse_as(&r->reply, GRPC_NOT_FOUND, "not-leader");
	grpc_trailer(&r->reply, "leader-endpoint-host", e.host);
	grpc_trailer(&r->reply, "leader-endpoint-port",
	    slice(port, buf_print_int(port, e.port)));
}

void
redirect_to_master(struct request *r)
{
	struct role_view v = {.kind = ROLE_NONE};

	if (store_is_open(r->server->store))
		role_look(store_role(r->server->store), &v);
	if (v.kind == ROLE_REPLICA && v.url[0] != '\0')
		(r->reply.is_grpc ? name_master : redirect_to)(r, v.url);
	else
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "No master is known at the moment.");
}
