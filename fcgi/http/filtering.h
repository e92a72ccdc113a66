/*
 * filtering - what a request says of the events that it wants: type=, tag= and
 * the like in its query, or the parameters of /streams/$all/filtered.
 *
 * See docs/api/filters.md.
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

/* Free it with filter_fini(), unless the reply says what is wrong with it. */
bool filtering_read(struct request *, struct filter *);

/*
 * Read the filter of /streams/$all/filtered, an expression: see
 * store/events/filter_expression.h. Free it with filter_fini(), unless the
 * reply says what is wrong with it.
 */
bool filtering_read_expression(struct request *, struct filter *);

/* Print the parameters of that as a query, for links to go on with. */
void filtering_print_expression(struct buf *, struct request *);

/*
 * Print the filter of filtering_read() as a query, for links to go on with;
 * mark stands before it, ? or &.  Nothing if there is no filter.
 */
void filtering_print(struct buf *, const struct filter *, char separator);

/*
 * Have the ETag of a page tell which filter it went through, if any, and which
 * tags it shows: a rule can change those.
 */
void filtering_mix(struct etag *, const struct filter *, struct page *);

#endif
