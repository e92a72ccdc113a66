#include "config.h"

#include <sys/param.h>

#include "gateway/upstream/cgi_response.h"
#include "lib/hex.h"

#define MAX_SIZE_LINE (80 * 1024) /* of a chunk, with its extension */

#define BAD_CHUNK "A chunk of the response is malformed, or cannot be kept."
#define NO_MEMORY "There is not enough memory for the response."

void
cgi_response_fini(struct cgi_response *r)
{
	buf_fini(&r->head);
	buf_fini(&r->trailers);
}

/* Make the name lower case, where it stands.  False: this is no field. */
static bool
normalize_field(char *p, size_t n)
{
	size_t i, colon = slice_find(slice(p, n), ':');

	for (i = 0; i < colon; i++) {
		if ((p[i] | 0x20) >= 'a' && (p[i] | 0x20) <= 'z')
			p[i] |= 0x20;
		else if (p[i] != '-' && p[i] != '_' && p[i] != '.' &&
			 (p[i] < '0' || p[i] > '9'))
			return false;
	}
	for (; i < n; i++)
		if (((unsigned char)p[i] < ' ' && p[i] != '\t') || p[i] == 0x7f)
			return false;
	return colon > 0 && colon < n;
}

static struct cgi_field
split_line(struct slice line)
{
	struct cgi_field f = {.name = slice_take(&line, ':')};

	f.value = slice_trim(line);
	return f;
}

/* 0: there is none, or one that does not end a request. */
static int
read_status(struct slice s)
{
	int status = 0;
	size_t i;

	for (i = 0; i < 3; i++) {
		if (i >= s.n || s.p[i] < '0' || s.p[i] > '9')
			return 0;
		status = status * 10 + (s.p[i] - '0');
	}
	return status >= 200 && (s.n == 3 || s.p[3] == ' ') ? status : 0;
}

static void
apply_field(struct cgi_response *r, struct cgi_field f)
{
	if (slice_is(f.name, "status"))
		r->status = read_status(f.value);
	else if (slice_is(f.name, "transfer-encoding"))
		r->is_chunked = slice_is(f.value, "chunked");
	else if (slice_is(f.name, "content-length"))
		r->has_length = true;
}

static bool
read_chunk_size(struct cgi_response *r, char c)
{
	int digit = hex_value(c);

	if (digit < 0) {
		r->chunk_state = c == '\r' ? CGI_SIZE_LF : CGI_EXTENSION;
		return r->size_line > 1 && (c == '\r' || c == ';' || c == ' ');
	}
	if (r->chunk_left >= UINT64_MAX / 16)
		return false;
	r->chunk_left = r->chunk_left * 16 + (uint64_t)digit;
	return true;
}

/* Read a byte before or after a chunk's data.  False: it is malformed. */
static bool
read_framing(struct cgi_response *r, char c)
{
	if (r->chunk_state < CGI_DATA && ++r->size_line > MAX_SIZE_LINE)
		return false;
	switch (r->chunk_state) {
	case CGI_SIZE:
		return read_chunk_size(r, c);
	case CGI_EXTENSION:
		if (c == '\r')
			r->chunk_state = CGI_SIZE_LF;
		return true;
	case CGI_SIZE_LF:
		r->chunk_state = CGI_DATA;
		if (r->chunk_left == 0)
			r->part = CGI_TRAILERS;
		break;
	case CGI_DATA:
		r->chunk_state = CGI_DATA_LF;
		return c == '\r';
	case CGI_DATA_LF:
		r->chunk_state = CGI_SIZE;
		r->size_line = 0;
		break;
	}
	return c == '\n';
}

static const char *
read_chunks(
    struct cgi_response *r, struct slice *rest, cgi_body_f *take, void *owner)
{
	struct slice s = slice(rest->p, (size_t)MIN(rest->n, r->chunk_left));

	if (r->chunk_state != CGI_DATA || s.n == 0) {
		*rest = slice_from(*rest, 1);
		return read_framing(r, s.p[0]) ? NULL : BAD_CHUNK;
	}
	*rest = slice_from(*rest, s.n);
	r->chunk_left -= s.n;
	return take(owner, s) ? NULL : BAD_CHUNK;
}

static const char *
end_lines(struct cgi_response *r)
{
	if (r->part == CGI_TRAILERS) {
		r->part = CGI_DONE;
		return NULL;
	}
	if (r->status == 0)
		return "The response has an invalid status.";
	r->part = r->is_chunked ? CGI_CHUNKS : CGI_BODY;
	r->line = r->nlines = 0;
	return NULL;
}

/* A line of the head or the trailers has come whole. */
static const char *
take_line(struct cgi_response *r, struct buf *lines)
{
	char *p = lines->p + r->line;
	size_t n = lines->n - r->line - 1;

	if (n > 0 && p[n - 1] == '\r')
		n--;
	if (n == 0) {
		lines->n = r->line;
		return end_lines(r);
	}
	if (!normalize_field(p, n))
		return "The response has a malformed header line.";
	if (++r->nlines > CGI_FIELDS_MAX)
		return "The response has too many headers.";
	if (r->part == CGI_HEAD)
		apply_field(r, split_line(slice(p, n)));
	r->line = lines->n;
	return NULL;
}

static const char *
read_line(struct cgi_response *r, struct slice *rest)
{
	struct buf *lines = r->part == CGI_HEAD ? &r->head : &r->trailers;
	size_t n = slice_find(*rest, '\n');

	if (r->part == CGI_HEAD && lines->n == 0)
		r->status = 200;
	n += n < rest->n;
	if (lines->n + n > CGI_LINES_MAX)
		return "The response headers are too long.";
	buf_add(lines, rest->p, n);
	*rest = slice_from(*rest, n);
	if (buf_failed(lines))
		return NO_MEMORY;
	return lines->p[lines->n - 1] == '\n' ? take_line(r, lines) : NULL;
}

const char *
cgi_response_read(
    struct cgi_response *r, struct slice rest, cgi_body_f *take, void *owner)
{
	const char *error = NULL;

	while (error == NULL && rest.n > 0) {
		if (r->part == CGI_DONE)
			return "There is data after the end of the response.";
		if (r->part == CGI_BODY)
			return take(owner, rest) ? NULL : NO_MEMORY;
		error = r->part == CGI_CHUNKS
			    ? read_chunks(r, &rest, take, owner)
			    : read_line(r, &rest);
	}
	return error;
}

bool
cgi_response_may_end(const struct cgi_response *r)
{
	return r->part == CGI_BODY || r->part == CGI_DONE;
}

static bool
is_for_client(struct slice name)
{
	return !slice_is(name, "status") &&
	       !slice_is(name, "transfer-encoding") &&
	       !slice_is(name, "connection") && !slice_is(name, "keep-alive") &&
	       !slice_is(name, "proxy-connection") &&
	       !slice_is(name, "upgrade");
}

bool
cgi_take_field(struct slice *lines, struct cgi_field *f)
{
	while (lines->n > 0) {
		*f = split_line(slice_take(lines, '\n'));
		if (is_for_client(f->name))
			return true;
	}
	return false;
}
