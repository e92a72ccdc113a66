/*
 * feed - pages of a stream as Atom feeds.
 *
 * See "Reading" and "Caching" in docs/http-api.md.
 */
#ifndef FCGI_HTTP_ROUTES_FEED_H
#define FCGI_HTTP_ROUTES_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/http/etag.h"
#include "fcgi/http/options.h"
#include "lib/slice.h"
#include "store/events/filter.h"
#include "store/read/feed_read.h"

#define FEED_DEFAULT_COUNT 20

struct feed;
struct request;

struct feed_query {
	struct slice stream;
	bool forward;
	bool at_head;       /* from the newest event backward */
	int64_t from;       /* else: the first place */
	bool is_from_atom;  /* see feed_read.h */
	int64_t count;      /* 0: FEED_DEFAULT_COUNT */
	bool of_metadata;   /* asked for as such, not by its stream's name */
	bool by_expression; /* it is /streams/$all/filtered */
};

/* A page on its way to the reply. */
struct feed_page {
	struct request *request;
	struct feed_query query;
	struct read_options options;
	struct filter filter;
	struct feed_read reading;
	struct etag tag;
};

/*
 * What pages by positions have otherwise than those by numbers.  Entries stand
 * in ascending order until fill_in(), which leaves the newest first.
 */
struct feed_places {
	struct etag (*make_tag)(struct feed_page *);
	bool (*is_early)(const struct feed_page *); /* a long poll waits */
	bool (*is_final)(const struct feed_page *); /* it will never change */
	void (*fill_in)(struct feed_page *, struct feed *);
};

/*
 * Read an event number, or "head" unless the way goes forward, from a path
 * segment.  False: the reply says what is wrong with it.
 */
bool feed_read_from(struct request *, struct feed_query *, struct slice);

/* Read a page's size.  False: the reply says what is wrong with it. */
bool feed_read_count(struct request *, int64_t *count, struct slice);

/* The same of a list, from the query: 100 unless it says another. */
bool feed_query_count(struct request *, size_t *count);

/* Answer with the page: the reply is complete, or the request waits. */
void feed_serve(struct request *, const struct feed_query *);

/* The same for one whose request, query and options are filled in. */
void feed_serve_page(struct feed_page *, const struct feed_places *);

/* When what it shows was written, in ticks; FEED_NO_TIME: nobody can tell. */
int64_t feed_time_of(const struct entry *);

#endif
