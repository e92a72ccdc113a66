/*
 * feed_doc - a feed as a document, whatever it is a feed of and however it
 * will be printed.
 */
#ifndef FCGI_HTTP_FORMATS_FEED_DOC_H
#define FCGI_HTTP_FORMATS_FEED_DOC_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/http/etag.h"
#include "fcgi/http/formats/entry.h"
#include "fcgi/http/formats/json_out.h"

#define FEED_MAX_LINKS 7
#define FEED_MAX_FROM  32
#define FEED_NO_TIME   INT64_MIN

struct feed_link {
	const char *relation;
	const char *path; /* behind url; NULL: to a page */
	char from[FEED_MAX_FROM];
	size_t from_len;
	bool forward;
};

struct feed {
	struct slice url;           /* the address of what it is a feed of */
	struct slice self;          /* the same, and the filter behind it */
	struct slice title;         /* as text */
	const struct slice *stream; /* NULL: has no streamId */
	int64_t updated;            /* ticks or FEED_NO_TIME */
	bool head_of_stream;
	bool has_self;
	bool has_etag;
	struct etag etag;
	struct feed_link links[FEED_MAX_LINKS];
	unsigned int nlinks;
	int64_t count;     /* of events on a page that a link leads to */
	struct page *page; /* entries in the order they are printed */
	struct entry_style style;
};

/* A link to what stands at path, behind its url; both static. */
void feed_add_link(struct feed *, const char *relation, const char *path);

/* One to a page of f->count; from has at most FEED_MAX_FROM bytes. */
void feed_add_page(
    struct feed *, const char *relation, struct slice from, bool forward);

/*
 * The address, of characters as entry_add_url() has them.  Those of the feed
 * and its pages carry the filter.
 */
void feed_add_url(struct buf *, const struct feed *, const struct feed_link *);

/* fcgi/openapi.json has the members in their order. */
void feed_json_print(struct json_out, const struct feed *);

/* RFC 4287, with the elements in the order that the reference has. */
void feed_xml_print(struct buf *, const struct feed *);

#endif
