/*
 * uri - the request target as it stood on the wire, taken apart.
 *
 * Bytes in, a struct out.  Escapes are resolved after the path is split, so %2F
 * stays inside its segment, and nothing is collapsed: "/streams//0" has an
 * empty segment.
 */
#ifndef FCGI_SERVER_URI_H
#define FCGI_SERVER_URI_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"

struct buf;

#define URI_MAX          16384 /* bytes of a request target */
#define URI_SEGMENTS_MAX 8     /* no route has more */

struct uri {
	struct slice path;  /* in the raw target: with its slash, no query */
	struct slice query; /* as sent, behind the '?'; likewise */
	struct slice segments[URI_SEGMENTS_MAX + 1]; /* decoded */
	/* Above URI_SEGMENTS_MAX: the first are kept, and no route matches. */
	size_t nsegments;
	bool trailing_slash; /* also of "/"; it opens no further segment */
	char *spare;         /* in room, for values: twice what the query has */
};

/*
 * Take apart raw, the REQUEST_URI: a path with or without a query, or the
 * absolute form of it, whose scheme and host are passed over.  Segments
 * point into room, and values are put there, so room stays as it is while
 * they are used; path and query point into raw.  Bytes above 0x7F pass,
 * escaped or not.
 * ERR_INVALID: a broken or zero escape, a control character, a space or a
 *   '#', in path or query, or no path; *why gets a sentence, static.
 * ERR_TOO_LARGE: more than URI_MAX bytes; *why likewise.
 * ERR_NO_MEMORY: no room for segments and values; *why likewise.
 */
enum err uri_parse(
    struct uri *, struct slice raw, struct buf *room, const char **why);

/*
 * What the first query parameter of this very name holds, '+' read as a
 * space, borrowed from room; one without '=' holds nothing.  False when there
 * is none.
 */
bool uri_query(const struct uri *, const char *name, struct slice *value);

/* The same of each in turn; *rest is the whole query at first. */
bool uri_query_next(const struct uri *, struct slice *rest, const char *name,
    struct slice *value);

/* The same of the last one, for what clients add to an address from here. */
bool uri_query_last(const struct uri *, const char *name, struct slice *value);

/*
 * The same of a list, where a comma may belong to an item: a zero byte stands
 * for each that was sent as it is, and a comma for one that was escaped.  All
 * parameters of the name count, with a zero byte between them.  Borrowed until
 * the next list.
 */
bool uri_query_list(const struct uri *, const char *name, struct slice *value);

/*
 * Append s with everything escaped but A-Z a-z 0-9 - . _ ~, and the dots of .
 * and .., which many clients would take out of a path.
 */
void uri_escape(struct buf *, struct slice s);

/* Append <base>/streams/<escaped name>. */
void uri_add_stream(struct buf *, struct slice base, struct slice stream);

/*
 * Resolve the escapes of s.  room has as many bytes left, so nothing in it
 * moves. False: one is broken.
 */
bool uri_unescape(struct buf *room, struct slice s, struct slice *out);

/*
 * Whether the path matches a pattern.  In it a segment that is a lone '*'
 * stands for any segment, which goes to args; a slash at its end must be there.
 * A last segment of two stars stands for all that follows, which may be
 * nothing. Some args may be written even if it does not match.
 */
bool uri_match(const struct uri *, const char *pattern, struct slice *args);

#endif
