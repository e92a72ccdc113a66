#include "config.h"

#include <sys/param.h>

#include "lib/be.h"
#include "lib/net/fastcgi.h"

#define REQUEST_ID 1

static void
add_length(struct buf *b, size_t n)
{
	const unsigned char long_form[] = {(unsigned char)(n >> 24 | 0x80),
	    (unsigned char)(n >> 16), (unsigned char)(n >> 8),
	    (unsigned char)n};

	if (n < 0x80)
		buf_add_char(b, (char)n);
	else
		buf_add(b, long_form, sizeof(long_form));
}

void
fastcgi_add_pair(struct buf *b, struct slice name, struct slice value)
{
	add_length(b, name.n);
	add_length(b, value.n);
	buf_add_slice(b, name);
	buf_add_slice(b, value);
}

static bool
take_length(struct slice *rest, size_t *n)
{
	const unsigned char *p = (const unsigned char *)rest->p;
	size_t size = rest->n > 0 && p[0] >= 0x80 ? 4 : 1;

	if (rest->n < size)
		return false;
	*n = size == 1 ? p[0] : be_get32(p) & 0x7fffffff;
	*rest = slice_from(*rest, size);
	return true;
}

bool
fastcgi_take_pair(struct slice *rest, struct slice *name, struct slice *value)
{
	size_t nname, nvalue;

	if (!take_length(rest, &nname) || !take_length(rest, &nvalue) ||
	    rest->n < nname || rest->n - nname < nvalue)
		return false;
	*name = slice(rest->p, nname);
	*value = slice(rest->p + nname, nvalue);
	*rest = slice_from(*rest, nname + nvalue);
	return true;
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

FCGI_Header
fastcgi_encode_header(int type, int id, size_t n)
{
	return (FCGI_Header){FCGI_VERSION_1, (unsigned char)type,
	    (unsigned char)(id >> 8), (unsigned char)id,
	    (unsigned char)(n >> 8), (unsigned char)n, 0, 0};
}

static struct fastcgi_header
decode_header(const void *bytes)
{
	const unsigned char *p = bytes;

	return (struct fastcgi_header){.version = p[0],
	    .type = p[1],
	    .id = p[2] << 8 | p[3],
	    .length = (size_t)p[4] << 8 | p[5],
	    .padding = p[6]};
}

static void
add_record(struct buf *b, int type, int id, struct slice content)
{
	FCGI_Header h = fastcgi_encode_header(type, id, content.n);

	buf_add(b, &h, sizeof(h));
	buf_add_slice(b, content);
}

void
fastcgi_add_records(struct buf *b, int type, int id, struct slice content)
{
	while (content.n > 0) {
		size_t max = FASTCGI_MAX_CONTENT;

		add_record(b, type, id, take_some(&content, &max));
	}
}

void
fastcgi_add_begin(struct buf *b)
{
	static const FCGI_BeginRequestBody body = {
	    .roleB0 = FCGI_RESPONDER, .flags = FCGI_KEEP_CONN};

	add_record(
	    b, FCGI_BEGIN_REQUEST, REQUEST_ID, slice(&body, sizeof(body)));
}

void
fastcgi_add_content(struct buf *b, enum fastcgi_stream stream, struct slice s)
{
	fastcgi_add_records(b, (int)stream, REQUEST_ID, s);
}

void
fastcgi_add_end(struct buf *b, enum fastcgi_stream stream)
{
	add_record(b, (int)stream, REQUEST_ID, slice(NULL, 0));
}

void
fastcgi_add_abort(struct buf *b)
{
	add_record(b, FCGI_ABORT_REQUEST, REQUEST_ID, slice(NULL, 0));
}

void
fastcgi_add_management(struct buf *b, int type)
{
	add_record(b, type, FCGI_NULL_REQUEST_ID, slice(NULL, 0));
}

void
fastcgi_set_id(struct buf *b, size_t from, unsigned int id)
{
	while (from < b->n) {
		struct fastcgi_header h = decode_header(b->p + from);
		FCGI_Header raw =
		    fastcgi_encode_header(h.type, (int)id, h.length);

		memcpy(b->p + from, &raw, sizeof(raw));
		from += sizeof(raw) + h.length;
	}
}

bool
fastcgi_read_record(
    struct slice *rest, struct fastcgi_header *h, struct slice *content)
{
	if (rest->n < FCGI_HEADER_LEN)
		return false;
	*h = decode_header(rest->p);
	if (rest->n < FCGI_HEADER_LEN + h->length + h->padding)
		return false;
	*content = slice(rest->p + FCGI_HEADER_LEN, h->length);
	*rest = slice_from(*rest, FCGI_HEADER_LEN + h->length + h->padding);
	return true;
}

bool
fastcgi_read_piece(
    struct fastcgi_reader *r, struct slice *rest, struct slice *content)
{
	if (rest->n == 0)
		return false;
	if (r->content + r->padding == 0) {
		size_t missing = sizeof(r->raw) - r->nraw;
		struct slice some = take_some(rest, &missing);

		memcpy(r->raw + r->nraw, some.p, some.n);
		r->nraw += some.n;
		if (missing > 0)
			return false;
		r->nraw = 0;
		r->header = decode_header(r->raw);
		r->content = r->header.length;
		r->padding = r->header.padding;
	}
	*content = take_some(rest, &r->content);
	take_some(rest, &r->padding);
	return true;
}

static enum fastcgi_event
read_end(struct fastcgi_reader *r, struct slice some)
{
	if (r->header.length != sizeof(r->end))
		return FASTCGI_BROKEN;
	memcpy(r->end + (sizeof(r->end) - r->content - some.n), some.p, some.n);
	if (r->content > 0)
		return FASTCGI_MORE;
	if (r->is_multiplexed && r->end[4] == FCGI_CANT_MPX_CONN)
		return FASTCGI_SENT_BACK;
	return r->end[4] == 0 ? FASTCGI_END : FASTCGI_REFUSED;
}

enum fastcgi_event
fastcgi_read(
    struct fastcgi_reader *r, struct slice *rest, struct slice *content)
{
	const struct fastcgi_header *h = &r->header;

	while (fastcgi_read_piece(r, rest, content)) {
		if (h->version != FCGI_VERSION_1 ||
		    (!r->is_multiplexed && (h->id & 0xff) != REQUEST_ID))
			return FASTCGI_BROKEN;
		if (h->id == FCGI_NULL_REQUEST_ID)
			return r->content ? FASTCGI_MORE : FASTCGI_MANAGEMENT;
		if (h->type == FCGI_END_REQUEST && content->n > 0)
			return read_end(r, *content);
		if (h->type == FCGI_STDOUT && content->n > 0)
			return FASTCGI_OUTPUT;
	}
	return FASTCGI_MORE;
}

uint32_t
fastcgi_app_status(const struct fastcgi_reader *r)
{
	return be_get32(r->end);
}
