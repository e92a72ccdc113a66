/*
 * filtering - a request's filter on events: type=, tag= and the like in its
 * query, or the parameters of /streams/$all/filtered.  See fcgi/openapi.json.
 */
#ifndef FCGI_HTTP_FILTERING_H
#define FCGI_HTTP_FILTERING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

struct buf;
struct etag;
struct filter;
struct page;
struct request;

/* As filter_since_parse(), where a query has turned a + into a space. */
bool filtering_parse_time(struct slice, int64_t *ticks);

/* Free it with filter_fini().  False: the request has failed. */
bool filtering_read(struct request *, struct filter *);

/* The same for /streams/$all/filtered: see filter_expression.h. */
bool filtering_read_expression(struct request *, struct filter *);

/* Print its parameters as a query, for paging links. */
void filtering_print_expression(struct buf *, struct request *);

/*
 * Print the filter of filtering_read() as a query, for paging links, after the
 * separator ? or &.  Nothing if there is no filter.
 */
void filtering_print(struct buf *, const struct filter *, char separator);

/*
 * Make a page's ETag depend on its filter, if any, and on the tags that it
 * shows: a rule can change those.
 */
void filtering_mix(struct etag *, const struct filter *, struct page *);

#endif
