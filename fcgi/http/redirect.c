#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/redirect.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"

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
	http_set_status(r, 307, "Temporary Redirect");
	reply_own_header(&r->reply, "ES-Note",
	    "Nothing was written: send the request again to the URL in "
	    "Location.");
	r->http->content_type = "text/plain; charset=utf-8";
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
	buf_printf(h, "\r\nCache-Control: max-age=31536000, %s\r\n",
	    caching_may_be_public(r) ? "public" : "private");
}

void
redirect_to_node(struct request *r, const char *url)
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
