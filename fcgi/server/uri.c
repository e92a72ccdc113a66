#include "config.h"

#include "fcgi/server/header.h"
#include "fcgi/server/uri.h"
#include "lib/buf.h"
#include "lib/hex.h"

/* What is wrong with the escape that s begins with, or NULL. */
static const char *
escape_fault(struct slice s)
{
	if (s.n < 3 || hex_byte(s.p + 1) < 0)
		return "The URI contains a % that is not followed by two "
		       "hexadecimal digits; write a literal % as %25.";
	if (s.p[1] == '0' && s.p[2] == '0')
		return "The URI contains a zero byte (%00), which is not "
		       "allowed in any name or value.";
	return NULL;
}

/* What is wrong with the byte that s begins with, or NULL. */
static const char *
byte_fault(struct slice s)
{
	unsigned char c = (unsigned char)s.p[0];

	if (c == '%')
		return escape_fault(s);
	if (c <= ' ' || c == 0x7f)
		return "The URI contains a space or a control character; "
		       "percent-encode it.";
	if (c == '#')
		return "The URI contains a #; in a name or value, write it as "
		       "%23.";
	return NULL;
}

static const char *
raw_fault(struct slice raw)
{
	const char *why = NULL;
	size_t i;

	for (i = 0; i < raw.n && why == NULL; i++)
		why = byte_fault(slice_from(raw, i));
	return why;
}

/* raw from its path on, or from its query when it has no path. */
static struct slice
authority_skip(struct slice raw)
{
	size_t slash, mark;

	if (header_starts(raw, "http://"))
		raw = slice_from(raw, strlen("http://"));
	else if (header_starts(raw, "https://"))
		raw = slice_from(raw, strlen("https://"));
	else
		return raw;
	slash = slice_find(raw, '/');
	mark = slice_find(raw, '?');
	return slice_from(raw, slash < mark ? slash : mark);
}

/* Take the next byte off *s, which is not empty and has whole escapes. */
static char
byte_take(struct slice *s)
{
	char c = s->p[0];
	size_t n = 1;

	if (c == '%') {
		c = (char)hex_byte(s->p + 1);
		n = 3;
	}
	*s = slice_from(*s, n);
	return c;
}

static char
query_byte_take(struct slice *s)
{
	bool is_plus = s->p[0] == '+';
	char c = byte_take(s);

	return is_plus ? ' ' : c;
}

bool
uri_unescape(struct buf *room, struct slice s, struct slice *out)
{
	size_t start = room->n;

	while (s.n > 0) {
		if (s.p[0] == '%' && (s.n < 3 || hex_byte(s.p + 1) < 0))
			return false;
		buf_add_char(room, byte_take(&s));
	}
	*out = slice(room->p + start, room->n - start);
	return true;
}

static void
segments_split(struct uri *u, struct buf *room)
{
	struct slice rest = slice_from(u->path, 1);

	while (rest.n > 0 && u->nsegments <= URI_SEGMENTS_MAX)
		uri_unescape(
		    room, slice_take(&rest, '/'), &u->segments[u->nsegments++]);
	u->trailing_slash = u->path.p[u->path.n - 1] == '/';
}

enum err
uri_parse(struct uri *u, struct slice raw, struct buf *room, const char **why)
{
	struct slice target;

	*u = (struct uri){0};
	if (raw.n > URI_MAX) {
		*why = "The URI is longer than the limit of 16384 bytes.";
		return ERR_TOO_LARGE;
	}
	if ((*why = raw_fault(raw)) != NULL)
		return ERR_INVALID;
	target = authority_skip(raw);
	u->query = target;
	u->path = slice_take(&u->query, '?');
	if (u->path.n == 0 && target.p != raw.p)
		u->path = slice_str("/");
	if (u->path.n == 0 || u->path.p[0] != '/') {
		*why = "The URI must begin with /, http:// or https://.";
		return ERR_INVALID;
	}
	if (!buf_reserve(room, u->path.n + 2 * u->query.n)) {
		*why = "The server ran out of memory while reading the URI.";
		return ERR_NO_MEMORY;
	}
	segments_split(u, room);
	u->spare = room->p + room->n;
	return ERR_OK;
}

