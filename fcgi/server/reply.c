#include "config.h"

#include <stdarg.h>
#include <stdio.h>

#include "fcgi/server/reply.h"
#include "fcgi/server/request.h"

void
reply_reset(struct reply *r)
{
	buf_reset(&r->headers);
	buf_reset(&r->own_headers);
	buf_reset(&r->trailers);
	buf_reset(&r->body);
	r->body.limit = REPLY_MAX_BODY;
	r->is_streamed = false;
}

void
reply_fini(struct reply *r)
{
	buf_fini(&r->headers);
	buf_fini(&r->own_headers);
	buf_fini(&r->trailers);
	buf_fini(&r->body);
}

static void
add_header(struct buf *to, const char *name, const char *fmt, va_list ap)
{
	char value[1024];

	vsnprintf(value, sizeof(value), fmt, ap);
	assert(strpbrk(value, "\r\n") == NULL);
	buf_add_str(to, name);
	buf_add_str(to, ": ");
	buf_add_str(to, value);
	buf_add_str(to, "\r\n");
}

void
reply_header(struct reply *r, const char *name, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_header(&r->headers, name, fmt, ap);
	va_end(ap);
}

void
reply_own_header(struct reply *r, const char *name, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_header(&r->own_headers, name, fmt, ap);
	va_end(ap);
}

struct slice
reply_find(const struct reply *r, const char *name)
{
	struct slice rest = buf_slice(&r->headers);
	size_t n = strlen(name);
	const char *end;

	while (rest.n > 0 && (end = memchr(rest.p, '\r', rest.n)) != NULL) {
		if (slice_starts(rest, name) && rest.p[n] == ':')
			return slice(
			    rest.p + n + 2, (size_t)(end - rest.p) - n - 2);
		rest = slice_from(rest, (size_t)(end - rest.p) + 2);
	}
	return slice(NULL, 0);
}

bool
reply_is_cut(const struct reply *r)
{
	return buf_failed(&r->headers) || buf_failed(&r->own_headers) ||
	       buf_failed(&r->body) || buf_failed(&r->trailers);
}
