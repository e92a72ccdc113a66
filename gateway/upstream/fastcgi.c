#include "config.h"

#include <sys/param.h>

#include "gateway/upstream/fastcgi.h"
#include "lib/be.h"

#define VERSION         1
#define BEGIN_REQUEST   1
#define ABORT_REQUEST   2
#define END_REQUEST     3
#define STDOUT          6
#define RESPONDER       1
#define KEEP_CONNECTION 1
#define REQUEST_ID      1
#define CANT_MPX_CONN   1
#define HEADER_BYTES    8
#define LARGEST_CONTENT 65528 /* a multiple of 8, as FastCGI advises */

static void
add_header(struct buf *b, int type, size_t content)
{
	const unsigned char header[] = {VERSION, (unsigned char)type, 0,
	    REQUEST_ID, (unsigned char)(content >> 8), (unsigned char)content,
	    0, 0};

	buf_add(b, header, sizeof(header));
}

void
fastcgi_add_begin(struct buf *b)
{
	static const unsigned char body[8] = {0, RESPONDER, KEEP_CONNECTION};

	add_header(b, BEGIN_REQUEST, sizeof(body));
	buf_add(b, body, sizeof(body));
}

void
fastcgi_add_content(
    struct buf *b, enum fastcgi_stream stream, struct slice content)
{
	size_t n;

	while (content.n > 0) {
		n = MIN(content.n, LARGEST_CONTENT);
		add_header(b, (int)stream, n);
		buf_add(b, content.p, n);
		content = slice_from(content, n);
	}
}

void
fastcgi_add_end(struct buf *b, enum fastcgi_stream stream)
{
	add_header(b, (int)stream, 0);
}

void
fastcgi_add_abort(struct buf *b)
{
	add_header(b, ABORT_REQUEST, 0);
}

void
fastcgi_set_id(struct buf *b, size_t from, unsigned int id)
{
	unsigned char *h;

	for (; from < b->n; from += HEADER_BYTES + ((size_t)h[4] << 8 | h[5])) {
		h = (unsigned char *)b->p + from;
		h[2] = (unsigned char)(id >> 8);
		h[3] = (unsigned char)id;
	}
}

void
fastcgi_add_management(struct buf *b, int type)
{
	const unsigned char header[HEADER_BYTES] = {
	    VERSION, (unsigned char)type};

	buf_add(b, header, sizeof(header));
}

/* Take at most n bytes off *rest, and count them. */
static struct slice
take_some(struct slice *rest, size_t *n)
{
	struct slice taken = slice(rest->p, MIN(rest->n, *n));

	*rest = slice_from(*rest, taken.n);
	*n -= taken.n;
	return taken;
}

/* False: more must come, or it is none of FastCGI's. */
static bool
read_header(struct fastcgi_reader *r, struct slice *rest)
{
	const unsigned char *h = r->header;
	size_t missing = sizeof(r->header) - r->nheader;
	struct slice some = take_some(rest, &missing);

	if (some.n > 0)
		memcpy(r->header + r->nheader, some.p, some.n);
	r->nheader += some.n;
	if (missing > 0)
		return false;
	r->content = (size_t)h[4] << 8 | h[5];
	r->padding = h[6];
	return true;
}

static enum fastcgi_event
read_end(struct fastcgi_reader *r, struct slice some)
{
	if (some.n + r->content + r->nend != sizeof(r->end))
		return FASTCGI_BROKEN;
	memcpy(r->end + r->nend, some.p, some.n);
	r->nend += some.n;
	if (r->content > 0)
		return FASTCGI_MORE;
	r->nend = 0;
	if (r->is_multiplexed && r->end[4] == CANT_MPX_CONN)
		return FASTCGI_SENT_BACK;
	return r->end[4] == 0 ? FASTCGI_END : FASTCGI_REFUSED;
}

unsigned int
fastcgi_id(const struct fastcgi_reader *r)
{
	return (unsigned int)r->header[2] << 8 | r->header[3];
}

int
fastcgi_type(const struct fastcgi_reader *r)
{
	return r->header[1];
}

uint32_t
fastcgi_app_status(const struct fastcgi_reader *r)
{
	return be_get32(r->end);
}

enum fastcgi_event
fastcgi_read(
    struct fastcgi_reader *r, struct slice *rest, struct slice *content)
{
	enum fastcgi_event event;

	while (rest->n > 0) {
		if (r->nheader < sizeof(r->header) && !read_header(r, rest))
			return FASTCGI_MORE;
		if (r->header[0] != VERSION ||
		    (!r->is_multiplexed && r->header[3] != REQUEST_ID))
			return FASTCGI_BROKEN;
		*content = take_some(rest, &r->content);
		event = FASTCGI_MORE;
		if (fastcgi_id(r) == 0)
			event = r->content == 0 ? FASTCGI_MANAGEMENT : event;
		else if (r->header[1] == END_REQUEST && content->n > 0)
			event = read_end(r, *content);
		else if (r->header[1] == STDOUT && content->n > 0)
			event = FASTCGI_OUTPUT;
		if (r->content == 0)
			take_some(rest, &r->padding);
		if (r->content + r->padding == 0)
			r->nheader = 0;
		if (event != FASTCGI_MORE)
			return event;
	}
	return FASTCGI_MORE;
}