static bool
name_is(struct slice raw, const char *name)
{
	for (; raw.n > 0 && *name != '\0'; name++)
		if (query_byte_take(&raw) != *name)
			return false;
	return raw.n == 0 && *name == '\0';
}

/* The next parameter of this name in a query's rest, as it was sent. */
static bool
find_value(struct slice *rest, const char *name, struct slice *raw)
{
	while (rest->n > 0) {
		*raw = slice_take(rest, '&');
		if (name_is(slice_take(raw, '='), name))
			return true;
	}
	return false;
}

/* Into a place of its own, as far from the others as in the query. */
static struct slice
decode_value(const struct uri *u, struct slice raw)
{
	char *start = u->spare + (raw.n == 0 ? 0 : raw.p - u->query.p);
	struct slice value = slice(start, 0);

	while (raw.n > 0)
		start[value.n++] = query_byte_take(&raw);
	return value;
}

bool
uri_query_next(const struct uri *u, struct slice *rest, const char *name,
    struct slice *value)
{
	struct slice raw;
	bool is_there = find_value(rest, name, &raw);

	if (is_there)
		*value = decode_value(u, raw);
	return is_there;
}

bool
uri_query(const struct uri *u, const char *name, struct slice *value)
{
	struct slice rest = u->query;

	return uri_query_next(u, &rest, name, value);
}

bool
uri_query_last(const struct uri *u, const char *name, struct slice *value)
{
	struct slice rest = u->query, raw, last;
	bool is_there = false;

	for (; find_value(&rest, name, &raw); is_there = true)
		last = raw;
	if (is_there)
		*value = decode_value(u, last);
	return is_there;
}

bool
uri_query_list(const struct uri *u, const char *name, struct slice *value)
{
	struct slice rest = u->query, raw;
	char c, *list = u->spare + u->query.n;
	bool is_there = false, is_comma;

	*value = slice(list, 0);
	while (find_value(&rest, name, &raw)) {
		is_there = true;
		if (value->n > 0 && raw.n > 0)
			list[value->n++] = '\0';
		while (raw.n > 0) {
			is_comma = raw.p[0] == ',';
			c = query_byte_take(&raw);
			list[value->n++] = is_comma ? '\0' : c;
		}
	}
	return is_there;
}

static bool
is_unreserved(char c)
{
	return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
	       (c >= '0' && c <= '9') ||
	       (c != '\0' && strchr("-._~", c) != NULL);
}

void
uri_escape(struct buf *b, struct slice s)
{
	static const char digits[] = "0123456789ABCDEF";
	bool is_dots = slice_is(s, ".") || slice_is(s, "..");
	unsigned char c;
	size_t i;

	for (i = 0; i < s.n; i++) {
		c = (unsigned char)s.p[i];
		if (is_unreserved(s.p[i]) && !is_dots) {
			buf_add_char(b, s.p[i]);
			continue;
		}
		buf_add_char(b, '%');
		buf_add_char(b, digits[c >> 4]);
		buf_add_char(b, digits[c & 15]);
	}
}

void
uri_add_stream(struct buf *b, struct slice base, struct slice stream)
{
	buf_add_slice(b, base);
	buf_add_str(b, "/streams/");
	uri_escape(b, stream);
}

/*
 * The rest of a pattern after a segment; NULL: it has another one there.  A
 * segment has no NUL, but it can have a slash that was escaped.
 */
static const char *
pass_segment(const char *path, struct slice segment)
{
	const char *end;

	if (segment.n > 0 && strncmp(path, segment.p, segment.n) != 0)
		return NULL;
	end = strchrnul(path, '/');
	return end == path + segment.n ? end : NULL;
}

bool
uri_match(const struct uri *u, const char *path, struct slice *args)
{
	const struct slice *segment = u->segments,
			   *end = segment + u->nsegments;

	for (; segment < end && *path == '/' && path[1] != '\0'; segment++) {
		if (path[1] == '*') {
			if (path[2] == '*')
				return true;
			*args++ = *segment;
			path += 2;
		} else if ((path = pass_segment(path + 1, *segment)) == NULL) {
			return false;
		}
	}
	if (strcmp(path, "/**") == 0)
		return true;
	return segment == end && (*path == '\0' || strcmp(path, "/") == 0) &&
	       u->trailing_slash == (*path == '/');
}
