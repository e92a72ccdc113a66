#include "config.h"

#include <sys/param.h>

#include "gateway/http2/call.h"
#include "gateway/http2/session.h"
#include "gateway/http2/web_ui.h"
#include "lib/array_size.h"
#include "lib/net/fastcgi.h"

#define VERSION_WORD "HTTP/1.0"

/* Empty: the request has none. */
static struct slice
find_parameter(const struct call *c, const char *wanted)
{
	struct slice rest = buf_slice(&c->request.parameters), name, value;

	while (fastcgi_take_pair(&rest, &name, &value))
		if (slice_is(name, wanted))
			return value;
	return slice("", 0);
}

bool
web_ui_has(const struct call *c)
{
	struct slice method, path;

	if (c->request.is_grpc || !c->is_whole ||
	    c->session->gateway->options->http_socket == NULL)
		return false;
	method = find_parameter(c, "REQUEST_METHOD");
	path = find_parameter(c, "REQUEST_URI");
	return (slice_is(method, "GET") || slice_is(method, "HEAD")) &&
	       slice_starts(path, "/web/") && slice_find(path, ' ') == path.n;
}

/* nghttp2 has refused any value with a line break. */
void
web_ui_request(struct call *c)
{
	static const char *const headers[][2] = {{"HTTP_HOST", "Host"},
	    {"HTTP_ACCEPT_ENCODING", "Accept-Encoding"},
	    {"HTTP_IF_MODIFIED_SINCE", "If-Modified-Since"},
	    {"HTTP_IF_NONE_MATCH", "If-None-Match"}};
	const struct connection_ends *ends = &c->session->ends;
	struct buf *out = upstream_out(&c->upstream);
	struct slice value;
	size_t i;

	connection_add_proxy_header(out, ends);
	buf_add_slice(out, find_parameter(c, "REQUEST_METHOD"));
	buf_add_char(out, ' ');
	buf_add_slice(out, find_parameter(c, "REQUEST_URI"));
	buf_add_str(out, " " VERSION_WORD "\r\n");
	for (i = 0; i < ARRAY_SIZE(headers); i++)
		if ((value = find_parameter(c, headers[i][0])).n > 0)
			buf_printf(out, "%s: %.*s\r\n", headers[i][1],
			    (int)value.n, value.p);
	buf_add_str(out, "\r\n");
	cgi_response_read(&c->response, slice_str("Status:"), response_add, c);
	c->unwanted = strlen(VERSION_WORD);
}

struct slice
web_ui_adapt(struct call *c, struct slice bytes)
{
	size_t n = MIN(bytes.n, c->unwanted);

	c->unwanted -= n;
	return slice_from(bytes, n);
}
