#include "config.h"

#include "gateway/upstream/cgi_response.h"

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
settle_field(char *p, size_t n)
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
heed_field(struct cgi_response *r, struct cgi_field f)
{
	if (slice_is(f.name, "status"))
		r->status = read_status(f.value);
	else if (slice_is(f.name, "transfer-encoding"))
		r->is_chunked = slice_is(f.value, "chunked");
	else if (slice_is(f.name, "content-length"))
		r->has_length = true;
}

/* What the callbacks of http-parser need during one read. */
struct decoding {
	struct cgi_response *response;
	struct slice input;
	cgi_body_f *take;
	void *owner;
};

/*
 * Debian's http-parser skips the two bytes after a chunk unseen, so a chunk
 * that is longer than its size says could pass.  False: next lacks the CRLF.
 */
static bool
match_crlf(struct cgi_response *r, struct slice next)
{
	for (; r->crlf.n > 0 && next.n > 0; next = slice_from(next, 1)) {
		if (next.p[0] != r->crlf.p[0])
			return false;
		r->crlf = slice_from(r->crlf, 1);
	}
	return true;
}

static int
on_chunk_data(http_parser *parser, const char *p, size_t n)
{
	struct decoding *d = parser->data;
	struct slice next = slice_from(d->input, (size_t)(p + n - d->input.p));

	if (parser->content_length == 0)
		d->response->crlf = slice("\r\n", 2);
	return !d->take(d->owner, slice(p, n)) ||
	       !match_crlf(d->response, next);
}

/* Trailers go to read_line(), so that they have the rules of headers. */
static int
on_chunk_header(http_parser *parser)
{
	if (parser->content_length == 0)
		http_parser_pause(parser, 1);
	return 0;
}

static const http_parser_settings chunk_settings = {
    .on_body = on_chunk_data, .on_chunk_header = on_chunk_header};

/*
 * http-parser decodes chunks only after an HTTP head, and a CGI response has
 * none.  So each response copies a parser that has read a constant one.
 */
static http_parser
chunk_parser(void)
{
	static const char head[] =
	    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
	static http_parser parser;

	if (parser.status_code == 0) {
		http_parser_init(&parser, HTTP_RESPONSE);
		http_parser_execute(
		    &parser, &chunk_settings, head, strlen(head));
	}
	return parser;
}

static const char *
read_chunks(
    struct cgi_response *r, struct slice *rest, cgi_body_f *take, void *owner)
{
	struct decoding d = {r, *rest, take, owner};

	if (!match_crlf(r, *rest))
		return BAD_CHUNK;
	r->chunks.data = &d;
	*rest = slice_from(*rest,
	    http_parser_execute(&r->chunks, &chunk_settings, rest->p, rest->n));
	r->chunks.data = NULL;
	if (r->chunks.http_errno == HPE_PAUSED)
		r->part = CGI_TRAILERS;
	else if (r->chunks.http_errno != HPE_OK)
		return BAD_CHUNK;
	return NULL;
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
	r->chunks = chunk_parser();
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
	if (!settle_field(p, n))
		return "The response has a malformed header line.";
	if (++r->nlines > CGI_FIELDS_MAX)
		return "The response has too many headers.";
	if (r->part == CGI_HEAD)
		heed_field(r, split_line(slice(p, n)));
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
