#include "config.h"

#include "gateway/cgi_response.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

void
answer_fini(struct answer *a)
{
	buf_fini(&a->head);
	buf_fini(&a->trailers);
}

static enum answer_event
refuse_answer(struct slice *why, const char *phrase)
{
	*why = slice_str(phrase);
	return ANSWER_BROKEN;
}

static bool
is_of_name(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
	       c == '_' || c == '.';
}

static bool
has_control_character(struct slice s)
{
	size_t i;

	for (i = 0; i < s.n; i++)
		if (((unsigned char)s.p[i] < ' ' && s.p[i] != '\t') ||
		    s.p[i] == 0x7f)
			return true;
	return false;
}

/* Make the name lower case, where it stands.  False: this is no field. */
static bool
settle_field(char *p, size_t n)
{
	size_t i;

	for (i = 0; i < n && p[i] != ':'; i++) {
		if (p[i] >= 'A' && p[i] <= 'Z')
			p[i] = (char)(p[i] + ('a' - 'A'));
		if (!is_of_name(p[i]))
			return false;
	}
	return i > 0 && i < n && !has_control_character(slice(p + i, n - i));
}

static struct answer_field
split_line(struct slice line)
{
	struct answer_field f = {.name = slice_take(&line, ':')};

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
heed_field(struct answer *a, struct answer_field f)
{
	if (slice_is(f.name, "status"))
		a->status = read_status(f.value);
	else if (slice_is(f.name, "transfer-encoding"))
		a->is_chunked = slice_is(f.value, "chunked");
	else if (slice_is(f.name, "content-length"))
		a->has_length = true;
}

static enum answer_event
end_lines(struct answer *a, struct slice *why)
{
	if (a->part == ANSWER_TRAILERS) {
		a->part = ANSWER_DONE;
		return ANSWER_IS_WHOLE;
	}
	if (a->status == 0)
		return refuse_answer(
		    why, "The response has an invalid status.");
	a->part = a->is_chunked ? ANSWER_CHUNK_SIZE : ANSWER_BODY;
	a->is_in_size = true;
	a->line = 0;
	a->nlines = 0;
	return ANSWER_HAS_HEAD;
}

/* A line of the head or the trailers has come whole. */
static enum answer_event
take_line(struct answer *a, struct buf *lines, struct slice *why)
{
	char *p = lines->p + a->line;
	size_t n = lines->n - a->line - 1;

	if (n > 0 && p[n - 1] == '\r')
		n--;
	if (n == 0) {
		lines->n = a->line;
		return end_lines(a, why);
	}
	if (!settle_field(p, n))
		return refuse_answer(
		    why, "The response has a malformed header line.");
	if (++a->nlines > ANSWER_FIELDS_MAX)
		return refuse_answer(why, "The response has too many headers.");
	if (a->part == ANSWER_HEAD)
		heed_field(a, split_line(slice(p, n)));
	a->line = lines->n;
	return ANSWER_MORE;
}

static enum answer_event
read_lines(struct answer *a, struct slice *rest, struct slice *why)
{
	struct buf *lines = a->part == ANSWER_HEAD ? &a->head : &a->trailers;
	enum answer_event event = ANSWER_MORE;
	size_t n;

	if (a->part == ANSWER_HEAD && lines->n == 0)
		a->status = 200;
	while (event == ANSWER_MORE && rest->n > 0) {
		n = slice_find(*rest, '\n');
		n += n < rest->n;
		if (lines->n + n > ANSWER_LINES_MAX)
			return refuse_answer(
			    why, "The response headers are too long.");
		buf_add(lines, rest->p, n);
		*rest = slice_from(*rest, n);
		if (buf_failed(lines))
			return refuse_answer(why,
			    "There is not enough memory for the response.");
		if (lines->p[lines->n - 1] == '\n')
			event = take_line(a, lines, why);
	}
	return event;
}

static int
hex_digit(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c = (char)(c | 0x20);
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Read "1f;extension\r\n", of which only the number counts. */
static enum answer_event
read_chunk_size(struct answer *a, struct slice *rest, struct slice *why)
{
	char c = rest->p[0];
	int digit = a->is_in_size ? hex_digit(c) : -1;

	*rest = slice_from(*rest, 1);
	if (digit >= 0) {
		if (a->chunk >> 56 != 0)
			return refuse_answer(
			    why, "A chunk of the response is too large.");
		a->chunk = a->chunk << 4 | (unsigned int)digit;
		a->has_size = true;
		return ANSWER_MORE;
	}
	if (!a->has_size)
		return refuse_answer(
		    why, "A chunk of the response has no size.");
	a->is_in_size = false;
	if (c == '\n')
		a->part = a->chunk > 0 ? ANSWER_CHUNK : ANSWER_TRAILERS;
	return ANSWER_MORE;
}

static enum answer_event
read_chunk(struct answer *a, struct slice *rest, struct slice *piece)
{
	size_t n = a->chunk < rest->n ? (size_t)a->chunk : rest->n;

	*piece = slice(rest->p, n);
	*rest = slice_from(*rest, n);
	a->chunk -= n;
	if (a->chunk == 0)
		a->part = ANSWER_CHUNK_END;
	return ANSWER_HAS_BODY;
}

static enum answer_event
read_chunk_end(struct answer *a, struct slice *rest, struct slice *why)
{
	char c = rest->p[0];

	*rest = slice_from(*rest, 1);
	if (c == '\n') {
		a->part = ANSWER_CHUNK_SIZE;
		a->is_in_size = true;
		a->has_size = false;
	} else if (c != '\r') {
		return refuse_answer(why, "A chunk of the response is longer "
					  "than its declared size.");
	}
	return ANSWER_MORE;
}

static enum answer_event
read_part(struct answer *a, struct slice *rest, struct slice *piece)
{
	switch (a->part) {
	case ANSWER_HEAD:
	case ANSWER_TRAILERS:
		return read_lines(a, rest, piece);
	case ANSWER_BODY:
		*piece = *rest;
		*rest = slice_from(*rest, rest->n);
		return ANSWER_HAS_BODY;
	case ANSWER_CHUNK_SIZE:
		return read_chunk_size(a, rest, piece);
	case ANSWER_CHUNK:
		return read_chunk(a, rest, piece);
	case ANSWER_CHUNK_END:
		return read_chunk_end(a, rest, piece);
	case ANSWER_DONE:
		break;
	}
	return refuse_answer(
	    piece, "There is data after the end of the response.");
}

enum answer_event
answer_read(struct answer *a, struct slice *rest, struct slice *piece)
{
	enum answer_event event = ANSWER_MORE;

	while (event == ANSWER_MORE && rest->n > 0)
		event = read_part(a, rest, piece);
	return event;
}

bool
answer_may_end(const struct answer *a)
{
	return a->part == ANSWER_BODY || a->part == ANSWER_DONE;
}

static bool
is_for_client(struct slice name)
{
	static const char *const others[] = {"status", "transfer-encoding",
	    "connection", "keep-alive", "proxy-connection", "upgrade"};
	size_t i;

	for (i = 0; i < COUNT(others); i++)
		if (slice_is(name, others[i]))
			return false;
	return true;
}

bool
answer_take_field(struct slice *lines, struct answer_field *f)
{
	while (lines->n > 0) {
		*f = split_line(slice_take(lines, '\n'));
		if (is_for_client(f->name))
			return true;
	}
	return false;
}
